import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { assert } from "../assert.ts";
import { asError } from "../thrown.ts";
import type { FileHandle, FileSystem } from "./fileSystem.ts";
import { logName } from "./fileNames.ts";
import { LogBlock, Lane } from "./logBlock.ts";
import { previousZxidForHeader } from "./logChain.ts";
import { logHeaderBytes, paddedSize } from "./txnLogFormat.ts";
import { openNewLog } from "./openNewLog.ts";

/** Callbacks from the log writer to its owner. */
export interface LogWriterEvents {
  /**
   * Every transaction up to `lastZxid` is on disk. `bytes` is the length of the block that was just synced.
   */
  onSynced(lastZxid: bigint, transactionCount: number, bytes: number): void;
  /** The log has grown by `bytes` bytes on disk, including preallocated space. */
  onGrown?(bytes: number): void;
  /** The disk has failed. No further transactions will be acknowledged. Called once. */
  onFatal(error: Error): void;
}

export interface LogWriterOptions {
  readonly directory: string;
  readonly preAllocBytes: number;
  /** False disables syncs (forceSync=no). A reply may then be sent before its write is on disk. */
  readonly forceSync: boolean;
  /** File size at which the log rolls over to a new file, or 0 for no limit. */
  readonly sizeLimitBytes: number;
}

/**
 * Maximum number of transactions in one write, or across all in-flight writes (ZooKeeper's maxBatchSize).
 * Recovery relies on this limit: at most this many transactions can follow a write that was lost in a crash.
 */
const blockTransactionsMax = 1000;

/**
 * Minimum number of transactions to flush before the end of the event-loop iteration. A smaller batch is not
 * worth the cost of an extra sync.
 */
const dueTransactionsMin = 64;

/** Decay rate of `#peak`: each block reduces it by `#peak >> peakFadeShift`. */
const peakFadeShift = 5;

/**
 * Zeros used to prefill the file after a small block reaches unwritten space. Writing to space that is only
 * preallocated makes the file system update its journal on every sync, which takes longer than syncing a few
 * transactions. Large blocks skip the prefill because they are limited by disk throughput.
 */
const zeros = new Uint8Array(256 * 1024);
const smallBlockBytes = 16 * 1024;

/** Maximum number of empty blocks pooled for bursts of writes. */
const spareBlocksMax = 4;

/**
 * Maximum number of blocks synced concurrently on a slow disk. Each sync occupies one of the four threads in
 * Node's thread pool, and one thread must remain free for other work.
 */
const lanesMax = 3;

/**
 * Writes the transaction log with group commit: transactions accumulate in a block while the previous block
 * is being written. Each block costs one write and one fdatasync, plus an occasional write to prefill zeros.
 * No promise or closure is allocated per transaction or block. After a new file is created, its directory is
 * synced before anything in the file is considered durable.
 *
 *     append append append | flush -> write + fdatasync -> onSynced | the next block starts immediately
 *
 * On a slow disk, subsequent blocks are written while the first is still syncing, so that no client waits for
 * two syncs. Each in-flight block uses a separate file handle because a write failure is reported only once
 * per handle. A block is reported as synced only after all earlier blocks are synced.
 */
export class LogWriter {
  readonly #fileSystem: FileSystem;
  readonly #options: LogWriterOptions;
  readonly #events: LogWriterEvents;
  #filling = new LogBlock(true);
  /** Full blocks waiting to be written, oldest first. */
  #full: LogBlock[] = [];
  /** Pool of empty blocks. Growing a new block allocates four times its final size. */
  readonly #spare: LogBlock[] = [];
  /** Slots for in-flight writes. Only the first slot is used while the disk is fast. */
  readonly #lanes = Array.from({ length: lanesMax }, () => this.#newLane());
  /** The in-flight writes, oldest first. */
  readonly #inFlight: Lane[] = [];
  #isTelling = false;
  #failed = false;
  #rollRequested = false;
  /** The log rolls over after the first block that reaches this zxid. */
  #rollAfterZxid: bigint | null = null;
  #wantsFlush = false;
  /** Recent peak number of unsynced transactions. */
  #peak = 0;
  #path = "";
  /** Resolves when the additional file handles have opened or failed to open. */
  #opening: Promise<void> | null = null;
  #position = 0;
  #fileSize = 0;
  /** The file has been written up to this offset, with either data or zeros. */
  #writtenTo = 0;
  /** Size to extend a new file to after its first write, or 0 if no extension is pending. */
  #padTo = 0;
  /** File size reported through `onGrown` so far. */
  #reportedSize = 0;
  #idle: (() => void) | null = null;
  /** Zxid of the last transaction reported through `onSynced`. */
  #syncedZxid = -1n;
  /** The last zxid in the snapshots and logs that precede this writer's first log; 0 if unknown. */
  baseZxid = 0n;

  constructor(fileSystem: FileSystem, options: LogWriterOptions, events: LogWriterEvents) {
    this.#fileSystem = fileSystem;
    this.#options = options;
    this.#events = events;
  }

  #newLane(): Lane {
    return new Lane(
      (lane, error) => this.#written(lane, error),
      // Failing to prefill zeros for lack of space is harmless. The sync determines whether the transactions
      // are durable.
      (lane) => this.#sync(lane),
      (lane, error) => this.#synced(lane, error),
    );
  }

  /** The last zxid that is on disk. */
  get lastZxid(): bigint {
    return this.#syncedZxid === -1n ? this.baseZxid : this.#syncedZxid;
  }

  /** Number of transactions that are not on disk yet. */
  get pendingCount(): number {
    return this.#full.reduce((sum, block) => sum + block.count, this.#filling.count) + this.#countInFlight();
  }

  #countInFlight(): number {
    let count = 0;
    for (const { block } of this.#inFlight) count += block.count;
    return count;
  }

  /** Whether the block being filled contains any transactions. */
  get hasGathered(): boolean {
    return this.#filling.count > 0;
  }

  /**
   * Whether half of a typical batch has accumulated and the disk can accept another write. Flushing at this
   * point keeps the disk busy while the other half arrives. Otherwise, the clients and the disk would take
   * turns waiting for each other.
   */
  get isDue(): boolean {
    return this.#filling.count >= Math.max(dueTransactionsMin, this.#peak >> 1) && this.#nextLane() !== null;
  }

  /** Returns the writer for the body of the next transaction. The caller must call `end` afterward. */
  begin(): JuteWriter {
    if (this.#filling.count >= blockTransactionsMax) {
      this.#full.push(this.#filling);
      this.#filling = this.#spare.pop() ?? new LogBlock(false);
    }
    return this.#filling.begin();
  }

  /** Completes the transaction. Returns the length of its body. */
  end(zxid: bigint): number {
    const size = this.#filling.end(zxid);
    if (this.#failed) this.#filling.clear();
    return size;
  }

  /** Writes the buffered transactions, either immediately or after the current write. */
  flush(): void {
    if (this.#filling.count === 0 || this.#failed) return;
    const pending = this.#filling.count + this.#countInFlight();
    if (pending > this.#peak) this.#peak = pending;
    const lane = this.#nextLane();
    if (lane === null) {
      this.#wantsFlush = true;
      return;
    }
    const full = this.#full.shift();
    const block = full ?? this.#filling;
    if (full === undefined) this.#filling = lane.block;
    else if (lane.block.isLasting || this.#spare.length < spareBlocksMax) this.#spare.push(lane.block);
    assert(
      lane.state === "free" && block.count > 0,
      "a block goes to disk empty, or in the place of another",
    );
    lane.block = block;
    lane.state = "writing";
    this.#inFlight.push(lane);
    this.#peak -= this.#peak >> peakFadeShift;
    this.#wantsFlush = this.#full.length > 0 || full !== undefined;
    if (lane.file === null || this.#rollRequested)
      this.#openThenWrite(lane).catch((error: unknown) => this.#fail(error));
    else this.#write(lane, lane.file);
  }

  /** Returns the write slot for the next block, or null if the block must wait. */
  #nextLane(): Lane | null {
    const before = this.#inFlight.at(-1);
    if (before === undefined) return this.#lanes[0];
    if (this.#inFlight.length === lanesMax || before.state === "writing" || before.file?.isSlow !== true)
      return null;
    return this.#fitsBeside(this.#full[0] ?? this.#filling) ? this.#openLane() : null;
  }

  /**
   * Returns whether a block can be written while earlier blocks are still syncing. The block must fit in the
   * space already allocated to the file, and the total number of in-flight transactions must not exceed what
   * recovery tolerates after a lost write.
   */
  #fitsBeside(next: LogBlock): boolean {
    const { preAllocBytes, sizeLimitBytes } = this.#options;
    return (
      !this.#rollRequested &&
      this.#rollAfterZxid === null &&
      this.#countInFlight() + next.count <= blockTransactionsMax &&
      paddedSize(this.#position, this.#fileSize, preAllocBytes) === this.#fileSize &&
      !this.#wantsZeros(next, this.#position + next.length) &&
      (sizeLimitBytes <= 0 || this.#position <= sizeLimitBytes)
    );
  }

  /**
   * Returns a free write slot. The first call starts opening the additional file handles, and the result is
   * null until they are open.
   */
  #openLane(): Lane | null {
    this.#opening ??= this.#openBeside(this.#path);
    return this.#lanes.find(({ state, file }) => state === "free" && file !== null) ?? null;
  }

  async #openBeside(path: string): Promise<void> {
    try {
      for (const lane of this.#lanes.slice(1)) lane.file = await this.#fileSystem.open(path, "r+");
    } catch {
      // For example, too many open files. The writer falls back to a single handle, as on a fast disk.
    }
  }

  /** Rolls over to a new file after the block that is being filled. */
  rollAfterPending(): void {
    if (this.#filling.count > 0) this.#rollAfterZxid = this.#filling.lastZxid;
    else this.#rollRequested = true;
  }

  async #openThenWrite(lane: Lane): Promise<void> {
    const { directory } = this.#options;
    const { block } = lane;
    assert(this.#inFlight.length === 1, "a new log begins while blocks are still written to the last one");
    this.#rollRequested = false;
    await this.#closeFiles();
    const path = `${directory}/${logName(block.firstZxid)}`;
    const file = await openNewLog(this.#fileSystem, path);
    // Assign the handle now so that `#closeFiles` closes it even if the next step fails.
    lane.file = file;
    await this.#fileSystem.syncDirectory(directory);
    this.#path = path;
    this.#position = 0;
    this.#writtenTo = 0;
    this.#fileSize = logHeaderBytes;
    this.#reportedSize = 0;
    block.beginFile(previousZxidForHeader(this.lastZxid, block.firstZxid));
    this.#write(lane, file);
  }

  async #closeFiles(): Promise<void> {
    await this.#opening;
    this.#opening = null;
    for (const lane of this.#lanes) {
      const { file } = lane;
      lane.file = null;
      await file?.close();
    }
  }

  #write({ block, onWritten }: Lane, file: FileHandle): void {
    const position = Math.max(this.#position, logHeaderBytes);
    const size = paddedSize(position, this.#fileSize, this.#options.preAllocBytes);
    const grown = Math.max(size, this.#position + block.length) - this.#reportedSize;
    if (grown > 0) {
      this.#reportedSize += grown;
      this.#events.onGrown?.(grown);
    }
    if (size > this.#fileSize) {
      this.#fileSize = size;
      // Write the header before preallocating, so that a new file has a header even if the process is killed
      // here. ZooKeeper fails to start if a log begins with zeros.
      if (this.#position === 0) {
        this.#padTo = size;
        file.write(block.bytes, 0, onWritten);
        return;
      }
      file.truncate(size).then(
        () => file.write(block.bytes, this.#position, onWritten),
        (error: unknown) => this.#fail(error),
      );
      return;
    }
    file.write(block.bytes, this.#position, onWritten);
  }

  #written(lane: Lane, error: Error | null): void {
    if (error !== null) return this.#fail(error);
    assert(lane.state === "writing", "a block is written that was not given to the disk");
    this.#position += lane.block.length;
    const { file } = lane;
    const padTo = this.#padTo;
    this.#padTo = 0;
    if (file === null || padTo <= this.#position) return this.#zeroAhead(lane);
    file.truncate(padTo).then(
      () => this.#zeroAhead(lane),
      (failure: unknown) => this.#fail(failure),
    );
  }

  /** Returns whether to prefill zeros after a block that ends at `end`. */
  #wantsZeros({ length }: LogBlock, end: number): boolean {
    return (
      end > this.#writtenTo && end < this.#fileSize && length <= smallBlockBytes && this.#options.forceSync
    );
  }

  #zeroAhead(lane: Lane): void {
    const at = this.#position;
    if (lane.file === null || !this.#wantsZeros(lane.block, at)) return this.#sync(lane);
    const end = Math.min(at + zeros.length, this.#fileSize);
    this.#writtenTo = end;
    lane.file.write(zeros.subarray(0, end - at), at, lane.onZeroed);
  }

  #sync(lane: Lane): void {
    lane.state = "syncing";
    if (lane.file === null || !this.#options.forceSync) return this.#synced(lane, null);
    lane.file.datasync(lane.onSynced);
    if (this.#wantsFlush) this.flush();
  }

  #synced(lane: Lane, error: Error | null): void {
    if (error !== null) return this.#fail(error);
    assert(lane.state === "syncing", "a block counts as synced before it is written");
    lane.state = "synced";
    // If a sync completes inside another callback, it is reported after that callback returns.
    if (this.#isTelling) return;
    this.#isTelling = true;
    while (!this.#failed && this.#inFlight.length > 0 && this.#inFlight[0].state === "synced")
      this.#tellOldest();
    this.#isTelling = false;
    if (this.#inFlight.length === 0) this.#becomeIdle();
  }

  #tellOldest(): void {
    const lane = this.#inFlight[0];
    this.#inFlight.shift();
    const { lastZxid, count, length } = lane.block;
    assert(lastZxid > this.#syncedZxid, "transactions are confirmed out of their order");
    this.#syncedZxid = lastZxid;
    const { sizeLimitBytes } = this.#options;
    if (sizeLimitBytes > 0 && this.#position > sizeLimitBytes) this.#rollRequested = true;
    if (this.#rollAfterZxid !== null && lastZxid >= this.#rollAfterZxid) {
      this.#rollRequested = true;
      this.#rollAfterZxid = null;
    }
    lane.block.clear();
    lane.state = "free";
    if (this.#wantsFlush) this.flush();
    this.#events.onSynced(lastZxid, count, length);
  }

  /** Handles a fatal error. The disk state is unknown after a failed write, so nothing is retried. */
  #fail(error: unknown): void {
    if (this.#failed) return;
    this.#failed = true;
    this.#events.onFatal(asError(error));
    this.#becomeIdle();
  }

  #becomeIdle(): void {
    const idle = this.#idle;
    this.#idle = null;
    idle?.();
  }

  /** Flushes all buffered transactions and closes the files. */
  async close(): Promise<void> {
    while (!this.#failed && (this.#inFlight.length > 0 || this.#filling.count > 0)) {
      const done = new Promise<void>((resolve) => (this.#idle = resolve));
      this.flush();
      await done;
    }
    assert(this.#failed || this.pendingCount === 0, "a log is closed before all of it is on disk");
    await this.#closeFiles();
  }
}
