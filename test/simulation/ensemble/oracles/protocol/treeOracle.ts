import type { Tree } from "../../../../../src/core/tree/tree.ts";
import { statBytes } from "../../../../../src/core/tree/znode/statLayout.ts";
import { noNode } from "../../../../../src/core/tree/nodeRef.ts";
import { isServerOwned } from "../referenceTree.ts";
import { toHex } from "../reporter.ts";
import { findWrongField, type StoredZnode } from "../znodeComparison.ts";
import type { Member } from "./member.ts";

const stat = new Uint8Array(statBytes);

/** Compares one member's tree and sessions with the reference at the member's zxid. */
export class TreeOracle {
  readonly #member: Member;
  /** The server whose tree was last compared in full, and the zxid up to which its changes were compared. */
  #core: object | null = null;
  #checkedZxid = 0n;

  constructor(member: Member) {
    this.#member = member;
  }

  /** Compares the tree that startup has recovered, unless its last transactions are uncommitted. */
  onRecovered(): void {
    const { process, history, hasUnreliableFiles } = this.#member;
    const { data } = process;
    if (data === null || hasUnreliableFiles || data.lastZxid < 0n || !history.isCommitted(data.lastZxid))
      return;
    this.#member.recordCase("recovered trees checked");
    this.#checkAll(data.tree, data.timeouts, data.lastZxid);
  }

  /** Compares everything when a role starts, and afterward the znodes that the step has changed. */
  onStep(): void {
    const { process, history } = this.#member;
    const { core } = process;
    if (core === null || core.role.kind === "readOnly") return;
    const zxid = core.lastProcessedZxid;
    if (core !== this.#core) this.#checkAll(core.tree, core.timeouts, zxid);
    else if (zxid === this.#checkedZxid) return;
    else
      for (const path of history.tree.listChangedPaths(this.#checkedZxid, zxid))
        this.#checkZnode(core.tree, path, zxid);
    this.#core = core;
    this.#checkedZxid = zxid;
  }

  #checkAll(tree: Tree, timeouts: Iterable<readonly [bigint, number]>, zxid: bigint): void {
    const member = this.#member;
    const { history } = member;
    const txnZxid = history.getLastTxnZxid(zxid);
    for (const path of history.tree.listKnownPaths()) this.#checkZnode(tree, path, txnZxid);
    const missingSessions = history.getSessions(txnZxid);
    for (const [id, timeoutMs] of timeouts) {
      if (missingSessions.get(id) !== timeoutMs)
        member.reportDataLoss(`has a wrong session ${toHex(id)} with timeout ${timeoutMs} at ${toHex(zxid)}`);
      missingSessions.delete(id);
    }
    if (missingSessions.size > 0)
      member.reportDataLoss(`lacks ${missingSessions.size} sessions at ${toHex(zxid)}`);
  }

  #checkZnode(tree: Tree, path: string, zxid: bigint): void {
    if (isServerOwned(path)) return;
    const member = this.#member;
    const expected = member.history.tree.get(path, zxid);
    const ref = tree.find(path);
    if (expected === null || ref === noNode) {
      if (expected !== null || ref !== noNode)
        member.reportDataLoss(`${expected === null ? "still has" : "lacks"} ${path} at ${toHex(zxid)}`);
      return;
    }
    const field =
      tree.getChildCount(ref) === expected.numChildren
        ? findWrongField(readNode(tree, ref), tree.getAcl(ref), expected)
        : "numChildren";
    if (field !== null) member.reportDataLoss(`has the wrong ${field} for ${path} at ${toHex(zxid)}`);
  }
}

function readNode(tree: Tree, ref: number): StoredZnode {
  tree.copyStat(ref, stat);
  return { bytes: stat, statOffset: 0, data: tree.getData(ref) };
}
