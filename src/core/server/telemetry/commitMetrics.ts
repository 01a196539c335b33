import type { Clock } from "../../clock.ts";
import type { StageCounts } from "../../stats/constantMetrics.ts";
import type { ServerMetrics } from "../../stats/serverMetrics.ts";
import type { WaitingRequests } from "../clients/waitingRequests.ts";

/**
 * Commit metrics for an ensemble member (CommitProcessor). ZooKeeper passes each request through a stage with
 * a queue and worker threads, where it waits for earlier writes. In Zabra, requests wait in their
 * connection's queue instead. A round consists of all commits with the same timestamp.
 */
export class CommitMetrics {
  readonly #metrics: ServerMetrics;
  readonly #clock: Clock;
  readonly #waiting: WaitingRequests;
  readonly #counts: StageCounts;
  /** The current round: its timestamp and the queue sizes when it started. */
  #roundMs = -1;
  #readsWaiting = 0;
  #writesWaiting = 0;
  #sessionsWaiting = 0;
  #commitCount = 0;
  #drainedCount = 0;
  #readCount = 0;

  constructor(metrics: ServerMetrics, clock: Clock, waiting: WaitingRequests, counts: StageCounts) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#waiting = waiting;
    this.#counts = counts;
  }

  /**
   * Records a commit.
   * @param isLocal Whether the write came through this server. Always true on a leader.
   * @param writesWaiting Number of local writes that are not committed yet.
   */
  committed(isLocal: boolean, writesWaiting: number): void {
    const { monotonicMs } = this.#clock;
    if (monotonicMs !== this.#roundMs) {
      this.#endRound();
      this.#roundMs = monotonicMs;
      this.#readsWaiting = this.#waiting.reads;
      this.#sessionsWaiting = this.#waiting.sessions;
      this.#writesWaiting = writesWaiting;
    }
    this.#commitCount++;
    if (isLocal) this.#counts.ownCommits++;
    else this.#counts.otherCommits++;
  }

  /**
   * Records a completed write and the reads from the same session that were waiting for it. `queueLength` is
   * the length of the session's queue before the write completed.
   */
  answered(queueLength: number, readCount: number): void {
    const { summaries } = this.#metrics;
    summaries.requestsInSessionQueue.add(queueLength);
    summaries.readsAfterWriteInSessionQueue.add(readCount);
    this.#drainedCount++;
    this.#readCount += readCount;
  }

  #endRound(): void {
    const commits = this.#commitCount;
    if (commits === 0) return;
    const { summaries } = this.#metrics;
    summaries.readCommitProcReqQueued.add(this.#readsWaiting);
    summaries.writeCommitProcReqQueued.add(this.#writesWaiting);
    summaries.commitCommitProcReqQueued.add(commits);
    summaries.writeCommitProcIssued.add(commits);
    summaries.sessionQueuesDrained.add(this.#drainedCount);
    summaries.readsIssuedFromSessionQueue.add(this.#readCount);
    if (this.#drainedCount > 0) summaries.pendingSessionQueueSize.add(this.#sessionsWaiting);
    this.#counts.rounds++;
    this.#commitCount = this.#drainedCount = this.#readCount = 0;
  }

  /**
   * Flushes the accumulated counts to the metrics. `readCount` is the number of reads served without waiting.
   */
  settle(readCount: number): void {
    this.#endRound();
    this.#roundMs = -1;
    const { ownCommits, otherCommits } = this.#counts;
    this.#metrics.counters.requestCommitQueued.add(ownCommits + otherCommits);
    this.#metrics.summaries.readCommitProcIssued.addMany(1, readCount);
    this.#counts.reads = readCount;
  }
}
