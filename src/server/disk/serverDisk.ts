import { randomInt } from "node:crypto";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import type { LogMessage } from "../../core/logMessage.ts";
import { ServerMetrics } from "../../core/metrics/serverMetrics.ts";
import { TreeLoader } from "../../core/requests/maintenance/treeAndSessionRecovery.ts";
import type { SessionTimeouts } from "../../core/requests/sessions/sessionTracker.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import { CommittedLog, createCommittedLogAppender } from "../../core/storage/committedLog.ts";
import type { ServerStorage, StorageListener } from "../../core/storage/diskStorage.ts";
import { isCorruptionError } from "../../core/storage/errors.ts";
import type { FileSystem } from "../../core/storage/fileSystem.ts";
import { MemoryStorage } from "../../core/storage/memoryStorage.ts";
import type { RecoveryResult } from "../../core/storage/startupRecovery.ts";
import { DataTree } from "../../core/tree/dataTree.ts";
import { getLegacyCharsets } from "../../node/jvmCharsets.ts";
import { monotonicMs } from "../../node/realTime.ts";
import { getErrorMessage, isVolumeFull } from "../../util/errorInspection.ts";
import { ExitCode, getExitCode } from "../../util/exitCodes.ts";
import { getReadLimitBytes } from "../../util/storedRecordLimit.ts";
import type { ZabraError } from "../../util/zabraError.ts";
import type { DiskConfig, ServerConfig } from "../config/serverConfig.ts";
import type { Log } from "../log/logger.ts";
import type { ServerContext, StateMachines } from "../runtime/context.ts";
import type { FlushScheduler } from "../runtime/flushScheduler.ts";
import type { Lifecycle } from "../runtime/lifecycle.ts";
import type { ServerClock } from "../runtime/time/clock.ts";
import { StartupTimer } from "../runtime/time/startupMetrics.ts";
import type { Autopurge } from "./autopurge.ts";
import type { LockHandle } from "./diskBackend.ts";
import type { OpenLogs } from "./fsyncTiming.ts";
import { SnapshotScheduler, type SnapshotSchedulerDeps } from "./snapshotScheduler.ts";

/** The modules that a server needs to persist its data to disk. */
export type DiskBackend = typeof import("./diskBackend.ts");

/**
 * The storage of a running server. Notifies `ZooKeeperServer` or `QuorumPeer` of completed log syncs, takes
 * snapshots and purges old files.
 */
export class ServerDisk implements StorageListener {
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
  readonly #snapshotScheduler: SnapshotScheduler;
  readonly #diskBackend: DiskBackend | null;
  readonly #openLogs: OpenLogs | undefined;
  #lock: LockHandle | null = null;

  /** @param diskBackend The modules for on-disk storage. Null if all data is kept in memory. */
  constructor(
    { config, log, clock, lifecycle, flusher, stateMachines }: ServerContext,
    diskBackend: DiskBackend | null,
  ) {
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
            (elapsedMs) => diskBackend.recordSyncDuration(elapsedMs, config.disk, stateMachines, log),
            () => flusher.canBlockOnSync(),
            this.#openLogs,
          );
    this.#autopurge = diskBackend && new diskBackend.Autopurge(config.disk, this.storage, log);
    this.#snapshotScheduler = new SnapshotScheduler(this.#createSchedulerDeps(), log);
  }

  /** Locks the data directories until `release` is called. Rejects if another server is using them. */
  async lock(): Promise<void> {
    if (this.#diskBackend !== null)
      this.#lock = await this.#diskBackend.lockDataDirs(this.#config, (message) => this.warn(message));
  }

  release(): void {
    this.#lock?.release();
  }

  startPurge(): void {
    this.#autopurge?.start();
  }

  /** Stops background disk work: purges, and snapshots that are waiting for free space. */
  stopBackgroundTasks(): void {
    this.#autopurge?.stop();
    this.#snapshotScheduler.stop();
  }

  // ---- log ---------------------------------------------------------------------------------------------

  /** How long the oldest pending log sync has been running, in ms; 0 if there is none. */
  get pendingSyncMs(): number {
    return this.#openLogs?.pendingSyncMs ?? 0;
  }

  onSynced(lastZxid: bigint, transactionCount: number): void {
    if (this.#lifecycle.hasFailed) return;
    const { core, peer } = this.#stateMachines;
    core?.metrics.summaries.syncProcessorBatchSize.add(transactionCount);
    this.#clock.update();
    this.#lifecycle.runGuarded(
      () => (peer === null ? core?.onLogSynced(lastZxid) : peer.onLogged(lastZxid)),
      undefined,
    );
    if (this.#lifecycle.hasFailed) return;
    // Flush immediately, to send the replies and start the next log write.
    this.#flusher.run();
  }

  /**
   * Shuts down the server because the log cannot be written. No further requests are acknowledged or served.
   */
  onFatal(error: Error): void {
    this.#lifecycle.fail(
      `cannot write the transaction log in ${this.#config.dataLogDir}: ${error.message}; no ` +
        "acknowledged writes were lost. Free up space, repair the disk or fix the directory permissions, " +
        `then restart${this.#getDiskFullHint(error)}`,
      error,
      ExitCode.TXNLOG_WRITE_FAILED,
    );
  }

  /**
   * Shuts down the server after a disk error outside the transaction log, or if the stored data is unusable.
   */
  onError(error: unknown): void {
    this.#fail(error, getExitCode(error, ExitCode.TXNLOG_WRITE_FAILED));
  }

  #fail(error: unknown, exitCode: ExitCode): void {
    const message = getErrorMessage(error);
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
   * Purges old files, then writes an initial snapshot if none exists. This must happen before clients are
   * served, because recovery rejects a log without a snapshot. ZooKeeper's standalone server writes a
   * snapshot on every startup; Zabra writes such later snapshots in the background.
   */
  async writeInitialSnapshot({ tree, timeouts, lastZxid, recovery, metrics }: LoadedData): Promise<void> {
    await this.#autopurge?.purgeNow();
    if (recovery?.snapshotZxid === null && lastZxid !== -1n)
      await this.#timeSnapshot(metrics, this.storage.takeSnapshot(tree.createSnapshot(lastZxid, timeouts)));
    await this.storage.refreshSizes();
  }

  onSnapshotDue(): void {
    if (this.#stateMachines.core !== null && !this.#lifecycle.hasFailed)
      void this.#snapshotScheduler.requestSnapshot();
  }

  #createSchedulerDeps(): SnapshotSchedulerDeps {
    const { dataDir, snapshotCompression } = this.#config;
    return {
      writeSnapshot: () => this.#takeSnapshot(),
      estimateSize: () => estimateSnapshotSize(this.#stateMachines.core, snapshotCompression !== "none"),
      getFreeBytes: () =>
        this.#diskBackend === null ? Promise.resolve(Infinity) : this.#diskBackend.getFreeBytes(dataDir),
      purge: async () => this.#autopurge?.purgeNow(),
      onError: (error) => this.#fail(error, ExitCode.TXNLOG_ERROR_TAKING_SNAPSHOT),
      describeVolumeUsage: () => this.#diskBackend?.describeFullVolume(this.#config) ?? "",
    };
  }

  async #takeSnapshot(): Promise<void> {
    const { core } = this.#stateMachines;
    if (core === null || this.#lifecycle.hasFailed) return;
    const zxid = formatHex(core.lastProcessedZxid);
    await this.#timeSnapshot(core.metrics, this.storage.takeSnapshot(core.createSnapshotSource(), false));
    this.#log.debug({ zxid }, "snapshot written");
  }

  /**
   * Records the duration of a snapshot. Records nothing if `snapshotPromise` resolves to false, which means
   * that the snapshot was skipped because another was in progress.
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

/** The data loaded at startup, which the server uses to serve clients and to join its ensemble. */
export interface LoadedData {
  readonly tree: DataTree;
  readonly timeouts: SessionTimeouts;
  readonly lastZxid: bigint;
  readonly metrics: ServerMetrics;
  readonly loader: TreeLoader;
  /** Recently committed transactions. Populated only in an ensemble. */
  readonly committedLog: CommittedLog;
  /** Result of recovery from disk. Null for an in-memory server or if the data is corrupt. */
  readonly recovery: RecoveryResult | null;
  /**
   * Why an ensemble member's data cannot be read, or null if the data is intact. The member may then repair
   * itself from the other members.
   */
  readonly corruption: ZabraError | null;
}

export function createTree(treeConfig: ServerConfig["tree"]): DataTree {
  return new DataTree({ ...treeConfig, legacyCharsets: getLegacyCharsets }, randomInt(2 ** 32));
}

/**
 * Loads the snapshot and logs into a new tree, and repairs incomplete writes left by a killed server. Rejects
 * with ZabraError if recovery would lose data. On an ensemble member, a corruption error is returned in
 * `corruption` instead. An in-memory server starts with an empty tree.
 * @param onStart Called with the loader before anything is read, so that the caller can report progress.
 */
export async function loadData(
  { disk, ensemble, limits, tree: treeConfig, metrics: metricsConfig }: ServerConfig,
  storage: ServerStorage,
  report: (entry: LogMessage) => void,
  onStart: (loader: TreeLoader) => void = () => undefined,
): Promise<LoadedData> {
  const tree = createTree(treeConfig);
  const timeouts: SessionTimeouts = new Map();
  const maxJuteLength = getReadLimitBytes(limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes);
  const loader = new TreeLoader(tree, timeouts, treeConfig.digestEnabled, maxJuteLength, report);
  onStart(loader);
  const startupTimer = new StartupTimer();
  // A member must know the digest of its data before it joins the ensemble.
  loader.shouldDeferDigests = ensemble === null;
  loader.onSnapshotLoaded = () => startupTimer.onSnapshotLoaded();
  const committedLog = new CommittedLog(disk.commitLogCount);
  if (ensemble !== null) loader.onTxn = createCommittedLogAppender(committedLog);
  let recovery: RecoveryResult | null = null;
  let corruption: ZabraError | null = null;
  try {
    recovery = await storage.recover(loader, loader);
  } catch (error) {
    if (ensemble === null || !isCorruptionError(error)) throw error;
    corruption = error;
  }
  if (recovery === null) tree.reset();
  const metrics = new ServerMetrics(Math.random);
  if (metricsConfig !== null) metrics.enableExport();
  if (recovery !== null) startupTimer.recordMetrics(metrics, recovery, loader.mismatchCount);
  const lastZxid = recovery?.lastZxid ?? 0n;
  return { tree, timeouts, lastZxid, metrics, loader, committedLog, recovery, corruption };
}
