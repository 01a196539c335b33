import type { ServerStorage } from "../../core/storage/diskStorage.ts";
import type { DiskConfig } from "../config/serverConfig.ts";
import type { Log } from "../log/logger.ts";
import { LongTimer } from "../runtime/time/longTimer.ts";

type PurgeConfig = Pick<
  DiskConfig,
  "autopurgePurgeIntervalHours" | "autopurgeSnapRetainCount" | "memoryOnly"
>;

/** Delay before a failed purge is retried. */
const retryDelayMs = 60_000;

/**
 * Deletes old snapshots and logs at startup and periodically, if autopurge is enabled. Equivalent to
 * ZooKeeper's DatadirCleanupManager.
 */
export class Autopurge {
  readonly #config: PurgeConfig;
  readonly #storage: Pick<ServerStorage, "purge">;
  readonly #log: Log;
  readonly #createTimer: (delayMs: number, onTimeout: () => void) => Pick<LongTimer, "stop">;
  #timer: Pick<LongTimer, "stop"> | null = null;
  #isStopped = false;

  /** @param createTimer Replaces the timer in tests. */
  constructor(
    config: PurgeConfig,
    storage: Pick<ServerStorage, "purge">,
    log: Log,
    createTimer: (delayMs: number, onTimeout: () => void) => Pick<LongTimer, "stop"> = (delayMs, onTimeout) =>
      new LongTimer(delayMs, onTimeout),
  ) {
    this.#createTimer = createTimer;
    this.#config = config;
    this.#storage = storage;
    this.#log = log;
  }

  get #isEnabled(): boolean {
    return this.#config.autopurgePurgeIntervalHours > 0 && !this.#config.memoryOnly;
  }

  /**
   * Purges once. Called after the data is loaded and before anything is written, so that a server that
   * stopped because its volume was full can restart. Never rejects.
   */
  async purgeNow(): Promise<void> {
    if (this.#isEnabled) await this.#purge(true);
  }

  /** Starts periodic purging. */
  start(): void {
    if (this.#isEnabled) this.#schedule(Math.round(this.#config.autopurgePurgeIntervalHours * 3_600_000));
  }

  #schedule(delayMs: number): void {
    this.#timer = this.#createTimer(delayMs, () => void this.#purgeAndReschedule());
  }

  async #purgeAndReschedule(): Promise<void> {
    const hasSucceeded = await this.#purge(false);
    if (this.#isStopped) return;
    if (hasSucceeded) this.start();
    else this.#schedule(retryDelayMs);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.stop();
  }

  /** Deletes old snapshots and logs. Resolves to true on success, or logs the error and resolves to false. */
  async #purge(isUrgent: boolean): Promise<boolean> {
    try {
      const removedFiles = await this.#storage.purge(this.#config.autopurgeSnapRetainCount, isUrgent);
      if (removedFiles.length > 0)
        this.#log.info({ removed: removedFiles.length }, "purged old snapshots and logs");
      return true;
    } catch (error) {
      this.#log.error({ err: error }, "failed to purge old snapshots and logs");
      return false;
    }
  }
}
