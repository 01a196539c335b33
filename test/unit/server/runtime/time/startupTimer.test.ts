import { expect } from "chai";
import { ServerMetrics } from "../../../../../src/core/metrics/serverMetrics.ts";
import { StartupTimer } from "../../../../../src/server/runtime/time/startupMetrics.ts";

describe("StartupTimer", () => {
  const getSampleCounts = (snapshotZxid: bigint | null, txnCount: number): number[] => {
    const metrics = new ServerMetrics(() => 0);
    const timer = new StartupTimer();
    timer.onSnapshotLoaded();
    timer.recordMetrics(
      metrics,
      {
        lastZxid: 0n,
        snapshotZxid,
        txnCount,
        txnBytes: 0,
        replayedLogs: [],
        fileCount: 1,
        hasOverride: false,
        hasLostLogs: false,
      },
      2,
    );
    const { dbinittime, startupSnapLoadTime, startupTxnsLoaded, startupTxnsLoadTime } = metrics.summaries;
    expect(metrics.counters.digestMismatchesCount.value).to.equal(2);
    expect(dbinittime.sum).to.be.at.least(startupSnapLoadTime.sum + startupTxnsLoadTime.sum);
    expect(startupTxnsLoaded.sum).to.equal(txnCount);
    return [dbinittime, startupSnapLoadTime, startupTxnsLoaded, startupTxnsLoadTime].map(
      ({ count }) => count,
    );
  };

  it("records transaction load metrics only if a snapshot or transactions were loaded", () => {
    expect(getSampleCounts(null, 0)).to.deep.equal([1, 1, 0, 0]);
    expect(getSampleCounts(5n, 0)).to.deep.equal([1, 1, 1, 1]);
    expect(getSampleCounts(5n, 7)).to.deep.equal([1, 1, 1, 1]);
    expect(getSampleCounts(null, 7)).to.deep.equal([1, 1, 1, 1]);
  });
});
