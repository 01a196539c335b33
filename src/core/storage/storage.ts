import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { assert } from "../assert.ts";
import { errorText } from "../thrown.ts";
import type { RecoveryEvents, SnapshotSink, SnapshotSource, TxnLog, TxnSink } from "./storageInterfaces.ts";
import { cutBehind } from "./truncateLog.ts";
import { logZxid, snapshotName } from "./fileNames.ts";
import type { FileSystem } from "./fileSystem.ts";
import { replaceDamaged } from "./keepDamaged.ts";
import { readHistory } from "./logHistory.ts";
import { LogWriter } from "./logWriter.ts";
import { LogDirectory } from "./logDirectory.ts";
import type { CommittedProposal } from "./committedLog.ts";
import { purgeFolders } from "./purge.ts";
import { recover, type Recovered } from "./recovery.ts";
import {
  prepareSnapshot,
  writeSnapshot,
  type Deflater,
  type SnapshotOptions,
  type WrittenSnapshot,
} from "./snapshotWriter.ts";
import { SnapshotTrigger } from "./snapshotTrigger.ts";
import { ZabraError } from "../zabraError.ts";
import { listExisting, type StorageFolders } from "./findFiles.ts";
import type { Inflater } from "./unpackSnapshot.ts";

/** Storage settings from zoo.cfg. Sizes are in bytes. */
export interface StorageOptions {
  readonly folders: StorageFolders;
  readonly juteLengthMax: number;
  readonly trustEmptySnapshot: boolean;
  readonly datadirAutocreate: boolean;
  readonly dbAutocreate?: boolean;
  /** See `RecoveryOptions`. */
  readonly mayBeFilled?: boolean;
  readonly joinsEmpty?: boolean;
  readonly preAllocBytes: number;
  readonly forceSync: boolean;
  readonly txnLogSizeLimitBytes: number;
  readonly snapCount: number;
  readonly snapSizeLimitBytes: number;
  readonly snapshot: SnapshotOptions;
}

/** Storage dependencies provided by the server's I/O layer. */
export interface StorageTools {
  readonly fileSystem: FileSystem;
  readonly random: () => number;
  /**
   * Yields to other work, then resolves to the maximum number of znodes for the next snapshot slice. If
   * nothing is waiting for the snapshot, most of the time goes to other work.
   */
  readonly nextSlice: (isAwaited: boolean) => Promise<number>;
  readonly deflater: () => Deflater;
  readonly inflater: () => Inflater;
}

/** Callbacks from the storage layer to the server. */
export interface StorageEvents extends RecoveryEvents {
  onSynced(lastZxid: bigint, transactionCount: number, bytes: number): void;
  onFatal(error: Error): void;
  /** Enough has been logged since the last snapshot that the server should call `takeSnapshot`. */
  onSnapshotDue(): void;
}

/** A state that has been written to disk but not yet installed. */
export interface PreparedState {
  /** Makes this the state that is loaded at startup. Its zxid must exceed every zxid in the logs. */
  install(): Promise<void>;
  /** Discards the state. */
  remove(): Promise<void>;
}

/** A server's storage, either on disk or in memory. */
export interface ServerStorage extends TxnLog {
  /**
   * Loads the state from disk. Must be called before anything is appended. Resolves to null for in-memory
   * storage.
   */
  recover(snapshotSink: SnapshotSink, txnSink: TxnSink): Promise<Recovered | null>;
  /** Whether any transactions have been appended since the last `flush`. */
  readonly hasGathered: boolean;
  /** Starts writing the appended transactions. `onSynced` is called on completion. */
  flush(): void;
  /**
   * Flushes before the end of the event-loop iteration if the disk is idle and enough transactions are
   * buffered. Returns whether a flush was started.
   */
  flushIfDue(): boolean;
  /**
   * Writes a snapshot incrementally, while the log continues in a new file. Returns false if another snapshot
   * is in progress. The snapshot runs at low priority unless `isAwaited` is true or another operation starts
   * waiting for it.
   */
  takeSnapshot(source: SnapshotSource, isAwaited?: boolean): Promise<boolean>;
  /**
   * Writes an explicitly requested snapshot at low priority, after any snapshot in progress completes.
   * `source` is called when writing starts. Resolves to null for in-memory storage.
   */
  takeNextSnapshot(source: () => SnapshotSource): Promise<WrittenSnapshot | null>;
  /**
   * Writes a snapshot that will replace the entire state. The snapshot runs at low priority. Resolves to null
   * for in-memory storage.
   */
  prepareState(source: SnapshotSource): Promise<PreparedState | null>;
  /** Resolves when all log and snapshot writes have completed. The log then continues in a new file. */
  rest(): Promise<void>;
  /**
   * Deletes the logs that start at or before `zxid` after a restored state has replaced them. Otherwise, a
   * leader would use those logs to sync learners. The restored state must be installed first.
   */
  dropLogs(zxid: bigint): Promise<void>;
  /** Retains the newest `retain` snapshots and the logs they need. Returns the names of the deleted files. */
  purge(retain: number): Promise<string[]>;
  /**
   * Returns the total size of the logs and of all other files. With separate log and snapshot directories,
   * returns the size of each directory. As in ZooKeeper, preallocated space is included.
   */
  sizes(): { readonly snapshots: number; readonly logs: number };
  /** Zxid of the last snapshot that was fully loaded or written, or null if there is none. */
  readonly lastSnapshotZxid: bigint | null;
  /** Rereads the file sizes from disk. */
  refreshSizes(): Promise<void>;
  close(): Promise<void>;
}

/** On-disk storage in ZooKeeper's version-2 directories. */
export class Storage implements ServerStorage {
  readonly logDirectory: LogDirectory;
  readonly #options: StorageOptions;
  readonly #tools: StorageTools;
  readonly #events: StorageEvents;
  #log: LogWriter;
  readonly #trigger: SnapshotTrigger;
  #snapshotUnderWay: Promise<void> | null = null;
  #isSnapshotAwaited = false;
  #snapshotBytes = 0;
  /**
   * Zxid of the last snapshot that was loaded or written. A new snapshot with the same zxid overwrites the
   * file.
   */
  #snapshotZxid: bigint | null = null;
  #logBytes = 0;
  /** False from the start of recovery until recovery succeeds or the corrupt files are replaced. */
  #isWhole = true;

  constructor(options: StorageOptions, tools: StorageTools, events: StorageEvents) {
    this.#options = options;
    this.#tools = tools;
    this.#events = events;
    this.logDirectory = new LogDirectory(tools.fileSystem, options.folders, tools.random);
    this.#trigger = new SnapshotTrigger(options.snapCount, options.snapSizeLimitBytes, tools.random);
    this.#log = this.#newLog();
  }

  #newLog(): LogWriter {
    const events = this.#events;
    const options = this.#options;
    return new LogWriter(
      this.#tools.fileSystem,
      {
        directory: options.folders.logs,
        preAllocBytes: options.preAllocBytes,
        forceSync: options.forceSync,
        sizeLimitBytes: options.txnLogSizeLimitBytes,
      },
      {
        onSynced: (lastZxid, transactionCount, bytes) => events.onSynced(lastZxid, transactionCount, bytes),
        onFatal: (error) => events.onFatal(error),
        onGrown: (bytes) => void (this.#logBytes += bytes),
      },
    );
  }

  async rest(): Promise<void> {
    this.#isSnapshotAwaited = true;
    while (this.#snapshotUnderWay !== null) await this.#snapshotUnderWay;
    await this.#log.close();
    const { lastZxid } = this.#log;
    this.#log = this.#newLog();
    this.#log.baseZxid = lastZxid;
  }

  /**
   * Removes every transaction after `zxid` from disk. The caller must call `recover` afterward. See
   * `cutBehind` for the return value.
   */
  async cutBehind(zxid: bigint): Promise<boolean> {
    await this.rest();
    const { folders, juteLengthMax } = this.#options;
    const isCut = await cutBehind(this.#tools.fileSystem, folders, juteLengthMax, zxid);
    if (isCut) this.#log.baseZxid = zxid;
    return isCut;
  }

  /** Reads transactions from the logs; see `readHistory`. */
  async history(
    zxid: bigint,
    untilZxid: bigint,
    sizeFactor: number,
    bytesMax: number,
  ): Promise<readonly CommittedProposal[] | null> {
    const { folders, juteLengthMax } = this.#options;
    return readHistory(this.#tools.fileSystem, folders, juteLengthMax, sizeFactor, zxid, untilZxid, bytesMax);
  }

  /**
   * Loads the state from disk. Called before the first append, or after `rest` or `cutBehind`. Throws
   * ZabraError.
   */
  async recover(snapshotSink: SnapshotSink, txnSink: TxnSink): Promise<Recovered> {
    const { fileSystem, inflater } = this.#tools;
    const options = this.#options;
    this.#isWhole = false;
    const recovered = await recover(
      fileSystem,
      options.folders,
      options,
      snapshotSink,
      txnSink,
      this.#events,
      inflater,
      this.logDirectory,
    );
    this.#snapshotZxid = recovered.snapshotZxid;
    this.#log.baseZxid = recovered.lastZxid;
    this.#isWhole = true;
    return recovered;
  }

  /**
   * Replaces all logs and snapshots with a snapshot of `source`. Returns the locations where the old files
   * are preserved. See `replaceDamaged`.
   */
  async repair(source: SnapshotSource, wallMs: number): Promise<string[]> {
    const { folders, snapshot } = this.#options;
    const name = snapshotName(source.zxid, snapshot.compression);
    const write = (): Promise<unknown> => this.#writeSnapshot(source, true);
    const kept = await replaceDamaged(this.#tools.fileSystem, folders, wallMs, name, write);
    this.#log.baseZxid = source.zxid;
    this.#isWhole = true;
    await this.refreshSizes();
    return kept;
  }

  /** Appends an already encoded transaction. `body` is copied. */
  append(zxid: bigint, body: Uint8Array): void {
    this.begin().writeBytes(body);
    this.end(zxid);
  }

  begin(): JuteWriter {
    return this.#log.begin();
  }

  end(zxid: bigint): void {
    const bytes = this.#log.end(zxid);
    if (this.#trigger.add(bytes) && this.#snapshotUnderWay === null) {
      this.#trigger.reset();
      // As in ZooKeeper, everything appended so far goes to the old file.
      this.#log.rollAfterPending();
      this.#events.onSnapshotDue();
    }
  }

  get hasGathered(): boolean {
    return this.#log.hasGathered;
  }

  flush(): void {
    this.#log.flush();
  }

  flushIfDue(): boolean {
    if (!this.#log.isDue) return false;
    this.#log.flush();
    return true;
  }

  get lastSnapshotZxid(): bigint | null {
    return this.#snapshotZxid;
  }

  async takeSnapshot(source: SnapshotSource, isAwaited = true): Promise<boolean> {
    if (this.#snapshotUnderWay !== null) {
      source.end();
      return false;
    }
    await this.#writeSnapshot(source, isAwaited);
    return true;
  }

  async takeNextSnapshot(source: () => SnapshotSource): Promise<WrittenSnapshot> {
    while (this.#snapshotUnderWay !== null) await this.#snapshotUnderWay;
    return this.#writeSnapshot(source(), false);
  }

  async prepareState(source: SnapshotSource): Promise<PreparedState> {
    while (this.#snapshotUnderWay !== null) await this.#snapshotUnderWay;
    const { ready, ...written } = await this.#write(source, false, prepareSnapshot);
    return {
      install: async () => {
        // Later transactions need a new log, because `dropLogs` deletes the current one.
        await this.rest();
        await ready.install();
        this.#log.baseZxid = source.zxid;
        await this.#count(written, source.zxid);
      },
      remove: () => ready.remove(),
    };
  }

  async dropLogs(zxid: bigint): Promise<void> {
    const isReplaced = this.#snapshotZxid !== null && this.#snapshotZxid >= zxid;
    assert(isReplaced, "logs are deleted that no snapshot replaces");
    const { fileSystem } = this.#tools;
    const { logs } = this.#options.folders;
    // Delete the oldest logs first, so that an interruption leaves no gap.
    const names = (await listExisting(fileSystem, logs)).flatMap(({ name }) => {
      const first = logZxid(name);
      return first !== null && first <= zxid ? [{ name, first }] : [];
    });
    for (const { name } of names.sort((one, other) => (one.first < other.first ? -1 : 1)))
      await fileSystem.remove(`${logs}/${name}`);
    await fileSystem.syncDirectory(logs);
    await this.refreshSizes();
  }

  async #writeSnapshot(source: SnapshotSource, isAwaited: boolean): Promise<WrittenSnapshot> {
    let written: WrittenSnapshot | null = null;
    try {
      written = await this.#write(source, isAwaited, writeSnapshot);
      return written;
    } finally {
      await this.#count(written, source.zxid);
    }
  }

  /** Runs the given snapshot writer. Only one snapshot is written at a time. */
  async #write<Written>(
    source: SnapshotSource,
    isAwaited: boolean,
    write: (...parameters: Parameters<typeof writeSnapshot>) => Promise<Written>,
  ): Promise<Written> {
    assert(this.#snapshotUnderWay === null, "two snapshots are written at once");
    this.#isSnapshotAwaited = isAwaited;
    const { fileSystem, deflater } = this.#tools;
    const { folders, snapshot } = this.#options;
    const nextSlice = (): Promise<number> => this.#tools.nextSlice(this.#isSnapshotAwaited);
    const work = write(fileSystem, folders.snapshots, source, snapshot, nextSlice, deflater);
    this.#snapshotUnderWay = work.then(
      () => undefined,
      () => undefined,
    );
    try {
      return await work;
    } catch (error) {
      const reason = `cannot write a snapshot to ${folders.snapshots}: ${errorText(error)}`;
      throw new ZabraError(reason, "", { code: "WRITE_FAILED", cause: error });
    } finally {
      // Clear this first, because `rest` loops until it is null.
      this.#snapshotUnderWay = null;
      source.end();
    }
  }

  /** Updates the sizes incrementally. A full directory scan gets slower with every unpurged snapshot. */
  async #count(written: WrittenSnapshot | null, zxid: bigint): Promise<void> {
    const isNew = written !== null && zxid !== this.#snapshotZxid;
    if (written !== null) this.#snapshotZxid = zxid;
    if (isNew) this.#snapshotBytes += written.bytes;
    else await this.refreshSizes().catch(() => undefined);
  }

  async purge(retain: number): Promise<string[]> {
    // The older files may be the only remaining state to fall back to.
    if (!this.#isWhole) return [];
    // A snapshot newer than the loaded one is either unusable despite looking complete, or still being
    // written.
    const loaded = this.#snapshotZxid;
    const counts = (zxid: bigint): boolean => loaded === null || zxid <= loaded;
    const removed = await purgeFolders(this.#tools.fileSystem, this.#options.folders, retain, counts);
    await this.refreshSizes();
    return removed.map(({ name }) => name);
  }

  sizes(): { readonly snapshots: number; readonly logs: number } {
    return { snapshots: this.#snapshotBytes, logs: this.#logBytes };
  }

  async refreshSizes(): Promise<void> {
    const { fileSystem } = this.#tools;
    const { folders } = this.#options;
    const apart = folders.logs !== folders.snapshots;
    let snapshotBytes = 0;
    let logBytes = 0;
    for (const { name, size } of await listExisting(fileSystem, folders.snapshots)) {
      if (!apart && logZxid(name) !== null) logBytes += size;
      else snapshotBytes += size;
    }
    if (apart) for (const { size } of await listExisting(fileSystem, folders.logs)) logBytes += size;
    this.#snapshotBytes = snapshotBytes;
    this.#logBytes = logBytes;
  }

  /** Waits for any snapshot in progress, then flushes and closes the log. */
  async close(): Promise<void> {
    this.#isSnapshotAwaited = true;
    await this.#snapshotUnderWay;
    await this.#log.close();
  }
}
