import type { Clock } from "../../clock.ts";

/** Minimum change that counts as a jump. Clocks are routinely adjusted by a few milliseconds. */
const jumpMsMin = 5000;
/** Maximum number of jumps tracked. Further jumps are merged into the last one to keep the list short. */
const jumpsMax = 16;

/** A forward jump of the wall clock by `ms`. Timestamps taken before the jump are at most `before`. */
interface Jump {
  before: number;
  ms: number;
}

/**
 * Computes the age of a wall-clock timestamp, ignoring forward clock jumps. Call `look` periodically. If the
 * clock jumps backward, all earlier jumps are discarded, because there is no way to know which time was
 * correct.
 */
export class ClockJumps {
  readonly #clock: Clock;
  #wallMs: number;
  #monotonicMs: number;
  #jumps: Jump[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#wallMs = clock.wallMs;
    this.#monotonicMs = clock.monotonicMs;
  }

  /**
   * Detects a jump by comparing how far the wall clock and the monotonic clock have advanced since the last
   * call.
   */
  look(): void {
    const { wallMs, monotonicMs } = this.#clock;
    const ms = wallMs - this.#wallMs - (monotonicMs - this.#monotonicMs);
    this.#wallMs = wallMs;
    this.#monotonicMs = monotonicMs;
    if (ms <= -jumpMsMin) this.#jumps = [];
    if (ms < jumpMsMin) return;
    const last = this.#jumps.at(-1);
    if (last === undefined || this.#jumps.length < jumpsMax) this.#jumps.push({ before: wallMs - ms, ms });
    else {
      last.before = wallMs - ms;
      last.ms += ms;
    }
  }

  /** Returns the time elapsed since a wall-clock timestamp, in ms. */
  ageMs(timeMs: number): number {
    let ageMs = this.#clock.wallMs - timeMs;
    for (const { before, ms } of this.#jumps) if (timeMs <= before) ageMs -= ms;
    return ageMs;
  }
}
