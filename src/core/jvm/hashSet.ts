import { hashString, javaHashCode, spreadHashCode } from "./hashCode.ts";
import { TreeBin, TreeEntry } from "./treeBin.ts";

const emptyLinks = new Int32Array(0);

/**
 * A hash table that stores its own string keys. Each slot takes about 20 bytes in addition to the string.
 *
 *     keys[entry - 1]      links[2 entry - 2] = hash, links[2 entry - 1] = next entry
 */
class StringTable implements HashEntries {
  readonly #table: JavaHashTable;
  #keys: string[] = [];
  #links = emptyLinks;
  /** Head of the free list, which is chained through the same `next` links as a bucket. */
  #freeListHead = noEntry;

  /** @param capacity A power of two. */
  constructor(capacity: number) {
    this.#table = new JavaHashTable(this, capacity);
  }

  /** Creates a table from distinct strings, preserving their order within each bucket as a resize does. */
  static of(keys: readonly string[], capacity: number): StringTable {
    const table = new StringTable(capacity);
    for (const key of keys) table.#table.transfer(table.#allocateEntry(key, hashString(key)));
    return table;
  }

  get size(): number {
    return this.#table.size;
  }

  /** See `JavaHashTable.hasSameOrderAs`. */
  hasSameOrderAs(capacity: number): boolean {
    return this.#table.hasSameOrderAs(capacity);
  }

  has(key: string): boolean {
    return this.#table.find(key, hashString(key)) !== noEntry;
  }

  /** Adds a string. Returns false if it was already present. */
  add(key: string): boolean {
    const hash = hashString(key);
    if (this.#table.find(key, hash) !== noEntry) return false;
    this.#table.add(this.#allocateEntry(key, hash));
    return true;
  }

  /** Removes a string. Returns false if it was not present. */
  delete(key: string): boolean {
    const entry = this.#table.find(key, hashString(key));
    if (entry === noEntry) return false;
    this.#table.delete(entry);
    if (this.#table.size === 0) {
      // Free the key and link storage. As in Java, the table keeps its bucket count.
      this.#keys = [];
      this.#links = emptyLinks;
      this.#freeListHead = noEntry;
      return true;
    }
    this.#keys[entry - 1] = "";
    this.setNext(entry, this.#freeListHead);
    this.#freeListHead = entry;
    return true;
  }

  /** Calls `visit` for each string in Java's order. The table must not be modified during the iteration. */
  forEach(visit: (key: string) => void): void {
    this.#table.forEach((entry) => visit(this.#keys[entry - 1]));
  }

  /** Returns the first `maxCount` strings in Java's iteration order, or all strings if there are fewer. */
  getFirst(maxCount: number): string[] {
    return this.#table.getFirst(maxCount).map((entry) => this.#keys[entry - 1]);
  }

  /**
   * Yields the strings in Java's order, in batches of a few hundred. The table may be modified between
   * batches.
   */
  *iterateBatches(): Generator<string[]> {
    for (const entries of this.#table.iterateBatches()) yield entries.map((entry) => this.#keys[entry - 1]);
  }

  #allocateEntry(key: string, hash: number): number {
    let entry = this.#freeListHead;
    if (entry === noEntry) {
      entry = this.#keys.push(key);
      if (entry * 2 > this.#links.length) {
        const links = new Int32Array(Math.max(64, this.#links.length * 2));
        links.set(this.#links);
        this.#links = links;
      }
    } else {
      this.#freeListHead = this.getNext(entry);
      this.#keys[entry - 1] = key;
    }
    this.#links[entry * 2 - 2] = hash;
    return entry;
  }

  // ---- HashEntries implementation, used by the table ----

  getKey(entry: number): string {
    return this.#keys[entry - 1];
  }

  getHash(entry: number): number {
    return this.#links[entry * 2 - 2];
  }

  getNext(entry: number): number {
    return this.#links[entry * 2 - 1];
  }

  setNext(entry: number, next: number): void {
    this.#links[entry * 2 - 1] = next;
  }
}

/**
 * Maximum capacity at which the set is stored as a plain array. An array is cheaper than a table for up to 12
 * names.
 */
const maxArrayCapacity = 16;

/**
 * A set of strings with the iteration order of java.util.HashSet. Clients see this order in getEphemerals
 * (spec/client.md#child-order).
 * - Iteration is by bucket, and in insertion order within a bucket. Buckets with many collisions become
 *   trees.
 * - The table doubles when it is more than three quarters full. It never shrinks.
 *
 * Until the first resize, the names are stored in an array in iteration order. An empty set has no array.
 */
export class JavaHashSet {
  #names: string[] | null = null;
  #table: StringTable | null = null;
  readonly #capacity: number;

  /** @param capacity As in `new HashSet<>(capacity)`: rounded up to a power of two. Java's default is 16. */
  constructor(capacity = 8) {
    let roundedCapacity = 1;
    while (roundedCapacity < capacity) roundedCapacity *= 2;
    this.#capacity = roundedCapacity;
    if (roundedCapacity > maxArrayCapacity) this.#table = new StringTable(roundedCapacity);
  }

  get size(): number {
    return this.#table?.size ?? this.#names?.length ?? 0;
  }

  has(name: string): boolean {
    if (this.#table !== null) return this.#table.has(name);
    return this.#names !== null && this.#names.includes(name);
  }

  /** Adds a name. Returns false if it was already present. */
  add(name: string): boolean {
    if (this.#table !== null) return this.#table.add(name);
    const names = this.#names ?? emptyNames;
    if (names.includes(name)) return false;
    const bucket = this.#getBucket(name);
    let index = names.length;
    while (index > 0 && this.#getBucket(names[index - 1]) > bucket) index--;
    // `toSpliced` allocates an exactly sized array. `splice` would reserve 16 spare slots per set, and there
    // can be a million sets.
    const newNames = names.toSpliced(index, 0, name);
    const isBucketFull =
      index >= treeifyThreshold && this.#getBucket(names[index - treeifyThreshold]) === bucket;
    if (isBucketFull || newNames.length > this.#capacity * 0.75) this.#convertToTable(newNames);
    else this.#names = newNames;
    return true;
  }

  /** Removes a name. Returns false if it was not present. */
  delete(name: string): boolean {
    if (this.#table !== null) return this.#table.delete(name);
    const index = this.#names?.indexOf(name) ?? -1;
    if (index < 0) return false;
    this.#names?.splice(index, 1);
    return true;
  }

  /** Calls `visit` for each name in Java's order. The set must not be modified during the iteration. */
  forEach(visit: (name: string) => void): void {
    if (this.#table !== null) this.#table.forEach(visit);
    else if (this.#names !== null) for (const name of this.#names) visit(name);
  }

  /** Returns the first `maxCount` names in Java's iteration order, or all names if there are fewer. */
  getFirst(maxCount: number): string[] {
    return this.#table?.getFirst(maxCount) ?? this.#names?.slice(0, maxCount) ?? [];
  }

  /**
   * Returns the names in Java's order, in batches of a few hundred. The set may be modified between batches.
   */
  iterateBatches(): Iterable<readonly string[]> {
    return this.#table?.iterateBatches() ?? [this.toArray()];
  }

  /** Iterates over a snapshot of the names in Java's order. */
  [Symbol.iterator](): IterableIterator<string> {
    return this.toArray()[Symbol.iterator]();
  }

  /** Returns the names in a new array, in Java's order. */
  toArray(): string[] {
    const names: string[] = [];
    this.forEach((name) => void names.push(name));
    return names;
  }

  /**
   * Returns a copy like HashSet.clone. The copy's capacity is derived from the size, so its order may differ.
   * This matches Java 8 to 18. Later versions use half the capacity for some sizes, such as 3 and 6.
   */
  clone(): JavaHashSet {
    const copy = new JavaHashSet(this.#cloneCapacity);
    this.forEach((name) => void copy.add(name));
    return copy;
  }

  get #cloneCapacity(): number {
    return this.size === 0 ? 16 : Math.trunc(this.size / 0.75 + 1);
  }

  /** Returns the names in the iteration order of `clone()`. Avoids cloning if the order would be the same. */
  toArrayInCloneOrder(): string[] {
    const capacity = 2 ** Math.ceil(Math.log2(this.#cloneCapacity));
    return this.#table?.hasSameOrderAs(capacity) === true ? this.toArray() : this.clone().toArray();
  }

  #getBucket(name: string): number {
    return spreadHashCode(javaHashCode(name)) & (this.#capacity - 1);
  }

  /** Moves the names to a table with twice the capacity, preserving the order within each bucket. */
  #convertToTable(names: readonly string[]): void {
    this.#table = StringTable.of(names, this.#capacity * 2);
    this.#names = null;
  }
}

const emptyNames: readonly string[] = [];

/** A bucket's list is converted to a tree when it grows beyond this length, if the table is large enough. */
export const treeifyThreshold = 8;
/** Minimum capacity at which buckets are converted to trees. A smaller table doubles instead. */
const minTreeifyCapacity = 64;
/** A tree is converted back to a list if a resize leaves it with this many entries or fewer. */
const untreeifyThreshold = 6;
/** A batch ends at the first bucket boundary after `entriesPerBatch` entries or `bucketsPerBatch` buckets. */
const entriesPerBatch = 512;
const bucketsPerBatch = 16_384;

/**
 * Sentinel values in `#bucketHeads`: `noEntry` marks an empty bucket or the end of a list, and
 * `treeBinMarker` marks a tree.
 */
export const noEntry = 0;
const treeBinMarker = -1;

/** Storage for a table's entries. Entries are numbered from 1, and each belongs to at most one table. */
export interface HashEntries {
  getKey(entry: number): string;
  /** Returns the spread hash of the entry's key. */
  getHash(entry: number): number;
  /** Returns the next entry in the same list. */
  getNext(entry: number): number;
  /** Makes `next` the entry after `entry`. */
  setNext(entry: number, next: number): void;
}

/**
 * The hash table of java.util.HashMap, which determines each entry's bucket and the iteration order. Entries
 * are numbers rather than objects, and their owner stores their contents.
 *
 *     heads[hash & (capacity - 1)] -> entry -> getNext(entry) -> …     heads[…] = treeBinMarker ->
 *     bins.get(bucket)
 */
export class JavaHashTable {
  readonly #entries: HashEntries;
  #bucketHeads: Int32Array;
  #treeBins: Map<number, TreeBin> | null = null;
  #size = 0;
  /** Index of the first bucket that may be nonempty. */
  #firstUsedBucket = 0;

  /** @param capacity A power of two. */
  constructor(entries: HashEntries, capacity: number) {
    this.#entries = entries;
    this.#bucketHeads = new Int32Array(capacity);
  }

  get size(): number {
    return this.#size;
  }

  /**
   * Returns true if a HashMap with `capacity` buckets, filled in this table's iteration order, would have the
   * same order. Returns false if any bucket is a tree, because the order within a tree may differ.
   */
  hasSameOrderAs(capacity: number): boolean {
    return this.#bucketHeads.length === capacity && (this.#treeBins === null || this.#treeBins.size === 0);
  }

  /** Returns the entry with this key, or `noEntry`. `hash` is the spread hash. */
  find(key: string, hash: number): number {
    const bucket = hash & (this.#bucketHeads.length - 1);
    const head = this.#bucketHeads[bucket];
    if (head === treeBinMarker) return this.#getTreeBin(bucket).find(key, hash)?.entry ?? noEntry;
    const entries = this.#entries;
    let current = head;
    while (current !== noEntry && (entries.getHash(current) !== hash || entries.getKey(current) !== key))
      current = entries.getNext(current);
    return current;
  }

  /** Adds an entry whose key is not in the table yet. */
  add(entry: number): void {
    const bucket = this.#entries.getHash(entry) & (this.#bucketHeads.length - 1);
    if (this.#bucketHeads[bucket] === treeBinMarker)
      this.#getTreeBin(bucket).add(this.#createTreeEntry(entry));
    else if (this.#append(bucket, entry) >= treeifyThreshold) this.#treeify(bucket);
    if (++this.#size > this.#bucketHeads.length * 0.75) this.#resize();
  }

  /**
   * Moves an entry from the previous, smaller table. Unlike `add`, this never treeifies a bucket or resizes.
   */
  transfer(entry: number): void {
    this.#append(this.#entries.getHash(entry) & (this.#bucketHeads.length - 1), entry);
    this.#size++;
  }

  /** Removes an entry. Returns false if it was not present. */
  delete(entry: number): boolean {
    const bucket = this.#entries.getHash(entry) & (this.#bucketHeads.length - 1);
    const isDeleted =
      this.#bucketHeads[bucket] === treeBinMarker
        ? this.#deleteFromTree(bucket, entry)
        : this.#deleteFromList(bucket, entry);
    if (isDeleted) this.#size--;
    return isDeleted;
  }

  /** Number of buckets. */
  get capacity(): number {
    return this.#bucketHeads.length;
  }

  /**
   * Calls `visit` in Java's order for each entry, or only for those in buckets [from, to). Does not allocate.
   * The table must not be modified during the iteration.
   */
  forEach(visit: (entry: number) => void, from = 0, to = this.#bucketHeads.length): void {
    const entries = this.#entries;
    const end = Math.min(to, this.#bucketHeads.length);
    for (let bucket = from; bucket < end; bucket++) {
      const head = this.#bucketHeads[bucket];
      if (head === treeBinMarker) {
        for (let entry = this.#getTreeBin(bucket).first; entry !== null; entry = entry.next)
          visit(entry.entry);
      } else {
        for (let current = head; current !== noEntry; current = entries.getNext(current)) visit(current);
      }
    }
  }

  /**
   * Yields the entries in Java's order, in batches of a few hundred. The table may be modified between
   * batches, which invalidates the entry numbers from earlier batches. Entries that remain in the table are
   * yielded exactly once.
   */
  *iterateBatches(): Generator<number[]> {
    const bucketCount = this.#bucketHeads.length;
    let batch: number[] = [];
    const add = (entry: number): void => void batch.push(entry);
    for (let bucket = 0; bucket < bucketCount; bucket++) {
      // If the table has grown since the iteration began, this bucket's entries are now spread over indexes
      // `bucket`, `bucket + bucketCount`, and so on.
      for (let index = bucket; index < this.#bucketHeads.length; index += bucketCount)
        this.forEach(add, index, index + 1);
      if (batch.length < entriesPerBatch && bucket % bucketsPerBatch !== bucketsPerBatch - 1) continue;
      yield batch;
      batch = [];
    }
    yield batch;
  }

  /**
   * Returns the first `maxCount` entries in Java's iteration order, or all entries if there are fewer. If the
   * caller deletes them and calls again, the leading empty buckets are not rescanned.
   */
  getFirst(maxCount: number): number[] {
    const result: number[] = [];
    for (
      let bucket = this.#firstUsedBucket;
      bucket < this.#bucketHeads.length && result.length < maxCount;
      bucket++
    ) {
      const head = this.#bucketHeads[bucket];
      if (result.length === 0) this.#firstUsedBucket = bucket;
      if (head === treeBinMarker) {
        for (let entry = this.#getTreeBin(bucket).first; entry !== null; entry = entry.next)
          result.push(entry.entry);
      } else {
        for (let current = head; current !== noEntry; current = this.#entries.getNext(current))
          result.push(current);
      }
    }
    result.length = Math.min(result.length, maxCount);
    return result;
  }

  #getTreeBin(bucket: number): TreeBin {
    const bin = this.#treeBins?.get(bucket);
    if (bin === undefined)
      throw new Error(`assert: bucket ${bucket} is marked as a tree but has no tree bin`);
    return bin;
  }

  #createTreeEntry(entry: number): TreeEntry {
    return new TreeEntry(this.#entries.getKey(entry), this.#entries.getHash(entry), entry);
  }

  /** Appends an entry to the bucket's list and returns the list's previous length. */
  #append(bucket: number, entry: number): number {
    const entries = this.#entries;
    if (bucket < this.#firstUsedBucket) this.#firstUsedBucket = bucket;
    let count = 0;
    let tail = noEntry;
    for (let current = this.#bucketHeads[bucket]; current !== noEntry; current = entries.getNext(current)) {
      tail = current;
      count++;
    }
    entries.setNext(entry, noEntry);
    if (tail === noEntry) this.#bucketHeads[bucket] = entry;
    else entries.setNext(tail, entry);
    return count;
  }

  #deleteFromList(bucket: number, entry: number): boolean {
    const entries = this.#entries;
    let previous = noEntry;
    let current = this.#bucketHeads[bucket];
    while (current !== noEntry && current !== entry) {
      previous = current;
      current = entries.getNext(current);
    }
    if (current === noEntry) return false;
    if (previous === noEntry) this.#bucketHeads[bucket] = entries.getNext(entry);
    else entries.setNext(previous, entries.getNext(entry));
    return true;
  }

  #deleteFromTree(bucket: number, entry: number): boolean {
    const bin = this.#getTreeBin(bucket);
    const treeEntry = bin.find(this.#entries.getKey(entry), this.#entries.getHash(entry));
    if (treeEntry === null || treeEntry.entry !== entry) return false;
    if (!bin.remove(treeEntry)) {
      const remainingEntries: number[] = [];
      for (let current = bin.first; current !== null; current = current.next)
        remainingEntries.push(current.entry);
      this.#setList(bucket, remainingEntries);
    }
    return true;
  }

  /**
   * Converts the bucket to a tree. If the capacity is below `minTreeifyCapacity`, doubles the table instead.
   * `add` may then double the table again.
   */
  #treeify(bucket: number): void {
    if (this.#bucketHeads.length < minTreeifyCapacity) {
      this.#resize();
      return;
    }
    const treeEntries: TreeEntry[] = [];
    for (
      let current = this.#bucketHeads[bucket];
      current !== noEntry;
      current = this.#entries.getNext(current)
    )
      treeEntries.push(this.#createTreeEntry(current));
    this.#setTree(bucket, TreeBin.of(treeEntries));
  }

  #setTree(bucket: number, bin: TreeBin): void {
    this.#bucketHeads[bucket] = treeBinMarker;
    (this.#treeBins ??= new Map()).set(bucket, bin);
  }

  /** Replaces the bucket's tree with a list of the given entries. */
  #setList(bucket: number, listEntries: readonly number[]): void {
    this.#treeBins?.delete(bucket);
    this.#bucketHeads[bucket] = noEntry;
    for (const entry of listEntries) this.#append(bucket, entry);
  }

  /**
   * Doubles the table, splitting each bucket on the next bit of the hash. Lists and trees keep their order.
   */
  #resize(): void {
    const entries = this.#entries;
    const oldBucketHeads = this.#bucketHeads;
    const oldCapacity = oldBucketHeads.length;
    this.#bucketHeads = new Int32Array(oldCapacity * 2);
    for (let bucket = 0; bucket < oldCapacity; bucket++) {
      if (oldBucketHeads[bucket] === treeBinMarker) {
        this.#splitTree(bucket, oldCapacity);
        continue;
      }
      let lowTail = noEntry;
      let highTail = noEntry;
      for (let current = oldBucketHeads[bucket]; current !== noEntry;) {
        const next = entries.getNext(current);
        if ((entries.getHash(current) & oldCapacity) === 0) {
          if (lowTail === noEntry) this.#bucketHeads[bucket] = current;
          else entries.setNext(lowTail, current);
          lowTail = current;
        } else {
          if (highTail === noEntry) this.#bucketHeads[bucket + oldCapacity] = current;
          else entries.setNext(highTail, current);
          highTail = current;
        }
        current = next;
      }
      if (lowTail !== noEntry) entries.setNext(lowTail, noEntry);
      if (highTail !== noEntry) entries.setNext(highTail, noEntry);
    }
  }

  #splitTree(bucket: number, oldCapacity: number): void {
    const bin = this.#getTreeBin(bucket);
    const lowEntries: TreeEntry[] = [];
    const high: TreeEntry[] = [];
    for (let current = bin.first; current !== null; current = current.next)
      ((current.hash & oldCapacity) === 0 ? lowEntries : high).push(current);
    this.#treeBins?.delete(bucket);
    this.#setSplitHalf(bucket, lowEntries, high.length === 0 ? bin : null);
    this.#setSplitHalf(bucket + oldCapacity, high, lowEntries.length === 0 ? bin : null);
  }

  /**
   * Stores one half of a split tree in a bucket. If this half has all the entries, `originalBin` is the
   * original tree, which can be reused unchanged.
   */
  #setSplitHalf(bucket: number, half: readonly TreeEntry[], originalBin: TreeBin | null): void {
    if (half.length === 0) return;
    if (half.length > untreeifyThreshold) return this.#setTree(bucket, originalBin ?? TreeBin.of(half));
    this.#setList(
      bucket,
      half.map(({ entry }) => entry),
    );
  }
}
