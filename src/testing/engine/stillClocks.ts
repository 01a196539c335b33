import type { Clock } from "../../core/clock.ts";
import type { ServerOptions } from "../../core/server/serverOptions.ts";
import { bootOffsetMs, steadyMs, wallMs } from "../../node/realTime.ts";
import { ServerClock } from "../../shell/time/serverClock.ts";

/** The clock by which sessions, TTL and container znodes end. */
export interface SessionClock {
  /** Milliseconds since any moment. */
  now(): number;
  /** Returns clock and options for the core of a server in one role, which has `clock` otherwise. */
  core(options: ServerOptions, clock: Clock): { options: ServerOptions; clock: Clock };
}

/** A session ends at most this long after its timeout. */
const tickMsMax = 100;

/** Real time. Sessions end soon after their timeout, however long the ticks of the ensemble are. */
export const realSessionClock: SessionClock = {
  now: steadyMs,
  core: (options, clock) => ({
    options: { ...options, tickTimeMs: Math.min(options.tickTimeMs, tickMsMax) },
    clock,
  }),
};

/**
 * Distance of the virtual clock from the real one, by which servers set their timers. So nothing is ever due
 * by itself. Session ids have room for 2^40 ms.
 */
const aheadMs = 2 ** 39;
/** A session that is due by this tick outlives every test. `Advance` ends sessions instead. */
const endlessTickMs = 2 ** 50;

/** Time that stands still until somebody lets it pass. All servers of an engine share it. */
export class VirtualSessionClock implements SessionClock {
  #nowMs = 0;
  readonly #startWallMs = wallMs();
  #lastZeroMs = 0;

  now(): number {
    return this.#nowMs;
  }

  /** Milliseconds since 1970. The times of znodes are taken from here. */
  get wallMs(): number {
    return this.#startWallMs + this.#nowMs;
  }

  set(nowMs: number): void {
    this.#nowMs = nowMs;
  }

  core(options: ServerOptions): { options: ServerOptions; clock: Clock } {
    // Session ids begin with the time at which a role begins, so two roles must never have the same one.
    const zeroMs = Math.max(this.#lastZeroMs + 1, Math.floor(aheadMs + bootOffsetMs + steadyMs()));
    this.#lastZeroMs = zeroMs;
    const nowMs = (): number => this.#nowMs;
    const startWallMs = this.#startWallMs;
    const clock = {
      get monotonicMs() {
        return zeroMs + nowMs();
      },
      get wallMs() {
        return startWallMs + nowMs();
      },
    };
    const timeless = { tickTimeMs: endlessTickMs, containersPerMinuteMax: 0, sessionLeases: false };
    return { options: { ...options, ...timeless }, clock };
  }
}

/** The clock of a member. It stands still while the member does, and goes on from there. */
export class MemberClock extends ServerClock {
  #pausedMs = 0;
  #lostMs = 0;
  #isPaused = false;

  pause(): void {
    if (this.#isPaused) return;
    this.#isPaused = true;
    this.#pausedMs = steadyMs();
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#lostMs += steadyMs() - this.#pausedMs;
  }

  override enter(): void {
    if (this.#isPaused) return;
    super.enter();
    if (this.#lostMs === 0) return;
    this.exactMs -= this.#lostMs;
    this.monotonicMs = Math.floor(this.monotonicMs - this.#lostMs);
  }
}
