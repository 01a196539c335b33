import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { assert } from "../../assert.ts";
import type { OutstandingChanges } from "../../writes/outstandingChanges.ts";
import type { AnsweredOp } from "../../stats/answeredOps.ts";
import { constantMetrics, StageCounts } from "../../stats/constantMetrics.ts";
import { ticksBetween, ticksOf, ticksPerMs, type Latencies } from "../../stats/latencyHistogram.ts";
import type { ServerMetrics } from "../../stats/serverMetrics.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { Proposal } from "../pipeline/proposal.ts";
import type { Role } from "../role.ts";
import type { ServerState } from "../serverState.ts";
import { AckLatency } from "./ackLatency.ts";
import { makeAuditTrail, type AuditTrail } from "./auditTrail.ts";
import { CommitMetrics } from "./commitMetrics.ts";
import { LogMetrics } from "./logMetrics.ts";
import { SlowRequests } from "./slowRequests.ts";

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
 * those stages, requests are only counted, and `settle` flushes the counts when the metrics are read. Times
 * come from `clock`; the system clock is never queried for them.
 */
export class RequestAccount {
  readonly log: LogMetrics;
  readonly slow: SlowRequests;
  readonly counts = new StageCounts();
  readonly #state: ServerState;
  readonly #metrics: ServerMetrics;
  readonly #role: Role["kind"];
  readonly #changes: OutstandingChanges;
  /** Null unless the metrics are exported. */
  readonly #latencies: Latencies | null;
  /** Null on a standalone server, for which ZooKeeper has no commit processor. */
  readonly #commits: CommitMetrics | null;
  /** Null unless this server is a leader. */
  readonly #acks: AckLatency | null;
  readonly #trail: AuditTrail | null;
  /**
   * Request counts since the last `settle`: all requests, requests that waited in the throttler, and writes.
   */
  #requestCount = 0;
  #throttledCount = 0;
  #writeCount = 0;
  /** Reads that had to wait for a write. */
  #waitedCount = 0;
  /** Number of uncommitted proposals made by this server. */
  #proposedCount = 0;
  /**
   * Number of consecutive committed writes that share the timestamps below, and how many of them were local.
   */
  #committedCount = 0;
  #localCount = 0;
  #time = 0n;
  #receivedMs = 0;
  #committedMs = 0;
  #propagationMs = 0;

  constructor(state: ServerState, changes: OutstandingChanges) {
    const { metrics, clock, role, waiting, options, lastProcessedZxid } = state;
    this.#state = state;
    this.#metrics = metrics;
    this.#role = role.kind;
    this.#changes = changes;
    this.#latencies = metrics.latencies;
    this.log = new LogMetrics(metrics, clock, this.counts);
    this.log.acknowledges = role.kind === "leader";
    const isMember = role.kind === "leader" || role.kind === "learner";
    this.#commits = isMember ? new CommitMetrics(metrics, clock, waiting, this.counts) : null;
    const { ackLoggingFrequency = 0 } = options;
    this.#acks =
      role.kind === "leader" ? new AckLatency(metrics, clock, ackLoggingFrequency, lastProcessedZxid) : null;
    this.#trail = makeAuditTrail(state);
    this.slow = new SlowRequests(state);
    // Flush the counts accumulated by this server's previous role.
    metrics.beforeLook?.();
    metrics.beforeLook = () => this.settle();
  }

  /**
   * Records a request entering the pipeline.
   * @param queued Whether the request's queue time is measured by the throttler, or the request bypasses the
   *   throttler.
   */
  received(queued: boolean): void {
    this.#requestCount++;
    if (queued) this.#throttledCount++;
  }

  /**
   * Records a client write that is being proposed or forwarded to the leader. `isDecodable` is false if this
   * server is the leader and cannot decode it. `reader` is positioned at the start of the body.
   */
  asked(
    connection: ClientConnection,
    xid: number,
    type: number,
    reader: JuteReader,
    isDecodable: boolean,
  ): void {
    if (this.#trail !== null) this.#trail.asked(connection, xid, type, reader, isDecodable);
  }

  /** Records a proposal made by this server, which occupies `bytes` bytes in the log. */
  proposed(proposal: Proposal, bytes: number): void {
    const { requestType, zxid, time } = proposal;
    if (this.#latencies !== null) proposal.startTicks = ticksOf(this.#state.clock);
    this.#writeCount++;
    this.#proposedCount++;
    if (requestType === OpCode.closeSession) this.counts.endedSessions++;
    if (this.#acks !== null) this.#acks.proposed(zxid);
    this.appended(zxid, time, bytes);
  }

  /** Records a transaction appended to the log, whether it was proposed by this server or by its leader. */
  appended(zxid: bigint, time: bigint, bytes: number): void {
    this.log.appended(zxid, time);
    const { txns } = this.#state.taps;
    if (txns !== null) txns.proposed(zxid, bytes);
  }

  /** Records a write forwarded to the leader. */
  forwarded(write: Proposal): void {
    if (this.#latencies !== null) write.startTicks = ticksOf(this.#state.clock);
    this.#writeCount++;
  }

  /** Records that all transactions up to `zxid` are on this server's disk. */
  logged(zxid: bigint): void {
    this.slow.logged(zxid);
    this.log.logged(zxid);
  }

  /** Records that server `sid` has all transactions up to `zxid` on disk. See `TxnTap.acked`. */
  acked(sid: bigint | null, zxid: bigint): void {
    if (this.#acks !== null && sid !== null) this.#acks.acked(sid, zxid);
    const { txns } = this.#state.taps;
    if (txns !== null) txns.acked(sid, zxid);
  }

  /** Records a committed transaction before it is applied to the tree. */
  committed(proposal: Proposal): void {
    if (this.#trail !== null) this.#trail.commits(proposal);
  }

  /**
   * Records a transaction that has been applied to the tree and is about to be answered. Most writes have the
   * same timestamps as the previous write, so they are counted in batches.
   */
  applied(proposal: Proposal): void {
    const { receivedMs, time, connection, zxid } = proposal;
    const { clock, taps, waiting } = this.#state;
    const { monotonicMs } = clock;
    if (this.#latencies !== null) this.#measure(proposal, this.#latencies);
    if (receivedMs !== this.#receivedMs || time !== this.#time || monotonicMs !== this.#committedMs) {
      this.#countCommitted();
      this.#receivedMs = receivedMs;
      this.#time = time;
      this.#committedMs = monotonicMs;
      this.#propagationMs = clock.wallMs - Number(time);
    }
    this.#committedCount++;
    if (this.#commits !== null) {
      const isLeader = this.#role === "leader";
      const isLocal = isLeader || connection !== null;
      if (isLocal) this.#localCount++;
      this.#commits.committed(isLocal, isLeader ? this.#proposedCount-- : waiting.writes);
    }
    if (this.#acks !== null) this.#acks.committed(zxid);
    if (taps.txns !== null) taps.txns.committed(proposal);
    if (connection !== null && !connection.stale && monotonicMs - receivedMs >= this.slow.thresholdMs)
      this.slow.write(connection, proposal);
  }

  #measure({ startTicks, connection }: Proposal, { write, quorumAck }: Latencies): void {
    const ticks = ticksBetween(startTicks, ticksOf(this.#state.clock));
    if (connection !== null) write.add(ticks);
    if (this.#role === "leader") quorumAck.add(ticks);
  }

  #countCommitted(): void {
    const count = this.#committedCount;
    if (count === 0) return;
    const { counters, percentiles } = this.#metrics;
    if (this.#propagationMs >= 0) {
      percentiles.propagationLatency.addMany(this.#propagationMs, count);
      // A write is applied as soon as a quorum has it, or as soon as the leader's COMMIT arrives.
      if (this.#role === "leader") percentiles.quorumAckLatency.addMany(this.#propagationMs, count);
      if (this.#role === "learner") percentiles.commitPropagationLatency.addMany(this.#propagationMs, count);
    }
    if (this.#role === "learner") counters.learnerCommitReceivedCount.add(count);
    percentiles.writeCommitprocTimeMs.addMany(this.#committedMs - this.#receivedMs, this.#localCount);
    this.#committedCount = this.#localCount = 0;
    this.#committedMs = -1;
  }

  /** Records the latency and type of an answered request (FinalRequestProcessor.updateStats). */
  answered(
    connection: ClientConnection,
    xid: number,
    op: AnsweredOp,
    receivedMs: number,
    write: boolean,
  ): void {
    const { stats, clock, lastProcessedZxid } = this.#state;
    const now = clock.monotonicMs;
    stats.updateLatency(now - receivedMs, write);
    if (!write) this.#read(now - receivedMs);
    op.counter.value++;
    connection.stats.updateForResponse(xid, lastProcessedZxid, op.lastOp, receivedMs, now);
  }

  /** Records a read's latency. Most reads are answered immediately; the rest had to wait for a write. */
  #read(latencyMs: number): void {
    const latencies = this.#latencies;
    if (latencyMs <= 0) {
      if (latencies !== null) latencies.promptReadCount++;
      return;
    }
    latencies?.read.add(latencyMs * ticksPerMs);
    this.#waitedCount++;
    if (this.#commits !== null) this.#metrics.percentiles.readCommitprocTimeMs.add(latencyMs);
  }

  /** Records that a write and the reads queued behind it were answered. See `CommitMetrics.answered`. */
  drained(queueLength: number, readCount: number): void {
    if (this.#commits !== null) this.#commits.answered(queueLength, readCount);
  }

  /**
   * Records a request that receives no reply because its connection has closed.
   * @param refused Whether the result was an error.
   */
  dropped(type: number, refused: boolean, receivedMs: number, write: boolean): void {
    const { stats, clock, options } = this.#state;
    stats.updateLatency(clock.monotonicMs - receivedMs, write);
    if (!refused) this.#metrics.ops.of(type).counter.value++;
    if (!options.requestThrottle.staleConnectionCheck || type === OpCode.closeSession || refused) return;
    this.#metrics.counters.staleReplies.add(1);
  }

  /**
   * Removes a request from the outstanding request limits when it leaves the pipeline, with or without a
   * reply.
   */
  finished(largeBytes: number): void {
    const { outstanding, largeRequests } = this.#state;
    assert(outstanding.inProcess > 0, "more requests have left the pipeline than entered it");
    outstanding.inProcess--;
    largeRequests.finish(largeBytes);
  }

  /** Flushes the accumulated request counts to the metrics. */
  settle(): void {
    const { counts } = this;
    const { counters, summaries, percentiles } = this.#metrics;
    const all = this.#requestCount;
    const reads = Math.max(0, all - this.#writeCount);
    this.#countCommitted();
    this.log.settle();
    if (this.#commits !== null) {
      this.#commits.settle(reads);
      percentiles.readCommitprocTimeMs.addMany(0, Math.max(0, reads - this.#waitedCount));
    }
    if (this.#role === "learner") counts.forwarded = all;
    else {
      counts.prepared = all;
      counters.prepProcessorRequestQueued.add(all);
      counters.outstandingChangesQueued.add(this.#changes.queuedCount);
      counters.outstandingChangesRemoved.add(this.#changes.removedCount);
      this.#changes.queuedCount = this.#changes.removedCount = 0;
    }
    if (this.#role === "alone") {
      counters.syncProcessorRequestQueued.add(reads);
      summaries.syncProcessorQueueSize.addMany(0, reads);
      percentiles.syncProcessorQueueTimeMs.addMany(0, reads);
    }
    percentiles.requestThrottleQueueTimeMs.addMany(0, all - this.#throttledCount);
    for (const [metric, ...counted] of constantMetrics(this.#metrics))
      for (const each of counted) metric.addMany(0, counts[each]);
    Object.assign(counts, new StageCounts());
    this.#requestCount = this.#throttledCount = this.#writeCount = this.#waitedCount = 0;
  }
}
