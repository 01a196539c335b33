import { adler32 } from "../../../protocol/checksums.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { getCounter, getEpoch } from "../../../protocol/zxidAndHex.ts";
import type { FileSystem, ReadableFile } from "./fileSystem.ts";
import {
  endOfRecordMarker,
  isZeroFilled,
  logHeaderBytes,
  logMagic,
  parseRecord,
  recordHeaderBytes,
  type LogEnd,
} from "./logFormat.ts";

/** Size of a sector. Disks write whole sectors, so a crash loses whole sectors of an unsynced write. */
export const sectorBytes = 512;
/** Size of a TxnHeader: int64 clientId, int32 cxid, int64 zxid, int64 time, int32 type. */
const minBodyBytes = 32;
const bodyZxidOffset = 12;
/** Offset of the length field in a record header. */
const lengthOffset = 8;
/**
 * Maximum number of unsynced transactions. ZooKeeper applies this limit to one batch
 * (zookeeper.maxBatchSize), and Zabra to all in-flight writes combined.
 */
const maxBatchTxns = 1000;

/** Describes the data after the last valid record of a log. */
interface TailAnalysis {
  /** Number of valid records after the corrupt region. */
  readonly trailingRecords: number;
  /** Zxids of the first and last valid records after the corrupt region, or 0 if there are none. */
  readonly firstTrailingZxid: bigint;
  readonly lastTrailingZxid: bigint;
  /** Number of transactions in all corrupt regions, or 1 if the zxids do not reveal it. */
  readonly unreadableTxns: number;
  /** Whether the corrupt region includes a zeroed sector, or starts with zeros up to a sector boundary. */
  readonly isSectorMissing: boolean;
  /** Whether the first invalid record can be explained by a single bit flip but not by a lost sector. */
  readonly hasBitFlip: boolean;
  /** Whether the first invalid record is intact except for its length, and a lost sector is not the cause. */
  readonly hasWrongLength: boolean;
  /** Distance from the first invalid record to a complete copy of it, or 0. See `findRetriedRecord`. */
  readonly retryDistance: number;
}

const emptyTail: TailAnalysis = {
  trailingRecords: 0,
  firstTrailingZxid: 0n,
  lastTrailingZxid: 0n,
  unreadableTxns: 0,
  isSectorMissing: false,
  hasBitFlip: false,
  hasWrongLength: false,
  retryDistance: 0,
};

/** The transaction types whose record starts with a path and the znode's data. */
const typesWithData: ReadonlySet<number> = new Set([
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
  OpCode.setData,
]);

/**
 * Returns the offset at which the znode data in an invalid record ends, or 0 if that is unknown. The lengths
 * inside the transaction must agree with `recordEnd`, so that one corrupt length cannot hide later records.
 */
function findZnodeDataEnd(record: DataView, recordEnd: number): number {
  const readLength = (offset: number): number =>
    offset + 4 <= record.byteLength ? Math.max(0, record.getInt32(offset)) : 0;
  const skipBuffer = (offset: number): number => offset + 4 + readLength(offset);
  const start = recordHeaderBytes + minBodyBytes;
  const type = readLength(start - 4);
  let end = typesWithData.has(type) ? skipBuffer(skipBuffer(start)) : 0;
  if (type === OpCode.multi) {
    // A multi has a count, then a type and a buffer for each operation.
    end = start + 4;
    for (let count = readLength(start); count > 0 && end < recordEnd; count--) end = skipBuffer(end + 4);
  }
  return end < recordEnd ? end : 0;
}

/** Searches for valid records in the tail of a log. Offsets are relative to the start of the tail. */
class TrailingRecordSearch {
  count = 0;
  firstOffset = 0;
  firstZxid = 0n;
  lastZxid = 0n;
  /** Number of unreadable transactions that the zxids of the valid records reveal. */
  missingTxns = 0;
  /** Offset after the last record found. */
  #endOffset = 0;
  #nextZxid: bigint | null;
  readonly #maxBodyBytes: number;
  /** Offset at which the first invalid record ends according to its header, or 0 if the header is lost. */
  readonly #invalidRecordEnd: number;
  /** Records before this offset are the invalid record's znode data. */
  #znodeDataEnd: number;
  /** The zxid after that of the invalid record, until the first valid record has been found. */
  #successorZxid: bigint | null;

  /**
   * @param firstBytes The start of the tail.
   * @param nextZxid The zxid expected at the start of the tail, if known.
   */
  constructor(firstBytes: Uint8Array, maxBodyBytes: number, nextZxid: bigint | null) {
    const view = new DataView(firstBytes.buffer, firstBytes.byteOffset, firstBytes.byteLength);
    const length = firstBytes.length < recordHeaderBytes ? 0 : view.getInt32(lengthOffset);
    this.#invalidRecordEnd = length > 0 && length <= maxBodyBytes ? recordHeaderBytes + length + 1 : 0;
    this.#znodeDataEnd = findZnodeDataEnd(view, this.#invalidRecordEnd);
    this.#successorZxid =
      this.#znodeDataEnd > 0 ? view.getBigInt64(recordHeaderBytes + bodyZxidOffset) + 1n : null;
    this.#maxBodyBytes = maxBodyBytes;
    this.#nextZxid = nextZxid;
  }

  /**
   * Finds the records that start in the first `limit` bytes of a window. Returns the offset at which the
   * search can continue.
   */
  scan({ bytes, offset, end }: TailWindow, limit: number): number {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let pos = 0;
    while (pos < limit && pos + recordHeaderBytes + minBodyBytes < end) {
      const next = findRecordEnd(bytes, view, pos, end, this.#maxBodyBytes);
      if (next < 0) {
        pos++;
        continue;
      }
      this.#add(view.getBigInt64(pos + recordHeaderBytes + bodyZxidOffset), offset + pos, next - pos);
      pos = next;
    }
    return offset + Math.max(pos, limit);
  }

  /** Counts the transactions between the previous valid record and the record with `zxid` at `offset`. */
  #countMissingTxns(zxid: bigint, offset: number): number {
    if (this.#nextZxid === null || zxid < this.#nextZxid) return 0;
    const isNewEpoch = getEpoch(zxid) !== getEpoch(this.#nextZxid);
    const count = isNewEpoch ? getCounter(zxid) - 1 : Number(zxid - this.#nextZxid);
    // If that many transactions do not fit in the gap, the record is part of another log, stored in a znode.
    return count > 0 && count * (recordHeaderBytes + minBodyBytes) <= offset - this.#endOffset ? count : 0;
  }

  #add(zxid: bigint, offset: number, recordBytes: number): void {
    // If bytes are missing from the middle of the file, the real next record has moved into the znode data.
    if (zxid === this.#successorZxid) this.#znodeDataEnd = 0;
    this.#successorZxid = null;
    if (offset < this.#znodeDataEnd) return;
    // A record inside the invalid record is znode data, so its zxid says nothing about this log.
    if (offset >= this.#invalidRecordEnd) {
      this.missingTxns += this.#countMissingTxns(zxid, offset);
      if (this.#nextZxid !== null && zxid >= this.#nextZxid) this.#nextZxid = zxid + 1n;
      this.#endOffset = offset + recordBytes;
    }
    if (this.count++ === 0) {
      this.firstOffset = offset;
      this.firstZxid = zxid;
    }
    this.lastZxid = zxid;
  }
}

/** Part of the tail of a log. */
interface TailWindow {
  readonly bytes: Uint8Array;
  /** Offset of `bytes` from the start of the tail. */
  readonly offset: number;
  /** All bytes from this index on are zero. */
  readonly end: number;
}

/** Analyzes a tail that starts at `fileOffset`, given its first window and the records found in it. */
function inspectTail(
  { bytes, end }: TailWindow,
  fileOffset: number,
  search: TrailingRecordSearch,
): Omit<TailAnalysis, "retryDistance"> {
  const trailingRecords = search.count;
  const corruptEndOffset = trailingRecords === 0 ? end : Math.min(search.firstOffset, bytes.length);
  const isSectorMissing = hasMissingSector(bytes, corruptEndOffset, fileOffset);
  const isInWrittenSector = (offset: number): boolean => {
    const start = offset - ((fileOffset + offset) % sectorBytes);
    return !isZeroFilled(bytes, Math.max(0, start), Math.min(bytes.length, start + sectorBytes));
  };
  const record = bytes.subarray(0, corruptEndOffset);
  const hasBitFlip = findFlipOffsets(record).some(isInWrittenSector);
  const hasWrongLength = hasValidBody(record) && isInWrittenSector(lengthOffset);
  return {
    trailingRecords,
    firstTrailingZxid: search.firstZxid,
    lastTrailingZxid: search.lastZxid,
    unreadableTxns: Math.max(1, search.missingTxns),
    isSectorMissing,
    hasBitFlip,
    hasWrongLength,
  };
}

/** Size of the BufferedOutputStream through which ZooKeeper writes its log. */
const zooKeeperBufferBytes = 8192;

/**
 * Returns the offset in the tail of a complete copy of its first record, or 0 if there is none. A full disk
 * cuts a write short at a sector boundary. When space is available again, ZooKeeper appends its whole buffer
 * once more, so nothing is missing:
 *
 *     record 7, start of record 8 | record 7, record 8, record 9
 */
function findRetriedRecord(
  { bytes, end }: TailWindow,
  fileOffset: number,
  maxBodyBytes: number,
  zxid: bigint,
): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let cut = sectorBytes - (fileOffset % sectorBytes); cut < zooKeeperBufferBytes; cut += sectorBytes)
    for (let pos = cut; pos < zooKeeperBufferBytes && pos + recordHeaderBytes < end;) {
      const next = findRecordEnd(bytes, view, pos, end, maxBodyBytes);
      if (next < 0) break;
      // Comparing the bytes keeps a record inside the data of a torn znode from passing for the copy.
      const hasZxid = view.getBigInt64(pos + recordHeaderBytes + bodyZxidOffset) === zxid;
      if (hasZxid && bytes.subarray(pos, pos + cut).every((byte, i) => byte === bytes[i])) return pos;
      pos = next;
    }
  return 0;
}

/**
 * Returns whether the bytes form one record with a valid checksum and end marker, ignoring the length field.
 */
function hasValidBody(record: Uint8Array): boolean {
  const bodyEnd = record.length - 1;
  if (bodyEnd < recordHeaderBytes + minBodyBytes || record[bodyEnd] !== endOfRecordMarker) return false;
  const checksum = new DataView(record.buffer, record.byteOffset, recordHeaderBytes).getBigUint64(0);
  return checksum === BigInt(adler32(record, recordHeaderBytes, bodyEnd));
}

/** Returns the end offset of the record at `pos`, or -1 if there is no valid record there. */
function findRecordEnd(
  bytes: Uint8Array,
  view: DataView,
  pos: number,
  end: number,
  maxBodyBytes: number,
): number {
  if (bytes[pos] !== 0 || view.getInt32(pos) !== 0) return -1;
  const length = view.getInt32(pos + 8);
  if (length < minBodyBytes || length > maxBodyBytes) return -1;
  const bodyEnd = pos + recordHeaderBytes + length;
  if (bodyEnd >= end || bytes[bodyEnd] !== endOfRecordMarker) return -1;
  return adler32(bytes, pos + recordHeaderBytes, bodyEnd) === view.getUint32(pos + 4) ? bodyEnd + 1 : -1;
}

/**
 * The Adler-32 modulus. The checksum consists of two sums: the sum of the bytes, and the sum of each byte
 * multiplied by its distance from the end.
 */
const adlerModulus = 65_521;

/**
 * Returns the offsets of all possible single errors that would explain an invalid record. A single error is
 * one wrong byte in the header or end marker, or one flipped bit in the body.
 */
function findFlipOffsets(record: Uint8Array): number[] {
  const bodyEnd = record.length - 1;
  if (bodyEnd < recordHeaderBytes + minBodyBytes) return [];
  const expectedHeader = new DataView(new ArrayBuffer(recordHeaderBytes));
  expectedHeader.setUint32(4, adler32(record, recordHeaderBytes, bodyEnd));
  expectedHeader.setInt32(8, bodyEnd - recordHeaderBytes);
  const mismatchOffsets = record[bodyEnd] === endOfRecordMarker ? [] : [bodyEnd];
  for (let pos = 0; pos < recordHeaderBytes; pos++)
    if (record[pos] !== expectedHeader.getUint8(pos)) mismatchOffsets.push(pos);
  if (mismatchOffsets.length === 1) return mismatchOffsets;
  if (mismatchOffsets.some((pos) => pos < 4 || pos >= 8)) return [];
  const storedHeader = new DataView(record.buffer, record.byteOffset, recordHeaderBytes);
  const isOffBy = (pos: number, expectedDelta: number): boolean =>
    (storedHeader.getUint16(pos) - expectedHeader.getUint16(pos) - expectedDelta) % adlerModulus === 0;
  const flipOffsets: number[] = [];
  for (let bit = 1; bit < 256; bit *= 2)
    for (const delta of [bit, -bit].filter((candidate) => isOffBy(6, candidate)))
      for (let pos = recordHeaderBytes; pos < bodyEnd; pos++)
        if ((record[pos] ^ bit) - record[pos] === delta && isOffBy(4, delta * (bodyEnd - pos)))
          flipOffsets.push(pos);
  return flipOffsets;
}

/**
 * Returns whether the corrupt region contains a zeroed sector. Zeros from the start of the region to the next
 * sector boundary also count, unless they could be the upper four bytes of the checksum field, which are
 * always zero.
 */
function hasMissingSector(bytes: Uint8Array, corruptEndOffset: number, fileOffset: number): boolean {
  let start = 0;
  while (start < corruptEndOffset) {
    const sectorEnd = start + sectorBytes - ((fileOffset + start) % sectorBytes);
    const isConclusive = start > 0 || sectorEnd > 4;
    if (isConclusive && sectorEnd <= bytes.length && isZeroFilled(bytes, start, sectorEnd)) return true;
    start = sectorEnd;
  }
  return false;
}

/**
 * `torn` means that a crash interrupted an unacknowledged write. `damaged` means that acknowledged
 * transactions are corrupt.
 */
export type TailStatus = "clean" | "torn" | "damaged";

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
export function classifyTail(end: LogEnd, tail: TailAnalysis): TailStatus {
  if (tail.hasBitFlip) return "damaged";
  const txnsAfterFirstInvalid = tail.unreadableTxns - 1 + tail.trailingRecords;
  const isWithinOneBatch = tail.isSectorMissing && txnsAfterFirstInvalid <= maxBatchTxns;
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
      return tail.trailingRecords === 0 || isWithinOneBatch ? "torn" : "damaged";
    case "lostHeader":
    case "badChecksum":
      return isWithinOneBatch ? "torn" : "damaged";
    case "cutHeader":
    case "badMagic":
    case "badLength":
      return "damaged";
  }
}

/**
 * Like `classifyTail`, but treats a complete record with a wrong length field as corrupt. Ensemble members
 * apply this stricter rule.
 */
export function classifyTailStrictly(end: LogEnd, tail: TailAnalysis): TailStatus {
  return tail.hasWrongLength ? "damaged" : classifyTail(end, tail);
}

/** The result of scanning a log: how it ends, and the offset at which its valid records end. */
export interface LogScan {
  readonly end: LogEnd;
  /** Offset after the last valid record. */
  readonly validEndOffset: number;
  readonly fileBytes: number;
  readonly recordCount: number;
  /** Describes the data after the last valid record if the log does not end cleanly. */
  readonly tail: TailAnalysis;
}

const chunkBytes = 1024 * 1024;
/** Number of bytes after the corruption that are searched for valid records at a time. */
const tailWindowBytes = 64 * 1024 * 1024;
/**
 * Number of zero bytes that end the newest log. This exceeds 1 MiB, so that a lost file system block or RAID
 * chunk of that size is not mistaken for padding. Checking all 64 MiB of padding would add about 80 ms to
 * every restart.
 */
const newestLogPaddingBytes = (1024 + 8) * 1024;
/**
 * Number of zero bytes that end a log other than the newest. Stale records may follow them, because ZooKeeper
 * and earlier releases stop reading at the zeros and continue in a new log. That log reveals any gap.
 */
const olderLogPaddingBytes = 8 * 1024;

interface ReadLogOptions {
  /**
   * Whether no later log has transactions (see `findLastWrittenLog`). If so, the end of this log is checked
   * more strictly, because nothing else can reveal missing transactions. Defaults to true.
   */
  readonly isNewestLog?: boolean;
  /** The zxid in the file name, if any. */
  readonly firstZxid?: bigint | null;
}

/**
 * Reads a log one record at a time. `onRecord` receives each body as bytes[start, end), which is only valid
 * during the call, and the offset at which the previous record ends. Only one chunk is held in memory, or one
 * record if that is larger.
 */
export async function readLog(
  file: ReadableFile,
  maxBodyBytes: number,
  onRecord: (bytes: Uint8Array, start: number, end: number, offset: number) => void,
  { isNewestLog = true, firstZxid = null }: ReadLogOptions = {},
): Promise<LogScan> {
  const fileBytes = await file.size();
  const headerProblem = await checkHeader(file, fileBytes);
  if (headerProblem !== null) {
    const tail =
      headerProblem === "lostHeader"
        ? await readTail(file, { validEndOffset: 0, fileBytes }, maxBodyBytes, firstZxid, isNewestLog)
        : emptyTail;
    return { end: { kind: headerProblem, length: 0 }, validEndOffset: 0, fileBytes, recordCount: 0, tail };
  }
  let readWindow = new ReadWindow(file, logHeaderBytes, Math.min(chunkBytes, fileBytes));
  let recordCount = 0;
  let lastRecordOffset = 0;
  let validEndOffset = logHeaderBytes;
  for (;;) {
    const remainingBytes = fileBytes - readWindow.position;
    const view = parseRecord(
      readWindow.bytes,
      readWindow.start,
      readWindow.end,
      remainingBytes,
      maxBodyBytes,
    );
    if (view.kind === "more") {
      await readWindow.fill(view.bytes);
    } else if (view.kind === "record") {
      onRecord(readWindow.bytes, view.start, view.end, validEndOffset);
      recordCount++;
      lastRecordOffset = readWindow.position;
      readWindow.advance(view.next);
      validEndOffset = readWindow.position;
    } else {
      const paddingBytes = isNewestLog ? newestLogPaddingBytes : olderLogPaddingBytes;
      const hasHole =
        view.kind === "end" && !(await readWindow.startsWithZeros(Math.min(remainingBytes, paddingBytes)));
      const end: LogEnd = hasHole ? { kind: "zeroHead", length: 0 } : view;
      const scan = { validEndOffset, fileBytes, recordCount };
      if (end.kind === "end" || (await wasAppendedDuringScan(file, end, validEndOffset, fileBytes)))
        return { ...scan, end: { kind: "end", length: 0 }, tail: emptyTail };
      const nextZxid = recordCount === 0 ? firstZxid : (await readZxidAt(file, lastRecordOffset)) + 1n;
      const tail = await readTail(file, scan, maxBodyBytes, nextZxid, isNewestLog);
      // Callers identify a written log by its first record, so that record must be valid.
      if (tail.retryDistance === 0 || recordCount === 0) return { ...scan, end, tail };
      readWindow = new ReadWindow(file, validEndOffset + tail.retryDistance, readWindow.bytes.length);
    }
  }
}

/** Returns whether the log only seems to end abnormally, because a running server has appended to it. */
async function wasAppendedDuringScan(
  file: ReadableFile,
  { kind }: LogEnd,
  validEndOffset: number,
  fileBytes: number,
): Promise<boolean> {
  if (kind === "cutHead" || kind === "cutRecord") return (await file.size()) > fileBytes;
  if (kind !== "zeroHead") return false;
  const header = new Uint8Array(recordHeaderBytes);
  await file.read(header, header.length, validEndOffset);
  return !isZeroFilled(header, 0, header.length);
}

async function readZxidAt(file: ReadableFile, recordOffset: number): Promise<bigint> {
  const bytes = new Uint8Array(8);
  await file.read(bytes, bytes.length, recordOffset + recordHeaderBytes + bodyZxidOffset);
  return new DataView(bytes.buffer).getBigInt64(0);
}

/**
 * Returns the index of the newest log that starts with a valid record, or 0 if there is none. A crash can
 * leave a newer log without any transactions, whose name does not show where the previous log ends.
 *
 * @param paths The logs, oldest first.
 */
export async function findLastWrittenLog(
  fileSystem: FileSystem,
  paths: readonly string[],
  maxBodyBytes: number,
): Promise<number> {
  for (let index = paths.length - 1; index > 0; index--)
    if (await hasTransactions(fileSystem, paths[index], maxBodyBytes)) return index;
  return 0;
}

/** Returns whether a log starts with a valid record. */
export async function hasTransactions(
  fileSystem: FileSystem,
  path: string,
  maxBodyBytes: number,
): Promise<boolean> {
  const file = await fileSystem.open(path, "r");
  try {
    return await startsWithRecord(file, maxBodyBytes);
  } finally {
    await file.close();
  }
}

async function startsWithRecord(file: ReadableFile, maxBodyBytes: number): Promise<boolean> {
  const fileBytes = await file.size();
  if ((await checkHeader(file, fileBytes)) !== null) return false;
  const readWindow = new ReadWindow(file, logHeaderBytes, sectorBytes);
  for (;;) {
    const view = parseRecord(readWindow.bytes, 0, readWindow.end, fileBytes - logHeaderBytes, maxBodyBytes);
    if (view.kind !== "more") return view.kind === "record";
    await readWindow.fill(view.bytes);
  }
}

async function checkHeader(
  file: ReadableFile,
  fileBytes: number,
): Promise<"empty" | "lostHeader" | "cutHeader" | "badMagic" | null> {
  if (fileBytes === 0) return "empty";
  const sector = new Uint8Array(sectorBytes);
  const bytesRead = await file.read(sector, sectorBytes, 0);
  if (new DataView(sector.buffer).getInt32(0) === logMagic && bytesRead >= logHeaderBytes) return null;
  if (isZeroFilled(sector, 0, bytesRead)) return (await isAllZeros(file, fileBytes)) ? "empty" : "lostHeader";
  return bytesRead < logHeaderBytes ? "cutHeader" : "badMagic";
}

/**
 * Returns whether the file contains only zeros, which means that it was preallocated but its first write
 * never reached the disk.
 */
async function isAllZeros(file: ReadableFile, fileBytes: number): Promise<boolean> {
  const chunk = new Uint8Array(Math.min(chunkBytes, fileBytes));
  for (let position = 0; position < fileBytes;) {
    const bytesRead = await file.read(chunk, chunk.length, position);
    if (bytesRead === 0) break;
    if (!isZeroFilled(chunk, 0, bytesRead)) return false;
    position += bytesRead;
  }
  return true;
}

/**
 * Analyzes the data after the last valid record. The newest log is searched up to its end. In an older log,
 * the first window is enough, because the next log reveals missing transactions.
 *
 * @param nextZxid The zxid expected at `validEndOffset`, if known.
 */
async function readTail(
  file: ReadableFile,
  { validEndOffset, fileBytes }: Pick<LogScan, "validEndOffset" | "fileBytes">,
  maxBodyBytes: number,
  nextZxid: bigint | null,
  isNewestLog: boolean,
): Promise<TailAnalysis> {
  const tailBytes = fileBytes - validEndOffset;
  const readWindow = async (buffer: Uint8Array, offset: number): Promise<TailWindow> => {
    const length = Math.min(tailBytes - offset, buffer.length);
    const bytes = buffer.subarray(0, await file.read(buffer, length, validEndOffset + offset));
    return { bytes, offset, end: findDataEnd(bytes) };
  };
  const isLast = ({ bytes, offset }: TailWindow): boolean =>
    !isNewestLog || bytes.length < tailWindowBytes || offset + bytes.length === tailBytes;
  // Windows overlap, so that a record that crosses the end of one window is complete in the next.
  const overlapBytes = Math.min(recordHeaderBytes + maxBodyBytes + 1, tailWindowBytes / 2);
  const firstWindow = await readWindow(new Uint8Array(Math.min(tailBytes, tailWindowBytes)), 0);
  const search = new TrailingRecordSearch(firstWindow.bytes, maxBodyBytes, isNewestLog ? nextZxid : null);
  let window = firstWindow;
  let buffer: Uint8Array | undefined;
  while (!isLast(window)) {
    const nextOffset = search.scan(window, tailWindowBytes - overlapBytes);
    window = await readWindow((buffer ??= new Uint8Array(tailWindowBytes)), nextOffset);
  }
  search.scan(window, window.end);
  const retryDistance =
    nextZxid === null ? 0 : findRetriedRecord(firstWindow, validEndOffset, maxBodyBytes, nextZxid);
  return { ...inspectTail(firstWindow, validEndOffset, search), retryDistance };
}

/** Returns the index after the last nonzero byte. Skips words, because padding can be gigabytes long. */
function findDataEnd(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let end = bytes.length;
  while (end >= 8 && (view.getInt32(end - 8) | view.getInt32(end - 4)) === 0) end -= 8;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}

/** A read buffer over part of a file. bytes[start, end) holds the data starting at file offset `position`. */
class ReadWindow {
  bytes: Uint8Array;
  start = 0;
  end = 0;
  position: number;
  readonly #file: ReadableFile;

  constructor(file: ReadableFile, position: number, bytes: number) {
    this.#file = file;
    this.position = position;
    this.bytes = new Uint8Array(bytes);
  }

  advance(nextOffset: number): void {
    this.position += nextOffset - this.start;
    this.start = nextOffset;
  }

  async startsWithZeros(count: number): Promise<boolean> {
    if (this.end - this.start < count) await this.fill(count);
    return isZeroFilled(this.bytes, this.start, Math.min(this.end, this.start + count));
  }

  /** Reads more data until at least `minBytes` bytes are buffered or the file ends. */
  async fill(minBytes: number): Promise<void> {
    const unreadBytes = this.end - this.start;
    const target = minBytes > this.bytes.length ? new Uint8Array(Math.max(minBytes, chunkBytes)) : this.bytes;
    target.set(this.bytes.subarray(this.start, this.end));
    this.bytes = target;
    this.start = 0;
    this.end = unreadBytes;
    const freeSpace = this.bytes.subarray(unreadBytes);
    const bytesRead = await this.#file.read(freeSpace, freeSpace.length, this.position + unreadBytes);
    // The caller requests only bytes within the reported file size, so EOF here is an error.
    if (bytesRead === 0)
      throw new Error(
        `unexpected end of file at offset ${this.position + unreadBytes}, before the reported file size`,
      );
    this.end += bytesRead;
  }
}
