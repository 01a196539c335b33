import { clearTimeout, setImmediate, setTimeout } from "../../node/realTime.ts";
import type { Log } from "../log/logger.ts";
import type { ServerContext, StateMachines } from "./context.ts";
import type { FlushScheduler } from "./flushScheduler.ts";
import type { Lifecycle } from "./lifecycle.ts";
import { StallDetector, type Stall } from "./pauseMonitor.ts";
import type { ServerClock } from "./time/clock.ts";

/**
 * Calls `tick` on `ZooKeeperServer` and `QuorumPeer` when their `nextDueMs` is reached, then flushes the
 * output.
 */
export class TickTimer {
  readonly #clock: ServerClock;
  readonly #stateMachines: StateMachines;
  readonly #lifecycle: Lifecycle;
  readonly #flusher: FlushScheduler;
  readonly #log: Log;
  readonly #stallDetector: StallDetector;
  #timer: NodeJS.Timeout | null = null;
  #timerDueMs = Infinity;
  #lastTimerMs = 0;
  #isWorkScheduled = false;

  constructor({ config, log, clock, lifecycle, flusher, stateMachines }: ServerContext) {
    this.#clock = clock;
    this.#stateMachines = stateMachines;
    this.#lifecycle = lifecycle;
    this.#flusher = flusher;
    this.#log = log;
    this.#stallDetector = new StallDetector(config.sessions.tickTimeMs);
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#stallDetector.stop();
  }

  getRecentStalls(): readonly Stall[] {
    return this.#stallDetector.getRecentStalls();
  }

  /**
   * Called at the end of each event-loop iteration. Re-arms the timer if the next deadline has moved earlier.
   */
  update(): void {
    if (this.#getNextDueMs() < this.#timerDueMs) this.arm();
    else this.#updateBackgroundWork();
  }

  /**
   * Schedules the deferred work of `ZooKeeperServer`, and runs the stall detector while any connections or
   * sessions exist.
   */
  #updateBackgroundWork(): void {
    const { core } = this.#stateMachines;
    if (core === null || !this.#lifecycle.isServing) return;
    if (core.connections.size > 0 || core.timeouts.size > 0 || core.sessions.count > 0)
      this.#stallDetector.start();
    else this.#stallDetector.stop();
    if (!core.hasDeferredWork || this.#isWorkScheduled) return;
    // Use `setImmediate`, because a timer would leave the CPU idle for a millisecond after each batch.
    this.#isWorkScheduled = true;
    setImmediate(this.#runPendingWork);
  }

  readonly #runPendingWork = (): void => {
    this.#isWorkScheduled = false;
    const { core } = this.#stateMachines;
    if (this.#timer === null || core?.hasDeferredWork !== true) return;
    this.#clock.update();
    this.#lifecycle.runGuarded(() => core.runDeferredWork(), undefined);
    if (!this.#lifecycle.hasFailed) this.#flusher.run();
  };

  #getNextDueMs(): number {
    const { core, peer } = this.#stateMachines;
    return Math.min(core?.nextDueMs ?? Infinity, peer?.nextDueMs ?? Infinity);
  }

  /** Arms the timer for the next deadline. Must be called for each new `ZooKeeperServer`. */
  arm(): void {
    if (!this.#lifecycle.isServing) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timerDueMs = this.#getNextDueMs();
    const delayMs = Math.min(Math.max(1, this.#timerDueMs - this.#clock.monotonicMs), 60_000);
    const expectedAtMs = this.#clock.monotonicMs + delayMs;
    // Only the listeners should keep the process alive.
    this.#timer = setTimeout(() => this.#onTimer(expectedAtMs), delayMs).unref();
    this.#updateBackgroundWork();
  }

  /** Runs a tick. After an event-loop stall, reads pending input first. */
  #onTimer(expectedAtMs: number): void {
    this.#clock.update();
    const nowMs = this.#clock.monotonicMs;
    const startMs = this.#lastTimerMs;
    this.#lastTimerMs = nowMs;
    const stallMs = this.#stallDetector.takeStallMs(nowMs - expectedAtMs);
    if (stallMs === 0) return this.#tick();
    this.#stateMachines.core?.expiry.onStall(startMs, nowMs, stallMs);
    this.#log.debug({ stallMs: Math.round(stallMs) }, "the event loop stalled");
    setImmediate(() => {
      this.#clock.update();
      if (this.#timer !== null) this.#tick();
    });
  }

  #tick(): void {
    const { core, peer } = this.#stateMachines;
    this.#lifecycle.runGuarded(() => core?.tick(), undefined);
    this.#lifecycle.runGuarded(() => peer?.tick(), undefined);
    if (this.#lifecycle.hasFailed) return;
    this.#timerDueMs = Infinity;
    this.#flusher.run();
    this.arm();
  }
}
