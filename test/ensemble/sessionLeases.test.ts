import { expect } from "chai";
import { CreateMode } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { startTestServer } from "../../src/testing/startTestServer.ts";
import { patience } from "../support/patience.ts";
import { createBody, RawClient, text } from "../support/rawClient.ts";

const exists = (watch: number): Buffer[] => [text("/lock"), Buffer.from([watch])];

async function connect(server: { readonly connectString: string }, timeoutMs: number): Promise<RawClient> {
  const client = await RawClient.open(Number(server.connectString.split(":").at(-1)));
  expect(await client.connect(timeoutMs)).to.equal(true);
  return client;
}

/** Sends reads in a loop without ever pinging. Resolves when the server closes the connection. */
async function readUntilClosed(client: RawClient): Promise<string> {
  do client.send(2, OpCode.exists, ...exists(0));
  while ((await client.next()) !== null);
  return "disconnected";
}

describe("session leases in an ensemble", function () {
  this.timeout(60_000);
  const config = { tickTime: 200, syncLimit: 500, minSessionTimeout: 100, maxSessionTimeout: 60_000 };
  const lock = createBody("/lock", Buffer.alloc(0), CreateMode.EPHEMERAL);

  it("disconnect a lock holder on a partitioned follower before its znode is deleted", async () => {
    await using ensemble = await startTestServer({ servers: 3, config });
    const [follower, other] = ensemble.servers.filter(({ isLeader }) => !isLeader);
    const holder = await connect(follower, Math.ceil(1000 * patience()));
    const contender = await connect(other, 60_000);
    expect(await holder.ask(1, OpCode.create, lock)).to.include({ err: 0 });
    await contender.ask(1, OpCode.sync, text("/"));
    expect(await contender.ask(2, OpCode.exists, ...exists(1))).to.include({ err: 0 });
    await follower.isolate({ silent: true });
    const deleted = contender.next().then(() => "deleted");
    expect(await Promise.race([readUntilClosed(holder), deleted])).to.equal("disconnected");
    await deleted;
    contender.close();
  });

  it("keep a lock holder connected while all disks stall for longer than its timeout", async () => {
    await using ensemble = await startTestServer({ servers: 3, config });
    const [follower, other] = ensemble.servers.filter(({ isLeader }) => !isLeader);
    const holder = await connect(follower, Math.ceil(1500 * patience()));
    const writer = await connect(other, 60_000);
    expect(await holder.ask(1, OpCode.create, lock)).to.include({ err: 0 });
    await ensemble.fault({ do: "slow-disk", ms: holder.timeoutMs });
    const written = writer.ask(1, OpCode.create, createBody("/slow")).then(() => "written");
    const disconnected = readUntilClosed(holder);
    expect(await Promise.race([written, disconnected])).to.equal("written");
    for (const client of [holder, writer]) client.close();
    await disconnected;
  });

  it("disconnect a lock holder on a partitioned leader long before syncLimit", async () => {
    await using ensemble = await startTestServer({ servers: 3, config });
    const [leader] = ensemble.servers.filter(({ isLeader }) => isLeader);
    const holder = await connect(leader, Math.ceil(1000 * patience()));
    expect(await holder.ask(1, OpCode.create, lock)).to.include({ err: 0 });
    await leader.isolate({ silent: true });
    await readUntilClosed(holder);
    expect(leader.isLeader).to.equal(true);
  });
});
