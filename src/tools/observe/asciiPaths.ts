import { OpCode } from "../../../protocol/opcodes.ts";
import { childrenOf } from "../../core/changes/znodeWalk.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { txnPaths, type TxnOp } from "../../core/writes/txnOp.ts";
import { nodeDigest } from "../../core/znode/nodeDigest.ts";
import { statBytes } from "../../core/znode/statLayout.ts";

const beyondAscii = /[^\0-\x7f]/gu;

/**
 * Knows by how much the digest of a tree differs on a JVM whose default charset is ASCII. That is so up to
 * Java 17 if a service has no locale. Apache then sums up `/é` as `/?` (DigestCalculator.calculateDigest).
 */
export class AsciiPaths {
  /** That JVM's digest less the tree's, as unsigned 64 bits. */
  gap = 0n;
  readonly #tree: Tree;
  readonly #gapByPath = new Map<string, bigint>();
  readonly #stat = new Uint8Array(statBytes);

  /** Visits the whole tree, which takes about a second for a million znodes. */
  constructor(tree: Tree) {
    this.#tree = tree;
    const parents = [""];
    for (let parent = parents.pop(); parent !== undefined; parent = parents.pop())
      for (const name of childrenOf(tree, tree.find(parent || "/"))) {
        const path = `${parent}/${name}`;
        this.#look(path);
        const ref = tree.find(path);
        if (ref !== noNode && tree.childCount(ref) > 0) parents.push(path);
      }
  }

  /** The tree has applied a transaction. */
  applied(op: TxnOp): void {
    // A closeSession may list only some of the znodes that it deletes, or none.
    const paths =
      op.type === OpCode.closeSession ? this.#closedPaths(op.record?.paths2Delete ?? null) : txnPaths(op);
    for (const path of paths) {
      this.#look(path);
      this.#look(path.slice(0, path.lastIndexOf("/")));
    }
  }

  /** Returns the listed paths, and the non-ASCII znodes that no longer exist. */
  #closedPaths(listed: readonly (string | null)[] | null): string[] {
    if (listed === null) return [...this.#gapByPath.keys()];
    if (listed.length === 0) return [];
    const deleted = [...this.#gapByPath.keys()].filter((path) => this.#tree.find(path) === noNode);
    return [...listed.filter((path) => path !== null), ...deleted];
  }

  #look(path: string): void {
    const ascii = path.replace(beyondAscii, "?");
    if (ascii === path) return;
    const tree = this.#tree;
    const ref = tree.find(path);
    const before = this.#gapByPath.get(path) ?? 0n;
    let now = 0n;
    if (ref === noNode) this.#gapByPath.delete(path);
    else {
      tree.copyStat(ref, this.#stat);
      const digest = (name: string): bigint => BigInt(nodeDigest(name, tree.data(ref), this.#stat, 0) >>> 0);
      now = digest(ascii) - digest(path);
      this.#gapByPath.set(path, now);
    }
    this.gap = BigInt.asUintN(64, this.gap + now - before);
  }
}
