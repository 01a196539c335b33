import type { Clock } from "../../clock.ts";
import { Fifo } from "../../fifo.ts";
import type { StageCounts } from "../../stats/constantMetrics.ts";
import type { ServerMetrics } from "../../stats/serverMetrics.ts";

/** Consecutive transactions that were appended to the log at the same time. */
interface Run {
  firstZxid: bigint;
  count: number;
  readonly appendedMs: number;
  /** The transactions' timestamp, from the leader's wall clock. */
  readonly time: bigint;
  /** Age of the transactions when they were appended, in ms. Can be negative because of clock skew. */
  readonly ageMs: number;
}

/**
 * Metrics for writing transactions to disk (SyncRequestProcessor), in any role. Most transactions have the
 * same timestamps as the previous one, so they are counted in runs.
 */
export class LogMetrics {
  /** Whether this server acknowledges transactions to a leader, possibly itself. */
  acknowledges = false;
  /** Whether the transactions are proposals received from another server. */
  follows = false;
  readonly #metrics: ServerMetrics;
  readonly #clock: Clock;
  readonly #counts: StageCounts;
  readonly #runs = new Fifo<Run>();
  /** The most recently started run, or null if it is already on disk. */
  #newest: Run | null = null;
  /**
   * The range [start, end) of queue lengths still to be recorded. Each consecutive transaction sees a queue
   * that is one entry longer. The end is also the number of transactions not yet on disk.
   */
  #waitingStart = 0;
  #waitingEnd = 0;
  #loggedMs = -Infinity;

  constructor(metrics: ServerMetrics, clock: Clock, counts: StageCounts) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#counts = counts;
  }

  /** Counts a transaction that is appended to the log. */
  appended(zxid: bigint, time: bigint): void {
    const { monotonicMs } = this.#clock;
    this.#waitingEnd++;
    const run = this.#newest;
    if (run !== null && run.appendedMs === monotonicMs && run.time === time) run.count++;
    else this.#begin(zxid, time, monotonicMs);
  }

  #begin(firstZxid: bigint, time: bigint, appendedMs: number): void {
    const ageMs = this.#clock.wallMs - Number(time);
    this.#newest = { firstZxid, count: 1, appendedMs, time, ageMs };
    this.#runs.push(this.#newest);
  }

  #countWaiting(): void {
    this.#metrics.summaries.syncProcessorQueueSize.addRange(this.#waitingStart, this.#waitingEnd);
    this.#counts.logged += this.#waitingEnd - this.#waitingStart;
    this.#waitingStart = this.#waitingEnd;
  }

  /**
   * Records that all transactions up to `zxid` are on disk. A transaction first waits for the previous batch
   * to be flushed, then for its own flush.
   */
  logged(zxid: bigint): void {
    const { monotonicMs } = this.#clock;
    const { percentiles } = this.#metrics;
    let flushStartMs = -1;
    for (let run = this.#runs.first(); run !== null && run.firstZxid <= zxid; run = this.#runs.first()) {
      const { appendedMs, firstZxid } = run;
      if (flushStartMs < 0) {
        flushStartMs = Math.max(appendedMs, this.#loggedMs);
        this.#countWaiting();
      }
      const count = Math.min(run.count, Number(zxid - firstZxid) + 1);
      percentiles.syncProcessorQueueTimeMs.addMany(Math.max(0, flushStartMs - appendedMs), count);
      percentiles.syncProcessorQueueAndFlushTimeMs.addMany(monotonicMs - appendedMs, count);
      if (this.acknowledges) this.#acknowledged(run, count);
      this.#waitingStart = this.#waitingEnd -= count;
      if (count === run.count) {
        this.#runs.shift();
        if (run === this.#newest) this.#newest = null;
      } else {
        run.count -= count;
        run.firstZxid = zxid + 1n;
      }
    }
    if (flushStartMs < 0) return;
    percentiles.syncProcessorQueueFlushTimeMs.add(monotonicMs - flushStartMs);
    this.#loggedMs = monotonicMs;
  }

  #acknowledged({ time, ageMs }: Run, count: number): void {
    const { proposalLatency, proposalAckCreationLatency } = this.#metrics.percentiles;
    const loggedAgeMs = this.#clock.wallMs - Number(time);
    if (loggedAgeMs >= 0) proposalAckCreationLatency.addMany(loggedAgeMs, count);
    if (this.follows && ageMs >= 0) proposalLatency.addMany(ageMs, count);
  }

  /** Flushes the accumulated counts to the metrics. */
  settle(): void {
    this.#countWaiting();
    const { syncProcessorRequestQueued, learnerProposalReceivedCount } = this.#metrics.counters;
    syncProcessorRequestQueued.add(this.#counts.logged);
    if (this.follows && this.acknowledges) learnerProposalReceivedCount.add(this.#counts.logged);
  }
}
