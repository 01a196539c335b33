// Measures how throughput and latency scale with the number of znodes, connections and watches. Prints one
// table for each.
//
//   npm run bench:growth -- [--seconds 3] [--rounds 1] [--servers zabra,apache] [--most 1000000]
//     [znodes connections watches]
import { parseArgs } from "node:util";
import { LoadClient, type LoadRequest } from "../src/cli/bench/benchClient.ts";
import { LoadRun } from "../src/cli/bench/benchRun.ts";
import { Comparison } from "./comparison.ts";
import { getRequest } from "../src/cli/bench/benchWorks.ts";
import { data, makeNodes, pathOf, watchRequest } from "./manyNodes.ts";
import { Folder, patient, serverNames, ServerProcess, type ServerName } from "./serverProcess.ts";
import { tellConditions } from "./conditions.ts";

tellConditions();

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
const usualConnections = 64;
/**
 * In-flight requests per connection, regardless of the connection count. Lowering it would measure the cost
 * of more packets instead of more connections.
 */
const outstanding = 16;
const watchers = 100;
const outstandingOfOne = 500;
const requestsMade = 100_000;
const strideOverAll = 7919;
process.env["APACHE_JVM"] ??= "-Xmx4g";

/** Sets `count` watches in total, from 100 sessions that all watch the same znodes. */
async function watch({ address, client }: ServerProcess, count: number): Promise<void> {
  const nodes = count / watchers;
  await makeNodes(client, nodes);
  for (let i = 0; i < watchers; i++) {
    const watcher = await LoadClient.open(address);
    await watcher.run({ request: (index) => watchRequest(pathOf(index)), outstanding: 500, count: nodes });
  }
}

/**
 * Returns the getData rate per second of one connection that reads znodes across the whole tree. In the other
 * measurements, each connection reads only its own znode.
 */
async function readAllOver({ client }: ServerProcess, amount: number): Promise<number> {
  // The stride does not divide any tree size, so each znode is read once before any znode is repeated.
  const requests = Array.from({ length: Math.min(amount, requestsMade) }, (_, index) =>
    getRequest(pathOf((index * strideOverAll) % amount), data),
  );
  const request = (index: number): LoadRequest => requests[index % requests.length];
  const read = (ms: number): Promise<number> =>
    client.run({ request, outstanding: outstandingOfOne, untilMs: performance.now() + ms });
  await read(warmUpSeconds * 1000);
  return (await read(seconds * 1000)) / seconds;
}

interface Part {
  readonly amounts: readonly number[];
  readonly prepare: (server: ServerProcess, amount: number) => Promise<void>;
}
const parts: Readonly<Record<string, Part>> = {
  znodes: {
    amounts: [1000, 10_000, 100_000, 1_000_000],
    prepare: ({ client }, amount) => makeNodes(client, amount),
  },
  connections: { amounts: [1, 64, 1000, 5000], prepare: async () => undefined },
  watches: { amounts: [0, 1000, 100_000, 1_000_000], prepare: watch },
};

type Note = (what: string, value: number) => void;

/** Measures with all connections active, and then with one active connection while the others are idle. */
async function measure(
  name: ServerName,
  server: ServerProcess,
  connections: number,
  note: Note,
): Promise<void> {
  const plan = { servers: [server.address], bytes: 100, seconds };
  const all = await LoadRun.begin({ ...plan, connections, outstanding, root: "/all" });
  const one = await LoadRun.begin({ ...plan, connections: 1, outstanding: 1, root: "/one" });
  for (const work of ["get", "set"] as const) {
    await all.measure(work, warmUpSeconds);
    note(`${name}: ${work}, 1/s`, (await all.measure(work)).perSecond);
    const { latencies } = await one.measure(work);
    note(`${name}: ${work} by one, median, ms`, latencies.quantileMs(0.5));
    note(`${name}: ${work} by one, p99, ms`, latencies.quantileMs(0.99));
  }
  all.drop();
  one.drop();
}

for (const [what, { amounts, prepare }] of Object.entries(parts)) {
  if (positionals.length > 0 && !positionals.includes(what)) continue;
  const chosen = amounts.filter((amount) => amount <= Number(values.most));
  const results = new Comparison(chosen.map(String));
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const amount of chosen) {
      for (const name of serverNames(values.servers)) {
        const folder = new Folder();
        const server = await ServerProcess.start(name, folder, patient);
        await prepare(server, amount);
        const connections = what === "connections" ? amount : usualConnections;
        const note: Note = (row, value) => results.note(row, String(amount), value);
        await measure(name, server, connections, note);
        if (what === "znodes")
          note(`${name}: get all over the tree by one, 1/s`, await readAllOver(server, amount));
        await server.stop("SIGKILL");
        folder.remove();
      }
      process.stderr.write(`round ${round + 1}: ${amount} ${what} done\n`);
    }
  }
  results.print(what);
}
process.exit(0);
