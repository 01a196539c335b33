import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { SuspendedClients } from "../../../../src/core/requests/suspendedClients.ts";
import type { TxnOp } from "../../../../src/core/requests/writes/txnOp.ts";
import { ZooKeeperServer } from "../../../../src/core/requests/zooKeeperServer.ts";
import type { CoreClient } from "../../../harness/coreClient.ts";
import { LearnerHarness } from "../../../harness/learnerHarness.ts";

const acl = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];

function createOp(path: string, ephemeral = false, data: Uint8Array | null = null): TxnOp {
  return { type: OpCode.create, record: { path, data, acl, ephemeral, parentCVersion: -1 } };
}

function suspend({ server, clock }: LearnerHarness, contactAgeMs = 0): SuspendedClients {
  return new SuspendedClients(server, clock, {
    lastMs: clock.monotonicMs - contactAgeMs,
    syncLimitMs: 10_000,
  });
}

/** Opens a session with a timeout of 10 s and an ephemeral znode. */
function openLockHolder(harness: LearnerHarness): CoreClient {
  harness.server.leases.enable(true);
  const client = harness.openSession();
  harness.commit(client.sessionId, 0, createOp("/lock", true));
  client.callOk(OpCode.exists, { path: "/lock", watch: false });
  return client;
}

function resume(harness: LearnerHarness, clients: SuspendedClients): ZooKeeperServer {
  const { options, tree, timeouts, lastProcessedZxid, metrics, role } = harness.server;
  const state = {
    tree,
    timeouts,
    metrics,
    lastZxid: lastProcessedZxid,
    log: harness,
    clients: clients.clients,
  };
  clients.prepareResume();
  const next = new ZooKeeperServer(options, state, harness, harness.clock, () => 0.5, role);
  next.leases.enable(true);
  clients.resume(next);
  return next;
}

describe("SuspendedClients", () => {
  it("waits for a third of the session timeout, counted from the last contact with the leader", () => {
    const harness = new LearnerHarness();
    const client = harness.openSession();
    const clients = suspend(harness, 3000);
    harness.clock.monotonicMs += 330;
    clients.tick();
    expect(client.isClosed).to.equal(false);
    harness.clock.monotonicMs += 10;
    clients.tick();
    expect(client.isClosed).to.equal(true);
  });

  it("closes a lock holder's connection before its lease ends, even if the wait has time left", () => {
    const harness = new LearnerHarness();
    const client = openLockHolder(harness);
    harness.clock.monotonicMs += 8500;
    const clients = suspend(harness);
    expect(clients.nextDueMs - harness.clock.monotonicMs).to.equal(500);
    harness.clock.monotonicMs += 500;
    clients.tick();
    expect(client.isClosed).to.equal(true);
  });

  it("keeps an old session whose first ephemeral znode is waiting for a lease", () => {
    const harness = new LearnerHarness({}, true);
    harness.server.leases.enable(true);
    const client = harness.openSession();
    harness.clock.monotonicMs += 60_000;
    client.send(OpCode.create, { path: "/lock", data: null, acl, flags: 1 });
    harness.commit(client.sessionId, harness.lastCxid, createOp("/lock", true));
    expect(client.connection.isOutputHeld).to.equal(true);
    suspend(harness).tick();
    expect(client.isClosed).to.equal(false);
  });

  it("measures the wait on the member's clock, not on the server's", () => {
    const harness = new LearnerHarness();
    openLockHolder(harness);
    const memberClock = { monotonicMs: 5000, wallMs: 0 };
    expect(
      new SuspendedClients(harness.server, memberClock, { lastMs: 5000, syncLimitMs: 10_000 }).nextDueMs,
    ).to.be.closeTo(8333, 1);
  });

  it("continues a lease that needs renewal, and closes the connection if the next role does not renew it", () => {
    const harness = new LearnerHarness();
    const client = openLockHolder(harness);
    harness.clock.monotonicMs += 4000;
    client.send(OpCode.exists, { path: "/lock", watch: false });
    expect(client.takeReceived()).to.deep.equal([]);
    const next = resume(harness, suspend(harness));
    expect([client.isClosed, next.leases.canFlush(client.connection)]).to.deep.equal([false, false]);
    harness.clock.monotonicMs += 5000;
    next.tick();
    expect(client.closeReason).to.equal("session lease was not renewed");
  });

  it("limits the held output of all connections together", () => {
    const harness = new LearnerHarness({ maxOutboundBytes: 250_000 }, true);
    const readers = [1, 2, 3].map(() => harness.openSession());
    harness.commit(0n, 0, createOp("/large", false, new Uint8Array(100_000)));
    const writes = readers.map((client, i) => {
      client.send(OpCode.create, { path: `/n${i}`, data: null, acl, flags: 0 });
      const cxid = harness.lastCxid;
      client.send(OpCode.getData, { path: "/large", watch: false });
      return { clientId: client.sessionId, cxid, op: createOp(`/n${i}`) };
    });
    const clients = suspend(harness);
    for (const { op, ...ids } of writes) {
      const header = { ...ids, zxid: harness.server.lastProcessedZxid + 1n, time: 5n, type: op.type };
      expect(clients.tryApply({ header, op, digest: null })).to.equal(true);
    }
    clients.prepareResume();
    expect(readers.map(({ isClosed }) => isClosed)).to.deep.equal([false, false, true]);
  });
});
