import type { ServerMetrics } from "../../../core/metrics/serverMetrics.ts";
import type { RecoveryResult } from "../../../core/storage/startupRecovery.ts";
import { monotonicMs } from "../../../node/realTime.ts";

/**
 * Times the phases of startup (ZKDatabase.loadDataBase, FileTxnSnapLog.restore), starting when this object is
 * created.
 */
export class StartupTimer {
  readonly #startMs = monotonicMs();
  #snapshotLoadedMs = this.#startMs;

  /** Records that a snapshot has been loaded. If several snapshots are tried, the last call wins. */
  onSnapshotLoaded(): void {
    this.#snapshotLoadedMs = monotonicMs();
  }

  /** Records the metrics once loading is complete. Omits the transaction log metrics if there was no data. */
  recordMetrics(
    metrics: ServerMetrics,
    { snapshotZxid, txnCount }: RecoveryResult,
    mismatchCount: number,
  ): void {
    const { summaries, counters } = metrics;
    const nowMs = monotonicMs();
    summaries.dbinittime.add(Math.trunc(nowMs - this.#startMs));
    summaries.startupSnapLoadTime.add(Math.trunc(this.#snapshotLoadedMs - this.#startMs));
    counters.digestMismatchesCount.add(mismatchCount);
    if (snapshotZxid === null && txnCount === 0) return;
    summaries.startupTxnsLoaded.add(txnCount);
    summaries.startupTxnsLoadTime.add(Math.trunc(nowMs - this.#snapshotLoadedMs));
  }
}
