// Compares the client library with node-zookeeper-client. The two take turns against the same server, each in
// its own process.
//
//   npm run bench:clients -- [--seconds 2] [--rounds 5] [get-16 ...]
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { parseArgs, promisify } from "node:util";
import { startServer } from "../src/index.ts";
import { tellConditions } from "./conditions.ts";
import { median, printTable } from "./table.ts";

tellConditions();

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { seconds: { type: "string", default: "2" }, rounds: { type: "string", default: "5" } },
});
const libraries = ["zabra", "node-zookeeper-client"] as const;
const rows = ["get-1", "get-16", "get-256", "set-16", "create-16", "children-16"].filter(
  (row) => positionals.length === 0 || positionals.includes(row),
);

/** The results from one client process. */
interface Measured {
  readonly perSecond: number;
  /** Client CPU time per request, in microseconds. */
  readonly cpuUs: number;
}

const execute = promisify(execFile);
const program = fileURLToPath(new URL("jobs/clientJob.mjs", import.meta.url));
const server = await startServer();
const table: (string | number)[][] = [
  ["requests-in flight", ...libraries.flatMap((name) => [`${name}: a second`, "cpu µs each"])],
];
for (const row of rows) {
  const results = new Map<string, Measured[]>(libraries.map((name) => [name, []]));
  for (let round = 0; round < Number(values.rounds); round++)
    for (const name of libraries) {
      const words = [program, name, server.connectString, ...row.split("-"), values.seconds];
      const { stdout } = await execute(process.execPath, words);
      results.get(name)?.push(JSON.parse(stdout) as Measured);
    }
  const middle = (all: readonly Measured[]): number[] => [
    median(all.map(({ perSecond }) => perSecond)),
    median(all.map(({ cpuUs }) => cpuUs)),
  ];
  table.push([row, ...[...results.values()].flatMap(middle)]);
}
printTable(table);
await server.stop();
