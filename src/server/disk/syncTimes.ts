import { basename } from "node:path";
import { logZxid } from "../../core/storage/fileNames.ts";
import type { FileHandle, FileSystem } from "../../core/storage/fileSystem.ts";
import { steadyMs } from "../../node/realTime.ts";

/**
 * Wraps a file system to time each datasync of a log. `onSync` receives the duration in ms, excluding time
 * spent waiting for a CPU. `logs` tracks the pending syncs.
 */
export function timedFileSystem(
  fileSystem: FileSystem,
  onSync: (elapsedMs: number) => void,
  logs = new OpenLogs(),
): FileSystem {
  const delay = new CallDelay();
  return {
    ...fileSystem,
    open: async (path, mode) => {
      const file = await fileSystem.open(path, mode);
      if (logZxid(basename(path)) === null) return file;
      const log = new TimedFile(file, onSync, logs, delay);
      logs.opened(log);
      return log;
    },
  };
}

class TimedFile implements FileHandle, OpenLog {
  isSyncing = false;
  startedMs = 0;
  readonly #file: FileHandle;
  readonly #onSync: (elapsedMs: number) => void;
  readonly #logs: OpenLogs;
  readonly #delay: CallDelay;
  #isClosed = false;
  #done: (error: Error | null) => void = () => undefined;

  constructor(file: FileHandle, onSync: (elapsedMs: number) => void, logs: OpenLogs, delay: CallDelay) {
    this.#file = file;
    this.#onSync = onSync;
    this.#logs = logs;
    this.#delay = delay;
  }

  /** Defined as a field to avoid allocating a closure for each sync. */
  readonly #synced = (error: Error | null): void => {
    this.isSyncing = false;
    const elapsedMs = steadyMs() - this.startedMs;
    this.#onSync(this.#delay.without(elapsedMs));
    this.#done(error);
    if (!this.#isClosed) void this.#delay.measure(elapsedMs, this.#size);
  };

  readonly #size = (): Promise<number> => this.#file.size();

  read(target: Uint8Array, length: number, position: number): Promise<number> {
    return this.#file.read(target, length, position);
  }

  write(bytes: Uint8Array, position: number, done: (error: Error | null) => void): void {
    this.#file.write(bytes, position, done);
  }

  datasync(done: (error: Error | null) => void): void {
    this.startedMs = steadyMs();
    this.isSyncing = true;
    this.#done = done;
    this.#file.datasync(this.#synced);
  }

  get isSlow(): boolean {
    return this.#file.isSlow;
  }

  truncate(length: number): Promise<void> {
    return this.#file.truncate(length);
  }

  size(): Promise<number> {
    return this.#file.size();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#logs.closed(this);
    return this.#file.close();
  }
}

/** Calls faster than this have had no significant scheduling delay. */
const correctedMsMin = 1;
const measureIntervalMs = 10;

/**
 * Node runs file operations on a thread pool. When the CPUs are busy, a call first waits for a thread, and
 * its completion then waits for the event loop. This class subtracts both delays from measured times, so that
 * CPU load is not mistaken for a slow disk. It estimates the delays by timing calls that do no disk I/O.
 */
export class CallDelay {
  readonly #now: () => number;
  /** Duration of the last call that did no disk I/O. */
  #delayMs = 0;
  /** Delay that exceeded the duration it was subtracted from. It is carried over to later calls. */
  #owedMs = 0;
  #measuredMs = -Infinity;
  #isMeasuring = false;

  constructor(now: () => number = steadyMs) {
    this.#now = now;
  }

  /**
   * Returns a measured duration minus the delay. The result is accurate in aggregate, but not for each
   * individual call.
   */
  without(elapsedMs: number): number {
    if (elapsedMs < correctedMsMin) return elapsedMs;
    this.#owedMs += this.#delayMs;
    const delayMs = Math.min(this.#owedMs, elapsedMs);
    this.#owedMs -= delayMs;
    return elapsedMs - delayMs;
  }

  /**
   * Measures the delay, if a measurement is due after a call that took `elapsedMs`. `call` must do no disk
   * I/O.
   */
  async measure(elapsedMs: number, call: () => Promise<unknown>): Promise<void> {
    const startedMs = this.#now();
    const isDue = startedMs - this.#measuredMs >= measureIntervalMs;
    if (elapsedMs < correctedMsMin || this.#isMeasuring || !isDue) return;
    this.#isMeasuring = true;
    this.#measuredMs = startedMs;
    try {
      await call();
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
  readonly startedMs: number;
}

/** Tracks the open log files to detect a hung sync. */
export class OpenLogs {
  readonly #logs = new Set<OpenLog>();

  opened(log: OpenLog): void {
    this.#logs.add(log);
  }

  closed(log: OpenLog): void {
    this.#logs.delete(log);
  }

  /** How long the oldest pending sync has been running, in ms; 0 if there is none. */
  get syncingMs(): number {
    let startedMs = Infinity;
    for (const log of this.#logs) if (log.isSyncing) startedMs = Math.min(startedMs, log.startedMs);
    return startedMs === Infinity ? 0 : steadyMs() - startedMs;
  }
}
