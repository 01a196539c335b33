import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { sessionPassword } from "../../../../src/core/java/javaRandom.ts";
import { Cxids } from "../../../../src/core/server/pipeline/cxids.ts";
import { requestThrottleDefaults } from "../../../../src/core/throttle/requestThrottle.ts";
import { errorOp, type TxnOp } from "../../../../src/core/writes/txnOp.ts";
import { openAcl, type CoreClient } from "../../../support/coreClient.ts";
import { LearnerHarness } from "../../../support/learnerHarness.ts";

const data = new Uint8Array(0);
const sessionId = 77n;
const createSession: TxnOp = { type: OpCode.createSession, record: { timeOut: 10_000 } };
const closeSession: TxnOp = { type: OpCode.closeSession, record: { paths2Delete: [] } };
const createOld: TxnOp = {
  type: OpCode.create,
  record: { path: "/old", data, acl: openAcl, ephemeral: false, parentCVersion: 1 },
};

function sendCreate(client: CoreClient, path: string): void {
  client.send(OpCode.create, { path, data, acl: openAcl, flags: CreateMode.PERSISTENT }, 1);
}

function reconnect(learner: LearnerHarness, id = sessionId): CoreClient {
  const client = learner.accept();
  client.connect({ sessionId: id, passwd: sessionPassword(id) });
  return client;
}

function respond(learner: LearnerHarness, isValid: boolean, id = sessionId): void {
  learner.respondToRevalidate(id, isValid);
  learner.respondToSync();
}

/** Returns a learner that knows about a session created on another server. */
function learnerWithSession(): LearnerHarness {
  const learner = new LearnerHarness();
  learner.commit(sessionId, 0, createSession);
  return learner;
}

describe("replies on a learner", () => {
  for (const [name, op] of [
    ["succeeded", createOld],
    ["failed before the session check", errorOp(ErrorCode.BADARGUMENTS)],
  ] as const)
    it(`ignore a write with the same xid that was delayed on another server and ${name}`, () => {
      const learner = learnerWithSession();
      const client = reconnect(learner);
      respond(learner, true);
      client.connected();
      sendCreate(client, "/missing/new");
      learner.commit(sessionId, 1, op);
      expect(client.received).to.deep.equal([]);
      learner.commit(sessionId, learner.lastCxid, errorOp(ErrorCode.NONODE));
      expect(client.takeReply(1).err).to.equal(ErrorCode.NONODE);
    });

  it("ignore a write with the same xid from the previous connection of a local session", () => {
    const learner = new LearnerHarness({ localSessionsEnabled: true });
    const previous = learner.openSession();
    sendCreate(previous, "/old");
    const oldCxid = learner.lastCxid;
    const client = reconnect(learner, previous.sessionId);
    sendCreate(client, "/missing/new");
    expect(client.received).to.deep.equal([]);
    learner.commit(previous.sessionId, oldCxid, createOld);
    learner.respondToSync();
    client.connected();
    learner.commit(previous.sessionId, learner.lastCxid, errorOp(ErrorCode.NONODE));
    expect(client.takeReply(1).err).to.equal(ErrorCode.NONODE);
  });

  it("are replaced by a disconnect if they report SESSIONEXPIRED before the session has ended", () => {
    const expired = errorOp(ErrorCode.SESSIONEXPIRED);
    for (const op of [expired, { type: OpCode.multi, record: [expired] }] satisfies TxnOp[]) {
      const learner = new LearnerHarness();
      const client = learner.openSession();
      sendCreate(client, "/a");
      learner.commit(client.sessionId, learner.lastCxid, op);
      expect([client.received, client.closeReason]).to.deep.equal([[], "session is closing"]);
    }
  });

  it("use cxids that differ between servers and from client xids, even when the counter wraps", () => {
    const cxids = [0, 1, 128, 255].flatMap((serverId) => {
      const generator = new Cxids(serverId, 1 - Number.EPSILON);
      return [generator.next(), generator.next(), generator.next()];
    });
    expect(new Set(cxids).size).to.equal(12);
    for (const cxid of cxids) expect(cxid).to.be.within(-(2 ** 31), -1);
  });

  it("release the throttle slot of a write that is forwarded after its connection has closed", () => {
    const requestThrottle = { ...requestThrottleDefaults, maxRequests: 1, dropStale: false };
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
  it("waits for a sync after REVALIDATE", () => {
    const learner = learnerWithSession();
    const client = reconnect(learner);
    expect(learner.takeForwarded()).to.deep.equal(["revalidate", OpCode.sync]);
    learner.respondToRevalidate(sessionId, true);
    expect(client.received).to.deep.equal([]);
    learner.respondToSync();
    expect(client.connected().sessionId).to.equal(sessionId);
  });

  it("does not apply the response for one attempt to the next", () => {
    const learner = learnerWithSession();
    const [first, second] = [reconnect(learner), reconnect(learner)];
    respond(learner, true);
    expect([first.closeReason, second.received]).to.deep.equal(["client reconnected", []]);
    respond(learner, true);
    expect(second.connected().sessionId).to.equal(sessionId);
  });

  it("does not reclaim the session while an old write may still be queued at the leader", () => {
    const learner = new LearnerHarness();
    const previous = learner.openSession();
    sendCreate(previous, "/old");
    reconnect(learner, previous.sessionId);
    expect(learner.takeForwarded()).to.deep.equal([OpCode.create, OpCode.sync]);
    learner.respondToSync();
    expect(learner.takeForwarded()).to.deep.equal(["revalidate", OpCode.sync]);
  });

  it("reports expiry once the closeSession is committed", () => {
    const learner = learnerWithSession();
    const client = reconnect(learner);
    learner.respondToRevalidate(sessionId, false);
    learner.commit(sessionId, 0, closeSession);
    expect(client.received).to.deep.equal([]);
    learner.respondToSync();
    expect(client.connected().timeOut).to.equal(0);
  });

  it("disconnects if the leader rejects a session whose closeSession is not yet committed", () => {
    const learner = learnerWithSession();
    const client = reconnect(learner);
    respond(learner, false);
    expect([client.received, client.closed]).to.deep.equal([[], true]);
  });

  it("disconnects if the session ends after the leader has accepted it", () => {
    const learner = learnerWithSession();
    const client = reconnect(learner);
    learner.respondToRevalidate(sessionId, true);
    learner.commit(sessionId, 0, closeSession);
    learner.respondToSync();
    expect([client.received, client.closed]).to.deep.equal([[], true]);
  });
});
