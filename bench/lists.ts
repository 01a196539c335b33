// Measures listing the children of one znode, as service discovery does, alternating between Zabra and
// ZooKeeper. It uses 16 connections with 4 requests in flight each, first with unchanging children and then
// with a child created or deleted every 20 ms.
//
//   npm run bench:lists -- [--children 1000] [--name-length 20] [--rounds 3] [--seconds 2] [--warm-up 10]
//     [--servers zabra,apache]
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { OpCode } from "../protocol/opcodes.ts";
import { GetChildrenRequest } from "../protocol/records/client.ts";
import { anyBody, LoadClient, LoadRequest } from "../src/cli/bench/benchClient.ts";
import { createRequest, deleteRequest } from "../src/cli/bench/benchWorks.ts";
import { Comparison } from "./comparison.ts";
import { tellConditions } from "./conditions.ts";
import { cpuSecondsOf, Folder, patient, serverNames, ServerProcess, untilIdle } from "./serverProcess.ts";

tellConditions();

const { values } = parseArgs({
  options: {
    children: { type: "string", default: "1000" },
    "name-length": { type: "string", default: "20" },
    rounds: { type: "string", default: "3" },
    seconds: { type: "string", default: "2" },
    "warm-up": { type: "string", default: "10" },
    servers: { type: "string", default: "zabra,apache" },
  },
});
const names = serverNames(values.servers);
const changeMs = 20;
const none = new Uint8Array(0);
/**
 * Uses getChildren2, which includes the Stat, as Curator does. ZooKeeper caches serialized replies only for
 * this variant.
 */
const list = LoadRequest.of(
  "getChildren2",
  OpCode.getChildren2,
  GetChildrenRequest,
  { path: "/services", watch: false },
  anyBody,
);
const childPath = (index: number): string =>
  `/services/${String(index).padStart(Number(values["name-length"]), "n")}`;

/** Lists the children repeatedly and resolves with the number of completed requests. */
async function read(
  readers: readonly LoadClient[],
  writer: LoadClient | null,
  seconds: number,
): Promise<number> {
  const untilMs = performance.now() + seconds * 1000;
  const counts = Promise.all(
    readers.map((reader) => reader.run({ request: () => list, outstanding: 4, untilMs })),
  );
  if (writer !== null)
    while (performance.now() < untilMs)
      for (const request of [createRequest(childPath(-1), none), deleteRequest(childPath(-1))])
        await Promise.all([writer.ask(request), delay(changeMs)]);
  return (await counts).reduce((sum, count) => sum + count);
}

const contenders = [];
for (const name of names) {
  const folder = new Folder();
  const server = await ServerProcess.start(name, folder, patient);
  await server.client.ask(createRequest("/services", none));
  const request = (index: number) => createRequest(childPath(index), none);
  await server.client.run({ request, outstanding: 100, count: Number(values.children) });
  const readers = await Promise.all(Array.from({ length: 16 }, () => LoadClient.open(server.address)));
  await read(readers, server.client, Number(values["warm-up"]));
  contenders.push({ name, folder, server, readers });
}

const results = new Comparison(names);
const seconds = Number(values.seconds);
for (let round = 0; round < Number(values.rounds); round++)
  for (const title of ["unchanged", "changing"])
    for (const { name, server, readers } of contenders) {
      await untilIdle(contenders.map((each) => each.server.pid));
      const cpuBefore = cpuSecondsOf(server.pid);
      const count = await read(readers, title === "changing" ? server.client : null, seconds);
      results.note(`${title}: lists a second`, name, count / seconds);
      results.note(
        `${title}: processor time for each, µs`,
        name,
        ((cpuSecondsOf(server.pid) - cpuBefore) * 1e6) / count,
      );
    }
results.print(`${values.children} children`);
for (const { server, folder } of contenders) {
  await server.stop("SIGKILL");
  folder.remove();
}
process.exit(0);
