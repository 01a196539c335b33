import { adler32, ChecksumBuffer } from "../../../protocol/checksums.ts";
import { minSharedBytes } from "../../../protocol/immutableBytes.ts";
import { allocateUninitialized } from "../../../protocol/jute/strings.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { isPoisonEnabled, poison } from "../../../protocol/poison.ts";
import { assert } from "../../util/assert.ts";
import { toError } from "../../util/errorInspection.ts";
import { formatLogName } from "./fileNames.ts";
import { datasync, hasErrorCode, type FileHandle, type FileSystem } from "./fileSystem.ts";
import {
  computePaddedSize,
  endOfRecordMarker,
  logHeaderBytes,
  recordHeaderBytes,
  writeLogHeader,
} from "./logFormat.ts";
import { encodePreviousZxid } from "./logGapsAndDuplicates.ts";
import type { LogEnd } from "./replacedFiles.ts";

/**
 * Buffer size of a long-lived block, enough for 1,000 writes of 1 KB. Unused pages take no physical memory.
 */
const checksumBufferBytes = 2 * 1024 * 1024;
const initialBufferBytes = 64 * 1024;
/** A buffer larger than this is freed after use, unless the block holds large values. */
const maxRetainedBufferBytes = 4 * 1024 * 1024;
const maxRetainedLargeValueBytes = 16 * 1024 * 1024;

/**
 * A batch of log transactions that is written to disk in a single write. Transactions are encoded directly
 * into the block's buffer, after the space reserved for the file header.
 */
class LogBlock {
  readonly #out: JuteWriter;
  readonly #memory: ChecksumBuffer | null;
  /** The range of the buffer that is written to disk. It ends after the last complete record. */
  #start = logHeaderBytes;
  #end = logHeaderBytes;
  count = 0;
  firstZxid = 0n;
  lastZxid = 0n;

  /**
   * @param isPersistent Whether the block is long-lived and reused. If so, it uses a buffer that supports
   *   in-place checksums, which is too expensive to set up for a short-lived block.
   */
  constructor(isPersistent: boolean) {
    const memory = isPersistent ? new ChecksumBuffer(checksumBufferBytes) : null;
    this.#memory = memory;
    this.#out = new JuteWriter(memory === null ? initialBufferBytes : checksumBufferBytes, (size) =>
      memory !== null && size <= checksumBufferBytes ? memory.bytes : allocateUninitialized(size),
    );
  }

  get isPersistent(): boolean {
    return this.#memory !== null;
  }

  get length(): number {
    return this.#end - this.#start;
  }

  get bytes(): Uint8Array {
    return this.#out.view(this.#start, this.#end);
  }

  /**
   * Returns the writer for the body of the next record. The record is discarded unless `endRecord` is called.
   */
  beginRecord(): JuteWriter {
    const out = this.#out;
    out.length = this.#end;
    out.claim(recordHeaderBytes);
    return out;
  }

  /** Completes the record. Returns the length of its body. */
  endRecord(zxid: bigint): number {
    const out = this.#out;
    const recordOffset = this.#end;
    const start = recordOffset + recordHeaderBytes;
    const size = out.length - start;
    out.patchInt(recordOffset, 0);
    out.patchInt(recordOffset + 4, this.#computeChecksum(start, out.length));
    out.patchInt(recordOffset + 8, size);
    out.writeByte(endOfRecordMarker);
    this.#end = out.length;
    if (this.count === 0) this.firstZxid = zxid;
    else assert(zxid > this.lastZxid, "zxids in a log block must increase");
    this.count++;
    this.lastZxid = zxid;
    return size;
  }

  #computeChecksum(start: number, end: number): number {
    // In-place checksums are unavailable once the writer has outgrown the `ChecksumBuffer`.
    if (this.#memory !== null && this.#out.capacity === checksumBufferBytes)
      return this.#memory.adler32(start, end);
    return adler32(this.#out.view(start, end), 0, end - start) | 0;
  }

  /** Prepends the file header to the first block of a file, so that both go to disk in a single write. */
  beginFile(previousZxid: bigint): void {
    this.#start = 0;
    writeLogHeader(this.bytes, previousZxid);
  }

  clear(): void {
    if (isPoisonEnabled) poison(this.bytes, 0, this.length);
    const hasLargeValues = this.length >= this.count * minSharedBytes;
    if (this.#out.capacity > (hasLargeValues ? maxRetainedLargeValueBytes : maxRetainedBufferBytes))
      this.#out.detach(initialBufferBytes);
    this.#start = this.#end = logHeaderBytes;
    this.count = 0;
  }
}

/** An in-flight block and the file handle used to write it. A handle performs one operation at a time. */
class WriteSlot {
  file: FileHandle | null = null;
  /** The block being written. Empty while `state` is "free". */
  block = new LogBlock(true);
  state: "free" | "writing" | "syncing" | "synced" | "failed" = "free";
  /** Completion callbacks, created once per slot so that the hot path does not allocate. */
  readonly onWritten: (error: Error | null) => void;
  readonly onWrittenAndSynced: (error: Error | null) => void;
  readonly onZeroed: () => void;
  readonly onSynced: (error: Error | null) => void;

  constructor(
    handleWritten: (slot: WriteSlot, error: Error | null, isSynced: boolean) => void,
    handleZeroed: (slot: WriteSlot) => void,
    handleSynced: (slot: WriteSlot, error: Error | null) => void,
  ) {
    this.onWritten = (error) => handleWritten(this, error, false);
    this.onWrittenAndSynced = (error) => handleWritten(this, error, true);
    this.onZeroed = () => handleZeroed(this);
    this.onSynced = (error) => handleSynced(this, error);
  }
}

/** Offset of the length field in a record header, after the checksum. */
const lengthOffset = 8;

/**
 * Opens an empty log file. The file may already exist, without transactions, if a crash interrupted its first
 * write. If the file does contain transactions, recovery did not see it and the recovered state is
 * incomplete. In that case, the promise rejects and the file is left untouched.
 */
async function openNewLog(fileSystem: FileSystem, path: string): Promise<FileHandle> {
  try {
    return await fileSystem.open(path, "wx");
  } catch (error) {
    if (!hasErrorCode(error, "EEXIST")) throw error;
  }
  const file = await fileSystem.open(path, "r+");
  try {
    const header = new Uint8Array(logHeaderBytes + recordHeaderBytes);
    await file.read(header, header.length, 0);
    if (new DataView(header.buffer).getInt32(logHeaderBytes + lengthOffset) !== 0)
      throw new Error(
        `${path} contains transactions but was not visible at startup; leaving it unchanged so that ` +
          "the next startup can read it",
      );
    await file.truncate(0);
    // The first block may be written with `writeAndSync`, which does not sync the truncation.
    await datasync(file);
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** Callbacks from the log writer to its owner. */
interface LogWriterListener {
  /**
   * Called when every transaction up to `lastZxid` is on disk. `bytes` is the length of the block that was
   * just synced.
   */
  onSynced(lastZxid: bigint, transactionCount: number, bytes: number): void;
  /** Called when the log has grown by `bytes` bytes on disk, including preallocated space. */
  onGrown?(bytes: number): void;
  /** Called before a new log file is created. A rejection is fatal. */
  beforeCreate?(): Promise<void>;
  /** Called when a new log file has been created durably. */
  onCreated?(name: string): void;
  /** Called once if the disk fails. No further transactions are acknowledged. */
  onFatal(error: Error): void;
}

export interface LogWriterOptions {
  readonly directory: string;
  readonly preAllocBytes: number;
  /**
   * Whether to sync the log after each write. With forceSync=no, a reply may be sent before its write is on
   * disk.
   */
  readonly forceSync: boolean;
  /** File size at which the log rolls over to a new file, or 0 for no limit. */
  readonly sizeLimitBytes: number;
}

/**
 * Maximum number of transactions in one write, or across all in-flight writes (ZooKeeper's maxBatchSize).
 * Recovery relies on this limit: at most this many transactions can follow a write that was lost in a crash.
 */
const maxBlockTransactions = 1000;

/**
 * Minimum number of transactions to flush before the end of the event-loop iteration. A smaller batch is not
 * worth the cost of an extra sync.
 */
const minEarlyFlushTransactions = 64;

/** Decay rate of `#peakPendingCount`. Each block written reduces the peak by `peak >> peakDecayShift`. */
const peakDecayShift = 5;

/**
 * Zeros used to prefill the file ahead of small writes. Writing to preallocated but unwritten space forces a
 * file system journal update on every sync, which takes longer than syncing a few transactions. Large blocks
 * skip the prefill because they are limited by disk throughput.
 */
const zeroBuffer = new Uint8Array(256 * 1024);
const maxSmallBlockBytes = 16 * 1024;

/** Maximum number of empty blocks pooled for bursts of writes. */
const maxSpareBlocks = 4;

/**
 * Maximum number of blocks synced concurrently on a slow disk. Each sync occupies one of the four threads in
 * Node's thread pool, and one thread must remain free for other work.
 */
const maxInFlightWrites = 3;

/**
 * Writes the transaction log with group commit: transactions accumulate in a block while the previous block
 * is being written. On a fast disk, a block is written and synced in one operation if the file supports that.
 * A block that preallocates space or prefills zeros takes separate operations, which share one sync. No
 * promise or closure is allocated per transaction or block. After a new file is created, its directory is
 * synced before anything in the file is considered durable.
 *
 *     append append append | flush -> write + sync -> onSynced | the next block starts immediately
 *
 * On a slow disk, subsequent blocks are written while the first is still syncing, so that no client waits for
 * two syncs. Each in-flight block uses a separate file handle because a write failure is reported only once
 * per handle. A block is reported as synced only after all earlier blocks are synced. Writes never overlap:
 * if the process died after a later block had overtaken an earlier one, the hole would look like corruption.
 */
export class LogWriter {
  readonly #fileSystem: FileSystem;
  readonly #options: LogWriterOptions;
  readonly #listener: LogWriterListener;
  #currentBlock = new LogBlock(true);
  /** Full blocks waiting to be written, oldest first. */
  #fullBlocks: LogBlock[] = [];
  /** Pool of empty blocks for reuse. Growing a new block would allocate about four times its final size. */
  readonly #spareBlocks: LogBlock[] = [];
  /** Slots for in-flight writes. Only the first slot is used while the disk is fast. */
  readonly #slots = Array.from({ length: maxInFlightWrites }, () => this.#createSlot());
  /** The in-flight writes, oldest first. */
  readonly #inFlightSlots: WriteSlot[] = [];
  #isNotifyingListener = false;
  #hasFailed = false;
  #isRollRequested = false;
  /** If set, the log rolls over to a new file after writing the first block that reaches this zxid. */
  #rollAfterZxid: bigint | null = null;
  #isFlushRequested = false;
  /** Recent peak number of unsynced transactions. */
  #peakPendingCount = 0;
  #path = "";
  /** Resolves when the additional file handles have opened or failed to open. */
  #extraHandlesReady: Promise<void> | null = null;
  #position = 0;
  /** End offset of the transactions that were reported through `onSynced`. */
  #syncedEndOffset = 0;
  #closedAfterFailure: Promise<void> | null = null;
  #fileSize = 0;
  /** End offset of the data or prefilled zeros written to the file. */
  #writtenEndOffset = 0;
  /** Size to preallocate for a new file after its first write, or 0 if no preallocation is pending. */
  #pendingPaddedSize = 0;
  /** File size reported through `onGrown` so far. */
  #reportedSize = 0;
  #onIdle: (() => void) | null = null;
  /** Zxid of the last transaction reported through `onSynced`. */
  #syncedZxid = -1n;
  /** The last zxid in the snapshots and logs that precede this writer's first log; 0 if unknown. */
  baseZxid = 0n;

  constructor(fileSystem: FileSystem, options: LogWriterOptions, listener: LogWriterListener) {
    this.#fileSystem = fileSystem;
    this.#options = options;
    this.#listener = listener;
  }

  #createSlot(): WriteSlot {
    return new WriteSlot(
      (slot, error, isSynced) => this.#onWritten(slot, error, isSynced),
      // Ignore prefill errors, such as ENOSPC. The sync determines whether the transactions are durable.
      (slot) => this.#sync(slot),
      (slot, error) => this.#onSynced(slot, error),
    );
  }

  /** The last zxid that is on disk. */
  get lastZxid(): bigint {
    return this.#syncedZxid === -1n ? this.baseZxid : this.#syncedZxid;
  }

  /** Number of transactions that are not on disk yet. */
  get pendingCount(): number {
    return (
      this.#fullBlocks.reduce((sum, block) => sum + block.count, this.#currentBlock.count) +
      this.#countInFlight()
    );
  }

  #countInFlight(): number {
    let count = 0;
    for (const { block } of this.#inFlightSlots) count += block.count;
    return count;
  }

  /** Whether the block being filled contains any transactions. */
  get hasBufferedTxns(): boolean {
    return this.#currentBlock.count > 0;
  }

  /**
   * True if half of a typical batch has accumulated and the disk can accept another write. Flushing at this
   * point keeps the disk busy while the other half arrives. Otherwise, the disk would be idle while clients
   * send, and clients would be idle while the disk syncs.
   */
  get isFlushDue(): boolean {
    return (
      this.#currentBlock.count >= Math.max(minEarlyFlushTransactions, this.#peakPendingCount >> 1) &&
      this.#findNextSlot() !== null
    );
  }

  /** Returns the writer for the body of the next transaction. The caller must call `end` afterward. */
  begin(): JuteWriter {
    if (this.#currentBlock.count >= maxBlockTransactions) {
      this.#fullBlocks.push(this.#currentBlock);
      this.#currentBlock = this.#spareBlocks.pop() ?? new LogBlock(false);
    }
    return this.#currentBlock.beginRecord();
  }

  /** Completes the transaction. Returns the length of its body. */
  end(zxid: bigint): number {
    const size = this.#currentBlock.endRecord(zxid);
    if (this.#hasFailed) this.#currentBlock.clear();
    return size;
  }

  /** Writes the buffered transactions, either immediately or after the current write. */
  flush(): void {
    if (this.#currentBlock.count === 0 || this.#hasFailed) return;
    const pendingCount = this.#currentBlock.count + this.#countInFlight();
    if (pendingCount > this.#peakPendingCount) this.#peakPendingCount = pendingCount;
    const slot = this.#findNextSlot();
    if (slot === null) {
      this.#isFlushRequested = true;
      return;
    }
    const fullBlock = this.#fullBlocks.shift();
    const block = fullBlock ?? this.#currentBlock;
    if (fullBlock === undefined) this.#currentBlock = slot.block;
    else if (slot.block.isPersistent || this.#spareBlocks.length < maxSpareBlocks)
      this.#spareBlocks.push(slot.block);
    assert(slot.state === "free" && block.count > 0, "a write requires a free slot and a nonempty block");
    slot.block = block;
    slot.state = "writing";
    this.#inFlightSlots.push(slot);
    this.#peakPendingCount -= this.#peakPendingCount >> peakDecayShift;
    this.#isFlushRequested = this.#fullBlocks.length > 0 || fullBlock !== undefined;
    if (slot.file === null || this.#isRollRequested)
      this.#rollAndWrite(slot).catch((error: unknown) => this.#fail(slot, error));
    else this.#write(slot, slot.file);
  }

  /** Returns the write slot for the next block, or null if the block must wait. */
  #findNextSlot(): WriteSlot | null {
    const previousSlot = this.#inFlightSlots.at(-1);
    if (previousSlot === undefined) return this.#slots[0];
    if (
      this.#inFlightSlots.length === maxInFlightWrites ||
      previousSlot.state === "writing" ||
      previousSlot.file?.isSlow !== true
    )
      return null;
    return this.#canWriteConcurrently(this.#fullBlocks[0] ?? this.#currentBlock)
      ? this.#findFreeSlot()
      : null;
  }

  /**
   * Returns whether a block can be written while earlier blocks are still syncing. The block must fit in the
   * space already allocated to the file, and the number of in-flight transactions must not exceed
   * `maxBlockTransactions`, which recovery relies on.
   */
  #canWriteConcurrently(block: LogBlock): boolean {
    const { preAllocBytes, sizeLimitBytes } = this.#options;
    return (
      !this.#isRollRequested &&
      this.#rollAfterZxid === null &&
      this.#countInFlight() + block.count <= maxBlockTransactions &&
      computePaddedSize(this.#position, this.#fileSize, preAllocBytes) === this.#fileSize &&
      !this.#shouldPrefill(block, this.#position + block.length) &&
      (sizeLimitBytes <= 0 || this.#position <= sizeLimitBytes)
    );
  }

  /**
   * Returns a free write slot. The first call starts opening the additional file handles, and the result is
   * null until they are open.
   */
  #findFreeSlot(): WriteSlot | null {
    this.#extraHandlesReady ??= this.#openExtraHandles(this.#path);
    return this.#slots.find(({ state, file }) => state === "free" && file !== null) ?? null;
  }

  async #openExtraHandles(path: string): Promise<void> {
    try {
      for (const slot of this.#slots.slice(1)) slot.file = await this.#fileSystem.open(path, "r+");
    } catch {
      // If a handle cannot be opened (for example, EMFILE), fall back to a single handle, as on a fast disk.
    }
  }

  /** The current or last file, and where its synced records end. Null if it has none yet. */
  get syncedEnd(): LogEnd | null {
    return this.#syncedEndOffset === 0 ? null : { path: this.#path, offset: this.#syncedEndOffset };
  }

  /** Rolls over to a new file once the buffered transactions have been written. */
  rollAfterPending(): void {
    if (this.#currentBlock.count > 0) this.#rollAfterZxid = this.#currentBlock.lastZxid;
    else this.#isRollRequested = true;
  }

  async #rollAndWrite(slot: WriteSlot): Promise<void> {
    const { directory } = this.#options;
    const { block } = slot;
    assert(this.#inFlightSlots.length === 1, "cannot roll the log while writes are in flight");
    this.#isRollRequested = false;
    await this.#closeFiles();
    await this.#listener.beforeCreate?.();
    const name = formatLogName(block.firstZxid);
    const path = `${directory}/${name}`;
    const file = await openNewLog(this.#fileSystem, path);
    // Assign the handle now so that `#closeFiles` closes it even if the next step fails.
    slot.file = file;
    this.#syncedEndOffset = 0;
    await this.#fileSystem.syncDirectory(directory);
    this.#listener.onCreated?.(name);
    this.#path = path;
    this.#position = 0;
    this.#writtenEndOffset = 0;
    this.#fileSize = logHeaderBytes;
    this.#reportedSize = 0;
    block.beginFile(encodePreviousZxid(this.lastZxid, block.firstZxid));
    this.#write(slot, file);
  }

  async #closeFiles(): Promise<void> {
    await this.#extraHandlesReady;
    this.#extraHandlesReady = null;
    for (const slot of this.#slots) {
      const { file } = slot;
      slot.file = null;
      await file?.close();
    }
  }

  #write(slot: WriteSlot, file: FileHandle): void {
    const { block, onWritten } = slot;
    const position = Math.max(this.#position, logHeaderBytes);
    const size = computePaddedSize(position, this.#fileSize, this.#options.preAllocBytes);
    const growthBytes = Math.max(size, this.#position + block.length) - this.#reportedSize;
    if (growthBytes > 0) {
      this.#reportedSize += growthBytes;
      this.#listener.onGrown?.(growthBytes);
    }
    if (size > this.#fileSize) {
      this.#fileSize = size;
      // Write the header before preallocating, so that a new file has a header even if the process is killed
      // here. ZooKeeper fails to start if a log begins with zeros.
      if (this.#position === 0) {
        this.#pendingPaddedSize = size;
        file.write(block.bytes, 0, onWritten);
        return;
      }
      file.truncate(size).then(
        () => file.write(block.bytes, this.#position, onWritten),
        (error: unknown) => this.#fail(slot, error),
      );
      return;
    }
    // The next block cannot start during `writeAndSync`, which does not report when its write is complete.
    const needsSeparateSync = file.isSlow || this.#shouldPrefill(block, this.#position + block.length);
    if (file.writeAndSync !== undefined && this.#options.forceSync && !needsSeparateSync)
      file.writeAndSync(block.bytes, this.#position, slot.onWrittenAndSynced);
    else file.write(block.bytes, this.#position, onWritten);
  }

  #onWritten(slot: WriteSlot, error: Error | null, isSynced: boolean): void {
    if (error !== null || this.#hasFailed) return this.#fail(slot, error);
    assert(slot.state === "writing", "write completed for a block that was not being written");
    this.#position += slot.block.length;
    if (isSynced) {
      slot.state = "syncing";
      return this.#onSynced(slot, null);
    }
    const { file } = slot;
    const paddedSize = this.#pendingPaddedSize;
    this.#pendingPaddedSize = 0;
    if (file === null || paddedSize <= this.#position) return this.#prefillZeros(slot);
    file.truncate(paddedSize).then(
      () => this.#prefillZeros(slot),
      (truncateError: unknown) => this.#fail(slot, truncateError),
    );
  }

  /** Returns whether to prefill zeros after a block that ends at `end`. */
  #shouldPrefill({ length }: LogBlock, end: number): boolean {
    return (
      end > this.#writtenEndOffset &&
      end < this.#fileSize &&
      length <= maxSmallBlockBytes &&
      this.#options.forceSync
    );
  }

  #prefillZeros(slot: WriteSlot): void {
    const start = this.#position;
    if (slot.file === null || !this.#shouldPrefill(slot.block, start)) return this.#sync(slot);
    const end = Math.min(start + zeroBuffer.length, this.#fileSize);
    this.#writtenEndOffset = end;
    slot.file.write(zeroBuffer.subarray(0, end - start), start, slot.onZeroed);
  }

  #sync(slot: WriteSlot): void {
    slot.state = "syncing";
    if (slot.file === null || !this.#options.forceSync) return this.#onSynced(slot, null);
    slot.file.datasync(slot.onSynced);
    if (this.#isFlushRequested) this.flush();
  }

  #onSynced(slot: WriteSlot, error: Error | null): void {
    if (error !== null) return this.#fail(slot, error);
    assert(slot.state === "syncing", "sync completed for a block that was not being synced");
    slot.state = "synced";
    // Avoid reentrancy: a sync that completes inside a listener callback is reported after that callback
    // returns.
    if (this.#isNotifyingListener) return;
    this.#isNotifyingListener = true;
    while (!this.#hasFailed && this.#inFlightSlots.length > 0 && this.#inFlightSlots[0].state === "synced")
      this.#completeOldestWrite();
    this.#isNotifyingListener = false;
    if (this.#inFlightSlots.length === 0) this.#notifyIdle();
  }

  #completeOldestWrite(): void {
    const slot = this.#inFlightSlots[0];
    this.#inFlightSlots.shift();
    const { lastZxid, count, length } = slot.block;
    assert(lastZxid > this.#syncedZxid, "transactions synced out of order");
    this.#syncedZxid = lastZxid;
    this.#syncedEndOffset += length;
    const { sizeLimitBytes } = this.#options;
    if (sizeLimitBytes > 0 && this.#position > sizeLimitBytes) this.#isRollRequested = true;
    if (this.#rollAfterZxid !== null && lastZxid >= this.#rollAfterZxid) {
      this.#isRollRequested = true;
      this.#rollAfterZxid = null;
    }
    slot.block.clear();
    slot.state = "free";
    if (this.#isFlushRequested) this.flush();
    this.#listener.onSynced(lastZxid, count, length);
  }

  /** Handles a fatal error. The disk state is unknown after a failed write, so nothing is retried. */
  #fail(slot: WriteSlot, error: unknown): void {
    slot.state = "failed";
    if (!this.#hasFailed) {
      this.#hasFailed = true;
      this.#listener.onFatal(toError(error));
    }
    this.#notifyIdle();
  }

  #notifyIdle(): void {
    const onIdle = this.#onIdle;
    this.#onIdle = null;
    onIdle?.();
  }

  /**
   * Removes the unacknowledged end of the log. After a failed sync, the page cache can show data that no
   * later sync writes to disk. The next startup would load that data and acknowledge it as durable.
   */
  async #truncateAndClose(): Promise<void> {
    // A write that reached the file after the truncation would leave a hole.
    while (this.#inFlightSlots.some(({ state }) => state === "writing"))
      await new Promise<void>((resolve) => (this.#onIdle = resolve));
    try {
      await this.#slots[0].file?.truncate(this.#syncedEndOffset);
    } finally {
      await this.#closeFiles();
    }
  }

  /**
   * Flushes all buffered transactions and closes the files. After a failure, discards the unsynced
   * transactions instead, and rejects if they may remain in the file.
   */
  async close(): Promise<void> {
    while (!this.#hasFailed && (this.#inFlightSlots.length > 0 || this.#currentBlock.count > 0)) {
      const idlePromise = new Promise<void>((resolve) => (this.#onIdle = resolve));
      this.flush();
      await idlePromise;
    }
    if (this.#hasFailed) return (this.#closedAfterFailure ??= this.#truncateAndClose());
    assert(this.pendingCount === 0, "log closed with unsynced transactions");
    await this.#closeFiles();
  }
}
