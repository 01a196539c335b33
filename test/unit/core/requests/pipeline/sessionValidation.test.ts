import { expect } from "chai";
import { ErrorCode } from "../../../../../protocol/errorCodes.ts";
import { CreateMode, Perms } from "../../../../../protocol/flags.ts";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { CreateRequest, CreateSessionRequest } from "../../../../../protocol/records/client.ts";
import { generateSessionPassword } from "../../../../../src/core/jvm/sessionPassword.ts";
import { createErrorOp, readTxn, type TxnOp } from "../../../../../src/core/requests/writes/txnOp.ts";
import { openAcl, type CoreClient } from "../../../../harness/coreClient.ts";
import { CoreHarness, type HarnessOptions } from "../../../../harness/coreHarness.ts";
import { defaultRequestThrottleOptions } from "../../../../harness/defaultOptions.ts";
import { createLeaderRole } from "../../../../harness/leaderRole.ts";

const data = new Uint8Array(0);
const remoteSessionId = (2n << 56n) + 5n;
const [follower, otherFollower] = [{}, {}];
const localSessionOptions = { localSessionsEnabled: true, localSessionsUpgradingEnabled: true };
const createSessionBody = CreateSessionRequest.encode({ timeOut: 10_000 });

function createRequest(path: string, flags: number = CreateMode.PERSISTENT): CreateRequest {
  return { path, data, acl: openAcl, flags };
}

function reconnect(harness: CoreHarness, sessionId: bigint): CoreClient {
  const client = harness.accept();
  client.connect({ sessionId, passwd: generateSessionPassword(sessionId), readOnly: true });
  return client;
}

/** A leader whose read barrier completes only when the test calls `confirm()`. */
class LeaderHarness extends CoreHarness {
  readonly #readBarrier: { requested: number; completedTicket: number };

  constructor(options: HarnessOptions = {}) {
    const readBarrier = {
      requested: 0,
      completedTicket: 0,
      requestTicket: (): number => ++readBarrier.requested,
    };
    super({ ...options, role: { ...createLeaderRole(), readBarrier } });
    this.#readBarrier = readBarrier;
  }

  confirm(): void {
    this.#readBarrier.completedTicket = this.#readBarrier.requested;
    this.server.asLeader.sessionValidator.advance();
    this.pump();
  }

  /** Submits a learner's request for `remoteSessionId`, and returns the last transaction in the log. */
  forward(learner: object, cxid: number, type: number, body: Uint8Array = data): TxnOp {
    this.server.leaderWrites?.handleLearnerRequest(
      learner,
      { sessionId: remoteSessionId, cxid, type, body },
      [],
    );
    return readTxn(new JuteReader(this.log.at(-1)?.body ?? data)).op;
  }

  /** Starts revalidating a session and returns an array that will receive the result. */
  revalidate(learner: object, sessionId = remoteSessionId, canHoldRequests = false): boolean[] {
    const results: boolean[] = [];
    this.server.asLeader.sessionValidator.validate(
      { sessionId, timeoutMs: 10_000, canHoldRequests },
      learner,
      (isValid) => results.push(isValid),
    );
    return results;
  }
}

describe("session resumption on a leader", () => {
  it("accepts a session only after a quorum has confirmed leadership", () => {
    const leader = new LeaderHarness();
    const { sessionId } = leader.createSession();
    const client = reconnect(leader, sessionId);
    expect(client.received).to.deep.equal([]);
    leader.confirm();
    expect(client.getConnectResponse().sessionId).to.equal(sessionId);
  });

  it("disconnects only a client for which no quorum confirms leadership in time", () => {
    const leader = new LeaderHarness();
    const confirmedClient = reconnect(leader, leader.createSession().sessionId);
    leader.confirm();
    const client = reconnect(leader, leader.createSession().sessionId);
    leader.advance(1499);
    expect([client.isClosed, leader.server.nextDueMs]).to.deep.equal([false, leader.clock.monotonicMs + 1]);
    leader.advance(1);
    expect([client.received, client.isClosed, confirmedClient.isClosed]).to.deep.equal([[], true, false]);
    const laterClient = reconnect(leader, remoteSessionId);
    leader.advance(1);
    expect(laterClient.isClosed).to.equal(true);
  });

  it("keeps a client waiting while the followers respond slowly", () => {
    const leader = new LeaderHarness();
    const { sessionId } = leader.createSession();
    const client = reconnect(leader, sessionId);
    leader.advance(1000);
    leader.server.asLeader.sessionValidator.onFollowerResponse();
    leader.advance(1000);
    leader.confirm();
    expect(client.getConnectResponse().sessionId).to.equal(sessionId);
  });

  it("reports an unknown session as expired only after a quorum has confirmed leadership", () => {
    const leader = new LeaderHarness();
    const [client, results] = [reconnect(leader, remoteSessionId), leader.revalidate(follower)];
    expect([client.received, results]).to.deep.equal([[], []]);
    leader.confirm();
    expect([client.getConnectResponse().timeOut, results]).to.deep.equal([0, [false]]);
  });

  it("reports expiry only after the closeSession is committed", () => {
    const leader = new LeaderHarness();
    const { sessionId } = leader.createSession({ timeOut: 4000 });
    leader.advance(8000);
    const [client, results] = [reconnect(leader, sessionId), leader.revalidate(follower, sessionId)];
    leader.confirm();
    expect([client.received, results]).to.deep.equal([[], []]);
    leader.settle();
    expect([client.getConnectResponse().timeOut, results]).to.deep.equal([0, [false]]);
  });

  it("delays revalidation while the session's closeSession is still queued", () => {
    const leader = new LeaderHarness({ maxClientCnxns: 0 });
    const sessionIds = Array.from({ length: 200 }, () => leader.createSession({ timeOut: 4000 }).sessionId);
    leader.advance(8000);
    expect(leader.server.outstandingProposals).to.be.below(sessionIds.length);
    const results = leader.revalidate(follower, sessionIds[sessionIds.length - 1]);
    leader.confirm();
    expect(results).to.deep.equal([]);
    leader.settle();
    expect(results).to.deep.equal([false]);
  });

  it("responds to a learner that cannot hold requests only after the earlier writes are committed", () => {
    const leader = new LeaderHarness();
    const client = leader.createSession();
    client.send(OpCode.create, createRequest("/old"));
    const results = leader.revalidate(follower, client.sessionId);
    leader.confirm();
    expect(results).to.deep.equal([]);
    leader.settle();
    expect(results).to.deep.equal([true]);
  });

  it("keeps a session alive while its reconnect waits for the disk", () => {
    const leader = new LeaderHarness();
    const client = leader.createSession();
    client.send(OpCode.create, createRequest("/old"));
    const results = leader.revalidate(follower, client.sessionId);
    leader.confirm();
    leader.advance(30_000);
    leader.settle();
    expect(results).to.deep.equal([true]);
  });

  it("does not make a session wait for the writes of another session", () => {
    const leader = new LeaderHarness();
    const [writer, reader] = [leader.createSession(), leader.createSession()];
    writer.send(OpCode.create, createRequest("/old"));
    const results = [writer, reader].map(({ sessionId }) => leader.revalidate(follower, sessionId));
    leader.confirm();
    expect(results).to.deep.equal([[], [true]]);
  });

  it("discards the throttled writes of the previous connection", () => {
    const requestThrottle = { ...defaultRequestThrottleOptions, maxRequests: 1, dropStale: false };
    const leader = new LeaderHarness({ requestThrottle });
    const [otherClient, previousClient] = [leader.createSession(), leader.createSession()];
    otherClient.send(OpCode.create, createRequest("/blocker"));
    previousClient.send(OpCode.create, createRequest("/old"));
    reconnect(leader, previousClient.sessionId);
    leader.settle();
    expect(otherClient.call(OpCode.exists, { path: "/old", watch: false }).err).to.equal(ErrorCode.NONODE);
  });
});

describe("session resumption with an uncommitted write", () => {
  const existsRequest = { path: "/old", watch: false };

  function resumeWriter(harness: CoreHarness): CoreClient {
    const writer = harness.createSession();
    writer.send(OpCode.create, createRequest("/old"));
    const client = reconnect(harness, writer.sessionId);
    if (harness instanceof LeaderHarness) harness.confirm();
    expect(client.getConnectResponse().sessionId).to.equal(writer.sessionId);
    return client;
  }

  for (const [role, Harness] of [
    ["leader", LeaderHarness],
    ["standalone server", CoreHarness],
  ] as const)
    it(`responds at once on a ${role}, and orders new requests after the write`, () => {
      const harness = new Harness();
      const client = resumeWriter(harness);
      client.send(OpCode.exists, existsRequest, 1);
      client.send(OpCode.delete, { path: "/old", version: -1 }, 2);
      client.send(OpCode.exists, existsRequest, 3);
      expect(client.received).to.deep.equal([]);
      harness.settle();
      expect([1, 2, 3].map((xid) => client.takeReply(xid).err)).to.deep.equal([0, 0, ErrorCode.NONODE]);
    });

  it("restores watches and answers pings before the write commits", () => {
    const harness = new CoreHarness();
    const client = resumeWriter(harness);
    const watches = { dataWatches: [], existWatches: [], childWatches: [], persistentRecursiveWatches: [] };
    client.send(OpCode.setWatches2, { ...watches, relativeZxid: 0n, persistentWatches: ["/old"] }, -8);
    client.send(OpCode.ping, {}, -2);
    expect([-8, -2].map((xid) => client.takeReply(xid).err)).to.deep.equal([0, 0]);
    harness.settle();
    expect(client.received).to.have.length(1);
  });

  it("holds another session's sync, but not its plain read", () => {
    const harness = new CoreHarness();
    const reader = harness.createSession();
    resumeWriter(harness);
    reader.send(OpCode.exists, existsRequest, 1);
    expect(reader.takeReply(1).err).to.equal(ErrorCode.NONODE);
    reader.send(OpCode.sync, { path: "/" }, 2);
    reader.send(OpCode.exists, existsRequest, 3);
    harness.settle();
    expect([2, 3].map((xid) => reader.takeReply(xid).err)).to.deep.equal([0, 0]);
  });

  it("holds another session's linearizable read", () => {
    const harness = new CoreHarness({ linearizableReads: true });
    const reader = harness.createSession();
    resumeWriter(harness);
    reader.send(OpCode.exists, existsRequest, 1);
    harness.settle();
    expect(reader.takeReply(1).err).to.equal(ErrorCode.OK);
  });

  it("does not check an ACL eagerly that the write replaces", () => {
    const leader = new LeaderHarness({ enableEagerAclCheck: true });
    const writer = leader.createSession();
    writer.call(OpCode.create, { ...createRequest("/a"), acl: [{ ...openAcl[0], perms: Perms.ADMIN }] });
    writer.send(OpCode.setACL, { path: "/a", acl: openAcl, version: -1 });
    const client = reconnect(leader, writer.sessionId);
    leader.confirm();
    client.getConnectResponse();
    expect(client.call(OpCode.setData, { path: "/a", data, version: -1 }).err).to.equal(ErrorCode.OK);
  });

  it("keeps the order of a session's responses to each learner", () => {
    const leader = new LeaderHarness();
    const { sessionId } = resumeWriter(leader);
    const results = [
      leader.revalidate(follower, sessionId),
      leader.revalidate(follower, sessionId, true),
      leader.revalidate(otherFollower, sessionId, true),
    ];
    leader.confirm();
    expect(results).to.deep.equal([[], [], [true]]);
  });

  it("waits if the write is the createSession", () => {
    const leader = new LeaderHarness();
    leader.forward(follower, 0, OpCode.createSession, createSessionBody);
    const results = leader.revalidate(otherFollower, remoteSessionId, true);
    leader.confirm();
    expect(results).to.deep.equal([]);
    leader.settle();
    expect(results).to.deep.equal([true]);
  });
});

describe("requests from a session's previous server", () => {
  const movedError = createErrorOp(ErrorCode.SESSIONMOVED);

  function createLeaderWithMovedSession(): LeaderHarness {
    const leader = new LeaderHarness();
    leader.forward(follower, 0, OpCode.createSession, createSessionBody);
    leader.revalidate(otherFollower);
    return leader;
  }

  it("fail with SESSIONMOVED even if they are invalid", () => {
    const invalidBody = CreateRequest.encode(createRequest("/a", 99));
    expect(createLeaderWithMovedSession().forward(follower, 1, OpCode.create, invalidBody)).to.deep.equal(
      movedError,
    );
    expect(createLeaderWithMovedSession().forward(follower, 1, OpCode.multi)).to.deep.equal(movedError);
  });

  it("get an error transaction if they cannot be decoded, like those from its current server", () => {
    const truncatedBody = Uint8Array.of(0, 0);
    expect(createLeaderWithMovedSession().forward(follower, 1, OpCode.create, truncatedBody)).to.deep.equal(
      movedError,
    );
    const outcome = createLeaderWithMovedSession().forward(otherFollower, 1, OpCode.create, truncatedBody);
    expect(outcome).to.deep.equal(createErrorOp(ErrorCode.MARSHALLINGERROR));
  });

  it("cannot reclaim the session with a createSession", () => {
    expect(
      createLeaderWithMovedSession().forward(follower, 1, OpCode.createSession, createSessionBody),
    ).to.deep.equal(movedError);
  });

  it("can close the session, whether the previous server runs Zabra or Apache ZooKeeper", () => {
    for (const cxid of [-9, 9])
      expect(createLeaderWithMovedSession().forward(follower, cxid, OpCode.closeSession).type).to.equal(
        OpCode.closeSession,
      );
  });
});

describe("a request from a closing session", () => {
  const expiredError = createErrorOp(ErrorCode.SESSIONEXPIRED);
  const createBody = CreateRequest.encode(createRequest("/a"));

  it("fails with SESSIONEXPIRED only after the closeSession is committed", () => {
    for (const options of [{}, localSessionOptions]) {
      const leader = new LeaderHarness(options);
      leader.forward(follower, 0, OpCode.createSession, createSessionBody);
      leader.advance(20_000);
      expect(leader.forward(follower, 1, OpCode.create, createBody)).to.deep.equal(
        createErrorOp(ErrorCode.SESSIONMOVED),
      );
      leader.settle();
      expect(leader.forward(follower, 2, OpCode.create, createBody)).to.deep.equal(expiredError);
    }
  });

  it("cannot upgrade a local session that the leader has reported as expired", () => {
    const leader = new LeaderHarness(localSessionOptions);
    leader.revalidate(otherFollower);
    expect(leader.forward(follower, -9, OpCode.createSession, createSessionBody)).to.deep.equal(expiredError);
    expect(leader.server.sessions.count).to.equal(0);
  });

  it("can upgrade a local session if the learner has replied to a PING since the expiry", () => {
    const leader = new LeaderHarness(localSessionOptions);
    leader.revalidate(otherFollower);
    const upgradeRequest = {
      sessionId: remoteSessionId,
      cxid: -9,
      type: OpCode.createSession,
      body: createSessionBody,
    };
    leader.server.leaderWrites?.handleLearnerRequest(follower, upgradeRequest, [], 1);
    expect(leader.server.sessions.count).to.equal(1);
  });

  it("is checked against only the last maxEndedSessions closed sessions", () => {
    const leader = new LeaderHarness({ maxEndedSessions: 2 });
    const sessionIds = [1n, 2n, 3n];
    for (const id of sessionIds) leader.revalidate(follower, id);
    expect(
      sessionIds.map((id) => leader.server.asLeader.sessionValidator.isLateUpgrade(id, 0)),
    ).to.deep.equal([false, true, true]);
  });
});

describe("session resumption without a leader", () => {
  it("reports expiry on a standalone server only after the closeSession is on disk", () => {
    const harness = new CoreHarness();
    const { sessionId } = harness.createSession({ timeOut: 4000 });
    harness.advance(8000);
    const client = reconnect(harness, sessionId);
    expect(client.received).to.deep.equal([]);
    harness.settle();
    expect(client.getConnectResponse().timeOut).to.equal(0);
  });

  it("neither accepts nor expires an unknown session on a read-only server", () => {
    for (const options of [{}, localSessionOptions]) {
      const client = reconnect(new CoreHarness({ ...options, role: { kind: "readOnly" } }), remoteSessionId);
      expect([client.received, client.isClosed]).to.deep.equal([[], true]);
    }
  });

  it("reports that a local session has expired on a read-only server", () => {
    const harness = new CoreHarness({ ...localSessionOptions, role: { kind: "readOnly" } });
    const { sessionId } = harness.createSession({ timeOut: 4000, readOnly: true });
    harness.advance(8000);
    expect(reconnect(harness, sessionId).getConnectResponse().timeOut).to.equal(0);
  });
});
