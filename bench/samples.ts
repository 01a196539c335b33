import { writeFileSync } from "node:fs";

interface Metric {
  readonly title: string;
  readonly isHigherBetter?: boolean;
}

export const metrics = {
  throughput: { title: "Operations per second", isHigherBetter: true },
  p50Ms: { title: "Median latency, ms" },
  p99Ms: { title: "p99 latency, ms" },
  maxMs: { title: "Longest latency, ms" },
  cpuUs: { title: "CPU time per operation, µs" },
  busiestThreadUs: { title: "Busiest thread's CPU time per operation, µs" },
  cpuMsPerSecond: { title: "CPU time per second, ms" },
  memoryMb: { title: "Memory, MB" },
  peakMemoryMb: { title: "Peak memory, MB" },
  durationMs: { title: "Time, ms" },
  waitMs: { title: "Longest wait of another client, ms" },
  gapMs: { title: "Median write gap, ms" },
  maxGapMs: { title: "Longest write gap, ms" },
  disconnects: { title: "Disconnected clients" },
  failedRequests: { title: "Failed requests" },
  expiredSessions: { title: "Expired sessions" },
  droppedConnections: { title: "Dropped connection attempts" },
} as const satisfies Record<string, Metric>;
export type MetricName = keyof typeof metrics;

export interface WorkloadLabel {
  /** Identifies the workload within its benchmark. */
  readonly id: string;
  /** Describes the workload and its size in Markdown, without relying on a table's heading. */
  readonly title: string;
}

/** One server's value of one metric in one round. */
export interface Sample extends WorkloadLabel {
  readonly server: string;
  readonly metric: MetricName;
  readonly value: number;
}

/** What a benchmark writes to the file that BENCH_RESULTS names. */
export interface BenchmarkResults {
  readonly samples: readonly Sample[];
  /** The fdatasync latencies that were measured before and after the benchmark. */
  readonly syncMs: readonly number[];
  /** The share of the CPU time that the host withheld. */
  readonly stealRatio: number;
}

const samples: Sample[] = [];

/** Records one round of a workload. A value that could not be measured is NaN, and is left out. */
export function recordSamples(
  { id, title }: WorkloadLabel,
  server: string,
  values: Partial<Record<MetricName, number>>,
): void {
  for (const [metric, value] of Object.entries(values) as [MetricName, number][])
    if (Number.isFinite(value)) samples.push({ id, title, server, metric, value });
}

export function saveResults(conditions: Omit<BenchmarkResults, "samples">): void {
  const path = process.env["BENCH_RESULTS"];
  if (path !== undefined) writeFileSync(path, JSON.stringify({ ...conditions, samples }));
}

/** Formats a count with its noun, as in "1,000 connections". */
export function formatCount(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}
