import type { JuteWriter } from "../../../protocol/jute/writer.ts";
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
interface CachedChildList {
  /**
   * Called after a child is added or before a child is deleted. Returns the part of the cached list that is
   * still valid, if any. `hash` is the hash of the child's name.
   */
  invalidate(children: ChildSet, hash: number): CachedChildList | null;
}

/**
 * Buckets per chunk. A chunk holds several hundred names, so serializing it costs about as much as a typical
 * request.
 */
const bucketsPerChunk = 1024;

interface ChildListChunk {
  readonly bytes: Uint8Array;
  readonly totalNameLength: number;
}

/**
 * The serialized child list of a znode with a very large number of children. The list is split into chunks by
 * hash bucket, so adding or deleting a child invalidates only one chunk. The other chunks are copied into the
 * next reply, which is much faster than serializing them again.
 *
 *     buckets   0 … 1023   1024 … 2047                          2048 … 3071 …
 *     chunks    names      null: changed since the last reply   names …
 */
class ChunkedChildList implements CachedChildList {
  #chunks: (ChildListChunk | null)[] = [];
  #capacity = 0;
  /** Size of the entire list in bytes when it was last written. */
  byteLength = 0;

  invalidate(_children: ChildSet, hash: number): CachedChildList {
    // If the table has doubled, `write` detects the new capacity and rebuilds all chunks.
    this.#chunks[Math.floor((hash & (this.#capacity - 1)) / bucketsPerChunk)] = null;
    return this;
  }

  write(children: ChildSet, names: PathStore, writer: JuteWriter): number {
    if (children.capacity !== this.#capacity) {
      this.#capacity = children.capacity;
      this.#chunks = Array.from({ length: Math.ceil(this.#capacity / bucketsPerChunk) }, () => null);
    }
    const start = writer.length;
    writer.reserve(this.byteLength + 1024);
    writer.writeVectorCount(children.size);
    let totalNameLength = 0;
    for (let i = 0; i < this.#chunks.length; i++) {
      const chunk = this.#chunks[i];
      if (chunk !== null) writer.writeBytes(chunk.bytes);
      totalNameLength += chunk?.totalNameLength ?? this.#buildChunk(i, children, names, writer);
    }
    this.byteLength = writer.length - start;
    return totalNameLength;
  }

  #buildChunk(index: number, children: ChildSet, names: PathStore, writer: JuteWriter): number {
    const start = writer.length;
    let totalNameLength = 0;
    const firstBucket = index * bucketsPerChunk;
    children.forEachInBuckets(firstBucket, firstBucket + bucketsPerChunk, (child) => {
      names.writeName(child, writer);
      totalNameLength += names.getNameLength(child);
    });
    this.#chunks[index] = { bytes: new Uint8Array(writer.view(start)), totalNameLength };
    return totalNameLength;
  }
}

/** Cache limits: the number of lists, the size of one list, and the total size of all lists. */
const maxFlatLists = 128;
const maxFlatListBytes = 1024 * 1024;
const maxFlatCacheBytes = 8 * 1024 * 1024;
/** Lists with at least this many children are cached in chunks. */
export const minChunkedChildren = 4096;
/** Maximum total size of all chunked lists. */
const maxChunkedCacheBytes = 64 * 1024 * 1024;

/** A list cached as a single buffer. It is invalidated when a child is added or deleted. */
class FlatChildList implements CachedChildList {
  readonly bytes: Uint8Array;
  /** Total length of all names, in UTF-16 code units. */
  readonly totalNameLength: number;

  constructor(bytes: Uint8Array, totalNameLength: number) {
    this.bytes = bytes;
    this.totalNameLength = totalNameLength;
  }

  invalidate(): null {
    return null;
  }
}

/**
 * Marks a child list that has been requested once. A list is not cached on its first request, because most
 * lists change before a second request. For long lists, the marker survives changes, because a watching
 * client requests the list again after every change.
 */
const requestedOnceMarker: CachedChildList = {
  invalidate: (children) => (children.size >= minChunkedChildren ? requestedOnceMarker : null),
};

/**
 * Serializes and caches child lists. Clients request a few lists repeatedly, such as those for locks and
 * group membership. A list that is requested twice is cached until a child is added or deleted. Copying a
 * cached list is much faster than serializing the names.
 */
export class ChildListCache {
  readonly #names: PathStore;
  /** Child sets with a `FlatChildList`, oldest first. Includes sets whose list has since been invalidated. */
  readonly #flatListOwners = new Set<ChildSet>();
  /** The chunked lists by child set, ordered from least to most recently requested. */
  readonly #chunkedLists = new Map<ChildSet, ChunkedChildList>();

  constructor(names: PathStore) {
    this.#names = names;
  }

  /** Appends the names as a vector. Returns their total length in UTF-16 code units. */
  write(children: ChildSet, writer: JuteWriter): number {
    const { cachedList } = children;
    if (cachedList instanceof FlatChildList) {
      writer.writeBytes(cachedList.bytes);
      return cachedList.totalNameLength;
    }
    if (cachedList instanceof ChunkedChildList) return this.#writeChunked(children, cachedList, writer);
    if (cachedList !== null && children.size >= minChunkedChildren)
      return this.#writeChunked(children, new ChunkedChildList(), writer);
    const start = writer.length;
    writer.writeVectorCount(children.size);
    let totalNameLength = 0;
    children.forEach((child) => {
      this.#names.writeName(child, writer);
      totalNameLength += this.#names.getNameLength(child);
    });
    if (cachedList === null) children.cachedList = requestedOnceMarker;
    else if (writer.length - start <= maxFlatListBytes)
      this.#cacheFlatList(children, new FlatChildList(new Uint8Array(writer.view(start)), totalNameLength));
    return totalNameLength;
  }

  /** Writes a chunked list, and evicts the least recently requested lists if the size limit is exceeded. */
  #writeChunked(children: ChildSet, chunkedList: ChunkedChildList, writer: JuteWriter): number {
    const totalNameLength = chunkedList.write(children, this.#names, writer);
    children.cachedList = chunkedList;
    this.#chunkedLists.delete(children);
    this.#chunkedLists.set(children, chunkedList);
    let bytes = 0;
    for (const { byteLength } of this.#chunkedLists.values()) bytes += byteLength;
    for (const [owner, { byteLength }] of this.#chunkedLists) {
      if (bytes <= maxChunkedCacheBytes) break;
      bytes -= byteLength;
      owner.cachedList = requestedOnceMarker;
      this.#chunkedLists.delete(owner);
    }
    return totalNameLength;
  }

  #cacheFlatList(children: ChildSet, list: FlatChildList): void {
    const owners = this.#flatListOwners;
    const getCachedBytes = (owner: ChildSet): number =>
      owner.cachedList instanceof FlatChildList ? owner.cachedList.bytes.length : 0;
    owners.delete(children);
    let bytes = list.bytes.length;
    for (const owner of owners) bytes += getCachedBytes(owner);
    for (const owner of owners) {
      if (owners.size < maxFlatLists && bytes <= maxFlatCacheBytes) break;
      bytes -= getCachedBytes(owner);
      if (owner.cachedList instanceof FlatChildList) owner.cachedList = null;
      owners.delete(owner);
    }
    owners.add(children);
    children.cachedList = list;
  }

  clear(): void {
    this.#flatListOwners.clear();
    this.#chunkedLists.clear();
  }
}
