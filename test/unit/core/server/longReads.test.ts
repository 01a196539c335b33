import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { openAcl, type CoreClient } from "../../../support/coreClient.ts";
import { CoreHarness } from "../../../support/coreHarness.ts";

const pathsEach = 5000;
const clientCount = 20;

/** Sends the setWatches request with which a client restores its watches after a reconnect. */
function setWatches(client: CoreClient): number {
  const dataWatches = Array.from({ length: pathsEach }, (_, i) => `/of-${client.number}/${i}`);
  return client.send(OpCode.setWatches, {
    relativeZxid: 1_000_000n,
    dataWatches: [],
    existWatches: dataWatches,
    childWatches: [],
  });
}

describe("LongReads", () => {
  it("serves other clients while many clients restore their watches", () => {
    const harness = new CoreHarness({ maxClientCnxns: 0 });
    const clients = Array.from({ length: clientCount }, () => harness.session());
    const other = harness.session();
    const sent = clients.map((client) => [
      setWatches(client),
      client.send(OpCode.create, { path: `/by-${client.number}`, data: null, acl: openAcl, flags: 0 }),
      client.send(OpCode.exists, { path: `/by-${client.number}`, watch: false }),
    ]);
    const { watches } = harness.server;
    expect(watches.watchCount).to.be.within(1, (clientCount - 1) * pathsEach);
    expect(other.call(OpCode.exists, { path: "/", watch: false }).err).to.equal(0);
    expect(watches.watchCount, "the others still wait").to.be.below(clientCount * pathsEach);
    for (let ticks = 0; harness.server.nextDueMs <= harness.clock.monotonicMs; ticks++) {
      expect(ticks).to.be.below(clientCount);
      const before = watches.watchCount;
      harness.advance(0);
      expect(watches.watchCount - before).to.be.at.most((clientCount / 2) * pathsEach);
    }
    harness.settle();
    expect(watches.watchCount).to.equal(clientCount * pathsEach);
    for (const [i, client] of clients.entries()) {
      const replies = client.take().map((one) => (one.kind === "reply" ? [one.xid, one.err] : one.kind));
      expect(replies).to.deep.equal(sent[i].map((xid) => [xid, 0]));
    }
    expect(harness.server.outstanding.inProcess).to.equal(0);
  });

  it("serves other clients while one client restores 100,000 watches", () => {
    const harness = new CoreHarness();
    const [client, other] = [harness.session(), harness.session()];
    const count = 100_000;
    const { lastProcessedZxid, watches } = harness.server;
    const set = client.send(OpCode.setWatches2, {
      relativeZxid: lastProcessedZxid,
      dataWatches: [],
      existWatches: Array.from({ length: count }, (_, i) => `/${i}`),
      childWatches: [],
      persistentWatches: ["/persistent"],
      persistentRecursiveWatches: [],
    });
    const read = client.send(OpCode.exists, { path: "/", watch: false });
    expect(watches.watchCount).to.be.within(1, count / 10);
    // The first path's watch is already restored. The second path's watch is still pending.
    other.create("/0");
    other.create(`/${count - 1}`);
    expect(watches.watchCount, "it goes on in later turns").to.be.below(count / 2);
    for (let ticks = 0; harness.server.nextDueMs <= harness.clock.monotonicMs; ticks++) {
      expect(ticks).to.be.below(count);
      harness.advance(0);
    }
    const received = client
      .take()
      .map((one) => (one.kind === "event" ? one.path : one.kind === "reply" && one.xid));
    expect(received).to.deep.equal(["/0", `/${count - 1}`, set, read]);
    expect(watches.watchCount).to.equal(count - 2 + 2);
    expect(harness.server.outstanding.inProcess).to.equal(0);
  });

  it("drops the pending read of a client that disconnects", () => {
    const harness = new CoreHarness({ maxClientCnxns: 0 });
    const clients = Array.from({ length: clientCount }, () => harness.session());
    for (const client of clients) setWatches(client);
    for (const client of clients) client.disconnect();
    for (let ticks = 0; harness.server.nextDueMs <= harness.clock.monotonicMs; ticks++) {
      expect(ticks).to.be.below(2 * clientCount);
      harness.advance(0);
    }
    expect([harness.server.outstanding.inProcess, harness.server.watches.watchCount]).to.deep.equal([0, 0]);
  });
});
