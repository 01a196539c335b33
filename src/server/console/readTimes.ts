import { OpCode } from "../../../protocol/opcodes.ts";
import type { ServerMetrics } from "../../core/stats/serverMetrics.ts";
import type { TurnTap } from "../runtime/turnEnd.ts";
import { steadyMs } from "../../node/realTime.ts";
import type { TimeSample } from "./figures.ts";

/** The read requests in one chunk of input. */
interface Chunk {
  readonly startMs: number;
  readonly count: number;
  /** Average time that these reads waited for writes from the same session. */
  readonly waitedMs: number;
}

/** Cumulative read counts, with and without pings, and the total wait time. */
interface Counted {
  readonly all: number;
  readonly count: number;
  readonly sumMs: number;
}

/**
 * Number of event-loop iterations per second that are always measured. After that, each measurement is
 * followed by a pause.
 */
const turnsMax = 50;
const pauseMs = 10;

/**
 * Measures read latency from arrival until the replies of the event-loop iteration are sent. The core's clock
 * does not advance during that time. Polls the server's existing counters once per chunk of input.
 */
export class ReadTimes implements TurnTap {
  readonly #metrics: ServerMetrics;
  readonly #clock: { readonly exactMs: number };
  readonly #sample: TimeSample;
  #seen: Counted;
  #chunks: Chunk[] = [];
  #turns = 0;
  /** End of the current pause, or 0 if not paused. */
  #pausedUntilMs = 0;
  /** Number of reads during the last pause. They are added to the weight of the next measured reads. */
  #passedCount = 0;

  /** @param sample Receives the latencies. */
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

  /** Whether there were any reads in the current second. */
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
