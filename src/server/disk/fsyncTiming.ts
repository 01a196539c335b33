import { basename } from "node:path";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { ticksPerMs } from "../../core/metrics/latencyHistogram.ts";
import { parseLogName } from "../../core/storage/fileNames.ts";
import type { FileHandle, FileSystem } from "../../core/storage/fileSystem.ts";
import { monotonicMs } from "../../node/realTime.ts";
import type { DiskConfig } from "../config/storageConfig.ts";
import type { Log } from "../log/logger.ts";
import type { StateMachines } from "../runtime/context.ts";

/** Records the duration of a log sync, and warns if it exceeds `fsync.warningthresholdms`. */
export function recordSyncDuration(
  elapsedMs: number,
  { fsyncWarningThresholdMs }: DiskConfig,
  { core, metrics }: StateMachines,
  log: Log,
): void {
  metrics?.latencies?.fsync.add(Math.trunc(elapsedMs * ticksPerMs));
  if (core === null) return;
  core.metrics.summaries.fsynctime.add(Math.trunc(elapsedMs));
  if (elapsedMs <= fsyncWarningThresholdMs) return;
  core.stats.fsyncThresholdExceedCount++;
  log.warn(
    {
      elapsedMs: Math.trunc(elapsedMs),
      thresholdMs: fsyncWarningThresholdMs,
      zxid: formatHex(core.lastProcessedZxid),
    },
    `fsync-ing the write ahead log took ${Math.trunc(elapsedMs)} ms, which delays every write; ` +
      "consider a dedicated disk for the log",
  );
}

/**
 * Wraps a file system to time each sync of a transaction log. `onSync` receives the duration in ms,
 * excluding scheduling delay. `openLogs` tracks the pending syncs.
 */
export function createTimedFileSystem(
  fileSystem: FileSystem,
  onSync: (elapsedMs: number) => void,
  openLogs = new OpenLogs(),
): FileSystem {
  const delayEstimator = new SchedulingDelayEstimator();
  const diskSpeed = { averageSyncMs: 0 };
  return {
    ...fileSystem,
    open: async (path, mode) => {
      const file = await fileSystem.open(path, mode);
      if (parseLogName(basename(path)) === null) return file;
      const logFile = new TimedLogFile(file, onSync, openLogs, delayEstimator, diskSpeed);
      openLogs.add(logFile);
      return logFile;
    },
  };
}

/** On a disk whose syncs take longer than this, they should overlap. */
const maxFastSyncMs = 1;
/** The weight of the latest sync in the average. A single duration is too noisy on a busy server. */
const latestSyncWeight = 1 / 8;

class TimedLogFile implements FileHandle, OpenLog {
  isSyncing = false;
  syncStartedMs = 0;
  readonly writeAndSync: FileHandle["writeAndSync"];
  readonly #file: FileHandle;
  readonly #onSync: (elapsedMs: number) => void;
  readonly #openLogs: OpenLogs;
  readonly #delayEstimator: SchedulingDelayEstimator;
  readonly #diskSpeed: { averageSyncMs: number };
  #isClosed = false;
  #writeCallback: (error: Error | null) => void = () => undefined;
  #syncCallback: (error: Error | null) => void = () => undefined;

  constructor(
    file: FileHandle,
    onSync: (elapsedMs: number) => void,
    openLogs: OpenLogs,
    delayEstimator: SchedulingDelayEstimator,
    diskSpeed: { averageSyncMs: number },
  ) {
    this.#diskSpeed = diskSpeed;
    this.#file = file;
    this.#onSync = onSync;
    this.#openLogs = openLogs;
    this.#delayEstimator = delayEstimator;
    const { writeAndSync } = file;
    this.writeAndSync =
      writeAndSync &&
      ((bytes, position, callback) => {
        this.#beginSync(callback);
        writeAndSync(bytes, position, this.#onSynced);
      });
  }

  #beginSync(callback: (error: Error | null) => void): void {
    this.syncStartedMs = monotonicMs();
    this.isSyncing = true;
    this.#syncCallback = callback;
  }

  /** Handles sync completion. Defined as a field to avoid allocating a closure for each sync. */
  readonly #onSynced = (error: Error | null): void => {
    this.isSyncing = false;
    const elapsedMs = monotonicMs() - this.syncStartedMs;
    const syncMs = this.#delayEstimator.subtractFrom(elapsedMs);
    this.#diskSpeed.averageSyncMs += (syncMs - this.#diskSpeed.averageSyncMs) * latestSyncWeight;
    this.#onSync(syncMs);
    this.#syncCallback(error);
    if (!this.#isClosed) void this.#delayEstimator.measure(elapsedMs, this.#getSize);
  };

  readonly #getSize = (): Promise<number> => this.#file.size();

  read(target: Uint8Array, length: number, position: number): Promise<number> {
    return this.#file.read(target, length, position);
  }

  write(bytes: Uint8Array, position: number, callback: (error: Error | null) => void): void {
    // A stalled disk can hang the write that precedes the sync, which must count as a hung sync too.
    this.syncStartedMs = monotonicMs();
    this.isSyncing = true;
    this.#writeCallback = callback;
    this.#file.write(bytes, position, this.#onWritten);
  }

  readonly #onWritten = (error: Error | null): void => {
    this.isSyncing = false;
    this.#writeCallback(error);
  };

  datasync(callback: (error: Error | null) => void): void {
    this.#beginSync(callback);
    this.#file.datasync(this.#onSynced);
  }

  get isSlow(): boolean {
    return this.#diskSpeed.averageSyncMs > maxFastSyncMs;
  }

  truncate(length: number): Promise<void> {
    return this.#file.truncate(length);
  }

  size(): Promise<number> {
    return this.#file.size();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#openLogs.remove(this);
    return this.#file.close();
  }
}

/** Durations below this threshold include no significant scheduling delay and are not corrected. */
const correctionThresholdMs = 1;
const measureIntervalMs = 10;

/**
 * Node runs file operations on a thread pool. When the CPUs are busy, a call first waits for a thread, and
 * its completion then waits for the event loop. This class subtracts both delays from the measured fsync
 * latency, so that CPU load is not mistaken for a slow disk. It estimates the delays by timing probe calls
 * that do no disk I/O.
 */
export class SchedulingDelayEstimator {
  readonly #now: () => number;
  /** The estimated scheduling delay, which is the duration of the last probe. */
  #delayMs = 0;
  /** Scheduling delay that has not been subtracted yet because it exceeded the measured duration. */
  #carryOverMs = 0;
  #lastMeasuredMs = -Infinity;
  #isMeasuring = false;

  constructor(now: () => number = monotonicMs) {
    this.#now = now;
  }

  /**
   * Subtracts the scheduling delay from a measured duration. The result is accurate in aggregate, but not for
   * each individual call.
   */
  subtractFrom(elapsedMs: number): number {
    if (elapsedMs < correctionThresholdMs) return elapsedMs;
    this.#carryOverMs += this.#delayMs;
    const delayMs = Math.min(this.#carryOverMs, elapsedMs);
    this.#carryOverMs -= delayMs;
    return elapsedMs - delayMs;
  }

  /**
   * Updates the delay estimate by timing `probe`, which must do no disk I/O. Does nothing if `elapsedMs` is
   * below the correction threshold or a probe ran recently.
   */
  async measure(elapsedMs: number, probe: () => Promise<unknown>): Promise<void> {
    const startedMs = this.#now();
    const isDue = startedMs - this.#lastMeasuredMs >= measureIntervalMs;
    if (elapsedMs < correctionThresholdMs || this.#isMeasuring || !isDue) return;
    this.#isMeasuring = true;
    this.#lastMeasuredMs = startedMs;
    try {
      await probe();
      this.#delayMs = this.#now() - startedMs;
    } catch {
      // The file was closed concurrently. Keep using the previous delay.
    }
    this.#isMeasuring = false;
  }
}

/** An open log file that may have a sync in progress. */
export interface OpenLog {
  readonly isSyncing: boolean;
  /** Start of the most recent sync, in ms on the monotonic clock. */
  readonly syncStartedMs: number;
}

/** Tracks the open log files to detect a hung sync. */
export class OpenLogs {
  readonly #logFiles = new Set<OpenLog>();

  add(logFile: OpenLog): void {
    this.#logFiles.add(logFile);
  }

  remove(logFile: OpenLog): void {
    this.#logFiles.delete(logFile);
  }

  /** How long the oldest pending sync has been running, in ms; 0 if there is none. */
  get pendingSyncMs(): number {
    let startedMs = Infinity;
    for (const logFile of this.#logFiles)
      if (logFile.isSyncing) startedMs = Math.min(startedMs, logFile.syncStartedMs);
    return startedMs === Infinity ? 0 : monotonicMs() - startedMs;
  }
}
