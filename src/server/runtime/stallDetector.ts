import { clearInterval, monotonicMs, setInterval } from "../../node/realTime.ts";

/** Bounds on the polling interval. Each poll wakes an idle server. */
const minPollIntervalMs = 50;
const maxPollIntervalMs = 250;
/** Stalls shorter than this are normal and cannot cause sessions to expire. */
const minStallMs = 100;

/**
 * Detects event-loop stalls caused by a long task, garbage collection or a suspended machine. Input that
 * arrived during a stall has not been read yet, so clients must not be treated as inactive.
 */
export class StallDetector {
  readonly #pollIntervalMs: number;
  #timer: NodeJS.Timeout | null = null;
  #lastPollMs = 0;
  /** The longest interval between polls since the last call to `takeStallMs`. */
  #longestGapMs = 0;

  /**
   * Polls about eight times per tick. Shorter stalls may go undetected, which is harmless because a session
   * timeout is at least two ticks.
   */
  constructor(tickTimeMs: number) {
    this.#pollIntervalMs = Math.min(Math.max(tickTimeMs / 8, minPollIntervalMs), maxPollIntervalMs);
  }

  /** Starts polling. Does nothing if already started. */
  start(): void {
    if (this.#timer !== null) return;
    this.#lastPollMs = monotonicMs();
    this.#timer = setInterval(() => this.#poll(), this.#pollIntervalMs).unref();
  }

  stop(): void {
    if (this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
    this.#longestGapMs = 0;
  }

  #poll(): void {
    const nowMs = monotonicMs();
    this.#longestGapMs = Math.max(this.#longestGapMs, nowMs - this.#lastPollMs);
    this.#lastPollMs = nowMs;
  }

  /**
   * Returns an upper bound on the longest stall since the last call, in milliseconds, or 0 if it was
   * negligible. `timerLagMs` is how late the caller's own timer fired.
   */
  takeStallMs(timerLagMs: number): number {
    if (this.#timer === null) return 0;
    this.#poll();
    const gapMs = this.#longestGapMs;
    this.#longestGapMs = 0;
    return Math.max(timerLagMs, gapMs - this.#pollIntervalMs) < minStallMs ? 0 : Math.max(timerLagMs, gapMs);
  }
}
