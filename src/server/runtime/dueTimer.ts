import type { Lifecycle } from "./lifecycle.ts";
import type { Log } from "../log/log.ts";
import type { TurnEnd } from "./turnEnd.ts";
import { clearTimeout, setImmediate, setTimeout } from "../../node/realTime.ts";
import type { ServerClock } from "../time/serverClock.ts";
import type { Machines, ServerContext } from "./serverContext.ts";
import { StallWatch } from "./stallWatch.ts";

/** Calls `tick` on the core and the peer at their `nextDueMs`, then runs the end-of-iteration work. */
export class DueTimer {
  readonly #clock: ServerClock;
  readonly #machines: Machines;
  readonly #life: Lifecycle;
  readonly #turn: TurnEnd;
  readonly #log: Log;
  /** Maximum time for which event-loop stalls can defer session expiry. */
  readonly #holdMsMax: number;
  readonly #stalls: StallWatch;
  #timer: NodeJS.Timeout | null = null;
  #timerDueMs = Infinity;
  /** No session expires before this time, in ms on the monotonic clock. */
  #heldUntilMs = 0;
  /** When the current deferral started, and the total duration of its stalls. */
  #hold: { readonly startMs: number; stalledMs: number } | null = null;
  #isGoingOn = false;

  constructor({ config, log, clock, life, turn, machines }: ServerContext) {
    this.#clock = clock;
    this.#machines = machines;
    this.#life = life;
    this.#turn = turn;
    this.#log = log;
    this.#holdMsMax = config.sessions.tickTimeMs * (config.ensemble?.syncLimit ?? 1);
    this.#stalls = new StallWatch(config.sessions.tickTimeMs);
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#stalls.stop();
  }

  /**
   * Called at the end of each event-loop iteration. Re-arms the timer if the next deadline has moved earlier.
   */
  keepUp(): void {
    if (this.#nextDueMs() < this.#timerDueMs) this.arm();
    else this.#watch();
  }

  /**
   * Continues work left over from an iteration, and watches for stalls while there are connections or
   * sessions that they could affect.
   */
  #watch(): void {
    const { core } = this.#machines;
    if (core === null || !this.#life.isServing) return;
    if (core.connections.size > 0 || core.timeouts.size > 0 || core.sessions.count > 0) this.#stalls.start();
    else this.#stalls.stop();
    if (!core.hasWorkLeft || this.#isGoingOn) return;
    // A timer would leave the CPU idle for a millisecond after each batch.
    this.#isGoingOn = true;
    setImmediate(this.#goOn);
  }

  readonly #goOn = (): void => {
    this.#isGoingOn = false;
    const { core } = this.#machines;
    if (this.#timer === null || core?.hasWorkLeft !== true) return;
    this.#clock.enter();
    this.#life.guarded(() => core.goOn(), undefined);
    if (!this.#life.hasFailed) this.#turn.run();
  };

  #nextDueMs(): number {
    const { core, peer } = this.#machines;
    const coreDueMs = Math.max(core?.nextDueMs ?? Infinity, this.#heldUntilMs);
    return Math.min(coreDueMs, core?.leases.nextDueMs ?? Infinity, peer?.nextDueMs ?? Infinity);
  }

  /** Arms the timer for the next deadline. Must be called for each new core. */
  arm(): void {
    if (!this.#life.isServing) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timerDueMs = this.#nextDueMs();
    const delayMs = Math.min(Math.max(1, this.#timerDueMs - this.#clock.monotonicMs), 60_000);
    const atMs = this.#clock.monotonicMs + delayMs;
    // Only the listeners should keep the process alive.
    this.#timer = setTimeout(() => this.#timeHasCome(atMs), delayMs).unref();
    this.#watch();
  }

  /**
   * Handles the timer firing. After an event-loop stall, pending input is read before any session can expire,
   * and expiry is deferred by the length of the stall. A leader needs that time to poll its learners for
   * their sessions, because a large transaction that stalled the leader stalls the learners next. Further
   * stalls extend the deferral up to one tick, or `syncLimit` ticks in an ensemble, so sessions still expire
   * if the event loop stalls continuously. ZooKeeper needs none of this, because it reads input and expires
   * sessions on separate threads that keep running while another thread is stalled.
   */
  #timeHasCome(atMs: number): void {
    this.#clock.enter();
    const now = this.#clock.monotonicMs;
    const stallMs = this.#stalls.take(now - atMs);
    if (stallMs === 0) return this.#tick();
    const hold = (this.#hold ??= { startMs: now, stalledMs: 0 });
    hold.stalledMs += stallMs;
    this.#heldUntilMs = Math.min(now + hold.stalledMs, hold.startMs + this.#holdMsMax);
    this.#log.debug({ stallMs: Math.round(stallMs) }, "the event loop stood still");
    setImmediate(() => {
      if (this.#timer !== null) this.#tick();
    });
  }

  #tick(): void {
    const { core, peer } = this.#machines;
    this.#clock.enter();
    if (this.#clock.monotonicMs >= this.#heldUntilMs) {
      this.#hold = null;
      this.#life.guarded(() => core?.tick(), undefined);
    } else {
      // Leases cannot be deferred, because another server may expire their sessions.
      this.#life.guarded(() => core?.leases.tick(), undefined);
    }
    this.#life.guarded(() => peer?.tick(), undefined);
    if (this.#life.hasFailed) return;
    this.#timerDueMs = Infinity;
    this.#turn.run();
    this.arm();
  }
}
