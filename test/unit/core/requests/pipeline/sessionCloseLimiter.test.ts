import { expect } from "chai";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { maxCloseCost } from "../../../../../src/core/requests/limits/sessionCloseLimiter.ts";
import { readTxn } from "../../../../../src/core/requests/writes/txnOp.ts";
import { openAcl, type CoreClient } from "../../../../harness/coreClient.ts";
import { CoreHarness } from "../../../../harness/coreHarness.ts";

/**
 * Returns the number of ephemeral nodes that each logged transaction deletes, starting at `startIndex`.
 * Transactions other than closeSession and multi map to null.
 */
function countDeletions(harness: CoreHarness, startIndex: number): (number | null)[] {
  return harness.log.slice(startIndex).map(({ body }) => {
    const { op } = readTxn(new JuteReader(new Uint8Array(body)));
    if (op.type === OpCode.closeSession) return op.record?.paths2Delete?.length ?? 0;
    return op.type === OpCode.multi ? op.record.length : null;
  });
}

/** Opens `sessionCount` sessions, each with `ephemeralCount` ephemeral nodes under its own parent znode. */
function openSessions(harness: CoreHarness, sessionCount: number, ephemeralCount: number): CoreClient[] {
  const clients = Array.from({ length: sessionCount }, () => harness.createSession({ timeOut: 10_000 }));
  for (const [i, client] of clients.entries()) {
    client.create(`/${i}`);
    for (let createdCount = 0; createdCount < ephemeralCount; createdCount += 1000) {
      const count = Math.min(1000, ephemeralCount - createdCount);
      client.callOk(
        OpCode.multi,
        Array.from({ length: count }, (_, j) => ({
          type: OpCode.create,
          record: { path: `/${i}/${createdCount + j}`, data: null, acl: openAcl, flags: 1 },
        })),
      );
    }
  }
  return clients;
}

/**
 * Sends a write from `otherClient` while sessions are closing, and asserts that only a bounded number of
 * deletions are logged before that write.
 */
function expectOtherClientServed(
  harness: CoreHarness,
  otherClient: CoreClient,
  startIndex: number,
  sessionCount: number,
): void {
  const xid = otherClient.send(OpCode.create, { path: "/other", data: null, acl: openAcl, flags: 0 });
  const earlierDeletions = countDeletions(harness, startIndex).slice(0, -1);
  expect(earlierDeletions.reduce((sum: number, count) => sum + (count ?? 0), 0)).to.be.within(
    1,
    maxCloseCost + 100,
  );
  harness.markLogged(harness.lastAppendedZxid);
  expect(otherClient.takeReply(xid).err).to.equal(0);
  expect(harness.server.sessions.count, "sessions that are still open").to.be.greaterThan(sessionCount / 4);
  expect(harness.server.tree.ephemeralsCount).to.be.greaterThan(0);
  harness.settle();
  expect(harness.server.tree.ephemeralsCount).to.equal(0);
  expect(harness.server.outstanding.inProcess).to.equal(0);
  expect(Math.max(...countDeletions(harness, startIndex).map((count) => count ?? 0))).to.be.at.most(100);
}

describe("SessionCloseLimiter", () => {
  it("serves other clients while many sessions are closed", () => {
    const harness = new CoreHarness({ maxClientCnxns: 0 });
    const clients = openSessions(harness, 60, 100);
    const otherClient = harness.createSession({ timeOut: 40_000 });
    const startIndex = harness.log.length;
    const closeXids = clients.map((client) => client.send(OpCode.closeSession, {}));
    expectOtherClientServed(harness, otherClient, startIndex, clients.length);
    expect(clients.map((client, i) => client.takeReply(closeXids[i]).err)).to.deep.equal(
      clients.map(() => 0),
    );
    expect(harness.server.sessions.count).to.equal(1);
  });

  it("serves other clients while many sessions expire", () => {
    const harness = new CoreHarness({ maxClientCnxns: 0 });
    const clients = openSessions(harness, 60, 100);
    const otherClient = harness.createSession({ timeOut: 40_000 });
    const startIndex = harness.log.length;
    harness.advance(12_000);
    expectOtherClientServed(harness, otherClient, startIndex, clients.length);
    expect(harness.server.sessions.count).to.equal(1);
  });

  for (const cause of ["closeSession", "expiry"])
    it(`deletes all of a session's ephemeral nodes in one transaction on ${cause}`, () => {
      const harness = new CoreHarness();
      const [client] = openSessions(harness, 1, 6000);
      const startIndex = harness.log.length;
      if (cause === "expiry") harness.advance(12_000);
      else client.send(OpCode.closeSession, {});
      harness.markLogged(harness.lastAppendedZxid);
      expect([harness.server.sessions.count, harness.server.tree.ephemeralsCount]).to.deep.equal([0, 0]);
      expect(countDeletions(harness, startIndex)).to.deep.equal([6000]);
    });

  it("closes no more sessions after the server has stopped", () => {
    const harness = new CoreHarness({ maxClientCnxns: 0 });
    for (const client of openSessions(harness, 60, 100)) client.send(OpCode.closeSession, {});
    const logLength = harness.log.length;
    harness.server.stop();
    harness.settle();
    expect(harness.log).to.have.length(logLength);
    expect(harness.server.outstandingProposals).to.equal(0);
    expect(harness.server.sessions.count).to.be.within(1, 59);
  });

  it("closes a session even if its client disconnects while the close is queued", () => {
    const harness = new CoreHarness({ maxClientCnxns: 0 });
    const clients = openSessions(harness, 60, 100);
    for (const client of clients) client.send(OpCode.closeSession, {});
    clients.at(-1)?.disconnect();
    harness.settle();
    expect(harness.server.sessions.count).to.equal(0);
    expect(harness.server.outstanding.inProcess).to.equal(0);
  });
});
