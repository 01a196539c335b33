import type { ServerMetrics } from "../../stats/serverMetrics.ts";
import type { CommittedLog } from "../../storage/committedLog.ts";
import type { SyncKind } from "./connectedLearner.ts";

/** Settings and shared state for a server that accepts learners. */
export interface LearnersOptions {
  readonly sid: bigint;
  readonly committedLog: CommittedLog;
  readonly tickTimeMs: number;
  /** In ticks. */
  readonly initLimit: number;
  readonly syncLimit: number;
  /** zookeeper.forceSnapshotSync. */
  readonly forceSnapshot: boolean;
  /**
   * Maximum number of bytes queued for a learner. Beyond this limit, the learner is disconnected and must
   * resync.
   */
  readonly outboundBytesMax: number;
  /**
   * Maximum number of concurrent syncs of each kind (zookeeper.leader.maxConcurrentSnapSyncs and
   * maxConcurrentDiffSyncs). Observers above the limit are rejected. Defaults to 10 for SNAP and 100 for
   * DIFF.
   */
  readonly concurrentSyncsMax?: Readonly<Record<SyncKind, number>> | undefined;
  /** The server's metrics, shared across roles. If omitted, no metrics are recorded. */
  readonly metrics?: ServerMetrics | undefined;
}
