import { monotonicMs, setImmediate, setTimeout } from "../../node/realTime.ts";

/*
 * Background snapshots are written in slices. These constants set the pause between slices and the fraction
 * of time spent writing. Slices are short under light load, to avoid delaying replies, and longer when
 * thousands of requests arrive at once. A much smaller fraction would prolong the snapshot, so more
 * transactions would have to be replayed after a crash.
 */
const slicePauseMs = 1;
const sliceTimeFraction = 1 / 6;
/** Lower bound on the estimated time per znode, in ms. Shorter times cannot be measured reliably. */
const minMsPerNode = 0.0008;
const maxNodesPerSlice = 2000;
/** A gap between slices longer than this is assumed to mark the start of a new snapshot. */
const maxSlicePauseMs = 200;

/** Number of znodes per slice when the snapshot is awaited or lags behind the log. */
const nodesPerUrgentSlice = 400;

/**
 * Returns the `waitForNextSlice` function, which pauses between snapshot slices and returns the next slice
 * size.
 */
export function createSlicePacer(): (isUrgent: boolean) => Promise<number> {
  let lastSliceStartMs = monotonicMs();
  /** Moving average of the time per znode, which is several times higher on a slow or busy machine. */
  let msPerNode = minMsPerNode;
  /** Returns the number of znodes to write, based on the time since the previous slice started. */
  const computeSliceSize = (nowMs: number): number => {
    const elapsedMs = nowMs - lastSliceStartMs;
    const nodeCount = Math.ceil(
      ((elapsedMs > maxSlicePauseMs ? slicePauseMs : elapsedMs) * sliceTimeFraction) / msPerNode,
    );
    lastSliceStartMs = nowMs;
    return Math.min(nodeCount, maxNodesPerSlice);
  };
  const runSlice = (resolve: (nodeCount: number) => void): void => {
    const nodeCount = computeSliceSize(monotonicMs());
    resolve(nodeCount);
    // This microtask runs right after the awaiting code has written the slice, so it can time the slice.
    void Promise.resolve().then(() => {
      const measuredMsPerNode = (monotonicMs() - lastSliceStartMs) / nodeCount;
      msPerNode = Math.max(minMsPerNode, msPerNode + (measuredMsPerNode - msPerNode) / 8);
    });
  };
  return (isUrgent) =>
    new Promise((resolve) => {
      if (isUrgent) setImmediate(resolve, nodesPerUrgentSlice);
      else setTimeout(runSlice, slicePauseMs, resolve);
    });
}
