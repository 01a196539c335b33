import { clearTimeout, setImmediate, setTimeout } from "../../node/realTime.ts";
import type { Log } from "../log/logger.ts";
import type { ServerContext, StateMachines } from "./context.ts";
import type { FlushScheduler } from "./flushScheduler.ts";
import type { Lifecycle } from "./lifecycle.ts";
import { StallDetector } from "./pauseMonitor.ts";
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
  /** Maximum time for which event-loop stalls can defer session expiry. */
  readonly #maxDeferralMs: number;
  readonly #stallDetector: StallDetector;
  #timer: NodeJS.Timeout | null = null;
  #timerDueMs = Infinity;
  /** No session expires before this time, in ms on the monotonic clock. */
  #expiryDeferredUntilMs = 0;
  /** When the current deferral started, and the total duration of its stalls. */
  #deferral: { readonly startMs: number; stalledMs: number } | null = null;
  #isWorkScheduled = false;

  constructor({ config, log, clock, lifecycle, flusher, stateMachines }: ServerContext) {
    this.#clock = clock;
    this.#stateMachines = stateMachines;
    this.#lifecycle = lifecycle;
    this.#flusher = flusher;
    this.#log = log;
    this.#maxDeferralMs = config.sessions.tickTimeMs * (config.ensemble?.syncLimit ?? 1);
    this.#stallDetector = new StallDetector(config.sessions.tickTimeMs);
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#stallDetector.stop();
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
    const coreDueMs = Math.max(core?.nextDueMs ?? Infinity, this.#expiryDeferredUntilMs);
    return Math.min(coreDueMs, core?.leases.nextDueMs ?? Infinity, peer?.nextDueMs ?? Infinity);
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

  /**
   * Runs a tick. After an event-loop stall, reads pending input first and defers session expiry by the length
   * of the stall. A leader needs that time to receive session heartbeats from its learners, because a large
   * transaction that stalls the leader then stalls the learners too. The total deferral is capped at one
   * tick, or `syncLimit` ticks in an ensemble, so sessions still expire under continuous stalls. ZooKeeper
   * needs no deferral, because it reads input and expires sessions on separate threads.
   */
  #onTimer(expectedAtMs: number): void {
    this.#clock.update();
    const nowMs = this.#clock.monotonicMs;
    const stallMs = this.#stallDetector.takeStallMs(nowMs - expectedAtMs);
    if (stallMs === 0) return this.#tick();
    const deferral = (this.#deferral ??= { startMs: nowMs, stalledMs: 0 });
    deferral.stalledMs += stallMs;
    this.#expiryDeferredUntilMs = Math.min(
      nowMs + deferral.stalledMs,
      deferral.startMs + this.#maxDeferralMs,
    );
    this.#log.debug({ stallMs: Math.round(stallMs) }, "the event loop stalled");
    setImmediate(() => {
      if (this.#timer !== null) this.#tick();
    });
  }

  #tick(): void {
    const { core, peer } = this.#stateMachines;
    this.#clock.update();
    if (this.#clock.monotonicMs >= this.#expiryDeferredUntilMs) {
      this.#deferral = null;
      this.#lifecycle.runGuarded(() => core?.tick(), undefined);
    } else {
      // Lease expiry cannot be deferred, because another server may expire the leased sessions.
      this.#lifecycle.runGuarded(() => core?.leases.tick(), undefined);
    }
    this.#lifecycle.runGuarded(() => peer?.tick(), undefined);
    if (this.#lifecycle.hasFailed) return;
    this.#timerDueMs = Infinity;
    this.#flusher.run();
    this.arm();
  }
}
