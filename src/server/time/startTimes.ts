import type { ServerMetrics } from "../../core/stats/serverMetrics.ts";
import type { Recovered } from "../../core/storage/recovery.ts";
import { steadyMs } from "../../node/realTime.ts";

/**
 * Times the phases of startup (ZKDatabase.loadDataBase, FileTxnSnapLog.restore), starting when this object is
 * created.
 */
export class StartTimes {
  readonly #startMs = steadyMs();
  #snapshotLoadedMs = this.#startMs;

  /** Records that a snapshot has been loaded. If several snapshots are tried, the last call wins. */
  snapshotLoaded(): void {
    this.#snapshotLoadedMs = steadyMs();
  }

  /** Records the metrics once loading is complete. Omits the transaction log metrics if there was no data. */
  loaded(metrics: ServerMetrics, { snapshotZxid, txnCount }: Recovered, mismatchCount: number): void {
    const { summaries, counters } = metrics;
    const nowMs = steadyMs();
    summaries.dbinittime.add(Math.trunc(nowMs - this.#startMs));
    summaries.startupSnapLoadTime.add(Math.trunc(this.#snapshotLoadedMs - this.#startMs));
    counters.digestMismatchesCount.add(mismatchCount);
    if (snapshotZxid === null && txnCount === 0) return;
    summaries.startupTxnsLoaded.add(txnCount);
    summaries.startupTxnsLoadTime.add(Math.trunc(nowMs - this.#snapshotLoadedMs));
  }
}
