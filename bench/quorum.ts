// Benchmarks a three-server ensemble under load, alternating between Zabra and ZooKeeper. Measures durable
// writes through the leader and through a follower, reads across all three servers, and total CPU time and
// memory.
//
//   npm run bench -- quorum [--seconds 3] [--rounds 2] [--servers zabra,apache] [--slow-ms 200]
//     [--warm-up 20] [set-64x16 ...]
//
// --slow-ms adds a delay to every disk sync on the follower that serves the `*-follower` cases.
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Ensemble, Member } from "../compat/harness/ensemble.ts";
import { LoadRun, type LoadResult } from "../src/cli/bench/loadRun.ts";
import type { Workload } from "../src/cli/bench/workloads.ts";
import { runAlternating, type Trial } from "./alternatingRuns.ts";
import { Comparison } from "./comparison.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { describeLoad, recordLoadResult } from "./loadSamples.ts";
import { recordSamples } from "./samples.ts";
import { createBenchEnsemble, getCpuSeconds, getMemoryMb, longSessionSettings } from "./servers.ts";
import { createSlowDiskPrefix } from "./slowDisk.ts";
import { median, printTable } from "./table.ts";
import { getWarmUpSeconds } from "./warmUp.ts";

reportConditionsOnExit();

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: "string", default: "3" },
    rounds: { type: "string", default: "2" },
    servers: { type: "string", default: "zabra,apache" },
    "warm-up": { type: "string" },
    "slow-ms": { type: "string", default: "0" },
  },
});
const seconds = Number(values.seconds);
const serverNames = values.servers.split(",");
/** Idle CPU usage needs a longer sample, because CPU time has a resolution of 10 ms. */
const idleSeconds = 5 * seconds;
// Override the default JVM flags in compat/launch/apache, which favor startup time over throughput.
process.env["APACHE_JVM"] ??= "-Xmx1g";

interface BenchmarkCase {
  readonly workload: Workload;
  readonly at: "leader" | "follower" | "all";
  readonly connections: number;
  readonly outstanding: number;
}
type LoadProfile = readonly [connections: number, outstanding: number];
const createWriteRows = (workload: Workload, profiles: readonly LoadProfile[]): BenchmarkCase[] =>
  profiles.flatMap(([connections, outstanding]) =>
    (["leader", "follower"] as const).map((target): BenchmarkCase => ({
      workload,
      at: target,
      connections,
      outstanding,
    })),
  );
const highConcurrencyProfiles: readonly LoadProfile[] = [
  [64, 16],
  [256, 1],
];
const lowConcurrencyProfiles: readonly LoadProfile[] = [
  [16, 1],
  [1, 1],
];
/** The order matters: low-concurrency cases must run after JIT warm-up, but while the tree is still small. */
const allRows: readonly BenchmarkCase[] = [
  { workload: "get", at: "all", connections: 64, outstanding: 16 },
  ...createWriteRows("set", highConcurrencyProfiles),
  ...createWriteRows("set", lowConcurrencyProfiles),
  ...createWriteRows("create", lowConcurrencyProfiles),
  ...createWriteRows("create", highConcurrencyProfiles),
];
const rows = allRows.filter(
  (row) => positionals.length === 0 || positionals.some((filter) => formatRowName(row).includes(filter)),
);

interface Measurement extends LoadResult {
  /** Combined CPU time of all three servers per request, in microseconds. */
  readonly cpuUs: number;
}
const results = new Map<string, Measurement[]>();
const resourceUsage = new Comparison(serverNames);

function formatRowName({ workload, at: target, connections, outstanding }: BenchmarkCase): string {
  return `${workload}-${connections}x${outstanding}-${target}`;
}

/** Sums a per-process metric over all three servers. */
function sumOverMembers(members: readonly Member[], getValue: (pid: number) => number): number {
  return members.reduce((total, { pid }) => total + getValue(pid), 0);
}

async function measureIdle({ name, members }: Candidate): Promise<void> {
  const cpuBefore = sumOverMembers(members, getCpuSeconds);
  await sleep(idleSeconds * 1000);
  const cpuMs = (sumOverMembers(members, getCpuSeconds) - cpuBefore) * 1000;
  resourceUsage.record("idle: CPU time, ms/s", name, cpuMs / idleSeconds);
  resourceUsage.record(
    "idle: memory, MB",
    name,
    sumOverMembers(members, (pid) => getMemoryMb(pid, "VmRSS")),
  );
}

interface Candidate {
  readonly name: string;
  readonly ensemble: Ensemble;
  readonly members: readonly Member[];
}

/** Warms up all three servers with both writes and reads. */
async function warmUp({ name, ensemble, members }: Candidate): Promise<void> {
  // With a slow disk, connect only to the leader. The leader drops a follower that falls too far behind,
  // which would disconnect that follower's clients.
  const targets = values["slow-ms"] === "0" ? members : [await ensemble.waitUntilFormed()];
  const servers = targets.map(({ port }) => ({ host: "127.0.0.1", port }));
  const loadOptions = { servers, connections: 64, outstanding: 16, bytes: 100, seconds, root: "/warm-up" };
  const run = await LoadRun.start(loadOptions);
  const warmUpSeconds = getWarmUpSeconds(name, "ensemble", true, values["warm-up"]);
  for (const workload of ["set", "get"] as const) await run.measure(workload, warmUpSeconds / 2);
  run.destroy();
}

async function startLoad({ ensemble, members }: Candidate, row: BenchmarkCase): Promise<LoadRun> {
  const leader = await ensemble.waitUntilFormed();
  const follower = members[members[0] === leader ? 1 : 0];
  const targets = { leader: [leader], follower: [follower], all: members }[row.at];
  const { connections, outstanding } = row;
  return LoadRun.start({
    servers: targets.map(({ port }) => ({ host: "127.0.0.1", port })),
    connections,
    outstanding,
    bytes: 100,
    seconds,
    root: `/bench-${rows.indexOf(row)}`,
  });
}

async function measure({ name, members }: Candidate, run: LoadRun, row: BenchmarkCase): Promise<void> {
  const cpuBefore = sumOverMembers(members, getCpuSeconds);
  const result = await run.measure(row.workload);
  const cpuUs = ((sumOverMembers(members, getCpuSeconds) - cpuBefore) * 1e6) / result.requests;
  const label = {
    id: formatRowName(row),
    title: `Three servers, ${describeLoad(row)}${row.at === "all" ? "" : `, on the ${row.at}`}`,
  };
  recordLoadResult(label, name, result, cpuUs);
  recordSamples(label, name, { peakMemoryMb: sumOverMembers(members, (pid) => getMemoryMb(pid, "VmHWM")) });
  const key = `${formatRowName(row)} ${name}`;
  results.set(key, [...(results.get(key) ?? []), { ...result, cpuUs }]);
}

async function compareCandidates(candidates: readonly Candidate[], row: BenchmarkCase): Promise<void> {
  const pids = candidates.flatMap(({ members }) => members.map(({ pid }) => pid));
  const trials: Trial<Candidate>[] = [];
  for (const candidate of candidates) {
    const run = await startLoad(candidate, row);
    await run.measure(row.workload, getWarmUpSeconds(candidate.name, "ensemble", false, values["warm-up"]));
    trials.push({ candidate, run });
  }
  await runAlternating(trials, Number(values.rounds), pids, ({ candidate, run }) =>
    measure(candidate, run, row),
  );
  process.stderr.write(`${formatRowName(row)} done\n`);
}

/** Recursively starts the remaining ensembles, then measures all of them. */
async function startAndMeasure(
  remainingNames: readonly string[],
  candidates: readonly Candidate[],
): Promise<void> {
  const [name, ...otherNames] = remainingNames;
  if (name === undefined) {
    for (const candidate of candidates) await measureIdle(candidate);
    for (const candidate of candidates) await warmUp(candidate);
    for (const row of rows) await compareCandidates(candidates, row);
    for (const { name: implementation, members } of candidates)
      resourceUsage.record(
        "under load: peak memory, MB",
        implementation,
        sumOverMembers(members, (pid) => getMemoryMb(pid, "VmHWM")),
      );
    return;
  }
  await using ensemble = await createBenchEnsemble(name, longSessionSettings);
  const { members } = ensemble;
  // Slow down the server used by the `*-follower` cases. It has the lowest sid, so it never wins the first
  // election.
  if (values["slow-ms"] !== "0") members[0].prefix = createSlowDiskPrefix(values["slow-ms"], members[0].dir);
  await ensemble.start();
  await startAndMeasure(otherNames, [...candidates, { name, ensemble, members }]);
}

await startAndMeasure(serverNames, []);

function computeCell(row: BenchmarkCase, name: string, [, getValue, aggregate = median]: Column): number {
  return aggregate((results.get(`${formatRowName(row)} ${name}`) ?? []).map(getValue));
}

type Column = readonly [
  title: string,
  getValue: (measurement: Measurement) => number,
  aggregate?: (values: readonly number[]) => number,
];
const throughputColumn: Column = ["ops/s", ({ perSecond }) => perSecond];
const cpuColumn: Column = ["CPU µs", ({ cpuUs }) => cpuUs];
const getMax = (values: readonly number[]): number => Math.max(...values);
const columns: readonly Column[] = [
  throughputColumn,
  ["p50 ms", ({ latencies }) => latencies.getQuantileMs(0.5)],
  ["p99 ms", ({ latencies }) => latencies.getQuantileMs(0.99)],
  ["max ms", ({ latencies }) => latencies.maxMs, getMax],
  cpuColumn,
  ["generator %", ({ generatorCpu }) => generatorCpu * 100],
];
printTable([
  [
    "three servers",
    ...serverNames.flatMap((name) => columns.map(([title]) => `${name}: ${title}`)),
    "ratio",
    "CPU",
  ],
  ...rows.map((row) => [
    formatRowName(row),
    ...serverNames.flatMap((name) => columns.map((column) => computeCell(row, name, column))),
    ...[throughputColumn, cpuColumn].map((column) =>
      serverNames.length === 2
        ? (computeCell(row, serverNames[0], column) / computeCell(row, serverNames[1], column)).toFixed(2)
        : "",
    ),
  ]),
]);
process.stdout.write("\n");
resourceUsage.print("total for three servers");
process.exit(0);
