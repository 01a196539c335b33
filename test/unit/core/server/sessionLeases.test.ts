import { expect } from "chai";
import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { PacketType, TouchTable, type Touch } from "../../../../protocol/records/quorum.ts";
import { ConnectedLearner } from "../../../../src/core/zab/leader/connectedLearner.ts";
import { LearnerConnections } from "../../../../src/core/zab/leader/learnerConnections.ts";
import { LeaseGrants } from "../../../../src/core/zab/leader/leaseGrants.ts";
import { LeaseRenewals } from "../../../../src/core/zab/learner/leaseRenewals.ts";
import type { TxnOp } from "../../../../src/core/writes/txnOp.ts";
import { openAcl, type CoreClient } from "../../../support/coreClient.ts";
import { CoreHarness } from "../../../support/coreHarness.ts";
import { leaderRole } from "../../../support/leaderRole.ts";

const timeoutMs = 10_000;
const notRenewed = "session lease was not renewed";
const none = new Uint8Array(0);

/** Sends a read, and returns whether its reply is sent immediately. */
function isServed(client: CoreClient, watch = false): boolean {
  client.send(OpCode.exists, { path: "/watched", watch });
  return client.take().length > 0;
}

const creation = (path: string, ephemeral: boolean): TxnOp => ({
  type: OpCode.create,
  record: { path, data: null, acl: openAcl, ephemeral, parentCVersion: -1 },
});

/** Sets up a learner with one client. The test acts as the leader. */
function setUpLearner({ supportsLease = true, ownsZnode = true } = {}) {
  const leader = { request: () => undefined, revalidate: () => undefined };
  const harness = new CoreHarness({ role: { kind: "learner", leader } });
  const requests: Touch[][] = [];
  const renewals = new LeaseRenewals(harness.server, (type, _zxid, data) => {
    if (type === PacketType.LEASE) requests.push(TouchTable.decode(data));
  });
  let zxid = 0n;
  const commit = (clientId: bigint, op: TxnOp): void => {
    const header = { clientId, cxid: 0, zxid: ++zxid, time: 5n, type: op.type };
    harness.server.learnerWrites?.committed({ header, op, digest: null });
    harness.pump();
  };
  const respond = (rejected: Touch[] = []): void => {
    if (supportsLease) renewals.onResponse(TouchTable.encode(rejected));
    else harness.server.learnerWrites?.syncs.answered();
    harness.pump();
  };
  renewals.onPing(0n, supportsLease);
  respond();
  const client = harness.accept();
  client.connect({ timeOut: timeoutMs });
  commit(client.connection.sessionId, { type: OpCode.createSession, record: { timeOut: timeoutMs } });
  if (ownsZnode) commit(client.sessionId, creation("/lock", true));
  else client.connected();
  return { harness, renewals, requests, client, commit, respond };
}

/** Sets up a leader with one client that owns a znode. The test controls when a quorum responds. */
function setUpLeader() {
  let asked = 0;
  const proofs = { ask: () => ++asked, proven: 0 };
  const harness = new CoreHarness({ role: { ...leaderRole(), proofs } });
  const { server, clock } = harness;
  const limits = { sid: 1n, tickTimeMs: 2000, initLimit: 10, syncLimit: 10, outboundBytesMax: 1 << 20 };
  const ignore = (): void => undefined;
  const learners = new LearnerConnections(
    { ...limits, forceSnapshot: false } as ConstructorParameters<typeof LearnerConnections>[0],
    { flushToLearner: ignore } as unknown as ConstructorParameters<typeof LearnerConnections>[1],
    { report: ignore },
    () => clock.monotonicMs,
    { take: ignore, gone: ignore },
  );
  const client = harness.session({ timeOut: timeoutMs });
  client.create("/lock", none, CreateMode.EPHEMERAL);
  const grants = new LeaseGrants(server, learners, proofs, limits.tickTimeMs);
  const prove = (): void => {
    grants.tick();
    proofs.proven = asked;
    grants.onProof();
    server.sessionValidator?.advance();
    harness.pump();
  };
  return { harness, client, learners, grants, prove };
}

describe("session leases on a learner", () => {
  it("holds replies after 30% of the timeout and closes the connection at 90%", () => {
    const { harness, client } = setUpLearner();
    harness.advance(2999);
    expect(isServed(client)).to.equal(true);
    harness.advance(1);
    expect(isServed(client)).to.equal(false);
    harness.advance(5999);
    expect(client.closed).to.equal(false);
    harness.advance(5);
    expect([client.closeReason, client.take()]).to.deep.equal([notRenewed, []]);
  });

  it("holds watch events when it receives from the leader but its renewals do not get through", () => {
    const { harness, renewals, client, commit } = setUpLearner();
    isServed(client, true);
    harness.advance(3000);
    renewals.onPing(0n, true);
    commit(7n, creation("/watched", false));
    expect(client.take()).to.deep.equal([]);
  });

  it("discards held output when the connection closes for another reason", () => {
    const { harness, client, commit } = setUpLearner();
    harness.advance(3000);
    expect(isServed(client)).to.equal(false);
    commit(client.sessionId, { type: OpCode.closeSession, record: { paths2Delete: ["/lock"] } });
    expect([client.closeReason, client.take()]).to.deep.equal(["session closed", []]);
  });

  it("releases held replies once the leader has counted the touch", () => {
    const { harness, renewals, requests, client, respond } = setUpLearner();
    harness.advance(3400);
    expect(isServed(client)).to.equal(false);
    harness.advance(100);
    renewals.tick();
    expect(requests.at(-1)).to.deep.equal([{ sessionId: client.sessionId, timeout: timeoutMs - 100 }]);
    respond();
    expect(client.take()).to.have.length(1);
  });

  it("does not trust a response that was slow to arrive", () => {
    const { harness, renewals, client, respond } = setUpLearner();
    harness.advance(3400);
    isServed(client);
    renewals.tick();
    harness.advance(3000);
    respond();
    expect(client.take()).to.deep.equal([]);
  });

  it("closes the connection of a session that the leader is closing", () => {
    const { harness, renewals, client, respond } = setUpLearner();
    harness.advance(3400);
    isServed(client);
    renewals.tick();
    respond([{ sessionId: client.sessionId, timeout: 0 }]);
    expect([client.closed, client.take()]).to.deep.equal([true, []]);
  });

  it("keeps serving a session without ephemeral znodes", () => {
    const { harness, client } = setUpLearner({ ownsZnode: false });
    harness.advance(9500);
    expect(isServed(client)).to.equal(true);
  });

  it("waits for a slow renewal when an old session creates its first ephemeral znode", () => {
    const { harness, renewals, client, commit, respond } = setUpLearner({ ownsZnode: false });
    harness.advance(9500);
    commit(client.sessionId, creation("/lock", true));
    expect(isServed(client)).to.equal(false);
    renewals.tick();
    harness.advance(2000);
    respond();
    expect([client.closed, client.take().length]).to.deep.equal([false, 1]);
  });

  it("renews with a PING reply and a sync if the leader does not support LEASE", () => {
    const { harness, renewals, requests, client, respond } = setUpLearner({ supportsLease: false });
    harness.advance(3400);
    expect(isServed(client)).to.equal(false);
    renewals.onPing(0n, false);
    respond();
    expect([client.take().length, requests]).to.deep.equal([1, []]);
  });

  it("does not renew with a sync once the session may have expired", () => {
    const { harness, renewals, client, respond } = setUpLearner({ supportsLease: false });
    isServed(client);
    harness.advance(9900);
    isServed(client);
    renewals.onPing(0n, false);
    respond();
    harness.advance(500);
    expect([client.closeReason, client.take()]).to.deep.equal([notRenewed, []]);
  });
});

describe("session leases on a leader", () => {
  it("holds replies until a quorum confirms the leader, and otherwise closes the connection", () => {
    const { harness, client, prove } = setUpLeader();
    expect(isServed(client)).to.equal(false);
    prove();
    expect(client.take()).to.have.length(1);
    harness.advance(3000);
    expect(isServed(client)).to.equal(false);
    harness.advance(6000);
    expect(client.closeReason).to.equal(notRenewed);
  });

  it("uses the logged timeout if the client has reconnected with a longer one", () => {
    const { harness, client, prove } = setUpLeader();
    const resumed = harness.accept();
    resumed.connect({ sessionId: client.sessionId, passwd: client.passwd, timeOut: 40_000 });
    prove();
    prove();
    expect(resumed.connected().timeOut).to.equal(40_000);
    for (let i = 0; i < 8; i++) {
      harness.advance(1500);
      prove();
    }
    expect(resumed.closed).to.equal(false);
    harness.advance(9000);
    expect(resumed.closeReason).to.equal(notRenewed);
  });

  it("responds to LEASE only after a quorum round, and never shortens a timeout", () => {
    const { harness, client, grants, prove } = setUpLeader();
    const learner = new ConnectedLearner("learner", Infinity);
    const expiryMs = harness.server.sessions.get(client.sessionId)?.expiryMs;
    grants.onRequest(learner, TouchTable.encode([{ sessionId: client.sessionId, timeout: 1 }]));
    expect(learner.out.length).to.equal(0);
    prove();
    expect(learner.out.length).to.be.above(0);
    expect(harness.server.sessions.get(client.sessionId)?.expiryMs).to.equal(expiryMs);
  });

  for (const keepsLeases of [false, true])
    it(`${keepsLeases ? "expires" : "keeps"} the sessions of an unresponsive learner ${keepsLeases ? "with" : "without"} leases`, () => {
      const { harness, client, learners, grants } = setUpLeader();
      const { sessions } = harness.server;
      const learner = learners.accept("learner");
      for (const phase of ["called", "informed", "acked", "syncing", "told", "synced", "serving"] as const)
        learner.become(phase, 0);
      learners.renewDeadline(learner);
      learner.keepsLeases = keepsLeases;
      sessions.setOwner(sessions.get(client.sessionId), learner);
      for (let i = 0; i < 20; i++) {
        grants.protectUnresponsive();
        harness.advance(1000);
      }
      expect(sessions.get(client.sessionId)?.closing).to.equal(keepsLeases);
    });
});

describe("session leases on a standalone server", () => {
  function setUp() {
    const harness = new CoreHarness();
    const client = harness.session({ timeOut: timeoutMs });
    client.create("/lock", none, CreateMode.EPHEMERAL);
    return { harness, client };
  }

  it("disconnects an idle client before its session expires if an event reset its read timeout", () => {
    const { harness, client } = setUp();
    isServed(client, true);
    harness.advance(8000);
    harness.session().create("/watched");
    expect(client.take()).to.have.length(1);
    harness.advance(3000);
    expect([client.closeReason, client.connection.session?.closing]).to.deep.equal([notRenewed, false]);
  });

  it("disconnects an expired client before the closeSession commits", () => {
    const { harness, client } = setUp();
    harness.advance(timeoutMs + 2000);
    expect([client.closed, harness.server.tree.ephemeralsCount]).to.deep.equal([true, 1]);
  });
});
