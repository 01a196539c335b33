import { formatHex } from "../../../protocol/longs.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import { ticksPerMs } from "../../core/stats/latencyHistogram.ts";
import type { ServerMetrics } from "../../core/stats/serverMetrics.ts";
import { MemoryStorage } from "../../core/storage/memoryStorage.ts";
import type { FileSystem } from "../../core/storage/fileSystem.ts";
import type { ServerStorage, StorageEvents } from "../../core/storage/storage.ts";
import { errorText, isVolumeFull } from "../../core/thrown.ts";
import { ExitCode, exitCodeOf } from "../../node/exitCodes.ts";
import type { DiskConfig } from "../config/serverConfig.ts";
import type { Lifecycle } from "../runtime/lifecycle.ts";
import type { Log } from "../log/log.ts";
import type { TurnEnd } from "../runtime/turnEnd.ts";
import { steadyMs } from "../../node/realTime.ts";
import type { ServerClock } from "../time/serverClock.ts";
import type { Machines, ServerContext } from "../runtime/serverContext.ts";
import type { Autopurge } from "./autopurge.ts";
import type { HeldLock } from "./durableDisk.ts";
import { DueSnapshots, type SnapshotHost } from "./dueSnapshots.ts";
import type { LoadedData } from "./loadData.ts";
import type { OpenLogs } from "./syncTimes.ts";

/** The modules that a server needs to persist its data to disk. */
export type DurableDisk = typeof import("./durableDisk.ts");

/**
 * The storage of a running server. Notifies the core of completed syncs, takes snapshots and purges old
 * files.
 */
export class ServerDisk implements StorageEvents {
  readonly storage: ServerStorage;
  /** Null if all data is kept in memory. */
  readonly fileSystem: FileSystem | null;
  readonly #config: DiskConfig;
  readonly #log: Log;
  readonly #clock: ServerClock;
  readonly #life: Lifecycle;
  readonly #turn: TurnEnd;
  readonly #machines: Machines;
  /** Null if all data is kept in memory. */
  readonly #purge: Autopurge | null;
  readonly #snapshots: DueSnapshots;
  readonly #durable: DurableDisk | null;
  readonly #logs: OpenLogs | undefined;
  #lock: HeldLock | null = null;

  /** @param durable The modules for on-disk storage. Null if all data is kept in memory. */
  constructor({ config, log, clock, life, turn, machines }: ServerContext, durable: DurableDisk | null) {
    this.#durable = durable;
    this.fileSystem = durable?.fileSystem ?? null;
    this.#logs = durable === null ? undefined : new durable.OpenLogs();
    this.#config = config.disk;
    this.#log = log;
    this.#clock = clock;
    this.#life = life;
    this.#turn = turn;
    this.#machines = machines;
    this.storage =
      durable === null
        ? new MemoryStorage(this)
        : durable.openStorage(
            config,
            this,
            (elapsedMs) => this.#onSync(elapsedMs),
            () => turn.mayWaitForDisk(),
            this.#logs,
          );
    this.#purge = durable && new durable.Autopurge(config.disk, this.storage, log);
    this.#snapshots = new DueSnapshots(this.#snapshotHost(), log);
  }

  /** Locks the data directories until `release` is called. Rejects if another server is using them. */
  async lock(): Promise<void> {
    if (this.#durable !== null)
      this.#lock = await this.#durable.lockFolders(this.#config, (message) => this.warn(message));
  }

  release(): void {
    this.#lock?.release();
  }

  startPurge(): void {
    this.#purge?.start();
  }

  /** Stops background disk work: purges, and snapshots that are waiting for free space. */
  stopPurge(): void {
    this.#purge?.stop();
    this.#snapshots.stop();
  }

  // ---- log ---------------------------------------------------------------------------------------------

  /** How long the oldest pending log sync has been running, in ms; 0 if there is none. */
  get syncingMs(): number {
    return this.#logs?.syncingMs ?? 0;
  }

  onSynced(lastZxid: bigint, transactionCount: number): void {
    if (this.#life.hasFailed) return;
    const { core, peer } = this.#machines;
    core?.metrics.summaries.syncProcessorBatchSize.add(transactionCount);
    this.#clock.enter();
    this.#life.guarded(() => (peer === null ? core?.logged(lastZxid) : peer.logged(lastZxid)), undefined);
    if (this.#life.hasFailed) return;
    // Run the end-of-iteration work immediately, to send the replies and start the next log write.
    this.#turn.run();
  }

  #onSync(elapsedMs: number): void {
    const { core, metrics } = this.#machines;
    metrics?.latencies?.fsync.add(Math.trunc(elapsedMs * ticksPerMs));
    if (core === null) return;
    core.metrics.summaries.fsynctime.add(Math.trunc(elapsedMs));
    const { fsyncWarningThresholdMs } = this.#config;
    if (elapsedMs <= fsyncWarningThresholdMs) return;
    core.stats.fsyncThresholdExceedCount++;
    this.#log.warn(
      {
        elapsedMs: Math.trunc(elapsedMs),
        thresholdMs: fsyncWarningThresholdMs,
        zxid: formatHex(core.lastProcessedZxid),
      },
      `fsync-ing the write ahead log took ${Math.trunc(elapsedMs)} ms, which delays every write; a disk of its own helps`,
    );
  }

  /**
   * Shuts down the server because the log cannot be written. No further requests are acknowledged or served.
   */
  onFatal(error: Error): void {
    this.#life.fail(
      `cannot write the transaction log in ${this.#config.dataLogDir}: ${error.message}; free or repair the disk, ` +
        `or correct the rights of the folder, then start again: no acknowledged write is lost${this.#adviceOn(error)}`,
      error,
      ExitCode.TXNLOG_WRITE_FAILED,
    );
  }

  /** Shuts down an ensemble member after any other disk error, or because its data is unusable. */
  failed(error: unknown): void {
    this.#fail(error, exitCodeOf(error, ExitCode.TXNLOG_WRITE_FAILED));
  }

  #fail(error: unknown, exitCode: ExitCode): void {
    const message = errorText(error);
    this.#life.fail(`${message}${this.#adviceOn(error)}`, error, exitCode);
  }

  #adviceOn(error: unknown): string {
    return this.#durable?.fullVolumeAdvice(error, this.#config) ?? "";
  }

  /** Returns a startup error, with advice appended if the volume is full. */
  explained(error: unknown): unknown {
    if (!isVolumeFull(error)) return error;
    const exitCode = exitCodeOf(error, ExitCode.UNABLE_TO_ACCESS_DATADIR);
    return Object.assign(new Error(`${errorText(error)}${this.#adviceOn(error)}`, { cause: error }), {
      exitCode,
    });
  }

  // ---- snapshots ---------------------------------------------------------------------------------------

  /**
   * Purges old files, then writes an initial snapshot if none exists. A restart rejects a log without a
   * snapshot, so the initial snapshot is written before clients are served. ZooKeeper's standalone server
   * writes a snapshot on every startup; Zabra does so while already serving clients.
   */
  async firstSnapshot({ tree, timeouts, lastZxid, recovered, metrics }: LoadedData): Promise<void> {
    await this.#purge?.makeRoom();
    if (recovered?.snapshotZxid === null && lastZxid !== -1n)
      await this.#timed(metrics, this.storage.takeSnapshot(tree.snapshot(lastZxid, timeouts)));
    await this.storage.refreshSizes();
  }

  onSnapshotDue(): void {
    if (this.#machines.core !== null && !this.#life.hasFailed) void this.#snapshots.due();
  }

  #snapshotHost(): SnapshotHost {
    const { dataDir, snapshotCompression } = this.#config;
    return {
      write: () => this.#takeSnapshot(),
      size: () => sizeOfSnapshot(this.#machines.core, snapshotCompression !== "none"),
      free: () => (this.#durable === null ? Promise.resolve(Infinity) : this.#durable.freeBytes(dataDir)),
      makeRoom: async () => this.#purge?.makeRoom(),
      failed: (error) => this.#fail(error, ExitCode.TXNLOG_ERROR_TAKING_SNAPSHOT),
      advice: () => this.#durable?.volumeAdvice(this.#config) ?? "",
    };
  }

  async #takeSnapshot(): Promise<void> {
    const { core } = this.#machines;
    if (core === null || this.#life.hasFailed) return;
    const zxid = formatHex(core.lastProcessedZxid);
    await this.#timed(core.metrics, this.storage.takeSnapshot(core.snapshotSource(), false));
    this.#log.debug({ zxid }, "snapshot written");
  }

  /**
   * Records the duration of a snapshot. `snapshot` resolves to false if it was skipped because another is in
   * progress.
   */
  async #timed({ summaries }: ServerMetrics, snapshot: Promise<unknown>): Promise<void> {
    const startMs = steadyMs();
    if ((await snapshot) !== false) summaries.snapshottime.add(Math.trunc(steadyMs() - startMs));
  }

  // ---- reports of recovery -----------------------------------------------------------------------------

  warn(message: string): void {
    this.#log.warn(message);
  }

  progress(message: string): void {
    this.#log.info(message);
  }
}

/** Per-znode overhead in a snapshot, in bytes, excluding the path and data. */
const nodeBytes = 84;
/** A compressed snapshot may be as small as this fraction of an uncompressed one. */
const compressedShare = 1 / 8;

function sizeOfSnapshot(core: ZooKeeperServer | null, isCompressed: boolean): number {
  if (core === null) return 0;
  const { approximateDataSize, nodeCount } = core.tree;
  return (approximateDataSize + nodeCount * nodeBytes) * (isCompressed ? compressedShare : 1);
}
