import { TreeBin, TreeEntry } from "./treeBin.ts";

/**
 * A list with this many entries is converted to a tree when another entry is added, if the table is large
 * enough.
 */
export const treeifyAt = 8;
/** Minimum capacity at which buckets are converted to trees. A smaller table doubles instead. */
const treeifyCapacityMin = 64;
/** A tree is converted back to a list if a resize leaves it with this many entries or fewer. */
const untreeifyAt = 6;
/**
 * A batch ends at the bucket that brings it to `portionEntries` entries, or after `portionBuckets` buckets.
 */
const portionEntries = 512;
const portionBuckets = 16_384;

/** Sentinel values in `#heads` for an empty bucket and for a tree. `noEntry` also terminates a list. */
export const noEntry = 0;
const treeHead = -1;

/** Storage for a table's entries. Entries are numbered from 1, and each belongs to at most one table. */
export interface HashEntries {
  keyOf(entry: number): string;
  /** Returns the spread hash of the entry's key. */
  hashOf(entry: number): number;
  /** Returns the next entry in the same list. */
  nextOf(entry: number): number;
  /** Makes `next` the entry after `entry`. */
  link(entry: number, next: number): void;
}

/**
 * The hash table of java.util.HashMap, which determines each entry's bucket and the iteration order. Entries
 * are numbers rather than objects, and their owner stores their contents.
 *
 *     heads[hash & (capacity - 1)] -> entry -> nextOf(entry) -> …     heads[…] = treeHead -> bins.get(bucket)
 */
export class JavaHashTable {
  readonly #entries: HashEntries;
  #heads: Int32Array;
  #bins: Map<number, TreeBin> | null = null;
  #size = 0;
  /** All buckets before this one are empty. */
  #firstUsed = 0;

  /** @param capacity A power of two. */
  constructor(entries: HashEntries, capacity: number) {
    this.#entries = entries;
    this.#heads = new Int32Array(capacity);
  }

  get size(): number {
    return this.#size;
  }

  /**
   * Returns true if a HashMap with `capacity` buckets, filled in this table's iteration order, would have the
   * same order. The order within a tree bucket may differ.
   */
  isOrderedAs(capacity: number): boolean {
    return this.#heads.length === capacity && (this.#bins === null || this.#bins.size === 0);
  }

  /** Returns the entry with this key, or `noEntry`. `hash` is the spread hash. */
  find(key: string, hash: number): number {
    const bucket = hash & (this.#heads.length - 1);
    const head = this.#heads[bucket];
    if (head === treeHead) return this.#binAt(bucket).find(key, hash)?.entry ?? noEntry;
    const entries = this.#entries;
    let at = head;
    while (at !== noEntry && (entries.hashOf(at) !== hash || entries.keyOf(at) !== key))
      at = entries.nextOf(at);
    return at;
  }

  /** Adds an entry whose key is not in the table yet. */
  add(entry: number): void {
    const bucket = this.#entries.hashOf(entry) & (this.#heads.length - 1);
    if (this.#heads[bucket] === treeHead) this.#binAt(bucket).add(this.#treeEntryOf(entry));
    else if (this.#append(bucket, entry) >= treeifyAt) this.#treeify(bucket);
    if (++this.#size > this.#heads.length * 0.75) this.#double();
  }

  /**
   * Adds an entry from a smaller table that this table replaces. Never converts a bucket to a tree or
   * resizes.
   */
  takeOver(entry: number): void {
    this.#append(this.#entries.hashOf(entry) & (this.#heads.length - 1), entry);
    this.#size++;
  }

  /** Removes an entry. Returns false if it was not present. */
  delete(entry: number): boolean {
    const bucket = this.#entries.hashOf(entry) & (this.#heads.length - 1);
    const found =
      this.#heads[bucket] === treeHead
        ? this.#deleteFromTree(bucket, entry)
        : this.#deleteFromList(bucket, entry);
    if (found) this.#size--;
    return found;
  }

  /** Number of buckets. */
  get capacity(): number {
    return this.#heads.length;
  }

  /**
   * Calls `visit` in Java's order for each entry, or only for those in buckets [from, to). Does not allocate.
   * The table must not be modified during the iteration.
   */
  forEach(visit: (entry: number) => void, from = 0, to = this.#heads.length): void {
    const entries = this.#entries;
    const end = Math.min(to, this.#heads.length);
    for (let bucket = from; bucket < end; bucket++) {
      const head = this.#heads[bucket];
      if (head === treeHead) {
        for (let entry = this.#binAt(bucket).first; entry !== null; entry = entry.next) visit(entry.entry);
      } else {
        for (let at = head; at !== noEntry; at = entries.nextOf(at)) visit(at);
      }
    }
  }

  /**
   * Yields the entries in Java's order, in batches of a few hundred. The table may be modified between
   * batches, which invalidates the entry numbers from earlier batches. Entries that remain in the table are
   * yielded exactly once.
   */
  *portions(): Generator<number[]> {
    const buckets = this.#heads.length;
    let portion: number[] = [];
    const add = (entry: number): void => void portion.push(entry);
    for (let bucket = 0; bucket < buckets; bucket++) {
      // If the table has grown in the meantime, this bucket's entries are spread over buckets at this stride.
      for (let at = bucket; at < this.#heads.length; at += buckets) this.forEach(add, at, at + 1);
      if (portion.length < portionEntries && bucket % portionBuckets !== portionBuckets - 1) continue;
      yield portion;
      portion = [];
    }
    yield portion;
  }

  /**
   * Returns up to the first `countMax` entries in Java's order. If the caller deletes them and calls again,
   * the leading empty buckets are not rescanned.
   */
  first(countMax: number): number[] {
    const found: number[] = [];
    for (let bucket = this.#firstUsed; bucket < this.#heads.length && found.length < countMax; bucket++) {
      const head = this.#heads[bucket];
      if (found.length === 0) this.#firstUsed = bucket;
      if (head === treeHead) {
        for (let entry = this.#binAt(bucket).first; entry !== null; entry = entry.next)
          found.push(entry.entry);
      } else {
        for (let at = head; at !== noEntry; at = this.#entries.nextOf(at)) found.push(at);
      }
    }
    found.length = Math.min(found.length, countMax);
    return found;
  }

  #binAt(bucket: number): TreeBin {
    const bin = this.#bins?.get(bucket);
    if (bin === undefined) throw new Error(`assert: bucket ${bucket} is marked as a tree and has none`);
    return bin;
  }

  #treeEntryOf(entry: number): TreeEntry {
    return new TreeEntry(this.#entries.keyOf(entry), this.#entries.hashOf(entry), entry);
  }

  /** Appends an entry to the bucket's list and returns the list's previous length. */
  #append(bucket: number, entry: number): number {
    const entries = this.#entries;
    if (bucket < this.#firstUsed) this.#firstUsed = bucket;
    let count = 0;
    let last = noEntry;
    for (let at = this.#heads[bucket]; at !== noEntry; at = entries.nextOf(at)) {
      last = at;
      count++;
    }
    entries.link(entry, noEntry);
    if (last === noEntry) this.#heads[bucket] = entry;
    else entries.link(last, entry);
    return count;
  }

  #deleteFromList(bucket: number, entry: number): boolean {
    const entries = this.#entries;
    let last = noEntry;
    let at = this.#heads[bucket];
    while (at !== noEntry && at !== entry) {
      last = at;
      at = entries.nextOf(at);
    }
    if (at === noEntry) return false;
    if (last === noEntry) this.#heads[bucket] = entries.nextOf(entry);
    else entries.link(last, entries.nextOf(entry));
    return true;
  }

  #deleteFromTree(bucket: number, entry: number): boolean {
    const bin = this.#binAt(bucket);
    const found = bin.find(this.#entries.keyOf(entry), this.#entries.hashOf(entry));
    if (found === null || found.entry !== entry) return false;
    if (!bin.remove(found)) {
      const left: number[] = [];
      for (let at = bin.first; at !== null; at = at.next) left.push(at.entry);
      this.#placeList(bucket, left);
    }
    return true;
  }

  /** Converts the bucket to a tree. A small table doubles instead, and `add` may then double it again. */
  #treeify(bucket: number): void {
    if (this.#heads.length < treeifyCapacityMin) {
      this.#double();
      return;
    }
    const all: TreeEntry[] = [];
    for (let at = this.#heads[bucket]; at !== noEntry; at = this.#entries.nextOf(at))
      all.push(this.#treeEntryOf(at));
    this.#placeTree(bucket, TreeBin.of(all));
  }

  #placeTree(bucket: number, bin: TreeBin): void {
    this.#heads[bucket] = treeHead;
    (this.#bins ??= new Map()).set(bucket, bin);
  }

  /** Replaces the bucket's tree with a list of the given entries. */
  #placeList(bucket: number, left: readonly number[]): void {
    this.#bins?.delete(bucket);
    this.#heads[bucket] = noEntry;
    for (const entry of left) this.#append(bucket, entry);
  }

  /**
   * Doubles the table, splitting each bucket on the next bit of the hash. Lists and trees keep their order.
   */
  #double(): void {
    const entries = this.#entries;
    const old = this.#heads;
    const capacity = old.length;
    this.#heads = new Int32Array(capacity * 2);
    for (let bucket = 0; bucket < capacity; bucket++) {
      if (old[bucket] === treeHead) {
        this.#splitTree(bucket, capacity);
        continue;
      }
      let lastLow = noEntry;
      let lastHigh = noEntry;
      for (let at = old[bucket]; at !== noEntry;) {
        const next = entries.nextOf(at);
        if ((entries.hashOf(at) & capacity) === 0) {
          if (lastLow === noEntry) this.#heads[bucket] = at;
          else entries.link(lastLow, at);
          lastLow = at;
        } else {
          if (lastHigh === noEntry) this.#heads[bucket + capacity] = at;
          else entries.link(lastHigh, at);
          lastHigh = at;
        }
        at = next;
      }
      if (lastLow !== noEntry) entries.link(lastLow, noEntry);
      if (lastHigh !== noEntry) entries.link(lastHigh, noEntry);
    }
  }

  #splitTree(bucket: number, capacity: number): void {
    const bin = this.#binAt(bucket);
    const low: TreeEntry[] = [];
    const high: TreeEntry[] = [];
    for (let at = bin.first; at !== null; at = at.next) ((at.hash & capacity) === 0 ? low : high).push(at);
    this.#bins?.delete(bucket);
    this.#placeHalf(bucket, low, high.length === 0 ? bin : null);
    this.#placeHalf(bucket + capacity, high, low.length === 0 ? bin : null);
  }

  /**
   * Puts one half of a split tree into a bucket. If that half has all the entries, `whole` is the original
   * tree, which is moved unchanged.
   */
  #placeHalf(bucket: number, half: readonly TreeEntry[], whole: TreeBin | null): void {
    if (half.length === 0) return;
    if (half.length > untreeifyAt) return this.#placeTree(bucket, whole ?? TreeBin.of(half));
    this.#placeList(
      bucket,
      half.map(({ entry }) => entry),
    );
  }
}
