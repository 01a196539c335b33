import type { Lifecycle } from "./lifecycle.ts";
import type { Log } from "../log/log.ts";
import type { TurnEnd } from "./turnEnd.ts";
import { clearTimeout, setImmediate, setTimeout } from "../../node/realTime.ts";
import type { ServerClock } from "../time/serverClock.ts";
import type { Machines, ServerContext } from "./serverContext.ts";
import { StallWatch } from "./stallWatch.ts";

/** Calls `tick` of the core and of the peer at their `nextDueMs`, then ends the turn. */
export class DueTimer {
  readonly #clock: ServerClock;
  readonly #machines: Machines;
  readonly #life: Lifecycle;
  readonly #turn: TurnEnd;
  readonly #log: Log;
  /** Longest time for which stalls defer the expiry of sessions. */
  readonly #holdMsMax: number;
  readonly #stalls: StallWatch;
  #timer: NodeJS.Timeout | null = null;
  #timerDueMs = Infinity;
  /** Until this time no client counts as silent. Milliseconds of the monotonic clock. */
  #heldUntilMs = 0;
  /** When the current hold began, and the total length of its stalls. */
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

  /** Called at the end of each turn. Sets the timer again if something has become due earlier. */
  keepUp(): void {
    if (this.#nextDueMs() < this.#timerDueMs) this.arm();
    else this.#watch();
  }

  /** Goes on with work that did not fit into a turn, and watches for stalls while they can cost a client. */
  #watch(): void {
    const { core } = this.#machines;
    if (core === null || !this.#life.isServing) return;
    if (core.connections.size > 0 || core.timeouts.size > 0 || core.sessions.count > 0) this.#stalls.start();
    else this.#stalls.stop();
    if (!core.hasWorkLeft || this.#isGoingOn) return;
    // A timer would leave the processor idle for a millisecond after each portion.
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

  /** Sets the timer to whatever is due next. Must be called for each new core. */
  arm(): void {
    if (!this.#life.isServing) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timerDueMs = this.#nextDueMs();
    const delayMs = Math.min(Math.max(1, this.#timerDueMs - this.#clock.monotonicMs), 60_000);
    const atMs = this.#clock.monotonicMs + delayMs;
    // The ports decide whether the process stays alive.
    this.#timer = setTimeout(() => this.#timeHasCome(atMs), delayMs).unref();
    this.#watch();
  }

  /**
   * Handles a timer that is due. After a stall of the event loop, the input that arrived meanwhile is read
   * before any session can expire, and sessions get the time of the stall back. A leader needs that time to
   * ask its learners for their sessions: a large transaction that has stalled the leader stalls them next.
   * Further stalls extend the hold, but to no more than one tick, or `syncLimit` ticks in an ensemble, so
   * sessions do expire if the event loop stalls all the time. Apache needs none of this: its threads read
   * and expire sessions while another one is stalled.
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
      // Leases cannot wait, because another server may expire their sessions.
      this.#life.guarded(() => core?.leases.tick(), undefined);
    }
    this.#life.guarded(() => peer?.tick(), undefined);
    if (this.#life.hasFailed) return;
    this.#timerDueMs = Infinity;
    this.#turn.run();
    this.arm();
  }
}
