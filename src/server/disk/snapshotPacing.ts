import { idleMs, monotonicMs, setImmediate, setTimeout } from "../../node/realTime.ts";

/*
 * Background snapshots are written in slices. These constants set the pause between slices and the fraction
 * of a busy thread's time spent writing. Slices are short under light load, to avoid delaying replies, and
 * longer when thousands of requests arrive at once. A much smaller fraction would prolong the snapshot, so
 * more transactions would have to be replayed after a crash.
 */
const slicePauseMs = 1;
const sliceTimeFraction = 1 / 6;
/** Lower bound on the estimated time per znode, in ms. Shorter times cannot be measured reliably. */
const minMsPerNode = 0.0008;
const maxNodesPerSlice = 2000;
/** A gap between slices longer than this is assumed to mark the start of a new snapshot. */
const maxSlicePauseMs = 200;

/*
 * A snapshot also uses half of the time that clients leave unused: it runs for as long as the event loop has
 * been idle. A larger share would keep the disk threads and the clients on a small machine waiting for a
 * core. The event loop handles input after each of these slices.
 */
const spareSliceMs = 0.25;
const maxSpareMs = 5;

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
  /** How long the snapshot may run without a pause. It grows while the event loop is idle. */
  let spareMs = 0;
  let lastIdleMs = idleMs();
  const runSlice = (resolve: (nodeCount: number) => void, durationMs: number): void => {
    const nodeCount = Math.min(Math.ceil(durationMs / msPerNode), maxNodesPerSlice);
    lastSliceStartMs = monotonicMs();
    resolve(nodeCount);
    // This microtask runs right after the awaiting code has written the slice, so it can time the slice.
    void Promise.resolve().then(() => {
      const measuredMsPerNode = (monotonicMs() - lastSliceStartMs) / nodeCount;
      msPerNode = Math.max(minMsPerNode, msPerNode + (measuredMsPerNode - msPerNode) / 8);
    });
  };
  const runSliceAfterPause = (resolve: (nodeCount: number) => void): void => {
    const elapsedMs = monotonicMs() - lastSliceStartMs;
    runSlice(resolve, (elapsedMs > maxSlicePauseMs ? slicePauseMs : elapsedMs) * sliceTimeFraction);
  };
  return (isUrgent) =>
    new Promise((resolve) => {
      const totalIdleMs = idleMs();
      spareMs = Math.min(spareMs + totalIdleMs - lastIdleMs, maxSpareMs);
      lastIdleMs = totalIdleMs;
      if (isUrgent) setImmediate(resolve, nodesPerUrgentSlice);
      else if (spareMs < spareSliceMs) setTimeout(runSliceAfterPause, slicePauseMs, resolve);
      else {
        spareMs -= spareSliceMs;
        setImmediate(runSlice, resolve, spareSliceMs);
      }
    });
}
