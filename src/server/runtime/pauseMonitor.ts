import { clearInterval, clearTimeout, monotonicMs, setInterval, setTimeout } from "../../node/realTime.ts";
import type { JvmPauseConfig } from "../config/serverConfig.ts";
import type { Log } from "../log/logger.ts";
import { maxTimerMs } from "./time/longTimer.ts";

/**
 * Detects event-loop pauses by measuring how late a timer fires (jvm.pause.monitor). Causes include garbage
 * collection, a long task and a suspended machine. As in ZooKeeper's JvmPauseMonitor, the metric records
 * every delay, even 0, and the thresholds apply only to logging.
 */
export class PauseMonitor {
  readonly #config: JvmPauseConfig;
  readonly #log: Log;
  readonly #onPause: (pauseMs: number) => void;
  #timer: NodeJS.Timeout | null = null;

  constructor(config: JvmPauseConfig, log: Log, onPause: (pauseMs: number) => void) {
    this.#config = config;
    this.#log = log;
    this.#onPause = onPause;
  }

  start(): void {
    if (this.#config.enabled) this.#schedule();
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }

  #schedule(): void {
    const startedMs = monotonicMs();
    const sleepMs = Math.min(Math.max(0, this.#config.sleepTimeMs), maxTimerMs);
    this.#timer = setTimeout(() => this.#onTimer(startedMs + sleepMs), sleepMs);
    this.#timer.unref();
  }

  #onTimer(dueMs: number): void {
    const { infoThresholdMs, warnThresholdMs } = this.#config;
    const pauseMs = Math.trunc(monotonicMs() - dueMs);
    if (pauseMs >= 0) this.#onPause(pauseMs);
    const message = `the event loop stood still for about ${pauseMs} ms`;
    if (pauseMs > warnThresholdMs) this.#log.warn({ pauseMs }, message);
    else if (pauseMs > infoThresholdMs) this.#log.info({ pauseMs }, message);
    this.#schedule();
  }
}

/** Bounds on the polling interval. Each poll wakes an idle server. */
const minPollIntervalMs = 50;
const maxPollIntervalMs = 250;
/** Stalls shorter than this are normal and cannot cause sessions to expire. */
export const minStallMs = 100;
const maxRetainedStalls = 32;

/** An event-loop stall. The duration is an upper bound. */
export interface Stall {
  /** How long ago the stall ended. Not a timestamp, because the server's clock has another origin. */
  readonly ageMs: number;
  readonly durationMs: number;
}

/**
 * Returns the longest stall within the last `periodMs`. The server notices an event at most that much too
 * late. Stalls must not be added up, because the server would have noticed the event between them.
 */
export function getLongestStallMs(stalls: readonly Stall[], periodMs: number): number {
  return Math.max(0, ...stalls.map(({ ageMs, durationMs }) => Math.min(durationMs, periodMs - ageMs)));
}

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
  #recentStalls: { readonly endMs: number; readonly durationMs: number }[] = [];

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
    const gapMs = nowMs - this.#lastPollMs;
    this.#longestGapMs = Math.max(this.#longestGapMs, gapMs);
    this.#lastPollMs = nowMs;
    if (gapMs - this.#pollIntervalMs < minStallMs) return;
    this.#recentStalls = [...this.#recentStalls, { endMs: nowMs, durationMs: gapMs }].slice(
      -maxRetainedStalls,
    );
  }

  /** Returns the most recent stalls, including one that has only just ended. */
  getRecentStalls(): readonly Stall[] {
    if (this.#timer !== null) this.#poll();
    return this.#recentStalls.map(({ endMs, durationMs }) => ({ ageMs: monotonicMs() - endMs, durationMs }));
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
