import { getHeapStatistics } from "node:v8";
import { getAllocatedImmutableBytes } from "../../../protocol/immutableBytes.ts";
import { getCounter } from "../../../protocol/zxidAndHex.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import { monotonicMs } from "../../node/realTime.ts";
import { setGcFlag } from "../../node/runtimeInternals.ts";

/** Number of requests and transactions per second at which a server is considered to be under load. */
const busyThresholdOpsPerSecond = 3000;

/**
 * Keeps V8's young generation at 2 MB until the server is under load. Otherwise, the long-lived objects of
 * new connections would make V8 grow it to 32 MB permanently. Under load, growth is allowed again, because a
 * small young generation slows down setData by 5 to 12%.
 *
 * Returns a function to call periodically while the server is busy. Call `keepYoungGenerationSmall` only
 * after startup, because the code cache is valid only for the initial flags.
 */
export function keepYoungGenerationSmall(): (core: ZooKeeperServer) => void {
  let isGrowthDisabled = true;
  let lastSample = { sampledAtMs: -Infinity, opCount: 0, clientCount: 0, nodeCount: 0 };
  setGcFlag("semi-space-growth-factor", 1);
  return ({ metrics, lastProcessedZxid, timeouts, connections, tree: { nodeCount } }) => {
    if (!isGrowthDisabled) return;
    const sampledAtMs = monotonicMs();
    if (sampledAtMs - lastSample.sampledAtMs < 250) return;
    const opCount = metrics.ops.total + getCounter(lastProcessedZxid);
    const clientCount = timeouts.size + connections.size;
    // Client connects and disconnects do not count as load. One request can create or delete many znodes.
    const opsSinceLastSample = Math.max(
      opCount - lastSample.opCount - 2 * Math.abs(clientCount - lastSample.clientCount),
      Math.abs(nodeCount - lastSample.nodeCount),
    );
    isGrowthDisabled =
      (opsSinceLastSample * 1000) / (sampledAtMs - lastSample.sampledAtMs) < busyThresholdOpsPerSecond;
    lastSample = { sampledAtMs, opCount, clientCount, nodeCount };
    if (!isGrowthDisabled) setGcFlag("semi-space-growth-factor", 2);
  };
}

/**
 * Makes V8 run full-heap marking less often. By default, marking starts as soon as new objects could fill the
 * remaining heap, which happens six times per second with a small heap and clients writing 1 KB znodes. That
 * work is wasted, because young-generation collections free the memory anyway. With these flags, marking
 * starts at 90% usage. They are set after startup because the code cache is valid only for the initial flags.
 */
export function deferIncrementalMarking(): void {
  setGcFlag("incremental-marking-soft-trigger", 90);
  setGcFlag("incremental-marking-hard-trigger", 99);
}

/** Slightly more than the 64 MB of new buffers after which V8 collects the whole heap in any case. */
const largeValueHeadroomBytes = 96 * 1024 * 1024;
/** The rate of large values, 5 MB per second, from which the heap gets that headroom. */
const minLargeValueBytesPerMs = 5000;

/**
 * V8 counts new buffers toward the growth of the heap, so a server with a small heap collects all of it after
 * every 20 MB of large values. The returned function raises that limit while such values are being written.
 * Call it periodically while the server is busy.
 */
export function growHeapForLargeValues(): () => void {
  let lastSample = { sampledAtMs: monotonicMs(), bytes: getAllocatedImmutableBytes() };
  let growthPercent = 0;
  return () => {
    const sample = { sampledAtMs: monotonicMs(), bytes: getAllocatedImmutableBytes() };
    const elapsedMs = sample.sampledAtMs - lastSample.sampledAtMs;
    if (elapsedMs < 250) return;
    const hasLargeValues = sample.bytes - lastSample.bytes >= minLargeValueBytesPerMs * elapsedMs;
    lastSample = sample;
    const factor = hasLargeValues ? largeValueHeadroomBytes / getHeapStatistics().used_heap_size : 0;
    // With 0, V8 chooses the percentage itself, up to 300.
    const percent = factor > 3 ? 100 * Math.ceil(factor) : 0;
    if (percent !== growthPercent) setGcFlag("heap-growing-percent", (growthPercent = percent));
  };
}
