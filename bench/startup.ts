// Measures the time from launching a server on an empty directory to its first session. The baseline is a
// Node process that starts and exits.
//
//   npm run bench -- start [--times 20] [--apache]
import { spawnSync } from "node:child_process";
import { parseArgs } from "node:util";
import { orderForRound } from "./alternatingRuns.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { recordSamples } from "./samples.ts";
import { startBenchServer, type ServerName } from "./servers.ts";
import { median, printTable, quantile } from "./table.ts";

reportConditionsOnExit();

const { values } = parseArgs({
  options: { times: { type: "string", default: "20" }, apache: { type: "boolean", default: false } },
});
const serverNames: ServerName[] = ["zabra", "dist/src/main.js"];
if (values.apache) serverNames.push("apache");
const launchTimesMs = new Map(serverNames.map((name) => [name, [] as number[]]));
const nodeStartupTimesMs: number[] = [];
for (let round = 0; round < Number(values.times); round++) {
  const startMs = performance.now();
  spawnSync(process.execPath, ["-e", "0"]);
  nodeStartupTimesMs.push(performance.now() - startMs);
  for (const [name, samplesMs] of orderForRound([...launchTimesMs], round)) {
    const server = await startBenchServer(name);
    samplesMs.push(server.launchMs);
    recordSamples({ id: "empty", title: "Launch with an empty data directory" }, name, {
      durationMs: server.launchMs,
    });
    await server.destroy();
  }
}
printTable([
  ["launch to first session, ms", "median", "min", "p99", "max"],
  ...[...launchTimesMs, ["node -e 0", nodeStartupTimesMs] as const].map(([name, samplesMs]) => [
    name,
    median(samplesMs),
    Math.min(...samplesMs),
    quantile(samplesMs, 0.99),
    Math.max(...samplesMs),
  ]),
]);
