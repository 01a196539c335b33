import type { ElectionOptions } from "./electionEffects.ts";

/** Maximum resend interval for a server without data, which learns of a new leader only by polling. */
const askingIntervalMsMax = 2000;

/** Schedules vote resends, with exponential backoff, while a server receives no notifications. */
export class VoteRepeats {
  readonly #options: ElectionOptions;
  #intervalMs = 0;
  #intervalMsMax = 0;
  /** Time of the last broadcast to all voters. */
  #toldMs = 0;

  constructor(options: ElectionOptions) {
    this.#options = options;
  }

  /** Resets the interval at the start of a round. */
  begin(hasNoData: boolean): void {
    const { notificationIntervalMsMin, notificationIntervalMsMax } = this.#options;
    this.#intervalMs = notificationIntervalMsMin;
    this.#intervalMsMax = Math.min(notificationIntervalMsMax, hasNoData ? askingIntervalMsMax : Infinity);
  }

  /** Records the time of a broadcast to all voters. */
  told(nowMs: number): void {
    this.#toldMs = nowMs;
  }

  /** Doubles the interval after a timeout. */
  slowDown(): void {
    this.#intervalMs = Math.min(this.#intervalMs * 2, this.#intervalMsMax);
  }

  /**
   * Returns the time at which to resend the votes. An incoming message extends the wait, but only up to a
   * limit.
   * DIFFERS: in ZooKeeper, every message restarts the full wait. If two servers are both at the maximum
   * interval and one has missed the other's vote, the server with the faster clock prevents the other from
   * ever resending it.
   */
  nextMs(nowMs: number): number {
    return Math.min(nowMs + this.#intervalMs, this.#toldMs + 2 * this.#intervalMs);
  }
}
