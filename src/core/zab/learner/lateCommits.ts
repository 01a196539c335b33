/**
 * Detects proposals that are slow to commit. It samples the oldest proposal only on each PING, so it adds no
 * per-write overhead.
 */
export class LateCommits {
  #zxid: bigint | null = null;
  #sinceMs = 0;

  /** @param oldest The zxid of the oldest uncommitted proposal; null if there is none. */
  look(oldest: bigint | null, nowMs: number): void {
    if (oldest === this.#zxid) return;
    this.#zxid = oldest;
    this.#sinceMs = nowMs;
  }

  /**
   * Returns how long the oldest proposal has been observed waiting, or 0 if it has changed since the last
   * sample.
   */
  waitedMs(oldest: bigint | null, nowMs: number): number {
    return oldest === null || oldest !== this.#zxid ? 0 : nowMs - this.#sinceMs;
  }
}
