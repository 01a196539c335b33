import { writeCachedString } from "../../../protocol/jute/stringCache.ts";
import { allocateBytes } from "../../../protocol/jute/strings.ts";
import { assert } from "../../util/assert.ts";
import { minLargeTableSize } from "../../util/largeCollections.ts";
import { entriesPerBlock, Int32Column, LinkColumn } from "./columns.ts";
import { noNode, type NodeRef, type PathLookup } from "./nodeRef.ts";
import type { PathStore } from "./pathStore.ts";

/** Sentinel for "no slot" in buckets and links, which otherwise hold slot numbers plus one. */
const noSlot = 0;
const maxAsciiCode = 0x7f;

/**
 * Paths with a length in this range are hashed from their encoded bytes, which are usually already in the
 * string cache.
 */
const minByteHashLength = 12;
const maxByteHashLength = 128;
const scratchBytes = allocateBytes(maxByteHashLength * 3);
const scratchView = new DataView(scratchBytes.buffer);

/**
 * Maps paths to slots using linear hashing: once the table is full, it grows by one bucket per added path. A
 * table that doubles in size, such as a Map, pauses the server for more than 0.1 s at a million paths.
 *
 *     getBucket(hash) -> slot + 1 -> link[slot] = next slot in the bucket + 1 -> …
 *
 * Buckets below `bucketCount - baseBucketCount` have already been split, and use one more bit of the hash.
 */
export class PathIndex {
  readonly #bucketHeads = new Int32Column();
  readonly #links = new LinkColumn();
  readonly #names: PathStore;
  readonly #seed: number;
  /**
   * An odd multiplier. The fixed high and low bits ensure good distribution for any path, and the middle bits
   * depend on the seed.
   */
  readonly #multiplier: number;
  #slotCapacity = 0;
  #size = 0;
  /** The largest power of two that does not exceed the bucket count. */
  #baseBucketCount = entriesPerBlock;
  #bucketCount = entriesPerBlock;

  /** @param seed 32 secret bits that prevent attackers from choosing paths that collide in one bucket. */
  constructor(names: PathStore, seed = 0) {
    this.#names = names;
    this.#seed = seed | 0;
    this.#multiplier = 0x50000195 | (mixHash(this.#seed) & 0x0ffffc00);
    this.#bucketHeads.grow();
  }

  get size(): number {
    return this.#size;
  }

  /** Returns the hash of the first `length` code units of `path`. */
  hashPath(path: string, length: number): number {
    // Reading a code unit from a string is several times slower than reading a byte.
    if (path.length >= minByteHashLength && path.length <= maxByteHashLength) {
      if (writeCachedString(scratchBytes, scratchView, path, 0) === path.length)
        return this.hashBytes(scratchBytes, 0, length);
    }
    const multiplier = this.#multiplier;
    let hash = this.#seed;
    let i = 0;
    for (; i + 1 < length; i += 2) {
      const firstCodeUnit = path.charCodeAt(i);
      const second = path.charCodeAt(i + 1);
      // Hash two code units per multiplication, because each multiplication depends on the previous result.
      // This is safe only for ASCII. A larger second code unit could flip the top bit, which an attacker
      // could cancel with the next pair to force a collision for any seed.
      if ((firstCodeUnit | second) <= maxAsciiCode)
        hash = rotateHash(Math.imul(hash ^ (firstCodeUnit | (second << 16)), multiplier));
      else
        hash = rotateHash(
          Math.imul(rotateHash(Math.imul(hash ^ firstCodeUnit, multiplier)) ^ second, multiplier),
        );
    }
    if (i < length) hash = Math.imul(hash ^ path.charCodeAt(i), multiplier);
    return mixHash(hash);
  }

  /** Like `hashPath`, but for an ASCII path in `bytes`. */
  hashBytes(bytes: Uint8Array, start: number, length: number): number {
    const multiplier = this.#multiplier;
    const end = start + length;
    let hash = this.#seed;
    let i = start;
    for (; i + 1 < end; i += 2)
      hash = rotateHash(Math.imul(hash ^ (bytes[i] | (bytes[i + 1] << 16)), multiplier));
    if (i < end) hash = Math.imul(hash ^ bytes[i], multiplier);
    return mixHash(hash);
  }

  /** Returns the slot for the first `length` code units of `path`. `hash` is the hash of that prefix. */
  get(path: string, length: number, hash: number): NodeRef {
    for (
      let entry = this.#bucketHeads.get(this.#getBucket(hash));
      entry !== noSlot;
      entry = this.#links.getNext(entry - 1)
    ) {
      if (this.#links.getHash(entry - 1) === hash && this.#names.matchesPath(entry - 1, path, length))
        return entry - 1;
    }
    return noNode;
  }

  /** Returns the path hash of an occupied slot. */
  getHash(slot: NodeRef): number {
    return this.#links.getHash(slot);
  }

  /**
   * Adds a slot whose path is in `names` but not yet in this index. New slots are numbered sequentially from
   * 0.
   */
  add(slot: NodeRef, hash: number): void {
    while (slot >= this.#slotCapacity) this.#growSlots();
    this.#links.setHash(slot, hash);
    this.#addToBucket(this.#getBucket(hash), slot);
    if (++this.#size > this.#bucketCount) this.#splitBucket();
  }

  /**
   * Preallocates the buckets for `size` paths. Call this while the index is small, because it rehashes all
   * paths.
   */
  reserve(size: number): void {
    if (size < this.#bucketCount * 2) {
      while (this.#bucketCount < size) this.#splitBucket();
      return;
    }
    const slots: NodeRef[] = [];
    for (let bucket = 0; bucket < this.#bucketCount; bucket++) {
      for (
        let entry = this.#bucketHeads.get(bucket);
        entry !== noSlot;
        entry = this.#links.getNext(entry - 1)
      )
        slots.push(entry - 1);
      this.#bucketHeads.set(bucket, noSlot);
    }
    const blockCount = Math.ceil(size / entriesPerBlock);
    for (let block = this.#bucketCount / entriesPerBlock; block < blockCount; block++)
      this.#bucketHeads.grow();
    this.#bucketCount = blockCount * entriesPerBlock;
    while (this.#baseBucketCount * 2 <= this.#bucketCount) this.#baseBucketCount *= 2;
    for (const slot of slots) this.#addToBucket(this.#getBucket(this.#links.getHash(slot)), slot);
  }

  /** Removes a slot, which must be in the index. */
  delete(slot: NodeRef): void {
    assert(this.#size > 0, "cannot remove a path from an empty index");
    const bucket = this.#getBucket(this.#links.getHash(slot));
    let previous = noSlot;
    let entry = this.#bucketHeads.get(bucket);
    while (entry !== slot + 1) {
      previous = entry;
      entry = this.#links.getNext(entry - 1);
    }
    if (previous === noSlot) this.#bucketHeads.set(bucket, this.#links.getNext(slot));
    else this.#links.setNext(previous - 1, this.#links.getNext(slot));
    this.#size--;
  }

  clear(): void {
    for (const column of [this.#bucketHeads, this.#links]) column.clear();
    this.#slotCapacity = 0;
    this.#size = 0;
    this.#baseBucketCount = this.#bucketCount = entriesPerBlock;
    this.#bucketHeads.grow();
  }

  #growSlots(): void {
    this.#links.grow();
    this.#slotCapacity += entriesPerBlock;
  }

  #addToBucket(bucket: number, slot: NodeRef): void {
    this.#links.setNext(slot, this.#bucketHeads.get(bucket));
    this.#bucketHeads.set(bucket, slot + 1);
  }

  #getBucket(hash: number): number {
    const bucket = hash & (this.#baseBucketCount * 2 - 1);
    return bucket < this.#bucketCount ? bucket : bucket - this.#baseBucketCount;
  }

  /** Adds one bucket by splitting an existing bucket and redistributing its entries. */
  #splitBucket(): void {
    if (this.#bucketCount === this.#baseBucketCount * 2) this.#baseBucketCount *= 2;
    if (this.#bucketCount % entriesPerBlock === 0) this.#bucketHeads.grow();
    const bucket = this.#bucketCount - this.#baseBucketCount;
    this.#bucketCount++;
    let entry = this.#bucketHeads.get(bucket);
    this.#bucketHeads.set(bucket, noSlot);
    while (entry !== noSlot) {
      const next = this.#links.getNext(entry - 1);
      this.#addToBucket(this.#getBucket(this.#links.getHash(entry - 1)), entry - 1);
      entry = next;
    }
  }
}

/**
 * Rotates the bits. Multiplication propagates differences only toward the high bits, so the rotation moves
 * them down to where the next multiplication can spread them.
 */
function rotateHash(hash: number): number {
  return (hash << 15) | (hash >>> 17);
}

/** Finalizes a hash by mixing the well-distributed high bits into the low bits, which select the bucket. */
function mixHash(value: number): number {
  const hash = Math.imul(value ^ (value >>> 15), 0x2c1b3c6d);
  return hash ^ (hash >>> 13);
}

/**
 * Size of the table that records the hashes of paths seen once. A path is cached if it is looked up again
 * while its hash is still in the table.
 */
const seenHashTableSize = 4096;
/**
 * Maximum number of cached paths. With uniform access to a larger working set, most paths are evicted before
 * they are reused, and lookups are a third slower than without the cache.
 */
const maxCachedPaths = 4096;
/**
 * Maximum length of a cached path, in UTF-16 code units. This bounds memory use, because clients choose the
 * paths.
 */
const maxCachedPathLength = 256;

/**
 * Caches the lookups of frequently used paths. Clients use the same few paths repeatedly, and each write
 * looks up its path three times. Hashing accounts for 25% of the cost of a small write, compared with 2% for
 * a cache lookup. A path is cached on its second use, so a bulk create does not flush the cache.
 */
export class PathCache {
  readonly #byPath = new Map<string, PathLookup | undefined>();
  readonly #pathBySlot = new Map<NodeRef, string | undefined>();
  #pathCount = 0;
  /** Hashes of paths that were looked up once. */
  readonly #seenHashes = new Int32Array(seenHashTableSize);

  get(path: string): PathLookup | undefined {
    return this.#byPath.get(path);
  }

  /** Returns whether the path has been looked up before, in which case the caller should cache it. */
  shouldCache(path: string, hash: number): boolean {
    const index = hash & (seenHashTableSize - 1);
    if (this.#seenHashes[index] === hash) return path.length <= maxCachedPathLength;
    this.#seenHashes[index] = hash;
    return false;
  }

  add(path: string, lookup: PathLookup): void {
    const keyCount = Math.max(this.#byPath.size, this.#pathBySlot.size);
    if (this.#pathCount === maxCachedPaths || keyCount === 2 * maxCachedPaths) this.clear();
    if (this.#pathBySlot.get(lookup.slot) === undefined) this.#pathCount++;
    this.#byPath.set(path, lookup);
    this.#pathBySlot.set(lookup.slot, path);
  }

  /** Evicts the cached path of a slot that is about to be freed or reassigned. */
  evict(slot: NodeRef): void {
    const path = this.#pathBySlot.get(slot);
    if (path === undefined) return;
    this.#pathCount--;
    if (this.#byPath.size < minLargeTableSize) {
      this.#pathBySlot.delete(slot);
      this.#byPath.delete(path);
      return;
    }
    // Keep the keys, because a large Map slows down when a key is repeatedly deleted and added. The
    // collections in largeCollections.ts would add a second lookup to every request.
    this.#pathBySlot.set(slot, undefined);
    this.#byPath.set(path, undefined);
  }

  clear(): void {
    this.#byPath.clear();
    this.#pathBySlot.clear();
    this.#pathCount = 0;
  }
}
