import { adler32 } from "../../../protocol/checksums.ts";
import { endOfRecord, isZero, recordHeadBytes, type LogEnd } from "./txnLogFormat.ts";

/** Size of a sector. Disks write whole sectors, so a crash loses whole sectors of an unsynced write. */
export const sectorBytes = 512;
/** TxnHeader: int64 clientId, int32 cxid, int64 zxid, int64 time, int32 type. */
const bodyBytesMin = 32;
const zxidInBody = 12;
/** Offset of the length in the head of a record. */
const lengthOffset = 8;
/**
 * Maximum number of transactions in flight to the disk. For Apache this is one batch (zookeeper.maxBatchSize:
 * 1000); for Zabra it is the limit for all blocks together.
 */
const batchTxnsMax = 1000;

/** What follows the last good record of a log. */
export interface TailFindings {
  /** Length up to the last byte that is not zero. */
  readonly bytes: number;
  /** Number of good records after the damage. Counting stops above the largest batch. */
  readonly recordsBehind: number;
  /** Zxids of the first and the last of them; 0 if there are none. */
  readonly firstZxidBehind: bigint;
  readonly lastZxidBehind: bigint;
  /** Whether a whole sector, or the part of it that is in the damage, contains only zeros. */
  readonly sectorMissing: boolean;
  /** Whether one flipped bit explains the first bad record, and no lost sector does. */
  readonly isFlipped: boolean;
  /** Whether the first bad record is complete except for its length, and no lost sector explains that. */
  readonly hasWrongLength: boolean;
}

export const noTail: TailFindings = {
  bytes: 0,
  recordsBehind: 0,
  firstZxidBehind: 0n,
  lastZxidBehind: 0n,
  sectorMissing: false,
  isFlipped: false,
  hasWrongLength: false,
};

/**
 * Searches for good records after a bad one. `bytes` begin at `fileOffset`, where the good records end. After
 * `end` there are only zeros.
 */
export function inspectTail(
  bytes: Uint8Array,
  end: number,
  fileOffset: number,
  bodyBytesMax: number,
): TailFindings {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let damageEnd = end;
  let recordsBehind = 0;
  let firstZxidBehind = 0n;
  let lastZxidBehind = 0n;
  let at = 0;
  while (at + recordHeadBytes + bodyBytesMin < end && recordsBehind <= batchTxnsMax) {
    const next = recordEnd(bytes, view, at, end, bodyBytesMax);
    if (next < 0) {
      at++;
      continue;
    }
    lastZxidBehind = view.getBigInt64(at + recordHeadBytes + zxidInBody);
    if (recordsBehind === 0) {
      damageEnd = at;
      firstZxidBehind = lastZxidBehind;
    }
    recordsBehind++;
    at = next;
  }
  const sectorMissing = hasMissingSector(bytes, damageEnd, fileOffset);
  const isInWrittenSector = (offset: number): boolean => {
    const start = offset - ((fileOffset + offset) % sectorBytes);
    return !isZero(bytes, Math.max(0, start), Math.min(bytes.length, start + sectorBytes));
  };
  const record = bytes.subarray(0, damageEnd);
  const isFlipped = flippedPlaces(record).some(isInWrittenSector);
  const hasWrongLength = hasValidBody(record) && isInWrittenSector(lengthOffset);
  const behind = { recordsBehind, firstZxidBehind, lastZxidBehind };
  return { bytes: end, ...behind, sectorMissing, isFlipped, hasWrongLength };
}

/** Whether these bytes are one record with a correct checksum and end mark, whatever its length says. */
function hasValidBody(record: Uint8Array): boolean {
  const bodyEnd = record.length - 1;
  if (bodyEnd < recordHeadBytes + bodyBytesMin || record[bodyEnd] !== endOfRecord) return false;
  const checksum = new DataView(record.buffer, record.byteOffset, recordHeadBytes).getBigUint64(0);
  return checksum === BigInt(adler32(record, recordHeadBytes, bodyEnd));
}

/** Returns the end of the good record at `at`, or -1. */
function recordEnd(bytes: Uint8Array, view: DataView, at: number, end: number, bodyBytesMax: number): number {
  if (bytes[at] !== 0 || view.getInt32(at) !== 0) return -1;
  const length = view.getInt32(at + 8);
  if (length < bodyBytesMin || length > bodyBytesMax) return -1;
  const bodyEnd = at + recordHeadBytes + length;
  if (bodyEnd >= end || bytes[bodyEnd] !== endOfRecord) return -1;
  return adler32(bytes, at + recordHeadBytes, bodyEnd) === view.getUint32(at + 4) ? bodyEnd + 1 : -1;
}

/** Adler-32 is two sums modulo this prime: of the bytes, and of each byte times its distance from the end. */
const adlerPrime = 65_521;

/**
 * Returns each place at which a change makes a good record of these bytes: of one byte around the body, or of
 * one bit in it.
 */
function flippedPlaces(record: Uint8Array): number[] {
  const bodyEnd = record.length - 1;
  if (bodyEnd < recordHeadBytes + bodyBytesMin) return [];
  const head = new DataView(new ArrayBuffer(recordHeadBytes));
  head.setUint32(4, adler32(record, recordHeadBytes, bodyEnd));
  head.setInt32(8, bodyEnd - recordHeadBytes);
  const wrong = record[bodyEnd] === endOfRecord ? [] : [bodyEnd];
  for (let at = 0; at < recordHeadBytes; at++) if (record[at] !== head.getUint8(at)) wrong.push(at);
  if (wrong.length === 1) return wrong;
  if (wrong.some((at) => at < 4 || at >= 8)) return [];
  const stored = new DataView(record.buffer, record.byteOffset, recordHeadBytes);
  const lacks = (at: number, sum: number): boolean =>
    (stored.getUint16(at) - head.getUint16(at) - sum) % adlerPrime === 0;
  const places: number[] = [];
  for (let bit = 1; bit < 256; bit *= 2)
    for (const change of [bit, -bit].filter((each) => lacks(6, each)))
      for (let at = recordHeadBytes; at < bodyEnd; at++)
        if ((record[at] ^ bit) - record[at] === change && lacks(4, change * (bodyEnd - at))) places.push(at);
  return places;
}

/**
 * Whether the damage contains a sector of zeros. Zeros from its start to the end of the sector also count,
 * unless they could be the upper half of a checksum.
 */
function hasMissingSector(bytes: Uint8Array, damageEnd: number, fileOffset: number): boolean {
  let start = 0;
  while (start < damageEnd) {
    const sectorEnd = start + sectorBytes - ((fileOffset + start) % sectorBytes);
    const telling = start > 0 || sectorEnd > 4;
    if (telling && sectorEnd <= bytes.length && isZero(bytes, start, sectorEnd)) return true;
    start = sectorEnd;
  }
  return false;
}

/** `torn`: the rest was never acknowledged. `damaged`: acknowledged transactions are lost. */
export type TailVerdict = "clean" | "torn" | "damaged";

/**
 * Distinguishes a write torn by a crash, which was never acknowledged, from damage to acknowledged
 * transactions.
 *
 *     a flipped bit explains the bad record   damaged, although zeros in its data look like a missing sector
 *     no good records follow                  torn, unless a checksum is wrong and no sector is missing
 *     good records follow, a sector missing   torn, if one unsynced batch can contain them all
 *     good records follow otherwise           damaged
 *
 * A write that was not synced may lose any of its sectors. In space that was never written before, these are
 * zeros. A length beyond the end of the file counts as torn otherwise, because Apache starts with it
 * (test/golden/disk/damaged_len_beyond). Recovery accepts that only in a standalone server's newest log.
 */
export function judgeTail(end: LogEnd, tail: TailFindings): TailVerdict {
  if (tail.isFlipped) return "damaged";
  const oneBatch = tail.sectorMissing && tail.recordsBehind <= batchTxnsMax;
  switch (end.kind) {
    case "end":
      return "clean";
    case "empty":
    case "cutHead":
    case "cutRecord":
      return "torn";
    case "zeroLength":
    case "zeroHead":
    case "noEndMark":
      return tail.recordsBehind === 0 || oneBatch ? "torn" : "damaged";
    case "lostHeader":
    case "badChecksum":
      return oneBatch ? "torn" : "damaged";
    case "cutHeader":
    case "badMagic":
    case "badLength":
      return "damaged";
  }
}

/** Like `judgeTail`, but a complete record with a wrong length is damage, as it is for a member. */
export function judgeTailStrictly(end: LogEnd, tail: TailFindings): TailVerdict {
  return tail.hasWrongLength ? "damaged" : judgeTail(end, tail);
}
