// Runs real client libraries against Zabra or ZooKeeper.
//
//   npm run compat -- [suite…] [--server zabra|apache|both|three]
//     [--scenario word]   run only the scenarios whose name contains the word
//     --server three      use three servers, with the implementations in $ENSEMBLE (compat/launch/three)
//     [--quiet]           print only the failure lines from each suite's output
//
// Prints a Markdown table for each suite and a summary table, followed by "N passed, N failed".
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { printTotals } from "../../test/harness/results.ts";
import { countOutcomes, parseSuiteOutput, skipExpectedFailures, type SuiteResult } from "./suiteResult.ts";
import { formatSuiteTable, formatSummaryTable, type SuiteRun } from "./suiteTables.ts";
import { selectSuites, standaloneOnlyScenarios, type Suite } from "./suites.ts";

const clientsDir = fileURLToPath(new URL(".", import.meta.url));
const suiteTimeoutMs = 900_000;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    server: { type: "string", default: "zabra" },
    scenario: { type: "string", multiple: true, default: [] },
    quiet: { type: "boolean", default: false },
  },
});
if (!["zabra", "apache", "both", "three"].includes(values.server))
  throw new Error(`invalid --server "${values.server}": expected zabra, apache, both or three`);
const servers = values.server === "both" ? ["apache", "zabra"] : [values.server];

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** Runs a suite in its own process group, so that no child process outlives the suite. */
async function runSuite(suite: Suite, server: string): Promise<SuiteResult> {
  const executable = `${clientsDir}${suite.dir}/suite`;
  if (!existsSync(executable))
    return { scenarios: [], skipReason: null, problems: [`${executable} does not exist`], durationMs: 0 };
  const startMs = performance.now();
  const child = spawn(executable, values.scenario, {
    detached: true,
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, ...suite.env, ZK_LAUNCH: `${clientsDir}../launch/${server}` },
  });
  const killProcessGroup = (): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    } catch {
      // The process group has already exited.
    }
  };
  const timer = setTimeout(killProcessGroup, suiteTimeoutMs);
  process.once("exit", killProcessGroup);
  const stdoutLines: string[] = [];
  createInterface({ input: child.stdout }).on("line", (line) => {
    stdoutLines.push(line);
    if (!values.quiet || line.startsWith("FAIL")) print(`${suite.name} ${server}: ${line}`);
  });
  const stderrLines: string[] = [];
  createInterface({ input: child.stderr }).on("line", (line) => {
    stderrLines.push(line);
    if (stderrLines.length > 40) stderrLines.shift();
  });
  const exitStatus = await new Promise<string>((resolve) => {
    child.once("error", (error) => resolve(error.message));
    child.once("close", (code, signal) => resolve(String(code ?? signal)));
  });
  clearTimeout(timer);
  killProcessGroup();
  process.off("exit", killProcessGroup);
  let result = parseSuiteOutput(stdoutLines.join("\n"), exitStatus, performance.now() - startMs);
  if (server === "three")
    result = skipExpectedFailures(result, standaloneOnlyScenarios, "requires a standalone server");
  if (countOutcomes(result).FAIL > 0)
    for (const line of stderrLines) print(`${suite.name} ${server}! ${line}`);
  return result;
}

for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(1));
const runs: SuiteRun[] = [];
for (const suite of selectSuites(positionals)) {
  const results = new Map<string, SuiteResult>();
  for (const server of servers) results.set(server, await runSuite(suite, server));
  runs.push({ suite, results });
  const skipReason = [...results.values()].find((result) => result.skipReason !== null)?.skipReason;
  if (skipReason !== undefined) print(`skipped: ${suite.name}: ${skipReason}`);
  print(`\n${formatSuiteTable({ suite, results })}\n`);
}
print(`${formatSummaryTable(runs, servers)}\n`);
const counts = runs.flatMap(({ results }) => [...results.values()].map(countOutcomes));
const passedCount = counts.reduce((sum, { ok }) => sum + ok, 0);
const failedCount = counts.reduce((sum, { FAIL }) => sum + FAIL, 0);
process.exitCode = printTotals({ passed: passedCount, failed: failedCount });
