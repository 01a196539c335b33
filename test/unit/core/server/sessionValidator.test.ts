import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { CreateRequest, CreateSessionRequest } from "../../../../protocol/records/client.ts";
import { sessionPassword } from "../../../../src/core/java/javaRandom.ts";
import { requestThrottleDefaults } from "../../../../src/core/throttle/requestThrottle.ts";
import { errorOp, readTxn, type TxnOp } from "../../../../src/core/writes/txnOp.ts";
import { openAcl, type CoreClient } from "../../../support/coreClient.ts";
import { CoreHarness, type HarnessOptions } from "../../../support/coreHarness.ts";
import { leaderRole } from "../../../support/leaderRole.ts";

const data = new Uint8Array(0);
const remoteId = (2n << 56n) + 5n;
const [follower, otherFollower] = [{}, {}];
const localSessions = { localSessionsEnabled: true, localSessionsUpgradingEnabled: true };
const timeout = CreateSessionRequest.encode({ timeOut: 10_000 });

function createRequest(path: string, flags: number = CreateMode.PERSISTENT): CreateRequest {
  return { path, data, acl: openAcl, flags };
}

function reconnect(harness: CoreHarness, sessionId: bigint): CoreClient {
  const client = harness.accept();
  client.connect({ sessionId, passwd: sessionPassword(sessionId), readOnly: true });
  return client;
}

/** A leader whose quorum confirms it only when the test calls `confirm`. */
class LeaderHarness extends CoreHarness {
  readonly #proofs: { asked: number; proven: number };

  constructor(options: HarnessOptions = {}) {
    const proofs = { asked: 0, proven: 0, ask: (): number => ++proofs.asked };
    super({ ...options, role: { ...leaderRole(), proofs } });
    this.#proofs = proofs;
  }

  confirm(): void {
    this.#proofs.proven = this.#proofs.asked;
    this.server.sessionValidator?.advance();
    this.pump();
  }

  /** Submits a learner's request for `remoteId`, and returns the last transaction in the log. */
  forward(learner: object, cxid: number, type: number, body: Uint8Array = data): TxnOp {
    this.server.leaderWrites?.fromLearner(learner, { sessionId: remoteId, cxid, type, body }, []);
    return readTxn(new JuteReader(this.log.at(-1)?.body ?? data)).op;
  }

  /** Starts revalidating a session and returns an array that will receive the result. */
  revalidate(learner: object, sessionId = remoteId): boolean[] {
    const results: boolean[] = [];
    this.server.sessionValidator?.validate(sessionId, 10_000, learner, (isValid) => results.push(isValid));
    return results;
  }
}

describe("session resumption on a leader", () => {
  it("accepts a session only after a quorum has confirmed the leader", () => {
    const leader = new LeaderHarness();
    const { sessionId } = leader.session();
    const client = reconnect(leader, sessionId);
    expect(client.received).to.deep.equal([]);
    leader.confirm();
    expect(client.connected().sessionId).to.equal(sessionId);
  });

  it("reports an unknown session as expired only after a quorum has confirmed the leader", () => {
    const leader = new LeaderHarness();
    const [client, results] = [reconnect(leader, remoteId), leader.revalidate(follower)];
    expect([client.received, results]).to.deep.equal([[], []]);
    leader.confirm();
    expect([client.connected().timeOut, results]).to.deep.equal([0, [false]]);
  });

  it("reports expiry only after the closeSession is committed", () => {
    const leader = new LeaderHarness();
    const { sessionId } = leader.session({ timeOut: 4000 });
    leader.advance(8000);
    const [client, results] = [reconnect(leader, sessionId), leader.revalidate(follower, sessionId)];
    leader.confirm();
    expect([client.received, results]).to.deep.equal([[], []]);
    leader.settle();
    expect([client.connected().timeOut, results]).to.deep.equal([0, [false]]);
  });

  it("waits for a closeSession that is queued behind those of other sessions", () => {
    const leader = new LeaderHarness({ maxClientCnxns: 0 });
    const ids = Array.from({ length: 200 }, () => leader.session({ timeOut: 4000 }).sessionId);
    leader.advance(8000);
    expect(leader.server.outstandingProposals).to.be.below(ids.length);
    const results = leader.revalidate(follower, ids[ids.length - 1]);
    leader.confirm();
    expect(results).to.deep.equal([]);
    leader.settle();
    expect(results).to.deep.equal([false]);
  });

  it("responds to a learner only after the session's earlier writes are committed", () => {
    const leader = new LeaderHarness();
    const client = leader.session();
    client.send(OpCode.create, createRequest("/old"));
    const results = leader.revalidate(follower, client.sessionId);
    leader.confirm();
    expect(results).to.deep.equal([]);
    leader.settle();
    expect(results).to.deep.equal([true]);
  });

  it("discards the throttled writes of the previous connection", () => {
    const requestThrottle = { ...requestThrottleDefaults, maxRequests: 1, dropStale: false };
    const leader = new LeaderHarness({ requestThrottle });
    const [other, previous] = [leader.session(), leader.session()];
    other.send(OpCode.create, createRequest("/blocker"));
    previous.send(OpCode.create, createRequest("/old"));
    reconnect(leader, previous.sessionId);
    leader.settle();
    expect(other.call(OpCode.exists, { path: "/old", watch: false }).err).to.equal(ErrorCode.NONODE);
  });
});

describe("requests from a session's previous server", () => {
  const moved = errorOp(ErrorCode.SESSIONMOVED);

  function leaderAfterMove(): LeaderHarness {
    const leader = new LeaderHarness();
    leader.forward(follower, 0, OpCode.createSession, timeout);
    leader.revalidate(otherFollower);
    return leader;
  }

  it("fail with SESSIONMOVED even if they are invalid", () => {
    const invalid = CreateRequest.encode(createRequest("/a", 99));
    expect(leaderAfterMove().forward(follower, 1, OpCode.create, invalid)).to.deep.equal(moved);
    expect(leaderAfterMove().forward(follower, 1, OpCode.multi)).to.deep.equal(moved);
  });

  it("get an error transaction if they cannot be decoded, like those from its current server", () => {
    const truncated = Uint8Array.of(0, 0);
    expect(leaderAfterMove().forward(follower, 1, OpCode.create, truncated)).to.deep.equal(moved);
    const outcome = leaderAfterMove().forward(otherFollower, 1, OpCode.create, truncated);
    expect(outcome).to.deep.equal(errorOp(ErrorCode.MARSHALLINGERROR));
  });

  it("do not reclaim the session with a createSession", () => {
    expect(leaderAfterMove().forward(follower, 1, OpCode.createSession, timeout)).to.deep.equal(moved);
  });

  it("close the session only if they come from Apache ZooKeeper", () => {
    expect(leaderAfterMove().forward(follower, -9, OpCode.closeSession)).to.deep.equal(moved);
    expect(leaderAfterMove().forward(follower, 9, OpCode.closeSession).type).to.equal(OpCode.closeSession);
  });
});

describe("writes of an ending session", () => {
  const expired = errorOp(ErrorCode.SESSIONEXPIRED);
  const create = CreateRequest.encode(createRequest("/a"));

  it("fail with SESSIONEXPIRED only after the closeSession is committed", () => {
    for (const options of [{}, localSessions]) {
      const leader = new LeaderHarness(options);
      leader.forward(follower, 0, OpCode.createSession, timeout);
      leader.advance(20_000);
      expect(leader.forward(follower, 1, OpCode.create, create)).to.deep.equal(
        errorOp(ErrorCode.SESSIONMOVED),
      );
      leader.settle();
      expect(leader.forward(follower, 2, OpCode.create, create)).to.deep.equal(expired);
    }
  });

  it("cannot upgrade a learner's local session that was reported as expired", () => {
    const leader = new LeaderHarness(localSessions);
    leader.revalidate(otherFollower);
    expect(leader.forward(follower, -9, OpCode.createSession, timeout)).to.deep.equal(expired);
    expect(leader.server.sessions.count).to.equal(0);
  });

  it("can upgrade a local session on a learner that has since replied to a PING", () => {
    const leader = new LeaderHarness(localSessions);
    leader.revalidate(otherFollower);
    const upgrade = { sessionId: remoteId, cxid: -9, type: OpCode.createSession, body: timeout };
    leader.server.leaderWrites?.fromLearner(follower, upgrade, [], 1);
    expect(leader.server.sessions.count).to.equal(1);
  });

  it("are checked against a bounded number of ended sessions", () => {
    const leader = new LeaderHarness({ endedSessionsMax: 2 });
    const ids = [1n, 2n, 3n];
    for (const id of ids) leader.revalidate(follower, id);
    expect(ids.map((id) => leader.server.sessionValidator?.isLateUpgrade(id, 0))).to.deep.equal([
      false,
      true,
      true,
    ]);
  });
});

describe("session resumption without a leader", () => {
  it("reports expiry on a standalone server only after the closeSession is on disk", () => {
    const harness = new CoreHarness();
    const { sessionId } = harness.session({ timeOut: 4000 });
    harness.advance(8000);
    const client = reconnect(harness, sessionId);
    expect(client.received).to.deep.equal([]);
    harness.settle();
    expect(client.connected().timeOut).to.equal(0);
  });

  it("neither accepts nor expires an unknown session on a read-only server", () => {
    for (const options of [{}, localSessions]) {
      const client = reconnect(new CoreHarness({ ...options, role: { kind: "readOnly" } }), remoteId);
      expect([client.received, client.closed]).to.deep.equal([[], true]);
    }
  });

  it("reports the expiry of a read-only server's own local session", () => {
    const harness = new CoreHarness({ ...localSessions, role: { kind: "readOnly" } });
    const { sessionId } = harness.session({ timeOut: 4000, readOnly: true });
    harness.advance(8000);
    expect(reconnect(harness, sessionId).connected().timeOut).to.equal(0);
  });
});
