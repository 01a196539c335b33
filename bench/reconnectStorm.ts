// Measures a reconnect storm, alternating between Zabra and ZooKeeper. Thousands of clients reconnect within
// one second, either to a standalone server or to the two remaining members after the leader of a
// three-server ensemble is killed. In a separate process, 20 other clients write every 100 ms.
//
//   npm run bench -- storm [--clients 4000] [--rounds 1] [--servers zabra,apache] [--tls] [lone three]
//
// Dropped connections are counted across all listening ports on the machine, so nothing else should be
// running. Linux only.
import { fork } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { allocatePort } from "../compat/harness/server.ts";
import { orderForRound } from "./alternatingRuns.ts";
import { Comparison } from "./comparison.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { formatCount, recordSamples } from "./samples.ts";
import {
  createBenchEnsemble,
  getCpuSeconds,
  parseServerNames,
  startBenchServer,
  tlsSettings,
  waitUntilIdle,
  type ServerName,
} from "./servers.ts";
import { StormClient, type StormTarget } from "./stormClient.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    clients: { type: "string", default: "4000" },
    rounds: { type: "string", default: "1" },
    servers: { type: "string", default: "zabra,apache" },
    tls: { type: "boolean", default: false },
    steady: { type: "string" },
  },
});
const clientCount = Number(values.clients);
const backgroundWriterCount = 20;
/** Number of clients that connect concurrently during setup, before the storm. */
const setupBatchSize = 50;
const stormTimeoutMs = 60_000;

/**
 * Runs the background writers in the child process. Replies to each IPC message with the highest latency
 * since the previous message.
 */
function runBackgroundWriters(target: StormTarget): void {
  let maxLatencyMs = 0;
  for (let i = 0; i < backgroundWriterCount; i++) {
    const client = new StormClient(target, i);
    client.onResponse = (latencyMs) => (maxLatencyMs = Math.max(maxLatencyMs, latencyMs));
    setTimeout(() => setInterval(() => client.write(), 100), (i * 100) / backgroundWriterCount);
  }
  process.on("message", () => {
    process.send?.(maxLatencyMs);
    maxLatencyMs = 0;
  });
  process.on("disconnect", () => process.exit(0));
}

/** Returns the total number of connections dropped on this machine because of listen queue overflows. */
function readListenOverflows(): number {
  const [counterNames, counterValues] = readFileSync("/proc/net/netstat", "utf8").split("\n");
  return Number(counterValues.split(" ")[counterNames.split(" ").indexOf("ListenOverflows")]);
}

interface StormResult {
  readonly durationMs: number;
  readonly cpuUs: number;
  readonly droppedConnections: number;
  readonly expiredSessions: number;
  readonly waitMs: number;
}

type Recorder = (result: StormResult) => void;

/**
 * Connects the clients gradually, then measures a reconnect storm.
 *
 * @param disconnectClients Breaks the connections. Resolves with the PIDs of the servers that are still
 * running.
 */
async function measureStorm(
  target: StormTarget,
  record: Recorder,
  disconnectClients: (clients: StormClient[]) => Promise<number[]>,
): Promise<void> {
  const writerProcess = fork(process.argv[1], ["--steady", JSON.stringify(target)]);
  const collectMaxLatencyMs = async (): Promise<number> => {
    writerProcess.send("");
    return Number((await once(writerProcess, "message"))[0]);
  };
  const clients: StormClient[] = [];
  const waitUntilConnected = (group: readonly StormClient[]): Promise<unknown> =>
    Promise.all(group.map((client) => new Promise<void>((resolve) => (client.onConnected = resolve))));
  while (clients.length < clientCount) {
    const batch = Array.from(
      { length: setupBatchSize },
      (_, i) => new StormClient(target, clients.length + i),
    );
    clients.push(...batch);
    await waitUntilConnected(batch);
  }
  await delay(2000);
  await collectMaxLatencyMs();
  const [overflowsBefore, allReconnected] = [readListenOverflows(), waitUntilConnected(clients)];
  const pids = await disconnectClients(clients);
  const getTotalCpuSeconds = (): number => pids.reduce((sum, pid) => sum + getCpuSeconds(pid), 0);
  const [startMs, cpuBefore] = [performance.now(), getTotalCpuSeconds()];
  await Promise.race([allReconnected, delay(stormTimeoutMs, null, { ref: false })]);
  record({
    durationMs: performance.now() - startMs,
    cpuUs: ((getTotalCpuSeconds() - cpuBefore) * 1e6) / clientCount,
    droppedConnections: readListenOverflows() - overflowsBefore,
    expiredSessions: clients.filter(({ expiredCount }) => expiredCount > 0).length,
    waitMs: await collectMaxLatencyMs(),
  });
  writerProcess.disconnect();
  for (const client of clients) client.close();
}

async function measureStandalone(name: ServerName, record: Recorder): Promise<void> {
  const server = await startBenchServer(name, { hasTls: values.tls });
  await waitUntilIdle([server.pid]);
  await measureStorm({ ports: [server.address.port], isTls: values.tls }, record, async (clients) => {
    for (const client of clients) client.disconnect();
    return Promise.resolve([server.pid]);
  });
  await server.destroy();
}

async function measureEnsemble(name: ServerName, record: Recorder): Promise<void> {
  // Otherwise the followers would keep their clients, and only a third of the clients would reconnect.
  await using ensemble = await createBenchEnsemble(name, { "zabra.keepConnections": false });
  const ports: number[] = [];
  for (const member of ensemble.members) {
    const port = values.tls ? await allocatePort() : member.port;
    if (values.tls) member.configure({ ...tlsSettings, secureClientPort: port });
    ports.push(port);
  }
  await ensemble.start();
  await measureStorm({ ports, isTls: values.tls }, record, async () => {
    const leader = await ensemble.waitUntilFormed();
    await leader.kill();
    return ensemble.getMembersExcept(leader).map(({ pid }) => pid);
  });
}

async function runComparison(): Promise<void> {
  reportConditionsOnExit();
  // Override the default JVM flags in compat/launch/apache, which favor startup time.
  process.env["APACHE_JVM"] ??= "-Xmx1g";
  const serverNames = parseServerNames(values.servers);
  for (const [scenario, measure] of Object.entries({ lone: measureStandalone, three: measureEnsemble })) {
    if (positionals.length > 0 && !positionals.includes(scenario)) continue;
    const results = new Comparison(serverNames);
    const title =
      `${formatCount(clientCount, "client")} reconnect${values.tls ? " over TLS" : ""} ` +
      (scenario === "lone" ? "to one server" : "after the leader is killed");
    for (let round = 0; round < Number(values.rounds); round++)
      for (const name of orderForRound(serverNames, round))
        await measure(name, (result) => {
          recordSamples({ id: scenario, title }, name, result);
          results.record("time until all clients reconnect, ms", name, result.durationMs);
          results.record("CPU time per client, ms", name, result.cpuUs / 1000);
          results.record("listen queue overflows", name, result.droppedConnections);
          results.record("sessions expired", name, result.expiredSessions);
          results.record("max latency of a connected client, ms", name, result.waitMs);
        });
    results.print(
      `${scenario}, ${clientCount} clients${values.tls ? ", TLS" : ""}`,
      Number(values.rounds) > 1,
    );
  }
  process.exit(0);
}

if (values.steady === undefined) await runComparison();
else runBackgroundWriters(JSON.parse(values.steady) as StormTarget);
