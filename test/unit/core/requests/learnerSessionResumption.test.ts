import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { generateSessionPassword } from "../../../../src/core/jvm/sessionPassword.ts";
import { CxidGenerator } from "../../../../src/core/requests/pipeline/learnerWriteHandler.ts";
import { createErrorOp, type TxnOp } from "../../../../src/core/requests/writes/txnOp.ts";
import { openAcl, type CoreClient } from "../../../harness/coreClient.ts";
import { defaultRequestThrottleOptions } from "../../../harness/defaultOptions.ts";
import { LearnerHarness } from "../../../harness/learnerHarness.ts";

const data = new Uint8Array(0);
const sessionId = 77n;
const createSessionOp: TxnOp = { type: OpCode.createSession, record: { timeOut: 10_000 } };
const closeSessionOp: TxnOp = { type: OpCode.closeSession, record: { paths2Delete: [] } };
const staleCreateOp: TxnOp = {
  type: OpCode.create,
  record: { path: "/old", data, acl: openAcl, ephemeral: false, parentCVersion: 1 },
};

function sendCreate(client: CoreClient, path: string): void {
  client.send(OpCode.create, { path, data, acl: openAcl, flags: CreateMode.PERSISTENT }, 1);
}

function reconnect(learner: LearnerHarness, id = sessionId): CoreClient {
  const client = learner.accept();
  client.connect({ sessionId: id, passwd: generateSessionPassword(id) });
  return client;
}

function completeRevalidation(learner: LearnerHarness, isValid: boolean, id = sessionId): void {
  learner.respondToRevalidate(id, isValid);
  learner.respondToSync();
}

/** Returns a learner that knows about a session created on another server. */
function createLearnerWithSession(): LearnerHarness {
  const learner = new LearnerHarness();
  learner.commit(sessionId, 0, createSessionOp);
  return learner;
}

describe("write forwarding on a learner", () => {
  for (const [outcome, op] of [
    ["succeeded", staleCreateOp],
    ["failed before the session check", createErrorOp(ErrorCode.BADARGUMENTS)],
  ] as const)
    it(`ignores a delayed write with the same xid from another server if that write ${outcome}`, () => {
      const learner = createLearnerWithSession();
      const client = reconnect(learner);
      completeRevalidation(learner, true);
      client.getConnectResponse();
      sendCreate(client, "/missing/new");
      learner.commit(sessionId, 1, op);
      expect(client.received).to.deep.equal([]);
      learner.commit(sessionId, learner.lastCxid, createErrorOp(ErrorCode.NONODE));
      expect(client.takeReply(1).err).to.equal(ErrorCode.NONODE);
    });

  it("ignores a write with the same xid from a local session's previous connection", () => {
    const learner = new LearnerHarness({ localSessionsEnabled: true });
    const previousClient = learner.openSession();
    sendCreate(previousClient, "/old");
    const staleCxid = learner.lastCxid;
    const client = reconnect(learner, previousClient.sessionId);
    sendCreate(client, "/missing/new");
    expect(client.received).to.deep.equal([]);
    learner.commit(previousClient.sessionId, staleCxid, staleCreateOp);
    learner.respondToSync();
    client.getConnectResponse();
    learner.commit(previousClient.sessionId, learner.lastCxid, createErrorOp(ErrorCode.NONODE));
    expect(client.takeReply(1).err).to.equal(ErrorCode.NONODE);
  });

  it("disconnects instead of replying with SESSIONEXPIRED while the session is closing", () => {
    const expiredOp = createErrorOp(ErrorCode.SESSIONEXPIRED);
    for (const op of [expiredOp, { type: OpCode.multi, record: [expiredOp] }] satisfies TxnOp[]) {
      const learner = new LearnerHarness();
      const client = learner.openSession();
      sendCreate(client, "/a");
      learner.commit(client.sessionId, learner.lastCxid, op);
      expect([client.received, client.closeReason]).to.deep.equal([[], "session is closing"]);
    }
  });

  it("uses negative cxids that are unique across servers, even after wraparound", () => {
    const cxids = [0, 1, 128, 255].flatMap((serverId) => {
      const generator = new CxidGenerator(serverId, 1 - Number.EPSILON);
      return [generator.next(), generator.next(), generator.next()];
    });
    expect(new Set(cxids).size).to.equal(12);
    for (const cxid of cxids) expect(cxid).to.be.within(-(2 ** 31), -1);
  });

  it("releases a write's throttle slot when its connection closes", () => {
    const requestThrottle = { ...defaultRequestThrottleOptions, maxRequests: 1, dropStale: false };
    const learner = new LearnerHarness({ requestThrottle });
    const client = learner.openSession();
    sendCreate(client, "/old");
    sendCreate(client, "/queued");
    client.disconnect();
    learner.advance(1000);
    expect(learner.takeForwarded()).to.deep.equal([OpCode.create, OpCode.create]);
    expect(learner.server.outstanding.inProcess).to.equal(0);
  });
});

describe("session resumption on a learner", () => {
  it("needs no sync under a leader that grants leases, even with a write in flight", () => {
    const learner = new LearnerHarness();
    learner.server.leases.canReportTouches = true;
    const previousClient = learner.openSession();
    sendCreate(previousClient, "/old");
    const client = reconnect(learner, previousClient.sessionId);
    expect(learner.takeForwarded()).to.deep.equal([OpCode.create, "revalidate"]);
    learner.respondToRevalidate(previousClient.sessionId, true);
    expect(client.getConnectResponse().sessionId).to.equal(previousClient.sessionId);
  });

  it("responds at once, and holds requests until the leader's commit barrier is applied", () => {
    const learner = createLearnerWithSession();
    learner.server.leases.canReportTouches = true;
    const client = reconnect(learner);
    learner.respondToRevalidate(sessionId, true, learner.server.lastProcessedZxid + 2n);
    expect(client.getConnectResponse().sessionId).to.equal(sessionId);
    client.send(OpCode.exists, { path: "/old", watch: false }, 1);
    learner.commit(78n, 0, createSessionOp);
    expect(client.received).to.deep.equal([]);
    learner.commit(sessionId, 1, staleCreateOp);
    expect(client.takeReply(1).err).to.equal(ErrorCode.OK);
  });

  it("reports the session as active while it waits for a sync", () => {
    const learner = createLearnerWithSession();
    reconnect(learner);
    expect(learner.server.learnerSessions?.drainTouches().map((touch) => touch.sessionId)).to.deep.equal([
      sessionId,
    ]);
  });

  it("keeps a local session alive while it waits for a sync", () => {
    const learner = new LearnerHarness({ localSessionsEnabled: true });
    const client = learner.openSession();
    for (let i = 0; i < 4; i++) {
      learner.advance(client.connection.sessionTimeoutMs / 2);
      reconnect(learner, client.sessionId);
    }
    expect(learner.server.sessions.get(client.sessionId)?.closing).to.equal(false);
  });

  it("waits for a sync with the leader after the REVALIDATE response", () => {
    const learner = createLearnerWithSession();
    const client = reconnect(learner);
    expect(learner.takeForwarded()).to.deep.equal(["revalidate", OpCode.sync]);
    learner.respondToRevalidate(sessionId, true);
    expect(client.received).to.deep.equal([]);
    learner.respondToSync();
    expect(client.getConnectResponse().sessionId).to.equal(sessionId);
  });

  it("does not apply an earlier attempt's REVALIDATE response to a later attempt", () => {
    const learner = createLearnerWithSession();
    const [firstClient, secondClient] = [reconnect(learner), reconnect(learner)];
    completeRevalidation(learner, true);
    expect([firstClient.closeReason, secondClient.received]).to.deep.equal(["client reconnected", []]);
    completeRevalidation(learner, true);
    expect(secondClient.getConnectResponse().sessionId).to.equal(sessionId);
  });

  it("delays REVALIDATE while an earlier write may still be queued at the leader", () => {
    const learner = new LearnerHarness();
    const previousClient = learner.openSession();
    sendCreate(previousClient, "/old");
    reconnect(learner, previousClient.sessionId);
    expect(learner.takeForwarded()).to.deep.equal([OpCode.create, OpCode.sync]);
    learner.respondToSync();
    expect(learner.takeForwarded()).to.deep.equal(["revalidate", OpCode.sync]);
  });

  it("reports the session as expired only after its closeSession is committed", () => {
    const learner = createLearnerWithSession();
    const client = reconnect(learner);
    learner.respondToRevalidate(sessionId, false);
    learner.commit(sessionId, 0, closeSessionOp);
    expect(client.received).to.deep.equal([]);
    learner.respondToSync();
    expect(client.getConnectResponse().timeOut).to.equal(0);
  });

  it("disconnects the client if revalidation fails before the closeSession is committed", () => {
    const learner = createLearnerWithSession();
    const client = reconnect(learner);
    completeRevalidation(learner, false);
    expect([client.received, client.isClosed]).to.deep.equal([[], true]);
  });

  it("disconnects the client if the session is closed after successful revalidation", () => {
    const learner = createLearnerWithSession();
    const client = reconnect(learner);
    learner.respondToRevalidate(sessionId, true);
    learner.commit(sessionId, 0, closeSessionOp);
    learner.respondToSync();
    expect([client.received, client.isClosed]).to.deep.equal([[], true]);
  });
});
