// The load generator of loadComparison.ts. Each server gets its own generator process, so that the open file
// limit and the garbage collector apply to one server's connections only.
import { createSecureContext } from "node:tls";
import { LatencyHistogram, LoadClient, type Address } from "../src/cli/bench/loadClient.ts";
import { LoadRun } from "../src/cli/bench/loadRun.ts";
import { isWorkload, type Workload } from "../src/cli/bench/workloads.ts";
import { startHeavyWorkload, type HeavyWorkload, type Measure } from "./heavyWorkloads.ts";
import { startServiceDiscovery } from "./serviceDiscovery.ts";

/** The first message to the generator. Each later message is the duration of a measurement, in seconds. */
export interface GeneratorSpec {
  readonly workload: Workload | HeavyWorkload | "sessions" | "discovery";
  /** The size of the values in a heavy workload. */
  readonly bytes?: number;
  readonly connections: number;
  /** The number of requests in flight on each connection, if it is not 1. */
  readonly outstanding?: number;
  readonly servers: readonly Address[];
  /** The parent znode for the workload. It must not exist yet. */
  readonly root: string;
}

export interface GeneratorResult {
  readonly operations: number;
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** Fraction of one CPU core used by the generator. */
  readonly generatorCpu: number;
}

async function churnSessions(
  server: Address,
  concurrency: number,
  seconds: number,
): Promise<LatencyHistogram> {
  // Otherwise Node creates a context for each connection, and the generator limits the rate.
  const address =
    server.tls === undefined
      ? server
      : { ...server, tls: { ...server.tls, secureContext: createSecureContext(server.tls) } };
  const latencies = new LatencyHistogram();
  const deadlineMs = performance.now() + seconds * 1000;
  const runClient = async (): Promise<void> => {
    for (let startMs = performance.now(); startMs < deadlineMs; startMs = performance.now()) {
      const client = await LoadClient.open(address);
      await client.close();
      latencies.record(performance.now() - startMs);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, runClient));
  return latencies;
}

async function prepare(spec: GeneratorSpec): Promise<Measure> {
  const { workload, connections, outstanding = 1, servers, root } = spec;
  if (workload === "sessions") return (seconds) => churnSessions(servers[0], connections, seconds);
  if (workload === "discovery") return startServiceDiscovery(servers[0], root, connections);
  if (!isWorkload(workload)) return startHeavyWorkload(workload, { bytes: 100, ...spec });
  const run = await LoadRun.start({ servers, connections, outstanding, bytes: 100, root, seconds: 0 });
  return async (seconds) => (await run.measure(workload, seconds)).latencies;
}

async function runMeasurement(measure: Measure, seconds: number): Promise<GeneratorResult> {
  const startCpuUsage = process.cpuUsage();
  const startMs = performance.now();
  const latencies = await measure(seconds);
  const elapsedMs = performance.now() - startMs;
  const { user, system } = process.cpuUsage(startCpuUsage);
  return {
    operations: latencies.count,
    perSecond: latencies.count / (elapsedMs / 1000),
    p50Ms: latencies.getQuantileMs(0.5),
    p99Ms: latencies.getQuantileMs(0.99),
    maxMs: latencies.maxMs,
    generatorCpu: (user + system) / 1000 / elapsedMs,
  };
}

process.once("disconnect", () => process.exit(0));
const measure = await prepare(
  await new Promise<GeneratorSpec>((resolve) => process.once("message", resolve)),
);
// A failed measurement is an unhandled rejection, which ends this process and fails the benchmark.
process.on("message", (seconds: number) => {
  void runMeasurement(measure, seconds).then((result) => process.send?.(result));
});
process.send?.("ready");
