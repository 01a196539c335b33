import { randomInt } from "node:crypto";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import type { LogMessage } from "../../core/logMessage.ts";
import { ServerMetrics } from "../../core/metrics/serverMetrics.ts";
import {
  createInitialSnapshot,
  loadStartupData,
  type StartupData,
} from "../../core/requests/maintenance/startupData.ts";
import type { TreeLoader } from "../../core/requests/maintenance/treeAndSessionRecovery.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import type { ServerStorage, StorageListener } from "../../core/storage/diskStorage.ts";
import type { FileSystem } from "../../core/storage/fileSystem.ts";
import { MemoryStorage } from "../../core/storage/memoryStorage.ts";
import { DataTree } from "../../core/tree/dataTree.ts";
import { getLegacyCharsets } from "../../node/jvmCharsets.ts";
import { monotonicMs } from "../../node/realTime.ts";
import {
  getErrorMessage,
  isCausedBy,
  isRecoverableDiskError,
  isVolumeFull,
} from "../../util/errorInspection.ts";
import { ExitCode, getExitCode } from "../../util/exitCodes.ts";
import { getReadLimitBytes } from "../../util/storedRecordLimit.ts";
import { minSlowSyncs, type SlowSync } from "../admin/status/healthWarnings.ts";
import type { DiskConfig, ServerConfig } from "../config/serverConfig.ts";
import type { Log } from "../log/logger.ts";
import type { ServerContext, StateMachines } from "../runtime/context.ts";
import type { FlushScheduler } from "../runtime/flushScheduler.ts";
import type { Lifecycle } from "../runtime/lifecycle.ts";
import { minStallMs } from "../runtime/pauseMonitor.ts";
import type { ServerClock } from "../runtime/time/clock.ts";
import { StartupTimer } from "../runtime/time/startupMetrics.ts";
import type { Autopurge } from "./autopurge.ts";
import type { DeletedFileMonitor } from "./deletedFileMonitor.ts";
import type { LockHandle } from "./diskBackend.ts";
import type { OpenLogs } from "./fsyncTiming.ts";
import { monitorLoad } from "../runtime/limits/loadMonitor.ts";
import type { StateFiles } from "./stateFiles.ts";
import { SnapshotScheduler, type SnapshotSchedulerDeps } from "./snapshotScheduler.ts";

/** The modules that a server needs to persist its data to disk. */
export type DiskBackend = typeof import("./diskBackend.ts");

/** With more files than this, startup does not wait for their sizes, which only monitoring needs. */
const maxAwaitedFileCount = 1000;
const minMeasureIntervalMs = 5000;

/**
 * The storage of a running server. Notifies `ZooKeeperServer` or `QuorumPeer` of completed log syncs, takes
 * snapshots and purges old files.
 */
export class ServerDisk implements StorageListener {
  /** The most recent slow log syncs, oldest first. */
  slowSyncs: readonly SlowSync[] = [];
  readonly storage: ServerStorage;
  /** The file system that holds the data, or null for an in-memory server. */
  readonly fileSystem: FileSystem | null;
  readonly #config: DiskConfig;
  readonly #log: Log;
  readonly #clock: ServerClock;
  readonly #lifecycle: Lifecycle;
  readonly #flusher: FlushScheduler;
  readonly #stateMachines: StateMachines;
  /** Purges old files. Null for an in-memory server. */
  readonly #autopurge: Autopurge | null;
  /** Null unless the files are on a real disk. */
  readonly deletedFileMonitor: DeletedFileMonitor | null;
  /** Null for an in-memory server. */
  readonly stateFiles: StateFiles | null;
  readonly #snapshotScheduler: SnapshotScheduler;
  readonly #diskBackend: DiskBackend | null;
  readonly #openLogs: OpenLogs | undefined;
  #lock: LockHandle | null = null;
  /** The disk error that shut down the server, if any. */
  #failure: unknown = null;
  /** When the directories were last measured, or Infinity during a measurement. */
  #measuredMs = Infinity;
  /** The zxid of the last log sync in each role. The log may be truncated between two roles. */
  readonly #syncedZxidByCore = new WeakMap<object, bigint>();
  readonly #getStalledMs: (periodMs: number) => number;

  /**
   * @param diskBackend The modules for on-disk storage. Null if all data is kept in memory.
   * @param getStalledMs Returns the longest event-loop stall within the last `periodMs`.
   */
  constructor(
    { config, log, clock, lifecycle, flusher, stateMachines }: ServerContext,
    diskBackend: DiskBackend | null,
    getStalledMs: (periodMs: number) => number,
  ) {
    this.#getStalledMs = getStalledMs;
    this.#diskBackend = diskBackend;
    this.fileSystem = diskBackend?.fileSystem ?? null;
    this.#openLogs = diskBackend === null ? undefined : new diskBackend.OpenLogs();
    this.#config = config.disk;
    this.#log = log;
    this.#clock = clock;
    this.#lifecycle = lifecycle;
    this.#flusher = flusher;
    this.#stateMachines = stateMachines;
    this.storage =
      diskBackend === null
        ? new MemoryStorage(this)
        : diskBackend.createStorage(
            config,
            this,
            (measuredMs) => {
              const elapsedMs = measuredMs < minStallMs ? measuredMs : this.#subtractStalls(measuredMs);
              diskBackend.recordSyncDuration(elapsedMs, config.disk, stateMachines, log);
              if (elapsedMs > config.disk.fsyncWarningThresholdMs)
                this.slowSyncs = [...this.slowSyncs, { timeMs: monotonicMs(), elapsedMs }].slice(
                  -minSlowSyncs,
                );
            },
            this.#openLogs,
          );
    this.#autopurge = diskBackend && new diskBackend.Autopurge(config.disk, this.storage, log);
    this.#snapshotScheduler = new SnapshotScheduler(this.#createSchedulerDeps(), log);
    const getState = (): ZooKeeperServer | null =>
      lifecycle.hasFailed || stateMachines.core?.role.kind === "readOnly" ? null : stateMachines.core;
    this.stateFiles = diskBackend && new diskBackend.StateFiles(diskBackend.fileSystem, config.disk.dataDir);
    this.deletedFileMonitor =
      diskBackend &&
      diskBackend.createDeletedFileMonitor(
        async () => {
          const isDone = (await this.storage.replaceDeletedFiles?.(getState)) ?? true;
          if (isDone && getState() !== null) await this.stateFiles?.replaceDeletedFiles(stateMachines.peer);
          return isDone;
        },
        [config.disk.dataDir, config.disk.dataLogDir],
        config.ensemble === null,
        log,
      );
  }

  /** Locks the data directories until `release` is called. Rejects if another server is using them. */
  async lock(): Promise<void> {
    if (this.#diskBackend === null) return;
    this.#lock = await this.#diskBackend.lockDataDirs(this.#config, (message) => this.warn(message));
    this.#lock.getExpectedFiles = () => ({ storedZxid: this.#getStoredZxid() });
  }

  /** Returns a lower bound for the last zxid in the files, or undefined before the data is loaded. */
  #getStoredZxid(): string | undefined {
    const { lastSnapshotZxid, needsLogs } = this.storage;
    if (lastSnapshotZxid === null) return undefined;
    const zxid = lastSnapshotZxid + (needsLogs === true ? 1n : 0n);
    const { core } = this.#stateMachines;
    if (core === null) return formatHex(zxid);
    const loggedZxid = this.#syncedZxidByCore.get(core) ?? 0n;
    // A restore replaces the logs without a new role.
    const syncedZxid = loggedZxid < core.lastProcessedZxid ? loggedZxid : core.lastProcessedZxid;
    return formatHex(syncedZxid > zxid ? syncedZxid : zxid);
  }

  release(): void {
    this.#lock?.release();
  }

  /**
   * Closes the storage of a failed server. Resolves to "restart" if a working disk is all that the server
   * needs, and to "saveTree" if its logs have disappeared.
   */
  async closeAfterFailure(canRestart: boolean): Promise<"restart" | "saveTree" | null> {
    try {
      await this.storage.close();
    } catch (error) {
      this.#log.error(
        `cannot remove the failed write from the transaction log in ${this.#config.dataLogDir}: ` +
          `${getErrorMessage(error)}; repair the disk, and unmount it or reboot before you restart the ` +
          "server, because the page cache may show data that is not on disk",
      );
      return null;
    }
    if (isCausedBy(this.#failure, "LOST_FOLDER")) return "saveTree";
    if (!canRestart || !isRecoverableDiskError(this.#failure)) return null;
    // The purge at startup would come too late, because the restart waits for free space.
    if (isVolumeFull(this.#failure)) await this.#autopurge?.purgeNow();
    return "restart";
  }

  startBackgroundTasks(): void {
    this.#autopurge?.start();
    this.deletedFileMonitor?.start();
  }

  /** Stops purges, the search for deleted files, and snapshots that are waiting for free space. */
  stopBackgroundTasks(): void {
    this.#autopurge?.stop();
    this.deletedFileMonitor?.stop();
    this.#snapshotScheduler.stop();
  }

  // ---- log ---------------------------------------------------------------------------------------------

  /** How long the oldest pending log sync has been running, in ms, less the longest stall; 0 if none. */
  get pendingSyncMs(): number {
    const pendingMs = this.#openLogs?.pendingSyncMs ?? 0;
    return pendingMs < minStallMs ? pendingMs : Math.max(0, pendingMs - this.#getStalledMs(pendingMs));
  }

  /**
   * Returns a lower bound for the duration of a sync that has just completed. The disk may have finished at
   * any time during an event-loop stall, so a stall is no evidence of a slow disk.
   */
  #subtractStalls(measuredMs: number): number {
    const stalledMs = Math.min(measuredMs, this.#getStalledMs(measuredMs));
    const thresholdMs = this.#config.fsyncWarningThresholdMs;
    if (measuredMs > thresholdMs && measuredMs - stalledMs <= thresholdMs)
      this.#log.warn(
        { elapsedMs: Math.trunc(measuredMs), stalledMs: Math.trunc(stalledMs) },
        `writes were delayed because this server was paused or busy for about ${Math.trunc(stalledMs)} ms; ` +
          "check for CPU throttling, swapping and long garbage collections",
      );
    return measuredMs - stalledMs;
  }

  onSynced(lastZxid: bigint, transactionCount: number): void {
    if (this.#lifecycle.hasFailed) return;
    const { core, peer } = this.#stateMachines;
    if (core !== null) this.#syncedZxidByCore.set(core, lastZxid);
    core?.metrics.summaries.syncProcessorBatchSize.add(transactionCount);
    this.#clock.update();
    this.#lifecycle.runGuarded(
      () => (peer === null ? core?.onLogSynced(lastZxid) : peer.onLogged(lastZxid)),
      undefined,
    );
    if (this.#lifecycle.hasFailed) return;
    this.#flusher.onLogSynced();
  }

  /**
   * Shuts down the server because the log cannot be written. No further requests are acknowledged or served.
   */
  onFatal(error: Error): void {
    if (isCausedBy(error, "LOST_FOLDER")) return this.#fail(error, ExitCode.TXNLOG_WRITE_FAILED);
    const advice = isCausedBy(error, "ENOENT")
      ? "the directory was deleted or unmounted. Mount its volume again, or run zabra doctor"
      : "no acknowledged writes were lost. Free up space, repair the disk or fix the directory permissions, " +
        "then restart the server if it has exited";
    this.#fail(
      error,
      ExitCode.TXNLOG_WRITE_FAILED,
      `cannot write the transaction log in ${this.#config.dataLogDir}: ${error.message}; ${advice}`,
    );
  }

  /**
   * Shuts down the server after a disk error outside the transaction log, or if the stored data is unusable.
   */
  onError(error: unknown): void {
    this.#fail(error, getExitCode(error, ExitCode.TXNLOG_WRITE_FAILED));
  }

  #fail(error: unknown, exitCode: ExitCode, message = getErrorMessage(error)): void {
    if (!this.#lifecycle.hasFailed) this.#failure = error;
    this.#lifecycle.fail(`${message}${this.#getDiskFullHint(error)}`, error, exitCode);
  }

  #getDiskFullHint(error: unknown): string {
    return this.#diskBackend?.getDiskFullHint(error, this.#config) ?? "";
  }

  /** Appends a hint to a startup error if the volume is full. Returns other errors unchanged. */
  addDiskFullHint(error: unknown): unknown {
    if (!isVolumeFull(error)) return error;
    const exitCode = getExitCode(error, ExitCode.UNABLE_TO_ACCESS_DATADIR);
    return Object.assign(
      new Error(`${getErrorMessage(error)}${this.#getDiskFullHint(error)}`, { cause: error }),
      {
        exitCode,
      },
    );
  }

  // ---- snapshots ---------------------------------------------------------------------------------------

  /**
   * Purges old files, then writes an initial snapshot if none exists. ZooKeeper's standalone server writes a
   * snapshot on every startup; Zabra writes such later snapshots in the background.
   */
  async writeInitialSnapshot(data: LoadedData): Promise<void> {
    await this.#autopurge?.purgeNow();
    const source = createInitialSnapshot(data);
    if (source !== null) await this.#timeSnapshot(data.metrics, this.storage.takeSnapshot(source));
    if ((data.recovery?.fileCount ?? 0) > maxAwaitedFileCount) return this.#measureInBackground();
    await this.storage.refreshSizes();
    this.#measuredMs = monotonicMs();
  }

  /** Writes a snapshot of a standalone server whose logs have disappeared. */
  async saveStandaloneTree(): Promise<void> {
    const { core } = this.#stateMachines;
    if (core !== null) await this.storage.takeSnapshot(core.createSnapshotSource(), "required");
  }

  /** Returns the sizes of the directories. Later calls also reflect changes by other processes. */
  getSizes(): ReturnType<ServerStorage["getSizes"]> {
    if (monotonicMs() - this.#measuredMs > minMeasureIntervalMs) this.#measureInBackground();
    return this.storage.getSizes();
  }

  #measureInBackground(): void {
    this.#measuredMs = Infinity;
    void this.storage
      .refreshSizes()
      .catch((error: unknown) => this.warn(`cannot measure the data directories: ${getErrorMessage(error)}`))
      .then(() => (this.#measuredMs = monotonicMs()));
  }

  canTakeSnapshot(): boolean {
    return this.#stateMachines.core !== null && !this.#lifecycle.hasFailed;
  }

  async isAwaitingDirectory(): Promise<boolean> {
    const monitor = this.deletedFileMonitor;
    return monitor !== null && (await monitor.findMissingDirs()).length > 0 && monitor.canRecreateDirs;
  }

  onSnapshotDue(): void {
    if (this.canTakeSnapshot()) void this.#snapshotScheduler.requestSnapshot();
  }

  #createSchedulerDeps(): SnapshotSchedulerDeps {
    const { dataDir, snapshotCompression } = this.#config;
    return {
      writeSnapshot: () => this.#takeSnapshot(),
      estimateSize: () => estimateSnapshotSize(this.#stateMachines.core, snapshotCompression !== "none"),
      getFreeBytes: () =>
        this.#diskBackend === null ? Promise.resolve(Infinity) : this.#diskBackend.getFreeBytes(dataDir),
      purge: async () => this.#autopurge?.purgeNow(),
      onError: (error) => {
        // This process may now have the only copy of the data.
        if (isCausedBy(error, "ENOENT") && this.deletedFileMonitor?.canRecreateDirs === true)
          this.warn(getErrorMessage(error));
        else this.#fail(error, ExitCode.TXNLOG_ERROR_TAKING_SNAPSHOT);
      },
      describeVolumeUsage: () => this.#diskBackend?.describeFullVolume(this.#config) ?? "",
    };
  }

  async #takeSnapshot(): Promise<void> {
    const { core } = this.#stateMachines;
    if (core === null || this.#lifecycle.hasFailed) return;
    const zxid = formatHex(core.lastProcessedZxid);
    const snapshot = this.storage.takeSnapshot(core.createSnapshotSource(), "background");
    await this.#timeSnapshot(core.metrics, snapshot);
    if (await snapshot) this.#log.debug({ zxid }, "snapshot written");
  }

  /**
   * Records the duration of a snapshot. Records nothing if `snapshotPromise` resolves to false, which means
   * that the snapshot was canceled, or skipped because another was in progress.
   */
  async #timeSnapshot({ summaries }: ServerMetrics, snapshotPromise: Promise<unknown>): Promise<void> {
    const startMs = monotonicMs();
    if ((await snapshotPromise) !== false) summaries.snapshottime.add(Math.trunc(monotonicMs() - startMs));
  }

  // ---- recovery messages -------------------------------------------------------------------------------

  warn(message: string): void {
    this.#log.warn(message);
  }

  onProgress(message: string): void {
    this.#log.info(message);
  }
}

/** Per-znode overhead in a snapshot, in bytes, excluding the path and data. */
const nodeOverheadBytes = 84;
/** Best-case ratio of a compressed snapshot's size to its uncompressed size. */
const minCompressionRatio = 1 / 8;

function estimateSnapshotSize(core: ZooKeeperServer | null, isCompressed: boolean): number {
  if (core === null) return 0;
  const { approximateDataSize, nodeCount } = core.tree;
  return (approximateDataSize + nodeCount * nodeOverheadBytes) * (isCompressed ? minCompressionRatio : 1);
}

/** The data loaded at startup, and the metrics of the server that uses it. */
export interface LoadedData extends StartupData {
  readonly metrics: ServerMetrics;
}

export function createTree(treeConfig: ServerConfig["tree"]): DataTree {
  return new DataTree({ ...treeConfig, legacyCharsets: getLegacyCharsets }, randomInt(2 ** 32));
}

const loadProgressIntervalMs = 5000;

/**
 * Runs `loadStartupData` on a new tree, and records the startup metrics.
 * @param onStart Called with the loader before anything is read, so that the caller can report progress.
 */
export async function loadData(
  { disk, ensemble, limits, tree: treeConfig, metrics: metricsConfig }: ServerConfig,
  storage: ServerStorage,
  report: (entry: LogMessage) => void,
  onStart: (loader: TreeLoader) => void = () => undefined,
): Promise<LoadedData> {
  const tree = createTree(treeConfig);
  const options = {
    isMember: ensemble !== null,
    digestEnabled: treeConfig.digestEnabled,
    maxJuteLength: getReadLimitBytes(limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes),
    commitLogCount: disk.commitLogCount,
  };
  const startupTimer = new StartupTimer();
  const data = await loadStartupData(options, tree, storage, {
    onStart: (loader) => {
      onStart(loader);
      monitorLoad(loader, (message) => report({ level: "info", message }), loadProgressIntervalMs);
      loader.onSnapshotLoaded = () => startupTimer.onSnapshotLoaded();
    },
    onDigestMismatch: report,
  });
  // A member also uses the loader to sync with its leader.
  data.loader.onProgress = null;
  const metrics = new ServerMetrics(Math.random);
  if (metricsConfig !== null) metrics.enableExport();
  if (data.recovery !== null) startupTimer.recordMetrics(metrics, data.recovery, data.loader.mismatchCount);
  return { ...data, metrics };
}
