import { expect } from "chai";
import { CreateMode } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { startTestServer } from "../../src/testing/startTestServer.ts";
import { getLoadFactor } from "../harness/loadFactor.ts";
import { encodeCreateBody, encodeString, RawClient } from "../harness/rawClient.ts";

const encodeExistsBody = (watchFlag: number): Buffer[] => [encodeString("/lock"), Buffer.from([watchFlag])];

async function connect(server: { readonly connectString: string }, timeoutMs: number): Promise<RawClient> {
  const client = await RawClient.open(Number(server.connectString.split(":").at(-1)));
  expect(await client.connect(timeoutMs)).to.equal(true);
  return client;
}

/** Sends reads in a loop without ever pinging. Resolves when the server closes the connection. */
async function readUntilClosed(client: RawClient): Promise<string> {
  do client.send(2, OpCode.exists, ...encodeExistsBody(0));
  while ((await client.next()) !== null);
  return "disconnected";
}

describe("session lease enforcement", function () {
  this.timeout(60_000);
  const config = { tickTime: 200, syncLimit: 500, minSessionTimeout: 100, maxSessionTimeout: 60_000 };
  const lockRequest = encodeCreateBody("/lock", Buffer.alloc(0), CreateMode.EPHEMERAL);

  it("disconnects a lock holder on a partitioned follower before its znode is deleted", async () => {
    await using ensemble = await startTestServer({ servers: 3, config });
    const [follower, otherFollower] = ensemble.servers.filter(({ isLeader }) => !isLeader);
    const lockHolder = await connect(follower, Math.ceil(1000 * getLoadFactor()));
    const contender = await connect(otherFollower, 60_000);
    expect(await lockHolder.request(1, OpCode.create, lockRequest)).to.include({ err: 0 });
    await contender.request(1, OpCode.sync, encodeString("/"));
    expect(await contender.request(2, OpCode.exists, ...encodeExistsBody(1))).to.include({ err: 0 });
    await follower.isolate({ silent: true });
    const lockDeletionPromise = contender.next().then(() => "deleted");
    expect(await Promise.race([readUntilClosed(lockHolder), lockDeletionPromise])).to.equal("disconnected");
    await lockDeletionPromise;
    contender.close();
  });

  it("keeps a lock holder connected while all disks stall for a full session timeout", async () => {
    await using ensemble = await startTestServer({ servers: 3, config });
    const [follower, otherFollower] = ensemble.servers.filter(({ isLeader }) => !isLeader);
    const lockHolder = await connect(follower, Math.ceil(1500 * getLoadFactor()));
    const writer = await connect(otherFollower, 60_000);
    expect(await lockHolder.request(1, OpCode.create, lockRequest)).to.include({ err: 0 });
    await ensemble.fault({ do: "slow-disk", ms: lockHolder.timeoutMs });
    const writePromise = writer.request(1, OpCode.create, encodeCreateBody("/slow")).then(() => "written");
    const disconnectPromise = readUntilClosed(lockHolder);
    expect(await Promise.race([writePromise, disconnectPromise])).to.equal("written");
    for (const client of [lockHolder, writer]) client.close();
    await disconnectPromise;
  });

  it("disconnects a lock holder on a partitioned leader long before syncLimit elapses", async () => {
    await using ensemble = await startTestServer({ servers: 3, config });
    const [leader] = ensemble.servers.filter(({ isLeader }) => isLeader);
    const lockHolder = await connect(leader, Math.ceil(1000 * getLoadFactor()));
    expect(await lockHolder.request(1, OpCode.create, lockRequest)).to.include({ err: 0 });
    await leader.isolate({ silent: true });
    await readUntilClosed(lockHolder);
    expect(leader.isLeader).to.equal(true);
  });
});
