// Benchmarks sessions and memory, alternating between Zabra, ZooKeeper and the `floor` baseline. Covers
// connection churn, notifying many watchers of one change, idle sessions and large trees.
//
//   npm run bench:sessions -- [--rounds 3] [--servers zabra,apache,floor] [--nodes 200000] [--idle 5000]
//     [--tls] [churn watchers idle nodes]
import { parseArgs } from "node:util";
import { Durations } from "../src/cli/bench/durations.ts";
import { LoadClient } from "../src/cli/bench/benchClient.ts";
import { createRequest, setRequest } from "../src/cli/bench/benchWorks.ts";
import { Comparison } from "./comparison.ts";
import { data, makeNodes, watchRequest } from "./manyNodes.ts";
import { Folder, memoryMbOf, patient, serverNames, ServerProcess } from "./serverProcess.ts";
import { tellConditions } from "./conditions.ts";

tellConditions();

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: "string", default: "3" },
    servers: { type: "string", default: "zabra,apache,floor" },
    nodes: { type: "string", default: "200000" },
    idle: { type: "string", default: "5000" },
    tls: { type: "boolean", default: false },
  },
});
const names = serverNames(values.servers).filter((name) => name !== "floor" || !values.tls);
const nodes = Number(values.nodes);
const watchers = 1000;
const watchersPerSession = 10;
/**
 * Number of watchers that read their event during the measurement. Reading all 1,000 sockets would take this
 * program as long as the server takes to write to them.
 */
const listeners = 50;
const changes = 20;
const idleSessions = Number(values.idle);
/** Wait this long because V8 collects garbage only some time after the load ends. */
const idleMs = 40_000;
const churners = 16;
const churnMs = 4000;

type Note = (title: string, value: number) => void;

interface Notes {
  readonly note: Note;
  readonly longest: Note;
}

function noteTimes({ note, longest }: Notes, what: string, latencies: Durations): void {
  note(`${what}, median, ms`, latencies.quantileMs(0.5));
  note(`${what}, p99, ms`, latencies.quantileMs(0.99));
  longest(`${what}, longest, ms`, latencies.maxMs);
}

/** Measures concurrent clients that repeatedly open and close sessions. */
async function churn({ address }: ServerProcess, notes: Notes): Promise<void> {
  const one = async (untilMs: number, latencies: Durations): Promise<void> => {
    for (let startMs = performance.now(); startMs < untilMs; startMs = performance.now()) {
      const client = await LoadClient.open(address).catch(() => null);
      await client?.close();
      const nowMs = performance.now();
      if (client === null) process.stderr.write("a session that never came\n");
      else if (nowMs < untilMs) latencies.add(nowMs - startMs);
    }
  };
  const all = async (ms: number): Promise<Durations> => {
    const latencies = new Durations();
    const untilMs = performance.now() + ms;
    await Promise.all(Array.from({ length: churners }, () => one(untilMs, latencies)));
    return latencies;
  };
  await all(churnMs / 2);
  const latencies = await all(churnMs);
  notes.note(`sessions opened and closed a second, ${churners} at once`, latencies.count / (churnMs / 1000));
  noteTimes(notes, "one of them", latencies);
}

/** Repeatedly measures the time from one change to the last of 1,000 notifications. */
async function oneChange({ address, client }: ServerProcess, notes: Notes): Promise<void> {
  const paths = Array.from({ length: watchersPerSession }, (_, index) => `/watched${index}`);
  for (const path of paths) await client.ask(createRequest(path, data));
  const sessions = await Promise.all(Array.from({ length: watchers }, () => LoadClient.open(address)));
  const watch = watchRequest(paths[0]);
  // The sample includes the last session.
  const ears = sessions.filter((_, index) => (index + 1) % (watchers / listeners) === 0);
  const others = sessions.filter((session) => !ears.includes(session));
  const latencies = new Durations();
  // The first half of the iterations is a warm-up.
  for (let change = -changes; change < changes; change++) {
    await Promise.all(sessions.map((session) => session.ask(watch)));
    for (const session of others) session.lookAway();
    const startMs = performance.now();
    const last = new Promise<void>((resolve) => {
      let left = ears.length;
      for (const session of ears)
        session.onEvent = (): void => {
          if (--left === 0) resolve();
        };
    });
    await client.ask(setRequest(paths[0], data));
    await last;
    if (change >= 0) latencies.add(performance.now() - startMs);
    for (const session of others) session.listen();
  }
  for (const session of sessions) session.drop();
  noteTimes(notes, `one change to the last of ${watchers} watchers`, latencies);
}

/** Measures memory usage with many idle sessions. */
async function idle({ address, pid }: ServerProcess, { note }: Notes): Promise<void> {
  const sessions: LoadClient[] = [];
  while (sessions.length < idleSessions) {
    const more = Array.from({ length: 100 }, () => LoadClient.open(address));
    sessions.push(...(await Promise.all(more)));
  }
  note(`${idleSessions} idle sessions, just opened, MB`, memoryMbOf(pid, "VmRSS"));
  await new Promise((resolve) => setTimeout(resolve, idleMs));
  note(`the same after ${idleMs / 1000} s, MB`, memoryMbOf(pid, "VmRSS"));
  for (const session of sessions) session.drop();
}

/** Measures memory usage with many 100-byte znodes. */
async function manyNodes({ client, pid }: ServerProcess, { note }: Notes): Promise<void> {
  await makeNodes(client, nodes);
  note(`${nodes} znodes of 100 B, MB`, memoryMbOf(pid, "VmRSS"));
}

type Part = (server: ServerProcess, notes: Notes) => Promise<void>;
const parts: Readonly<Record<string, Part>> = { churn, watchers: oneChange, idle, nodes: manyNodes };
const chosen = Object.entries(parts)
  .filter(([key]) => positionals.length === 0 || positionals.includes(key))
  .map(([, part]) => part);
const results = new Comparison(names);

for (let round = 0; round < Number(values.rounds); round++) {
  for (const name of names) {
    for (const measure of chosen) {
      // The `floor` baseline does not store znodes.
      if (name === "floor" && measure === manyNodes) continue;
      const folder = new Folder();
      const server = await ServerProcess.start(name, folder, measure === idle ? patient : {}, [], values.tls);
      await measure(server, {
        note: (title, value) => results.note(title, name, value),
        longest: (title, value) => results.noteLongest(title, name, value),
      });
      await server.stop("SIGKILL");
      folder.remove();
    }
    process.stderr.write(`round ${round + 1}: ${name} done\n`);
  }
}

results.print("");
process.exit(0);
