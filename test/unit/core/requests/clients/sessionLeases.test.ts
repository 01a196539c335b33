import { expect } from "chai";
import { CreateMode } from "../../../../../protocol/flags.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { PacketType, TouchTable, type Touch } from "../../../../../protocol/records/quorum.ts";
import type { TxnOp } from "../../../../../src/core/requests/writes/txnOp.ts";
import { LearnerConnections } from "../../../../../src/core/zab/leader/learnerAdmissionAndTimeouts.ts";
import { LearnerHandler } from "../../../../../src/core/zab/leader/learnerHandler.ts";
import { LeaseGranter, LeaseRenewer } from "../../../../../src/core/zab/leaseGrantAndRenewal.ts";
import { openAcl, type CoreClient } from "../../../../harness/coreClient.ts";
import { CoreHarness } from "../../../../harness/coreHarness.ts";
import { createLeaderRole } from "../../../../harness/leaderRole.ts";

const timeoutMs = 10_000;
const leaseNotRenewedReason = "session lease was not renewed";
const emptyData = new Uint8Array(0);

/** Sends an exists request and returns whether the server replies immediately. */
function tryRead(client: CoreClient, watch = false): boolean {
  client.send(OpCode.exists, { path: "/watched", watch });
  return client.takeReceived().length > 0;
}

const createOp = (path: string, isEphemeral: boolean): TxnOp => ({
  type: OpCode.create,
  record: { path, data: null, acl: openAcl, ephemeral: isEphemeral, parentCVersion: -1 },
});

/** Sets up a learner with one client. The test acts as the leader. */
function setUpLearner({ supportsLease = true, ownsZnode: hasEphemeralNode = true } = {}) {
  const cxids: number[] = [];
  const leader = {
    forwardRequest: (...args: unknown[]) => void cxids.push(args[1] as number),
    revalidate: () => undefined,
  };
  const harness = new CoreHarness({ role: { kind: "learner", leader } });
  const leaseRequests: Touch[][] = [];
  const renewer = new LeaseRenewer(harness.server, false, (type, _zxid, data) => {
    if (type === PacketType.LEASE) leaseRequests.push(TouchTable.decode(data));
  });
  let zxid = 0n;
  const commit = (clientId: bigint, op: TxnOp): void => {
    const header = { clientId, cxid: 0, zxid: ++zxid, time: 5n, type: op.type };
    harness.server.asLearner.writes.onCommit({ header, op, digest: null });
    harness.pump();
  };
  const respondToRenewal = (rejectedTouches: Touch[] = []): void => {
    if (supportsLease) renewer.onResponse(TouchTable.encode(rejectedTouches));
    else harness.server.asLearner.writes.syncs.onResponse();
    harness.pump();
  };
  renewer.onPing(0n, supportsLease);
  respondToRenewal();
  const client = harness.accept();
  client.connect({ timeOut: timeoutMs });
  commit(client.connection.sessionId, { type: OpCode.createSession, record: { timeOut: timeoutMs } });
  if (hasEphemeralNode) commit(client.sessionId, createOp("/lock", true));
  else client.getConnectResponse();
  return { harness, renewer, requests: leaseRequests, client, cxids, commit, respond: respondToRenewal };
}

/**
 * Sets up a leader with one client that owns an ephemeral znode. Call `confirmQuorum()` to simulate a
 * response from a quorum.
 */
function setUpLeader() {
  let barrierCount = 0;
  const readBarrier = { requestTicket: () => ++barrierCount, completedTicket: 0 };
  const harness = new CoreHarness({ role: { ...createLeaderRole(), readBarrier } });
  const { server, clock } = harness;
  const limits = { sid: 1n, tickTimeMs: 2000, initLimit: 10, syncLimit: 10, maxOutboundBytes: 1 << 20 };
  const noop = (): void => undefined;
  const learners = new LearnerConnections(
    { ...limits, forceSnapshot: false } as ConstructorParameters<typeof LearnerConnections>[0],
    { flushToLearner: noop } as unknown as ConstructorParameters<typeof LearnerConnections>[1],
    { report: noop },
    () => clock.monotonicMs,
    { onPacket: noop, onDisconnect: noop },
  );
  const client = harness.createSession({ timeOut: timeoutMs });
  client.create("/lock", emptyData, CreateMode.EPHEMERAL);
  const granter = new LeaseGranter(
    server,
    learners,
    readBarrier,
    limits.tickTimeMs,
    (learner) => learner.isParticipant,
  );
  const confirmQuorum = (): void => {
    granter.tick();
    readBarrier.completedTicket = barrierCount;
    granter.onLeadershipConfirmed();
    server.asLeader.sessionValidator.advance();
    harness.pump();
  };
  return { harness, client, learners, granter, confirmQuorum };
}

describe("session lease handling on a learner", () => {
  it("holds replies if the lease is not renewed within 30% of the session timeout", () => {
    const { harness, client } = setUpLearner();
    harness.advance(2999);
    expect(tryRead(client)).to.equal(true);
    harness.advance(1);
    expect(tryRead(client)).to.equal(false);
    harness.advance(5999);
    expect(client.isClosed).to.equal(false);
    harness.advance(5);
    expect([client.closeReason, client.takeReceived()]).to.deep.equal([leaseNotRenewedReason, []]);
  });

  for (const [title, delayMs, isSent] of [
    ["sends queued output when it closes a connection whose lease is fresh", 2999, true],
    ["discards queued output when it closes a connection whose lease has become stale", 3000, false],
  ] as const)
    it(title, () => {
      const { harness, client } = setUpLearner();
      const { connection } = client;
      connection.out.writeInt(0);
      harness.server.replies.scheduleFlush(connection);
      expect(connection.flushing).to.equal(true);
      harness.clock.monotonicMs += delayMs;
      harness.server.close(connection, "shutdown");
      expect(connection.out.length > 0).to.equal(isSent);
    });

  it("discards queued output when it learns after a pause that the session has expired", () => {
    const { harness, client } = setUpLearner();
    const { connection } = client;
    connection.out.writeInt(0);
    harness.server.replies.scheduleFlush(connection);
    harness.clock.monotonicMs += 2 * timeoutMs;
    const op: TxnOp = { type: OpCode.closeSession, record: { paths2Delete: ["/lock"] } };
    const header = { clientId: client.sessionId, cxid: 0, zxid: 3n, time: 5n, type: op.type };
    harness.server.asLearner.writes.onCommit({ header, op, digest: null });
    expect([connection.phase, connection.out.length]).to.deep.equal(["closed", 0]);
  });

  it("holds watch events if the leader is reachable but the lease is not renewed", () => {
    const { harness, renewer, client, commit } = setUpLearner();
    tryRead(client, true);
    harness.advance(3000);
    renewer.onPing(0n, true);
    commit(7n, createOp("/watched", false));
    expect(client.takeReceived()).to.deep.equal([]);
  });

  it("discards held replies of an expired session that watches its own ephemeral znode", () => {
    const { harness, client, commit } = setUpLearner();
    client.send(OpCode.exists, { path: "/lock", watch: true });
    expect(client.takeReceived()).to.not.deep.equal([]);
    harness.advance(3000);
    expect(tryRead(client)).to.equal(false);
    commit(client.sessionId, { type: OpCode.closeSession, record: { paths2Delete: ["/lock"] } });
    expect([client.closeReason, client.takeReceived()]).to.deep.equal(["session closed", []]);
  });

  it("discards held replies if the session is closed", () => {
    const { harness, client, commit } = setUpLearner();
    harness.advance(3000);
    expect(tryRead(client)).to.equal(false);
    commit(client.sessionId, { type: OpCode.closeSession, record: { paths2Delete: ["/lock"] } });
    expect([client.closeReason, client.takeReceived()]).to.deep.equal(["session closed", []]);
  });

  it("releases held replies once the leader has acknowledged the session touch", () => {
    const { harness, renewer, requests: leaseRequests, client, respond: respondToRenewal } = setUpLearner();
    harness.advance(3400);
    expect(tryRead(client)).to.equal(false);
    harness.advance(100);
    renewer.tick();
    expect(leaseRequests.at(-1)).to.deep.equal([
      { sessionId: client.sessionId, timeout: 1.05 * timeoutMs - 100 },
    ]);
    respondToRenewal();
    expect(client.takeReceived()).to.have.length(1);
  });

  it("renews ahead of need, so that a request after a third of the timeout does not wait", () => {
    const { harness, renewer, client, respond: respondToRenewal } = setUpLearner();
    for (let elapsedMs = 0; elapsedMs < 3 * timeoutMs; elapsedMs += 200) {
      if (elapsedMs % 3400 === 0) expect(tryRead(client)).to.equal(true);
      renewer.tick();
      harness.advance(200);
      respondToRenewal();
    }
  });

  it("overlaps renewals if each takes a fifth of the timeout", () => {
    const { harness, renewer, client, respond: respondToRenewal } = setUpLearner();
    for (let i = 0; i < 20; i++) {
      if (i >= 2) respondToRenewal();
      expect(tryRead(client)).to.equal(true);
      renewer.tick();
      harness.advance(1000);
    }
    expect(renewer.nextDueMs).to.equal(harness.clock.monotonicMs);
  });

  it("renews while a request waits for the leader, so that a slow reply is not held", () => {
    const { harness, renewer, client, respond: respondToRenewal } = setUpLearner();
    tryRead(client);
    client.send(OpCode.sync, { path: "/" });
    for (let i = 0; i < 4; i++) {
      renewer.tick();
      harness.advance(1000);
      respondToRenewal();
    }
    tryRead(client);
    harness.server.asLearner.writes.syncs.onResponse();
    harness.pump();
    expect(client.takeReceived()).to.have.length(2);
  });

  it("counts a waiting client as active for at most 30% of the timeout", () => {
    const { harness, renewer, requests: leaseRequests, client } = setUpLearner();
    tryRead(client);
    client.send(OpCode.sync, { path: "/" });
    harness.advance(8000);
    renewer.tick();
    expect(leaseRequests.at(-1)?.[0].timeout).to.equal(13_500 - 8000);
  });

  it("releases output as soon as a stalled link delivers its responses", () => {
    const { harness, renewer, client, respond: respondToRenewal } = setUpLearner();
    for (let i = 0; i < 7; i++) {
      tryRead(client);
      renewer.tick();
      harness.advance(1000);
    }
    for (let i = 0; i < 7; i++) respondToRenewal();
    expect(client.takeReceived()).to.have.length(4);
  });

  it("stops renewing when its lock holders are idle", () => {
    const { harness, renewer, client, respond: respondToRenewal } = setUpLearner();
    tryRead(client);
    harness.advance(1000);
    renewer.tick();
    respondToRenewal();
    expect(renewer.nextDueMs).to.equal(Infinity);
  });

  for (const [title, heldMs, count] of [
    ["reports a client that gives up while its reply is held", 3000, 1],
    ["reports a connection that it closes only once", 7000, 1],
    ["does not report a client that leaves during an ordinary renewal", 10, 0],
  ] as const)
    it(title, () => {
      const { harness, client } = setUpLearner();
      harness.advance(3400);
      tryRead(client);
      harness.advance(heldMs);
      client.disconnect();
      expect(harness.server.metrics.counters.leaseDisconnects.value).to.equal(count);
      expect(harness.server.metrics.lastLeaseDisconnect?.cause).to.equal(count > 0 ? "quorum" : undefined);
      expect(
        harness.effects.filter(
          (entry) => entry.tag === "report" && entry.message.includes("a quorum did not confirm"),
        ),
      ).to.have.length(count);
    });

  it("keeps holding replies if the renewal response arrives too late", () => {
    const { harness, renewer, client, respond: respondToRenewal } = setUpLearner();
    harness.advance(3400);
    tryRead(client);
    renewer.tick();
    harness.advance(3000);
    respondToRenewal();
    expect(client.takeReceived()).to.deep.equal([]);
  });

  it("closes the connection of a session that the leader is closing", () => {
    const { harness, renewer, client, respond: respondToRenewal } = setUpLearner();
    harness.advance(3400);
    tryRead(client);
    renewer.tick();
    respondToRenewal([{ sessionId: client.sessionId, timeout: 0 }]);
    expect([client.isClosed, client.takeReceived()]).to.deep.equal([true, []]);
  });

  it("keeps serving a session without ephemeral znodes", () => {
    const { harness, client } = setUpLearner({ ownsZnode: false });
    harness.advance(9500);
    expect(tryRead(client)).to.equal(true);
  });

  it("holds replies until lease renewal after a session creates its first ephemeral znode", () => {
    const {
      harness,
      renewer,
      client,
      commit,
      respond: respondToRenewal,
    } = setUpLearner({ ownsZnode: false });
    harness.advance(9500);
    commit(client.sessionId, createOp("/lock", true));
    expect(tryRead(client)).to.equal(false);
    renewer.tick();
    harness.advance(2000);
    respondToRenewal();
    expect([client.isClosed, client.takeReceived().length]).to.deep.equal([false, 1]);
  });

  it("releases a held ConnectResponse only if the lease outlasts the client's read timeout", () => {
    const { harness, renewer, client, respond: respondToRenewal } = setUpLearner();
    const { sessionId, passwd } = client;
    const resumedClient = harness.accept();
    resumedClient.connect({ sessionId, passwd, timeOut: timeoutMs });
    harness.advance(3000);
    harness.server.asLearner.revalidator.onResponse(sessionId, true, -1n);
    harness.pump();
    renewer.tick();
    harness.advance(4500);
    respondToRenewal();
    expect(resumedClient.received).to.deep.equal([]);
    renewer.tick();
    respondToRenewal();
    expect(resumedClient.getConnectResponse().timeOut).to.equal(timeoutMs);
    const leaseEndMs = (resumedClient.connection.session?.confirmedMs ?? 0) + timeoutMs;
    expect(leaseEndMs - harness.clock.monotonicMs).to.be.above((timeoutMs * 2) / 3);
  });

  it("gives up on a held ConnectResponse after 70% of the timeout if every renewal is too slow", () => {
    const { harness, renewer, client, respond: respondToRenewal } = setUpLearner();
    const { sessionId, passwd } = client;
    const resumedClient = harness.accept();
    resumedClient.connect({ sessionId, passwd, timeOut: timeoutMs });
    harness.advance(3000);
    harness.server.asLearner.revalidator.onResponse(sessionId, true, -1n);
    harness.pump();
    for (let i = 0; i < 2; i++) {
      renewer.tick();
      harness.advance(3495);
      respondToRenewal();
    }
    expect(resumedClient.isClosed).to.equal(false);
    harness.advance(15);
    expect([resumedClient.closeReason, resumedClient.received]).to.deep.equal([leaseNotRenewedReason, []]);
  });

  it("holds the reply to the first ephemeral znode if it is committed together with an earlier write", () => {
    const { harness, client, cxids, renewer, respond } = setUpLearner({ ownsZnode: false });
    cxids.length = 0;
    const writes = [createOp("/earlier", false), createOp("/lock", true)];
    client.send(OpCode.create, { path: "/earlier", data: null, acl: openAcl, flags: CreateMode.PERSISTENT });
    client.send(OpCode.create, { path: "/lock", data: null, acl: openAcl, flags: CreateMode.EPHEMERAL });
    harness.advance(6000);
    for (const [i, op] of writes.entries()) {
      const header = {
        clientId: client.sessionId,
        cxid: cxids[i],
        zxid: BigInt(2 + i),
        time: 5n,
        type: op.type,
      };
      harness.server.asLearner.writes.onCommit({ header, op, digest: null });
    }
    harness.pump();
    expect(client.takeReceived()).to.deep.equal([]);
    renewer.tick();
    respond();
    expect(client.takeReceived()).to.have.length(2);
  });

  for (const type of [OpCode.create, OpCode.create2, OpCode.multi])
    it(`holds scheduled output when operation ${type} of an earlier connection creates the first ephemeral znode`, () => {
      const { harness, client, commit } = setUpLearner({ ownsZnode: false });
      harness.advance(6000);
      client.connection.out.writeInt(0);
      harness.server.replies.scheduleFlush(client.connection);
      const op = createOp("/lock", true);
      commit(client.sessionId, { type, record: type === OpCode.multi ? [op] : op.record } as TxnOp);
      expect([client.connection.isOutputHeld, client.connection.out.length]).to.deep.equal([true, 4]);
    });

  it("keeps the scheduled flush if the lease is fresh when the first ephemeral znode is created", () => {
    const { harness, client, commit } = setUpLearner({ ownsZnode: false });
    const { connection } = client;
    connection.out.writeInt(0);
    harness.server.replies.scheduleFlush(connection);
    let flushCount = 0;
    harness.server.replies.scheduleFlush = () => void flushCount++;
    harness.pump = () => undefined;
    commit(client.sessionId, createOp("/lock", true));
    expect([connection.flushing, connection.mayHoldLock, flushCount]).to.deep.equal([true, true, 0]);
  });

  it("renews the lease through PING and sync if the leader does not support LEASE", () => {
    const {
      harness,
      renewer,
      requests: leaseRequests,
      client,
      respond: respondToRenewal,
    } = setUpLearner({ supportsLease: false });
    harness.advance(3400);
    expect(tryRead(client)).to.equal(false);
    renewer.onPing(0n, false);
    respondToRenewal();
    expect([client.takeReceived().length, leaseRequests]).to.deep.equal([1, []]);
  });

  it("does not renew the lease with a sync if the session may have expired", () => {
    const { harness, renewer, client, respond: respondToRenewal } = setUpLearner({ supportsLease: false });
    tryRead(client);
    harness.advance(9900);
    tryRead(client);
    renewer.onPing(0n, false);
    respondToRenewal();
    harness.advance(1000);
    expect([client.closeReason, client.takeReceived()]).to.deep.equal([leaseNotRenewedReason, []]);
  });
});

describe("session lease handling on a leader", () => {
  it("holds replies until a quorum confirms leadership", () => {
    const { harness, client, confirmQuorum } = setUpLeader();
    harness.advance(3000);
    expect(tryRead(client)).to.equal(false);
    confirmQuorum();
    expect(client.takeReceived()).to.have.length(1);
    harness.advance(3000);
    expect(tryRead(client)).to.equal(false);
    harness.advance(6000);
    expect(client.closeReason).to.equal(leaseNotRenewedReason);
  });

  it("uses the original session timeout if the client reconnects with a longer timeout", () => {
    const { harness, client, confirmQuorum } = setUpLeader();
    const resumedClient = harness.accept();
    resumedClient.connect({ sessionId: client.sessionId, passwd: client.passwd, timeOut: 40_000 });
    confirmQuorum();
    confirmQuorum();
    expect(resumedClient.getConnectResponse().timeOut).to.equal(40_000);
    for (let i = 0; i < 8; i++) {
      harness.advance(1500);
      confirmQuorum();
    }
    expect(resumedClient.isClosed).to.equal(false);
    harness.advance(9000);
    expect(resumedClient.closeReason).to.equal(leaseNotRenewedReason);
  });

  it("keeps a resumed session for a full timeout after a late ConnectResponse", () => {
    const { harness, client, confirmQuorum } = setUpLeader();
    const resumedClient = harness.accept();
    resumedClient.connect({ sessionId: client.sessionId, passwd: client.passwd, timeOut: timeoutMs });
    for (let i = 0; i < 6; i++) {
      harness.advance(1000);
      harness.server.asLeader.sessionValidator.onFollowerResponse();
    }
    confirmQuorum();
    harness.advance(2000);
    expect(resumedClient.received).to.deep.equal([]);
    confirmQuorum();
    expect(resumedClient.getConnectResponse().timeOut).to.equal(timeoutMs);
    const { session } = resumedClient.connection;
    harness.advance(timeoutMs - 1);
    expect(session?.closing).to.equal(false);
    harness.advance(2001);
    expect(session?.closing).to.equal(true);
  });

  it("responds to LEASE only after a quorum confirms leadership", () => {
    const { harness, client, granter, confirmQuorum } = setUpLeader();
    const learner = new LearnerHandler("learner", Infinity);
    const expiryMs = harness.server.sessions.get(client.sessionId)?.expiryMs;
    granter.handleRequest(learner, TouchTable.encode([{ sessionId: client.sessionId, timeout: 1 }]));
    expect(learner.out.length).to.equal(0);
    confirmQuorum();
    expect(learner.out.length).to.be.above(0);
    expect(harness.server.sessions.get(client.sessionId)?.expiryMs).to.equal(expiryMs);
  });

  it("responds to LEASE at once, but in order, if the sender completes a quorum", () => {
    const { granter, confirmQuorum } = setUpLeader();
    const learner = new LearnerHandler("learner", Infinity);
    granter.handleRequest(learner, emptyData);
    learner.isParticipant = true;
    granter.handleRequest(learner, emptyData);
    expect(learner.stats.packetsSent).to.equal(0);
    confirmQuorum();
    granter.handleRequest(learner, emptyData);
    expect(learner.stats.packetsSent).to.equal(3);
  });

  for (const hasLeases of [false, true])
    it(`${hasLeases ? "expires" : "keeps"} the sessions of an unresponsive learner ${hasLeases ? "with" : "without"} leases`, () => {
      const { harness, client, learners, granter } = setUpLeader();
      const { sessions } = harness.server;
      const learner = learners.accept("learner");
      for (const phase of ["called", "informed", "acked", "syncing", "told", "synced", "serving"] as const)
        learner.transitionTo(phase, 0);
      learners.renewDeadline(learner);
      learner.supportsLeases = hasLeases;
      sessions.setOwner(sessions.get(client.sessionId), learner);
      for (let i = 0; i < 20; i++) {
        granter.checkLearnersWithoutLeases();
        harness.advance(1000);
      }
      expect(sessions.get(client.sessionId)?.closing).to.equal(hasLeases);
    });
});

describe("session lease handling on a standalone server", () => {
  function setUp() {
    const harness = new CoreHarness();
    const client = harness.createSession({ timeOut: timeoutMs });
    client.create("/lock", emptyData, CreateMode.EPHEMERAL);
    return { harness, client };
  }

  it("disconnects an idle client before session expiry, even if watch events are being delivered", () => {
    const { harness, client } = setUp();
    tryRead(client, true);
    harness.advance(8000);
    harness.createSession().create("/watched");
    expect(client.takeReceived()).to.have.length(1);
    harness.advance(3000);
    expect([client.closeReason, client.connection.session?.closing]).to.deep.equal([
      leaseNotRenewedReason,
      false,
    ]);
  });

  it("enforces leases while session expiry is deferred", () => {
    const { harness, client } = setUp();
    tryRead(client, true);
    harness.advance(8000);
    harness.createSession().create("/watched");
    const limitMs = harness.clock.monotonicMs;
    harness.clock.monotonicMs += timeoutMs;
    harness.server.expiry.onStall(limitMs, harness.clock.monotonicMs, timeoutMs);
    harness.server.tick();
    expect([client.connection.stale, client.connection.session?.closing]).to.deep.equal([true, false]);
    expect(harness.server.nextDueMs).to.be.above(harness.clock.monotonicMs);
  });

  it("disconnects an expired client before the closeSession commits", () => {
    const { harness, client } = setUp();
    harness.advance(timeoutMs + 2000);
    expect([client.isClosed, harness.server.tree.ephemeralsCount]).to.deep.equal([true, 1]);
  });
});
