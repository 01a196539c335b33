// Benchmarks the most common client operations, alternating between Zabra, ZooKeeper and `floor` (the minimal
// server in baselineServer.ts).
//
//   npm run bench -- works [--seconds 3] [--rounds 3] [--warm-up 5] [--servers zabra,apache,floor]
//     [--cores 1,2] [--slow-ms 4] [--tls] [get-64x16 ...]
//
// - --slow-ms adds a delay to every disk sync.
// - --tls makes clients connect over TLS, which `floor` does not support.
// - --cores limits the servers to each of the given core counts in turn. The load generator can use all
//   cores.
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { LoadRun, type LoadResult } from "../src/cli/bench/loadRun.ts";
import type { Workload } from "../src/cli/bench/workloads.ts";
import { runAlternating, type Trial } from "./alternatingRuns.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { describeLoad, recordLoadResult } from "./loadSamples.ts";
import {
  createBenchDir,
  getCpuSeconds,
  longSessionSettings,
  parseServerNames,
  startBenchServer,
  type BenchServer,
  type ServerName,
} from "./servers.ts";
import { createSlowDiskPrefix } from "./slowDisk.ts";
import { median, printTable } from "./table.ts";
import { getWarmUpSeconds } from "./warmUp.ts";

reportConditionsOnExit();

interface BenchmarkCase {
  readonly workload: Workload;
  readonly connections: number;
  readonly outstanding: number;
  readonly bytes: number;
  /** Number of cores that the server may use, or 0 for all. */
  readonly cores: number;
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: "string", default: "3" },
    rounds: { type: "string", default: "3" },
    servers: { type: "string", default: "zabra,apache,floor" },
    cores: { type: "string", default: "0" },
    "warm-up": { type: "string" },
    "slow-ms": { type: "string", default: "0" },
    tls: { type: "boolean", default: false },
  },
});
const seconds = Number(values.seconds);
const serverNames = parseServerNames(values.servers).filter((name) => name !== "floor" || !values.tls);
const coreCounts = values.cores.split(",").map(Number);
/** The order matters: single-client cases must run after JIT warm-up, but while the tree is still small. */
const loadProfiles: readonly (readonly [
  connections: number,
  outstanding: number,
  bytes: number,
  ...Workload[],
])[] = [
  [64, 16, 100, "get", "exists", "children", "set", "mix"],
  [1, 1, 100, "get", "exists", "children", "set", "create"],
  [1, 1, 1024, "set", "create"],
  [16, 1, 100, "get", "set"],
  [64, 4, 100, "multi"],
  [64, 16, 1024, "set", "create"],
  [64, 16, 100, "create"],
];
const rows: readonly BenchmarkCase[] = loadProfiles
  .flatMap(([connections, outstanding, bytes, ...workloads]) =>
    workloads.flatMap((workload) =>
      coreCounts.map((cores) => ({ workload, connections, outstanding, bytes, cores })),
    ),
  )
  .filter(
    (row) => positionals.length === 0 || positionals.some((filter) => formatRowName(row).includes(filter)),
  );

function formatRowName({ workload, connections, outstanding, bytes, cores }: BenchmarkCase): string {
  return `${workload}-${connections}x${outstanding}-${bytes}B${cores === 0 ? "" : `-${cores}cores`}${values.tls ? "-tls" : ""}`;
}

interface Measurement extends LoadResult {
  /** Server CPU time per request, in microseconds. */
  readonly cpuUs: number;
}

const results = new Map<string, Measurement[]>();

interface Candidate {
  readonly name: ServerName;
  readonly server: BenchServer;
}

async function startCandidate(name: ServerName, cores: number): Promise<Candidate> {
  const dir = createBenchDir();
  const cpuLimitPrefix = cores === 0 ? [] : ["taskset", "-c", `0-${cores - 1}`];
  const slowDiskPrefix = values["slow-ms"] === "0" ? [] : createSlowDiskPrefix(values["slow-ms"], dir);
  const prefix = [...cpuLimitPrefix, ...slowDiskPrefix];
  return {
    name,
    server: await startBenchServer(name, { dir, settings: longSessionSettings, prefix, hasTls: values.tls }),
  };
}

async function measure({ name, server }: Candidate, run: LoadRun, row: BenchmarkCase): Promise<void> {
  const cpuBefore = getCpuSeconds(server.pid);
  const result = await run.measure(row.workload);
  const cpuUs = ((getCpuSeconds(server.pid) - cpuBefore) * 1e6) / result.requests;
  const title = `${describeLoad(row)}${row.bytes === 100 ? "" : `, ${row.bytes} bytes`}`;
  recordLoadResult({ id: formatRowName(row), title }, name, result, cpuUs);
  const key = `${formatRowName(row)} ${name}`;
  results.set(key, [...(results.get(key) ?? []), { ...result, cpuUs }]);
}

async function compareCandidates(candidates: readonly Candidate[], row: BenchmarkCase): Promise<void> {
  const { connections, outstanding, bytes } = row;
  const root = `/bench-${formatRowName(row)}`;
  const pids = candidates.map(({ server }) => server.pid);
  const trials: Trial<Candidate>[] = [];
  for (const candidate of candidates) {
    const servers = [candidate.server.address];
    const run = await LoadRun.start({ servers, connections, outstanding, bytes, root, seconds });
    const isFirstRow = row === rows.find(({ cores }) => cores === row.cores);
    const deployment = row.cores === 1 ? "oneCore" : "standalone";
    await run.measure(
      row.workload,
      getWarmUpSeconds(candidate.name, deployment, isFirstRow, values["warm-up"]),
    );
    trials.push({ candidate, run });
  }
  await runAlternating(trials, Number(values.rounds), pids, ({ candidate, run }) =>
    measure(candidate, run, row),
  );
}

for (const cores of coreCounts) {
  const candidates: Candidate[] = [];
  for (const name of serverNames) candidates.push(await startCandidate(name, cores));
  for (const row of rows.filter((entry) => entry.cores === cores)) {
    await compareCandidates(candidates, row);
    process.stderr.write(`${formatRowName(row)} done\n`);
  }
  for (const { server } of candidates) {
    await server.destroy();
  }
}

function formatCells(measurements: readonly Measurement[]): string[] {
  const throughputs = measurements.map(({ perSecond }) => perSecond);
  const formatMedian = (getValue: (result: Measurement) => number): string =>
    median(measurements.map(getValue)).toPrecision(3);
  return [
    Math.round(median(throughputs)).toLocaleString("en"),
    `${Math.round(Math.min(...throughputs)).toLocaleString("en")}-${Math.round(Math.max(...throughputs)).toLocaleString("en")}`,
    formatMedian(({ latencies }) => latencies.getQuantileMs(0.5)),
    formatMedian(({ latencies }) => latencies.getQuantileMs(0.99)),
    Math.max(...measurements.map(({ latencies }) => latencies.maxMs)).toPrecision(3),
    formatMedian(({ cpuUs }) => cpuUs),
    `${Math.round(median(measurements.map(({ generatorCpu }) => generatorCpu * 100)))}%`,
  ];
}

/** Formats the ratio of Zabra's median to another server's median. Returns "" unless both were measured. */
function formatRatio(
  row: BenchmarkCase,
  otherServer: ServerName,
  getValue: (result: Measurement) => number,
): string {
  const zabraResults = results.get(`${formatRowName(row)} zabra`);
  const otherResults = results.get(`${formatRowName(row)} ${otherServer}`);
  if (zabraResults === undefined || otherResults === undefined || otherServer === "zabra") return "";
  return (median(zabraResults.map(getValue)) / median(otherResults.map(getValue))).toFixed(2);
}

/**
 * Returns an upper bound on the Zabra/ZooKeeper throughput ratio if Zabra were multithreaded, assuming
 * perfect scaling across all idle cores.
 */
function formatUpperBound(row: BenchmarkCase): string {
  const zabraResults = results.get(`${formatRowName(row)} zabra`);
  const apacheResults = results.get(`${formatRowName(row)} apache`);
  if (zabraResults === undefined || apacheResults === undefined || row.cores !== 0) return "";
  const maxThroughputs = zabraResults.map(({ perSecond, cpuUs, generatorCpu }) => {
    const busyCores = (perSecond * cpuUs) / 1e6 + generatorCpu;
    return perSecond * Math.max(1, availableParallelism() / busyCores);
  });
  return (median(maxThroughputs) / median(apacheResults.map(({ perSecond }) => perSecond))).toFixed(2);
}

const table = [
  ["workload", "server", "ops/s", "spread", "p50 ms", "p99 ms", "max ms", "CPU µs", "generator"],
];
for (const row of rows)
  for (const name of serverNames)
    table.push([
      formatRowName(row),
      name,
      ...formatCells(results.get(`${formatRowName(row)} ${name}`) ?? []),
    ]);
printTable(table);
process.stdout.write("\n");
printTable([
  [
    "Zabra relative to",
    "ZooKeeper: ops/s",
    "p50",
    "p99",
    "CPU",
    "floor: ops/s",
    "p50",
    "multithreaded bound",
  ],
  ...rows.map((row) => [
    formatRowName(row),
    formatRatio(row, "apache", ({ perSecond }) => perSecond),
    formatRatio(row, "apache", ({ latencies }) => latencies.getQuantileMs(0.5)),
    formatRatio(row, "apache", ({ latencies }) => latencies.getQuantileMs(0.99)),
    formatRatio(row, "apache", ({ cpuUs }) => cpuUs),
    formatRatio(row, "floor", ({ perSecond }) => perSecond),
    formatRatio(row, "floor", ({ latencies }) => latencies.getQuantileMs(0.5)),
    formatUpperBound(row),
  ]),
]);
process.exit(0);
