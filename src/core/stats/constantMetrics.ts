import type { AvgMinMaxCounter } from "./avgMinMaxCounter.ts";
import type { AvgMinMaxPercentileCounter } from "./percentileCounter.ts";
import type { ServerMetrics } from "./serverMetrics.ts";

/** Event counts for `constantMetrics`, accumulated since the metrics were last read. */
export class StageCounts {
  /** Requests handled by a learner (`forwarded`) and by any other server (`prepared`). */
  forwarded = 0;
  prepared = 0;
  endedSessions = 0;
  /** Transactions that were appended to the log. */
  logged = 0;
  /** Reads served by an ensemble member. */
  reads = 0;
  /** Commit rounds on an ensemble member. A round consists of all commits applied at the same timestamp. */
  rounds = 0;
  /** Commits on an ensemble member, split into local writes and writes from other servers. */
  ownCommits = 0;
  otherCommits = 0;
  /** Packets that a follower relayed to observers. */
  observedProposals = 0;
  observedCommits = 0;
}

/**
 * Returns the metrics for queues and stages that exist only in ZooKeeper, each paired with the events it
 * counts. Every sample is 0, so only the sample count grows. See spec/metrics.md#constants for the rationale.
 */
export function constantMetrics({
  summaries,
  percentiles,
}: ServerMetrics): readonly (readonly [
  metric: AvgMinMaxCounter | AvgMinMaxPercentileCounter,
  ...counted: (keyof StageCounts)[],
])[] {
  return [
    [summaries.prepProcessorQueueSize, "prepared"],
    [percentiles.prepProcessorQueueTimeMs, "prepared"],
    [summaries.prepProcessTime, "prepared"],
    [summaries.proposalProcessTime, "prepared"],
    [summaries.learnerRequestProcessorQueueSize, "forwarded"],
    [percentiles.closeSessionPrepTime, "endedSessions"],
    [summaries.syncProcessTime, "logged"],
    [summaries.commitProcessTime, "rounds", "reads"],
    [summaries.writeBatchTimeInCommitProcessor, "rounds"],
    [summaries.timeWaitingEmptyPoolInCommitProcessorReadMs, "rounds"],
    [percentiles.readFinalProcTimeMs, "reads"],
    [percentiles.writeFinalProcTimeMs, "ownCommits", "otherCommits"],
    [percentiles.localWriteCommittedTimeMs, "ownCommits"],
    [percentiles.serverWriteCommittedTimeMs, "otherCommits"],
    [percentiles.omProposalProcessTimeMs, "observedProposals"],
    [percentiles.omCommitProcessTimeMs, "observedCommits"],
  ];
}
