import { expect } from "chai";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { endCostMax } from "../../../../src/core/server/pipeline/sessionEnds.ts";
import { readTxn } from "../../../../src/core/writes/txnOp.ts";
import { type CoreClient, openAcl } from "../../../support/coreClient.ts";
import { CoreHarness } from "../../../support/coreHarness.ts";

/**
 * Returns the number of ephemeral nodes deleted by each logged transaction from index `start`, or null for an
 * unrelated transaction.
 */
function deletions(harness: CoreHarness, start: number): (number | null)[] {
  return harness.log.slice(start).map(({ body }) => {
    const { op } = readTxn(new JuteReader(new Uint8Array(body)));
    if (op.type === OpCode.closeSession) return op.record?.paths2Delete?.length ?? 0;
    return op.type === OpCode.multi ? op.record.length : null;
  });
}

/** Opens `sessions` sessions, each with `ephemerals` ephemeral nodes under its own parent znode. */
function sessionsWith(harness: CoreHarness, sessions: number, ephemerals: number): CoreClient[] {
  const clients = Array.from({ length: sessions }, () => harness.session({ timeOut: 10_000 }));
  for (const [i, client] of clients.entries()) {
    client.create(`/${i}`);
    for (let made = 0; made < ephemerals; made += 1000) {
      const count = Math.min(1000, ephemerals - made);
      client.ok(
        OpCode.multi,
        Array.from({ length: count }, (_, j) => ({
          type: OpCode.create,
          record: { path: `/${i}/${made + j}`, data: null, acl: openAcl, flags: 1 },
        })),
      );
    }
  }
  return clients;
}

/**
 * Sends a write from another client while sessions are closing, and asserts that only a bounded number of
 * deletions are logged ahead of it.
 */
function expectServedMeanwhile(
  harness: CoreHarness,
  other: CoreClient,
  start: number,
  sessions: number,
): void {
  const asked = other.send(OpCode.create, { path: "/other", data: null, acl: openAcl, flags: 0 });
  const before = deletions(harness, start).slice(0, -1);
  expect(before.reduce((sum: number, count) => sum + (count ?? 0), 0)).to.be.within(1, endCostMax + 100);
  harness.logged(harness.lastAppendedZxid);
  expect(other.takeReply(asked).err).to.equal(0);
  expect(harness.server.sessions.count, "sessions that have not ended").to.be.greaterThan(sessions / 4);
  expect(harness.server.tree.ephemeralsCount).to.be.greaterThan(0);
  harness.settle();
  expect(harness.server.tree.ephemeralsCount).to.equal(0);
  expect(harness.server.outstanding.inProcess).to.equal(0);
  expect(Math.max(...deletions(harness, start).map((count) => count ?? 0))).to.be.at.most(100);
}

describe("SessionEnds", () => {
  it("serves other clients while many sessions are closed", () => {
    const harness = new CoreHarness({ maxClientCnxns: 0 });
    const clients = sessionsWith(harness, 60, 100);
    const other = harness.session({ timeOut: 40_000 });
    const start = harness.log.length;
    const closes = clients.map((client) => client.send(OpCode.closeSession, {}));
    expectServedMeanwhile(harness, other, start, clients.length);
    expect(clients.map((client, i) => client.takeReply(closes[i]).err)).to.deep.equal(clients.map(() => 0));
    expect(harness.server.sessions.count).to.equal(1);
  });

  it("serves other clients while many sessions expire", () => {
    const harness = new CoreHarness({ maxClientCnxns: 0 });
    const clients = sessionsWith(harness, 60, 100);
    const other = harness.session({ timeOut: 40_000 });
    const start = harness.log.length;
    harness.advance(12_000);
    expectServedMeanwhile(harness, other, start, clients.length);
    expect(harness.server.sessions.count).to.equal(1);
  });

  for (const cause of ["closeSession", "expiry"])
    it(`ends a session and deletes all its ephemerals in one transaction on ${cause}`, () => {
      const harness = new CoreHarness();
      const [client] = sessionsWith(harness, 1, 6000);
      const start = harness.log.length;
      if (cause === "expiry") harness.advance(12_000);
      else client.send(OpCode.closeSession, {});
      harness.logged(harness.lastAppendedZxid);
      expect([harness.server.sessions.count, harness.server.tree.ephemeralsCount]).to.deep.equal([0, 0]);
      expect(deletions(harness, start)).to.deep.equal([6000]);
    });

  it("closes no more sessions after the server has stopped", () => {
    const harness = new CoreHarness({ maxClientCnxns: 0 });
    for (const client of sessionsWith(harness, 60, 100)) client.send(OpCode.closeSession, {});
    const appended = harness.log.length;
    harness.server.stop();
    harness.settle();
    expect(harness.log).to.have.length(appended);
    expect(harness.server.outstandingProposals).to.equal(0);
    expect(harness.server.sessions.count).to.be.within(1, 59);
  });

  it("closes a session even if its client disconnects while the close is queued", () => {
    const harness = new CoreHarness({ maxClientCnxns: 0 });
    const clients = sessionsWith(harness, 60, 100);
    for (const client of clients) client.send(OpCode.closeSession, {});
    clients.at(-1)?.disconnect();
    harness.settle();
    expect(harness.server.sessions.count).to.equal(0);
    expect(harness.server.outstanding.inProcess).to.equal(0);
  });
});
