// Benchmarks a three-server ensemble under load, alternating between Zabra and ZooKeeper. Measures durable
// writes through the leader and through a follower, reads across all three servers, and total CPU time and
// memory.
//
//   npm run bench:quorum -- [--seconds 3] [--rounds 2] [--servers zabra,apache] [--slow-ms 200]
//     [set-64x16 ...]
//
// --slow-ms adds a delay to every disk sync on the follower that the `follower` rows connect to.
import { parseArgs } from "node:util";
import { pause, type Place } from "../compat/ensemble/members.ts";
import { LoadRun, type LoadResult } from "../src/cli/bench/benchRun.ts";
import type { Work } from "../src/cli/bench/benchWorks.ts";
import { Comparison } from "./comparison.ts";
import { cpuSecondsOf, memoryMbOf, patient } from "./serverProcess.ts";
import { slowDisk } from "./slowDisk.ts";
import { tellConditions } from "./conditions.ts";
import { median, printTable } from "./table.ts";
import { inTurns, type Turn } from "./turns.ts";
import { leaderOf, withThreeServers } from "./threeServers.ts";

tellConditions();

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: "string", default: "3" },
    rounds: { type: "string", default: "2" },
    servers: { type: "string", default: "zabra,apache" },
    "slow-ms": { type: "string", default: "0" },
  },
});
const seconds = Number(values.seconds);
const names = values.servers.split(",");
const warmUpSeconds = Math.min(2, seconds);
/**
 * Time that the JIT compilers of three servers sharing one machine's cores need before throughput stabilizes.
 */
const firstWarmUpSeconds = 20;
/** Measure idle usage for longer, because CPU time has a resolution of 10 ms. */
const idleSeconds = 5 * seconds;
// Override the launcher's default JVM flags, which favor startup time over throughput.
process.env["APACHE_JVM"] ??= "-Xmx1g";

interface Row {
  readonly work: Work;
  readonly at: "leader" | "follower" | "all";
  readonly connections: number;
  readonly outstanding: number;
}
type Shape = readonly [connections: number, outstanding: number];
const writesOf = (work: Work, shapes: readonly Shape[]): Row[] =>
  shapes.flatMap(([connections, outstanding]) =>
    (["leader", "follower"] as const).map((at): Row => ({ work, at, connections, outstanding })),
  );
const many: readonly Shape[] = [
  [64, 16],
  [256, 1],
];
const few: readonly Shape[] = [
  [16, 1],
  [1, 1],
];
/**
 * The order matters: rows with few clients run after the JIT has warmed up, but while the tree is still
 * small.
 */
const allRows: readonly Row[] = [
  { work: "get", at: "all", connections: 64, outstanding: 16 },
  ...writesOf("set", many),
  ...writesOf("set", few),
  ...writesOf("create", few),
  ...writesOf("create", many),
];
const rows = allRows.filter(
  (row) => positionals.length === 0 || positionals.some((word) => nameOf(row).includes(word)),
);

interface Measured extends LoadResult {
  /** Combined CPU time of all three servers per request, in microseconds. */
  readonly cpuUs: number;
}
const results = new Map<string, Measured[]>();
const together = new Comparison(names);

function nameOf({ work, at, connections, outstanding }: Row): string {
  return `${work}-${connections}x${outstanding}-${at}`;
}

/** Sums a per-process metric over all three servers. */
function sum(places: readonly Place[], of: (pid: number) => number): number {
  return places.reduce((total, { server }) => total + of(server?.pid ?? 0), 0);
}

async function idle({ name, places }: Contender): Promise<void> {
  const before = sum(places, cpuSecondsOf);
  await pause(idleSeconds * 1000);
  const cpuMs = (sum(places, cpuSecondsOf) - before) * 1000;
  together.note("idle: processor time, ms a second", name, cpuMs / idleSeconds);
  together.note(
    "idle: memory, MB",
    name,
    sum(places, (pid) => memoryMbOf(pid, "VmRSS")),
  );
}

interface Contender {
  readonly name: string;
  readonly places: readonly Place[];
}

/** Warms up all three servers with both writes and reads. */
async function warmUp({ places }: Contender): Promise<void> {
  // With a slow disk, connect only to the leader. A follower that falls too far behind is dropped, along with
  // its clients.
  const asked = values["slow-ms"] === "0" ? places : [await leaderOf(places)];
  const servers = asked.map(({ port }) => ({ host: "127.0.0.1", port }));
  const plan = { servers, connections: 64, outstanding: 16, bytes: 100, seconds, root: "/warm-up" };
  const run = await LoadRun.begin(plan);
  for (const work of ["set", "get"] as const) await run.measure(work, firstWarmUpSeconds / 2);
  run.drop();
}

async function begin({ places }: Contender, row: Row): Promise<LoadRun> {
  const leader = await leaderOf(places);
  const follower = places[places[0] === leader ? 1 : 0];
  const asked = { leader: [leader], follower: [follower], all: places }[row.at];
  const { connections, outstanding } = row;
  return LoadRun.begin({
    servers: asked.map(({ port }) => ({ host: "127.0.0.1", port })),
    connections,
    outstanding,
    bytes: 100,
    seconds,
    root: `/bench-${rows.indexOf(row)}`,
  });
}

async function measure({ name, places }: Contender, run: LoadRun, row: Row): Promise<void> {
  const before = sum(places, cpuSecondsOf);
  const result = await run.measure(row.work);
  const cpuUs = ((sum(places, cpuSecondsOf) - before) * 1e6) / result.requests;
  const key = `${nameOf(row)} ${name}`;
  results.set(key, [...(results.get(key) ?? []), { ...result, cpuUs }]);
}

async function compare(contenders: readonly Contender[], row: Row): Promise<void> {
  const pids = contenders.flatMap(({ places }) => places.map(({ server }) => server?.pid ?? 0));
  const turns: Turn<Contender>[] = [];
  for (const contender of contenders) {
    const run = await begin(contender, row);
    await run.measure(row.work, warmUpSeconds);
    turns.push({ contender, run });
  }
  await inTurns(turns, Number(values.rounds), pids, ({ contender, run }) => measure(contender, run, row));
  process.stderr.write(`${nameOf(row)} done\n`);
}

/** Recursively starts the remaining ensembles, then measures all of them. */
async function withAll(left: readonly string[], contenders: readonly Contender[]): Promise<void> {
  const [name, ...others] = left;
  if (name === undefined) {
    for (const contender of contenders) await idle(contender);
    for (const contender of contenders) await warmUp(contender);
    for (const row of rows) await compare(contenders, row);
    for (const { name: kind, places } of contenders)
      together.note(
        "under load: most memory, MB",
        kind,
        sum(places, (pid) => memoryMbOf(pid, "VmHWM")),
      );
    return;
  }
  await withThreeServers(name, patient, async (places) => {
    // Slow down the server used by the follower rows. It has the lowest sid, so it never wins the first
    // election.
    if (values["slow-ms"] !== "0") places[0].prefix = slowDisk(values["slow-ms"], places[0].folder);
    await Promise.all(places.map((place) => place.launch()));
    await leaderOf(places);
    await withAll(others, [...contenders, { name, places }]);
  });
}

await withAll(names, []);

function cell(row: Row, name: string, [, of, ofAll = median]: Field): number {
  return ofAll((results.get(`${nameOf(row)} ${name}`) ?? []).map(of));
}

type Field = readonly [
  title: string,
  of: (one: Measured) => number,
  ofAll?: (values: readonly number[]) => number,
];
const speed: Field = ["per s", ({ perSecond }) => perSecond];
const cpu: Field = ["CPU us", ({ cpuUs }) => cpuUs];
const longest = (values: readonly number[]): number => Math.max(...values);
const fields: readonly Field[] = [
  speed,
  ["p50 ms", ({ latencies }) => latencies.quantileMs(0.5)],
  ["p99 ms", ({ latencies }) => latencies.quantileMs(0.99)],
  ["longest ms", ({ latencies }) => latencies.maxMs, longest],
  cpu,
  ["generator %", ({ generatorCpu }) => generatorCpu * 100],
];
printTable([
  ["three servers", ...names.flatMap((name) => fields.map(([title]) => `${name}: ${title}`)), "ratio", "CPU"],
  ...rows.map((row) => [
    nameOf(row),
    ...names.flatMap((name) => fields.map((field) => cell(row, name, field))),
    ...[speed, cpu].map((field) =>
      names.length === 2 ? (cell(row, names[0], field) / cell(row, names[1], field)).toFixed(2) : "",
    ),
  ]),
]);
process.stdout.write("\n");
together.print("the three together");
process.exit(0);
