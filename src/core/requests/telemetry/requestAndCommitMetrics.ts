import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { assert } from "../../../util/assert.ts";
import type { Clock } from "../../clock.ts";
import {
  getElapsedTicks,
  getTicks,
  ticksPerMs,
  type LatencyHistograms,
} from "../../metrics/latencyHistogram.ts";
import {
  getConstantMetrics,
  PipelineCounts,
  type OpStats,
  type ServerMetrics,
} from "../../metrics/serverMetrics.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { PendingRequestCounter } from "../limits/outstandingAndLargeRequests.ts";
import type { Proposal } from "../pipeline/proposal.ts";
import type { Role } from "../serverRole.ts";
import type { ServerState } from "../serverState.ts";
import type { OutstandingChanges } from "../writes/outstandingChanges.ts";
import { createAuditTrail, type AuditTrail } from "./auditTrail.ts";
import { ErrorRecorder } from "./errorRecorder.ts";
import { AckLatencySampler, LogMetrics } from "./proposalAndLogMetrics.ts";
import { SlowRequestLog } from "./slowRequestLog.ts";

/**
 * Observes each stage of a request and reports it to the metrics, the audit log, the slow request log and the
 * console:
 *
 *     read:  received ............................................................ answered or dropped
 *     write: received, proposed or forwarded, logged, acked, committed, applied, answered or dropped
 *
 * In ZooKeeper, each request passes through the processors for the server's role, each with its own queue and
 * thread (RequestThrottler, PrepRequestProcessor, SyncRequestProcessor, CommitProcessor,
 * FinalRequestProcessor). In Zabra, writes wait only for the disk and the quorum, and reads wait only for
 * earlier writes. Every other stage completes in the event-loop iteration in which the request arrived. For
 * those stages, requests are only counted, and `flush` records the counts when the metrics are read. Times
 * come from `clock`; the system clock is never queried for them.
 */
export class RequestRecorder {
  readonly logMetrics: LogMetrics;
  readonly slowLog: SlowRequestLog;
  readonly errors: ErrorRecorder;
  readonly counts = new PipelineCounts();
  readonly #state: ServerState;
  readonly #metrics: ServerMetrics;
  readonly #roleKind: Role["kind"];
  readonly #changes: OutstandingChanges;
  /** The latency histograms, or null unless the metrics are exported. */
  readonly #latencies: LatencyHistograms | null;
  /** Null on a standalone server, because standalone ZooKeeper has no CommitProcessor. */
  readonly #commitMetrics: CommitMetrics | null;
  /** Null unless this server is a leader. */
  readonly #ackSampler: AckLatencySampler | null;
  readonly auditTrail: AuditTrail | null;
  /**
   * Counts since the last `flush`: all requests, requests that came from the throttler queue or a learner,
   * and writes.
   */
  #requestCount = 0;
  #throttledCount = 0;
  #writeCount = 0;
  /** Number of reads since the last `flush` that had to wait for a write. */
  #delayedReadCount = 0;
  /** Number of uncommitted proposals made by this server. */
  #proposedCount = 0;
  /**
   * The current batch of committed writes with identical timestamps: the total and local write counts, and
   * the shared timestamps.
   */
  #committedCount = 0;
  #localCommitCount = 0;
  #txnTime = 0n;
  #receivedMs = 0;
  #committedMs = 0;
  #propagationLatencyMs = 0;

  constructor(state: ServerState, changes: OutstandingChanges) {
    const { metrics, clock, role, pendingRequests, options, lastProcessedZxid } = state;
    this.#state = state;
    this.#metrics = metrics;
    this.#roleKind = role.kind;
    this.#changes = changes;
    this.#latencies = metrics.latencies;
    this.logMetrics = new LogMetrics(metrics, clock, this.counts);
    this.logMetrics.shouldRecordAcks = role.kind === "leader";
    const isEnsembleMember = role.kind === "leader" || role.kind === "learner";
    this.#commitMetrics = isEnsembleMember
      ? new CommitMetrics(metrics, clock, pendingRequests, this.counts)
      : null;
    const { ackLoggingFrequency } = options;
    this.#ackSampler =
      role.kind === "leader"
        ? new AckLatencySampler(metrics, clock, ackLoggingFrequency, lastProcessedZxid)
        : null;
    this.auditTrail = createAuditTrail(state);
    this.slowLog = new SlowRequestLog(state);
    this.errors = new ErrorRecorder(state);
    // Flush the counts of the previous recorder. A new recorder is created whenever the server changes roles.
    metrics.onBeforeRead?.();
    metrics.onBeforeRead = () => this.flush();
  }

  /**
   * Records a request entering the pipeline.
   * @param isQueued True if the request came from the throttler queue, which records its own queue time, or
   * from a learner. Otherwise a queue time of 0 is recorded.
   */
  recordRequest(isQueued: boolean): void {
    this.#requestCount++;
    if (isQueued) this.#throttledCount++;
  }

  /**
   * Records a client write that is being proposed or forwarded to the leader. `isDecodable` is false if this
   * server is the leader and cannot decode the request. `reader` is positioned at the start of the body.
   */
  recordClientWrite(
    connection: ClientConnection,
    xid: number,
    type: number,
    reader: JuteReader,
    isDecodable: boolean,
  ): void {
    if (this.auditTrail !== null) this.auditTrail.trackRequest(connection, xid, type, reader, isDecodable);
  }

  /** Records a proposal made by this server, which occupies `bytes` bytes in the log. */
  recordProposal(proposal: Proposal, bytes: number): void {
    const { requestType, zxid, time } = proposal;
    if (this.#latencies !== null) proposal.startTicks = getTicks(this.#state.clock);
    this.#writeCount++;
    this.#proposedCount++;
    if (requestType === OpCode.closeSession) this.counts.endedSessions++;
    if (this.#ackSampler !== null) this.#ackSampler.recordProposal(zxid);
    this.recordAppend(zxid, time, bytes);
  }

  /** Records a transaction appended to the log, whether it was proposed by this server or by its leader. */
  recordAppend(zxid: bigint, time: bigint, bytes: number): void {
    this.logMetrics.recordAppend(zxid, time);
    const { txns } = this.#state.hooks;
    if (txns !== null) txns.onPropose(zxid, bytes);
  }

  /** Records a write forwarded to the leader. */
  recordForward(proposal: Proposal): void {
    if (this.#latencies !== null) proposal.startTicks = getTicks(this.#state.clock);
    this.#writeCount++;
  }

  /** Records that all transactions up to `zxid` are on this server's disk. */
  recordLogSync(zxid: bigint): void {
    this.slowLog.recordSync(zxid);
    this.logMetrics.recordSync(zxid);
  }

  /** Records that server `sid` has all transactions up to `zxid` on disk. See `TxnListener.onAck`. */
  recordAck(sid: bigint | null, zxid: bigint): void {
    if (this.#ackSampler !== null && sid !== null) this.#ackSampler.recordAck(sid, zxid);
    const { txns } = this.#state.hooks;
    if (txns !== null) txns.onAck(sid, zxid);
  }

  /** Holds back the audit entries of transactions that may not be committed, until `releaseAuditLog`. */
  holdAuditLog(): void {
    this.auditTrail?.hold();
  }

  releaseAuditLog(): void {
    this.auditTrail?.release();
  }

  /** Records a committed transaction before it is applied to the tree. */
  recordCommit(proposal: Proposal): void {
    if (this.auditTrail !== null) this.auditTrail.onCommit(proposal);
  }

  /**
   * Records a transaction that has been applied to the tree, before its reply is sent. Consecutive writes
   * usually share their timestamps, so they are counted in batches.
   */
  recordApply(proposal: Proposal): void {
    const { receivedMs, time, connection, zxid } = proposal;
    const { clock, hooks, pendingRequests } = this.#state;
    const { monotonicMs } = clock;
    if (this.#latencies !== null) this.#recordWriteLatency(proposal, this.#latencies);
    if (receivedMs !== this.#receivedMs || time !== this.#txnTime || monotonicMs !== this.#committedMs) {
      this.#flushCommitBatch();
      this.#receivedMs = receivedMs;
      this.#txnTime = time;
      this.#committedMs = monotonicMs;
      this.#propagationLatencyMs = clock.wallMs - Number(time);
    }
    this.#committedCount++;
    if (this.#commitMetrics !== null) {
      const isLeader = this.#roleKind === "leader";
      const isLocal = isLeader || connection !== null;
      if (isLocal) this.#localCommitCount++;
      this.#commitMetrics.recordCommit(isLocal, isLeader ? this.#proposedCount-- : pendingRequests.writes);
    }
    if (this.#ackSampler !== null) this.#ackSampler.recordCommit(zxid);
    if (hooks.txns !== null && this.#state.suspension === null) hooks.txns.onCommit(proposal);
    if (connection !== null && !connection.stale && monotonicMs - receivedMs >= this.slowLog.thresholdMs)
      this.slowLog.reportWrite(connection, proposal);
  }

  #recordWriteLatency({ startTicks, connection }: Proposal, { write, quorumAck }: LatencyHistograms): void {
    const ticks = getElapsedTicks(startTicks, getTicks(this.#state.clock));
    if (connection !== null) write.add(ticks);
    if (this.#roleKind === "leader") quorumAck.add(ticks);
  }

  #flushCommitBatch(): void {
    const count = this.#committedCount;
    if (count === 0) return;
    const { counters, percentiles } = this.#metrics;
    if (this.#propagationLatencyMs >= 0) {
      percentiles.propagationLatency.addMany(this.#propagationLatencyMs, count);
      // Writes are applied as soon as they commit, so the quorum ACK and commit latencies equal the
      // propagation latency.
      if (this.#roleKind === "leader")
        percentiles.quorumAckLatency.addMany(this.#propagationLatencyMs, count);
      if (this.#roleKind === "learner")
        percentiles.commitPropagationLatency.addMany(this.#propagationLatencyMs, count);
    }
    if (this.#roleKind === "learner") counters.learnerCommitReceivedCount.add(count);
    percentiles.writeCommitprocTimeMs.addMany(this.#committedMs - this.#receivedMs, this.#localCommitCount);
    this.#committedCount = this.#localCommitCount = 0;
    this.#committedMs = -1;
  }

  /** Records the latency and type of an answered request (FinalRequestProcessor.updateStats). */
  recordReply(
    connection: ClientConnection,
    xid: number,
    op: OpStats,
    receivedMs: number,
    isWrite: boolean,
  ): void {
    const { stats, clock, lastProcessedZxid } = this.#state;
    const nowMs = clock.monotonicMs;
    stats.updateLatency(nowMs - receivedMs, isWrite);
    if (!isWrite) this.#recordReadLatency(nowMs - receivedMs);
    op.counter.value++;
    connection.stats.updateForResponse(xid, lastProcessedZxid, op.lastOp, receivedMs, nowMs);
  }

  /** Records a read's latency. Most reads are answered immediately; the rest had to wait for a write. */
  #recordReadLatency(latencyMs: number): void {
    const latencies = this.#latencies;
    if (latencyMs > 0) this.#recordDelayedRead(latencyMs);
    else if (latencies !== null) latencies.immediateReadCount++;
  }

  /** A separate method, so that `#recordReadLatency` is small enough for V8 to inline. */
  #recordDelayedRead(latencyMs: number): void {
    this.#latencies?.read.add(latencyMs * ticksPerMs);
    this.#delayedReadCount++;
    if (this.#commitMetrics !== null) this.#metrics.percentiles.readCommitprocTimeMs.add(latencyMs);
  }

  /** Records that a write and the reads queued behind it were answered. See `CommitMetrics.recordDrain`. */
  recordDrain(queueLength: number, readCount: number): void {
    if (this.#commitMetrics !== null) this.#commitMetrics.recordDrain(queueLength, readCount);
  }

  /**
   * Records a request that receives no reply because its connection has closed.
   * @param isRejected Whether the result was an error.
   */
  recordDrop(type: number, isRejected: boolean, receivedMs: number, isWrite: boolean): void {
    const { stats, clock, options } = this.#state;
    stats.updateLatency(clock.monotonicMs - receivedMs, isWrite);
    if (!isRejected) this.#metrics.ops.get(type).counter.value++;
    if (!options.requestThrottle.staleConnectionCheck || type === OpCode.closeSession || isRejected) return;
    this.#metrics.counters.staleReplies.add(1);
  }

  /**
   * Releases a request's share of the outstanding and large request limits. Called when the request leaves
   * the pipeline, with or without a reply.
   */
  finishRequest(largeBytes: number): void {
    const { outstanding, largeRequests } = this.#state;
    assert(outstanding.inProcess > 0, "in-process request count underflow");
    outstanding.inProcess--;
    largeRequests.release(largeBytes);
  }

  /** Flushes the accumulated request counts to the metrics. */
  flush(): void {
    const { counts } = this;
    const { counters, summaries, percentiles } = this.#metrics;
    const total = this.#requestCount;
    const readCount = Math.max(0, total - this.#writeCount);
    this.#flushCommitBatch();
    this.logMetrics.flush();
    if (this.#commitMetrics !== null) {
      this.#commitMetrics.flush(readCount);
      percentiles.readCommitprocTimeMs.addMany(0, Math.max(0, readCount - this.#delayedReadCount));
    }
    if (this.#roleKind === "learner") counts.forwarded = total;
    else {
      counts.prepared = total;
      counters.prepProcessorRequestQueued.add(total);
      counters.outstandingChangesQueued.add(this.#changes.queuedCount);
      counters.outstandingChangesRemoved.add(this.#changes.removedCount);
      this.#changes.queuedCount = this.#changes.removedCount = 0;
    }
    if (this.#roleKind === "alone") {
      counters.syncProcessorRequestQueued.add(readCount);
      summaries.syncProcessorQueueSize.addMany(0, readCount);
      percentiles.syncProcessorQueueTimeMs.addMany(0, readCount);
    }
    percentiles.requestThrottleQueueTimeMs.addMany(0, total - this.#throttledCount);
    for (const [metric, ...countKeys] of getConstantMetrics(this.#metrics))
      for (const key of countKeys) metric.addMany(0, counts[key]);
    Object.assign(counts, new PipelineCounts());
    this.#requestCount = this.#throttledCount = this.#writeCount = this.#delayedReadCount = 0;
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
