import type { StoredNode } from "../storage/storedNode.ts";
import { isUncounted } from "../znode/nodeDigest.ts";
import { noNode, type NodeRef } from "./nodeRef.ts";
import type { NodeTable } from "./nodeTable.ts";
import type { TreeDigest } from "./treeDigest.ts";

const slashByte = 0x2f;

/**
 * Loads znodes from a snapshot into the table. Most znodes follow a sibling, so the previous parent is tried
 * first. Its path is compared as bytes to avoid allocating a string.
 */
export class TreeLoad {
  readonly #nodes: NodeTable;
  readonly #digest: TreeDigest;
  #parent: NodeRef = noNode;
  /** Whether the children of `#parent` are excluded from the tree digest. */
  #isUncounted = false;

  constructor(nodes: NodeTable, digest: TreeDigest) {
    this.#nodes = nodes;
    this.#digest = digest;
  }

  clear(): void {
    this.#parent = noNode;
  }

  /** Adds a znode. Returns noNode if its parent is missing. */
  add(node: StoredNode, isLate: boolean): NodeRef {
    const { bytes, pathAt, pathLength } = node;
    let nameAt = pathAt + pathLength;
    while (nameAt > pathAt && bytes[nameAt - 1] !== slashByte) nameAt--;
    const isRoot = pathLength === 0;
    if (!isRoot && !this.#findParent(node, nameAt - 1)) return noNode;
    const slot = this.#nodes.load(node, isRoot ? noNode : this.#parent, nameAt);
    this.#digest.loaded(slot, node, isRoot || !this.#isUncounted, isLate);
    return slot;
  }

  /** Finds the parent, whose path ends at `slashAt`. */
  #findParent(node: StoredNode, slashAt: number): boolean {
    if (slashAt < node.pathAt) return false;
    const { names } = this.#nodes;
    const before = this.#parent;
    if (before !== noNode && names.isPathOfBytes(before, node.bytes, node.pathAt, slashAt)) return true;
    const { path } = node;
    this.#parent = this.#nodes.find(path, path.lastIndexOf("/"));
    this.#isUncounted = isUncounted(path);
    return this.#parent !== noNode;
  }
}
