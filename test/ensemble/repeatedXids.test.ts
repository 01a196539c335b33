import { expect } from "chai";
import { ErrorCode } from "../../protocol/errors.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { startTestServer } from "../../src/testing/startTestServer.ts";
import { createBody, RawClient } from "../support/rawClient.ts";
import { TestEnsemble } from "./testEnsemble.ts";

/**
 * Opens a session, sends a create for /old with xid 1, and resumes the session on a new connection without
 * waiting for the reply.
 */
async function afterLostAnswer([first, second]: number[], before = async () => {}): Promise<RawClient> {
  const [old, next] = [await RawClient.open(first), await RawClient.open(second)];
  await old.connect();
  await before();
  old.send(1, OpCode.create, createBody("/old"));
  await next.connect(30_000, old.sessionId, old.password);
  old.close();
  return next;
}

// kazoo restarts its xids at 1 on every connection.
describe("a client that reuses an xid after reconnecting", function () {
  this.timeout(60_000);

  for (const [which, next] of [
    ["the same", 0],
    ["another", 1],
  ] as const)
    it(`gets the result of the new write, not the old one, from ${which} follower`, async () => {
      await using three = await startTestServer({ servers: 3 });
      const followers = three.servers.filter(({ isLeader }) => !isLeader);
      const ports = followers.map(({ connectString }) => Number(connectString.split(":").at(-1)));
      const slow = async () => void (await three.fault({ do: "slow-disk", ms: 300, times: 0 }));
      // Retry until the old write is applied. It is dropped if the session moves before it reaches the
      // leader, and such an attempt proves nothing.
      while (Object.keys(await three.tree()).length === 0) {
        const client = await afterLostAnswer([ports[0], ports[next]], slow);
        const { err } = await client.ask(1, OpCode.create, createBody("/missing/new"));
        client.close();
        expect(err).to.equal(ErrorCode.NONODE);
      }
      expect(Object.keys(await three.tree())).to.deep.equal(["/old"]);
    });

  it("gets the result of each new write from an observer", async () => {
    const ensemble = await TestEnsemble.make(3, [3]);
    try {
      await ensemble.start();
      const { port } = ensemble.members[2];
      for (let round = 0; round < 20; round++) {
        const client = await afterLostAnswer([port, port]);
        client.send(1, OpCode.create, createBody("/missing/new"));
        client.send(2, OpCode.create, createBody(`/n${round}`));
        const errors = [(await client.next())?.err, (await client.next())?.err];
        client.close();
        expect(errors).to.deep.equal([ErrorCode.NONODE, ErrorCode.OK]);
      }
    } finally {
      await ensemble.end();
    }
  });
});
