// Benchmarks the most common client operations, alternating between Zabra, ZooKeeper and the `floor`
// baseline.
//
//   npm run bench:works -- [--seconds 3] [--rounds 3] [--warm-up 5] [--servers zabra,apache,floor]
//     [--cores 1,2] [--slow-ms 4] [--tls] [get-64x16 ...]
//
// - --slow-ms adds a delay to every disk sync.
// - --tls makes clients connect over TLS, which the baseline does not support.
// - --cores limits the servers to each of the given core counts in turn. The load generator can use all
//   cores.
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { LoadRun, type LoadResult } from "../src/cli/bench/benchRun.ts";
import type { Work } from "../src/cli/bench/benchWorks.ts";
import {
  cpuSecondsOf,
  Folder,
  patient,
  serverNames,
  ServerProcess,
  type ServerName,
} from "./serverProcess.ts";
import { slowDisk } from "./slowDisk.ts";
import { tellConditions } from "./conditions.ts";
import { median, printTable } from "./table.ts";
import { inTurns, type Turn } from "./turns.ts";

tellConditions();

interface Row {
  readonly work: Work;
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
    "warm-up": { type: "string", default: "5" },
    "slow-ms": { type: "string", default: "0" },
    tls: { type: "boolean", default: false },
  },
});
const seconds = Number(values.seconds);
const names = serverNames(values.servers).filter((name) => name !== "floor" || !values.tls);
const coreCounts = values.cores.split(",").map(Number);
/** Time that both servers' JIT compilers need under full load before throughput stabilizes. */
const warmUpSeconds = Number(values["warm-up"]);
/**
 * The order matters: single-client rows run after the JIT has warmed up, but while the tree is still small.
 */
const shapes: readonly (readonly [connections: number, outstanding: number, bytes: number, ...Work[]])[] = [
  [64, 16, 100, "get", "exists", "children", "set", "mix"],
  [1, 1, 100, "get", "exists", "children", "set", "create"],
  [1, 1, 1024, "set", "create"],
  [16, 1, 100, "get", "set"],
  [64, 4, 100, "multi"],
  [64, 16, 1024, "set", "create"],
  [64, 16, 100, "create"],
];
const rows: readonly Row[] = shapes
  .flatMap(([connections, outstanding, bytes, ...works]) =>
    works.flatMap((work) => coreCounts.map((cores) => ({ work, connections, outstanding, bytes, cores }))),
  )
  .filter((row) => positionals.length === 0 || positionals.some((word) => nameOf(row).includes(word)));

function nameOf({ work, connections, outstanding, bytes, cores }: Row): string {
  return `${work}-${connections}x${outstanding}-${bytes}B${cores === 0 ? "" : `-${cores}cores`}${values.tls ? "-tls" : ""}`;
}

interface Measured extends LoadResult {
  /** Server CPU time per request, in microseconds. */
  readonly cpuUs: number;
}

const results = new Map<string, Measured[]>();

interface Contender {
  readonly name: ServerName;
  readonly server: ServerProcess;
  readonly folder: Folder;
}

async function start(name: ServerName, cores: number): Promise<Contender> {
  const folder = new Folder();
  const fewer = cores === 0 ? [] : ["taskset", "-c", `0-${cores - 1}`];
  const slower = values["slow-ms"] === "0" ? [] : slowDisk(values["slow-ms"], folder.path);
  const prefix = [...fewer, ...slower];
  return { name, server: await ServerProcess.start(name, folder, patient, prefix, values.tls), folder };
}

async function measure({ name, server }: Contender, run: LoadRun, row: Row): Promise<void> {
  const cpuBefore = cpuSecondsOf(server.pid);
  const result = await run.measure(row.work);
  const cpuUs = ((cpuSecondsOf(server.pid) - cpuBefore) * 1e6) / result.requests;
  const key = `${nameOf(row)} ${name}`;
  results.set(key, [...(results.get(key) ?? []), { ...result, cpuUs }]);
}

async function compare(contenders: readonly Contender[], row: Row): Promise<void> {
  const { connections, outstanding, bytes } = row;
  const root = `/bench-${nameOf(row)}`;
  const pids = contenders.map(({ server }) => server.pid);
  const turns: Turn<Contender>[] = [];
  for (const contender of contenders) {
    const servers = [contender.server.address];
    const run = await LoadRun.begin({ servers, connections, outstanding, bytes, root, seconds });
    await run.measure(row.work, warmUpSeconds);
    turns.push({ contender, run });
  }
  await inTurns(turns, Number(values.rounds), pids, ({ contender, run }) => measure(contender, run, row));
}

for (const cores of coreCounts) {
  const contenders: Contender[] = [];
  for (const name of names) contenders.push(await start(name, cores));
  for (const row of rows.filter((one) => one.cores === cores)) {
    await compare(contenders, row);
    process.stderr.write(`${nameOf(row)} done\n`);
  }
  for (const { server, folder } of contenders) {
    await server.stop("SIGKILL");
    folder.remove();
  }
}

function cellsOf(all: readonly Measured[]): string[] {
  const speeds = all.map(({ perSecond }) => perSecond);
  const of = (field: (one: Measured) => number): string => median(all.map(field)).toPrecision(3);
  return [
    Math.round(median(speeds)).toLocaleString("en"),
    `${Math.round(Math.min(...speeds)).toLocaleString("en")}-${Math.round(Math.max(...speeds)).toLocaleString("en")}`,
    of(({ latencies }) => latencies.quantileMs(0.5)),
    of(({ latencies }) => latencies.quantileMs(0.99)),
    Math.max(...all.map(({ latencies }) => latencies.maxMs)).toPrecision(3),
    of(({ cpuUs }) => cpuUs),
    `${Math.round(median(all.map(({ generatorCpu }) => generatorCpu * 100)))}%`,
  ];
}

/** Returns the ratio of Zabra's median to another server's median, if both were measured. */
function ratio(row: Row, other: ServerName, field: (one: Measured) => number): string {
  const ours = results.get(`${nameOf(row)} zabra`);
  const theirs = results.get(`${nameOf(row)} ${other}`);
  if (ours === undefined || theirs === undefined || other === "zabra") return "";
  return (median(ours.map(field)) / median(theirs.map(field))).toFixed(2);
}

/**
 * Returns an upper bound on the throughput ratio for any number of threads, assuming that Zabra's current
 * work were spread evenly across all spare CPU capacity.
 */
function bound(row: Row): string {
  const ours = results.get(`${nameOf(row)} zabra`);
  const theirs = results.get(`${nameOf(row)} apache`);
  if (ours === undefined || theirs === undefined || row.cores !== 0) return "";
  const possible = ours.map(({ perSecond, cpuUs, generatorCpu }) => {
    const coresAtWork = (perSecond * cpuUs) / 1e6 + generatorCpu;
    return perSecond * Math.max(1, availableParallelism() / coresAtWork);
  });
  return (median(possible) / median(theirs.map(({ perSecond }) => perSecond))).toFixed(2);
}

const table = [["work", "server", "per s", "spread", "p50 ms", "p99 ms", "max ms", "CPU us", "generator"]];
for (const row of rows)
  for (const name of names)
    table.push([nameOf(row), name, ...cellsOf(results.get(`${nameOf(row)} ${name}`) ?? [])]);
printTable(table);
process.stdout.write("\n");
printTable([
  ["ours over", "Apache: per s", "p50", "p99", "CPU", "floor: per s", "p50", "any threads"],
  ...rows.map((row) => [
    nameOf(row),
    ratio(row, "apache", ({ perSecond }) => perSecond),
    ratio(row, "apache", ({ latencies }) => latencies.quantileMs(0.5)),
    ratio(row, "apache", ({ latencies }) => latencies.quantileMs(0.99)),
    ratio(row, "apache", ({ cpuUs }) => cpuUs),
    ratio(row, "floor", ({ perSecond }) => perSecond),
    ratio(row, "floor", ({ latencies }) => latencies.quantileMs(0.5)),
    bound(row),
  ]),
]);
process.exit(0);
