// Compares three-server Zabra and ZooKeeper ensembles, run alternately. Measures how long writes are
// unavailable while members start, stop or hang, and how long a member that is many transactions behind takes
// to catch up.
//
//   npm run bench:ensemble -- [--rounds 3] [--behind 50000,1000000] [--servers zabra,apache]
//     [kill term pause follower rolling behind]
//
// With --cut, only a partitioned leader is measured. Each server then runs in its own network namespace, and
// packets are dropped silently.
import { parseArgs } from "node:util";
import type { Place } from "../compat/ensemble/members.ts";
import { enterNamespace, Machines } from "../compat/ensemble/namespaces.ts";
import { LoadClient, type LoadRequest } from "../src/cli/bench/benchClient.ts";
import { createRequest } from "../src/cli/bench/benchWorks.ts";
import { createBody, RawClient } from "../test/support/rawClient.ts";
import { Comparison } from "./comparison.ts";
import { data } from "./manyNodes.ts";
import { soonest } from "./soonest.ts";
import { tellConditions } from "./conditions.ts";
import { leaderOf, withThreeServers } from "./threeServers.ts";

tellConditions();

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: "string", default: "3" },
    behind: { type: "string", default: "50000" },
    servers: { type: "string", default: "zabra,apache" },
    cut: { type: "boolean", default: false },
  },
});
if (values.cut) enterNamespace();
const machines = values.cut ? new Machines([1, 2, 3]) : null;
const names = values.servers.split(",");
const createType = 1;
const attemptMs = 1000;
let made = 0;

/** Attempts one write in a new session. Rejects if the server is not serving. */
async function write(port: number): Promise<void> {
  const client = await RawClient.open(port);
  const late = setTimeout(() => client.close(), attemptMs);
  try {
    if (!(await client.connect(10_000))) throw new Error("no session");
    const { err } = await client.ask(1, createType, createBody(`/n${made++}`));
    if (err !== 0) throw new Error(`a write was refused with ${err}`);
  } finally {
    clearTimeout(late);
    client.close();
  }
}

/** Waits until one of the servers acknowledges a write, and returns the time since `startMs`, in ms. */
async function untilWritten(places: readonly Place[], startMs = performance.now()): Promise<number> {
  await soonest(
    places.map(
      ({ port }) =>
        () =>
          write(port),
    ),
  );
  return performance.now() - startMs;
}

/**
 * Returns the longest interval, in ms, in which none of the servers acknowledged a write while `work` was
 * running.
 */
async function longestGap(places: readonly Place[], work: () => Promise<unknown>): Promise<number> {
  let isOver = false;
  const over = work().finally(() => (isOver = true));
  let longestMs = 0;
  do longestMs = Math.max(longestMs, await untilWritten(places));
  while (!isOver);
  await over;
  return longestMs;
}

/** Returns all members, with the leader last. */
async function leaderLast(places: readonly Place[]): Promise<Place[]> {
  const leader = await leaderOf(places);
  return [...places.filter((place) => place !== leader), leader];
}

/**
 * Takes the leader down with `lose`, and restarts it once the other members have elected a new leader.
 * Returns the longest write outage.
 */
async function withoutLeader(places: readonly Place[], lose: (leader: Place) => void): Promise<number> {
  const [one, other, leader] = await leaderLast(places);
  const gapMs = await longestGap([one, other], () => {
    lose(leader);
    return leaderOf([one, other]);
  });
  await leader.server?.kill();
  machines?.heal();
  await leader.launch();
  return gapMs;
}

const signal =
  (name: NodeJS.Signals) =>
  ({ server }: Place): void => {
    if (server !== null) process.kill(server.pid, name);
  };

async function withoutFollower(places: readonly Place[]): Promise<number> {
  const [follower, ...others] = await leaderLast(places);
  const startMs = performance.now();
  await follower.server?.kill();
  const ms = await untilWritten(others, startMs);
  await follower.launch();
  return ms;
}

async function rollingRestart(places: readonly Place[]): Promise<number> {
  const inTurn = await leaderLast(places);
  return longestGap(places, async () => {
    for (const place of inTurn) {
      await place.server?.stop();
      await place.launch();
      await leaderOf(places);
    }
  });
}

/** Measures the time from launching a follower that has missed `count` writes until it is serving. */
async function catchUp(places: readonly Place[], count: number): Promise<number> {
  const [follower, , leader] = await leaderLast(places);
  await follower.server?.kill();
  const client = await LoadClient.open({ host: "127.0.0.1", port: leader.port });
  const path = `/missed${made++}`;
  await client.ask(createRequest(path, data));
  const request = (index: number): LoadRequest => createRequest(`${path}/n${index}`, data);
  await client.run({ request, outstanding: 256, count });
  client.drop();
  const startMs = performance.now();
  await follower.launch();
  return untilWritten([follower], startMs);
}

type Part = readonly [word: string, title: string, measure: (places: readonly Place[]) => Promise<number>];
const parts: readonly Part[] = [
  ["kill", "kill -9 of the leader", (places) => withoutLeader(places, signal("SIGKILL"))],
  ["term", "SIGTERM of the leader", (places) => withoutLeader(places, signal("SIGTERM"))],
  ["pause", "SIGSTOP of the leader", (places) => withoutLeader(places, signal("SIGSTOP"))],
  ["follower", "kill -9 of a follower, to a write through another", withoutFollower],
  ["rolling", "rolling restart, longest gap", rollingRestart],
  ...values.behind.split(",").map((count): Part => {
    const title = `launch of a follower ${count} transactions behind, to serving`;
    return ["behind", title, (places) => catchUp(places, Number(count))];
  }),
];
const cut: Part = [
  "cut",
  "the leader is cut off",
  (places) => withoutLeader(places, ({ sid }) => machines?.isolate([sid])),
];
const chosen = values.cut
  ? [cut]
  : parts.filter(([word]) => positionals.length === 0 || positionals.includes(word));
const results = new Comparison(names);

for (let round = 0; round < Number(values.rounds); round++) {
  for (const name of names) {
    await withThreeServers(
      name,
      {},
      async (places) => {
        const startMs = performance.now();
        await Promise.all(places.map((place) => place.launch()));
        results.note("cold start", name, await untilWritten(places, startMs));
        for (const [, title, measure] of chosen) results.note(title, name, await measure(places));
      },
      machines,
    );
    process.stderr.write(`round ${round + 1}: ${name} done\n`);
  }
}
results.print("to the next acknowledged write, ms", true);
process.exit(0);
