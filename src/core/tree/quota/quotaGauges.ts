import { topNamespace } from "../../paths/paths.ts";
import type { QuotaGauges } from "../../stats/serverView.ts";
import { noNode } from "../nodeRef.ts";
import type { Tree } from "../tree.ts";
import { limitNodeName, trimQuotaPath } from "./quotaPaths.ts";
import { StatsTrack } from "./statsTrack.ts";

/** Number of nodes to read between yields. */
const textsPerStep = 32;

/**
 * Sums the limits and usage of all quotas by top-level namespace, yielding periodically. The final yielded
 * value holds the sums, which are Java longs. Only leaf nodes are included. An empty node reads as -1, and a
 * hard limit takes precedence over a soft limit (QuotaMetricsUtils).
 */
export function* quotaGauges(tree: Tree): Generator<QuotaGauges | undefined> {
  const gauges = {
    countLimits: new Map<string, bigint>(),
    bytesLimits: new Map<string, bigint>(),
    countUsages: new Map<string, bigint>(),
    bytesUsages: new Map<string, bigint>(),
  };
  const { quotaTextPaths } = tree;
  let left = quotaTextPaths.size;
  for (const path of quotaTextPaths) {
    // Skip quotas created during the scan, which appear at the end of the set.
    if (left-- === 0) break;
    if (left % textsPerStep === 0) yield undefined;
    const slot = tree.find(path);
    if (slot === noNode || tree.childCount(slot) > 0) continue;
    const data = tree.data(slot);
    const namespace = topNamespace(trimQuotaPath(path));
    if (data === null || namespace === null) continue;
    if (path.endsWith(`/${limitNodeName}`)) {
      const { count, bytes, countHardLimit, byteHardLimit } = StatsTrack.parse(data);
      add(gauges.countLimits, namespace, countHardLimit > -1n ? countHardLimit : count);
      add(gauges.bytesLimits, namespace, byteHardLimit > -1n ? byteHardLimit : bytes);
    } else {
      const { count, bytes } = StatsTrack.parse(data);
      add(gauges.countUsages, namespace, count);
      add(gauges.bytesUsages, namespace, bytes);
    }
  }
  yield gauges;
}

function add(sums: Map<string, bigint>, namespace: string, value: bigint): void {
  sums.set(namespace, BigInt.asIntN(64, (sums.get(namespace) ?? 0n) + value));
}
