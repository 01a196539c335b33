// Runs the rows of ordinaryClients.ts and heavy.ts. Alternates between the servers, and prints the median of
// the rounds. Arguments select rows by name. The options are:
//
//   [--seconds 3] [--sustained-seconds 60] [--rounds 5] [--warm-up 5] [--scale 10] [--slow-ms 4]
//   [--servers zabra,apache,floor,previous]
//
// - --warm-up replaces the times in warmUp.ts.
// - --scale multiplies the number of connections, up to what the open file limit allows.
// - --slow-ms adds a delay to every disk sync of a standalone server.
import { execFileSync, fork, type ChildProcess } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { LoadClient, type Address } from "../src/cli/bench/loadClient.ts";
import { orderForRound } from "./alternatingRuns.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import type { GeneratorResult, GeneratorSpec } from "./loadGenerator.ts";
import { formatCount, recordSamples } from "./samples.ts";
import {
  createBenchDir,
  createBenchEnsemble,
  getMemoryMb,
  longSessionSettings,
  parseServerNames,
  startBenchServer,
  startCpuMeter,
  waitUntilIdle,
  type BenchServer,
  type CpuCost,
  type ServerName,
} from "./servers.ts";
import { createSlowDiskPrefix } from "./slowDisk.ts";
import { median, printTable } from "./table.ts";
import { createNodes, setQuota } from "./treeFixture.ts";
import { getWarmUpSeconds, warmUp, type Deployment } from "./warmUp.ts";

reportConditionsOnExit();
// The launcher's default JVM flags favor startup time over throughput. The heap must hold all created znodes.
process.env["APACHE_JVM"] ??= "-Xmx2g";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: "string", default: "3" },
    "sustained-seconds": { type: "string", default: "60" },
    rounds: { type: "string", default: "5" },
    "warm-up": { type: "string" },
    scale: { type: "string", default: "1" },
    "slow-ms": { type: "string", default: "0" },
    servers: { type: "string", default: "zabra,apache" },
  },
});
const serverNames = parseServerNames(values.servers);
/** How long the background load runs before and after the newcomers. */
const rampSeconds = 0.7;
const reservedDescriptors = 1000;
const maxConnections =
  (Number(execFileSync("sh", ["-c", "ulimit -n"], { encoding: "utf8" })) || Infinity) - reservedDescriptors;

export interface Row extends Pick<GeneratorSpec, "workload" | "connections" | "outstanding" | "bytes"> {
  readonly name: string;
  /** Describes the workload, without the number of connections. */
  readonly title: string;
  /** If set, this many clients open and close sessions during the workload, and only they are measured. */
  readonly newcomers?: number;
  /** If set, all clients of an ensemble connect to one member. */
  readonly at?: "leader" | "follower";
  /** If set, the tree grows by this many znodes, and the rounds are long enough for several snapshots. */
  readonly sustainedTreeSize?: number;
}

function selectRows(rows: readonly Row[]): Row[] {
  return rows
    .filter(({ name }) => positionals.length === 0 || positionals.includes(name))
    .map((row) => ({
      ...row,
      connections: Math.min(Math.ceil(row.connections * Number(values.scale)), maxConnections),
    }));
}

/** A standalone server or an ensemble under test. */
interface Candidate {
  readonly name: ServerName;
  /** The leader comes first. */
  readonly servers: readonly Address[];
  readonly pids: readonly number[];
}

interface Measurement extends GeneratorResult, CpuCost {
  /** Peak resident memory of the servers since they started. */
  readonly peakMb: number;
}

/** Sends a message to a generator and resolves with its response. Rejects if the generator exits. */
function callGenerator<Response>(
  generator: ChildProcess,
  message: GeneratorSpec | number,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const onExit = (): void => reject(new Error("the load generator failed"));
    generator.once("exit", onExit).once("message", (response) => {
      generator.off("exit", onExit);
      resolve(response as Response);
    });
    generator.send(message);
  });
}

const details: (string | number)[][] = [
  [
    "workload",
    "server",
    "ops/s",
    "min",
    "max",
    "p50 ms",
    "p99 ms",
    "max ms",
    "CPU µs",
    "thread µs",
    "peak MB",
    "generator %",
  ],
];
const ratios = [["Zabra relative to", "server", "ops/s", "p50", "p99", "CPU"]];

function recordResults(label: string, results: ReadonlyMap<ServerName, readonly Measurement[]>): void {
  const getAll = (name: ServerName, field: keyof Measurement): number[] =>
    (results.get(name) ?? []).map((measurement) => measurement[field]);
  const getMedian = (name: ServerName, field: keyof Measurement): number => median(getAll(name, field));
  for (const name of results.keys()) {
    details.push([
      label,
      name,
      getMedian(name, "perSecond"),
      Math.min(...getAll(name, "perSecond")),
      Math.max(...getAll(name, "perSecond")),
      getMedian(name, "p50Ms"),
      getMedian(name, "p99Ms"),
      Math.max(...getAll(name, "maxMs")),
      getMedian(name, "cpuUs"),
      getMedian(name, "busiestThreadUs"),
      Math.max(...getAll(name, "peakMb")),
      getMedian(name, "generatorCpu") * 100,
    ]);
    if (name === "zabra" || !results.has("zabra")) continue;
    const fields = ["perSecond", "p50Ms", "p99Ms", "cpuUs"] as const;
    ratios.push([
      label,
      name,
      ...fields.map((field) => (getMedian("zabra", field) / getMedian(name, field)).toFixed(2)),
    ]);
  }
}

function recordMeasurement(row: Row, server: ServerName, measurement: Measurement): void {
  const { perSecond, p50Ms, p99Ms, maxMs, cpuUs, busiestThreadUs, peakMb } = measurement;
  const pipelining = row.outstanding === undefined ? "" : ` with ${row.outstanding} in flight`;
  const member = row.at === undefined ? "" : `, on the ${row.at}`;
  const title = `${row.title}, ${formatCount(row.connections, "connection")}${pipelining}${member}`;
  recordSamples({ id: row.name, title }, server, {
    throughput: perSecond,
    p50Ms,
    p99Ms,
    maxMs,
    // With newcomers, most of the CPU time goes to the background load.
    ...(row.newcomers === undefined && { cpuUs, busiestThreadUs }),
    peakMemoryMb: peakMb,
  });
}

/** The generator processes for one row and one candidate. */
interface Load {
  measure(seconds: number): Promise<GeneratorResult>;
  stop(): void;
}

async function startGenerator(spec: GeneratorSpec): Promise<Load> {
  const generator = fork(new URL("loadGenerator.ts", import.meta.url));
  await callGenerator(generator, spec);
  return { measure: (seconds) => callGenerator(generator, seconds), stop: () => generator.disconnect() };
}

async function startLoad({ name, newcomers, ...spec }: Row, servers: readonly Address[]): Promise<Load> {
  const root = `/${name}`;
  const load = await startGenerator({ ...spec, servers, root });
  if (newcomers === undefined) return load;
  // A separate process, because the busy generator would delay the newcomers more than the server does.
  const sessions = await startGenerator({ workload: "sessions", connections: newcomers, servers, root });
  return {
    measure: async (seconds) => {
      const [, result] = await Promise.all([
        load.measure(seconds + 2 * rampSeconds),
        sleep(rampSeconds * 1000).then(() => sessions.measure(seconds)),
      ]);
      return result;
    },
    stop: () => {
      load.stop();
      sessions.stop();
    },
  };
}

async function growTree(server: Address, znodeCount: number): Promise<void> {
  const client = await LoadClient.open(server);
  await createNodes(client, Math.ceil(znodeCount * Number(values.scale)));
  await client.close();
}

async function measureRow(
  row: Row,
  candidates: readonly Candidate[],
  deployment: Deployment,
  isFirstRow: boolean,
): Promise<void> {
  const allPids = candidates.flatMap(({ pids }) => pids);
  const trials: (Candidate & { readonly load: Load; readonly results: Measurement[] })[] = [];
  for (const candidate of candidates) {
    const { name, servers, pids } = candidate;
    if (row.sustainedTreeSize !== undefined) await growTree(servers[0], row.sustainedTreeSize);
    const load = await startLoad(
      row,
      row.at === undefined ? servers : [servers[row.at === "leader" ? 0 : 1]],
    );
    const warmUpSeconds = getWarmUpSeconds(name, deployment, isFirstRow, values["warm-up"]);
    await warmUp(
      `${row.name}, ${name}`,
      pids,
      warmUpSeconds,
      async (seconds) => (await load.measure(seconds)).operations,
    );
    trials.push({ ...candidate, load, results: [] });
  }
  const seconds = Number(row.sustainedTreeSize === undefined ? values.seconds : values["sustained-seconds"]);
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const { load, pids, results } of orderForRound(trials, round)) {
      await waitUntilIdle(allPids);
      const getCpuCost = startCpuMeter(pids);
      const result = await load.measure(seconds);
      results.push({
        ...result,
        ...getCpuCost(result.operations),
        peakMb: pids.reduce((sum, pid) => sum + getMemoryMb(pid, "VmHWM"), 0),
      });
    }
  }
  for (const { load } of trials) load.stop();
  await waitUntilIdle(allPids);
  for (const { name, results } of trials) for (const result of results) recordMeasurement(row, name, result);
  const label = `${row.name}, ${row.connections.toLocaleString("en")} connections`;
  recordResults(label, new Map(trials.map(({ name, results }) => [name, results])));
  process.stderr.write(`${label} done\n`);
}

interface StandaloneOptions {
  readonly hasTls?: boolean;
  readonly hasAudit?: boolean;
  /** Whether each row's znodes are under an enforced quota. */
  readonly hasQuota?: boolean;
  readonly deployment?: Deployment;
}

export async function measureStandaloneServers(
  allRows: readonly Row[],
  { hasQuota = false, deployment = "standalone", ...serverOptions }: StandaloneOptions = {},
): Promise<void> {
  const rows = selectRows(allRows);
  if (rows.length === 0) return;
  const started: { name: ServerName; server: BenchServer }[] = [];
  for (const name of serverNames) {
    const dir = createBenchDir();
    // With its default backlog of 50, ZooKeeper would drop connection attempts, which then wait for a second.
    const settings = {
      ...longSessionSettings,
      clientPortListenBacklog: "4096",
      enforceQuota: String(hasQuota),
    };
    const prefix = [
      ...(deployment === "oneCore" ? ["taskset", "-c", "0"] : []),
      ...(values["slow-ms"] === "0" ? [] : createSlowDiskPrefix(values["slow-ms"], dir)),
    ];
    const server = await startBenchServer(name, { dir, settings, prefix, ...serverOptions });
    if (hasQuota) for (const row of rows) await setQuota(server.client, `/${row.name}`);
    started.push({ name, server });
  }
  const candidates = started.map(({ name, server }) => ({
    name,
    servers: [server.address],
    pids: [server.pid],
  }));
  // The baseline server has no tree, so it cannot serve the service discovery workload.
  for (const row of rows)
    await measureRow(
      row,
      candidates.filter(({ name }) => name !== "floor" || row.workload !== "discovery"),
      deployment,
      row === rows[0],
    );
  for (const { server } of started) {
    await server.destroy();
  }
}

/** Starts an ensemble for each server, and measures all ensembles once the last one has a leader. */
export async function measureEnsembles(
  allRows: readonly Row[],
  candidates: readonly Candidate[] = [],
): Promise<void> {
  const rows = selectRows(allRows);
  const name = serverNames.filter((kind) => kind === "zabra" || kind === "apache").at(candidates.length);
  if (name === undefined || rows.length === 0) {
    for (const row of rows) await measureRow(row, candidates, "ensemble", row === rows[0]);
    return;
  }
  await using ensemble = await createBenchEnsemble(name, longSessionSettings);
  await ensemble.start();
  const leader = await ensemble.waitUntilFormed();
  const members = [leader, ...ensemble.getMembersExcept(leader)];
  const servers = members.map(({ port }) => ({ host: "127.0.0.1", port }));
  const pids = members.map(({ pid }) => pid);
  await measureEnsembles(allRows, [...candidates, { name, servers, pids }]);
}

export function printResults(): void {
  printTable(details);
  process.stdout.write("\n");
  printTable(ratios);
}
