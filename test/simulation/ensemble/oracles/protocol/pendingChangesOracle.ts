import { OpCode } from "../../../../../protocol/opcodes.ts";
import { LoggedTxn, type TxnOp } from "../../../../../protocol/records/txnCodec.ts";
import type { PendingNode } from "../../../../../src/core/requests/writes/outstandingChanges.ts";
import type { ZooKeeperServer } from "../../../../../src/core/requests/zooKeeperServer.ts";
import { StatOffset } from "../../../../../src/core/tree/znode/statLayout.ts";
import {
  createZnode,
  getParentPath,
  isServerOwned,
  type ReferenceTree,
  type Znode,
} from "../referenceTree.ts";
import { toHex } from "../reporter.ts";
import { decodeOps, writeOpCodes, type WriteRequest } from "../writeOracle.ts";
import { isRequestedAcl } from "../znodeComparison.ts";
import type { Member } from "./member.ts";

/** The znodes and sessions that a request could have changed, even if it failed. */
interface Footprint {
  readonly zxid: bigint;
  readonly paths: ReadonlySet<string>;
  readonly sessionIds: ReadonlySet<bigint>;
}

const ownerKinds = { persistent: "void", ephemeral: "normal", container: "container", ttl: "ttl" } as const;

/**
 * Compares the view that one leader validates writes against with its initial tree plus its proposals. A
 * wrong view lasts only until the next commits, so another request rarely reveals it.
 */
export class PendingChangesOracle {
  readonly #member: Member;
  readonly #server: ZooKeeperServer;
  /** The tree after all proposals of this leader. */
  readonly #tree: ReferenceTree;
  /** The footprints of the uncommitted proposals, oldest first. */
  readonly #footprints: Footprint[] = [];

  constructor(member: Member, server: ZooKeeperServer) {
    const { history } = member;
    this.#member = member;
    this.#server = server;
    this.#tree = history.tree.copy(history.getLastTxnZxid(server.lastProcessedZxid));
  }

  /** Call when the leader has prepared a request, whether or not the request has failed. */
  onProposed(data: Uint8Array, request: WriteRequest): void {
    const { header, op } = LoggedTxn.decode(data);
    const { zxid, clientId } = header;
    const txnOps = op.type === OpCode.multi ? op.record : [op];
    const hasFailed = txnOps.some(({ type }) => type === OpCode.error);
    const requestOps = hasFailed && writeOpCodes.has(request.type) ? (decodeOps(request) ?? []) : [];
    const namedPaths = op.type === OpCode.closeSession ? this.#tree.getEphemerals(clientId) : [];
    // Only the transaction has the name of a sequential znode, and only the request has a rejected path.
    for (const { record } of [...txnOps, ...requestOps])
      if (record !== null && "path" in record && record.path !== null) namedPaths.push(record.path);
    // Most writes only update a znode, which involves neither its parent nor a session.
    const isUpdate = request.type === OpCode.setData || request.type === OpCode.setACL;
    const sessionIds = new Set(isUpdate ? [] : [clientId]);
    const paths = new Set(namedPaths);
    for (const path of isUpdate ? [] : namedPaths) {
      const znode = this.#tree.get(path);
      if (znode?.kind === "ephemeral") sessionIds.add(znode.owner);
      paths.add(getParentPath(path));
    }
    if (!hasFailed) for (const txnOp of txnOps) applyOp(this.#tree, txnOp, clientId, zxid);
    const footprint = { zxid, paths, sessionIds };
    this.#footprints.push(footprint);
    this.#check(footprint, "preparing");
    if (op.type === OpCode.closeSession) this.#checkClosing(clientId);
  }

  /** Checks that the step's commits have left the later proposals in the view, and nothing else. */
  onStep(): void {
    const footprints = this.#footprints;
    const { lastProcessedZxid, prep } = this.#server;
    if (footprints.length === 0 || footprints[0].zxid > lastProcessedZxid) return;
    const pendingIndex = footprints.findIndex(({ zxid }) => zxid > lastProcessedZxid);
    const committed = footprints.splice(0, pendingIndex === -1 ? footprints.length : pendingIndex);
    if (footprints.length > 0) for (const footprint of committed) this.#check(footprint, "committing");
    // Without pending changes, the view is the tree, which `TreeOracle` checks.
    else if (prep.changes.size > 0)
      this.#member.report(`has ${prep.changes.size} pending changes, but no outstanding proposal`);
  }

  #check({ zxid, paths, sessionIds }: Footprint, action: string): void {
    const { changes } = this.#server.prep;
    const report = (problem: string): void =>
      this.#member.reportDataLoss(`has a wrong pending view after ${action} ${toHex(zxid)}: ${problem}`);
    for (const path of paths) {
      if (isServerOwned(path)) continue;
      const field = this.#findWrongField(changes.find(path), this.#tree.get(path));
      if (field !== null) report(`the ${field} of ${path}`);
    }
    for (const sessionId of sessionIds) {
      const actual = changes.getEphemerals(sessionId).sort();
      const expected = this.#tree.getEphemerals(sessionId).sort();
      if (actual.length !== expected.length || expected.some((path, i) => path !== actual[i]))
        report(`session ${toHex(sessionId)} owns [${actual.join()}] instead of [${expected.join()}]`);
    }
  }

  #findWrongField(node: PendingNode | null, expected: Znode | null): string | null {
    if (node === null || expected === null) return node === expected ? null : "existence";
    const getLong = (offset: number): bigint => node.stats.getLong(node.statOffset + offset);
    if (node.childCount !== expected.numChildren) return "child count";
    if (node.dataLength !== (expected.data?.length ?? 0)) return "data length";
    if (node.getInt(StatOffset.version) !== expected.version) return "version";
    if (node.getInt(StatOffset.cversion) !== expected.createdChildren) return "cversion";
    if (node.getInt(StatOffset.aversion) !== expected.aversion) return "aversion";
    if (getLong(StatOffset.czxid) !== expected.czxid) return "czxid";
    if (getLong(StatOffset.mzxid) !== expected.mzxid) return "mzxid";
    if (getLong(StatOffset.pzxid) !== expected.pzxid) return "pzxid";
    if (node.getOwnerKind(this.#server.prep.settings) !== ownerKinds[expected.kind]) return "kind";
    // A createContainer request can have an ephemeral mode.
    if (node.isEphemeralCreate && expected.kind === "persistent") return "create mode";
    if (expected.kind === "ephemeral" && getLong(StatOffset.ephemeralOwner) !== expected.owner)
      return "owner";
    return isRequestedAcl(node.acl, expected.acl) ? null : "ACL";
  }

  /** The leader would accept further writes and resumes of a session that is not marked as closing. */
  #checkClosing(sessionId: bigint): void {
    const { sessions, timeouts } = this.#server;
    if (timeouts.has(sessionId) && sessions.get(sessionId)?.closing === false)
      this.#member.report(`proposed the close of session ${toHex(sessionId)}, but treats it as live`);
  }
}

function applyOp(tree: ReferenceTree, op: TxnOp, sessionId: bigint, zxid: bigint): void {
  switch (op.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL: {
      const { path, data, acl } = op.record;
      const kind = getCreatedKind(op);
      const owner = kind === "ephemeral" ? sessionId : 0n;
      return tree.create(path ?? "", zxid, createZnode(kind, data, acl ?? [], owner, zxid));
    }
    case OpCode.delete:
    case OpCode.deleteContainer:
      return tree.delete(op.record.path ?? "", zxid);
    case OpCode.setData:
      return tree.setData(op.record.path ?? "", zxid, op.record.data);
    case OpCode.setACL:
      return tree.setAcl(op.record.path ?? "", zxid, op.record.acl ?? []);
    case OpCode.closeSession:
      for (const path of tree.getEphemerals(sessionId)) tree.delete(path, zxid);
      return;
    default:
  }
}

function getCreatedKind({ type, record }: TxnOp): Znode["kind"] {
  if (type === OpCode.createContainer) return "container";
  if (type === OpCode.createTTL) return "ttl";
  return record !== null && "ephemeral" in record && record.ephemeral ? "ephemeral" : "persistent";
}
