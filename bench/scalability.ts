// Measures how throughput and latency scale with the number of znodes, connections and watches. Prints one
// table per dimension.
//
//   npm run bench -- growth [--seconds 3] [--rounds 1] [--servers zabra,apache] [--most 1000000]
//     [znodes connections watches]
import { parseArgs } from "node:util";
import { LoadClient, type LoadRequest } from "../src/cli/bench/loadClient.ts";
import { LoadRun } from "../src/cli/bench/loadRun.ts";
import { buildGetRequest } from "../src/cli/bench/workloads.ts";
import { Comparison } from "./comparison.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import {
  longSessionSettings,
  parseServerNames,
  startBenchServer,
  type BenchServer,
  type ServerName,
} from "./servers.ts";
import { createNodes, createWatchRequest, getNodePath, znodeData } from "./treeFixture.ts";

reportConditionsOnExit();

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: "string", default: "3" },
    rounds: { type: "string", default: "1" },
    servers: { type: "string", default: "zabra" },
    most: { type: "string", default: "1000000" },
  },
});
const seconds = Number(values.seconds);
const warmUpSeconds = Math.min(2, seconds);
const defaultConnectionCount = 64;
/**
 * In-flight requests per connection. This stays constant as connections are added, because lowering it would
 * measure per-packet overhead instead of per-connection overhead.
 */
const outstanding = 16;
const watcherCount = 100;
const scanConcurrency = 500;
const maxDistinctRequests = 100_000;
const scanStride = 7919;
process.env["APACHE_JVM"] ??= "-Xmx4g";

/** Sets `count` watches in total, from 100 sessions that all watch the same znodes. */
async function setWatches({ address, client }: BenchServer, count: number): Promise<void> {
  const nodeCount = count / watcherCount;
  await createNodes(client, nodeCount);
  for (let i = 0; i < watcherCount; i++) {
    const watcher = await LoadClient.open(address);
    await watcher.run({
      getRequest: (index) => createWatchRequest(getNodePath(index)),
      outstanding: 500,
      count: nodeCount,
    });
  }
}

/**
 * Returns the getData throughput of one connection that reads znodes across the whole tree. In the other
 * measurements, each connection reads only its own znode.
 */
async function measureScatteredReads({ client }: BenchServer, nodeCount: number): Promise<number> {
  // The stride is coprime to every tree size, so no znode is repeated until all have been read.
  const requests = Array.from({ length: Math.min(nodeCount, maxDistinctRequests) }, (_, index) =>
    buildGetRequest(getNodePath((index * scanStride) % nodeCount), znodeData),
  );
  const getRequest = (index: number): LoadRequest => requests[index % requests.length];
  const runReads = (durationMs: number): Promise<number> =>
    client.run({ getRequest, outstanding: scanConcurrency, deadlineMs: performance.now() + durationMs });
  await runReads(warmUpSeconds * 1000);
  return (await runReads(seconds * 1000)) / seconds;
}

interface Dimension {
  readonly sizes: readonly number[];
  readonly prepare: (server: BenchServer, size: number) => Promise<void>;
}
const dimensions: Readonly<Record<string, Dimension>> = {
  znodes: {
    sizes: [1000, 10_000, 100_000, 1_000_000],
    prepare: ({ client }, size) => createNodes(client, size),
  },
  connections: { sizes: [1, 64, 1000, 5000], prepare: async () => undefined },
  watches: { sizes: [0, 1000, 100_000, 1_000_000], prepare: setWatches },
};

type Recorder = (metric: string, value: number) => void;

/** Measures throughput with all connections active, and then latency with a single active connection. */
async function measure(
  name: ServerName,
  server: BenchServer,
  connections: number,
  record: Recorder,
): Promise<void> {
  const loadOptions = { servers: [server.address], bytes: 100, seconds };
  const fullLoad = await LoadRun.start({ ...loadOptions, connections, outstanding, root: "/all" });
  const singleClientLoad = await LoadRun.start({
    ...loadOptions,
    connections: 1,
    outstanding: 1,
    root: "/one",
  });
  for (const workload of ["get", "set"] as const) {
    await fullLoad.measure(workload, warmUpSeconds);
    record(`${name}: ${workload}, 1/s`, (await fullLoad.measure(workload)).perSecond);
    const { latencies } = await singleClientLoad.measure(workload);
    record(`${name}: ${workload}, single client, median, ms`, latencies.getQuantileMs(0.5));
    record(`${name}: ${workload}, single client, p99, ms`, latencies.getQuantileMs(0.99));
  }
  fullLoad.destroy();
  singleClientLoad.destroy();
}

for (const [dimension, { sizes, prepare }] of Object.entries(dimensions)) {
  if (positionals.length > 0 && !positionals.includes(dimension)) continue;
  const selectedSizes = sizes.filter((size) => size <= Number(values.most));
  const results = new Comparison(selectedSizes.map(String));
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const size of selectedSizes) {
      for (const name of parseServerNames(values.servers)) {
        const server = await startBenchServer(name, { settings: longSessionSettings });
        await prepare(server, size);
        const connections = dimension === "connections" ? size : defaultConnectionCount;
        const record: Recorder = (metric, value) => results.record(metric, String(size), value);
        await measure(name, server, connections, record);
        if (dimension === "znodes")
          record(
            `${name}: get across the tree, single client, 1/s`,
            await measureScatteredReads(server, size),
          );
        await server.destroy();
      }
      process.stderr.write(`round ${round + 1}: ${size} ${dimension} done\n`);
    }
  }
  results.print(dimension);
}
process.exit(0);
