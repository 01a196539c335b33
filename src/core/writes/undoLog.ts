import type { ACL } from "../../../protocol/records/client.ts";
import { assert } from "../assert.ts";
import { copyStat } from "../znode/statLayout.ts";
import type { PendingNode } from "./pendingNode.ts";
import type { StatCells } from "./statCells.ts";

/** A node's state before a multi. It must be saved because a multi modifies nodes in place. */
interface Saved {
  readonly node: PendingNode;
  readonly isDeleted: boolean;
  readonly childCount: number;
  readonly acl: readonly ACL[];
  readonly dataLength: number;
  readonly content: number;
  readonly digest: number;
  readonly refusesChildren: boolean;
  readonly cell: number;
}

/**
 * Saves the state of nodes with in-flight changes before a multi modifies them. Each node is saved once per
 * multi.
 */
export class UndoLog {
  readonly #cells: StatCells;
  readonly #saved: Saved[] = [];
  #isOpen = false;
  /** Sequence number of the current multi. */
  #number = 0;

  constructor(cells: StatCells) {
    this.#cells = cells;
  }

  /** Begins a multi. */
  open(): void {
    assert(!this.#isOpen, "a multi begins inside another one");
    this.#isOpen = true;
    this.#number++;
  }

  /**
   * Saves a node that is about to change. A node with no in-flight changes is just a copy of the tree's state
   * and does not need to be saved.
   */
  save(node: PendingNode): void {
    if (!this.#isOpen || node.multi === this.#number) return;
    node.multi = this.#number;
    if (node.changeCount === 0) return;
    const { isDeleted, childCount, acl, dataLength, content, digest, refusesChildren } = node;
    const cell = this.#cells.takeCopy(node.stats, node.statAt);
    this.#saved.push({
      node,
      isDeleted,
      childCount,
      acl,
      dataLength,
      content,
      digest,
      refusesChildren,
      cell,
    });
  }

  /** Restores all saved nodes. */
  restore(): void {
    const cells = this.#cells;
    for (const { node, cell, ...state } of this.#saved) {
      Object.assign(node, state);
      copyStat(cells.blockOf(cell), cells.offsetOf(cell), node.stats, node.statAt);
    }
  }

  /** Ends the multi. */
  close(): void {
    assert(this.#isOpen, "a multi ends that has not begun");
    this.#isOpen = false;
    for (const { cell } of this.#saved) this.#cells.give(cell);
    this.#saved.length = 0;
  }
}
