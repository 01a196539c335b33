import type { MetricDefinition } from "../../../core/metrics/metricDefinition.ts";
import { processMetrics } from "./metricTable.ts";

/** The process metrics that version 1 of the Prometheus Java client renamed. ZooKeeper 3.10 uses it. */
const renamedProcessMetrics: ReadonlyMap<MetricDefinition, string> = new Map([
  [processMetrics.jvmInfo, "jvm_runtime_info"],
  [processMetrics.jvmMemoryBytesUsed, "jvm_memory_used_bytes"],
  [processMetrics.jvmMemoryBytesCommitted, "jvm_memory_committed_bytes"],
  [processMetrics.jvmMemoryBytesMax, "jvm_memory_max_bytes"],
  [processMetrics.jvmMemoryPoolBytesUsed, "jvm_memory_pool_used_bytes"],
  [processMetrics.jvmMemoryPoolBytesCommitted, "jvm_memory_pool_committed_bytes"],
]);

/** How a version of ZooKeeper exports its metrics. */
export interface MetricNaming {
  rename(metric: MetricDefinition): MetricDefinition;
  /** The quantiles of advanced summaries. */
  readonly quantiles: readonly number[];
}

export const namingOf39: MetricNaming = { rename: (metric) => metric, quantiles: [0.5, 0.9, 0.99] };

export const namingOf310: MetricNaming = {
  rename(metric) {
    const { type, name, origin } = metric;
    // Zabra's own metrics have the same name with both versions.
    const needsSuffix = origin !== "zabra" && type.endsWith("counter") && !name.endsWith("_total");
    return { ...metric, name: needsSuffix ? `${name}_total` : (renamedProcessMetrics.get(metric) ?? name) };
  },
  quantiles: [0.5, 0.95, 0.99],
};
