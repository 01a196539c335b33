import { clearInterval, setInterval, steadyMs } from "../../node/realTime.ts";

/** Bounds on the polling interval. Each poll wakes an idle server. */
const lookMsMin = 50;
const lookMsMax = 250;
/** Shorter stalls are normal and do not cause sessions to expire. */
const stallMsMin = 100;

/**
 * Detects event-loop stalls caused by a long task, garbage collection or a suspended machine. Input that
 * arrived during a stall has not been read yet, so clients must not be treated as inactive.
 */
export class StallWatch {
  readonly #lookMs: number;
  #timer: NodeJS.Timeout | null = null;
  #lookedMs = 0;
  /** The longest interval between polls since the last call to `take`. */
  #gapMs = 0;

  /** A stall shorter than an eighth of a tick may go undetected. A session timeout is at least two ticks. */
  constructor(tickTimeMs: number) {
    this.#lookMs = Math.min(Math.max(tickTimeMs / 8, lookMsMin), lookMsMax);
  }

  /** Does nothing if already started. */
  start(): void {
    if (this.#timer !== null) return;
    this.#lookedMs = steadyMs();
    this.#timer = setInterval(() => this.#look(), this.#lookMs).unref();
  }

  stop(): void {
    if (this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
    this.#gapMs = 0;
  }

  #look(): void {
    const now = steadyMs();
    this.#gapMs = Math.max(this.#gapMs, now - this.#lookedMs);
    this.#lookedMs = now;
  }

  /**
   * Returns an upper bound on the longest stall since the last call, in milliseconds, or 0 if it was
   * negligible. `lateMs` is how late the caller's own timer fired.
   */
  take(lateMs: number): number {
    if (this.#timer === null) return 0;
    this.#look();
    const gapMs = this.#gapMs;
    this.#gapMs = 0;
    return Math.max(lateMs, gapMs - this.#lookMs) < stallMsMin ? 0 : Math.max(lateMs, gapMs);
  }
}
