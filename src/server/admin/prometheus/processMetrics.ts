import { constants, PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import type { MetricDefinition } from "../../../core/metrics/metricDefinition.ts";
import { readSystemFile } from "../../../node/fileQueries.ts";
import { monotonicMs, wallMs } from "../../../node/realTime.ts";
import { countFileDescriptors } from "../../runtime/limits/fileDescriptors.ts";
import { getCountedExternalBytes, type UsageByLimit } from "../../runtime/limits/memoryMonitor.ts";
import { formatFamilyHeader, formatLabeledSamples, formatSample, formatSingleSample } from "./format.ts";
import { processMetrics } from "./metricTable.ts";
import { namingOf39, type MetricNaming } from "./naming.ts";

/** Reported for an undefined or unknown limit (java.lang.management.MemoryUsage.getMax). */
const noLimit = -1;

/** Computed once, because alerts take any change of this value for a restart. */
const startTimeSeconds = Math.round(wallMs() - monotonicMs()) / 1000;

export function formatStartTime(): string {
  return formatSingleSample(processMetrics.processStartTimeSeconds, startTimeSeconds);
}

/**
 * Yields process metrics under the names used by the Prometheus Java client (DefaultExports), with pauses
 * (see `Lines`). Metrics with no Node equivalent are omitted; see spec/metrics.md#jvm for the list.
 */
export function* renderProcessMetrics(
  gcMonitor: GcMonitor,
  usageByLimit: UsageByLimit,
  naming = namingOf39,
): Generator<string> {
  yield* renderDescriptorMetrics();
  const { user, system } = process.cpuUsage();
  yield formatSingleSample(processMetrics.processCpuSecondsTotal, (user + system) / 1e6);
  yield formatStartTime();
  const status = readProcessStatus();
  if (status.has("VmSize"))
    yield formatSingleSample(
      processMetrics.processVirtualMemoryBytes,
      parseKilobytesToBytes(status.get("VmSize")),
    );
  if (status.has("VmRSS"))
    yield formatSingleSample(
      processMetrics.processResidentMemoryBytes,
      parseKilobytesToBytes(status.get("VmRSS")),
    );
  if (status.has("Threads"))
    yield formatSingleSample(processMetrics.jvmThreadsCurrent, Number(status.get("Threads")));
  yield formatSingleSample(naming.rename(processMetrics.jvmInfo), 1, runtimeLabels);
  yield formatMemoryMetrics(usageByLimit, naming);
  yield formatPoolMetrics(naming);
  yield formatGcMetrics(gcMonitor);
}

const runtimeLabels = { runtime: "Node.js", vendor: "Node.js", version: process.version };

function* renderDescriptorMetrics(): Generator<string> {
  for (const descriptors of countFileDescriptors()) {
    if (descriptors === undefined) {
      yield "";
      continue;
    }
    const { openFileDescriptorCount, maxFileDescriptorCount } = descriptors;
    if (openFileDescriptorCount >= 0)
      yield formatSingleSample(processMetrics.processOpenFds, openFileDescriptorCount);
    if (maxFileDescriptorCount >= 0)
      yield formatSingleSample(processMetrics.processMaxFds, maxFileDescriptorCount);
  }
}

/** Parses /proc/self/status into a map. The map is empty on platforms other than Linux. */
function readProcessStatus(): ReadonlyMap<string, string> {
  const lines = readSystemFile("/proc/self/status").matchAll(/^(\w+):\s*(.*)$/gm);
  return new Map(Array.from(lines, ([, name = "", value = ""]) => [name, value]));
}

function parseKilobytesToBytes(value: string | undefined): number {
  return Number.parseInt(value ?? "", 10) * 1024;
}

/**
 * Formats memory usage by area. `nonheap` is V8's external memory, which holds most znode data. With a Java
 * heap size, `heap` includes the znodes as in ZooKeeper, so that existing heap alerts keep working.
 */
function formatMemoryMetrics(usageByLimit: UsageByLimit, naming: MetricNaming): string {
  const javaHeap = usageByLimit.get("java_heap");
  const statistics = getHeapStatistics();
  const { used_heap_size, total_heap_size, heap_size_limit, external_memory } = statistics;
  const znodeBytes = javaHeap === undefined ? 0 : getCountedExternalBytes(statistics);
  const formatGauge = (metric: MetricDefinition, heap: number, nonheap: number): string =>
    formatLabeledSamples(naming.rename(metric), "area", Object.entries({ heap, nonheap }));
  return (
    formatGauge(processMetrics.jvmMemoryBytesUsed, used_heap_size + znodeBytes, external_memory) +
    formatGauge(processMetrics.jvmMemoryBytesCommitted, total_heap_size + znodeBytes, external_memory) +
    formatGauge(processMetrics.jvmMemoryBytesMax, javaHeap?.limit ?? heap_size_limit, noLimit)
  );
}

/** Formats memory usage by pool: V8 heap spaces and array buffers. */
function formatPoolMetrics(naming: MetricNaming): string {
  const spaces = getHeapSpaceStatistics();
  const { arrayBuffers } = process.memoryUsage();
  const formatGauge = (metric: MetricDefinition, field: "space_used_size" | "space_size"): string =>
    formatLabeledSamples(
      naming.rename(metric),
      "pool",
      spaces.map((space) => [space.space_name, space[field]]),
    );
  const formatBufferGauge = (metric: MetricDefinition): string =>
    formatSingleSample(metric, arrayBuffers, { pool: "direct" });
  return (
    formatGauge(processMetrics.jvmMemoryPoolBytesUsed, "space_used_size") +
    formatGauge(processMetrics.jvmMemoryPoolBytesCommitted, "space_size") +
    formatBufferGauge(processMetrics.jvmBufferPoolUsedBytes) +
    formatBufferGauge(processMetrics.jvmBufferPoolCapacityBytes)
  );
}

function formatGcMetrics({ totals }: GcMonitor): string {
  const { name } = processMetrics.jvmGcCollectionSeconds;
  let text = formatFamilyHeader(processMetrics.jvmGcCollectionSeconds);
  for (const [gc, { count, seconds }] of totals)
    text += formatSample(`${name}_count`, count, { gc }) + formatSample(`${name}_sum`, seconds, { gc });
  return text;
}

/** Number and duration of garbage collections of one kind. */
interface GcStats {
  count: number;
  seconds: number;
}

const gcNameByKind: ReadonlyMap<number, string> = new Map([
  [constants.NODE_PERFORMANCE_GC_MINOR, "minor"],
  [constants.NODE_PERFORMANCE_GC_MAJOR, "major"],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, "incremental"],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, "weakcb"],
]);

/** Measures the garbage collections of this process, from `start` to `stop`. */
export class GcMonitor {
  readonly #totals = new Map<string, GcStats>(
    Array.from(gcNameByKind.values(), (name) => [name, { count: 0, seconds: 0 }]),
  );
  readonly #observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) this.#recordCollection(getGcKind(entry), entry.duration / 1000);
  });

  start(): void {
    this.#observer.observe({ entryTypes: ["gc"] });
  }

  stop(): void {
    this.#observer.disconnect();
  }

  /** The totals by kind: minor, major, incremental and weakcb. */
  get totals(): ReadonlyMap<string, Readonly<GcStats>> {
    return this.#totals;
  }

  #recordCollection(kind: number, seconds: number): void {
    const total = this.#totals.get(gcNameByKind.get(kind) ?? "");
    if (total === undefined) return;
    total.count++;
    total.seconds += seconds;
  }
}

function getGcKind(entry: object): number {
  const detail: unknown = "detail" in entry ? entry.detail : null;
  return typeof detail === "object" && detail !== null && "kind" in detail ? Number(detail.kind) : -1;
}
