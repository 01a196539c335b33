import type { ElectionOptions } from "./electionEffects.ts";

/** Longest silence of a server without data. It hears of a new leader only if it asks. */
const askingIntervalMsMax = 2000;

/** When a server sends its vote again if it hears nothing. The silence that it accepts doubles each time. */
export class VoteRepeats {
  readonly #options: ElectionOptions;
  #intervalMs = 0;
  #intervalMsMax = 0;
  /** Time of the last message to all voters. */
  #toldMs = 0;

  constructor(options: ElectionOptions) {
    this.#options = options;
  }

  /** A round begins. */
  begin(hasNoData: boolean): void {
    const { notificationIntervalMsMin, notificationIntervalMsMax } = this.#options;
    this.#intervalMs = notificationIntervalMsMin;
    this.#intervalMsMax = Math.min(notificationIntervalMsMax, hasNoData ? askingIntervalMsMax : Infinity);
  }

  /** All voters are told at this time. */
  told(nowMs: number): void {
    this.#toldMs = nowMs;
  }

  /** Nothing was heard in time. */
  slowDown(): void {
    this.#intervalMs = Math.min(this.#intervalMs * 2, this.#intervalMsMax);
  }

  /**
   * Returns the time at which the votes are sent again. A message that arrives prolongs the wait, but only up
   * to a limit.
   * DIFFERS: in Apache, each message starts the whole wait again. Suppose that two servers have the longest
   * wait, and one has missed the other's vote. The server with the faster clock then keeps the other from
   * ever repeating it.
   */
  nextMs(nowMs: number): number {
    return Math.min(nowMs + this.#intervalMs, this.#toldMs + 2 * this.#intervalMs);
  }
}
