// Creates, snapshots and reloads a large tree of 100-byte znodes while other clients measure their latency.
// Alternates between Zabra and ZooKeeper.
//
//   npm run bench -- million [--nodes 100000,1000000] [--servers zabra,apache] [--launches 3]
//     [--rounds 1]
//
// Each server creates its tree once and is killed. Every round starts from a copy of that data.
//
// ZooKeeper gets a 4 GB heap, which is not enough for ten million znodes. For that size, run:
//
//   APACHE_JVM=-Xmx12g npm run bench -- million --nodes 10000000
import { execFileSync } from "node:child_process";
import { cpSync, linkSync, lstatSync, readdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { parseArgs } from "node:util";
import { isCompleteSnapshot } from "../compat/harness/snapshotFiles.ts";
import type { LoadClient } from "../src/cli/bench/loadClient.ts";
import { buildCreateRequest, buildGetRequest, buildSetRequest } from "../src/cli/bench/workloads.ts";
import { orderForRound } from "./alternatingRuns.ts";
import { Comparison } from "./comparison.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { Probe, type ProbeResult } from "./probeProcess.ts";
import { formatCount, metrics, recordSamples, type MetricName } from "./samples.ts";
import {
  createBenchDir,
  getMemoryMb,
  parseServerNames,
  startBenchServer,
  type BenchServer,
  type ServerName,
} from "./servers.ts";
import { createNodes, znodeData } from "./treeFixture.ts";

reportConditionsOnExit();

const writesPerSnapshot = 1000;
const snapshotTimeoutMs = 300_000;
const keepAliveIntervalMs = 5000;
const keepAliveRequest = buildGetRequest("/probe", znodeData);
const { values } = parseArgs({
  options: {
    nodes: { type: "string", default: "100000,1000000" },
    servers: { type: "string", default: "zabra,apache" },
    rounds: { type: "string", default: "1" },
    launches: { type: "string", default: "3" },
  },
});
const serverNames = parseServerNames(values.servers);
process.env["APACHE_JVM"] ??= "-Xmx4g";

const phaseTitles = {
  idle: "On an empty server",
  creation: "Creating the tree",
  created: "After creating the tree",
  snapshot: "Taking a snapshot",
  crash: "Launch after `kill -9`",
  launch: "Launch after a graceful shutdown",
  loaded: "After a restart",
} as const;
type Phase = keyof typeof phaseTitles;

/** Records a phase's results, or the latencies of the `client` that reads or writes during the phase. */
type Recorder = (phase: Phase, values: Partial<Record<MetricName, number>>, client?: string) => void;

/** Records the latencies of a reading client and a writing client while `action` runs. */
async function measureLatencyDuring(
  record: Recorder,
  phase: Phase,
  port: number,
  action: () => Promise<void>,
): Promise<void> {
  process.stderr.write(`${phase} ...\n`);
  const probes = [await Probe.start(port, "/probe", "get"), await Probe.start(port, "/probe", "set")];
  await action();
  const results: ProbeResult[] = [];
  for (const probe of probes) results.push(await probe.collect());
  for (const probe of probes) probe.stop();
  for (const [index, { p99Ms, maxMs }] of results.entries())
    record(phase, { p99Ms, maxMs }, ["reader", "writer"][index]);
}

/** Lists the complete snapshots. */
function listSnapshots(dir: string): string[] {
  const path = join(dir, "data", "version-2");
  return readdirSync(path).filter(
    (name) => /^snapshot\.[0-9a-f]+$/.test(name) && isCompleteSnapshot(join(path, name)),
  );
}

/** Waits until a snapshot appears that is not in `knownSnapshots`. */
async function waitForNewSnapshot(
  dir: string,
  knownSnapshots: readonly string[],
  client: LoadClient,
): Promise<void> {
  const startMs = performance.now();
  let lastRequestMs = startMs;
  while (listSnapshots(dir).every((snapshot) => knownSnapshots.includes(snapshot))) {
    const nowMs = performance.now();
    if (nowMs - startMs > snapshotTimeoutMs) throw new Error("no snapshot was written within five minutes");
    // Keep the session alive. A snapshot of ten million znodes takes longer than the session timeout.
    if (nowMs - lastRequestMs > keepAliveIntervalMs) {
      await client.request(keepAliveRequest);
      lastRequestMs = nowMs;
    }
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

function readMemory({ pid }: BenchServer): { memoryMb: number; peakMemoryMb: number } {
  return { memoryMb: getMemoryMb(pid, "VmRSS"), peakMemoryMb: getMemoryMb(pid, "VmHWM") };
}

async function measureCreation(record: Recorder, server: BenchServer, nodeCount: number): Promise<void> {
  await server.client.request(buildCreateRequest("/probe", znodeData));
  await measureLatencyDuring(
    record,
    "idle",
    server.port,
    () => new Promise((resolve) => setTimeout(resolve, 1000)),
  );
  await measureLatencyDuring(record, "creation", server.port, async () => {
    const startMs = performance.now();
    await createNodes(server.client, nodeCount);
    record("creation", { throughput: nodeCount / ((performance.now() - startMs) / 1000) });
  });
  record("created", readMemory(server));
}

async function measureSnapshot(record: Recorder, { port, client }: BenchServer, dir: string): Promise<void> {
  await measureLatencyDuring(record, "snapshot", port, async () => {
    const knownSnapshots = listSnapshots(dir);
    const startMs = performance.now();
    const request = buildSetRequest("/probe", znodeData);
    await client.run({ getRequest: () => request, outstanding: 10, count: writesPerSnapshot });
    await waitForNewSnapshot(dir, knownSnapshots, client);
    // The time includes the writes that trigger the snapshot.
    record("snapshot", { durationMs: performance.now() - startMs });
  });
}

async function createTree(record: Recorder, name: ServerName, nodeCount: number, dir: string): Promise<void> {
  // Limit the number of snapshots, which would otherwise fill the disk at ten million znodes.
  const snapCount = String(Math.max(100_000, nodeCount / 10));
  const initialServer = await startBenchServer(name, { dir, settings: { snapCount } });
  await measureCreation(record, initialServer, nodeCount);
  await initialServer.kill();
}

/** Links the snapshots, which no server modifies, and omits the socket that locks the directory. */
function copyData(sourceDir: string, targetDir: string): void {
  const filter = (source: string, target: string): boolean => {
    if (!basename(source).startsWith("snapshot.")) return !lstatSync(source).isSocket();
    linkSync(source, target);
    return false;
  };
  cpSync(join(sourceDir, "data"), join(targetDir, "data"), { recursive: true, filter });
  execFileSync("sync");
}

async function measureRound(record: Recorder, name: ServerName, dir: string): Promise<void> {
  const snapshotsBefore = listSnapshots(dir);

  // Use a low snapCount, so that a few writes can trigger a snapshot once the probes are running.
  const restartedServer = await startBenchServer(name, {
    dir,
    settings: { snapCount: String(writesPerSnapshot) },
  });
  record("crash", { durationMs: restartedServer.launchMs });
  await waitForNewSnapshot(dir, snapshotsBefore, restartedServer.client);
  await measureSnapshot(record, restartedServer, dir);
  await restartedServer.stop();

  for (let launchIndex = 0; launchIndex < Number(values.launches); launchIndex++) {
    const server = await startBenchServer(name, { dir });
    record("launch", { durationMs: server.launchMs });
    record("loaded", readMemory(server));
    await server.stop();
  }
}

for (const nodeCount of values.nodes.split(",").map(Number)) {
  const results = new Comparison(serverNames);
  const candidates = serverNames.map((name) => {
    const record: Recorder = (phase, measured, client) => {
      const size = phase === "idle" ? "" : `, ${formatCount(nodeCount, "znode")}`;
      const suffix = client === undefined ? "" : `: another ${client}`;
      const title = `${phaseTitles[phase]}${size}${suffix}`;
      recordSamples({ id: client === undefined ? phase : `${phase}-${client}`, title }, name, measured);
      for (const [metric, value] of Object.entries(measured) as [MetricName, number][])
        results.record(`${phaseTitles[phase]}${suffix}: ${metrics[metric].title}`, name, value);
    };
    return { name, record, treeDir: createBenchDir() };
  });
  try {
    for (const { name, record, treeDir } of candidates) await createTree(record, name, nodeCount, treeDir);
    for (let round = 0; round < Number(values.rounds); round++)
      for (const { name, record, treeDir } of orderForRound(candidates, round)) {
        const dir = createBenchDir();
        copyData(treeDir, dir);
        await measureRound(record, name, dir).finally(() => rmSync(dir, { recursive: true }));
      }
  } finally {
    for (const { treeDir } of candidates) rmSync(treeDir, { recursive: true });
  }
  results.print(`${nodeCount} znodes`);
}
process.exit(0);
