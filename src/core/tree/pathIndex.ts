import { writeText } from "../../../protocol/jute/textCache.ts";
import { allocateBytes } from "../../../protocol/jute/strings.ts";
import { assert } from "../assert.ts";
import { blockEntries, Int32Column, LinkColumn } from "./growingColumns.ts";
import type { NamesAndParents } from "./namesAndParents.ts";
import { noNode, type NodeRef } from "./nodeRef.ts";

/** Sentinel for "no slot" in buckets and links, which otherwise hold slot numbers plus one. */
const none = 0;
const asciiMax = 0x7f;

/**
 * Paths with a length in this range are copied into a byte buffer before hashing. For most of these strings,
 * the bytes are readily available.
 */
const spelledMin = 12;
const spelledMax = 128;
const spelled = allocateBytes(spelledMax * 3);
const spelledView = new DataView(spelled.buffer);

/**
 * Maps paths to slots using linear hashing: once the table is full, it grows by one bucket per added path. A
 * table that doubles in size, such as a Map, pauses the server for more than 0.1 s at a million paths.
 *
 *     bucketOf(hash) -> slot + 1 -> link[slot] = next slot in the bucket + 1 -> …
 *
 * Buckets below `buckets - half` have already been split, and use one more bit of the hash.
 */
export class PathIndex {
  readonly #heads = new Int32Column();
  readonly #links = new LinkColumn();
  readonly #names: NamesAndParents;
  readonly #seed: number;
  /**
   * An odd multiplier. The fixed high and low bits ensure good distribution for any path, and the middle bits
   * depend on the seed.
   */
  readonly #multiplier: number;
  #slots = 0;
  #size = 0;
  /** The largest power of two that does not exceed `buckets`. */
  #half = blockEntries;
  #buckets = blockEntries;

  /** @param seed 32 secret bits that prevent attackers from choosing paths that collide in one bucket. */
  constructor(names: NamesAndParents, seed = 0) {
    this.#names = names;
    this.#seed = seed | 0;
    this.#multiplier = 0x50000195 | (mix(this.#seed) & 0x0ffffc00);
    this.#heads.grow();
  }

  get size(): number {
    return this.#size;
  }

  /** Returns the hash of the first `length` code units of `path`. */
  hashOf(path: string, length: number): number {
    // Reading a code unit from a string is several times slower than reading a byte.
    if (path.length >= spelledMin && path.length <= spelledMax) {
      if (writeText(spelled, spelledView, path, 0) === path.length)
        return this.hashOfBytes(spelled, 0, length);
    }
    const multiplier = this.#multiplier;
    let hash = this.#seed;
    let i = 0;
    for (; i + 1 < length; i += 2) {
      const one = path.charCodeAt(i);
      const two = path.charCodeAt(i + 1);
      // Hash two code units at a time, because each multiplication depends on the previous one. This is safe
      // only for ASCII. A wider second code unit would reach the top bit, where a difference survives
      // multiplication with any seed and could be canceled by the next pair.
      if ((one | two) <= asciiMax) hash = turn(Math.imul(hash ^ (one | (two << 16)), multiplier));
      else hash = turn(Math.imul(turn(Math.imul(hash ^ one, multiplier)) ^ two, multiplier));
    }
    if (i < length) hash = Math.imul(hash ^ path.charCodeAt(i), multiplier);
    return mix(hash);
  }

  /** Like `hashOf`, but for an ASCII path in `bytes`. */
  hashOfBytes(bytes: Uint8Array, start: number, length: number): number {
    const multiplier = this.#multiplier;
    const end = start + length;
    let hash = this.#seed;
    let i = start;
    for (; i + 1 < end; i += 2) hash = turn(Math.imul(hash ^ (bytes[i] | (bytes[i + 1] << 16)), multiplier));
    if (i < end) hash = Math.imul(hash ^ bytes[i], multiplier);
    return mix(hash);
  }

  /** Returns the slot for the first `length` code units of `path`. `hash` is the hash of that prefix. */
  get(path: string, length: number, hash: number): NodeRef {
    for (let at = this.#heads.get(this.#bucketOf(hash)); at !== none; at = this.#links.nextOf(at - 1)) {
      if (this.#links.hashOf(at - 1) === hash && this.#names.isPath(at - 1, path, length)) return at - 1;
    }
    return noNode;
  }

  /** Returns the path hash of an occupied slot. */
  hashAt(slot: NodeRef): number {
    return this.#links.hashOf(slot);
  }

  /**
   * Adds a slot whose path is in `names` but not yet in this index. New slots are numbered sequentially from
   * 0.
   */
  add(slot: NodeRef, hash: number): void {
    while (slot >= this.#slots) this.#growSlots();
    this.#links.setHash(slot, hash);
    this.#push(this.#bucketOf(hash), slot);
    if (++this.#size > this.#buckets) this.#split();
  }

  /** Allocates the buckets for `size` paths up front, while there are still few paths to rehash. */
  expect(size: number): void {
    if (size < this.#buckets * 2) {
      while (this.#buckets < size) this.#split();
      return;
    }
    const found: NodeRef[] = [];
    for (let bucket = 0; bucket < this.#buckets; bucket++) {
      for (let at = this.#heads.get(bucket); at !== none; at = this.#links.nextOf(at - 1)) found.push(at - 1);
      this.#heads.set(bucket, none);
    }
    const blocks = Math.ceil(size / blockEntries);
    for (let block = this.#buckets / blockEntries; block < blocks; block++) this.#heads.grow();
    this.#buckets = blocks * blockEntries;
    while (this.#half * 2 <= this.#buckets) this.#half *= 2;
    for (const slot of found) this.#push(this.#bucketOf(this.#links.hashOf(slot)), slot);
  }

  /** Removes a slot, which must be in the index. */
  delete(slot: NodeRef): void {
    assert(this.#size > 0, "a path is removed from an empty index");
    const bucket = this.#bucketOf(this.#links.hashOf(slot));
    let last = none;
    let at = this.#heads.get(bucket);
    while (at !== slot + 1) {
      last = at;
      at = this.#links.nextOf(at - 1);
    }
    if (last === none) this.#heads.set(bucket, this.#links.nextOf(slot));
    else this.#links.link(last - 1, this.#links.nextOf(slot));
    this.#size--;
  }

  clear(): void {
    for (const column of [this.#heads, this.#links]) column.clear();
    this.#slots = 0;
    this.#size = 0;
    this.#half = this.#buckets = blockEntries;
    this.#heads.grow();
  }

  #growSlots(): void {
    this.#links.grow();
    this.#slots += blockEntries;
  }

  #push(bucket: number, slot: NodeRef): void {
    this.#links.link(slot, this.#heads.get(bucket));
    this.#heads.set(bucket, slot + 1);
  }

  #bucketOf(hash: number): number {
    const bucket = hash & (this.#half * 2 - 1);
    return bucket < this.#buckets ? bucket : bucket - this.#half;
  }

  /** Adds one bucket by splitting an existing bucket and redistributing its entries. */
  #split(): void {
    if (this.#buckets === this.#half * 2) this.#half *= 2;
    if (this.#buckets % blockEntries === 0) this.#heads.grow();
    const bucket = this.#buckets - this.#half;
    this.#buckets++;
    let at = this.#heads.get(bucket);
    this.#heads.set(bucket, none);
    while (at !== none) {
      const next = this.#links.nextOf(at - 1);
      this.#push(this.#bucketOf(this.#links.hashOf(at - 1)), at - 1);
      at = next;
    }
  }
}

/**
 * Rotates the bits. Multiplication propagates differences only toward the high bits, so the rotation moves
 * them down to where the next multiplication can spread them.
 */
function turn(hash: number): number {
  return (hash << 15) | (hash >>> 17);
}

/**
 * Mixes the high bits, where the multiplications have accumulated all differences, into the low bits that
 * select a bucket.
 */
function mix(sum: number): number {
  const hash = Math.imul(sum ^ (sum >>> 15), 0x2c1b3c6d);
  return hash ^ (hash >>> 13);
}
