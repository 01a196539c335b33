import { readFileSync } from "node:fs";
import type { MetricDefinition } from "../../src/core/metrics/metricDefinition.ts";
import { metricTables } from "../../src/core/metrics/metricTable.ts";
import { healthMetrics, processMetrics } from "../../src/server/admin/prometheus/metricTable.ts";

/** A metric name recorded from ZooKeeper's exporter. */
export interface RecordedMetric {
  readonly name: string;
  readonly type: string;
  readonly labels: readonly string[];
  /** The roles that export the metric, or `all` for every server. */
  readonly roles: readonly string[];
}

/** All metrics recorded from the ZooKeeper 3.9.5 exporter in four server roles (golden/metrics-names.txt). */
export const recordedMetrics: readonly RecordedMetric[] = readFileSync(
  new URL("../golden/metrics-names.txt", import.meta.url),
  "utf8",
)
  .trimEnd()
  .split("\n")
  .filter((line) => !line.startsWith("#"))
  .map((line) => {
    const [name = "", type = "", labels = "", roles = ""] = line.split(" ");
    return { name, type, labels: labels === "-" ? [] : labels.split(","), roles: roles.split(",") };
  });

/** JVM metrics that have no equivalent in Node. Each one is listed in spec/metrics.md#jvm. */
export const jvmOnlyMetrics: readonly string[] = [
  "jvm_buffer_pool_used_buffers",
  "jvm_classes_loaded",
  "jvm_classes_loaded_total",
  "jvm_classes_unloaded_total",
  "jvm_memory_bytes_init",
  "jvm_memory_pool_allocated_bytes_total",
  "jvm_memory_pool_bytes_init",
  "jvm_memory_pool_bytes_max",
  "jvm_threads_daemon",
  "jvm_threads_deadlocked",
  "jvm_threads_deadlocked_monitor",
  "jvm_threads_peak",
  "jvm_threads_started_total",
  "jvm_threads_state",
];

/** The metrics that a server's exporter can report. */
export const exportedMetrics: readonly MetricDefinition[] = [
  ...metricTables,
  healthMetrics,
  processMetrics,
].flatMap((table) => Object.values(table));

/** Metrics that are always 0. See spec/metrics.md#stay for the reasons. */
export const alwaysZeroMetrics: readonly string[] = exportedMetrics
  .filter(({ options }) => options.isAlwaysZero === true)
  .map(({ name }) => name)
  .toSorted();

const addedMetrics = exportedMetrics.filter(({ origin }) => origin !== "zk3.9");

/**
 * Returns whether a metric is declared as one that ZooKeeper 3.9 does not have.
 *
 * @param key A Prometheus family name, or an `mntr` key without `zk_`.
 */
export function isAddedMetric(key: string): boolean {
  return addedMetrics.some(({ name, type }) => {
    if (key === name) return true;
    if (type.startsWith("keyed")) return key.endsWith(`_${name}`);
    return type.endsWith("summary") && key.replace(/^(avg|min|max|cnt|sum|p\d+)_/, "") === name;
  });
}

/** Splits text into lines, and omits the `mntr` lines of metrics that ZooKeeper 3.9 does not have. */
export function splitWithoutAddedMetrics(text: string): string[] {
  return text.split("\n").filter((line) => !isAddedMetric(/^zk_(.*)\t/.exec(line)?.[1] ?? ""));
}
