// Measures the cost of an up-to-date read in a three-server ensemble, on the leader and on a follower.
// Reports the latency of sync, and of getData with zabra.linearizableReads enabled (ZooKeeper ignores this
// setting).
//
//   npx tsx bench/sync.ts [--servers zabra,apache] [--count 20000] [--rounds 1] [--warm-up 60]
//
// --count is the number of requests in all rounds together.
import { parseArgs } from "node:util";
import type { Member } from "../compat/harness/ensemble.ts";
import { RawClient, requests, type RawRequest } from "../test/harness/rawClient.ts";
import { orderForRound } from "./alternatingRuns.ts";
import { Comparison } from "./comparison.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { recordSamples } from "./samples.ts";
import { createBenchEnsemble } from "./servers.ts";
import { median } from "./table.ts";
import { getWarmUpSeconds } from "./warmUp.ts";

reportConditionsOnExit();

const { values } = parseArgs({
  options: {
    servers: { type: "string", default: "zabra,apache" },
    rounds: { type: "string", default: "1" },
    "warm-up": { type: "string" },
    count: { type: "string", default: "20000" },
  },
});
const requestCount = Number(values.count);
const roundCount = Number(values.rounds);
const serverNames = values.servers.split(",");
const warmUpBatchSize = 1000;
const roles = ["leader", "follower"];
// Override the default JVM flags in compat/launch/apache, which favor startup time over throughput.
process.env["APACHE_JVM"] ??= "-Xmx1g";

/** Returns the median request latency on each member, in ms. Requests alternate between the members. */
async function measureLatencies(
  members: readonly Member[],
  request: RawRequest,
  count: number,
): Promise<number[]> {
  const clients = await Promise.all(members.map(({ port }) => RawClient.openSession(port)));
  const latenciesMs = clients.map((): number[] => []);
  for (let sentCount = 0; sentCount < count; sentCount++)
    for (const [i, client] of clients.entries()) {
      const startMs = performance.now();
      await client.execute(request);
      latenciesMs[i].push(performance.now() - startMs);
    }
  for (const client of clients) client.close();
  return latenciesMs.map(median);
}

const candidates = [];
for (const name of serverNames) {
  const ensemble = await createBenchEnsemble(name, { "zabra.linearizableReads": true });
  await ensemble.start();
  const leader = await ensemble.waitUntilFormed();
  candidates.push({ name, ensemble, targets: [leader, ensemble.getMembersExcept(leader)[0]] });
}
const results = new Comparison(serverNames);
for (const [operation, request] of Object.entries({ sync: requests.sync(), get: requests.getData("/") })) {
  for (const { name, targets } of candidates) {
    const warmUpSeconds = getWarmUpSeconds(name, "ensemble", operation === "sync", values["warm-up"]);
    const endMs = performance.now() + warmUpSeconds * 1000;
    while (performance.now() < endMs) await measureLatencies(targets, request, warmUpBatchSize);
  }
  for (let round = 0; round < roundCount; round++)
    for (const { name, targets } of orderForRound(candidates, round))
      for (const [i, p50Ms] of (
        await measureLatencies(targets, request, requestCount / roundCount)
      ).entries()) {
        results.record(`${operation} on the ${roles[i]}`, name, p50Ms * 1000);
        // The reads are not comparable, because only Zabra's are linearizable.
        if (operation === "sync")
          recordSamples({ id: roles[i], title: `\`sync\` on the ${roles[i]}` }, name, { p50Ms });
      }
}
results.print("median latency, µs");
for (const { ensemble } of candidates) await ensemble.destroy();
