import { describeLoadProgress } from "../../../core/metrics/healthChecks.ts";
import type { TreeLoader } from "../../../core/requests/maintenance/treeAndSessionRecovery.ts";
import { monotonicMs } from "../../../node/realTime.ts";
import { toMebibytes } from "../../../util/byteSizes.ts";
import { ZabraError } from "../../../util/zabraError.ts";
import { collectGarbage, getProcessUsage, getTotalMemoryBytes } from "./memoryMonitor.ts";

/** Higher than the level at which a server rejects writes, so that a server can load what it has stored. */
const maxMemoryFraction = 0.98;
/** An upper bound on how fast a load allocates memory. It determines when to measure again. */
const maxGrowthBytesPerMs = 4 * 1024 * 1024;

/**
 * Reports the progress of a load every `intervalMs`. Fails the load with NO_MEMORY just before the operating
 * system would kill the process without a message.
 */
export function monitorLoad(loader: TreeLoader, report: (message: string) => void, intervalMs = 0): void {
  let nextReportMs = monotonicMs() + intervalMs;
  let nextCheckMs = 0;
  loader.onProgress = () => {
    const nowMs = monotonicMs();
    if (nowMs >= nextCheckMs)
      nextCheckMs = nowMs + requireHeadroomBytes(loader.progress.nodes) / maxGrowthBytesPerMs;
    if (nowMs < nextReportMs) return;
    nextReportMs = nowMs + intervalMs;
    report(describeLoadProgress(loader.progress));
  };
}

/** Returns how much more memory a load may use. Throws NO_MEMORY if there is none left. */
export function requireHeadroomBytes(znodeCount: number): number {
  // Far from the limit, the peak usage suffices, and is cheaper to read.
  const minHeadroomBytes = getTotalMemoryBytes() * maxMemoryFraction - process.resourceUsage().maxRSS * 1024;
  if (minHeadroomBytes > 0) return minHeadroomBytes;
  for (let hasCollected = false; ; hasCollected = true) {
    const usage = getProcessUsage();
    if (usage === null) return 0;
    const { name, limit, used, unreclaimable = used } = usage;
    const headroomBytes = limit * maxMemoryFraction - unreclaimable;
    if (headroomBytes > 0) return headroomBytes;
    if (hasCollected)
      throw new ZabraError(
        `the data does not fit in ${toMebibytes(limit)} MB of ${name}, which ran out after ` +
          `${znodeCount} znodes`,
        "The files are unchanged; provide more memory and try again",
        { code: "NO_MEMORY" },
      );
    collectGarbage();
  }
}
