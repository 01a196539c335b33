import type { ServerStorage } from "../../core/storage/storage.ts";
import type { DiskConfig } from "../config/serverConfig.ts";
import type { Log } from "../log/log.ts";
import { LongTimer } from "../time/longTimer.ts";

type PurgeConfig = Pick<
  DiskConfig,
  "autopurgePurgeIntervalHours" | "autopurgeSnapRetainCount" | "memoryOnly"
>;

/** Delay before a failed purge is retried. */
const retryMs = 60_000;

/** Deletes old snapshots and logs at startup and periodically, if configured (DatadirCleanupManager). */
export class Autopurge {
  readonly #config: PurgeConfig;
  readonly #storage: Pick<ServerStorage, "purge">;
  readonly #log: Log;
  readonly #newTimer: (delayMs: number, onDue: () => void) => Pick<LongTimer, "stop">;
  #timer: Pick<LongTimer, "stop"> | null = null;
  #isStopped = false;

  /** @param newTimer Replaces the timer in tests. */
  constructor(
    config: PurgeConfig,
    storage: Pick<ServerStorage, "purge">,
    log: Log,
    newTimer: (delayMs: number, onDue: () => void) => Pick<LongTimer, "stop"> = (delayMs, onDue) =>
      new LongTimer(delayMs, onDue),
  ) {
    this.#newTimer = newTimer;
    this.#config = config;
    this.#storage = storage;
    this.#log = log;
  }

  get #isOn(): boolean {
    return this.#config.autopurgePurgeIntervalHours > 0 && !this.#config.memoryOnly;
  }

  /**
   * Purges once. Called after the data is loaded and before anything is written, so that a server that
   * stopped because its volume was full can restart. Never rejects.
   */
  async makeRoom(): Promise<void> {
    if (this.#isOn) await this.#purge();
  }

  /** Starts periodic purging. */
  start(): void {
    if (this.#isOn) this.#wait(Math.round(this.#config.autopurgePurgeIntervalHours * 3_600_000));
  }

  #wait(delayMs: number): void {
    this.#timer = this.#newTimer(delayMs, () => void this.#purgeAndWait());
  }

  async #purgeAndWait(): Promise<void> {
    const hasPurged = await this.#purge();
    if (this.#isStopped) return;
    if (hasPurged) this.start();
    else this.#wait(retryMs);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.stop();
  }

  /** Resolves to true on success. */
  async #purge(): Promise<boolean> {
    try {
      const removed = await this.#storage.purge(this.#config.autopurgeSnapRetainCount);
      if (removed.length > 0) this.#log.info({ removed: removed.length }, "old snapshots and logs purged");
      return true;
    } catch (error) {
      this.#log.error({ err: error }, "purge failed");
      return false;
    }
  }
}
