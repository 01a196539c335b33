// Measures a reconnect storm, alternating between Zabra and ZooKeeper. Thousands of clients reconnect within
// one second, either to a standalone server or to the two remaining members after the leader of a
// three-server ensemble is killed. In a separate process, 20 other clients write every 100 ms.
//
//   npm run bench:storm -- [--clients 4000] [--rounds 1] [--servers zabra,apache] [--tls] [lone three]
//
// Dropped connections are counted across all listening ports on the machine, so nothing else should be
// running. Linux only.
import { fork } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { freePort } from "../test/support/freePorts.ts";
import { Comparison } from "./comparison.ts";
import { tellConditions } from "./conditions.ts";
import {
  cpuSecondsOf,
  Folder,
  serverNames,
  ServerProcess,
  tlsKeys,
  untilIdle,
  type ServerName,
} from "./serverProcess.ts";
import { StormClient, type StormPlace } from "./stormClient.ts";
import { leaderOf, withThreeServers } from "./threeServers.ts";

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
const count = Number(values.clients);
const steadyCount = 20;
/** Number of clients that connect concurrently during setup, before the storm. */
const calmCount = 50;
const stormMsMax = 60_000;

/**
 * Runs the steady writers in the child process. Replies to each IPC message with the highest latency since
 * the previous message.
 */
function runSteady(place: StormPlace): void {
  let longestMs = 0;
  for (let i = 0; i < steadyCount; i++) {
    const client = new StormClient(place, i);
    client.onAnswer = (ms) => (longestMs = Math.max(longestMs, ms));
    setTimeout(() => setInterval(() => client.write(), 100), (i * 100) / steadyCount);
  }
  process.on("message", () => {
    process.send?.(longestMs);
    longestMs = 0;
  });
  process.on("disconnect", () => process.exit(0));
}

/** Returns the total number of connections dropped on this machine because of listen queue overflows. */
function dropCount(): number {
  const [names, numbers] = readFileSync("/proc/net/netstat", "utf8").split("\n");
  return Number(numbers.split(" ")[names.split(" ").indexOf("ListenOverflows")]);
}

type Note = (title: string, value: number) => void;

/**
 * Connects the clients gradually, then measures a reconnect storm.
 *
 * @param begin Breaks the connections. Resolves with the PIDs of the servers that are still running.
 */
async function storm(
  place: StormPlace,
  note: Note,
  begin: (all: StormClient[]) => Promise<number[]>,
): Promise<void> {
  const steady = fork(process.argv[1], ["--steady", JSON.stringify(place)]);
  const longestWaitMs = async (): Promise<number> => {
    steady.send("");
    return Number((await once(steady, "message"))[0]);
  };
  const clients: StormClient[] = [];
  const allIn = (some: readonly StormClient[]): Promise<unknown> =>
    Promise.all(some.map((client) => new Promise<void>((resolve) => (client.onIn = resolve))));
  while (clients.length < count) {
    const more = Array.from({ length: calmCount }, (_, i) => new StormClient(place, clients.length + i));
    clients.push(...more);
    await allIn(more);
  }
  await delay(2000);
  await longestWaitMs();
  const [dropsBefore, back] = [dropCount(), allIn(clients)];
  const pids = await begin(clients);
  const cpuSeconds = (): number => pids.reduce((sum, pid) => sum + cpuSecondsOf(pid), 0);
  const [startMs, cpuBefore] = [performance.now(), cpuSeconds()];
  await Promise.race([back, delay(stormMsMax, null, { ref: false })]);
  note("until all are in, ms", performance.now() - startMs);
  note("processor time for each, ms", ((cpuSeconds() - cpuBefore) * 1000) / count);
  note("connections dropped by the queue", dropCount() - dropsBefore);
  note("sessions expired", clients.filter(({ expiredCount }) => expiredCount > 0).length);
  note("longest wait of a connected client, ms", await longestWaitMs());
  steady.disconnect();
  for (const client of clients) client.end();
}

async function lone(name: ServerName, note: Note): Promise<void> {
  const folder = new Folder();
  const server = await ServerProcess.start(name, folder, {}, [], values.tls);
  await untilIdle([server.pid]);
  await storm({ ports: [server.address.port], isTls: values.tls }, note, async (clients) => {
    for (const client of clients) client.drop();
    return Promise.resolve([server.pid]);
  });
  await server.stop("SIGKILL");
  folder.remove();
}

async function three(name: ServerName, note: Note): Promise<void> {
  const securePorts = [await freePort(), await freePort(), await freePort()];
  const keysOf = (sid: number): Record<string, string> => ({
    maxClientCnxns: "0",
    ...(values.tls ? { ...tlsKeys, secureClientPort: String(securePorts[sid - 1]) } : {}),
  });
  await withThreeServers(name, keysOf, async (places) => {
    await Promise.all(places.map((place) => place.launch()));
    await leaderOf(places);
    const ports = values.tls ? securePorts : places.map(({ port }) => port);
    await storm({ ports, isTls: values.tls }, note, async () => {
      const leader = await leaderOf(places);
      await leader.server?.kill();
      return places.filter((place) => place !== leader).map(({ server }) => server?.pid ?? 0);
    });
  });
}

async function compare(): Promise<void> {
  tellConditions();
  // Override the launcher's default JVM flags, which favor startup time.
  process.env["APACHE_JVM"] ??= "-Xmx1g";
  const names = serverNames(values.servers);
  for (const [part, measure] of Object.entries({ lone, three })) {
    if (positionals.length > 0 && !positionals.includes(part)) continue;
    const results = new Comparison(names);
    for (let round = 0; round < Number(values.rounds); round++)
      for (const name of names) await measure(name, (title, value) => results.note(title, name, value));
    results.print(`${part}, ${count} clients${values.tls ? ", TLS" : ""}`, Number(values.rounds) > 1);
  }
  process.exit(0);
}

if (values.steady === undefined) await compare();
else runSteady(JSON.parse(values.steady) as StormPlace);
