// Measures one client's write performance on a tree of a million znodes, with and without continuous
// snapshots. Zabra and ZooKeeper alternate in one-second intervals, and each is suspended while the other is
// measured.
//
//   npx tsx bench/writesDuringSnapshots.ts [--nodes 1000000] [--rounds 40] [--servers zabra,apache]
import { cpSync, rmSync } from "node:fs";
import { parseArgs } from "node:util";
import { LoadRun } from "../src/cli/bench/loadRun.ts";
import { Comparison } from "./comparison.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import {
  createBenchDir,
  longSessionSettings,
  parseServerNames,
  startBenchServer,
  type BenchServer,
  type ServerName,
} from "./servers.ts";
import { createNodes } from "./treeFixture.ts";

reportConditionsOnExit();

const { values } = parseArgs({
  options: {
    nodes: { type: "string", default: "1000000" },
    rounds: { type: "string", default: "40" },
    servers: { type: "string", default: "zabra,apache" },
  },
});
const implementations = parseServerNames(values.servers);
const unreachableSnapCount = "100000000";
/**
 * The snapCount for each scenario. Several thousand transactions complete during one snapshot, so a snapCount
 * of 1000 keeps the server snapshotting continuously.
 */
const snapCountByScenario = { "continuous snapshots": "1000", "no snapshots": unreachableSnapCount };
const initialWarmUpSeconds = 6;
const warmUpSeconds = 0.3;
process.env["APACHE_JVM"] ??= "-Xmx4g";

/** Creates a data directory with the configured number of znodes. */
async function createSeedDataDir(): Promise<string> {
  const dir = createBenchDir();
  const server = await startBenchServer("zabra", { dir, settings: { snapCount: unreachableSnapCount } });
  await createNodes(server.client, Number(values.nodes));
  await server.stop();
  return dir;
}

interface Candidate {
  readonly name: ServerName;
  readonly server: BenchServer;
  readonly run: LoadRun;
}

async function startCandidate(name: ServerName, seedDir: string, snapCount: string): Promise<Candidate> {
  const dir = createBenchDir();
  cpSync(seedDir, dir, { recursive: true });
  const server = await startBenchServer(name, { dir, settings: { ...longSessionSettings, snapCount } });
  const loadOptions = { connections: 1, outstanding: 1, bytes: 100, seconds: 1, root: "/one" };
  const run = await LoadRun.start({ servers: [server.address], ...loadOptions });
  await run.measure("set", initialWarmUpSeconds);
  server.signal("SIGSTOP");
  return { name, server, run };
}

const seedDir = await createSeedDataDir();
for (const [scenario, snapCount] of Object.entries(snapCountByScenario)) {
  const results = new Comparison(implementations);
  const candidates: Candidate[] = [];
  for (const name of implementations) candidates.push(await startCandidate(name, seedDir, snapCount));
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const { name, server, run } of round % 2 === 0 ? candidates : candidates.toReversed()) {
      server.signal("SIGCONT");
      await run.measure("set", warmUpSeconds);
      const { perSecond, latencies } = await run.measure("set");
      server.signal("SIGSTOP");
      results.record("sets, 1/s", name, perSecond);
      results.record("median, ms", name, latencies.getQuantileMs(0.5));
      results.record("p99, ms", name, latencies.getQuantileMs(0.99));
    }
  }
  for (const { server } of candidates) {
    await server.destroy();
  }
  results.print(scenario);
}
rmSync(seedDir, { recursive: true });
process.exit(0);
