import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { CreateRequest } from "../../../../protocol/records/client.ts";
import { generateSessionPassword } from "../../../../src/core/jvm/sessionPassword.ts";
import type { Role } from "../../../../src/core/requests/serverRole.ts";
import type { TxnOp } from "../../../../src/core/requests/writes/txnOp.ts";
import { openAcl, type CoreClient } from "../../../harness/coreClient.ts";
import { encodeConnectRequest } from "../../../harness/coreFrames.ts";
import { CoreHarness, type HarnessOptions } from "../../../harness/coreHarness.ts";
import { defaultRequestThrottleOptions } from "../../../harness/defaultOptions.ts";
import { createLeaderRole } from "../../../harness/leaderRole.ts";

const data = new Uint8Array(0);
const { EPHEMERAL, PERSISTENT } = CreateMode;

interface ForwardedRequest {
  readonly sessionId: bigint;
  readonly cxid: number;
  readonly type: number;
  readonly body: readonly number[];
}

/** Creates a learner with a stub leader that records forwarded requests and revalidations. */
function createLearner(options: HarnessOptions): {
  harness: CoreHarness;
  forwarded: ForwardedRequest[];
  revalidatedIds: bigint[];
  commit: (zxid: bigint, clientId: bigint, cxid: number, op: TxnOp) => void;
} {
  const forwardedRequests: ForwardedRequest[] = [];
  const revalidatedIds: bigint[] = [];
  const role: Role = {
    kind: "learner",
    leader: {
      forwardRequest: (sessionId, cxid, type, body) =>
        void forwardedRequests.push({ sessionId, cxid, type, body: [...body] }),
      revalidate: ({ sessionId }) => void revalidatedIds.push(sessionId),
    },
  };
  const harness = new CoreHarness({ ...options, role });
  const commit = (zxid: bigint, clientId: bigint, cxid: number, op: TxnOp): void => {
    const header = { clientId, cxid, zxid, time: 5n, type: op.type };
    harness.server.asLearner.writes.onCommit({ header, op, digest: null });
    harness.pump();
  };
  return { harness, forwarded: forwardedRequests, revalidatedIds, commit };
}

const localSessionOptions: HarnessOptions = {
  localSessionsEnabled: true,
  localSessionsUpgradingEnabled: true,
};
const ephemeralRequest = { path: "/e", data, acl: openAcl, flags: EPHEMERAL };
const encodedTimeout = [0, 0, 0x27, 0x10];

function createOp(path: string, isEphemeral: boolean): TxnOp {
  const record = { path, data, acl: openAcl, ephemeral: isEphemeral, parentCVersion: 1 };
  return { type: OpCode.create, record };
}

/** Returns the result of a rejected operation, as it appears in a multi reply. */
function createErrorResult(err: number): TxnOp {
  return { type: OpCode.error, record: { err } };
}

function reconnect(harness: CoreHarness, previousClient: CoreClient): CoreClient {
  const client = harness.accept();
  client.connect({ sessionId: previousClient.sessionId, passwd: previousClient.passwd, timeOut: 20_000 });
  return client;
}

describe("a local session", () => {
  it("is created and closed on a leader without a transaction", () => {
    const harness = new CoreHarness({ ...localSessionOptions, role: createLeaderRole() });
    const client = harness.createSession();
    expect([
      harness.log.length,
      harness.server.timeouts.size,
      harness.server.sessions.localCount,
    ]).to.deep.equal([0, 0, 1]);
    client.create("/a");
    expect(harness.log).to.have.length(1);
    // The closeSession is processed in order, after the preceding write.
    client.send(OpCode.setData, { path: "/a", data, version: -1 });
    client.sendRaw(OpCode.closeSession);
    client.send(OpCode.ping, {});
    expect(client.isClosed).to.equal(false);
    harness.settle();
    expect(
      client.received.map((message) => message.kind === "reply" && [message.xid, message.err]),
    ).to.deep.equal([
      [2, 0],
      [3, 0],
    ]);
    expect(client.closeReason).to.equal("closed by client");
    expect([harness.log.length, harness.server.sessions.count]).to.deep.equal([2, 0]);
    expect(harness.server.outstanding.inProcess).to.equal(0);
  });

  it("is upgraded to a global session by its first ephemeral create", () => {
    for (const kind of ["create", "multi"] as const) {
      const harness = new CoreHarness({ ...localSessionOptions, role: createLeaderRole() });
      const previousClient = harness.createSession({ timeOut: 10_000 });
      const client = reconnect(harness, previousClient);
      expect(client.getConnectResponse()).to.deep.include({
        sessionId: previousClient.sessionId,
        timeOut: 20_000,
      });
      if (kind === "create") client.create("/e", data, EPHEMERAL);
      else {
        const persistentRequest = { path: "/p", data, acl: openAcl, flags: PERSISTENT };
        const { err } = client.call(OpCode.multi, [
          { type: OpCode.create, record: persistentRequest },
          { type: OpCode.create2, record: ephemeralRequest },
        ]);
        expect(err).to.equal(0);
      }
      expect(harness.log).to.have.length(2);
      // As in ZooKeeper, the upgrade uses the timeout that the session was created with.
      expect(harness.server.timeouts).to.deep.equal(new Map([[previousClient.sessionId, 10_000]]));
      expect([...harness.server.tree.getEphemerals(previousClient.sessionId)]).to.deep.equal(["/e"]);
      client.create("/f", data, EPHEMERAL);
      expect(harness.log).to.have.length(3);
      harness.autoLog = true;
      client.disconnect();
      harness.advance(24_000);
      expect([harness.server.timeouts.size, harness.server.tree.ephemeralsCount]).to.deep.equal([0, 0]);
    }
  });

  it("is disconnected if its upgrade exhausts the zxids of the epoch", () => {
    const harness = new CoreHarness({
      ...localSessionOptions,
      role: createLeaderRole((1n << 32n) + 0xfffffffdn),
    });
    const client = harness.createSession();
    client.send(OpCode.create, ephemeralRequest);
    expect(client.closeReason).to.equal("zxids exhausted for this epoch");
    expect(harness.log.map(({ zxid }) => zxid)).to.deep.equal([(1n << 32n) + 0xfffffffen]);
  });

  it("cannot create an ephemeral node if upgrading is disabled", () => {
    const harness = new CoreHarness({ localSessionsEnabled: true, role: createLeaderRole() });
    const client = harness.createSession();
    expect(client.call(OpCode.create, ephemeralRequest).err).to.equal(ErrorCode.EPHEMERALONLOCALSESSION);
    expect(client.call(OpCode.create2, { ...ephemeralRequest, path: "/no/parent" }).err).to.equal(
      ErrorCode.EPHEMERALONLOCALSESSION,
    );
    // ZooKeeper skips the EPHEMERALONLOCALSESSION check for createContainer, so the request fails later with
    // SESSIONEXPIRED because no global session exists.
    expect(client.call(OpCode.createContainer, ephemeralRequest).err).to.equal(ErrorCode.SESSIONEXPIRED);
    const { body } = client.call(OpCode.multi, [{ type: OpCode.create, record: ephemeralRequest }]);
    expect(body).to.deep.equal([createErrorResult(ErrorCode.EPHEMERALONLOCALSESSION)]);
    expect(client.call(OpCode.create, { ...ephemeralRequest, flags: PERSISTENT }).err).to.equal(0);
    expect(harness.server.timeouts.size).to.equal(0);
  });

  it("expires without logging a transaction", () => {
    for (const createHarness of [
      () => new CoreHarness({ ...localSessionOptions, role: createLeaderRole() }),
      () => createLearner(localSessionOptions).harness,
    ]) {
      const harness = createHarness();
      const client = harness.createSession({ timeOut: 4000 });
      const idleClient = harness.createSession({ timeOut: 4000 });
      harness.advance(3000);
      client.call(OpCode.ping, {});
      expect(idleClient.isClosed).to.equal(false);
      harness.advance(3000);
      expect([client.isClosed, idleClient.isClosed, harness.log.length]).to.deep.equal([false, true, 0]);
      expect(harness.server.sessions.localCount).to.equal(1);
      const lateClient = reconnect(harness, idleClient);
      if (harness.server.role.kind === "leader") expect(lateClient.getConnectResponse().timeOut).to.equal(0);
    }
  });

  it("can create persistent but not ephemeral nodes through forwarded requests", () => {
    const harness = new CoreHarness({ ...localSessionOptions, role: createLeaderRole() });
    const leaderWrites = harness.server.leaderWrites;
    const remoteSessionId = (2n << 56n) + 5n;
    const localSessionId = (1n << 56n) + 5n;
    const forwardCreate = (sessionId: bigint, path: string, flags: number): void => {
      const body = new JuteWriter(64);
      CreateRequest.write(body, { path, data, acl: openAcl, flags });
      leaderWrites?.handleLearnerRequest(
        {},
        { sessionId, cxid: 1, type: OpCode.create, body: body.copy() },
        [],
      );
      harness.settle();
    };
    forwardCreate(remoteSessionId, "/plain", PERSISTENT);
    forwardCreate(remoteSessionId, "/ephemeral", EPHEMERAL);
    // This session ID has the leader's server ID, but the leader has no such local session.
    forwardCreate(localSessionId, "/own", PERSISTENT);
    expect(harness.log).to.have.length(3);
    const reader = harness.createSession();
    const errorCodes = ["/plain", "/ephemeral", "/own"].map(
      (path) => reader.call(OpCode.exists, { path, watch: false }).err,
    );
    expect(errorCodes).to.deep.equal([0, ErrorCode.NONODE, ErrorCode.NONODE]);
  });

  it("is upgraded before a learner forwards its ephemeral create", () => {
    const { harness, forwarded: forwardedRequests, commit } = createLearner(localSessionOptions);
    const client = harness.createSession({ timeOut: 10_000 });
    const { sessionId } = client;
    expect(forwardedRequests).to.deep.equal([]);
    client.send(OpCode.create, ephemeralRequest, 0);
    client.send(OpCode.exists, { path: "/e", watch: false });
    expect(forwardedRequests.map(({ type }) => type)).to.deep.equal([OpCode.createSession, OpCode.create]);
    expect(forwardedRequests[0]).to.deep.include({ sessionId, body: encodedTimeout });
    commit(1n, sessionId, forwardedRequests[0].cxid, {
      type: OpCode.createSession,
      record: { timeOut: 10_000 },
    });
    expect([client.received.length, harness.server.timeouts.get(sessionId)]).to.deep.equal([0, 10_000]);
    commit(2n, sessionId, forwardedRequests[1].cxid, createOp("/e", true));
    expect(client.takeReply(0).err).to.equal(0);
    expect(client.takeReply(1).err).to.equal(0);
    client.sendRaw(OpCode.closeSession);
    expect(forwardedRequests.at(-1)).to.deep.include({ sessionId, type: OpCode.closeSession });
  });

  it("gets EPHEMERALONLOCALSESSION from a learner even if the leader returns SESSIONEXPIRED", () => {
    const { harness, forwarded: forwardedRequests, commit } = createLearner({ localSessionsEnabled: true });
    const client = harness.createSession();
    client.send(OpCode.create, ephemeralRequest, 7);
    client.send(OpCode.multi, [{ type: OpCode.create, record: ephemeralRequest }], 8);
    expect(forwardedRequests.map(({ type }) => type)).to.deep.equal([OpCode.create, OpCode.multi]);
    const expiredResult = createErrorResult(ErrorCode.SESSIONEXPIRED);
    commit(1n, client.sessionId, forwardedRequests[0].cxid, expiredResult);
    commit(2n, client.sessionId, forwardedRequests[1].cxid, { type: OpCode.multi, record: [expiredResult] });
    expect(client.takeReply(7).err).to.equal(ErrorCode.EPHEMERALONLOCALSESSION);
    expect(client.takeReply(8)).to.deep.include({
      err: 0,
      body: [createErrorResult(ErrorCode.SESSIONEXPIRED)],
    });
  });

  it("resumes on the learner that created it, without revalidation by the leader", () => {
    const { harness, revalidatedIds } = createLearner(localSessionOptions);
    const client = harness.createSession();
    const resumedClient = reconnect(harness, client);
    harness.server.asLearner.writes.syncs.onResponse();
    harness.pump();
    expect(resumedClient.getConnectResponse().sessionId).to.equal(client.sessionId);
    expect([client.closeReason, revalidatedIds]).to.deep.equal(["client reconnected", []]);
    const remoteClient = harness.accept();
    remoteClient.connect({ sessionId: 77n, passwd: generateSessionPassword(77n) });
    expect([remoteClient.received, revalidatedIds]).to.deep.equal([[], [77n]]);
  });

  it("is never created on a standalone server", () => {
    const harness = new CoreHarness(localSessionOptions);
    harness.createSession();
    expect([harness.log.length, harness.server.sessions.localCount]).to.deep.equal([1, 0]);
  });
});

describe("ZooKeeperServer in read-only mode", () => {
  const role: Role = { kind: "readOnly" };

  it("serves reads only to clients that accept read-only mode", () => {
    const harness = new CoreHarness({ ...localSessionOptions, role });
    for (const readOnly of [false, null]) {
      const rejectedClient = harness.accept();
      rejectedClient.connect({ readOnly });
      expect([rejectedClient.received, rejectedClient.isClosed]).to.deep.equal([[], true]);
    }
    const client = harness.accept();
    client.connect({ readOnly: true });
    expect(client.received[0]).to.have.property("readOnlyByte", 1);
    client.getConnectResponse();
    expect(client.call(OpCode.exists, { path: "/zookeeper", watch: true }).err).to.equal(0);
    expect(client.call(OpCode.sync, { path: "/" }).err).to.equal(ErrorCode.NOTREADONLY);
    expect(client.call(OpCode.create, ephemeralRequest).err).to.equal(ErrorCode.NOTREADONLY);
    const xid = client.sendRaw(OpCode.create, data);
    expect(client.takeReply(xid)).to.deep.include({ err: ErrorCode.NOTREADONLY, zxid: 0n });
    client.sendRaw(OpCode.closeSession);
    expect(client.closeReason).to.equal("closed by client");
    expect([harness.log, harness.server.outstanding.inProcess]).to.deep.equal([[], 0]);
  });

  it("neither creates nor resumes a global session", () => {
    const knownSessionId = (9n << 56n) + 1n;
    const state = { timeouts: new Map([[knownSessionId, 10_000]]) };
    const harness = new CoreHarness({ role, state });
    const { connection, isClosed } = harness.accept();
    const request = encodeConnectRequest({ readOnly: true });
    expect(harness.server.handleFrame(connection, request, 0, request.length)).to.equal(false);
    // The server sends a createSession error reply (xid 0, the tree's zxid) instead of a ConnectResponse.
    const reply = new JuteReader(connection.out.copy());
    expect([reply.readInt(), reply.readInt(), reply.readLong(), reply.readInt()]).to.deep.equal([
      16,
      0,
      0n,
      -119,
    ]);
    expect([reply.remaining, isClosed, connection.phase]).to.deep.equal([0, false, "connecting"]);
    connection.out.clear();
    const resumingClient = harness.accept();
    resumingClient.connect({
      readOnly: true,
      sessionId: knownSessionId,
      passwd: generateSessionPassword(knownSessionId),
    });
    expect([resumingClient.received, resumingClient.isClosed]).to.deep.equal([[], true]);
    expect([harness.log, harness.server.timeouts]).to.deep.equal([[], state.timeouts]);
  });
});

describe("closeSession for a local session", () => {
  it("closes the session even if the connection drops while the request is throttled", () => {
    const requestThrottle = { ...defaultRequestThrottleOptions, maxRequests: 1, dropStale: false };
    const {
      harness,
      forwarded: forwardedRequests,
      commit,
    } = createLearner({ localSessionsEnabled: true, requestThrottle });
    const [blockingClient, client] = [harness.createSession(), harness.createSession()];
    blockingClient.send(OpCode.delete, { path: "/none", version: -1 });
    client.send(OpCode.closeSession, {});
    harness.pump();
    client.disconnect();
    commit(1n, blockingClient.sessionId, forwardedRequests[0].cxid, {
      type: OpCode.error,
      record: { err: ErrorCode.NONODE },
    });
    expect(harness.server.sessions.get(client.sessionId)).to.equal(undefined);
    expect(harness.effects.filter(({ tag }) => tag === "close")).to.deep.equal([]);
  });
});
