/**
 * Rate-limits log lines that clients can trigger, so that they cannot flood the log. Each subject gets one
 * line per interval. The number of subjects is also limited, because an attacker may use thousands of
 * addresses.
 */
export class LineLimit {
  readonly #intervalMs: number;
  readonly #subjectsMax: number;
  readonly #told = new Set<string>();
  #endMs = -Infinity;
  #omitted = 0;

  constructor(intervalMs = 10_000, subjectsMax = 20) {
    this.#intervalMs = intervalMs;
    this.#subjectsMax = subjectsMax;
  }

  /**
   * Returns the number of lines suppressed since the last logged line, or null if this line must also be
   * suppressed.
   */
  take(subject: string, nowMs: number): number | null {
    if (nowMs >= this.#endMs) {
      this.#told.clear();
      this.#endMs = nowMs + this.#intervalMs;
    }
    if (this.#told.has(subject) || this.#told.size >= this.#subjectsMax) {
      this.#omitted++;
      return null;
    }
    this.#told.add(subject);
    const omitted = this.#omitted;
    this.#omitted = 0;
    return omitted;
  }
}
