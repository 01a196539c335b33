import { longCell, longHalves, lowerHalf, upperHalf } from "../../../protocol/longs.ts";
import type { WordMemory } from "../../../protocol/bytes.ts";
import { assert } from "../assert.ts";

/**
 * Size of a znode's persisted stat. The layout is the same as in snapshots: big-endian, in StatPersisted
 * field order. The tree stores stats in this format so that snapshots, digests and replies can copy bytes
 * without constructing 64-bit values.
 */
export const statBytes = 60;

export const StatOffset = {
  czxid: 0,
  mzxid: 8,
  ctime: 16,
  mtime: 24,
  version: 32,
  cversion: 36,
  aversion: 40,
  ephemeralOwner: 44,
  pzxid: 52,
} as const;

/** Number of bytes from the start of one stat in a block to the start of the next. */
export const statStride = 64;

/** Contiguous storage for multiple stats. */
export class StatBlock implements WordMemory {
  readonly bytes: Uint8Array;
  /**
   * A view of the same memory as 32-bit words in native byte order, used to copy stats four bytes at a time.
   */
  readonly words: Int32Array;
  readonly #view: DataView;

  constructor(statCount: number) {
    this.bytes = new Uint8Array(statCount * statStride);
    this.words = new Int32Array(this.bytes.buffer);
    this.#view = new DataView(this.bytes.buffer);
  }

  /** Returns the 32-bit field at this offset. */
  int(at: number): number {
    return this.#view.getInt32(at);
  }

  setInt(at: number, value: number): void {
    this.#view.setInt32(at, value);
  }

  /** Returns the 64-bit field at this offset. */
  long(at: number): bigint {
    longHalves[upperHalf] = this.#view.getInt32(at);
    longHalves[lowerHalf] = this.#view.getInt32(at + 4);
    return longCell[0];
  }

  setLong(at: number, value: bigint): void {
    longCell[0] = value;
    this.#setHalves(at);
  }

  /** Sets two fields to the same value. */
  setLongs(first: number, second: number, value: bigint): void {
    longCell[0] = value;
    this.#setHalves(first);
    this.#setHalves(second);
  }

  #setHalves(at: number): void {
    this.#view.setInt32(at, longHalves[upperHalf]);
    this.#view.setInt32(at + 4, longHalves[lowerHalf]);
  }
}

/** Copies one stat. Both offsets are in bytes and must be multiples of four. */
export function copyStat(from: StatBlock, fromAt: number, to: StatBlock, toAt: number): void {
  assert(((fromAt | toAt) & 3) === 0, "a stat does not begin at a whole word");
  const source = from.words;
  const target = to.words;
  const read = fromAt >> 2;
  const write = toAt >> 2;
  for (let i = 0; i < statBytes >> 2; i++) target[write + i] = source[read + i];
}

/**
 * Size of a Stat on the wire. The wire format inserts two fields that are not stored (dataLength and
 * numChildren) before pzxid, which comes last.
 */
export const wireStatBytes = statBytes + 8;

/**
 * Writes a Stat in wire format to `target` at offset `to`. The copy is unrolled because a loop over the
 * fields takes twice as long.
 */
export function putWireStat(
  stats: StatBlock,
  at: number,
  dataLength: number,
  childCount: number,
  target: DataView,
  to: number,
): void {
  target.setInt32(to, stats.int(at));
  target.setInt32(to + 4, stats.int(at + 4));
  target.setInt32(to + 8, stats.int(at + 8));
  target.setInt32(to + 12, stats.int(at + 12));
  target.setInt32(to + 16, stats.int(at + 16));
  target.setInt32(to + 20, stats.int(at + 20));
  target.setInt32(to + 24, stats.int(at + 24));
  target.setInt32(to + 28, stats.int(at + 28));
  target.setInt32(to + 32, stats.int(at + StatOffset.version));
  // The stored cversion counts only child creations. Clients see the total of creations and deletions.
  target.setInt32(to + 36, (stats.int(at + StatOffset.cversion) * 2 - childCount) | 0);
  target.setInt32(to + 40, stats.int(at + StatOffset.aversion));
  target.setInt32(to + 44, stats.int(at + StatOffset.ephemeralOwner));
  target.setInt32(to + 48, stats.int(at + StatOffset.ephemeralOwner + 4));
  target.setInt32(to + 52, dataLength);
  target.setInt32(to + 56, childCount);
  target.setInt32(to + 60, stats.int(at + StatOffset.pzxid));
  target.setInt32(to + 64, stats.int(at + StatOffset.pzxid + 4));
}

export function readInt32(bytes: Uint8Array, at: number): number {
  return (bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3];
}

export function readInt64(bytes: Uint8Array, at: number): bigint {
  longHalves[upperHalf] = readInt32(bytes, at);
  longHalves[lowerHalf] = readInt32(bytes, at + 4);
  return longCell[0];
}

/** Writes the stat of a new node: czxid = mzxid = pzxid, ctime = mtime, versions 0 (DataTree.createStat). */
export function writeNewStat(
  stats: StatBlock,
  at: number,
  zxid: bigint,
  time: bigint,
  ephemeralOwner: bigint,
): void {
  stats.setLongs(at + StatOffset.czxid, at + StatOffset.mzxid, zxid);
  stats.setLongs(at + StatOffset.ctime, at + StatOffset.mtime, time);
  stats.setLong(at + StatOffset.pzxid, zxid);
  stats.setInt(at + StatOffset.version, 0);
  stats.setInt(at + StatOffset.cversion, 0);
  stats.setInt(at + StatOffset.aversion, 0);
  stats.setLong(at + StatOffset.ephemeralOwner, ephemeralOwner);
}
