// Measures one client's writes to a tree of a million znodes, both with continuous snapshots and with none.
// Zabra and ZooKeeper alternate in one-second intervals, and each is suspended while the other is measured.
//
//   npx tsx bench/besideSnapshot.ts [--nodes 1000000] [--rounds 40] [--servers zabra,apache]
import { cpSync } from "node:fs";
import { parseArgs } from "node:util";
import { LoadRun } from "../src/cli/bench/benchRun.ts";
import { Comparison } from "./comparison.ts";
import { tellConditions } from "./conditions.ts";
import { makeNodes } from "./manyNodes.ts";
import { Folder, patient, serverNames, ServerProcess, type ServerName } from "./serverProcess.ts";

tellConditions();

const { values } = parseArgs({
  options: {
    nodes: { type: "string", default: "1000000" },
    rounds: { type: "string", default: "40" },
    servers: { type: "string", default: "zabra,apache" },
  },
});
const names = serverNames(values.servers);
const never = "100000000";
/** Number of transactions between snapshots. One snapshot takes as long as several thousand transactions. */
const snapCounts = { "snapshots all the time": "1000", "no snapshots": never };
const firstWarmUpSeconds = 6;
const warmUpSeconds = 0.3;
process.env["APACHE_JVM"] ??= "-Xmx4g";

/** Creates a data directory with the configured number of znodes. */
async function prepared(): Promise<Folder> {
  const folder = new Folder();
  const server = await ServerProcess.start("zabra", folder, { snapCount: never });
  await makeNodes(server.client, Number(values.nodes));
  await server.stop();
  return folder;
}

interface Contender {
  readonly name: ServerName;
  readonly folder: Folder;
  readonly server: ServerProcess;
  readonly run: LoadRun;
}

async function begin(name: ServerName, source: Folder, snapCount: string): Promise<Contender> {
  const folder = new Folder();
  cpSync(source.path, folder.path, { recursive: true });
  const server = await ServerProcess.start(name, folder, { ...patient, snapCount });
  const shape = { connections: 1, outstanding: 1, bytes: 100, seconds: 1, root: "/one" };
  const run = await LoadRun.begin({ servers: [server.address], ...shape });
  await run.measure("set", firstWarmUpSeconds);
  process.kill(server.pid, "SIGSTOP");
  return { name, folder, server, run };
}

const source = await prepared();
for (const [what, snapCount] of Object.entries(snapCounts)) {
  const results = new Comparison(names);
  const contenders: Contender[] = [];
  for (const name of names) contenders.push(await begin(name, source, snapCount));
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const { name, server, run } of round % 2 === 0 ? contenders : contenders.toReversed()) {
      process.kill(server.pid, "SIGCONT");
      await run.measure("set", warmUpSeconds);
      const { perSecond, latencies } = await run.measure("set");
      process.kill(server.pid, "SIGSTOP");
      results.note("sets, 1/s", name, perSecond);
      results.note("median, ms", name, latencies.quantileMs(0.5));
      results.note("p99, ms", name, latencies.quantileMs(0.99));
    }
  }
  for (const { folder, server } of contenders) {
    await server.stop("SIGKILL");
    folder.remove();
  }
  results.print(what);
}
source.remove();
process.exit(0);
