import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { Role } from "../../../../src/core/requests/serverRole.ts";
import type { TxnOp } from "../../../../src/core/requests/writes/txnOp.ts";
import { openAcl, type CoreClient } from "../../../harness/coreClient.ts";
import { CoreHarness, type HarnessOptions } from "../../../harness/coreHarness.ts";
import { defaultRequestThrottleOptions } from "../../../harness/defaultOptions.ts";
import { createLeaderRole } from "../../../harness/leaderRole.ts";

const data = new Uint8Array(0);
const createOp = (path: string): TxnOp => ({
  type: OpCode.create,
  record: { path, data, acl: openAcl, ephemeral: false, parentCVersion: 1 },
});

/**
 * Creates a learner with `linearizableReads` enabled and connects a client. `forwardedTypes` collects the
 * opcodes forwarded to the leader from then on.
 */
function createLearner(options: HarnessOptions = {}) {
  const forwardedTypes: number[] = [];
  const cxidByType = new Map<number, number>();
  const forwardRequest = (_id: bigint, cxid: number, type: number): void => {
    forwardedTypes.push(type);
    cxidByType.set(type, cxid);
  };
  const role: Role = {
    kind: "learner",
    leader: { forwardRequest, revalidate: () => undefined },
  };
  const harness = new CoreHarness({ linearizableReads: true, ...options, role });
  let zxid = 0n;
  const commit = (clientId: bigint, cxid: number, op: TxnOp): void => {
    const header = { clientId, cxid, zxid: ++zxid, time: 5n, type: op.type };
    harness.server.asLearner.writes.onCommit({ header, op, digest: null });
    harness.pump();
  };
  const completeSync = (): void => {
    harness.server.asLearner.writes.syncs.onResponse();
    harness.pump();
  };
  const client = harness.accept();
  client.connect();
  commit(client.connection.sessionId, 0, { type: OpCode.createSession, record: { timeOut: 10_000 } });
  client.getConnectResponse();
  forwardedTypes.length = 0;
  return { harness, client, forwardedTypes, cxids: cxidByType, commit, completeSync };
}

const sendExists = (client: CoreClient, path = "/a"): number =>
  client.send(OpCode.exists, { path, watch: false });
const takeReplies = (client: CoreClient): number[][] =>
  client.takeReceived().flatMap((message) => (message.kind === "reply" ? [[message.xid, message.err]] : []));

describe("ZooKeeperServer with linearizableReads", () => {
  for (const [titleSuffix, maxRequests] of [
    ["", 0],
    [" (request throttle enabled)", 100],
  ] as const)
    it(`syncs with the leader before serving a read on a learner${titleSuffix}`, () => {
      const requestThrottle = { ...defaultRequestThrottleOptions, maxRequests };
      const { client, forwardedTypes, commit, completeSync } = createLearner({ requestThrottle });
      const xid = sendExists(client);
      expect([takeReplies(client), forwardedTypes]).to.deep.equal([[], [OpCode.sync]]);
      commit(77n, 1, createOp("/a"));
      completeSync();
      expect(takeReplies(client)).to.deep.equal([[xid, 0]]);
    });

  it("batches reads that arrive during a sync into the next sync", () => {
    const { client, forwardedTypes, completeSync } = createLearner();
    const [firstXid, ...laterXids] = Array.from({ length: 10 }, () => sendExists(client, "/"));
    completeSync();
    expect(takeReplies(client)).to.deep.equal([[firstXid, 0]]);
    completeSync();
    expect(takeReplies(client)).to.deep.equal(laterXids.map((xid) => [xid, 0]));
    expect(forwardedTypes).to.deep.equal([OpCode.sync, OpCode.sync]);
  });

  it("forwards a read's sync to the leader ahead of the same client's next write", () => {
    const { cxids: cxidByType, client, forwardedTypes, commit, completeSync } = createLearner();
    const readXids = [sendExists(client), sendExists(client)];
    const writeXid = client.send(OpCode.create, { path: "/a", data, acl: openAcl, flags: 0 });
    expect(forwardedTypes).to.deep.equal([OpCode.sync, OpCode.sync, OpCode.create]);
    completeSync();
    completeSync();
    commit(client.sessionId, cxidByType.get(OpCode.create) ?? 0, createOp("/a"));
    expect(takeReplies(client)).to.deep.equal([...readXids.map((xid) => [xid, -101]), [writeXid, 0]]);
  });

  it("replies to a ping without syncing with the leader", () => {
    const { harness, client, forwardedTypes, completeSync } = createLearner();
    client.send(OpCode.ping, {}, -2);
    expect([takeReplies(client), forwardedTypes]).to.deep.equal([[[-2, 0]], []]);
    sendExists(client);
    client.disconnect();
    completeSync();
    expect(harness.server.outstanding.inProcess).to.equal(0);
  });

  it("holds reads on a leader until the read barrier completes", () => {
    const readBarrier = { requested: 0, completedTicket: 0, requestTicket: () => ++readBarrier.requested };
    const harness = new CoreHarness({
      linearizableReads: true,
      role: { ...createLeaderRole(), readBarrier },
    });
    const client = harness.createSession();
    const readRequest = { path: "/", watch: false };
    const readOperations = [
      () => client.send(OpCode.exists, readRequest),
      () => client.send(OpCode.getData, readRequest),
      () => client.send(OpCode.getChildren, readRequest),
      () => client.send(OpCode.getChildren2, readRequest),
      () => client.send(OpCode.getACL, { path: "/" }),
      () => client.send(OpCode.getAllChildrenNumber, { path: "/" }),
      () => client.send(OpCode.getEphemerals, { prefixPath: "/" }),
      () => client.send(OpCode.multiRead, []),
    ];
    for (const sendRead of readOperations) {
      const xid = sendRead();
      expect(takeReplies(client)).to.deep.equal([]);
      readBarrier.completedTicket = readBarrier.requested;
      harness.server.asLeader.linearizableReads.onBarrierComplete();
      harness.pump();
      expect(takeReplies(client)).to.deep.equal([[xid, 0]]);
    }
  });

  it("spreads large getChildren replies over several event-loop iterations", () => {
    const readBarrier = { requested: 0, completedTicket: 0, requestTicket: () => ++readBarrier.requested };
    const harness = new CoreHarness({
      linearizableReads: true,
      role: { ...createLeaderRole(), readBarrier },
    });
    const clients = Array.from({ length: 8 }, () => harness.createSession());
    for (const letter of "abc") clients[0].create(`/${letter.repeat(100_000)}`);
    for (const client of clients) client.send(OpCode.getChildren, { path: "/", watch: false });
    readBarrier.completedTicket = readBarrier.requested;
    harness.server.asLeader.linearizableReads.onBarrierComplete();
    harness.pump();
    expect(clients.flatMap(takeReplies)).to.have.length(4);
    harness.advance(0);
    expect(clients.flatMap(takeReplies)).to.have.length(4);
    expect(clients.filter(({ connection }) => connection.paused)).to.deep.equal([]);
  });

  it("serves reads without a sync if linearizableReads is false", () => {
    const { client, forwardedTypes } = createLearner({ linearizableReads: false });
    const xid = sendExists(client, "/");
    expect([takeReplies(client), forwardedTypes]).to.deep.equal([[[xid, 0]], []]);
  });
});
