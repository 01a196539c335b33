// Benchmarks getChildren on one znode, as used for service discovery, alternating between Zabra and
// ZooKeeper. Uses 16 connections with 4 requests in flight each. The children are static at first, and then a
// child is created or deleted every 20 ms.
//
//   npm run bench -- lists [--children 1000] [--name-length 20] [--rounds 3] [--seconds 2] [--warm-up 10]
//     [--servers zabra,apache]
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { OpCode } from "../protocol/opcodes.ts";
import { GetChildrenRequest } from "../protocol/records/client.ts";
import { anyReplyBody, LoadClient, LoadRequest } from "../src/cli/bench/loadClient.ts";
import { buildCreateRequest, buildDeleteRequest } from "../src/cli/bench/workloads.ts";
import { orderForRound } from "./alternatingRuns.ts";
import { Comparison } from "./comparison.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { recordSamples } from "./samples.ts";
import {
  getCpuSeconds,
  longSessionSettings,
  parseServerNames,
  startBenchServer,
  waitUntilIdle,
} from "./servers.ts";
import { getWarmUpSeconds } from "./warmUp.ts";

reportConditionsOnExit();

const { values } = parseArgs({
  options: {
    children: { type: "string", default: "1000" },
    "name-length": { type: "string", default: "20" },
    rounds: { type: "string", default: "3" },
    seconds: { type: "string", default: "2" },
    "warm-up": { type: "string" },
    servers: { type: "string", default: "zabra,apache" },
  },
});
const serverNames = parseServerNames(values.servers);
const changeIntervalMs = 20;
const emptyData = new Uint8Array(0);
/**
 * Uses getChildren2, which includes the Stat, as Curator does. ZooKeeper caches serialized replies only for
 * this variant.
 */
const listRequest = LoadRequest.create(
  "getChildren2",
  OpCode.getChildren2,
  GetChildrenRequest,
  { path: "/services", watch: false },
  anyReplyBody,
);
const getChildPath = (index: number): string =>
  `/services/${String(index).padStart(Number(values["name-length"]), "n")}`;

/**
 * Calls getChildren2 repeatedly and resolves with the number of completed requests. If `writer` is given, it
 * creates and deletes a child meanwhile.
 */
async function runReaders(
  readers: readonly LoadClient[],
  writer: LoadClient | null,
  seconds: number,
): Promise<number> {
  const deadlineMs = performance.now() + seconds * 1000;
  const pendingCounts = Promise.all(
    readers.map((reader) => reader.run({ getRequest: () => listRequest, outstanding: 4, deadlineMs })),
  );
  if (writer !== null)
    while (performance.now() < deadlineMs)
      for (const request of [
        buildCreateRequest(getChildPath(-1), emptyData),
        buildDeleteRequest(getChildPath(-1)),
      ])
        await Promise.all([writer.request(request), delay(changeIntervalMs)]);
  return (await pendingCounts).reduce((sum, count) => sum + count);
}

const candidates = [];
for (const name of serverNames) {
  const server = await startBenchServer(name, { settings: longSessionSettings });
  await server.client.request(buildCreateRequest("/services", emptyData));
  const request = (index: number) => buildCreateRequest(getChildPath(index), emptyData);
  await server.client.run({ getRequest: request, outstanding: 100, count: Number(values.children) });
  const readers = await Promise.all(Array.from({ length: 16 }, () => LoadClient.open(server.address)));
  await runReaders(readers, server.client, getWarmUpSeconds(name, "standalone", true, values["warm-up"]));
  candidates.push({ name, server, readers });
}

const results = new Comparison(serverNames);
const seconds = Number(values.seconds);
for (let round = 0; round < Number(values.rounds); round++)
  for (const scenario of ["unchanged", "changing"])
    for (const { name, server, readers } of orderForRound(candidates, round)) {
      await waitUntilIdle(candidates.map((candidate) => candidate.server.pid));
      const cpuBefore = getCpuSeconds(server.pid);
      const count = await runReaders(readers, scenario === "changing" ? server.client : null, seconds);
      results.record(`${scenario}: lists/s`, name, count / seconds);
      const cpuUs = ((getCpuSeconds(server.pid) - cpuBefore) * 1e6) / count;
      results.record(`${scenario}: CPU time per list, µs`, name, cpuUs);
      const title = `\`getChildren\` of ${Number(values.children).toLocaleString("en")} ${scenario} children`;
      recordSamples({ id: scenario, title }, name, { throughput: count / seconds, cpuUs });
    }
results.print(`${values.children} children`);
for (const { server } of candidates) {
  await server.destroy();
}
process.exit(0);
