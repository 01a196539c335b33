// Measures the cost of an up-to-date read in a three-server ensemble: the latency of one client's sync on the
// leader and through a follower, and of a getData with zabra.linearizableReads, which ZooKeeper ignores.
//
//   npx tsx bench/sync.ts [--servers zabra,apache] [--count 20000]
import { parseArgs } from "node:util";
import type { Place } from "../compat/ensemble/members.ts";
import { OpCode } from "../protocol/opcodes.ts";
import { RawClient, text } from "../test/support/rawClient.ts";
import { tellConditions } from "./conditions.ts";
import { median, printTable } from "./table.ts";
import { leaderOf, withThreeServers } from "./threeServers.ts";

tellConditions();

const { values } = parseArgs({
  options: {
    servers: { type: "string", default: "zabra,apache" },
    count: { type: "string", default: "20000" },
  },
});
const count = Number(values.count);

/**
 * Returns the median request latency on each server, in microseconds. Requests alternate between the servers.
 */
async function timesAt(places: readonly Place[], type: number, ...body: Buffer[]): Promise<string[]> {
  const clients = await Promise.all(places.map(({ port }) => RawClient.open(port)));
  for (const client of clients) await client.connect();
  const times = clients.map((): number[] => []);
  // The first half of the requests warms up the JIT compilers.
  for (let xid = 1; xid <= 2 * count; xid++)
    for (const [i, client] of clients.entries()) {
      const startMs = performance.now();
      const { err } = await client.ask(xid, type, ...body);
      if (err !== 0) throw new Error(`a request has failed with ${err}`);
      if (xid > count) times[i].push(performance.now() - startMs);
    }
  for (const client of clients) client.close();
  return times.map((each) => (median(each) * 1000).toFixed(0));
}

const rows: string[][] = [];
for (const name of values.servers.split(","))
  await withThreeServers(name, { "zabra.linearizableReads": "true" }, async (places) => {
    for (const place of places) await place.launch();
    const leader = await leaderOf(places);
    const both = [leader, places[(places.indexOf(leader) + 1) % places.length]];
    rows.push([name, "sync", ...(await timesAt(both, OpCode.sync, text("/")))]);
    rows.push([name, "get", ...(await timesAt(both, OpCode.getData, text("/"), Buffer.from([0])))]);
  });
printTable([["server", "request", "at the leader, µs", "through a follower, µs"], ...rows]);
