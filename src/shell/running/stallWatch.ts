import { clearInterval, setInterval, steadyMs } from "../../node/realTime.ts";

/** Bounds of the time between two looks. Each look wakes an idle server. */
const lookMsMin = 50;
const lookMsMax = 250;
/** Shorter stalls are normal and cost no session. */
const stallMsMin = 100;

/**
 * Detects that the event loop stood still, because of a long task, a garbage collection or a suspended
 * machine. Input that arrived during a stall has not been read yet, so no client may be counted as silent.
 */
export class StallWatch {
  readonly #lookMs: number;
  #timer: NodeJS.Timeout | null = null;
  #lookedMs = 0;
  /** The longest time between two looks since `take`. */
  #gapMs = 0;

  /**
   * A stall that is shorter than an eighth of a tick may pass unnoticed. A session has two ticks at least.
   */
  constructor(tickTimeMs: number) {
    this.#lookMs = Math.min(Math.max(tickTimeMs / 8, lookMsMin), lookMsMax);
  }

  /** Does nothing if it is watching already. */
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
   * Returns how long the longest stall since the last call has taken at most, in milliseconds, or 0 if it was
   * short. `lateMs` is the delay of the caller's own timer.
   */
  take(lateMs: number): number {
    if (this.#timer === null) return 0;
    this.#look();
    const gapMs = this.#gapMs;
    this.#gapMs = 0;
    return Math.max(lateMs, gapMs - this.#lookMs) < stallMsMin ? 0 : Math.max(lateMs, gapMs);
  }
}
