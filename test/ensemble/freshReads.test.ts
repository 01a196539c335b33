import { expect } from "chai";
import { OpCode } from "../../protocol/opcodes.ts";
import { startTestServer } from "../../src/testing/startTestServer.ts";
import { createBody, RawClient, text } from "../support/rawClient.ts";
import { freePorts } from "../support/freePorts.ts";
import { TestEnsemble } from "./testEnsemble.ts";
import { skipUnless } from "../support/platform.ts";

const exists = (path: string): Buffer[] => [text(path), Buffer.from([0])];

async function sessionAt(port: number): Promise<RawClient> {
  const client = await RawClient.open(port);
  expect(await client.connect()).to.equal(true);
  return client;
}

describe("linearizable reads", function () {
  this.timeout(60_000);

  for (const [what, config, type, body] of [
    ["a sync", {}, OpCode.sync, [text("/")]],
    ["a read with zabra.linearizableReads", { "zabra.linearizableReads": true }, OpCode.exists, exists("/")],
  ] as const)
    it(`a partitioned leader does not reply to ${what}`, async () => {
      await using three = await startTestServer({ servers: 3, config });
      const leader = three.servers.filter(({ isLeader }) => isLeader)[0];
      const client = await sessionAt(Number(leader.connectString.split(":").at(-1)));
      expect(await client.ask(1, type, ...body)).to.include({ err: 0 });
      await leader.isolate();
      client.send(2, type, ...body);
      expect(await client.next(), "its answer before the connection ends").to.equal(null);
    });

  it("zabra.linearizableReads makes each write immediately visible on followers and their observers", async function () {
    skipUnless(this, "loopbackRange");
    const [observerMasterPort] = await freePorts(1);
    const keys = { observerMasterPort, "zabra.linearizableReads": true };
    const ensemble = await TestEnsemble.make(4, [4], keys, (sid) => `127.0.0.${sid}`);
    const clients: RawClient[] = [];
    try {
      await ensemble.start();
      for (const member of ensemble.members) clients.push(await sessionAt(member.port));
      for (let round = 1; round <= 40; round++) {
        const path = `/n${round}`;
        expect(await clients[round % 4].ask(round, OpCode.create, createBody(path))).to.include({
          err: 0,
        });
        const answers = await Promise.all(
          clients.map((each) => each.ask(1000, OpCode.exists, ...exists(path))),
        );
        expect(
          answers.map(({ err }) => err),
          path,
        ).to.deep.equal([0, 0, 0, 0]);
      }
    } finally {
      for (const client of clients) client.close();
      await ensemble.end();
    }
  });
});
