import { setImmediate, setTimeout, steadyMs } from "../../node/realTime.ts";

/*
 * The pause between slices of a background snapshot, and the fraction of time spent on slices. Slices are
 * short when individual clients send requests and wait for replies, because a long slice could delay any of
 * them. Slices are longer when thousands of requests arrive at once. The fraction must not be much smaller:
 * the longer a snapshot takes, the more transactions must be replayed after a crash.
 */
const restMs = 1;
const share = 1 / 6;
/**
 * Lower bound on the time per znode, in milliseconds. Slices cannot be timed precisely enough to measure
 * less.
 */
const nodeMsMin = 0.0008;
const nodesMax = 2000;
/** A longer pause means that the previous slice belonged to another snapshot. */
const restMsMax = 200;

/** Number of znodes per slice when a caller is waiting for the snapshot. */
const awaitedNodes = 400;

/** Returns the function that runs between two slices of a snapshot (StorageTools.nextSlice). */
export function slicePace(): (isAwaited: boolean) => Promise<number> {
  let lastMs = steadyMs();
  /** Moving average of the time per znode. It is several times higher on a slow or busy machine. */
  let nodeMs = nodeMsMin;
  /** Returns the number of znodes to write, based on the time since the previous slice started. */
  const due = (nowMs: number): number => {
    const sinceMs = nowMs - lastMs;
    const nodes = Math.ceil(((sinceMs > restMsMax ? restMs : sinceMs) * share) / nodeMs);
    lastMs = nowMs;
    return Math.min(nodes, nodesMax);
  };
  const run = (goOn: (nodes: number) => void): void => {
    const nodes = due(steadyMs());
    goOn(nodes);
    // The code that awaits the promise writes the slice, and it runs just before this callback.
    void Promise.resolve().then(() => {
      const tookMs = (steadyMs() - lastMs) / nodes;
      nodeMs = Math.max(nodeMsMin, nodeMs + (tookMs - nodeMs) / 8);
    });
  };
  return (isAwaited) =>
    new Promise((goOn) => {
      if (isAwaited) setImmediate(goOn, awaitedNodes);
      else setTimeout(run, restMs, goOn);
    });
}
