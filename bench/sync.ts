// Measures the cost of an up-to-date read in a three-server ensemble, on the leader and on a follower.
// Reports the latency of sync, and of getData with zabra.linearizableReads enabled (ZooKeeper ignores this
// setting).
//
//   npx tsx bench/sync.ts [--servers zabra,apache] [--count 20000]
import { parseArgs } from "node:util";
import type { EnsembleMember } from "../compat/faults/ensemble/members.ts";
import { OpCode } from "../protocol/opcodes.ts";
import { encodeString, RawClient } from "../test/harness/rawClient.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { median, printTable } from "./table.ts";
import { waitForLeader, withThreeServers } from "./threeServers.ts";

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
async function measureLatencies(
  members: readonly EnsembleMember[],
  opCode: number,
  ...body: Buffer[]
): Promise<string[]> {
  const clients = await Promise.all(members.map(({ port }) => RawClient.open(port)));
  for (const client of clients) await client.connect();
  const latenciesMs = clients.map((): number[] => []);
  // The first half of the requests warms up the JIT compilers.
  for (let xid = 1; xid <= 2 * requestCount; xid++)
    for (const [i, client] of clients.entries()) {
      const startMs = performance.now();
      const { err } = await client.request(xid, opCode, ...body);
      if (err !== 0) throw new Error(`request failed with error ${err}`);
      if (xid > requestCount) latenciesMs[i].push(performance.now() - startMs);
    }
  for (const client of clients) client.close();
  return latenciesMs.map((samples) => (median(samples) * 1000).toFixed(0));
}

const rows: string[][] = [];
for (const name of values.servers.split(","))
  await withThreeServers(name, { "zabra.linearizableReads": "true" }, async (members) => {
    for (const member of members) await member.launch();
    const leader = await waitForLeader(members);
    const targets = [leader, members[(members.indexOf(leader) + 1) % members.length]];
    rows.push([name, "sync", ...(await measureLatencies(targets, OpCode.sync, encodeString("/")))]);
    rows.push([
      name,
      "get",
      ...(await measureLatencies(targets, OpCode.getData, encodeString("/"), Buffer.from([0]))),
    ]);
  });
printTable([["server", "request", "leader, µs", "follower, µs"], ...rows]);
