// Compares the Zabra client with node-zookeeper-client. The clients run alternately against the same server,
// each in its own process.
//
//   npm run bench -- clients [--seconds 2] [--rounds 5] [get-16 ...]
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { parseArgs, promisify } from "node:util";
import { startServer } from "../src/index.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { median, printTable } from "./table.ts";

reportConditionsOnExit();

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { seconds: { type: "string", default: "2" }, rounds: { type: "string", default: "5" } },
});
const libraries = ["zabra", "node-zookeeper-client"] as const;
const rowNames = ["get-1", "get-16", "get-256", "set-16", "create-16", "children-16"].filter(
  (rowName) => positionals.length === 0 || positionals.includes(rowName),
);

/** The results from one client process. */
interface Measurement {
  readonly perSecond: number;
  /** Client CPU time per request, in microseconds. */
  readonly cpuUs: number;
}

const execFileAsync = promisify(execFile);
const clientScript = fileURLToPath(new URL("workloads/clientWorker.mjs", import.meta.url));
const server = await startServer();
const table: (string | number)[][] = [
  ["operation-concurrency", ...libraries.flatMap((name) => [`${name}: ops/s`, "CPU µs/op"])],
];
for (const rowName of rowNames) {
  const results = new Map<string, Measurement[]>(libraries.map((name) => [name, []]));
  for (let round = 0; round < Number(values.rounds); round++)
    for (const name of libraries) {
      const args = [clientScript, name, server.connectString, ...rowName.split("-"), values.seconds];
      const { stdout } = await execFileAsync(process.execPath, args);
      results.get(name)?.push(JSON.parse(stdout) as Measurement);
    }
  const computeMedians = (measurements: readonly Measurement[]): number[] => [
    median(measurements.map(({ perSecond }) => perSecond)),
    median(measurements.map(({ cpuUs }) => cpuUs)),
  ];
  table.push([rowName, ...[...results.values()].flatMap(computeMedians)]);
}
printTable(table);
await server.stop();
