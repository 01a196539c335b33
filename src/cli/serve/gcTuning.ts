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
  let lastSample = { sampledAtMs: -Infinity, opCount: 0, clientCount: 0 };
  setGcFlag("semi-space-growth-factor", 1);
  return ({ metrics, lastProcessedZxid, timeouts, connections }) => {
    if (!isGrowthDisabled) return;
    const sampledAtMs = monotonicMs();
    if (sampledAtMs - lastSample.sampledAtMs < 250) return;
    const opCount = metrics.ops.total + getCounter(lastProcessedZxid);
    const clientCount = timeouts.size + connections.size;
    // Client connects and disconnects do not count as load.
    const opsSinceLastSample =
      opCount - lastSample.opCount - 2 * Math.abs(clientCount - lastSample.clientCount);
    isGrowthDisabled =
      (opsSinceLastSample * 1000) / (sampledAtMs - lastSample.sampledAtMs) < busyThresholdOpsPerSecond;
    lastSample = { sampledAtMs, opCount, clientCount };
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
