import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { Role } from "../../../../src/core/server/role.ts";
import { requestThrottleDefaults } from "../../../../src/core/throttle/requestThrottle.ts";
import type { TxnOp } from "../../../../src/core/writes/txnOp.ts";
import { openAcl, type CoreClient } from "../../../support/coreClient.ts";
import { CoreHarness, type HarnessOptions } from "../../../support/coreHarness.ts";
import { leaderRole } from "../../../support/leaderRole.ts";

const data = new Uint8Array(0);
const created = (path: string): TxnOp => ({
  type: OpCode.create,
  record: { path, data, acl: openAcl, ephemeral: false, parentCVersion: 1 },
});

/**
 * Returns a learner with `linearizableReads` enabled, a connected client, and the request types forwarded to
 * the leader since the session was created.
 */
function learning(options: HarnessOptions = {}) {
  const sent: number[] = [];
  const cxids = new Map<number, number>();
  const request = (_id: bigint, cxid: number, type: number): void => {
    sent.push(type);
    cxids.set(type, cxid);
  };
  const role: Role = {
    kind: "learner",
    leader: { request, revalidate: () => undefined },
  };
  const harness = new CoreHarness({ linearizableReads: true, ...options, role });
  let zxid = 0n;
  const commit = (clientId: bigint, cxid: number, op: TxnOp): void => {
    const header = { clientId, cxid, zxid: ++zxid, time: 5n, type: op.type };
    harness.server.learnerWrites?.committed({ header, op, digest: null });
    harness.pump();
  };
  const synced = (): void => {
    harness.server.learnerWrites?.syncs.answered();
    harness.pump();
  };
  const client = harness.accept();
  client.connect();
  commit(client.connection.sessionId, 0, { type: OpCode.createSession, record: { timeOut: 10_000 } });
  client.connected();
  sent.length = 0;
  return { harness, client, sent, cxids, commit, synced };
}

const exists = (client: CoreClient, path = "/a"): number =>
  client.send(OpCode.exists, { path, watch: false });
const answers = (client: CoreClient): number[][] =>
  client.take().flatMap((each) => (each.kind === "reply" ? [[each.xid, each.err]] : []));

describe("ZooKeeperServer: linearizableReads", () => {
  for (const [name, maxRequests] of [
    ["", 0],
    [", behind the request throttle", 100],
  ] as const)
    it(`returns everything on a learner that the leader had committed when the read arrived${name}`, () => {
      const requestThrottle = { ...requestThrottleDefaults, maxRequests };
      const { client, sent, commit, synced } = learning({ requestThrottle });
      const xid = exists(client);
      expect([answers(client), sent]).to.deep.equal([[], [OpCode.sync]]);
      commit(77n, 1, created("/a"));
      synced();
      expect(answers(client)).to.deep.equal([[xid, 0]]);
    });

  it("lets reads that arrive during a sync share the next sync", () => {
    const { client, sent, synced } = learning();
    const [first, ...later] = Array.from({ length: 10 }, () => exists(client, "/"));
    synced();
    expect(answers(client)).to.deep.equal([[first, 0]]);
    synced();
    expect(answers(client)).to.deep.equal(later.map((xid) => [xid, 0]));
    expect(sent).to.deep.equal([OpCode.sync, OpCode.sync]);
  });

  it("sends a read's sync before a later write from the same client", () => {
    const { cxids, client, sent, commit, synced } = learning();
    const reads = [exists(client), exists(client)];
    const write = client.send(OpCode.create, { path: "/a", data, acl: openAcl, flags: 0 });
    expect(sent).to.deep.equal([OpCode.sync, OpCode.sync, OpCode.create]);
    synced();
    synced();
    commit(client.sessionId, cxids.get(OpCode.create) ?? 0, created("/a"));
    expect(answers(client)).to.deep.equal([...reads.map((xid) => [xid, -101]), [write, 0]]);
  });

  it("replies to a ping immediately and drops the reads of a disconnected client", () => {
    const { harness, client, sent, synced } = learning();
    client.send(OpCode.ping, {}, -2);
    expect([answers(client), sent]).to.deep.equal([[[-2, 0]], []]);
    exists(client);
    client.disconnect();
    synced();
    expect(harness.server.outstanding.inProcess).to.equal(0);
  });

  it("holds every tree read on a leader until its read barrier is confirmed", () => {
    const proofs = { asked: 0, proven: 0, ask: () => ++proofs.asked };
    const harness = new CoreHarness({ linearizableReads: true, role: { ...leaderRole(), proofs } });
    const client = harness.session();
    const watched = { path: "/", watch: false };
    const sends = [
      () => client.send(OpCode.exists, watched),
      () => client.send(OpCode.getData, watched),
      () => client.send(OpCode.getChildren, watched),
      () => client.send(OpCode.getChildren2, watched),
      () => client.send(OpCode.getACL, { path: "/" }),
      () => client.send(OpCode.getAllChildrenNumber, { path: "/" }),
      () => client.send(OpCode.getEphemerals, { prefixPath: "/" }),
      () => client.send(OpCode.multiRead, []),
    ];
    for (const send of sends) {
      const xid = send();
      expect(answers(client)).to.deep.equal([]);
      proofs.proven = proofs.asked;
      harness.server.freshReads?.proved();
      harness.pump();
      expect(answers(client)).to.deep.equal([[xid, 0]]);
    }
  });

  it("defers large child lists that exceed the budget to the next event-loop iteration", () => {
    const proofs = { asked: 0, proven: 0, ask: () => ++proofs.asked };
    const harness = new CoreHarness({ linearizableReads: true, role: { ...leaderRole(), proofs } });
    const clients = Array.from({ length: 8 }, () => harness.session());
    for (const letter of "abc") clients[0].create(`/${letter.repeat(100_000)}`);
    for (const client of clients) client.send(OpCode.getChildren, { path: "/", watch: false });
    proofs.proven = proofs.asked;
    harness.server.freshReads?.proved();
    harness.pump();
    expect(clients.flatMap(answers)).to.have.length(4);
    harness.advance(0);
    expect(clients.flatMap(answers)).to.have.length(4);
    expect(clients.filter(({ connection }) => connection.paused)).to.deep.equal([]);
  });

  it("is disabled by default", () => {
    const { client, sent } = learning({ linearizableReads: false });
    const xid = exists(client, "/");
    expect([answers(client), sent]).to.deep.equal([[[xid, 0]], []]);
  });
});
