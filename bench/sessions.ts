// Benchmarks connection churn, watch fan-out, and the memory usage of idle sessions and large trees.
// Alternates between Zabra, ZooKeeper and `floor` (the minimal server in baselineServer.ts).
//
//   npm run bench -- sessions [--rounds 3] [--servers zabra,apache,floor] [--nodes 200000] [--idle 5000]
//     [--settle 40] [--tls] [churn watchers idle nodes]
import { parseArgs } from "node:util";
import { LatencyHistogram, LoadClient } from "../src/cli/bench/loadClient.ts";
import { buildCreateRequest, buildSetRequest } from "../src/cli/bench/workloads.ts";
import { orderForRound } from "./alternatingRuns.ts";
import { Comparison } from "./comparison.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { formatCount, recordSamples, type MetricName, type WorkloadLabel } from "./samples.ts";
import {
  getMemoryMb,
  longSessionSettings,
  parseServerNames,
  startBenchServer,
  type BenchServer,
} from "./servers.ts";
import { createNodes, createWatchRequest, znodeData } from "./treeFixture.ts";

reportConditionsOnExit();

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: "string", default: "3" },
    servers: { type: "string", default: "zabra,apache,floor" },
    nodes: { type: "string", default: "200000" },
    idle: { type: "string", default: "5000" },
    settle: { type: "string", default: "40" },
    tls: { type: "boolean", default: false },
  },
});
const serverNames = parseServerNames(values.servers).filter((name) => name !== "floor" || !values.tls);
const nodeCount = Number(values.nodes);
const watcherCount = 1000;
const watchersPerSession = 10;
/**
 * Number of watchers sampled for notification latency. Sampling all 1,000 would skew the result, because
 * reading the sockets takes about as long as the server takes to write to them.
 */
const sampledWatcherCount = 50;
const changeCount = 20;
const idleSessionCount = Number(values.idle);
/** Idle time before measuring memory again. V8 delays garbage collection after the load ends. */
const idleDurationMs = Number(values.settle) * 1000;
const churnConcurrency = 16;
const churnDurationMs = 4000;

type Recorder = (title: string, value: number) => void;

interface Recorders {
  readonly record: Recorder;
  readonly maxRecord: Recorder;
  readonly save: (label: WorkloadLabel, values: Partial<Record<MetricName, number>>) => void;
}

function recordLatencies(
  { record, maxRecord, save }: Recorders,
  label: WorkloadLabel,
  latencies: LatencyHistogram,
): void {
  const [p50Ms, p99Ms] = [latencies.getQuantileMs(0.5), latencies.getQuantileMs(0.99)];
  record(`${label.title}, median, ms`, p50Ms);
  record(`${label.title}, p99, ms`, p99Ms);
  maxRecord(`${label.title}, max, ms`, latencies.maxMs);
  save(label, { p50Ms, p99Ms, maxMs: latencies.maxMs });
}

function recordMemory({ record, save }: Recorders, id: string, title: string, pid: number): void {
  const memoryMb = getMemoryMb(pid, "VmRSS");
  record(`${title}, MB`, memoryMb);
  save({ id, title: `${title}${values.tls ? ", over TLS" : ""}` }, { memoryMb });
}

/** Measures throughput and latency while concurrent clients repeatedly open and close sessions. */
async function measureChurn({ address }: BenchServer, recorders: Recorders): Promise<void> {
  const runClient = async (deadlineMs: number, latencies: LatencyHistogram): Promise<void> => {
    for (let startMs = performance.now(); startMs < deadlineMs; startMs = performance.now()) {
      const client = await LoadClient.open(address).catch(() => null);
      await client?.close();
      const nowMs = performance.now();
      if (client === null) process.stderr.write("failed to establish a session\n");
      else if (nowMs < deadlineMs) latencies.record(nowMs - startMs);
    }
  };
  const runClients = async (durationMs: number): Promise<LatencyHistogram> => {
    const latencies = new LatencyHistogram();
    const deadlineMs = performance.now() + durationMs;
    await Promise.all(Array.from({ length: churnConcurrency }, () => runClient(deadlineMs, latencies)));
    return latencies;
  };
  await runClients(churnDurationMs / 2);
  const latencies = await runClients(churnDurationMs);
  recorders.record(
    `sessions opened and closed per second, concurrency ${churnConcurrency}`,
    latencies.count / (churnDurationMs / 1000),
  );
  const label = { id: "churn", title: "Opening and closing a session" };
  recorders.save(label, { throughput: latencies.count / (churnDurationMs / 1000) });
  recordLatencies(recorders, label, latencies);
}

/** Repeatedly measures the time from one change to the last of 1,000 notifications. */
async function measureWatchFanOut({ address, client }: BenchServer, recorders: Recorders): Promise<void> {
  const paths = Array.from({ length: watchersPerSession }, (_, index) => `/watched${index}`);
  for (const path of paths) await client.request(buildCreateRequest(path, znodeData));
  const sessions = await Promise.all(Array.from({ length: watcherCount }, () => LoadClient.open(address)));
  const watchRequest = createWatchRequest(paths[0]);
  // Sample evenly, and always include the last session to be notified.
  const sampledSessions = sessions.filter(
    (_, index) => (index + 1) % (watcherCount / sampledWatcherCount) === 0,
  );
  const otherSessions = sessions.filter((session) => !sampledSessions.includes(session));
  const latencies = new LatencyHistogram();
  // The first half of the iterations is a warm-up.
  for (let iteration = -changeCount; iteration < changeCount; iteration++) {
    await Promise.all(sessions.map((session) => session.request(watchRequest)));
    for (const session of otherSessions) session.pause();
    const startMs = performance.now();
    const allNotified = new Promise<void>((resolve) => {
      let remaining = sampledSessions.length;
      for (const session of sampledSessions)
        session.onEvent = (): void => {
          if (--remaining === 0) resolve();
        };
    });
    await client.request(buildSetRequest(paths[0], znodeData));
    await allNotified;
    if (iteration >= 0) latencies.record(performance.now() - startMs);
    for (const session of otherSessions) session.resume();
  }
  for (const session of sessions) session.destroy();
  const title = `Notifying ${formatCount(watcherCount, "watcher")} of one change`;
  recordLatencies(recorders, { id: "watchers", title }, latencies);
}

/** Measures memory usage with many idle sessions. */
async function measureIdleSessions({ address, pid }: BenchServer, recorders: Recorders): Promise<void> {
  const sessions: LoadClient[] = [];
  while (sessions.length < idleSessionCount) {
    const batch = Array.from({ length: 100 }, () => LoadClient.open(address));
    sessions.push(...(await Promise.all(batch)));
  }
  const title = formatCount(idleSessionCount, "session");
  recordMemory(recorders, "opened", `${title}, just opened`, pid);
  await new Promise((resolve) => setTimeout(resolve, idleDurationMs));
  recordMemory(recorders, "idle", `${title}, idle for ${values.settle} s`, pid);
  for (const session of sessions) session.destroy();
}

/** Measures memory usage with many 100-byte znodes. */
async function measureTreeMemory({ client, pid }: BenchServer, recorders: Recorders): Promise<void> {
  await createNodes(client, nodeCount);
  recordMemory(recorders, "nodes", `${formatCount(nodeCount, "znode")} of 100 B`, pid);
}

type Scenario = (server: BenchServer, recorders: Recorders) => Promise<void>;
const scenarios: Readonly<Record<string, Scenario>> = {
  churn: measureChurn,
  watchers: measureWatchFanOut,
  idle: measureIdleSessions,
  nodes: measureTreeMemory,
};
const selectedScenarios = Object.entries(scenarios)
  .filter(([key]) => positionals.length === 0 || positionals.includes(key))
  .map(([, scenario]) => scenario);
const results = new Comparison(serverNames);

for (let round = 0; round < Number(values.rounds); round++) {
  for (const name of orderForRound(serverNames, round)) {
    for (const measure of selectedScenarios) {
      // The `floor` baseline does not store znodes.
      if (name === "floor" && measure === measureTreeMemory) continue;
      const server = await startBenchServer(name, {
        settings: measure === measureIdleSessions ? longSessionSettings : {},
        hasTls: values.tls,
      });
      await measure(server, {
        record: (title, value) => results.record(title, name, value),
        maxRecord: (title, value) => results.maxRecord(title, name, value),
        save: (label, measured) => recordSamples(label, name, measured),
      });
      await server.destroy();
    }
    process.stderr.write(`round ${round + 1}: ${name} done\n`);
  }
}

results.print("");
process.exit(0);
