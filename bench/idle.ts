// Measures the CPU time of three idle servers, first with no clients and then with 30 clients that only ping.
// Zabra and ZooKeeper are measured concurrently. The result is the sum over all threads, sampled in
// nanoseconds. Linux only.
//
//   npm run bench:idle -- [--seconds 30] [--settle 30] [--servers zabra,apache]
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Place } from "../compat/ensemble/members.ts";
import { Comparison } from "./comparison.ts";
import { tellConditions } from "./conditions.ts";
import { StormClient } from "./stormClient.ts";
import { leaderOf, withThreeServers } from "./threeServers.ts";

tellConditions();

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "30" },
    settle: { type: "string", default: "30" },
    servers: { type: "string", default: "zabra,apache" },
  },
});
process.env["APACHE_JVM"] ??= "-Xmx1g";
const names = values.servers.split(",");
const seconds = Number(values.seconds);
const results = new Comparison(names);

/** Returns the CPU time of each thread, in nanoseconds. */
function threadTimes(places: readonly Place[]): Map<string, number> {
  const times = new Map<string, number>();
  for (const folder of places.map(({ server }) => `/proc/${server?.pid}/task`))
    for (const thread of readdirSync(folder))
      try {
        times.set(thread, Number(readFileSync(`${folder}/${thread}/schedstat`, "utf8").split(" ")[0]));
      } catch {
        // The thread has just exited.
      }
  return times;
}

async function measure(title: string, name: string, places: readonly Place[]): Promise<void> {
  // Let JIT compilation and garbage collection settle.
  await delay(Number(values.settle) * 1000);
  const before = threadTimes(places);
  await delay(seconds * 1000);
  const ns = [...threadTimes(places)].reduce((sum, [id, now]) => sum + now - (before.get(id) ?? 0), 0);
  results.note(`${title}, ms a second`, name, ns / 1e6 / seconds);
}

await Promise.all(
  names.map((name) =>
    withThreeServers(name, {}, async (places) => {
      await Promise.all(places.map((place) => place.launch()));
      await leaderOf(places);
      await measure("no clients", name, places);
      const place = { ports: places.map(({ port }) => port), isTls: false };
      const clients = Array.from({ length: 30 }, (_, i) => new StormClient(place, i));
      await measure("30 clients that ping", name, places);
      for (const client of clients) client.end();
    }),
  ),
);
results.print("three idle servers");
process.exit(0);
