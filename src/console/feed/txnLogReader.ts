import { existsSync } from "node:fs";
import { open, readdir, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { parseHex } from "../../../protocol/zxidAndHex.ts";
import { parseLogName } from "../../core/storage/fileNames.ts";
import { endOfRecordMarker, logHeaderBytes, recordHeaderBytes } from "../../core/storage/logFormat.ts";
import { delay } from "../../node/realTime.ts";
import type { AdminContext } from "../../server/admin/http/context.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import type { TransactionsQuery, TxnCause, TxnType } from "../messages/feed.ts";
import type { FeedRecorder } from "./historyRecorder.ts";
import { maxPathLength } from "./pathAcls.ts";
import { getTxnCause, getTxnType, maxMultiOps, type TracedTxn } from "./txnTracer.ts";

/**
 * Sizes of file reads. After a large record, the small size is used, to avoid reading payload bytes that
 * would be skipped.
 */
const chunkBytes = 64 * 1024;
const smallReadBytes = 4096;
/** Pause after each read, to leave the thread and the disk available for client requests. */
const readPauseMs = 1;
/** Size of a record's checksum and length fields plus the transaction header. */
const txnHeaderBytes = recordHeaderBytes + 32;
const pathlessTxnTypes: ReadonlySet<TxnType> = new Set(["createSession", "closeSession", "error"]);

/** The header fields at the start of a record. */
interface RecordHeader {
  readonly offset: number;
  /** Size of the transaction. */
  readonly bytes: number;
  readonly zxid: bigint;
  /** In ms since the Unix epoch, according to the leader's clock. */
  readonly at: number;
  readonly session: bigint;
  readonly type: TxnType;
  /** Null if a client sent the request. */
  readonly cause: TxnCause | null;
}

/**
 * One operation of a logged transaction. `path` is null if the operation has no path or the path exceeds
 * `maxPathLength`.
 */
interface RecordOp {
  readonly type: TxnType;
  readonly path: string | null;
}

/**
 * Scans the record headers of a log that may still be growing. Large payloads are skipped, so checksums are
 * not verified.
 */
class LogScanner {
  readonly #file: FileHandle;
  readonly #fileName: string;
  readonly #buffer = Buffer.allocUnsafe(chunkBytes);
  /** The range of the file that is buffered in `#buffer`. */
  #bufferStart = 0;
  #bufferEnd = 0;
  bytesRead = 0;

  constructor(file: FileHandle, fileName: string) {
    this.#file = file;
    this.#fileName = fileName;
  }

  /**
   * Calls `visitor` for each complete record from `startOffset` until `visitor` returns false. Stops at an
   * incomplete last record, which is still being written. Rejects if any other record has an invalid length.
   */
  async forEachHeader(
    startOffset: number | undefined,
    visitor: (header: RecordHeader) => boolean,
  ): Promise<void> {
    let readSizeBytes = smallReadBytes;
    for (let offset = startOffset ?? logHeaderBytes; ;) {
      if (
        !this.#isBuffered(offset, txnHeaderBytes) &&
        !(await this.#fillBuffer(offset, txnHeaderBytes, readSizeBytes))
      )
        return;
      const header = this.#parseHeader(offset);
      if (header.bytes === 0) return;
      if (header.bytes < txnHeaderBytes - recordHeaderBytes) throw this.#createCorruptionError(offset);
      readSizeBytes =
        header.bytes > 4 * smallReadBytes
          ? smallReadBytes
          : Math.min(chunkBytes, Math.max(readSizeBytes, this.bytesRead));
      const endMarkerOffset = offset + recordHeaderBytes + header.bytes;
      if (
        !this.#isBuffered(endMarkerOffset, 1) &&
        !(await this.#fillBuffer(endMarkerOffset, 1, readSizeBytes))
      )
        return;
      const endMarker = this.#buffer[endMarkerOffset - this.#bufferStart];
      if (endMarker === 0) return;
      if (endMarker !== endOfRecordMarker) throw this.#createCorruptionError(offset);
      if (!visitor(header)) return;
      offset = endMarkerOffset + 1;
    }
  }

  /** Returns the operations of a record. For a multi, returns at most `maxMultiOps` operations. */
  async readOps({ offset, bytes: sizeBytes, type }: RecordHeader): Promise<RecordOp[]> {
    const bodyOffset = offset + txnHeaderBytes;
    if (type !== "multi") return [{ type, path: await this.#readPath(bodyOffset, type) }];
    const ops: RecordOp[] = [];
    const count = Math.min(await this.#readInt32(bodyOffset), maxMultiOps);
    for (
      let position = bodyOffset + 4;
      ops.length < count;
      position += 8 + (await this.#readInt32(position + 4))
    ) {
      if (position < bodyOffset || position >= offset + recordHeaderBytes + sizeBytes)
        throw this.#createCorruptionError(offset);
      const opType = getTxnType(await this.#readInt32(position));
      ops.push({ type: opType, path: await this.#readPath(position + 8, opType) });
    }
    return ops;
  }

  async #readPath(offset: number, type: TxnType): Promise<string | null> {
    const length = pathlessTxnTypes.has(type) ? 0 : await this.#readInt32(offset);
    // A UTF-16 code unit takes at most three bytes in UTF-8.
    if (length <= 0 || length > 3 * maxPathLength) return null;
    const position = await this.#ensureBuffered(offset + 4, length);
    const path = this.#buffer.toString("utf8", position, position + length);
    return path.length > maxPathLength ? null : path;
  }

  async #readInt32(offset: number): Promise<number> {
    return this.#buffer.readInt32BE(await this.#ensureBuffered(offset, 4));
  }

  /** Loads a byte range of a complete record if necessary, and returns its offset in `#buffer`. */
  async #ensureBuffered(offset: number, length: number): Promise<number> {
    if (!this.#isBuffered(offset, length) && !(await this.#fillBuffer(offset, length, smallReadBytes)))
      throw this.#createCorruptionError(offset);
    return offset - this.#bufferStart;
  }

  #parseHeader(offset: number): RecordHeader {
    const buffer = this.#buffer;
    const position = offset - this.#bufferStart + recordHeaderBytes;
    const opCode = buffer.readInt32BE(position + 28);
    return {
      offset,
      bytes: buffer.readInt32BE(position - 4),
      session: buffer.readBigInt64BE(position),
      zxid: buffer.readBigInt64BE(position + 12),
      at: buffer.readInt32BE(position + 20) * 2 ** 32 + buffer.readUInt32BE(position + 24),
      type: getTxnType(opCode),
      // A leader expires a session with cxid 0.
      cause: getTxnCause(opCode, () => buffer.readInt32BE(position + 8) === 0),
    };
  }

  #isBuffered(offset: number, length: number): boolean {
    return offset >= this.#bufferStart && offset + length <= this.#bufferEnd;
  }

  /** Reads up to `readSizeBytes` bytes. Resolves to true if at least `requiredBytes` bytes were read. */
  async #fillBuffer(offset: number, requiredBytes: number, readSizeBytes: number): Promise<boolean> {
    if (this.bytesRead > 0) await delay(readPauseMs);
    const { bytesRead } = await this.#file.read(this.#buffer, 0, readSizeBytes, offset);
    this.bytesRead += bytesRead;
    this.#bufferStart = offset;
    this.#bufferEnd = offset + bytesRead;
    return bytesRead >= requiredBytes;
  }

  #createCorruptionError(offset: number): Error {
    return new Error(
      `${this.#fileName} has a corrupt record at offset ${offset}; run zabra doctor for details`,
    );
  }
}

/** Initial number of records between two sparse index entries of a file. */
const initialIndexStride = 64;
/**
 * Maximum number of entries per index, and maximum number of cached indexes. These limits cap the cache at
 * 0.5 MB.
 */
const maxIndexEntries = 1024;
const maxIndexedFiles = 4;

/** A transaction as read from the log on disk. */
export interface LoggedTxn extends Omit<RecordHeader, "offset"> {
  readonly parts: readonly RecordOp[];
}

/** The range of transactions to read. `until` (a zxid) and `at` (a time) are inclusive upper bounds. */
export interface TxnRange {
  /**
   * If set, selects the first `count` transactions after this zxid. If null, selects the last `count`
   * transactions.
   */
  readonly after: bigint | null;
  readonly until: bigint;
  /** In ms since the Unix epoch. */
  readonly at: number;
  readonly count: number;
}

type IndexEntry = Pick<RecordHeader, "offset" | "zxid" | "at">;

/** A sparse index of every `stride`-th record in the part of a file that has been read. */
interface SparseIndex {
  stride: number;
  entries: IndexEntry[];
}

/**
 * Reads a range of consecutive transactions from the logs of a running server. Log files have no index, so
 * the first read of a file scans the record headers and builds a sparse index for later reads.
 */
export class LogRangeReader {
  readonly #logDir: string;
  readonly #indexByFile = new Map<string, SparseIndex>();
  /** Total bytes read from the files. */
  bytesRead = 0;

  constructor(logDir: string) {
    this.#logDir = logDir;
  }

  /** Resolves to the transactions, oldest first. Rejects if a file is unreadable or corrupt. */
  async read(range: TxnRange, shouldContinue: () => boolean): Promise<LoggedTxn[]> {
    const { after, until, count } = range;
    const files = (await readdir(this.#logDir))
      .flatMap((name) => {
        const zxid = parseLogName(name);
        return zxid === null || zxid > until ? [] : [{ name, zxid }];
      })
      .sort((a, b) => (a.zxid < b.zxid ? -1 : 1));
    const firstFileIndex = after === null ? 0 : files.findLastIndex(({ zxid }) => zxid <= after);
    let txns: LoggedTxn[] = [];
    for (const { name } of after === null ? files.toReversed() : files.slice(Math.max(0, firstFileIndex))) {
      if (txns.length >= count || !shouldContinue()) break;
      // The zxid ranges of log files may overlap, so exclude transactions that were already read.
      const remainingRange =
        after === null
          ? { until: (txns[0]?.zxid ?? until + 1n) - 1n }
          : { after: txns.at(-1)?.zxid ?? after };
      const fileTxns = await this.#readFile(
        name,
        { ...range, ...remainingRange, count: count - txns.length },
        shouldContinue,
      );
      txns = after === null ? [...fileTxns, ...txns] : [...txns, ...fileTxns];
    }
    return txns;
  }

  async #readFile(name: string, range: TxnRange, shouldContinue: () => boolean): Promise<LoggedTxn[]> {
    // A purge may have removed the file since it was listed.
    const file = await open(join(this.#logDir, name), "r").catch((error: unknown) => {
      if (getErrorCode(error) === "ENOENT") return null;
      throw error;
    });
    if (file === null) return [];
    const scanner = new LogScanner(file, name);
    try {
      const txns: LoggedTxn[] = [];
      for (const header of await scanHeaders(scanner, this.#getIndex(name), range, shouldContinue)) {
        const { offset: _, ...txn } = header;
        txns.push({ ...txn, parts: await scanner.readOps(header) });
      }
      return txns;
    } finally {
      this.bytesRead += scanner.bytesRead;
      await file.close();
    }
  }

  #getIndex(name: string): SparseIndex {
    const index = this.#indexByFile.get(name) ?? { stride: initialIndexStride, entries: [] };
    this.#indexByFile.delete(name);
    this.#indexByFile.set(name, index);
    const [oldestFileName] = this.#indexByFile.keys();
    if (this.#indexByFile.size > maxIndexedFiles) this.#indexByFile.delete(oldestFileName);
    return index;
  }
}

/** Returns the headers of the requested records in one file, extending the index as it scans. */
async function scanHeaders(
  scanner: LogScanner,
  index: SparseIndex,
  range: TxnRange,
  shouldContinue: () => boolean,
): Promise<RecordHeader[]> {
  const { after, until, at: timestamp, count } = range;
  const isAtOrBeforeCursor = (entry: IndexEntry): boolean =>
    entry.zxid <= (after ?? until) && entry.at <= timestamp;
  const lookbackCount = after === null ? Math.ceil(count / index.stride) : 0;
  const startEntryIndex = Math.max(0, index.entries.findLastIndex(isAtOrBeforeCursor) - lookbackCount);
  let recordNumber = startEntryIndex * index.stride;
  let headers: RecordHeader[] = [];
  await scanner.forEachHeader(index.entries[startEntryIndex]?.offset, (header) => {
    if (header.zxid > until || header.at > timestamp) return false;
    if (recordNumber++ === index.entries.length * index.stride) addIndexEntry(index, header);
    if (after === null || header.zxid > after) headers.push(header);
    if (headers.length > 2 * count) headers = headers.slice(-count);
    return header.zxid < until && (after === null || headers.length < count) && shouldContinue();
  });
  return headers.slice(-count);
}

function addIndexEntry(index: SparseIndex, { offset, zxid, at: timestamp }: IndexEntry): void {
  if (index.entries.push({ offset, zxid, at: timestamp }) <= maxIndexEntries) return;
  index.entries = index.entries.filter((_, i) => i % 2 === 0);
  index.stride *= 2;
}

/** Maximum number of transactions per response. */
const maxTxnsPerResponse = 100;

/**
 * Looks up past transactions for all consoles of a server. Reads transactions from the log on disk, and their
 * traces from memory.
 */
export class TxnHistory {
  readonly #context: AdminContext;
  readonly #recorder: FeedRecorder;
  #logReader: LogRangeReader | null = null;
  /** The value of `electionHistory.count` when `#logReader` was created. */
  #electionEntryCount = 0;
  /** Serializes log reads, so that only one read at a time competes with clients for the disk. */
  #pendingRead: Promise<unknown> = Promise.resolve();

  constructor(context: AdminContext, recorder: FeedRecorder) {
    this.#context = context;
    this.#recorder = recorder;
  }

  /**
   * Whether there is a log on disk. Members of `zabra dev --servers` have a data directory setting, but their
   * disk is simulated.
   */
  get hasLog(): boolean {
    const { memoryOnly, dataLogDir } = this.#context.config.disk;
    return !memoryOnly && existsSync(dataLogDir);
  }

  /**
   * Resolves to the transactions, oldest first. Rejects if the log cannot be read.
   *
   * @param shouldContinue Returns whether the console is still connected.
   */
  async read(
    query: TransactionsQuery,
    shouldContinue: () => boolean,
  ): Promise<readonly (TracedTxn | LoggedTxn)[]> {
    const count = Math.min(query.count, maxTxnsPerResponse);
    const { core, peer } = this.#context.stateMachines;
    // Stop at the last applied zxid, because the log may end with proposals that never commit.
    const lastAppliedZxid = core?.lastProcessedZxid ?? peer?.lastZxid ?? -1n;
    const until = parseHex(query.until ?? "") ?? lastAppliedZxid;
    const after = parseHex(query.after ?? "");
    const range = {
      after,
      until: until < lastAppliedZxid ? until : lastAppliedZxid,
      at: query.at ?? Infinity,
      count,
    };
    if (count === 0) return [];
    if (!this.hasLog) return this.#readFromMemory(range);
    const readPromise = this.#pendingRead.then(() => this.#getLogReader().read(range, shouldContinue));
    this.#pendingRead = readPromise.catch(() => undefined);
    const loggedTxns = await readPromise;
    const tracedByZxid = new Map(this.#getCommittedTxns().map((txn) => [txn.zxid, txn]));
    return loggedTxns.map((txn) => tracedByZxid.get(txn.zxid) ?? txn);
  }

  #getCommittedTxns(): readonly TracedTxn[] {
    return this.#recorder.txns.filter(({ isCommitted }) => isCommitted);
  }

  #readFromMemory({ after, until, at: timestamp, count }: TxnRange): readonly TracedTxn[] {
    const matchingTxns = this.#getCommittedTxns().filter((txn) => txn.zxid <= until && txn.at <= timestamp);
    return after === null
      ? matchingTxns.slice(-count)
      : matchingTxns.filter(({ zxid }) => zxid > after).slice(0, count);
  }

  /**
   * Returns the log reader. Recreates it after each election, because a new leader may truncate the log and
   * invalidate the index.
   */
  #getLogReader(): LogRangeReader {
    const { electionHistory, config } = this.#context;
    if (this.#logReader === null || electionHistory.count !== this.#electionEntryCount)
      this.#logReader = new LogRangeReader(join(config.disk.dataLogDir, "version-2"));
    this.#electionEntryCount = electionHistory.count;
    return this.#logReader;
  }
}
