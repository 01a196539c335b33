import type { Clock } from "../../core/clock.ts";
import type { ServerOptions } from "../../core/server/serverOptions.ts";
import { bootOffsetMs, steadyMs, wallMs } from "../../node/realTime.ts";
import { ServerClock } from "../../server/time/serverClock.ts";

/** The clock that determines when sessions, TTL znodes and container znodes expire. */
export interface SessionClock {
  /** Milliseconds since an arbitrary point in time. */
  now(): number;
  /**
   * Returns the clock and options for a server's core in one role. `clock` is the clock that the core would
   * use by default.
   */
  core(options: ServerOptions, clock: Clock): { options: ServerOptions; clock: Clock };
}

/** Maximum delay between a session's timeout and its expiration. */
const tickMsMax = 100;

/**
 * The real-time session clock. Sessions expire soon after their timeout, regardless of the ensemble's tick
 * time.
 */
export const realSessionClock: SessionClock = {
  now: steadyMs,
  core: (options, clock) => ({
    options: { ...options, tickTimeMs: Math.min(options.tickTimeMs, tickMsMax) },
    clock,
  }),
};

/**
 * Offset of the virtual clock from the real clock, which servers use for their timers. The offset ensures
 * that nothing ever expires on its own. The timestamp in a session ID can hold up to 2^40 ms.
 */
const aheadMs = 2 ** 39;
/** A tick time so long that no session expires during a test. `Advance` expires sessions instead. */
const endlessTickMs = 2 ** 50;

/** A clock that moves only when it is explicitly advanced. All servers in a test cluster share it. */
export class VirtualSessionClock implements SessionClock {
  #nowMs = 0;
  readonly #startWallMs = wallMs();
  #lastZeroMs = 0;

  now(): number {
    return this.#nowMs;
  }

  /** Milliseconds since 1970. Znode timestamps come from this clock. */
  get wallMs(): number {
    return this.#startWallMs + this.#nowMs;
  }

  set(nowMs: number): void {
    this.#nowMs = nowMs;
  }

  core(options: ServerOptions): { options: ServerOptions; clock: Clock } {
    // Session IDs include the start time of the role, so each role must have a unique start time.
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

/** A member's clock. It stops while the member is paused, and then resumes from the same value. */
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
