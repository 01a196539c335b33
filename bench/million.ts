// Creates, snapshots and reloads a large tree of 100-byte znodes while other clients measure their latency.
// Alternates between Zabra and ZooKeeper.
//
//   npm run bench:million -- [--nodes 100000,1000000] [--servers zabra,apache] [--launches 3]
//
// ZooKeeper gets a 4 GB heap, which is not enough for ten million znodes. For that size, run:
//
//   APACHE_JVM=-Xmx12g npm run bench:million -- --nodes 10000000
import { parseArgs } from "node:util";
import type { LoadClient } from "../src/cli/bench/benchClient.ts";
import { createRequest, getRequest, setRequest } from "../src/cli/bench/benchWorks.ts";
import { Comparison } from "./comparison.ts";
import { data, makeNodes } from "./manyNodes.ts";
import { Probe, type ProbeResult } from "./probeProcess.ts";
import { Folder, memoryMbOf, serverNames, ServerProcess, type ServerName } from "./serverProcess.ts";
import { tellConditions } from "./conditions.ts";

tellConditions();

const writesPerSnapshot = 1000;
const snapshotMsMax = 300_000;
const silenceMsMax = 5000;
const readProbe = getRequest("/probe", data);
const { values } = parseArgs({
  options: {
    nodes: { type: "string", default: "100000,1000000" },
    servers: { type: "string", default: "zabra,apache" },
    launches: { type: "string", default: "3" },
  },
});
const names = serverNames(values.servers);
process.env["APACHE_JVM"] ??= "-Xmx4g";

type Note = (what: string, value: number) => void;

/** Records the latencies of a reader and a writer while `work` runs. */
async function measured(note: Note, what: string, port: number, work: () => Promise<void>): Promise<void> {
  process.stderr.write(`${what} ...\n`);
  const probes = [await Probe.start(port, "/probe", "get"), await Probe.start(port, "/probe", "set")];
  await work();
  const results: ProbeResult[] = [];
  for (const probe of probes) results.push(await probe.take());
  for (const probe of probes) probe.stop();
  ["reader", "writer"].forEach((who, index) => {
    note(`${what}: longest wait of a ${who}, ms`, results[index].maxMs);
    note(`${what}: p99 of a ${who}, ms`, results[index].p99Ms);
  });
}

/** Waits until a snapshot appears that is not in `known`. */
async function newSnapshot(at: Folder, known: readonly string[], client: LoadClient): Promise<void> {
  const startMs = performance.now();
  let askedMs = startMs;
  while (at.snapshots.every((snapshot) => known.includes(snapshot))) {
    const nowMs = performance.now();
    if (nowMs - startMs > snapshotMsMax) throw new Error("no snapshot was written within five minutes");
    // Keep the session alive. A snapshot of ten million znodes takes longer than the session timeout.
    if (nowMs - askedMs > silenceMsMax) {
      await client.ask(readProbe);
      askedMs = nowMs;
    }
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

async function making(note: Note, server: ServerProcess, nodes: number): Promise<void> {
  await server.client.ask(createRequest("/probe", data));
  await measured(note, "idle", server.port, () => new Promise((resolve) => setTimeout(resolve, 1000)));
  await measured(note, "while they are made", server.port, async () => {
    const startMs = performance.now();
    await makeNodes(server.client, nodes);
    note("creates, 1/s", nodes / ((performance.now() - startMs) / 1000));
  });
  note("made: memory, MB", memoryMbOf(server.pid, "VmRSS"));
  note("made: most memory, MB", memoryMbOf(server.pid, "VmHWM"));
}

async function snapshotting(note: Note, { port, client }: ServerProcess, folder: Folder): Promise<void> {
  await measured(note, "while a snapshot is written", port, async () => {
    const known = folder.snapshots;
    const startMs = performance.now();
    const request = setRequest("/probe", data);
    await client.run({ request: () => request, outstanding: 10, count: writesPerSnapshot });
    await newSnapshot(folder, known, client);
    note("a snapshot and the writes that lead to it, ms", performance.now() - startMs);
  });
}

async function measure(note: Note, name: ServerName, nodes: number, folder: Folder): Promise<void> {
  // Limit the number of snapshots, which would otherwise fill the disk at ten million znodes.
  const snapCount = String(Math.max(100_000, nodes / 10));
  const first = await ServerProcess.start(name, folder, { snapCount });
  await making(note, first, nodes);
  await first.stop("SIGKILL");
  const before = folder.snapshots;

  // Use a low snapCount, so that a few writes can trigger a snapshot once the probes are running.
  const second = await ServerProcess.start(name, folder, { snapCount: String(writesPerSnapshot) });
  note("launch to first session behind a kill, ms", second.launchMs);
  await newSnapshot(folder, before, second.client);
  await snapshotting(note, second, folder);
  await second.stop();

  for (let launch = 0; launch < Number(values.launches); launch++) {
    const server = await ServerProcess.start(name, folder);
    note("launch to first session behind a clean stop, ms", server.launchMs);
    note("loaded: memory, MB", memoryMbOf(server.pid, "VmRSS"));
    note("loaded: most memory, MB", memoryMbOf(server.pid, "VmHWM"));
    await server.stop();
  }
}

for (const nodes of values.nodes.split(",").map(Number)) {
  const results = new Comparison(names);
  for (const name of names) {
    const folder = new Folder();
    try {
      await measure((what, value) => results.note(what, name, value), name, nodes, folder);
    } finally {
      folder.remove();
    }
  }
  results.print(`${nodes} znodes`);
}
process.exit(0);
