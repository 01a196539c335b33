// Measures the time from launching a server on an empty directory to its first session. The baseline is a
// Node process that starts and exits.
//
//   npm run bench:start -- [--times 20] [--apache]
import { spawnSync } from "node:child_process";
import { parseArgs } from "node:util";
import { Folder, ServerProcess, type ServerName } from "./serverProcess.ts";
import { tellConditions } from "./conditions.ts";
import { median, printTable, quantile } from "./table.ts";

tellConditions();

const { values } = parseArgs({
  options: { times: { type: "string", default: "20" }, apache: { type: "boolean", default: false } },
});
const names: ServerName[] = ["zabra", "dist/src/main.js"];
if (values.apache) names.push("apache");
const timesMs = new Map(names.map((name) => [name, [] as number[]]));
const nodeMs: number[] = [];
for (let turn = 0; turn < Number(values.times); turn++) {
  const startMs = performance.now();
  spawnSync(process.execPath, ["-e", "0"]);
  nodeMs.push(performance.now() - startMs);
  for (const [name, launches] of timesMs) {
    const folder = new Folder();
    const server = await ServerProcess.start(name, folder);
    launches.push(server.launchMs);
    await server.stop("SIGKILL");
    folder.remove();
  }
}
printTable([
  ["launch to first session, ms", "median", "least", "p99", "longest"],
  ...[...timesMs, ["node -e 0", nodeMs] as const].map(([name, launches]) => [
    name,
    median(launches),
    Math.min(...launches),
    quantile(launches, 0.99),
    Math.max(...launches),
  ]),
]);
