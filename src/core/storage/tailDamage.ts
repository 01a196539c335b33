import { adler32 } from "../../../protocol/checksums.ts";
import { endOfRecord, isZero, recordHeadBytes, type LogEnd } from "./txnLogFormat.ts";

/** Size of a sector. Disks write whole sectors, so a crash loses whole sectors of an unsynced write. */
export const sectorBytes = 512;
/** TxnHeader: int64 clientId, int32 cxid, int64 zxid, int64 time, int32 type. */
const bodyBytesMin = 32;
const zxidInBody = 12;
/** Offset of the length field in a record header. */
const lengthOffset = 8;
/**
 * Maximum number of transactions in flight to the disk. In ZooKeeper, this is one batch
 * (zookeeper.maxBatchSize: 1000). In Zabra, it is the limit across all in-flight blocks.
 */
const batchTxnsMax = 1000;

/** Describes the data after the last valid record of a log. */
export interface TailFindings {
  /** Length up to the last nonzero byte. */
  readonly bytes: number;
  /**
   * Number of valid records after the corrupt region. Counting stops once the maximum batch size is exceeded.
   */
  readonly recordsBehind: number;
  /** Zxids of the first and last valid records after the corrupt region, or 0 if there are none. */
  readonly firstZxidBehind: bigint;
  readonly lastZxidBehind: bigint;
  /** Whether an entire sector, or the part of a sector within the corrupt region, is all zeros. */
  readonly sectorMissing: boolean;
  /** Whether the first invalid record can be explained by a single bit flip but not by a lost sector. */
  readonly isFlipped: boolean;
  /** Whether the first invalid record is intact except for its length, and a lost sector is not the cause. */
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
 * Searches for valid records after an invalid one. `bytes` starts at `fileOffset`, where the valid records
 * end. Everything after `end` is zero.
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

/**
 * Returns whether the bytes form one record with a valid checksum and end marker, ignoring the length field.
 */
function hasValidBody(record: Uint8Array): boolean {
  const bodyEnd = record.length - 1;
  if (bodyEnd < recordHeadBytes + bodyBytesMin || record[bodyEnd] !== endOfRecord) return false;
  const checksum = new DataView(record.buffer, record.byteOffset, recordHeadBytes).getBigUint64(0);
  return checksum === BigInt(adler32(record, recordHeadBytes, bodyEnd));
}

/** Returns the end offset of the record at `at`, or -1 if there is no valid record there. */
function recordEnd(bytes: Uint8Array, view: DataView, at: number, end: number, bodyBytesMax: number): number {
  if (bytes[at] !== 0 || view.getInt32(at) !== 0) return -1;
  const length = view.getInt32(at + 8);
  if (length < bodyBytesMin || length > bodyBytesMax) return -1;
  const bodyEnd = at + recordHeadBytes + length;
  if (bodyEnd >= end || bytes[bodyEnd] !== endOfRecord) return -1;
  return adler32(bytes, at + recordHeadBytes, bodyEnd) === view.getUint32(at + 4) ? bodyEnd + 1 : -1;
}

/**
 * Adler-32 consists of two sums modulo this prime: the sum of the bytes, and the sum of each byte multiplied
 * by its distance from the end.
 */
const adlerPrime = 65_521;

/**
 * Returns every offset at which a single change would make the record valid. The change can be one byte in
 * the header or end marker, or one bit in the body.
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
 * Returns whether the corrupt region contains a zeroed sector. Zeros from the start of the region to the next
 * sector boundary also count, unless they could be the upper half of a checksum.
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

/** `torn`: the tail was never acknowledged. `damaged`: acknowledged transactions have been lost. */
export type TailVerdict = "clean" | "torn" | "damaged";

/**
 * Distinguishes a write torn by a crash, which was never acknowledged, from corruption of acknowledged
 * transactions.
 *
 *     a bit flip explains the invalid record   damaged, even if zeros in its data look like a lost sector
 *     no valid records follow                  torn, unless a checksum is wrong and no sector is lost
 *     valid records follow a lost sector       torn, if they all fit in one unsynced batch
 *     valid records follow otherwise           damaged
 *
 * An unsynced write can lose any of its sectors. In previously unwritten space, lost sectors read as zeros.
 * Unless a bit flip explains it, a length that extends past the end of the file counts as torn, because
 * ZooKeeper starts successfully on such a log (test/golden/disk/damaged_len_beyond). Recovery accepts this
 * only in the newest log of a standalone server.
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

/** Like `judgeTail`, but treats a complete record with a wrong length as corrupt, as ensemble members do. */
export function judgeTailStrictly(end: LogEnd, tail: TailFindings): TailVerdict {
  return tail.hasWrongLength ? "damaged" : judgeTail(end, tail);
}
