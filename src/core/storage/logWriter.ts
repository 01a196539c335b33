import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { assert } from "../assert.ts";
import { asError } from "../thrown.ts";
import type { FileHandle, FileSystem } from "./fileSystem.ts";
import { logName } from "./fileNames.ts";
import { LogBlock, Lane } from "./logBlock.ts";
import { previousZxidForHeader } from "./logChain.ts";
import { logHeaderBytes, paddedSize } from "./txnLogFormat.ts";
import { openNewLog } from "./openNewLog.ts";

/** The interface of the writer to its owner. */
export interface LogWriterEvents {
  /**
   * Every transaction up to `lastZxid` is on disk. `bytes` is the length of the block that was just synced.
   */
  onSynced(lastZxid: bigint, transactionCount: number, bytes: number): void;
  /** The log takes `bytes` bytes more on disk, written or preallocated. */
  onGrown?(bytes: number): void;
  /** The disk has failed. No further transactions will be acknowledged. Called once. */
  onFatal(error: Error): void;
}

export interface LogWriterOptions {
  readonly directory: string;
  readonly preAllocBytes: number;
  /** False disables syncs (forceSync=no). A reply may then be sent before its write is on disk. */
  readonly forceSync: boolean;
  /** Size after which a new file begins; 0 for no limit. */
  readonly sizeLimitBytes: number;
}

/**
 * Maximum number of transactions in one write, or in several writes in flight (maxBatchSize of Apache).
 * Recovery relies on it: after a write that a crash has lost, no more than this many can follow.
 */
const blockTransactionsMax = 1000;

/**
 * Minimum number of transactions that are written before the turn of the event loop ends. For fewer, an
 * additional sync costs too much.
 */
const dueTransactionsMin = 64;

/** With each block, `#peak` falls by this power of two. */
const peakFadeShift = 5;

/**
 * Zeros that are written ahead after a small block that has reached unwritten space. If space is only
 * preallocated, the file system updates its own journal at each sync. That takes longer than syncing a few
 * transactions. Large blocks need no zeros, because the speed of the disk limits them.
 */
const zeros = new Uint8Array(256 * 1024);
const smallBlockBytes = 16 * 1024;

/** Maximum number of empty blocks that are kept for busy times. */
const spareBlocksMax = 4;

/**
 * Maximum number of blocks that a slow disk syncs at once. Each one takes a thread of Node's pool, which has
 * four, and other work needs one, too.
 */
const lanesMax = 3;

/**
 * Group commit: transactions gather in one block while the last one is being written. Each block costs one
 * write and one fdatasync, and sometimes a write of zeros ahead. No promise or closure is made for each
 * transaction or block. The folder of a new file is synced before anything in the file counts as on disk.
 *
 *     append append append | flush -> write + fdatasync -> onSynced | the next block goes at once
 *
 * While a slow disk syncs one block, the next ones are written, too, so that no client waits for two syncs.
 * Each block has a handle of its own, because a failed write is reported only once per handle. A block counts
 * as synced when all earlier ones are.
 */
export class LogWriter {
  readonly #fileSystem: FileSystem;
  readonly #options: LogWriterOptions;
  readonly #events: LogWriterEvents;
  #filling = new LogBlock(true);
  /** Full blocks that wait to be written, oldest first. */
  #full: LogBlock[] = [];
  /** Empty blocks for reuse. Growing a new one takes four times its memory. */
  readonly #spare: LogBlock[] = [];
  /** While the disk is fast, only the first one is used. */
  readonly #lanes = Array.from({ length: lanesMax }, () => this.#newLane());
  /** The ways in use, the one with the oldest block first. */
  readonly #inFlight: Lane[] = [];
  #isTelling = false;
  #failed = false;
  #rollRequested = false;
  /** The block that contains this zxid, or ends after it, is the last one in its file. */
  #rollAfterZxid: bigint | null = null;
  #wantsFlush = false;
  /** Recent maximum of transactions that were not on disk at the same time. */
  #peak = 0;
  #path = "";
  /** Resolves when the other handles are open, or could not be opened. */
  #opening: Promise<void> | null = null;
  #position = 0;
  #fileSize = 0;
  /** Everything before this offset was written, if only with zeros. */
  #writtenTo = 0;
  /** Size to which a new file is extended after its first write; 0 otherwise. */
  #padTo = 0;
  /** The size that `onGrown` has reported so far. */
  #reportedSize = 0;
  #idle: (() => void) | null = null;
  /** The last transaction that `onSynced` has reported. */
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
      // If there is no room for the zeros, that does no harm: the sync tells whether the transactions are on
      // disk.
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

  /** Whether the next block already contains transactions. */
  get hasGathered(): boolean {
    return this.#filling.count > 0;
  }

  /**
   * Whether half of the usual number of transactions has gathered and the disk can take them. If they are
   * written now, the disk works while the other half arrives. Otherwise clients and disk would wait for each
   * other.
   */
  get isDue(): boolean {
    return this.#filling.count >= Math.max(dueTransactionsMin, this.#peak >> 1) && this.#nextLane() !== null;
  }

  /** Returns the writer for the body of the next transaction. `end` must follow. */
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

  /** Writes the gathered transactions, at once or after the present block. */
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

  /** Returns the lane that the next block can take now, or null. */
  #nextLane(): Lane | null {
    const before = this.#inFlight.at(-1);
    if (before === undefined) return this.#lanes[0];
    if (this.#inFlight.length === lanesMax || before.state === "writing" || before.file?.isSlow !== true)
      return null;
    return this.#fitsBeside(this.#full[0] ?? this.#filling) ? this.#openLane() : null;
  }

  /**
   * Whether a block may be written while earlier ones are being synced. It must fit into the space that the
   * file already has. The total number of transactions in flight must not exceed what recovery expects after
   * a lost write.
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

  /** Returns a free lane. The first call starts opening the handles and returns null until they are open. */
  #openLane(): Lane | null {
    this.#opening ??= this.#openBeside(this.#path);
    return this.#lanes.find(({ state, file }) => state === "free" && file !== null) ?? null;
  }

  async #openBeside(path: string): Promise<void> {
    try {
      for (const lane of this.#lanes.slice(1)) lane.file = await this.#fileSystem.open(path, "r+");
    } catch {
      // For example, too many files may be open. The writer then uses one handle, as with a fast disk.
    }
  }

  /** Begins a new file after the block that is being filled. */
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
    // Set here, so that the file is closed with the others even if the next step fails.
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
      // A new file begins with its header, even if the process is killed now. Apache does not start if a log
      // begins with zeros.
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

  /** Whether zeros are to be written after a block that ends at `end`. */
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
    // A sync that ends within another callback is reported after it.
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

  /** The state of the disk after a failed write is unknown, so nothing is tried again. */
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

  /** Writes everything that has gathered and closes the files. */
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
