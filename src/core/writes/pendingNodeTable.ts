import { assert } from "../assert.ts";
import type { PendingNode } from "./pendingNode.ts";

const bucketsMin = 1024;

/**
 * A hash table of znodes with in-flight changes. It uses the same hashes as `NodeTable`, so a path is hashed
 * only once for both lookups. Buckets are intrusive linked lists.
 */
export class PendingNodeTable {
  /** The number of buckets is a power of two. */
  #buckets: (PendingNode | null)[] = emptyBuckets(bucketsMin);
  #size = 0;

  /** Returns the node for the first `length` code units of `path`. */
  get(path: string, length: number, hash: number): PendingNode | null {
    let at = this.#buckets[hash & (this.#buckets.length - 1)];
    while (at !== null && !(at.hash === hash && isPath(at.path, path, length))) at = at.nextInBucket;
    return at;
  }

  /** Adds a node. Its path must not already be in the table. */
  add(node: PendingNode): void {
    const bucket = node.hash & (this.#buckets.length - 1);
    node.nextInBucket = this.#buckets[bucket];
    this.#buckets[bucket] = node;
    if (++this.#size > this.#buckets.length) this.#double();
  }

  /** Removes a node, which must be in the table. */
  delete(node: PendingNode): void {
    assert(this.#size > 0, "a pending znode is removed that was never added");
    const bucket = node.hash & (this.#buckets.length - 1);
    let before: PendingNode | null = null;
    let at = this.#buckets[bucket];
    while (at !== null && at !== node) {
      before = at;
      at = at.nextInBucket;
    }
    if (before === null) this.#buckets[bucket] = node.nextInBucket;
    else before.nextInBucket = node.nextInBucket;
    node.nextInBucket = null;
    this.#size--;
  }

  #double(): void {
    const old = this.#buckets;
    this.#buckets = emptyBuckets(old.length * 2);
    for (const first of old) {
      for (let at = first; at !== null;) {
        const next = at.nextInBucket;
        const bucket = at.hash & (this.#buckets.length - 1);
        at.nextInBucket = this.#buckets[bucket];
        this.#buckets[bucket] = at;
        at = next;
      }
    }
  }
}

function emptyBuckets(count: number): null[] {
  return Array.from({ length: count }, () => null);
}

function isPath(known: string, path: string, length: number): boolean {
  if (length === path.length) return known === path;
  return known.length === length && path.startsWith(known);
}
