import { assert } from "../../util/assert.ts";
import { spreadHashCode } from "../jvm/hashCode.ts";
import { JavaHashTable, noEntry, type HashEntries } from "../jvm/hashSet.ts";
import { LinkColumn } from "./columns.ts";
import type { NodeRef } from "./nodeRef.ts";
import type { PathStore } from "./pathStore.ts";

/** Initial capacity of a znode's child set, matching ZooKeeper's `new HashSet<>(8)`. */
const initialCapacity = 8;
const initialResizeThreshold = initialCapacity * 0.75;

/**
 * Hash chain links for the child sets of all znodes. Each znode is an entry in its parent's set, and stores
 * the hash of its name and the next entry in its bucket. Entries are slot numbers plus one.
 */
export class ChildLinks implements HashEntries {
  readonly #names: PathStore;
  readonly #links = new LinkColumn();

  constructor(names: PathStore) {
    this.#names = names;
  }

  /** Computes and stores the hash that `getHash` returns. */
  computeHash(entry: number): void {
    this.#links.setHash(entry - 1, spreadHashCode(this.#names.getNameHash(entry - 1)));
  }

  getKey(entry: number): string {
    return this.#names.getName(entry - 1);
  }

  getHash(entry: number): number {
    return this.#links.getHash(entry - 1);
  }

  getNext(entry: number): number {
    return this.#links.getNext(entry - 1);
  }

  setNext(entry: number, next: number): void {
    this.#links.setNext(entry - 1, next);
  }

  grow(): void {
    this.#links.grow();
  }

  clear(): void {
    this.#links.clear();
  }
}

/**
 * Maximum number of children for which sorting is deferred. Sorting this many blocks the event loop for about
 * 0.5 ms.
 */
const maxUnorderedChildren = 4096;

/**
 * The children of one znode, in the iteration order of a java.util.HashSet of their names, which is visible
 * through getChildren (spec/client.md#child-order). The order depends on creation order. It is computed
 * lazily on the first request, because most znodes can be created, looked up, and loaded without it. Up to
 * six children are stored in a single linked list, which needs no additional memory.
 *
 *     first -> newest -> … -> oldest      after a request:  first -> list in bucket order, or a table
 */
export class ChildSet {
  readonly #links: ChildLinks;
  #head = noEntry;
  #size = 0;
  #isOrdered = false;
  #table: JavaHashTable | null = null;
  /** Number of children that have children of their own. Maintained by `NodeTable`. */
  nonLeafCount = 0;
  /**
   * The serialized child list, cached by `ChildListCache` and invalidated whenever a child is added or
   * deleted. Only set after the children have been sorted into Java order.
   */
  cachedList: CachedChildList | null = null;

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
      this.#insert(slot + 1);
      if (this.cachedList !== null)
        this.cachedList = this.cachedList.invalidate(this, this.#links.getHash(slot + 1));
      return;
    }
    this.#links.setNext(slot + 1, this.#head);
    this.#head = slot + 1;
    if (this.#size > maxUnorderedChildren) this.#sort();
  }

  /** Removes a child, which must be in the set. */
  delete(slot: NodeRef): void {
    assert(this.#size > 0, "child count underflow");
    const entry = slot + 1;
    if (this.cachedList !== null)
      this.cachedList = this.cachedList.invalidate(this, this.#links.getHash(entry));
    // Sort before deleting, because the order depends on the peak size: a HashSet's table grows but never
    // shrinks.
    if (!this.#isOrdered && this.#size > initialResizeThreshold) this.#sort();
    this.#size--;
    if (this.#table !== null) return void this.#table.delete(entry);
    const links = this.#links;
    let previous = noEntry;
    let current = this.#head;
    while (current !== entry) {
      previous = current;
      current = links.getNext(current);
    }
    if (previous === noEntry) this.#head = links.getNext(entry);
    else links.setNext(previous, links.getNext(entry));
  }

  /**
   * Calls `callback` with the slot of each child, in Java order. The set must not change during iteration.
   */
  forEach(callback: (slot: NodeRef) => void): void {
    if (!this.#isOrdered) this.#sort();
    if (this.#table !== null) return this.#table.forEach((entry) => callback(entry - 1));
    for (let current = this.#head; current !== noEntry; current = this.#links.getNext(current))
      callback(current - 1);
  }

  /** Number of buckets, or 0 while the children are stored in a single linked list. */
  get capacity(): number {
    return this.#table?.capacity ?? 0;
  }

  /** Like `forEach`, but visits only the buckets in [from, to). */
  forEachInBuckets(from: number, to: number, callback: (slot: NodeRef) => void): void {
    this.#table?.forEach((entry) => callback(entry - 1), from, to);
  }

  #sort(): void {
    const links = this.#links;
    let reversedHead = noEntry;
    for (let current = this.#head; current !== noEntry;) {
      const next = links.getNext(current);
      links.setNext(current, reversedHead);
      reversedHead = current;
      current = next;
    }
    this.#isOrdered = true;
    this.#head = noEntry;
    let count = 0;
    for (let current = reversedHead; current !== noEntry;) {
      const next = links.getNext(current);
      this.#insert(current, ++count);
      current = next;
    }
  }

  /**
   * Inserts an entry at its position in Java order. `size` is the number of children including this entry.
   */
  #insert(entry: number, size = this.#size): void {
    const links = this.#links;
    links.computeHash(entry);
    if (this.#table !== null) return this.#table.add(entry);
    const bucket = links.getHash(entry) & (initialCapacity - 1);
    let previous = noEntry;
    let next = this.#head;
    while (next !== noEntry && (links.getHash(next) & (initialCapacity - 1)) <= bucket) {
      previous = next;
      next = links.getNext(next);
    }
    links.setNext(entry, next);
    if (previous === noEntry) this.#head = entry;
    else links.setNext(previous, entry);
    if (size > initialResizeThreshold) this.#convertToTable();
  }

  /** Moves the children into a larger table. The order inside each bucket stays the same. */
  #convertToTable(): void {
    const table = new JavaHashTable(this.#links, initialCapacity * 2);
    for (let current = this.#head; current !== noEntry;) {
      const next = this.#links.getNext(current);
      table.transfer(current);
      current = next;
    }
    this.#table = table;
    this.#head = noEntry;
  }
}

/** A znode's cached child names, serialized as in a reply: a jute vector of strings. */
export interface CachedChildList {
  /**
   * Called after a child is added or before a child is deleted. Returns the part of the cached list that is
   * still valid, if any. `hash` is the hash of the child's name.
   */
  invalidate(children: ChildSet, hash: number): CachedChildList | null;
}
