/** Allows a command once per interval (ZooKeeper's RateLimiter with a rate of 1). */
export class RateLimit {
  readonly #intervalMs: number;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** Returns true and starts a new interval if the command is allowed to run. */
  take(nowMs: number): boolean {
    if (nowMs < this.#lastMs + this.#intervalMs) return false;
    this.#lastMs = nowMs;
    return true;
  }

  /** Allows the next call immediately. Used when the previous call had no effect. */
  giveBack(): void {
    this.#lastMs = Number.NEGATIVE_INFINITY;
  }
}

/** Per-server rate limits for commands. */
export interface RateLimits {
  readonly snapshot: RateLimit;
  readonly restore: RateLimit;
}
