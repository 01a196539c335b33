/**
 * Rate-limits log lines so that clients cannot flood the log. In each interval, one line is allowed for each
 * key, such as a client address. The number of keys is also limited, because an attacker may use thousands of
 * addresses.
 */
export class LogRateLimiter {
  readonly #intervalMs: number;
  readonly #maxKeys: number;
  readonly #loggedKeys = new Set<string>();
  #intervalEndMs = -Infinity;
  #suppressedCount = 0;

  constructor(intervalMs = 10_000, maxKeys = 20) {
    this.#intervalMs = intervalMs;
    this.#maxKeys = maxKeys;
  }

  /**
   * Returns null if this line must be suppressed. Otherwise returns the number of lines suppressed since the
   * last logged line.
   */
  tryAcquire(key: string, nowMs: number): number | null {
    if (nowMs >= this.#intervalEndMs) {
      this.#loggedKeys.clear();
      this.#intervalEndMs = nowMs + this.#intervalMs;
    }
    if (this.#loggedKeys.has(key) || this.#loggedKeys.size >= this.#maxKeys) {
      this.#suppressedCount++;
      return null;
    }
    this.#loggedKeys.add(key);
    const suppressedCount = this.#suppressedCount;
    this.#suppressedCount = 0;
    return suppressedCount;
  }
}

/** Allows a burst of log lines, and then a steady rate. Suits lines that each have another subject. */
export class LogTokenBucket {
  readonly #burstSize: number;
  readonly #intervalMs: number;
  /** The time at which the bucket is full again. */
  #fullAtMs = -Infinity;
  #suppressedCount = 0;

  constructor(burstSize = 200, intervalMs = 500) {
    this.#burstSize = burstSize;
    this.#intervalMs = intervalMs;
  }

  /** See `LogRateLimiter.tryAcquire`. */
  tryAcquire(nowMs: number): number | null {
    const fullAtMs = Math.max(this.#fullAtMs, nowMs) + this.#intervalMs;
    if (fullAtMs - nowMs > this.#burstSize * this.#intervalMs) {
      this.#suppressedCount++;
      return null;
    }
    this.#fullAtMs = fullAtMs;
    const suppressedCount = this.#suppressedCount;
    this.#suppressedCount = 0;
    return suppressedCount;
  }
}
