import { assert } from "../assert.ts";
import { javaSpread } from "../java/javaHash.ts";
import { JavaHashTable, noEntry, type HashEntries } from "../java/javaHashTable.ts";
import { LinkColumn } from "./growingColumns.ts";
import type { NamesAndParents } from "./namesAndParents.ts";
import type { NodeRef } from "./nodeRef.ts";

/** Initial capacity of a znode's child set, matching ZooKeeper's `new HashSet<>(8)`. */
const firstCapacity = 8;
const firstSizeMax = firstCapacity * 0.75;

/**
 * Hash chain links for the child sets of all znodes. Each znode is an entry in its parent's set, and stores
 * the hash of its name and the next entry in its bucket. Entries are slot numbers plus one.
 */
export class ChildLinks implements HashEntries {
  readonly #names: NamesAndParents;
  readonly #links = new LinkColumn();

  constructor(names: NamesAndParents) {
    this.#names = names;
  }

  /** Computes and stores the hash that `hashOf` returns. */
  sumUp(entry: number): void {
    this.#links.setHash(entry - 1, javaSpread(this.#names.nameHashOf(entry - 1)));
  }

  keyOf(entry: number): string {
    return this.#names.nameOf(entry - 1);
  }

  hashOf(entry: number): number {
    return this.#links.hashOf(entry - 1);
  }

  nextOf(entry: number): number {
    return this.#links.nextOf(entry - 1);
  }

  link(entry: number, next: number): void {
    this.#links.link(entry - 1, next);
  }

  grow(): void {
    this.#links.grow();
  }

  clear(): void {
    this.#links.clear();
  }
}

/**
 * Maximum number of unordered children. Sorting that many children stalls all clients for half a millisecond.
 */
const unorderedMax = 4096;

/**
 * The children of one znode, in the iteration order of a java.util.HashSet of their names, which is visible
 * through getChildren (spec/client.md#child-order). The order depends on creation order. It is computed
 * lazily on the first request, because most znodes can be created, looked up, and loaded without it. Up to
 * six children are stored in a single linked list, which needs no additional memory.
 *
 *     first -> newest -> … -> oldest      after a request:  first -> list in bucket order, or a table
 */
export class ChildOrder {
  readonly #links: ChildLinks;
  #first = noEntry;
  #size = 0;
  #isOrdered = false;
  #table: JavaHashTable | null = null;
  /** Number of children that have children of their own. Maintained by `NodeTable`. */
  parentCount = 0;
  /**
   * The cached list, owned by `ChildLists` and notified of every change. If set, the children are already in
   * Java order.
   */
  list: ChildList | null = null;

  constructor(links: ChildLinks) {
    this.#links = links;
  }

  get size(): number {
    return this.#size;
  }

  /** Adds a child. Its name must be unique among its siblings. */
  add(slot: NodeRef): void {
    this.#size++;
    if (this.#isOrdered) {
      this.#place(slot + 1);
      if (this.list !== null) this.list = this.list.changed(this, this.#links.hashOf(slot + 1));
      return;
    }
    this.#links.link(slot + 1, this.#first);
    this.#first = slot + 1;
    if (this.#size > unorderedMax) this.#order();
  }

  /** Removes a child, which must be in the set. */
  delete(slot: NodeRef): void {
    assert(this.#size > 0, "a child count falls below 0");
    const entry = slot + 1;
    if (this.list !== null) this.list = this.list.changed(this, this.#links.hashOf(entry));
    // A HashSet resizes when it outgrows its initial table and never shrinks, so the order must be computed
    // before the deletion.
    if (!this.#isOrdered && this.#size > firstSizeMax) this.#order();
    this.#size--;
    if (this.#table !== null) return void this.#table.delete(entry);
    const links = this.#links;
    let last = noEntry;
    let at = this.#first;
    while (at !== entry) {
      last = at;
      at = links.nextOf(at);
    }
    if (last === noEntry) this.#first = links.nextOf(entry);
    else links.link(last, links.nextOf(entry));
  }

  /** Calls `visit` with the slot of each child, in Java order. The set must not change during iteration. */
  forEach(visit: (slot: NodeRef) => void): void {
    if (!this.#isOrdered) this.#order();
    if (this.#table !== null) return this.#table.forEach((entry) => visit(entry - 1));
    for (let at = this.#first; at !== noEntry; at = this.#links.nextOf(at)) visit(at - 1);
  }

  /** Number of buckets, or 0 while the children are stored in a single linked list. */
  get capacity(): number {
    return this.#table?.capacity ?? 0;
  }

  /** Like `forEach`, but visits only the buckets in [from, to). */
  forEachInBuckets(from: number, to: number, visit: (slot: NodeRef) => void): void {
    this.#table?.forEach((entry) => visit(entry - 1), from, to);
  }

  #order(): void {
    const links = this.#links;
    let oldest = noEntry;
    for (let at = this.#first; at !== noEntry;) {
      const next = links.nextOf(at);
      links.link(at, oldest);
      oldest = at;
      at = next;
    }
    this.#isOrdered = true;
    this.#first = noEntry;
    let listed = 0;
    for (let at = oldest; at !== noEntry;) {
      const next = links.nextOf(at);
      this.#place(at, ++listed);
      at = next;
    }
  }

  /**
   * Inserts an entry at its position in Java order. `size` is the number of children including this entry.
   */
  #place(entry: number, size = this.#size): void {
    const links = this.#links;
    links.sumUp(entry);
    if (this.#table !== null) return this.#table.add(entry);
    const bucket = links.hashOf(entry) & (firstCapacity - 1);
    let last = noEntry;
    let next = this.#first;
    while (next !== noEntry && (links.hashOf(next) & (firstCapacity - 1)) <= bucket) {
      last = next;
      next = links.nextOf(next);
    }
    links.link(entry, next);
    if (last === noEntry) this.#first = entry;
    else links.link(last, entry);
    if (size > firstSizeMax) this.#outgrow();
  }

  /** Moves the children into a larger table. The order inside each bucket stays the same. */
  #outgrow(): void {
    const table = new JavaHashTable(this.#links, firstCapacity * 2);
    for (let at = this.#first; at !== noEntry;) {
      const next = this.#links.nextOf(at);
      table.takeOver(at);
      at = next;
    }
    this.#table = table;
    this.#first = noEntry;
  }
}

/** A znode's child names, serialized as in a reply: a jute vector of strings. */
export interface ChildList {
  /**
   * Called after a child is added or before a child is deleted. Returns the part of the cached list that is
   * still valid, if any. `hash` is the hash of the child's name.
   */
  changed(children: ChildOrder, hash: number): ChildList | null;
}
