/**
 * Runs each fault against Zabra and ZooKeeper at the same time, and fails where Zabra is less available.
 *
 *   npm run compat:availability -- [--faults a,b] [--seconds 15] [--attempts 3] [--seed N] [--keep]
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { finishAndExit, printTotals, report } from "../../../../test/harness/results.ts";
import { RowRunner } from "../isolatedRow.ts";
import { parseInteger, parseNameList, parseOrExit } from "../options.ts";
import { formatSeconds } from "../report.ts";
import { comparedFaults } from "./faults.ts";
import { prepareClients } from "./realClients.ts";
import { canRun, defaultFaultSeconds, exitIfUnsupported, runFault } from "./runs.ts";
import { formatTable, type TableRow } from "./table.ts";
import { formatResult, listDefects, listExemptions, listFailedMetrics, metricNames } from "./verdict.ts";

const options = parseOrExit(() => {
  const { values } = parseArgs({
    options: {
      faults: { type: "string" },
      seconds: { type: "string", default: String(defaultFaultSeconds) },
      attempts: { type: "string", default: "3" },
      seed: { type: "string", default: String(Date.now() % 1_000_000) },
      keep: { type: "boolean", default: false },
    },
  });
  return {
    faults: parseNameList("faults", values.faults, Object.keys(comparedFaults)),
    seconds: parseInteger("seconds", values.seconds, 1, 600),
    attempts: parseInteger("attempts", values.attempts, 1, 10),
    seed: parseInteger("seed", values.seed, 0, 2 ** 31),
    shouldKeepDirs: values.keep,
  };
});
exitIfUnsupported();
const runner = new RowRunner(true);
const clientCommands = prepareClients(runner.dir);
const tableRows: TableRow[] = [];

/** Repeats the fault while a metric has failed in every attempt. Returns the problems. */
async function compare(fault: string, dir: string): Promise<string[]> {
  const spec = { fault, seconds: options.seconds, seed: options.seed, clientCommands };
  const judgedFault = { name: fault, durationMs: options.seconds * 1000, ...comparedFaults[fault] };
  let failedMetrics = metricNames;
  const defects: string[] = [];
  let isComplete = false;
  for (let attempt = 1; attempt <= options.attempts; attempt++) {
    // Concurrent runs are exposed to the same load on the machine.
    const [zabra, apache] = await Promise.all(
      ["zabra", "apache"].map((servers) =>
        runFault(runner, { ...spec, servers }, join(dir, `${servers}-${attempt}`)),
      ),
    );
    if (runner.isAborted) return ["interrupted"];
    process.stdout.write(`    Zabra:     ${formatResult(zabra)}\n    ZooKeeper: ${formatResult(apache)}\n`);
    tableRows.push(
      { fault, attempt, servers: "Zabra", result: zabra },
      { fault, attempt, servers: "ZooKeeper", result: apache },
    );
    defects.push(...listDefects(zabra, apache));
    const worseMetrics = listFailedMetrics(judgedFault, zabra, apache);
    failedMetrics = failedMetrics.filter((name) => worseMetrics.includes(name));
    if (failedMetrics.length === 0) return defects;
    isComplete ||= !("error" in zabra || "error" in apache);
  }
  return [isComplete ? `Zabra is worse in ${failedMetrics.join(", ")}` : "no attempt completed", ...defects];
}

process.stdout.write(`seed ${options.seed}, directory ${runner.dir}\n`);
for (const fault of options.faults.filter(canRun)) {
  const [dir, startMs] = [join(runner.dir, fault), performance.now()];
  const problems = await compare(fault, dir);
  const title = `${fault} (${[formatSeconds(performance.now() - startMs), ...listExemptions(fault)].join("; ")})`;
  report(problems.length === 0, problems.length === 0 ? title : `${title}: ${problems.join("\n")}`);
  if (problems.length === 0 && !options.shouldKeepDirs) rmSync(dir, { recursive: true });
  if (runner.isAborted) break;
}
process.stdout.write(`\n${formatTable(tableRows)}\n\n`);
if (options.shouldKeepDirs) process.exit(printTotals());
finishAndExit(runner.dir);
