import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { maxCommitBatch } from "../../../../src/core/requests/pipeline/proposalAckTracker.ts";
import { openAcl, type CoreClient } from "../../../harness/coreClient.ts";
import { encodeRawRequest, encodeRequest } from "../../../harness/coreFrames.ts";
import { CoreHarness } from "../../../harness/coreHarness.ts";
import { RandomClients } from "../../../harness/randomClients.ts";

const createRequest = (path: string, flags = 0) => ({ path, data: null, acl: openAcl, flags });

/**
 * Takes the messages received so far and formats each as a string: `3` for a successful reply to xid 3,
 * `3:-101` for an error reply, or `event /a` for a watch event.
 */
function takeMessages(client: CoreClient): string[] {
  return client.takeReceived().map((message) => {
    if (message.kind === "connect") return "connected";
    if (message.kind === "event") return `event ${message.path}`;
    return message.err === 0 ? `${message.xid}` : `${message.xid}:${message.err}`;
  });
}

describe("ZooKeeperServer request ordering", () => {
  it("commits a large backlog in batches of maxCommitBatch", () => {
    const harness = new CoreHarness({ globalOutstandingLimit: 100_000 });
    const workload = Array.from({ length: 5 }, () => harness.createSession());
    const writesPerClient = maxCommitBatch / 4;
    for (const client of workload)
      for (let i = 0; i < writesPerClient; i++) client.send(OpCode.delete, { path: "/none", version: -1 });
    const { server } = harness;
    const proposalCount = server.outstandingProposals;
    expect(proposalCount).to.be.greaterThan(maxCommitBatch);
    server.onLogSynced(harness.lastAppendedZxid);
    expect(server.outstandingProposals).to.equal(proposalCount - maxCommitBatch);
    expect(server.nextDueMs).to.be.at.most(harness.clock.monotonicMs);
    server.stop();
    expect(server.outstandingProposals).to.equal(0);
  });

  it("acknowledges writes in order and only after they are on disk", () => {
    const harness = new CoreHarness();
    const client = harness.accept();
    client.connect();
    expect(takeMessages(client), "a new session waits for its createSession to commit").to.deep.equal([]);
    expect(harness.server.lastProcessedZxid).to.equal(0n);
    harness.markLogged(1n);
    client.getConnectResponse();
    client.send(OpCode.create, createRequest("/a"));
    client.send(OpCode.create, createRequest("/a"));
    client.send(OpCode.multi, []);
    client.send(OpCode.closeSession, {});
    expect(harness.log).to.have.length(5);
    expect(harness.server.outstandingProposals).to.equal(4);
    for (const [zxid, expectedMessages] of [
      [2n, ["1"]],
      [3n, [`2:${ErrorCode.NODEEXISTS}`]],
      [5n, ["3", "4"]],
    ] as const) {
      expect(client.received).to.deep.equal([]);
      harness.markLogged(zxid);
      expect(takeMessages(client)).to.deep.equal(expectedMessages);
    }
    expect(client.closeReason).to.equal("closed by client");
  });

  it("queues a read only behind earlier writes from the same session", () => {
    const harness = new CoreHarness();
    const [writer, reader] = [harness.createSession(), harness.createSession()];
    writer.send(OpCode.getData, { path: "/", watch: false });
    expect(takeMessages(writer)).to.deep.equal(["1"]);
    writer.send(OpCode.create, createRequest("/a"));
    writer.send(OpCode.exists, { path: "/a", watch: false });
    writer.send(OpCode.ping, {}, -2);
    writer.send(OpCode.create, createRequest("/b"));
    writer.send(OpCode.sync, { path: "/" });
    expect(takeMessages(writer)).to.deep.equal([]);
    reader.send(OpCode.exists, { path: "/a", watch: false });
    reader.send(OpCode.ping, {}, -2);
    expect(takeMessages(reader), "the znode does not exist yet").to.deep.equal(["1:-101", "-2"]);
    harness.markLogged(harness.loggedZxid + 1n);
    expect(takeMessages(writer)).to.deep.equal(["2", "3", "-2"]);
    harness.settle();
    expect(takeMessages(writer)).to.deep.equal(["4", "5"]);
  });

  it("executes the writes of a disconnected client but skips its reads", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    client.create("/large", new Uint8Array(1_000_000));
    client.connection.hasDisconnected = true;
    for (const frame of [
      encodeRequest(OpCode.getData, 8, { path: "/large", watch: false }),
      encodeRequest(OpCode.create, 9, createRequest("/a")),
    ])
      harness.server.handleFrame(client.connection, frame, 0, frame.length);
    expect(client.connection.out.length).to.be.below(100);
    harness.server.onLogSynced(harness.lastAppendedZxid);
    client.connection.out.clear();
    expect(harness.createSession().call(OpCode.exists, { path: "/a", watch: false }).err).to.equal(0);
  });

  it("copies a queued read so that the socket can reuse its buffer", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    client.create("/right");
    client.send(OpCode.create, createRequest("/a"));
    // Socket chunks are Buffers, and slicing a Buffer does not copy it.
    const frame = Buffer.from(encodeRequest(OpCode.exists, 9, { path: "/right", watch: false }));
    harness.server.handleFrame(client.connection, frame, 0, frame.length);
    frame.set(Buffer.from(encodeRequest(OpCode.exists, 9, { path: "/wrong", watch: true })));
    harness.server.onLogSynced(harness.lastAppendedZxid);
    const output = client.connection.out.copy();
    const view = new DataView(output.buffer, output.byteOffset);
    const secondReplyOffset = 4 + view.getInt32(0);
    expect(
      [view.getInt32(secondReplyOffset + 4), view.getInt32(secondReplyOffset + 16)],
      "xid and error",
    ).to.deep.equal([9, 0]);
  });

  it("replies to auth immediately, ahead of requests in flight", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    client.send(OpCode.create, createRequest("/a"));
    client.send(OpCode.auth, { type: 0, scheme: "digest", auth: new TextEncoder().encode("u:p") }, -4);
    expect(takeMessages(client)).to.deep.equal(["-4"]);
    harness.settle();
    expect(takeMessages(client)).to.deep.equal(["1"]);
  });

  it("sends a watch event before any reply that reflects the change", () => {
    const harness = new CoreHarness();
    const [writer, watcher] = [harness.createSession(), harness.createSession()];
    writer.send(OpCode.exists, { path: "/a", watch: true });
    watcher.send(OpCode.exists, { path: "/a", watch: true });
    expect([takeMessages(writer), takeMessages(watcher)]).to.deep.equal([["1:-101"], ["1:-101"]]);
    writer.send(OpCode.create, createRequest("/a"));
    watcher.send(OpCode.exists, { path: "/a", watch: false });
    expect(
      takeMessages(watcher),
      "neither the event nor the znode is visible before the write is on disk",
    ).to.deep.equal(["2:-101"]);
    harness.settle();
    watcher.send(OpCode.exists, { path: "/a", watch: false });
    expect(takeMessages(writer)).to.deep.equal(["event /a", "2"]);
    expect(takeMessages(watcher)).to.deep.equal(["event /a", "3"]);
  });

  it("sets an event's zxid to the triggering transaction's zxid, or to -1 for setWatches", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    client.send(OpCode.exists, { path: "/a", watch: true });
    client.create("/a");
    const zxid = harness.server.lastProcessedZxid;
    const watchLists = { dataWatches: ["/a", "/gone"], existWatches: [], childWatches: [] };
    client.takeReceived();
    client.send(OpCode.getData, { path: "/a", watch: true });
    client.callOk(OpCode.setData, { path: "/a", data: null, version: -1 });
    client.send(OpCode.setWatches, { relativeZxid: zxid, ...watchLists }, -8);
    const events = client
      .takeReceived()
      .flatMap((message) => (message.kind === "event" ? [[message.type, message.path, message.zxid]] : []));
    expect(events).to.deep.equal([
      [3, "/a", zxid + 1n],
      [3, "/a", -1n],
      [2, "/gone", -1n],
    ]);
  });

  it("consumes a watch without sending an event if the watcher lacks READ permission", () => {
    const harness = new CoreHarness();
    const [writer, watcher] = [
      harness.createSession(),
      harness.createSession({}, { remoteAddress: "10.0.0.9" }),
    ];
    writer.create("/a");
    watcher.callOk(OpCode.getData, { path: "/a", watch: true });
    const acl = [{ perms: 31, id: { scheme: "ip", id: "127.0.0.1" } }];
    writer.callOk(OpCode.setACL, { path: "/a", acl, version: -1 });
    writer.callOk(OpCode.setData, { path: "/a", data: null, version: -1 });
    writer.callOk(OpCode.setACL, { path: "/a", acl: openAcl, version: -1 });
    writer.callOk(OpCode.setData, { path: "/a", data: null, version: -1 });
    expect(watcher.takeReceived()).to.deep.equal([]);
  });

  it("stops replying and reading frames after closeSession", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    client.create("/eph", null, 1);
    client.send(OpCode.exists, { path: "/eph", watch: true });
    client.takeReceived();
    client.send(OpCode.closeSession, {});
    const closeZxid = harness.lastAppendedZxid;
    client.send(OpCode.create, createRequest("/late"));
    client.send(OpCode.ping, {}, -2);
    harness.settle();
    expect(takeMessages(client), "the final event is still delivered").to.deep.equal(["event /eph", "3"]);
    expect(harness.server.tree.find("/late")).to.equal(-1);
    expect(harness.server.tree.find("/eph")).to.equal(-1);
    const { lastProcessedZxid } = harness.server;
    expect(lastProcessedZxid, "later requests consume no zxid").to.equal(closeZxid);
    expect(harness.server.sessions.count).to.equal(0);
    expect(harness.server.timeouts.size).to.equal(0);
  });

  it("applies the writes of a disconnected client without replying", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    client.send(OpCode.create, createRequest("/a"));
    client.send(OpCode.exists, { path: "/a", watch: true });
    client.disconnect();
    harness.takeEffects();
    harness.settle();
    expect(harness.server.tree.find("/a")).to.be.greaterThan(-1);
    expect(harness.takeEffects()).to.deep.equal([]);
    expect(client.received).to.deep.equal([]);
    expect(harness.server.outstanding.inProcess).to.equal(0);
    expect(harness.server.watches.watchCount).to.equal(0);
    expect(harness.server.connections.size).to.equal(0);
  });

  it("replies to every request exactly once and in order under random workloads", () => {
    for (let seed = 0; seed < 20; seed++) {
      const workload = new RandomClients(seed);
      for (let i = 0; i < 150; i++) workload.step();
      workload.harness.settle();
      for (const client of workload.harness.clients) {
        const xids = client.received.flatMap((message) => (message.kind === "reply" ? [message.xid] : []));
        expect(xids).to.deep.equal(Array.from({ length: xids.length }, (_, i) => i + 1));
        if (!client.isClosed) expect(client.connection.outstandingCount).to.equal(0);
      }
      expect(workload.harness.server.outstanding.inProcess).to.equal(0);
    }
  });

  it("requests only one flush until the output is drained", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    harness.takeEffects();
    const ping = encodeRawRequest(OpCode.ping, -2);
    for (let i = 0; i < 3; i++) harness.server.handleFrame(client.connection, ping, 0, ping.length);
    expect(harness.takeEffects()).to.deep.equal([{ tag: "flush", client: 0 }]);
    expect(client.connection.out.length).to.equal(3 * 20);
  });
});
