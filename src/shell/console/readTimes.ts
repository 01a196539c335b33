import { OpCode } from "../../../protocol/opcodes.ts";
import type { ServerMetrics } from "../../core/stats/serverMetrics.ts";
import type { TurnTap } from "../running/turnEnd.ts";
import { steadyMs } from "../../node/realTime.ts";
import type { TimeSample } from "./figures.ts";

/** The reads of one chunk of input. */
interface Chunk {
  readonly startMs: number;
  readonly count: number;
  /** How long they have waited for writes of their sessions, on average. */
  readonly waitedMs: number;
}

/** The reads so far: with pings, without them, and the sum of their waits. */
interface Counted {
  readonly all: number;
  readonly count: number;
  readonly sumMs: number;
}

/** Turns of a second that are all measured. After them, a pause follows each one that is measured. */
const turnsMax = 50;
const pauseMs = 10;

/**
 * Measures reads from their arrival until the replies of the turn are sent. The clock of the core stands
 * still meanwhile. It looks at counters that the server has anyway, once for each chunk of input.
 */
export class ReadTimes implements TurnTap {
  readonly #metrics: ServerMetrics;
  readonly #clock: { readonly exactMs: number };
  readonly #sample: TimeSample;
  #seen: Counted;
  #chunks: Chunk[] = [];
  #turns = 0;
  /** When the present pause ends. 0 if there is none. */
  #pausedUntilMs = 0;
  /** Reads in the last pause. The next ones that are measured stand for them. */
  #passedCount = 0;

  /** @param sample Gets the times. */
  constructor(metrics: ServerMetrics, clock: { readonly exactMs: number }, sample: TimeSample) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#sample = sample;
    this.#seen = this.#counted();
  }

  #counted(): Counted {
    const { percentiles, ops } = this.#metrics;
    const { count, sum } = percentiles.readlatency.summary;
    return { all: count, count: count - ops.of(OpCode.ping).counter.value, sumMs: sum };
  }

  /** Whether anything was read in this second. */
  get isBusy(): boolean {
    return this.#turns > 0;
  }

  secondBegins(): void {
    this.#endPause();
    this.#turns = this.#passedCount = 0;
  }

  #endPause(): void {
    if (this.#pausedUntilMs === 0) return;
    const before = this.#seen;
    this.#seen = this.#counted();
    this.#passedCount += Math.max(0, this.#seen.count - before.count);
    this.#pausedUntilMs = 0;
  }

  handled(): void {
    if (this.#pausedUntilMs > 0 || this.#metrics.percentiles.readlatency.summary.count === this.#seen.all)
      return;
    const before = this.#seen;
    const now = this.#counted();
    this.#seen = now;
    const count = now.count - before.count;
    // The counters may have been reset.
    if (count <= 0) return;
    const waitedMs = Math.max(0, now.sumMs - before.sumMs) / count;
    this.#chunks.push({ startMs: this.#clock.exactMs, count, waitedMs });
  }

  sent(): void {
    if (this.#clock.exactMs < this.#pausedUntilMs) return;
    this.#endPause();
    this.handled();
    if (this.#chunks.length === 0) return;
    const nowMs = steadyMs();
    for (const { startMs, count, waitedMs } of this.#chunks)
      this.#sample.add(nowMs - startMs + waitedMs, count + this.#passedCount / this.#chunks.length);
    this.#chunks = [];
    this.#passedCount = 0;
    if (++this.#turns >= turnsMax) this.#pausedUntilMs = nowMs + pauseMs;
  }
}
