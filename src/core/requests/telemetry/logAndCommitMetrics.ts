import { Fifo } from "../../../util/fifo.ts";
import type { Clock } from "../../clock.ts";
import type { PipelineCounts, ServerMetrics } from "../../metrics/serverMetrics.ts";
import type { PendingRequestCounter } from "../clients/clientConnection.ts";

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

/**
 * Commit metrics for an ensemble member (CommitProcessor). In ZooKeeper, requests wait for earlier writes in
 * the commit processor's queue. In Zabra, they wait in their connection's queue. Commits applied at the same
 * timestamp are counted as one round.
 */
export class CommitMetrics {
  readonly #metrics: ServerMetrics;
  readonly #clock: Clock;
  readonly #pendingRequests: PendingRequestCounter;
  readonly #counts: PipelineCounts;
  /**
   * The current round of commits with the same timestamp: its start time and the queue sizes at that time.
   */
  #roundStartMs = -1;
  #queuedReads = 0;
  #queuedWrites = 0;
  #queuedSessions = 0;
  #commitCount = 0;
  #drainedQueueCount = 0;
  #readCount = 0;

  constructor(
    metrics: ServerMetrics,
    clock: Clock,
    pendingRequests: PendingRequestCounter,
    counts: PipelineCounts,
  ) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#pendingRequests = pendingRequests;
    this.#counts = counts;
  }

  /**
   * Records a commit.
   * @param isLocal Whether the write came through this server. Always true on a leader.
   * @param queuedWrites Number of local writes that are not committed yet.
   */
  recordCommit(isLocal: boolean, queuedWrites: number): void {
    const { monotonicMs } = this.#clock;
    if (monotonicMs !== this.#roundStartMs) {
      this.#endRound();
      this.#roundStartMs = monotonicMs;
      this.#queuedReads = this.#pendingRequests.reads;
      this.#queuedSessions = this.#pendingRequests.sessions;
      this.#queuedWrites = queuedWrites;
    }
    this.#commitCount++;
    if (isLocal) this.#counts.localCommits++;
    else this.#counts.remoteCommits++;
  }

  /**
   * Records a completed write and the reads from the same session that were waiting for it. `queueLength` is
   * the length of the session's queue before the write completed.
   */
  recordDrain(queueLength: number, readCount: number): void {
    const { summaries } = this.#metrics;
    summaries.requestsInSessionQueue.add(queueLength);
    summaries.readsAfterWriteInSessionQueue.add(readCount);
    this.#drainedQueueCount++;
    this.#readCount += readCount;
  }

  #endRound(): void {
    const commitCount = this.#commitCount;
    if (commitCount === 0) return;
    const { summaries } = this.#metrics;
    summaries.readCommitProcReqQueued.add(this.#queuedReads);
    summaries.writeCommitProcReqQueued.add(this.#queuedWrites);
    summaries.commitCommitProcReqQueued.add(commitCount);
    summaries.writeCommitProcIssued.add(commitCount);
    summaries.sessionQueuesDrained.add(this.#drainedQueueCount);
    summaries.readsIssuedFromSessionQueue.add(this.#readCount);
    if (this.#drainedQueueCount > 0) summaries.pendingSessionQueueSize.add(this.#queuedSessions);
    this.#counts.rounds++;
    this.#commitCount = this.#drainedQueueCount = this.#readCount = 0;
  }

  /**
   * Flushes the accumulated counts to the metrics. `readCount` is the number of reads served without waiting.
   */
  flush(readCount: number): void {
    this.#endRound();
    this.#roundStartMs = -1;
    const { localCommits, remoteCommits } = this.#counts;
    this.#metrics.counters.requestCommitQueued.add(localCommits + remoteCommits);
    this.#metrics.summaries.readCommitProcIssued.addMany(1, readCount);
    this.#counts.reads = readCount;
  }
}
