import type { WordBuffer } from "../../../../protocol/copyBytes.ts";
import {
  longScratch,
  longScratchWords,
  lowWordIndex,
  highWordIndex,
  isLittleEndian,
} from "../../../../protocol/zxidAndHex.ts";
import { assert } from "../../../util/assert.ts";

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
export class StatBlock implements WordBuffer {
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
  getInt(offset: number): number {
    return this.#view.getInt32(offset);
  }

  setInt(offset: number, value: number): void {
    this.#view.setInt32(offset, value);
  }

  /** Returns the 64-bit field at this offset. */
  getLong(offset: number): bigint {
    longScratchWords[highWordIndex] = this.#view.getInt32(offset);
    longScratchWords[lowWordIndex] = this.#view.getInt32(offset + 4);
    return longScratch[0];
  }

  setLong(offset: number, value: bigint): void {
    longScratch[0] = value;
    this.#writeScratchLong(offset);
  }

  /** Sets the 64-bit fields at both offsets to `value`. */
  setLongs(firstOffset: number, secondOffset: number, value: bigint): void {
    longScratch[0] = value;
    this.#writeScratchLong(firstOffset);
    this.#writeScratchLong(secondOffset);
  }

  #writeScratchLong(offset: number): void {
    this.#view.setInt32(offset, longScratchWords[highWordIndex]);
    this.#view.setInt32(offset + 4, longScratchWords[lowWordIndex]);
  }
}

/** Copies one stat. Both offsets are in bytes and must be multiples of four. */
export function copyStat(
  sourceBlock: StatBlock,
  sourceOffset: number,
  targetBlock: StatBlock,
  targetOffset: number,
): void {
  assert(((sourceOffset | targetOffset) & 3) === 0, "stat offset is not 4-byte aligned");
  const source = sourceBlock.words;
  const target = targetBlock.words;
  const readIndex = sourceOffset >> 2;
  const writeIndex = targetOffset >> 2;
  for (let i = 0; i < statBytes >> 2; i++) target[writeIndex + i] = source[readIndex + i];
}

/**
 * Size of a Stat on the wire. The wire format inserts two fields that are not stored (dataLength and
 * numChildren) before pzxid, which comes last.
 */
export const wireStatBytes = statBytes + 8;

/**
 * Writes a Stat in wire format to `target` at offset `start`. The copy is unrolled because a loop over the
 * fields takes twice as long.
 */
export function writeWireStat(
  statBlock: StatBlock,
  offset: number,
  dataLength: number,
  childCount: number,
  target: DataView,
  start: number,
): void {
  // Words that are read and written in native byte order keep their bytes, and need no swap.
  const { words } = statBlock;
  const first = offset >> 2;
  target.setInt32(start, words[first], isLittleEndian);
  target.setInt32(start + 4, words[first + 1], isLittleEndian);
  target.setInt32(start + 8, words[first + 2], isLittleEndian);
  target.setInt32(start + 12, words[first + 3], isLittleEndian);
  target.setInt32(start + 16, words[first + 4], isLittleEndian);
  target.setInt32(start + 20, words[first + 5], isLittleEndian);
  target.setInt32(start + 24, words[first + 6], isLittleEndian);
  target.setInt32(start + 28, words[first + 7], isLittleEndian);
  target.setInt32(start + 32, words[first + (StatOffset.version >> 2)], isLittleEndian);
  // The stored cversion counts only child creations. Clients see the total of creations and deletions.
  target.setInt32(start + 36, (statBlock.getInt(offset + StatOffset.cversion) * 2 - childCount) | 0);
  target.setInt32(start + 40, words[first + (StatOffset.aversion >> 2)], isLittleEndian);
  target.setInt32(start + 44, words[first + (StatOffset.ephemeralOwner >> 2)], isLittleEndian);
  target.setInt32(start + 48, words[first + (StatOffset.ephemeralOwner >> 2) + 1], isLittleEndian);
  target.setInt32(start + 52, dataLength);
  target.setInt32(start + 56, childCount);
  target.setInt32(start + 60, words[first + (StatOffset.pzxid >> 2)], isLittleEndian);
  target.setInt32(start + 64, words[first + (StatOffset.pzxid >> 2) + 1], isLittleEndian);
}

export function readInt32(bytes: Uint8Array, offset: number): number {
  return (bytes[offset] << 24) | (bytes[offset + 1] << 16) | (bytes[offset + 2] << 8) | bytes[offset + 3];
}

export function readInt64(bytes: Uint8Array, offset: number): bigint {
  longScratchWords[highWordIndex] = readInt32(bytes, offset);
  longScratchWords[lowWordIndex] = readInt32(bytes, offset + 4);
  return longScratch[0];
}

/** Writes the stat of a new node: czxid = mzxid = pzxid, ctime = mtime, versions 0 (DataTree.createStat). */
export function writeNewStat(
  statBlock: StatBlock,
  offset: number,
  zxid: bigint,
  time: bigint,
  ephemeralOwner: bigint,
): void {
  statBlock.setLongs(offset + StatOffset.czxid, offset + StatOffset.mzxid, zxid);
  statBlock.setLongs(offset + StatOffset.ctime, offset + StatOffset.mtime, time);
  statBlock.setLong(offset + StatOffset.pzxid, zxid);
  statBlock.setInt(offset + StatOffset.version, 0);
  statBlock.setInt(offset + StatOffset.cversion, 0);
  statBlock.setInt(offset + StatOffset.aversion, 0);
  statBlock.setLong(offset + StatOffset.ephemeralOwner, ephemeralOwner);
}
