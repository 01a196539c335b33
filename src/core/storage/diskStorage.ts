import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { getCounter } from "../../../protocol/zxidAndHex.ts";
import { assert } from "../../util/assert.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { stageFile } from "./atomicFile.ts";
import { CatchUpReader } from "./catchUpReader.ts";
import { SnapshotCanceledError } from "./errors.ts";
import { formatSnapshotName, parseLogName, parseSnapshotName, unusedFilePrefix } from "./fileNames.ts";
import { datasync, writeAt, type FileSystem } from "./fileSystem.ts";
import { formatFinalSnapshotName, omitSyncs, recordShutdown } from "./finalSnapshot.ts";
import { findDataFiles, listExistingDir, type LogFile, type StorageDirs } from "./findDataFiles.ts";
import { LogDirectory } from "./logDirectoryId.ts";
import { LogWriter } from "./logWriter.ts";
import { purgeDataDirs } from "./purge.ts";
import { copyCurrentData, replaceCorruptData } from "./quarantineCorruptData.ts";
import { ReplacedFileDetector, type LogEnd } from "./replacedFiles.ts";
import { SnapshotTrigger, type SnapshotTriggerOptions } from "./snapCountTrigger.ts";
import type { Inflater } from "./snapshotReader.ts";
import {
  prepareSnapshot,
  writeSnapshot,
  type Deflater,
  type SliceWaiter,
  type SnapshotOptions,
  type WrittenSnapshot,
} from "./snapshotWriter.ts";
import { recover, replayLogs, type RecoveryResult } from "./startupRecovery.ts";
import { truncateAfter } from "./truncation.ts";
import type { RecoveryListener, SnapshotSink, SnapshotSource, TxnLog, TxnSink } from "./types.ts";

/**
 * Once the log has grown by `unpacedLogBytes` during a snapshot, the snapshot advances by this many bytes
 * for each logged byte. A crash replays what was logged during two snapshots, which is then about the size
 * of one snapshot.
 */
const snapshotBytesPerLogByte = 2;
/** Replaying this much takes about a second, which is not worth delaying clients for. */
const unpacedLogBytes = 64 * 1024 * 1024;

export const deletedFilesMessage =
  "a snapshot or transaction log that a restart needs was deleted or replaced; writing a new snapshot. Delete old " +
  "files only with autopurge or zabra purge";

/** A snapshot of up to this size is never canceled, because it is normally finished in milliseconds. */
const maxShortSnapshotBytes = 1024 * 1024;

/**
 * - `background`: throttled, and canceled by `drain`, `drainLog` or a shutdown.
 * - `awaited`: runs at full speed, and is canceled by a shutdown.
 * - `required`: runs at full speed, and is never canceled, because no other file holds its data.
 */
type SnapshotPriority = "background" | "awaited" | "required";

/** Storage settings from zoo.cfg. Sizes are in bytes. */
export interface StorageOptions extends SnapshotTriggerOptions {
  readonly dirs: StorageDirs;
  readonly maxJuteLength: number;
  readonly trustEmptySnapshot: boolean;
  readonly datadirAutocreate: boolean;
  readonly dbAutocreate: boolean;
  /** See `RecoveryOptions`. */
  readonly canSyncFromLeader?: boolean;
  readonly isEmptyStartExpected?: boolean;
  readonly soleVoterConfigVersion?: bigint | null;
  readonly preAllocBytes: number;
  readonly forceSync: boolean;
  readonly txnLogSizeLimitBytes: number;
  readonly snapshot: SnapshotOptions;
}

/** Storage dependencies provided by the server's I/O layer. */
interface StorageDeps {
  readonly fileSystem: FileSystem;
  readonly random: () => number;
  /**
   * Yields to the event loop, then resolves to the maximum number of znodes for the next snapshot slice. The
   * snapshot is throttled unless `isUrgent` indicates that it is awaited or lags behind the log.
   */
  readonly waitForNextSlice: (isUrgent: boolean) => Promise<number>;
  readonly createDeflater: () => Deflater;
  readonly createInflater: () => Inflater;
}

/** Callbacks from the storage layer to the server. */
export interface StorageListener extends RecoveryListener {
  onSynced(lastZxid: bigint, transactionCount: number, bytes: number): void;
  onFatal(error: Error): void;
  /** Called when the log reaches the snapshot threshold. The server should then call `takeSnapshot`. */
  onSnapshotDue(): void;
  /** While this returns false, as it does during a sync with the leader, a snapshot that is due waits. */
  canTakeSnapshot?(): boolean;
  /** Resolves to true if a directory is missing, and `replaceDeletedFiles` is called once it exists again. */
  isAwaitingDirectory?(): Promise<boolean>;
}

/** A snapshot that has been written to disk but not yet installed as the server's state. */
export interface PreparedState {
  /** Installs the snapshot so that it is loaded at startup. Its zxid must exceed every zxid in the logs. */
  install(): Promise<void>;
  /** Deletes the staged snapshot file without installing it. */
  remove(): Promise<void>;
}

/** The committed state of a server that is serving clients. */
export interface AppliedState {
  readonly lastProcessedZxid: bigint;
  createSnapshotSource(): SnapshotSource;
}

/** Delays the creation of the next log, and with it every further acknowledgment. */
class LogHold {
  /** Whether the log writer is waiting, so that no transaction can go to the previous log. */
  isReached = false;
  release?: () => void;
  readonly released = new Promise<void>((resolve) => (this.release = resolve));
}

/** A server's storage, either on disk or in memory. */
export interface ServerStorage extends TxnLog {
  /**
   * Loads the state from disk. Must be called before anything is appended. Resolves to null for in-memory
   * storage.
   */
  recover(snapshotSink: SnapshotSink, txnSink: TxnSink): Promise<RecoveryResult | null>;
  /** Whether any transactions have been appended since the last `flush`. */
  readonly hasBufferedTxns: boolean;
  /** Starts writing the appended transactions. `onSynced` is called on completion. */
  flush(): void;
  /**
   * Flushes before the end of the event-loop iteration if the disk is idle and enough transactions are
   * buffered. Returns whether a flush was started.
   */
  flushIfDue(): boolean;
  /**
   * Writes a snapshot incrementally while logging continues in a new file. Returns false if another snapshot
   * is in progress, or if the snapshot was canceled. The default priority is `awaited`.
   */
  takeSnapshot(source: SnapshotSource, priority?: SnapshotPriority): Promise<boolean>;
  /**
   * Writes an explicitly requested snapshot at low priority, after any snapshot in progress completes.
   * `source` is called when writing starts. Resolves to null for in-memory storage.
   */
  takeNextSnapshot(source: () => SnapshotSource): Promise<WrittenSnapshot | null>;
  /**
   * Stages a snapshot that will replace the entire state once installed. Runs at low priority. Resolves to
   * null for in-memory storage.
   */
  prepareState(source: SnapshotSource): Promise<PreparedState | null>;
  /**
   * Cancels a long low-priority snapshot, and resolves when all log and snapshot writes have completed. Later
   * transactions go to a new log file.
   */
  drain(): Promise<void>;
  /**
   * Deletes the logs that start at or before `zxid`, so that a leader cannot sync learners from logs that
   * predate a restore. The restored state must be installed first.
   */
  deleteLogs(zxid: bigint): Promise<void>;
  /**
   * Retains the newest `retainCount` snapshots and the logs they need. Returns the names of the deleted
   * files. Unless `isUrgent` is set, also retains the files that a syncing learner may need.
   */
  purge(retainCount: number, isUrgent?: boolean): Promise<string[]>;
  /**
   * Returns the disk usage in bytes, including preallocated space as in ZooKeeper. With separate directories,
   * `logs` and `snapshots` are the directory sizes. With a shared directory, `snapshots` covers every file
   * that is not a log.
   */
  getSizes(): { readonly snapshots: number; readonly logs: number };
  /** Zxid of the last snapshot that was fully loaded or written, or null if there is none. */
  readonly lastSnapshotZxid: bigint | null;
  /** Whether the logs hold transactions after that snapshot. */
  readonly needsLogs?: boolean;
  /** See `DiskStorage.replaceDeletedFiles`. In-memory storage has no files. */
  replaceDeletedFiles?(getState: () => AppliedState | null): Promise<boolean>;
  /** Rereads the file sizes from disk. */
  refreshSizes(): Promise<void>;
  close(): Promise<void>;
}

/** On-disk storage in ZooKeeper's version-2 directories. */
export class DiskStorage implements ServerStorage {
  readonly logDirectory: LogDirectory;
  readonly #options: StorageOptions;
  readonly #deps: StorageDeps;
  readonly #listener: StorageListener;
  readonly #catchUpReaders = new Set<CatchUpReader>();
  readonly #replacedFileDetector: ReplacedFileDetector;
  #logWriter: LogWriter;
  readonly #snapshotTrigger: SnapshotTrigger;
  #pendingSnapshot: Promise<void> | null = null;
  /** Number of callers in `#waitForSnapshots`. */
  #snapshotWaiterCount = 0;
  #isShuttingDown = false;
  /** Total size of the transactions that have been appended. */
  #appendedBytes = 0;
  #snapshotBytes = 0;
  /**
   * Zxid of the last snapshot that was loaded or written. A new snapshot with the same zxid overwrites the
   * file.
   */
  #snapshotZxid: bigint | null = null;
  #logBytes = 0;
  /** The logs that can hold transactions after that snapshot, oldest first. */
  #neededLogs: readonly LogFile[] = [];
  /** Cleared when recovery starts, and set again when recovery succeeds or the corrupt files are replaced. */
  #isDataIntact = true;
  /** Set while deleted files are being replaced. */
  #logHold: LogHold | null = null;
  /** Whether the records still name the deleted logs, because their directory was missing. */
  #areLogRecordsStale = false;

  constructor(options: StorageOptions, deps: StorageDeps, listener: StorageListener) {
    this.#options = options;
    this.#deps = deps;
    this.#listener = listener;
    this.logDirectory = new LogDirectory(deps.fileSystem, options.dirs, deps.random);
    this.#replacedFileDetector = new ReplacedFileDetector(deps.fileSystem);
    this.#snapshotTrigger = new SnapshotTrigger(options, deps.random);
    this.#logWriter = this.#createLogWriter();
  }

  #createLogWriter(): LogWriter {
    const listener = this.#listener;
    const options = this.#options;
    return new LogWriter(
      this.#deps.fileSystem,
      {
        directory: options.dirs.logs,
        preAllocBytes: options.preAllocBytes,
        forceSync: options.forceSync,
        sizeLimitBytes: options.txnLogSizeLimitBytes,
      },
      {
        onSynced: (lastZxid, transactionCount, bytes) => listener.onSynced(lastZxid, transactionCount, bytes),
        onFatal: (error) => listener.onFatal(error),
        beforeCreate: async () => {
          if (listener.isAwaitingDirectory !== undefined && (await listener.isAwaitingDirectory()))
            this.#holdLog();
          const hold = this.#logHold;
          if (hold !== null) {
            hold.isReached = true;
            await hold.released;
          }
          await this.logDirectory.checkNotReplaced();
        },
        onCreated: (name) => {
          this.#neededLogs = [...this.#getNeededLogs(), { name, zxid: parseLogName(name) ?? 0n }];
          this.logDirectory.onLogCreated(name);
        },
        onGrown: (bytes) => void (this.#logBytes += bytes),
      },
    );
  }

  /** Resolves when the disk of each directory has responded to a synced write, even with an error. */
  async probe(): Promise<void> {
    const { snapshots, logs } = this.#options.dirs;
    const probeDir = async (dir: string): Promise<void> => {
      const stagedFile = await stageFile(this.#deps.fileSystem, dir, `${dir}/probe`, async (file) => {
        await writeAt(file, new Uint8Array(1), 0);
        await datasync(file);
      });
      await stagedFile.remove();
    };
    await Promise.allSettled(Array.from(new Set([snapshots, logs]), probeDir));
  }

  get lastSyncedZxid(): bigint {
    return this.#logWriter.lastZxid;
  }

  /** Cancels long snapshots from now on, except for a repair and the final snapshot. */
  beginShutdown(): void {
    this.#isShuttingDown = true;
  }

  async #waitForSnapshots(): Promise<void> {
    this.#snapshotWaiterCount++;
    while (this.#pendingSnapshot !== null) await this.#pendingSnapshot;
    this.#snapshotWaiterCount--;
  }

  async drain(): Promise<void> {
    while (this.#pendingSnapshot !== null) await this.#waitForSnapshots();
    await this.drainLog();
  }

  /** Like `drain`, but does not wait for the snapshot, whose current write or sync can take long. */
  async drainLog(): Promise<void> {
    void this.#waitForSnapshots();
    this.#releaseLog();
    await this.#logWriter.close();
    this.#replacedFileDetector.onLogClosed();
    const { lastZxid } = this.#logWriter;
    this.#logWriter = this.#createLogWriter();
    this.#logWriter.baseZxid = lastZxid;
    if (!this.needsLogs) this.#neededLogs = [];
  }

  /**
   * Removes every transaction after `zxid` from disk. If the tree is past `zxid`, the caller must
   * call `recover` afterward. Returns false, without removing anything, if the state at `zxid` could not be
   * recovered (see truncation.ts).
   */
  async truncateAfter(zxid: bigint): Promise<boolean> {
    await this.drain();
    // The truncation may delete the log that identifies the directory.
    await this.logDirectory.restoreId();
    const { dirs, maxJuteLength } = this.#options;
    const isTruncated = await truncateAfter(this.#deps.fileSystem, dirs, maxJuteLength, zxid, () =>
      this.logDirectory.beforeRemovingLogs(zxid),
    );
    if (!isTruncated) return false;
    this.#logWriter.baseZxid = zxid;
    // A snapshot at the start of an epoch can be past a tree that it equals.
    if ((this.#snapshotZxid ?? zxid) > zxid) this.#snapshotZxid = null;
    this.#neededLogs = this.#snapshotZxid === zxid ? [] : this.#neededLogs.filter((log) => log.zxid <= zxid);
    return true;
  }

  /**
   * Returns whether a restart would fail to reach `appliedZxid`, because another process has deleted the
   * last snapshot or a later log, or has replaced the current log.
   * False if the log continues after that zxid.
   */
  async hasDeletedFiles(appliedZxid: bigint): Promise<boolean> {
    return appliedZxid >= this.#logWriter.lastZxid && this.#isAnyFileMissing();
  }

  async #isAnyFileMissing(): Promise<boolean> {
    // A snapshot can complete, and a log can be created, during the listing.
    const snapshotZxid = this.#snapshotZxid;
    const neededLogs = this.needsLogs ? this.#getNeededLogs() : [];
    if (snapshotZxid === null) return false;
    const { fileSystem } = this.#deps;
    const { dirs } = this.#options;
    const snapshotEntries = (await fileSystem.list(dirs.snapshots, false)) ?? [];
    const snapshot = snapshotEntries.find(({ name }) => parseSnapshotName(name)?.zxid === snapshotZxid);
    const detector = this.#replacedFileDetector;
    if (snapshot === undefined || !(await detector.isSnapshotIntact(`${dirs.snapshots}/${snapshot.name}`)))
      return true;
    if (neededLogs.length === 0) return false;
    const logEntries =
      dirs.logs === dirs.snapshots ? snapshotEntries : ((await fileSystem.list(dirs.logs, false)) ?? []);
    const logNames = new Set(logEntries.map(({ name }) => name));
    if (neededLogs.some(({ name }) => !logNames.has(name))) return true;
    const { syncedEnd } = this.#logWriter;
    return syncedEnd !== null && !(await detector.isLogIntact(syncedEnd));
  }

  /**
   * Writes a snapshot if another process has deleted a file that a restart needs. Until that snapshot is on
   * disk, no transaction is logged after the deleted files. Resolves to false if the caller must call again
   * soon, because the tree does not have the logged transactions yet. After a rejection, the log keeps
   * waiting for the next call. Calls must not overlap.
   *
   * DIFFERS: ZooKeeper keeps acknowledging writes, and restarts without them.
   *
   * @param getState Returns null while the server is not serving. Its next synchronization then checks the
   *   files.
   */
  async replaceDeletedFiles(getState: () => AppliedState | null): Promise<boolean> {
    const logWriter = this.#logWriter;
    if (this.#logHold === null) {
      // A failed listing proves nothing. A restore or a synchronization can remove files during one check.
      const check = (): Promise<boolean> => this.#isAnyFileMissing().catch(() => false);
      const isMissing = getState() !== null && (await check()) && (await check());
      if (getState() === null || this.#logWriter !== logWriter) return true;
      if (!isMissing) {
        if (this.#areLogRecordsStale && !this.needsLogs && logWriter.pendingCount === 0)
          await this.#forgetLogs();
        return true;
      }
      logWriter.rollAfterPending();
    }
    const hold = this.#holdLog();
    while (this.#pendingSnapshot !== null) await this.#waitForSnapshots();
    const state = getState();
    if (state === null) this.#releaseLog();
    if (state === null || this.#logHold !== hold) return true;
    const { lastZxid } = logWriter;
    if (!(hold.isReached || logWriter.pendingCount === 0) || state.lastProcessedZxid < lastZxid) return false;
    await this.#writeSnapshot(state.createSnapshotSource(), "required");
    if (this.#logHold !== hold) return true;
    await this.#setAsideIfReplaced(logWriter.syncedEnd);
    await this.#forgetLogs();
    return true;
  }

  /** Records that a restart needs no log. No log is created meanwhile. */
  async #forgetLogs(): Promise<void> {
    this.#logHold ??= new LogHold();
    this.#neededLogs = [];
    // After a failure, the next check tries again, and the log writer examines the directory first.
    this.#areLogRecordsStale = await this.logDirectory.markComplete(true).then(
      () => false,
      () => true,
    );
    this.#releaseLog();
  }

  /** Renames a log that another process has changed, because startup would take it for a corrupt one. */
  async #setAsideIfReplaced(end: LogEnd | null): Promise<void> {
    if (end === null || (await this.#replacedFileDetector.isLogIntact(end).catch(() => true))) return;
    const { fileSystem } = this.#deps;
    await fileSystem.rename(end.path, end.path.replace(/[^/]+$/, `${unusedFilePrefix}$&`));
    await fileSystem.syncDirectory(this.#options.dirs.logs);
  }

  #holdLog(): LogHold {
    if (this.#logHold === null) this.#listener.warn(deletedFilesMessage);
    return (this.#logHold ??= new LogHold());
  }

  #releaseLog(): void {
    this.#logHold?.release?.();
    this.#logHold = null;
  }

  /** Omits the logs that end within the last snapshot. */
  #getNeededLogs(): readonly LogFile[] {
    const nextZxid = (this.#snapshotZxid ?? 0n) + 1n;
    return this.#neededLogs.filter((_, i, logs) => i === logs.length - 1 || logs[i + 1].zxid > nextZxid);
  }

  /** Opens a reader for the transactions after `afterZxid`. See `purge`. */
  openCatchUpReader(afterZxid: bigint): CatchUpReader {
    const onClose = (): void => void this.#catchUpReaders.delete(reader);
    const reader = new CatchUpReader(this.#deps.fileSystem, this.#options, afterZxid, onClose);
    this.#catchUpReaders.add(reader);
    return reader;
  }

  /**
   * Loads the state from disk. Called before the first append, or after `drain` or `truncateAfter`. Throws
   * ZabraError.
   */
  async recover(snapshotSink: SnapshotSink, txnSink: TxnSink): Promise<RecoveryResult> {
    const { fileSystem, createInflater } = this.#deps;
    const options = this.#options;
    this.#isDataIntact = false;
    const result = await recover(
      fileSystem,
      options.dirs,
      options,
      snapshotSink,
      txnSink,
      this.#listener,
      createInflater,
      this.logDirectory,
    );
    this.#snapshotZxid = result.snapshotZxid;
    this.#neededLogs = result.replayedLogs;
    this.#snapshotTrigger.onRecovered(result.txnCount, result.txnBytes);
    this.#logWriter.baseZxid = result.lastZxid;
    this.#isDataIntact = true;
    await this.#markCompleteIfStandalone();
    return result;
  }

  /**
   * Replaces all logs and snapshots with a snapshot of `source`. Returns the quarantine directories that hold
   * the old files. See `replaceCorruptData`.
   */
  async repair(source: SnapshotSource, wallMs: number): Promise<string[]> {
    const { dirs, snapshot } = this.#options;
    const name = formatSnapshotName(source.zxid, snapshot.compression);
    const write = (): Promise<unknown> => this.#writeSnapshot(source, "required");
    const quarantineDirs = await replaceCorruptData(this.#deps.fileSystem, dirs, wallMs, name, write);
    this.#logWriter.baseZxid = source.zxid;
    this.#neededLogs = [];
    this.#isDataIntact = true;
    await this.refreshSizes();
    return quarantineDirs;
  }

  /** See `copyCurrentData`. */
  async copyCurrentData(lastZxid: bigint): Promise<string> {
    await this.drain();
    return copyCurrentData(this.#deps.fileSystem, this.#options.dirs, lastZxid);
  }

  /** Appends an already encoded transaction. `body` is copied. */
  append(zxid: bigint, body: Uint8Array): void {
    this.begin().writeBytes(body);
    this.end(zxid);
  }

  begin(): JuteWriter {
    return this.#logWriter.begin();
  }

  end(zxid: bigint): void {
    const bytes = this.#logWriter.end(zxid);
    this.#appendedBytes += bytes;
    const isSnapshotDue = this.#snapshotTrigger.add(bytes) && this.#pendingSnapshot === null;
    if (isSnapshotDue && this.#listener.canTakeSnapshot?.() !== false) {
      this.#snapshotTrigger.reset();
      // As in ZooKeeper, all transactions appended so far go to the old log file.
      this.#logWriter.rollAfterPending();
      this.#listener.onSnapshotDue();
    }
  }

  get hasBufferedTxns(): boolean {
    return this.#logWriter.hasBufferedTxns;
  }

  flush(): void {
    this.#logWriter.flush();
  }

  flushIfDue(): boolean {
    if (!this.#logWriter.isFlushDue) return false;
    this.#logWriter.flush();
    return true;
  }

  get lastSnapshotZxid(): bigint | null {
    return this.#snapshotZxid;
  }

  get needsLogs(): boolean {
    return this.#logWriter.lastZxid > (this.#snapshotZxid ?? 0n);
  }

  async takeSnapshot(source: SnapshotSource, priority: SnapshotPriority = "awaited"): Promise<boolean> {
    if (this.#pendingSnapshot !== null) {
      source.end();
      return false;
    }
    try {
      await this.#writeSnapshot(source, priority);
      return true;
    } catch (error) {
      if (!(error instanceof SnapshotCanceledError)) throw error;
      this.#snapshotTrigger.onSnapshotCanceled();
      return false;
    }
  }

  async takeNextSnapshot(source: () => SnapshotSource): Promise<WrittenSnapshot> {
    while (this.#pendingSnapshot !== null) await this.#pendingSnapshot;
    return this.#writeSnapshot(source(), "background");
  }

  async prepareState(source: SnapshotSource): Promise<PreparedState> {
    while (this.#pendingSnapshot !== null) await this.#pendingSnapshot;
    const { stagedFile, ...writtenSnapshot } = await this.#runSnapshotWriter(
      source,
      "background",
      prepareSnapshot,
    );
    return {
      install: async () => {
        // Roll the log, because `deleteLogs` will delete the current log file.
        await this.drain();
        await stagedFile.install();
        this.#logWriter.baseZxid = source.zxid;
        await this.#recordSnapshot(writtenSnapshot, source.zxid);
      },
      remove: () => stagedFile.remove(),
    };
  }

  async deleteLogs(zxid: bigint): Promise<void> {
    const isCoveredBySnapshot = this.#snapshotZxid !== null && this.#snapshotZxid >= zxid;
    assert(isCoveredBySnapshot, "cannot delete logs that are not covered by a snapshot");
    const { fileSystem } = this.#deps;
    const { logs } = this.#options.dirs;
    // Delete the oldest logs first, so that an interruption leaves no gap.
    const logFiles = (await listExistingDir(fileSystem, logs)).flatMap(({ name }) => {
      const firstZxid = parseLogName(name);
      return firstZxid !== null && firstZxid <= zxid ? [{ name, firstZxid }] : [];
    });
    for (const { name } of logFiles.sort((a, b) => (a.firstZxid < b.firstZxid ? -1 : 1)))
      await fileSystem.remove(`${logs}/${name}`);
    await fileSystem.syncDirectory(logs);
    await this.#markCompleteIfStandalone();
    await this.refreshSizes();
  }

  /** A member marks its log directory as complete when it stores its next epoch. */
  async #markCompleteIfStandalone(): Promise<void> {
    if (this.#options.canSyncFromLeader === true) return;
    await this.logDirectory.markComplete(!this.needsLogs);
    await this.logDirectory.drained;
  }

  async #writeSnapshot(source: SnapshotSource, priority: SnapshotPriority): Promise<WrittenSnapshot> {
    let writtenSnapshot: WrittenSnapshot | null = null;
    try {
      writtenSnapshot = await this.#runSnapshotWriter(source, priority, writeSnapshot);
      return writtenSnapshot;
    } finally {
      await this.#recordSnapshot(writtenSnapshot, source.zxid);
    }
  }

  /** Runs the given snapshot writer. Only one snapshot is written at a time. */
  async #runSnapshotWriter<Result>(
    source: SnapshotSource,
    priority: SnapshotPriority,
    write: (...args: Parameters<typeof writeSnapshot>) => Promise<Result>,
  ): Promise<Result> {
    assert(this.#pendingSnapshot === null, "another snapshot is already in progress");
    const { fileSystem, createDeflater } = this.#deps;
    const { dirs, snapshot } = this.#options;
    const pacedFromBytes = this.#appendedBytes + unpacedLogBytes;
    const getTargetBytes = (): number => (this.#appendedBytes - pacedFromBytes) * snapshotBytesPerLogByte;
    const isUnwanted = (): boolean =>
      (priority !== "required" && this.#isShuttingDown) ||
      (priority === "background" && this.#snapshotWaiterCount > 0);
    const throwIfCanceled = (serializedBytes: number): void => {
      if (isUnwanted() && serializedBytes > maxShortSnapshotBytes) throw new SnapshotCanceledError();
    };
    const waitForNextSlice: SliceWaiter = (serializedBytes) => {
      throwIfCanceled(serializedBytes);
      return this.#deps.waitForNextSlice(
        isUnwanted() || priority !== "background" || serializedBytes < getTargetBytes(),
      );
    };
    const writePromise = write(
      fileSystem,
      dirs.snapshots,
      source,
      { ...snapshot, getTargetBytes, throwIfCanceled },
      waitForNextSlice,
      createDeflater,
    );
    this.#pendingSnapshot = writePromise.then(
      () => undefined,
      () => undefined,
    );
    try {
      return await writePromise;
    } catch (error) {
      if (error instanceof SnapshotCanceledError) throw error;
      const reason = `cannot write a snapshot to ${dirs.snapshots}: ${getErrorMessage(error)}`;
      throw new ZabraError(reason, "", { code: "WRITE_FAILED", cause: error });
    } finally {
      // Clear `#pendingSnapshot` first, because `drain()` loops until the field is null.
      this.#pendingSnapshot = null;
      source.end();
    }
  }

  /**
   * Records a finished snapshot. Updates the size totals incrementally, because a full directory scan gets
   * slower as unpurged snapshots accumulate.
   */
  async #recordSnapshot(writtenSnapshot: WrittenSnapshot | null, zxid: bigint): Promise<void> {
    const isNewFile = writtenSnapshot !== null && zxid !== this.#snapshotZxid;
    if (writtenSnapshot !== null) {
      this.#snapshotZxid = zxid;
      this.#replacedFileDetector.onSnapshotWritten();
      this.#snapshotTrigger.onSnapshotWritten(writtenSnapshot.uncompressedBytes);
    }
    if (isNewFile) this.#snapshotBytes += writtenSnapshot.bytes;
    else await this.refreshSizes().catch(() => undefined);
  }

  async purge(retainCount: number, isUrgent = false): Promise<string[]> {
    // Do not purge after a failed recovery, because the older files may hold the only usable state.
    if (!this.#isDataIntact) return [];
    // Snapshots newer than the loaded snapshot do not count toward `retainCount`, because they either failed
    // to load or are still being written.
    const loadedZxid = this.#snapshotZxid;
    const readers = isUrgent ? [] : Array.from(this.#catchUpReaders);
    const isRetainable = (zxid: bigint): boolean =>
      (loadedZxid === null || zxid <= loadedZxid) && readers.every(({ neededZxid }) => zxid <= neededZxid);
    const removedFiles = await purgeDataDirs(
      this.#deps.fileSystem,
      this.#options.dirs,
      retainCount,
      isRetainable,
    );
    await this.refreshSizes();
    return removedFiles.map(({ name }) => name);
  }

  getSizes(): { readonly snapshots: number; readonly logs: number } {
    return { snapshots: this.#snapshotBytes, logs: this.#logBytes };
  }

  async refreshSizes(): Promise<void> {
    const { fileSystem } = this.#deps;
    const { dirs } = this.#options;
    const hasSeparateLogDir = dirs.logs !== dirs.snapshots;
    let snapshotBytes = 0;
    let logBytes = 0;
    for (const { name, size } of await listExistingDir(fileSystem, dirs.snapshots, true)) {
      if (!hasSeparateLogDir && parseLogName(name) !== null) logBytes += size;
      else snapshotBytes += size;
    }
    if (hasSeparateLogDir)
      for (const { size } of await listExistingDir(fileSystem, dirs.logs, true)) logBytes += size;
    this.#snapshotBytes = snapshotBytes;
    this.#logBytes = logBytes;
  }

  /** Finishes or cancels any snapshot in progress, then flushes and closes the log. */
  async close(): Promise<void> {
    this.beginShutdown();
    await this.#waitForSnapshots();
    this.#releaseLog();
    try {
      await this.#logWriter.close();
    } finally {
      await this.logDirectory.drained;
    }
  }

  /**
   * Passes the logged transactions after `appliedZxid` to `sink`, and returns the zxid that it has then
   * reached. Call this after `close`.
   */
  async replayTail(appliedZxid: bigint, sink: TxnSink): Promise<bigint> {
    if (appliedZxid >= this.#logWriter.lastZxid) return appliedZxid;
    const fileSystem = omitSyncs(this.#deps.fileSystem);
    const options = this.#options;
    const { logs } = await findDataFiles(fileSystem, options.dirs, false);
    const replay = await replayLogs(
      fileSystem,
      options.dirs,
      options,
      logs,
      appliedZxid,
      sink,
      this.#listener,
    );
    return replay.lastZxid;
  }

  /**
   * Records a shutdown (see `finalSnapshot.ts`). Call this after `close`. Also writes a snapshot, unless
   * `createSource` is null or the log continues after `appliedZxid`.
   */
  async writeFinalSnapshot(
    appliedZxid: bigint,
    createSource: ((zxid: bigint) => SnapshotSource) | null,
  ): Promise<void> {
    const fileSystem = omitSyncs(this.#deps.fileSystem);
    const { dirs } = this.#options;
    const loggedZxid = this.#logWriter.lastZxid;
    const snapshotZxid = this.#snapshotZxid ?? 0n;
    // The start of an epoch is not a transaction, so startup reaches it only if a snapshot is named after it.
    const zxids = [loggedZxid, snapshotZxid, getCounter(appliedZxid) === 0 ? 0n : appliedZxid];
    const lastZxid = zxids.reduce((a, b) => (a > b ? a : b));
    await recordShutdown(fileSystem, dirs.snapshots, lastZxid);
    if (createSource === null || appliedZxid < loggedZxid) return;
    const files = await findDataFiles(fileSystem, { ...dirs, logs: dirs.snapshots }, false);
    if (lastZxid === snapshotZxid && lastZxid === files.snapshots.at(0)?.zxid) return;
    // Without a regular snapshot, startup would take the directory for an empty one.
    const name =
      files.snapshots.length > 0
        ? formatFinalSnapshotName(files, lastZxid)
        : formatSnapshotName(lastZxid, "none");
    await this.#runSnapshotWriter(
      createSource(lastZxid),
      "required",
      (_disk, dir, source, snapshot, ...args) =>
        writeSnapshot(fileSystem, dir, source, { ...snapshot, name, compression: "none" }, ...args),
    );
  }
}
