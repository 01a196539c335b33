import { expect } from "chai";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { generateSessionPassword } from "../../../../src/core/jvm/sessionPassword.ts";
import { maxIdleClosesPerTick } from "../../../../src/core/requests/clients/connectionManager.ts";
import { readTxn } from "../../../../src/core/requests/writes/txnOp.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import { noNode } from "../../../../src/core/tree/nodeRef.ts";
import { openAcl, type CoreClient } from "../../../harness/coreClient.ts";
import { CoreHarness, defaultPrepOptions } from "../../../harness/coreHarness.ts";
import { createLeaderRole } from "../../../harness/leaderRole.ts";

const rejectedResponse = { protocolVersion: 0, timeOut: 0, sessionId: 0n };

function expectRejected(client: CoreClient): void {
  const { passwd, ...response } = client.getConnectResponse();
  expect(response).to.deep.equal(rejectedResponse);
  expect([...(passwd ?? [])]).to.deep.equal(Array.from({ length: 16 }, () => 0));
  expect(client.isClosed).to.equal(true);
}

function reconnect(
  harness: CoreHarness,
  previousClient: CoreClient,
  fields: Parameters<CoreClient["connect"]>[0] = {},
): CoreClient {
  const client = harness.accept();
  client.connect({ sessionId: previousClient.sessionId, passwd: previousClient.passwd, ...fields });
  return client;
}

describe("ZooKeeperServer session handling", () => {
  it("returns the ID, timeout and password of a new session", () => {
    for (const [readOnly, readOnlyByte] of [
      [false, 0],
      [true, 0],
      [null, null],
    ] as const) {
      const harness = new CoreHarness();
      const client = harness.accept();
      client.connect({ timeOut: 9999, readOnly });
      harness.settle();
      expect(client.received[0]).to.have.property("readOnlyByte", readOnlyByte);
      expect(client.getConnectResponse().timeOut).to.equal(9999);
      expect(client.sessionId >> 56n).to.equal(1n);
      expect([...client.passwd]).to.deep.equal([...generateSessionPassword(client.sessionId)]);
      expect(harness.server.timeouts).to.deep.equal(new Map([[client.sessionId, 9999]]));
    }
  });

  it("clamps timeouts to the configured bounds without rounding", () => {
    const harness = new CoreHarness();
    const cases = [
      [-5, 4000],
      [0, 4000],
      [4001, 4001],
      [40_000, 40_000],
      [40_001, 40_000],
      [0x7fffffff, 40_000],
    ];
    for (const [requestedMs, negotiatedMs] of cases)
      expect(harness.createSession({ timeOut: requestedMs }).getConnectResponse().timeOut).to.equal(
        negotiatedMs,
      );
  });

  it("assigns consecutive session IDs, skipping IDs that are in use", () => {
    const firstHarness = new CoreHarness();
    const id = firstHarness.createSession().sessionId;
    expect(firstHarness.createSession().sessionId).to.equal(id + 1n);
    const timeouts = new Map([
      [id, 4000],
      [id + 1n, 4000],
    ]);
    const secondHarness = new CoreHarness({ state: { timeouts } });
    expect(secondHarness.createSession().sessionId).to.equal(id + 2n);
  });

  it("closes the old connection when a session is resumed on a new connection", () => {
    const harness = new CoreHarness();
    const previousClient = harness.createSession({ timeOut: 10_000 });
    previousClient.create("/eph", null, 1);
    previousClient.call(OpCode.exists, { path: "/x", watch: true });
    const zxid = harness.server.lastProcessedZxid;
    const client = reconnect(harness, previousClient, { timeOut: 12_000 });
    expect(previousClient.closeReason).to.equal("client reconnected");
    expect(client.getConnectResponse()).to.deep.include({
      timeOut: 12_000,
      sessionId: previousClient.sessionId,
    });
    expect(harness.server.lastProcessedZxid, "no transaction").to.equal(zxid);
    expect(harness.server.timeouts.get(previousClient.sessionId), "the logged timeout is unchanged").to.equal(
      10_000,
    );
    client.create("/x");
    expect(client.takeReceived(), "the watch was removed with the old connection").to.deep.equal([]);
    expect(client.callOk(OpCode.getEphemerals, { prefixPath: "/" }).ephemerals).to.deep.equal(["/eph"]);
  });

  it("rejects a wrong password without closing the session's connection", () => {
    for (const passwd of [new Uint8Array(16), new Uint8Array(0), new Uint8Array(17), null]) {
      const harness = new CoreHarness();
      const previousClient = harness.createSession();
      expectRejected(reconnect(harness, previousClient, { passwd }));
      expect(previousClient.closeReason).to.equal(null);
      expect(
        reconnect(harness, previousClient).getConnectResponse().sessionId,
        "the session is still valid",
      ).to.equal(previousClient.sessionId);
    }
  });

  it("refuses to resume a session that is unknown, closed or closing", () => {
    const harness = new CoreHarness();
    const previousClient = harness.createSession();
    expectRejected(
      reconnect(harness, previousClient, { sessionId: 77n, passwd: generateSessionPassword(77n) }),
    );
    previousClient.send(OpCode.closeSession, {});
    const resumingClient = reconnect(harness, previousClient);
    harness.settle();
    expectRejected(resumingClient);
    expectRejected(reconnect(harness, previousClient));
  });

  it("disconnects a client whose lastZxidSeen is ahead of the server", () => {
    const harness = new CoreHarness();
    const previousClient = harness.createSession();
    const { lastProcessedZxid } = harness.server;
    for (const request of [{}, { sessionId: previousClient.sessionId, passwd: previousClient.passwd }]) {
      const futureZxidClient = harness.accept();
      futureZxidClient.connect({ ...request, lastZxidSeen: lastProcessedZxid + 1n });
      expect([futureZxidClient.isClosed, futureZxidClient.received, previousClient.isClosed]).to.deep.equal([
        true,
        [],
        false,
      ]);
    }
    for (const lastZxidSeen of [lastProcessedZxid, -1n, -(1n << 63n)]) {
      const client = harness.accept();
      client.connect({ lastZxidSeen });
      expect(client.isClosed, `${lastZxidSeen}`).to.equal(false);
    }
  });

  it("expires an idle session and deletes its ephemeral nodes", () => {
    const harness = new CoreHarness();
    const [idleClient, watcher] = [
      harness.createSession({ timeOut: 4000 }),
      harness.createSession({ timeOut: 40_000 }),
    ];
    idleClient.create("/eph", null, 1);
    watcher.callOk(OpCode.exists, { path: "/eph", watch: true });
    // Check the session's state rather than the connection's, because the idle timeout closes the connection
    // independently at about the same time.
    for (let elapsedMs = 0; elapsedMs < 4000; elapsedMs += 500) {
      expect(harness.server.sessions.get(idleClient.sessionId)?.closing, `${elapsedMs} ms`).to.equal(false);
      harness.advance(500);
    }
    for (let elapsedMs = 0; elapsedMs < 2000; elapsedMs += 500) harness.advance(500);
    expect(
      harness.server.sessions.get(idleClient.sessionId)?.closing,
      "expires within one more tick",
    ).to.equal(true);
    expect(
      harness.server.tree.find("/eph"),
      "not deleted until the closeSession is on disk",
    ).to.be.greaterThan(-1);
    expect(watcher.received).to.deep.equal([]);
    harness.settle();
    expect(harness.server.tree.find("/eph")).to.equal(-1);
    expect(watcher.takeReceived()).to.have.length(1);
    expect(idleClient.isClosed).to.equal(true);
    expect(idleClient.received, "the expired client receives no message").to.deep.equal([]);
    expectRejected(reconnect(harness, idleClient));
  });

  it("does not let late requests revive an expired session", () => {
    const harness = new CoreHarness();
    const client = harness.createSession({ timeOut: 4000 });
    // Stop advancing the clock as soon as the closeSession is appended to the log. Otherwise the idle timeout
    // would close the connection, which must stay open for this test.
    for (let i = 0; i < 12 && harness.log.length < 2; i++) harness.advance(500);
    expect(client.isClosed, "stays open until the closeSession is on disk").to.equal(false);
    const { sessionId } = client;
    client.send(OpCode.ping, {}, -2);
    client.send(OpCode.create, { path: "/late", data: null, acl: openAcl, flags: 1 });
    client.sendRaw(OpCode.createSession, Uint8Array.of(0, 0, 16, 0), 0);
    expect(client.received).to.deep.equal([]);
    expect(harness.log, "createSession and closeSession").to.have.length(2);
    harness.settle();
    expect(client.isClosed).to.equal(true);
    expect(harness.server.timeouts.has(sessionId)).to.equal(false);
  });

  it("keeps a session alive on any request, including a ping", () => {
    const harness = new CoreHarness();
    const [pingingClient, readingClient] = [
      harness.createSession({ timeOut: 4000 }),
      harness.createSession({ timeOut: 4000 }),
    ];
    harness.autoLog = true;
    for (let i = 0; i < 20; i++) {
      pingingClient.send(OpCode.ping, {}, -2);
      readingClient.send(OpCode.exists, { path: "/", watch: false });
      harness.advance(1900);
    }
    expect([pingingClient.isClosed, readingClient.isClosed]).to.deep.equal([false, false]);
    harness.advance(6000);
    expect([pingingClient.isClosed, readingClient.isClosed]).to.deep.equal([true, true]);
    expect(harness.server.sessions.count).to.equal(0);
  });

  it("gives restored sessions a full timeout after a restart", () => {
    const tree = new DataTree(defaultPrepOptions);
    tree.create("/known", null, openAcl, 5n, -1, 1n, 0n);
    tree.create("/stray", null, openAcl, 6n, -1, 2n, 0n);
    const state = { tree, lastZxid: 2n, timeouts: new Map([[5n, 10_000]]) };
    const harness = new CoreHarness({ state });
    expect([tree.find("/known") >= 0, tree.find("/stray")]).to.deep.equal([true, -1]);
    harness.autoLog = true;
    harness.advance(9000);
    expect(tree.find("/known")).to.be.greaterThan(-1);
    const client = harness.accept();
    client.connect({ sessionId: 5n, passwd: generateSessionPassword(5n), timeOut: 4000 });
    expect(client.getConnectResponse()).to.deep.include({ sessionId: 5n, timeOut: 4000 });
    harness.advance(6000);
    expect(tree.find("/known")).to.equal(-1);
  });

  it("keeps a new session until timeout if the client disconnects during the handshake", () => {
    const harness = new CoreHarness();
    const client = harness.accept();
    client.connect();
    client.disconnect();
    harness.settle();
    expect(client.received).to.deep.equal([]);
    expect(harness.server.sessions.count).to.equal(1);
    harness.autoLog = true;
    harness.advance(20_000);
    expect(harness.server.sessions.count).to.equal(0);
    expect(harness.server.outstanding.inProcess).to.equal(0);
  });

  it("replies to an explicit createSession request with a ConnectResponse", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    const previousZxid = harness.server.lastProcessedZxid;
    client.sendRaw(OpCode.createSession, Uint8Array.of(0, 0, 16, 0), 0);
    harness.server.onLogSynced(previousZxid + 1n);
    expect(harness.server.lastProcessedZxid).to.equal(previousZxid + 1n);
    const reply = client.connection.out.copy();
    expect(reply).to.have.length(4 + 37);
    expect(new DataView(reply.buffer, reply.byteOffset).getBigInt64(12)).to.equal(client.sessionId);
  });

  it("closes a connection that does not send a valid ConnectRequest", () => {
    const harness = new CoreHarness();
    const idleClient = harness.accept();
    const malformedClient = harness.accept();
    malformedClient.sendFrame(new Uint8Array(27));
    expect([malformedClient.isClosed, idleClient.isClosed]).to.deep.equal([true, false]);
    harness.advance(9000);
    expect(idleClient.isClosed).to.equal(false);
    harness.advance(11_000);
    expect(idleClient.closeReason).to.equal("idle timeout");
    expect(harness.server.metrics.counters.sessionlessConnectionsExpired.value).to.equal(1);
    expect(harness.server.connections.size).to.equal(0);
  });

  it("closes idle connections in batches, skipping any that become active", () => {
    const harness = new CoreHarness({ maxClientCnxns: 0 });
    const clients = Array.from({ length: 2 * maxIdleClosesPerTick + 2 }, () => harness.accept());
    const countOpenConnections = (): number => clients.filter(({ isClosed }) => !isClosed).length;
    harness.advance(20_000);
    expect(countOpenConnections()).to.equal(maxIdleClosesPerTick + 2);
    expect(harness.server.nextDueMs).to.be.at.most(harness.clock.monotonicMs);
    const lastClient = clients.at(-1);
    lastClient?.connect();
    harness.settle();
    harness.advance(0);
    expect(countOpenConnections()).to.equal(2);
    harness.advance(0);
    expect([countOpenConnections(), lastClient?.isClosed]).to.deep.equal([1, false]);
  });

  it("closes the rest of a batch of idle connections after expiry has been deferred", () => {
    const harness = new CoreHarness({ maxClientCnxns: 0 });
    const clients = Array.from({ length: maxIdleClosesPerTick + 1 }, () => harness.accept());
    const startMs = harness.clock.monotonicMs;
    harness.advance(20_000);
    harness.server.expiry.onQuorumSilent(startMs, startMs + 21_000);
    for (const ms of [0, 1000]) harness.advance(ms);
    expect(clients.filter(({ isClosed }) => !isClosed)).to.have.length(0);
  });

  it("rejects new clients during shutdown but completes requests in flight", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    const lateClient = harness.accept();
    const xid = client.send(OpCode.create, { path: "/a", data: null, acl: openAcl, flags: 0 });
    harness.server.stop();
    expect(harness.tryAccept()).to.equal(null);
    lateClient.connect();
    expect([lateClient.isClosed, lateClient.received]).to.deep.equal([true, []]);
    harness.settle();
    expect(client.takeReply(xid).err).to.equal(0);
  });

  it("closes unknown sessions that own ephemeral nodes when running as the leader", () => {
    const tree = new DataTree(defaultPrepOptions);
    const knownSessionId = 5n;
    const ttlOwnerId = (-1n << 56n) | 1000n;
    for (const [path, owner] of [
      ["/known", knownSessionId],
      ["/lock", 77n],
      ["/ttl", ttlOwnerId],
    ] as const)
      tree.create(path, null, openAcl, owner, -1, 3n, 0n);
    const state = { tree, timeouts: new Map([[knownSessionId, 10_000]]), lastZxid: 3n };
    const harness = new CoreHarness({ state, role: createLeaderRole() });
    expect(harness.server.nextDueMs).to.equal(harness.clock.monotonicMs);
    harness.advance(0);
    const [{ body }] = harness.log;
    const { header, op } = readTxn(new JuteReader(body));
    expect([header.clientId, op.type]).to.deep.equal([77n, OpCode.closeSession]);
    harness.settle();
    expect(["/known", "/lock", "/ttl"].filter((path) => tree.find(path) !== noNode)).to.deep.equal([
      "/known",
      "/ttl",
    ]);
    expect(harness.log).to.have.length(1);
  });
});
