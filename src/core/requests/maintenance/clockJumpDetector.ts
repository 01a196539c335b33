import type { Clock } from "../../clock.ts";

/** Minimum wall-clock change that counts as a jump. Routine adjustments are only a few milliseconds. */
const minJumpMs = 5000;
/** Maximum number of clock jumps to track. Further jumps are merged into the last entry. */
const maxJumps = 16;

/**
 * A forward jump of the wall clock by `deltaMs`. `startWallMs` is an upper bound on the timestamps taken
 * before the jump.
 */
interface ClockJump {
  startWallMs: number;
  deltaMs: number;
}

/**
 * Computes the age of a wall-clock timestamp, ignoring forward clock jumps. Call `poll` periodically. A
 * backward jump discards all recorded jumps, because it is unknown whether the clock was correct before or
 * after it.
 */
export class ClockJumpDetector {
  readonly #clock: Clock;
  #lastWallMs: number;
  #lastMonotonicMs: number;
  #jumps: ClockJump[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#lastWallMs = clock.wallMs;
    this.#lastMonotonicMs = clock.monotonicMs;
  }

  /**
   * Detects a jump by comparing how far the wall clock and the monotonic clock have advanced since the last
   * call.
   */
  poll(): void {
    const { wallMs, monotonicMs } = this.#clock;
    const deltaMs = wallMs - this.#lastWallMs - (monotonicMs - this.#lastMonotonicMs);
    this.#lastWallMs = wallMs;
    this.#lastMonotonicMs = monotonicMs;
    if (deltaMs <= -minJumpMs) this.#jumps = [];
    if (deltaMs < minJumpMs) return;
    const lastJump = this.#jumps.at(-1);
    if (lastJump === undefined || this.#jumps.length < maxJumps)
      this.#jumps.push({ startWallMs: wallMs - deltaMs, deltaMs });
    else {
      lastJump.startWallMs = wallMs - deltaMs;
      lastJump.deltaMs += deltaMs;
    }
  }

  /** Returns the time elapsed since a wall-clock timestamp, in ms. */
  getAgeMs(timeMs: number): number {
    let ageMs = this.#clock.wallMs - timeMs;
    for (const { startWallMs, deltaMs } of this.#jumps) if (timeMs <= startWallMs) ageMs -= deltaMs;
    return ageMs;
  }
}
