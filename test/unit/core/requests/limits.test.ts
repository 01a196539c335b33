import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { OpCode, opCodeName } from "../../../../protocol/opcodes.ts";
import { openAcl } from "../../../harness/coreClient.ts";
import { CoreHarness } from "../../../harness/coreHarness.ts";
import {
  defaultConnectionThrottleOptions,
  defaultRequestThrottleOptions,
} from "../../../harness/defaultOptions.ts";

const createRequest = (path: string, data: Uint8Array | null = null) => ({
  path,
  data,
  acl: openAcl,
  flags: 0,
});

describe("ZooKeeperServer with resource limits", () => {
  it("enforces maxClientCnxns and maxCnxns", () => {
    const harness = new CoreHarness({ maxClientCnxns: 2, maxCnxns: 3 });
    const connectFrom = (remoteAddress: string) => harness.tryAccept({ remoteAddress });
    const [firstClient, secondClient] = [connectFrom("10.0.0.1"), connectFrom("10.0.0.1")];
    expect([firstClient === null, secondClient === null, connectFrom("10.0.0.1")]).to.deep.equal([
      false,
      false,
      null,
    ]);
    expect(connectFrom("10.0.0.2")).to.not.equal(null);
    expect(connectFrom("10.0.0.3"), "exceeds the total limit").to.equal(null);
    expect(harness.server.metrics.counters.connectionRejected.value).to.equal(2);
    firstClient?.disconnect();
    expect(connectFrom("10.0.0.1")).to.not.equal(null);
    secondClient?.disconnect();
    secondClient?.disconnect();
    expect(harness.server.connections.limits.count, "a connection is released only once").to.equal(2);
  });

  it("counts connections separately for each port", () => {
    const harness = new CoreHarness({ maxClientCnxns: 2, maxCnxns: 3 });
    const connectFrom = (remoteAddress: string, onSecurePort: boolean) =>
      harness.tryAccept({ remoteAddress, onSecurePort }) !== null;
    const plaintextResults = [
      connectFrom("10.0.0.1", false),
      connectFrom("10.0.0.1", false),
      connectFrom("10.0.0.1", false),
    ];
    expect(plaintextResults).to.deep.equal([true, true, false]);
    const secureResults = [
      connectFrom("10.0.0.1", true),
      connectFrom("10.0.0.1", true),
      connectFrom("10.0.0.1", true),
    ];
    expect(secureResults).to.deep.equal([true, true, false]);
    expect([connectFrom("10.0.0.2", false), connectFrom("10.0.0.3", false)], "maxCnxns").to.deep.equal([
      true,
      false,
    ]);
    expect([connectFrom("10.0.0.2", true), connectFrom("10.0.0.3", true)], "maxCnxns").to.deep.equal([
      true,
      false,
    ]);
    harness.clients[0]?.disconnect();
    expect(
      [connectFrom("10.0.0.1", true), connectFrom("10.0.0.1", false)],
      "capacity is tracked per port",
    ).to.deep.equal([false, true]);
  });

  it("logs an address with too many connections at most once every ten seconds", () => {
    const harness = new CoreHarness({ maxClientCnxns: 1 });
    const takeLogLines = () =>
      harness.takeEffects().flatMap((effect) => (effect.tag === "report" ? [effect.message] : []));
    const connectFromHosts = (...hosts: number[]) => {
      for (const host of hosts) harness.tryAccept({ remoteAddress: `10.0.0.${host}` });
    };
    connectFromHosts(1, 2);
    expect(takeLogLines()).to.deep.equal([]);
    connectFromHosts(1, 1, 2, 1);
    const messages = takeLogLines();
    expect(messages).to.have.length(2);
    expect(messages[0]).to.match(/^Too many connections from 10\.0\.0\.1 - max is 1 \(maxClientCnxns\)/);
    expect(messages[1]).to.match(/^Too many connections from 10\.0\.0\.2 - max is 1/);
    harness.advance(10_000);
    connectFromHosts(1);
    expect(takeLogLines().filter((line) => line.startsWith("Too many connections from"))).to.have.length(1);
  });

  it("does not limit connections if maxClientCnxns is 0", () => {
    const harness = new CoreHarness({ maxClientCnxns: 0 });
    for (let i = 0; i < 100; i++) expect(harness.tryAccept()).to.not.equal(null);
  });

  it("closes new connections until the connection throttle refills its tokens", () => {
    const connectionThrottle = { ...defaultConnectionThrottleOptions, maxTokens: 2, fillTimeMs: 100 };
    const harness = new CoreHarness({ connectionThrottle });
    const closedStates: boolean[] = [];
    for (let i = 0; i < 3; i++) {
      const client = harness.accept();
      client.connect();
      closedStates.push(client.isClosed);
      expect(client.received).to.deep.equal([]);
    }
    expect(closedStates).to.deep.equal([false, false, true]);
    harness.advance(150);
    const laterClient = harness.accept();
    laterClient.connect();
    expect(laterClient.isClosed).to.equal(false);
  });

  it("pauses reading from a client while globalOutstandingLimit is exceeded", () => {
    const harness = new CoreHarness({ globalOutstandingLimit: 3 });
    const [busyClient, idleClient] = [harness.createSession(), harness.createSession()];
    harness.takeEffects();
    for (let i = 0; i < 10; i++) busyClient.send(OpCode.create, createRequest(`/n${i}`));
    // The server accepts the fifth request and then pauses the connection, because four requests are already
    // in process and the limit is three.
    expect(harness.takeEffects().filter(({ tag }) => tag === "pause")).to.deep.equal([
      { tag: "pause", client: 0 },
    ]);
    expect(harness.server.outstandingProposals).to.equal(5);
    idleClient.send(OpCode.ping, {}, -2);
    expect(idleClient.takeReceived(), "xids up to 0 are not counted").to.have.length(1);
    for (let round = 0; round < 20 && busyClient.received.length < 10; round++) harness.settle();
    const xids = busyClient
      .takeReceived()
      .flatMap((message) => (message.kind === "reply" ? [message.xid] : []));
    expect(xids).to.deep.equal([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    expect(harness.server.outstanding.inProcess).to.equal(0);
    expect(busyClient.connection.paused).to.equal(false);
  });

  it("resumes reading from a client whose only outstanding request is a ping", () => {
    const harness = new CoreHarness({ globalOutstandingLimit: 1 });
    const [pingingClient, ...otherClients] = Array.from({ length: 5 }, () => harness.createSession());
    // In ZooKeeper, a ping with a positive xid counts as outstanding forever.
    pingingClient.send(OpCode.ping, {}, 1);
    otherClients[0].send(OpCode.create, createRequest("/first"));
    otherClients[1].send(OpCode.create, createRequest("/second"));
    pingingClient.send(OpCode.create, createRequest("/own"), 2);
    expect(pingingClient.connection.paused).to.equal(true);
    const { lastZxid } = harness.server.writePath.prep;
    otherClients[2].send(OpCode.create, createRequest("/third"));
    otherClients[3].send(OpCode.create, createRequest("/fourth"));
    harness.markLogged(lastZxid);
    expect(harness.server.outstanding.inProcess, "still above the limit").to.equal(2);
    expect(pingingClient.connection.paused).to.equal(false);
    harness.settle();
  });

  it("pauses a client with too many pending requests, even if their xids are negative", () => {
    for (const [type, expectedWaitingCount] of [
      [OpCode.ping, 1 + 50],
      [OpCode.create, 1000],
    ] as const) {
      const harness = new CoreHarness();
      const client = harness.createSession();
      client.send(OpCode.create, createRequest("/first"), -1000);
      for (let i = 1; i < 1200; i++) {
        if (type === OpCode.ping) client.send(type, {}, -2);
        else client.send(type, createRequest(`/n${i}`), -1000 - i);
      }
      expect([client.connection.waitingCount, client.isBlocked]).to.deep.equal([expectedWaitingCount, true]);
      while (client.received.length < 1200 && client.connection.waitingCount > 0) harness.settle();
      expect(client.received).to.have.length(1200);
      expect([client.connection.waitingCount, client.connection.paused]).to.deep.equal([0, false]);
    }
  });

  it("closes a connection whose request would exceed largeRequestMaxBytes", () => {
    const harness = new CoreHarness({ largeRequestThresholdBytes: 100, largeRequestMaxBytes: 400 });
    const client = harness.createSession();
    const largeData = new Uint8Array(200);
    client.send(OpCode.create, createRequest("/a", largeData));
    client.send(OpCode.create, createRequest("/small"));
    expect(client.isClosed).to.equal(false);
    client.send(OpCode.create, createRequest("/b", largeData));
    expect(client.closeReason).to.equal("too many large requests");
    expect(harness.server.metrics.counters.largeRequestsRejected.value).to.equal(1);
    harness.settle();
    expect(harness.server.largeRequests.bytes, "released even though the reply was never sent").to.equal(0);
    const otherClient = harness.createSession();
    otherClient.create("/b", largeData);
    otherClient.create("/c", largeData);
    expect(harness.server.largeRequests.bytes).to.equal(0);
  });

  it("applies largeRequestMaxBytes to auth packets too", () => {
    const harness = new CoreHarness({ largeRequestThresholdBytes: 100, largeRequestMaxBytes: 400 });
    const [busyClient, otherClient] = [harness.createSession(), harness.createSession()];
    busyClient.send(OpCode.create, createRequest("/a", new Uint8Array(200)));
    otherClient.send(OpCode.auth, { type: 0, scheme: "digest", auth: new Uint8Array(80) });
    expect(otherClient.takeReceived(), "a small frame").to.have.length(1);
    otherClient.send(OpCode.auth, { type: 0, scheme: "digest", auth: new Uint8Array(200) });
    expect([otherClient.takeReceived(), otherClient.closeReason]).to.deep.equal([
      [],
      "too many large requests",
    ]);
    expect(harness.server.metrics.counters.largeRequestsRejected.value).to.equal(1);
  });

  describe("request throttle", () => {
    const createThrottledServer = (overrides: Partial<typeof defaultRequestThrottleOptions> = {}) =>
      new CoreHarness({
        requestThrottle: { ...defaultRequestThrottleOptions, maxRequests: 2, ...overrides },
      });

    it("queues requests in order once maxRequests is reached", () => {
      const harness = createThrottledServer();
      const client = harness.createSession();
      for (let i = 0; i < 5; i++) client.send(OpCode.create, createRequest(`/n${i}`));
      client.send(OpCode.exists, { path: "/n4", watch: false });
      expect(harness.server.outstandingProposals).to.equal(2);
      expect(harness.server.outstanding.queuedCount).to.equal(4);
      expect(harness.server.nextDueMs).to.be.at.most(harness.clock.monotonicMs + 100);
      harness.markLogged(harness.lastAppendedZxid);
      expect(client.received).to.have.length(2);
      harness.settle();
      const replies = client
        .takeReceived()
        .flatMap((message) => (message.kind === "reply" ? [[message.xid, message.err]] : []));
      expect(replies).to.deep.equal([1, 2, 3, 4, 5, 6].map((xid) => [xid, 0]));
      expect([harness.server.outstanding.queuedCount, harness.server.outstanding.inProcess]).to.deep.equal([
        0, 0,
      ]);
    });

    it("schedules a queue check after request_throttle_stall_time unless the setting is 0", () => {
      for (const [stallTimeMs, dueMs] of [
        [7, 7],
        [0, Infinity],
      ]) {
        const harness = createThrottledServer({ stallTimeMs });
        const client = harness.createSession();
        for (let i = 0; i < 3; i++) client.send(OpCode.create, createRequest(`/n${i}`));
        const idleDueMs = createThrottledServer().createSession().harness.server.nextDueMs;
        expect(harness.server.nextDueMs).to.equal(Math.min(harness.clock.monotonicMs + dueMs, idleDueMs));
      }
    });

    it("authorizes a queued request with the identities it had when it was received", () => {
      const harness = createThrottledServer({ maxRequests: 1 });
      const client = harness.createSession();
      client.send(OpCode.create, createRequest("/busy"));
      const acl = [{ perms: 31, id: { scheme: "auth", id: "" } }];
      const xid = client.send(OpCode.create, { ...createRequest("/own"), acl });
      client.send(OpCode.auth, { type: 0, scheme: "digest", auth: Buffer.from("ann:secret") });
      harness.settle();
      expect(client.takeReply(xid).err).to.equal(ErrorCode.INVALIDACL);
    });

    it("stops reading from a connection that has 50 requests in the queue", () => {
      const harness = createThrottledServer({ maxRequests: 1 });
      const client = harness.createSession();
      client.send(OpCode.create, createRequest("/busy"));
      for (let i = 0; i < 49; i++) client.send(OpCode.getData, { path: "/busy", watch: false });
      expect(client.connection.paused).to.equal(true);
      harness.settle();
      expect([client.takeReceived().length, client.connection.paused]).to.deep.equal([50, false]);
    });

    it("drops the queued requests of a closed connection", () => {
      const harness = createThrottledServer();
      const [disconnectedClient, otherClient] = [harness.createSession(), harness.createSession()];
      for (let i = 0; i < 4; i++) disconnectedClient.send(OpCode.create, createRequest(`/gone${i}`));
      const xid = otherClient.send(OpCode.create, createRequest("/other"));
      disconnectedClient.disconnect();
      harness.settle();
      harness.advance(100);
      harness.settle();
      const { tree } = harness.server;
      const existsResults = ["/gone0", "/gone1", "/gone2", "/gone3", "/other"].map(
        (path) => tree.find(path) >= 0,
      );
      expect(existsResults).to.deep.equal([true, true, false, false, true]);
      expect(otherClient.takeReply(xid).err).to.equal(0);
      expect(harness.server.metrics.counters.staleRequestsDropped.value).to.equal(1);
      expect([harness.server.outstanding.queuedCount, harness.server.outstanding.inProcess]).to.deep.equal([
        0, 0,
      ]);
    });

    it("replies with THROTTLEDOP to requests that exceed throttled_op_wait_time", () => {
      const harness = createThrottledServer({ throttledOpWaitTimeMs: 50 });
      const client = harness.createSession();
      for (let i = 0; i < 4; i++) client.send(OpCode.create, createRequest(`/n${i}`));
      client.send(OpCode.closeSession, {});
      harness.clock.monotonicMs += 51;
      harness.markLogged(harness.loggedZxid + 1n);
      harness.settle();
      const replies = client
        .takeReceived()
        .flatMap((message) => (message.kind === "reply" ? [[message.xid, message.err]] : []));
      const throttledError = ErrorCode.THROTTLEDOP;
      expect(replies).to.deep.equal([
        [1, 0],
        [2, 0],
        [3, throttledError],
        [4, throttledError],
        [5, 0],
      ]);
      expect(harness.server.tree.find("/n2")).to.equal(-1);
      expect(harness.server.metrics.counters.throttledOps.value).to.equal(2);
    });

    it("admits the next request after a disconnected client's write completes", () => {
      const harness = createThrottledServer({ maxRequests: 1 });
      const [disconnectedClient, otherClient] = [harness.createSession(), harness.createSession()];
      disconnectedClient.send(OpCode.create, createRequest("/gone"));
      const xid = otherClient.send(OpCode.create, createRequest("/other"));
      disconnectedClient.disconnect();
      harness.settle();
      expect(otherClient.takeReply(xid).err).to.equal(0);
    });

    for (const type of [OpCode.create, OpCode.closeSession]) {
      it(`admits the next request after a session with a queued ${opCodeName(type)} moves to another server`, () => {
        const harness = createThrottledServer({ maxRequests: 1 });
        const [busyClient, movedClient, otherClient] = [
          harness.createSession(),
          harness.createSession(),
          harness.createSession(),
        ];
        busyClient.send(OpCode.create, createRequest("/busy"));
        movedClient.send(type, type === OpCode.create ? createRequest("/moved") : {});
        const xid = otherClient.send(OpCode.create, createRequest("/other"));
        const { sessions, outstanding } = harness.server;
        sessions.setOwner(sessions.get(movedClient.connection.sessionId), {});
        harness.settle();
        expect(movedClient.closeReason).to.equal(
          type === OpCode.create ? "session moved" : "closed by client",
        );
        expect(otherClient.takeReply(xid).err).to.equal(0);
        expect([outstanding.queuedCount, outstanding.inProcess]).to.deep.equal([0, 0]);
      });
    }

    it("does not set the watch of a queued read if the client has disconnected", () => {
      const harness = createThrottledServer({ maxRequests: 2, staleConnectionCheck: false });
      const [busyClient, disconnectedClient, otherClient] = [
        harness.createSession(),
        harness.createSession(),
        harness.createSession(),
      ];
      for (const path of ["/busy", "/busier"]) busyClient.send(OpCode.create, createRequest(path));
      disconnectedClient.send(OpCode.create, createRequest("/gone"));
      disconnectedClient.send(OpCode.exists, { path: "/gone", watch: true });
      disconnectedClient.disconnect();
      const xid = otherClient.send(OpCode.create, createRequest("/other"));
      harness.settle();
      expect(otherClient.takeReply(xid).err).to.equal(0);
      const { outstanding, watches } = harness.server;
      expect([outstanding.queuedCount, outstanding.inProcess, watches.watchCount]).to.deep.equal([0, 0, 0]);
    });

    it("does not revive a session if createSession is queued behind closeSession", () => {
      const harness = createThrottledServer({ maxRequests: 10 });
      const client = harness.createSession();
      harness.server.outstanding.inProcess += 10;
      client.send(OpCode.closeSession, {});
      client.sendRaw(OpCode.createSession, Uint8Array.of(0, 0, 16, 0));
      expect(harness.server.outstanding.queuedCount).to.equal(2);
      harness.server.outstanding.inProcess -= 10;
      harness.advance(100);
      harness.settle();
      expect(harness.server.timeouts.size).to.equal(0);
      expect(harness.server.sessions.count).to.equal(0);
    });

    it("does not reply to requests queued after closeSession", () => {
      const harness = createThrottledServer();
      const client = harness.createSession();
      client.send(OpCode.create, createRequest("/a"));
      client.send(OpCode.create, createRequest("/b"));
      client.send(OpCode.closeSession, {});
      client.send(OpCode.create, createRequest("/late"));
      client.send(OpCode.exists, { path: "/", watch: false });
      harness.settle();
      harness.advance(200);
      harness.settle();
      const xids = client
        .takeReceived()
        .flatMap((message) => (message.kind === "reply" ? [message.xid] : []));
      expect(xids).to.deep.equal([1, 2, 3]);
      expect(harness.server.tree.find("/late")).to.equal(-1);
      expect([harness.server.outstanding.queuedCount, harness.server.outstanding.inProcess]).to.deep.equal([
        0, 0,
      ]);
    });
  });

  describe("authentication enforcement", () => {
    const createEnforcingServer = () =>
      new CoreHarness({ auth: { enforceAuthEnabled: true, enforceAuthSchemes: ["digest"] } });

    it("rejects unauthenticated requests with SESSIONCLOSEDREQUIRESASLAUTH, including ping and closeSession", () => {
      for (const type of [OpCode.ping, OpCode.closeSession, OpCode.exists, OpCode.create] as const) {
        const harness = createEnforcingServer();
        const client = harness.createSession();
        const xid = client.sendRaw(type, new Uint8Array(0), -2);
        const { zxid, err, body } = client.takeReply(xid);
        expect([zxid, err, body]).to.deep.equal([0n, ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH, null]);
        expect(client.isClosed).to.equal(true);
        expect(harness.server.sessions.count, "the session stays open").to.equal(1);
      }
    });

    it("accepts a client that has authenticated", () => {
      const client = createEnforcingServer().createSession();
      client.callOk(OpCode.auth, { type: 0, scheme: "digest", auth: new TextEncoder().encode("u:p") });
      client.create("/a");
    });
  });

  it("limits the rate at which expired TTL nodes are removed", () => {
    const harness = new CoreHarness({
      prep: { extendedTypesEnabled: true },
      containerCheckIntervalMs: 60_000,
      maxContainersPerMinute: 60,
    });
    const client = harness.createSession({ timeOut: 40_000 });
    for (let i = 0; i < 3; i++) {
      client.callOk(OpCode.createTTL, { path: `/t${i}`, data: null, acl: openAcl, flags: 5, ttl: 1000n });
    }
    client.callOk(OpCode.createContainer, { path: "/unused", data: null, acl: openAcl, flags: 4 });
    harness.autoLog = true;
    const getRemainingPaths = () =>
      ["/t0", "/t1", "/t2", "/unused"].filter((path) => harness.server.tree.find(path) >= 0);
    harness.advance(59_999);
    expect(getRemainingPaths()).to.have.length(4);
    harness.advance(1);
    expect(getRemainingPaths()).to.deep.equal(["/t1", "/t2", "/unused"]);
    expect(harness.server.nextDueMs).to.be.at.most(harness.clock.monotonicMs + 1000);
    harness.advance(1000);
    expect(getRemainingPaths()).to.deep.equal(["/t2", "/unused"]);
    harness.advance(60_000);
    expect(getRemainingPaths(), "a container that never had a child is not removed").to.deep.equal([
      "/unused",
    ]);
  });

  it("disables cleanup if maxContainersPerMinute is 0 and removes the limit if it is negative", () => {
    for (const maxContainersPerMinute of [0, -1]) {
      const harness = new CoreHarness({ prep: { extendedTypesEnabled: true }, maxContainersPerMinute });
      const client = harness.createSession({ timeOut: 40_000 });
      for (let i = 0; i < 3; i++) {
        client.callOk(OpCode.createTTL, { path: `/t${i}`, data: null, acl: openAcl, flags: 5, ttl: 1000n });
      }
      const startZxid = harness.server.lastProcessedZxid;
      client.disconnect();
      harness.autoLog = true;
      harness.advance(60_000);
      const closeSessionTxnCount = 1n;
      const removedCount = harness.server.lastProcessedZxid - startZxid - closeSessionTxnCount;
      expect(removedCount).to.equal(maxContainersPerMinute === 0 ? 0n : 3n);
    }
  });

  it("logs quota rejections at most once per second", () => {
    const harness = new CoreHarness({ prep: { enforceQuota: true } });
    harness.autoLog = true;
    const client = harness.createSession();
    for (const path of ["/a", "/zookeeper/quota/a", "/zookeeper/quota/a/zookeeper_stats"])
      client.create(path);
    const encodeLimits = (text: string) => new TextEncoder().encode(text);
    client.create("/zookeeper/quota/a/zookeeper_limits", encodeLimits("count=1,bytes=-1=;countHardLimit=1"));
    harness.takeEffects();
    const createOverQuota = (): number => client.call(OpCode.create, createRequest("/a/b")).err;
    const takeLogLines = () =>
      harness.takeEffects().flatMap((effect) => (effect.tag === "report" ? [effect.message] : []));
    const line = "quota exceeded for /a: count usage would be 2, but the hard limit is 1";
    for (let i = 0; i < 3; i++) expect(createOverQuota()).to.equal(ErrorCode.QUOTAEXCEEDED);
    expect(takeLogLines()).to.deep.equal([line]);
    harness.advance(1000);
    expect(createOverQuota()).to.equal(ErrorCode.QUOTAEXCEEDED);
    expect(takeLogLines()).to.deep.equal([line]);
    const values: Record<string, number | bigint> = {};
    const recordValue = (name: string, value: number | bigint) => void (values[name] = value);
    harness.server.metrics.sets.quotaExceededErrorPerNamespace.dump({
      writeInteger: recordValue,
      writeDouble: recordValue,
      writeString: () => {},
    });
    expect(values).to.deep.equal({ a_quota_exceeded_error_per_namespace: 4 });
  });

  it("rejects only writes that grow the tree while memory is low", () => {
    const harness = new CoreHarness();
    harness.autoLog = true;
    const client = harness.createSession();
    expect(client.call(OpCode.create, createRequest("/a", new Uint8Array(10))).err).to.equal(0);
    harness.server.setMemoryState({ level: "short", spareBytes: 1e9 });
    expect(client.call(OpCode.create, createRequest("/b")).err).to.equal(ErrorCode.QUOTAEXCEEDED);
    const largerSetDataRequest = { path: "/a", data: new Uint8Array(11), version: -1 };
    expect(client.call(OpCode.setData, largerSetDataRequest).err).to.equal(ErrorCode.QUOTAEXCEEDED);
    expect(client.call(OpCode.setData, { ...largerSetDataRequest, data: new Uint8Array(9) }).err).to.equal(0);
    expect(client.call(OpCode.getData, { path: "/a", watch: false }).err).to.equal(0);
    harness.server.setMemoryState({ level: "enough", spareBytes: 1e9 });
    expect(client.call(OpCode.create, createRequest("/b")).err).to.equal(0);
    expect(client.call(OpCode.delete, { path: "/b", version: -1 }).err).to.equal(0);
  });
});
