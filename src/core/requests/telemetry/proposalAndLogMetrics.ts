import { Fifo } from "../../../util/fifo.ts";
import type { Clock } from "../../clock.ts";
import { PipelineCounts, type ServerMetrics } from "../../metrics/serverMetrics.ts";

/** Consecutive transactions that were appended to the log at the same time. */
interface TxnBatch {
  firstZxid: bigint;
  count: number;
  readonly appendedMs: number;
  /** The transactions' timestamp, from the leader's wall clock. */
  readonly time: bigint;
  /** Age of the transactions when they were appended, in ms. Can be negative because of clock skew. */
  readonly ageMs: number;
}

/**
 * Metrics for writing transactions to disk (SyncRequestProcessor), in any role. Consecutive transactions
 * usually share their timestamps, so they are counted in batches.
 */
export class LogMetrics {
  /**
   * Whether to record ACK metrics. True if this server acknowledges proposals, including its own as the
   * leader.
   */
  shouldRecordAcks = false;
  /** Whether the transactions are proposals received from another server. */
  isLearner = false;
  readonly #metrics: ServerMetrics;
  readonly #clock: Clock;
  readonly #counts: PipelineCounts;
  readonly #batches = new Fifo<TxnBatch>();
  /** The most recently started batch, or null if it is already on disk. */
  #newestBatch: TxnBatch | null = null;
  /**
   * The range [start, end) of queue size samples not yet added to the metrics, one per append.
   * `#queueSizeEnd` also equals the number of transactions not yet on disk.
   */
  #queueSizeStart = 0;
  #queueSizeEnd = 0;
  #lastSyncMs = -Infinity;

  constructor(metrics: ServerMetrics, clock: Clock, counts: PipelineCounts) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#counts = counts;
  }

  /** Counts a transaction that is appended to the log. */
  recordAppend(zxid: bigint, time: bigint): void {
    const { monotonicMs } = this.#clock;
    this.#queueSizeEnd++;
    const batch = this.#newestBatch;
    if (batch !== null && batch.appendedMs === monotonicMs && batch.time === time) batch.count++;
    else this.#startBatch(zxid, time, monotonicMs);
  }

  #startBatch(firstZxid: bigint, time: bigint, appendedMs: number): void {
    const ageMs = this.#clock.wallMs - Number(time);
    this.#newestBatch = { firstZxid, count: 1, appendedMs, time, ageMs };
    this.#batches.push(this.#newestBatch);
  }

  #recordQueueSizes(): void {
    this.#metrics.summaries.syncProcessorQueueSize.addRange(this.#queueSizeStart, this.#queueSizeEnd);
    this.#counts.logged += this.#queueSizeEnd - this.#queueSizeStart;
    this.#queueSizeStart = this.#queueSizeEnd;
  }

  /**
   * Records that all transactions up to `zxid` are on disk. Time spent waiting for the previous flush counts
   * as queue time, and the remainder as flush time.
   */
  recordSync(zxid: bigint): void {
    const { monotonicMs } = this.#clock;
    const { percentiles } = this.#metrics;
    let flushStartMs = -1;
    for (
      let batch = this.#batches.first();
      batch !== null && batch.firstZxid <= zxid;
      batch = this.#batches.first()
    ) {
      const { appendedMs, firstZxid } = batch;
      if (flushStartMs < 0) {
        flushStartMs = Math.max(appendedMs, this.#lastSyncMs);
        this.#recordQueueSizes();
      }
      const count = Math.min(batch.count, Number(zxid - firstZxid) + 1);
      percentiles.syncProcessorQueueTimeMs.addMany(Math.max(0, flushStartMs - appendedMs), count);
      percentiles.syncProcessorQueueAndFlushTimeMs.addMany(monotonicMs - appendedMs, count);
      if (this.shouldRecordAcks) this.#recordAckLatency(batch, count);
      this.#queueSizeStart = this.#queueSizeEnd -= count;
      if (count === batch.count) {
        this.#batches.shift();
        if (batch === this.#newestBatch) this.#newestBatch = null;
      } else {
        batch.count -= count;
        batch.firstZxid = zxid + 1n;
      }
    }
    if (flushStartMs < 0) return;
    percentiles.syncProcessorQueueFlushTimeMs.add(monotonicMs - flushStartMs);
    this.#lastSyncMs = monotonicMs;
  }

  #recordAckLatency({ time, ageMs }: TxnBatch, count: number): void {
    const { proposalLatency, proposalAckCreationLatency } = this.#metrics.percentiles;
    const loggedAgeMs = this.#clock.wallMs - Number(time);
    if (loggedAgeMs >= 0) proposalAckCreationLatency.addMany(loggedAgeMs, count);
    if (this.isLearner && ageMs >= 0) proposalLatency.addMany(ageMs, count);
  }

  /** Flushes the accumulated counts to the metrics. */
  flush(): void {
    this.#recordQueueSizes();
    const { syncProcessorRequestQueued, learnerProposalReceivedCount } = this.#metrics.counters;
    syncProcessorRequestQueued.add(this.#counts.logged);
    if (this.isLearner && this.shouldRecordAcks) learnerProposalReceivedCount.add(this.#counts.logged);
  }
}

/** Maximum number of sampled proposals tracked at a time. */
const maxAckSamples = 100;

interface AckSample {
  readonly zxid: bigint;
  readonly proposedMs: number;
  readonly ackedBy: Set<bigint>;
}

/**
 * Measures how long each server takes to acknowledge a proposal, sampling every nth zxid
 * (`zookeeper.leader.ackLoggingFrequency`; Leader.processAck). ACKs that arrive after the commit are ignored.
 */
export class AckLatencySampler {
  readonly #metrics: ServerMetrics;
  readonly #clock: Clock;
  /** The sampling interval in zxids. 0 disables sampling. */
  readonly #sampleInterval: number;
  readonly #samples = new Fifo<AckSample>();
  /** Number of proposals until the next sample. */
  #proposalsUntilNextSample: number;

  /** @param lastZxid The zxid before the first proposal. */
  constructor(metrics: ServerMetrics, clock: Clock, sampleInterval: number, lastZxid: bigint) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#sampleInterval = Math.max(0, sampleInterval);
    this.#proposalsUntilNextSample =
      sampleInterval > 0 ? sampleInterval - Number(lastZxid % BigInt(sampleInterval)) : Infinity;
  }

  recordProposal(zxid: bigint): void {
    if (--this.#proposalsUntilNextSample > 0) return;
    this.#proposalsUntilNextSample = this.#sampleInterval;
    if (this.#samples.length < maxAckSamples)
      this.#samples.push({ zxid, proposedMs: this.#clock.monotonicMs, ackedBy: new Set() });
  }

  /** Records that server `sid` has all transactions up to `zxid` on disk. */
  recordAck(sid: bigint, zxid: bigint): void {
    if (this.#samples.length === 0) return;
    for (const { zxid: sampleZxid, proposedMs, ackedBy } of this.#samples) {
      if (sampleZxid > zxid) return;
      const latencyMs = this.#clock.monotonicMs - proposedMs;
      if (!ackedBy.has(sid)) this.#metrics.sets.ackLatency.add(String(sid), latencyMs);
      ackedBy.add(sid);
    }
  }

  recordCommit(zxid: bigint): void {
    const oldestSample = this.#samples.first();
    if (oldestSample !== null && oldestSample.zxid <= zxid) this.#samples.shift();
  }
}
