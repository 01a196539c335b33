import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { CreateRequest } from "../../../../protocol/records/client.ts";
import type { Role } from "../../../../src/core/server/role.ts";
import { sessionPassword } from "../../../../src/core/java/javaRandom.ts";
import { requestThrottleDefaults } from "../../../../src/core/throttle/requestThrottle.ts";
import type { TxnOp } from "../../../../src/core/writes/txnOp.ts";
import { openAcl, type CoreClient } from "../../../support/coreClient.ts";
import { connectFrame } from "../../../support/coreFrames.ts";
import { CoreHarness, type HarnessOptions } from "../../../support/coreHarness.ts";
import { leaderRole } from "../../../support/leaderRole.ts";

const data = new Uint8Array(0);
const { EPHEMERAL, PERSISTENT } = CreateMode;

interface Asked {
  readonly sessionId: bigint;
  readonly cxid: number;
  readonly type: number;
  readonly body: readonly number[];
}

/** Returns a learner and the requests that it has forwarded to its leader. */
function learner(options: HarnessOptions): {
  harness: CoreHarness;
  asked: Asked[];
  revalidated: bigint[];
  commit: (zxid: bigint, clientId: bigint, cxid: number, op: TxnOp) => void;
} {
  const asked: Asked[] = [];
  const revalidated: bigint[] = [];
  const role: Role = {
    kind: "learner",
    leader: {
      request: (sessionId, cxid, type, body) => void asked.push({ sessionId, cxid, type, body: [...body] }),
      revalidate: (sessionId) => void revalidated.push(sessionId),
    },
  };
  const harness = new CoreHarness({ ...options, role });
  const commit = (zxid: bigint, clientId: bigint, cxid: number, op: TxnOp): void => {
    const header = { clientId, cxid, zxid, time: 5n, type: op.type };
    harness.server.learnerWrites?.committed({ header, op, digest: null });
    harness.pump();
  };
  return { harness, asked, revalidated, commit };
}

const local: HarnessOptions = { localSessionsEnabled: true, localSessionsUpgradingEnabled: true };
const ephemeral = { path: "/e", data, acl: openAcl, flags: EPHEMERAL };
const timeout10s = [0, 0, 0x27, 0x10];

function createOp(path: string, isEphemeral: boolean): TxnOp {
  const record = { path, data, acl: openAcl, ephemeral: isEphemeral, parentCVersion: 1 };
  return { type: OpCode.create, record };
}

/** Returns the result of a rejected operation, as it appears in a multi reply. */
function subError(err: number): TxnOp {
  return { type: OpCode.error, record: { err } };
}

function reconnect(harness: CoreHarness, old: CoreClient): CoreClient {
  const client = harness.accept();
  client.connect({ sessionId: old.sessionId, passwd: old.passwd, timeOut: 20_000 });
  return client;
}

describe("ZooKeeperServer: local sessions", () => {
  it("are created and closed without a transaction on a leader", () => {
    const harness = new CoreHarness({ ...local, role: leaderRole() });
    const client = harness.session();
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
    expect(client.closed).to.equal(false);
    harness.settle();
    expect(client.received.map((one) => one.kind === "reply" && [one.xid, one.err])).to.deep.equal([
      [2, 0],
      [3, 0],
    ]);
    expect(client.closeReason).to.equal("closed by the client");
    expect([harness.log.length, harness.server.sessions.count]).to.deep.equal([2, 0]);
    expect(harness.server.outstanding.inProcess).to.equal(0);
  });

  it("are upgraded to global by their first ephemeral node, including one in a multi", () => {
    for (const kind of ["create", "multi"] as const) {
      const harness = new CoreHarness({ ...local, role: leaderRole() });
      const old = harness.session({ timeOut: 10_000 });
      const client = reconnect(harness, old);
      expect(client.connected()).to.deep.include({ sessionId: old.sessionId, timeOut: 20_000 });
      if (kind === "create") client.create("/e", data, EPHEMERAL);
      else {
        const plain = { path: "/p", data, acl: openAcl, flags: PERSISTENT };
        const { err } = client.call(OpCode.multi, [
          { type: OpCode.create, record: plain },
          { type: OpCode.create2, record: ephemeral },
        ]);
        expect(err).to.equal(0);
      }
      expect(harness.log).to.have.length(2);
      // As in ZooKeeper, the upgrade uses the timeout that the session was created with.
      expect(harness.server.timeouts).to.deep.equal(new Map([[old.sessionId, 10_000]]));
      expect([...harness.server.tree.ephemeralsOf(old.sessionId)]).to.deep.equal(["/e"]);
      client.create("/f", data, EPHEMERAL);
      expect(harness.log).to.have.length(3);
      harness.autoLog = true;
      client.disconnect();
      harness.advance(24_000);
      expect([harness.server.timeouts.size, harness.server.tree.ephemeralsCount]).to.deep.equal([0, 0]);
    }
  });

  it("are closed if their upgrade would use the last zxid of an epoch", () => {
    const harness = new CoreHarness({ ...local, role: leaderRole((1n << 32n) + 0xfffffffdn) });
    const client = harness.session();
    client.send(OpCode.create, ephemeral);
    expect(client.closeReason).to.equal("the epoch is exhausted");
    expect(harness.log.map(({ zxid }) => zxid)).to.deep.equal([(1n << 32n) + 0xfffffffen]);
  });

  it("cannot own an ephemeral node if upgrading is disabled", () => {
    const harness = new CoreHarness({ localSessionsEnabled: true, role: leaderRole() });
    const client = harness.session();
    expect(client.call(OpCode.create, ephemeral).err).to.equal(ErrorCode.EPHEMERALONLOCALSESSION);
    expect(client.call(OpCode.create2, { ...ephemeral, path: "/no/parent" }).err).to.equal(
      ErrorCode.EPHEMERALONLOCALSESSION,
    );
    // ZooKeeper skips this check for createContainer, so the request fails because the ensemble does not know
    // the session.
    expect(client.call(OpCode.createContainer, ephemeral).err).to.equal(ErrorCode.SESSIONEXPIRED);
    const { body } = client.call(OpCode.multi, [{ type: OpCode.create, record: ephemeral }]);
    expect(body).to.deep.equal([subError(ErrorCode.EPHEMERALONLOCALSESSION)]);
    expect(client.call(OpCode.create, { ...ephemeral, flags: PERSISTENT }).err).to.equal(0);
    expect(harness.server.timeouts.size).to.equal(0);
  });

  it("expire on their own server, without a transaction or a message to another server", () => {
    for (const make of [
      () => new CoreHarness({ ...local, role: leaderRole() }),
      () => learner(local).harness,
    ]) {
      const harness = make();
      const client = harness.session({ timeOut: 4000 });
      const quiet = harness.session({ timeOut: 4000 });
      harness.advance(3000);
      client.call(OpCode.ping, {});
      expect(quiet.closed).to.equal(false);
      harness.advance(3000);
      expect([client.closed, quiet.closed, harness.log.length]).to.deep.equal([false, true, 0]);
      expect(harness.server.sessions.localCount).to.equal(1);
      const late = reconnect(harness, quiet);
      if (harness.server.role.kind === "leader") expect(late.connected().timeOut).to.equal(0);
    }
  });

  it("from another server can write through the leader but cannot own an ephemeral node", () => {
    const harness = new CoreHarness({ ...local, role: leaderRole() });
    const writes = harness.server.leaderWrites;
    const foreign = (2n << 56n) + 5n;
    const own = (1n << 56n) + 5n;
    const ask = (sessionId: bigint, path: string, flags: number): void => {
      const body = new JuteWriter(64);
      CreateRequest.write(body, { path, data, acl: openAcl, flags });
      writes?.fromLearner({}, { sessionId, cxid: 1, type: OpCode.create, body: body.copy() }, []);
      harness.settle();
    };
    ask(foreign, "/plain", PERSISTENT);
    ask(foreign, "/ephemeral", EPHEMERAL);
    // This session ID was issued by this server, and the session no longer exists.
    ask(own, "/own", PERSISTENT);
    expect(harness.log).to.have.length(3);
    const reader = harness.session();
    const errs = ["/plain", "/ephemeral", "/own"].map(
      (path) => reader.call(OpCode.exists, { path, watch: false }).err,
    );
    expect(errs).to.deep.equal([0, ErrorCode.NONODE, ErrorCode.NONODE]);
  });

  it("are upgraded under the same ID before a learner forwards an ephemeral create", () => {
    const { harness, asked, commit } = learner(local);
    const client = harness.session({ timeOut: 10_000 });
    const { sessionId } = client;
    expect(asked).to.deep.equal([]);
    client.send(OpCode.create, ephemeral, 0);
    client.send(OpCode.exists, { path: "/e", watch: false });
    expect(asked.map(({ type }) => type)).to.deep.equal([OpCode.createSession, OpCode.create]);
    expect(asked[0]).to.deep.include({ sessionId, body: timeout10s });
    commit(1n, sessionId, asked[0].cxid, { type: OpCode.createSession, record: { timeOut: 10_000 } });
    expect([client.received.length, harness.server.timeouts.get(sessionId)]).to.deep.equal([0, 10_000]);
    commit(2n, sessionId, asked[1].cxid, createOp("/e", true));
    expect(client.takeReply(0).err).to.equal(0);
    expect(client.takeReply(1).err).to.equal(0);
    client.sendRaw(OpCode.closeSession);
    expect(asked.at(-1)).to.deep.include({ sessionId, type: OpCode.closeSession });
  });

  it("get EPHEMERALONLOCALSESSION from a learner regardless of the leader's error code", () => {
    const { harness, asked, commit } = learner({ localSessionsEnabled: true });
    const client = harness.session();
    client.send(OpCode.create, ephemeral, 7);
    client.send(OpCode.multi, [{ type: OpCode.create, record: ephemeral }], 8);
    expect(asked.map(({ type }) => type)).to.deep.equal([OpCode.create, OpCode.multi]);
    const expired = subError(ErrorCode.SESSIONEXPIRED);
    commit(1n, client.sessionId, asked[0].cxid, expired);
    commit(2n, client.sessionId, asked[1].cxid, { type: OpCode.multi, record: [expired] });
    expect(client.takeReply(7).err).to.equal(ErrorCode.EPHEMERALONLOCALSESSION);
    expect(client.takeReply(8)).to.deep.include({
      err: 0,
      body: [subError(ErrorCode.SESSIONEXPIRED)],
    });
  });

  it("resume on their own learner, which revalidates all other sessions with the leader", () => {
    const { harness, revalidated } = learner(local);
    const client = harness.session();
    const resumed = reconnect(harness, client);
    harness.server.learnerWrites?.syncs.answered();
    harness.pump();
    expect(resumed.connected().sessionId).to.equal(client.sessionId);
    expect([client.closeReason, revalidated]).to.deep.equal(["client reconnected", []]);
    const foreign = harness.accept();
    foreign.connect({ sessionId: 77n, passwd: sessionPassword(77n) });
    expect([foreign.received, revalidated]).to.deep.equal([[], [77n]]);
  });

  it("do not exist on a standalone server", () => {
    const harness = new CoreHarness(local);
    harness.session();
    expect([harness.log.length, harness.server.sessions.localCount]).to.deep.equal([1, 0]);
  });
});

describe("ZooKeeperServer: read-only mode", () => {
  const role: Role = { kind: "readOnly" };

  it("serves reads to clients that accept read-only mode and rejects all other clients", () => {
    const harness = new CoreHarness({ ...local, role });
    for (const readOnly of [false, null]) {
      const other = harness.accept();
      other.connect({ readOnly });
      expect([other.received, other.closed]).to.deep.equal([[], true]);
    }
    const client = harness.accept();
    client.connect({ readOnly: true });
    expect(client.received[0]).to.have.property("readOnlyByte", 1);
    client.connected();
    expect(client.call(OpCode.exists, { path: "/zookeeper", watch: true }).err).to.equal(0);
    expect(client.call(OpCode.sync, { path: "/" }).err).to.equal(ErrorCode.NOTREADONLY);
    expect(client.call(OpCode.create, ephemeral).err).to.equal(ErrorCode.NOTREADONLY);
    const xid = client.sendRaw(OpCode.create, data);
    expect(client.takeReply(xid)).to.deep.include({ err: ErrorCode.NOTREADONLY, zxid: 0n });
    client.sendRaw(OpCode.closeSession);
    expect(client.closeReason).to.equal("closed by the client");
    expect([harness.log, harness.server.outstanding.inProcess]).to.deep.equal([[], 0]);
  });

  it("neither creates nor resumes a global session", () => {
    const known = (9n << 56n) + 1n;
    const state = { timeouts: new Map([[known, 10_000]]) };
    const harness = new CoreHarness({ role, state });
    const { connection, closed } = harness.accept();
    const request = connectFrame({ readOnly: true });
    expect(harness.server.frame(connection, request, 0, request.length)).to.equal(false);
    // The response is not a ConnectResponse but a createSession reply, with xid 0 and the tree's zxid.
    const reply = new JuteReader(connection.out.copy());
    expect([reply.readInt(), reply.readInt(), reply.readLong(), reply.readInt()]).to.deep.equal([
      16,
      0,
      0n,
      -119,
    ]);
    expect([reply.remaining, closed, connection.phase]).to.deep.equal([0, false, "connecting"]);
    connection.out.clear();
    const back = harness.accept();
    back.connect({ readOnly: true, sessionId: known, passwd: sessionPassword(known) });
    expect([back.received, back.closed]).to.deep.equal([[], true]);
    expect([harness.log, harness.server.timeouts]).to.deep.equal([[], state.timeouts]);
  });
});

describe("closeSession for a local session", () => {
  it("can be dequeued from the request throttle after its connection is lost", () => {
    const requestThrottle = { ...requestThrottleDefaults, maxRequests: 1, dropStale: false };
    const { harness, asked, commit } = learner({ localSessionsEnabled: true, requestThrottle });
    const [blocker, client] = [harness.session(), harness.session()];
    blocker.send(OpCode.delete, { path: "/none", version: -1 });
    client.send(OpCode.closeSession, {});
    harness.pump();
    client.disconnect();
    commit(1n, blocker.sessionId, asked[0].cxid, { type: OpCode.error, record: { err: ErrorCode.NONODE } });
    expect(harness.server.sessions.get(client.sessionId)).to.equal(undefined);
    expect(harness.effects.filter(({ tag }) => tag === "close")).to.deep.equal([]);
  });
});
