import type { LoadResult } from "../src/cli/bench/loadRun.ts";
import type { Workload } from "../src/cli/bench/workloads.ts";
import { formatCount, recordSamples, type WorkloadLabel } from "./samples.ts";

const titleByWorkload: Readonly<Record<Workload, string>> = {
  get: "`getData`",
  exists: "`exists`",
  children: "`getChildren`",
  set: "`setData`",
  create: "`create`",
  mix: "90% reads, 10% writes",
  multi: "Multi of 10 writes",
};

export function describeLoad(load: {
  readonly workload: Workload;
  readonly connections: number;
  readonly outstanding: number;
}): string {
  const pipelining = load.outstanding === 1 ? "" : ` with ${load.outstanding} in flight`;
  return `${titleByWorkload[load.workload]}, ${formatCount(load.connections, "connection")}${pipelining}`;
}

export function recordLoadResult(
  label: WorkloadLabel,
  server: string,
  { perSecond, latencies }: LoadResult,
  cpuUs: number,
): void {
  recordSamples(label, server, {
    throughput: perSecond,
    p50Ms: latencies.getQuantileMs(0.5),
    p99Ms: latencies.getQuantileMs(0.99),
    maxMs: latencies.maxMs,
    cpuUs,
  });
}
