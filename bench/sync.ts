// Measures the cost of an up-to-date read in a three-server ensemble, on the leader and on a follower.
// Reports the latency of sync, and of getData with zabra.linearizableReads enabled (ZooKeeper ignores this
// setting).
//
//   npx tsx bench/sync.ts [--servers zabra,apache] [--count 20000]
import { parseArgs } from "node:util";
import type { Member } from "../compat/harness/ensemble.ts";
import { RawClient, requests, type RawRequest } from "../test/harness/rawClient.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { createBenchEnsemble } from "./servers.ts";
import { median, printTable } from "./table.ts";

reportConditionsOnExit();

const { values } = parseArgs({
  options: {
    servers: { type: "string", default: "zabra,apache" },
    count: { type: "string", default: "20000" },
  },
});
const requestCount = Number(values.count);

/**
 * Returns the median request latency on each server, in microseconds. Requests alternate between the servers.
 */
async function measureLatencies(members: readonly Member[], request: RawRequest): Promise<string[]> {
  const clients = await Promise.all(members.map(({ port }) => RawClient.openSession(port)));
  const latenciesMs = clients.map((): number[] => []);
  // The first half of the requests warms up the JIT compilers.
  for (let count = 1; count <= 2 * requestCount; count++)
    for (const [i, client] of clients.entries()) {
      const startMs = performance.now();
      const { err } = await client.call(request);
      if (err !== 0) throw new Error(`request failed with error ${err}`);
      if (count > requestCount) latenciesMs[i].push(performance.now() - startMs);
    }
  for (const client of clients) client.close();
  return latenciesMs.map((samples) => (median(samples) * 1000).toFixed(0));
}

const rows: string[][] = [];
for (const name of values.servers.split(",")) {
  await using ensemble = await createBenchEnsemble(name, { "zabra.linearizableReads": true });
  await ensemble.start();
  const leader = await ensemble.waitUntilFormed();
  const targets = [leader, ensemble.members[leader.sid % ensemble.members.length]];
  rows.push([name, "sync", ...(await measureLatencies(targets, requests.sync()))]);
  rows.push([name, "get", ...(await measureLatencies(targets, requests.getData("/")))]);
}
printTable([["server", "request", "leader, µs", "follower, µs"], ...rows]);
