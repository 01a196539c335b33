// Measures this checkout beside ZooKeeper, and writes docs/benchmarks.md, its chart, and the figures in the
// README and the sizing guide. The results directory gets a full report. Linux only. See README.md in this
// directory.
//
//   npm run bench -- [--out DIR] [--fresh] [--smoke] [--render RESULTS_DIR]
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { loadavg } from "node:os";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { getLauncher, repoRoot } from "../compat/harness/paths.ts";
import {
  generatedSections,
  renderPages,
  renderReport,
  replaceSection,
  type PartlyGeneratedPage,
  type Run,
} from "./report/pages.ts";
import { listSteps } from "./report/plan.ts";
import { computeFingerprint, readSetup } from "./report/setup.ts";
import { readStepResults, runStep, saveStepResults } from "./report/steps.ts";

const maxQuietLoad = 1;

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const readPage = (page: string): string => readFileSync(join(repoRoot, page), "utf8");
const getMessage = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Runs the steps that have no saved results, and returns the results directory. */
async function measure(isSmoke: boolean, isFresh: boolean): Promise<string> {
  if (process.platform !== "linux") throw new Error("the benchmarks read /proc; run them on Linux");
  // Fail now rather than after the measurements.
  for (const page of Object.keys(generatedSections) as PartlyGeneratedPage[])
    replaceSection(page, readPage(page), "");
  const setup = readSetup();
  const fingerprint = computeFingerprint(setup);
  const dir = join(repoRoot, ".cache/bench", `${isSmoke ? "smoke-" : ""}${fingerprint}`);
  if (isFresh) rmSync(dir, { recursive: true, force: true });
  mkdirSync(dir, { recursive: true });
  writeFileSync(join(dir, "run.json"), JSON.stringify({ setup, isSmoke }));
  const steps = listSteps(isSmoke);
  const pendingSteps = steps.filter((step) => readStepResults(dir, step) === undefined);
  print(`${steps.length - pendingSteps.length} of ${steps.length} steps have results in ${dir}`);
  if (pendingSteps.length === 0) return dir;
  const [load] = loadavg();
  if (load > maxQuietLoad) print(`warning: the load average is ${load.toFixed(1)}; stop other programs`);
  execFileSync("npm", ["run", "--silent", "build"], { cwd: repoRoot, stdio: "inherit" });
  execFileSync(getLauncher("apache"), ["--fetch"], { stdio: "inherit" });
  for (const [i, step] of pendingSteps.entries()) {
    const minutes = Math.ceil(pendingSteps.slice(i).reduce((sum, { seconds }) => sum + seconds, 0) / 60);
    const estimate = isSmoke ? "" : ` (about ${minutes} min left)`;
    process.stdout.write(`[${steps.indexOf(step) + 1}/${steps.length}] ${step.name}${estimate} ... `);
    const [logFile, startMs] = [join(dir, `${step.name}.log`), performance.now()];
    const results = await runStep(step, logFile).catch((error: unknown) =>
      print(`failed: ${getMessage(error)}; see ${logFile}`),
    );
    if (computeFingerprint(setup) !== fingerprint)
      throw new Error("src/ or protocol/ changed during the run; undo the change to resume");
    if (results === undefined) continue;
    saveStepResults(dir, step, results);
    print(`${Math.round((performance.now() - startMs) / 1000)} s`);
  }
  return dir;
}

function readRun(dir: string): Run {
  const runFile = join(dir, "run.json");
  if (!existsSync(runFile))
    throw new Error(`--render: ${runFile} is missing; name a directory in .cache/bench`);
  const { setup, isSmoke }: Omit<Run, "steps"> = JSON.parse(readFileSync(runFile, "utf8"));
  const missingNames: string[] = [];
  const steps = listSteps(isSmoke).flatMap((step) => {
    const results = readStepResults(dir, step);
    if (results === undefined) missingNames.push(step.name);
    return results === undefined ? [] : { ...step, ...results };
  });
  if (missingNames.length > 0)
    throw new Error(
      `no results for ${missingNames.join(", ")}; rerun the benchmark to measure only these steps`,
    );
  return { setup, isSmoke, steps };
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      out: { type: "string" },
      fresh: { type: "boolean", default: false },
      smoke: { type: "boolean", default: false },
      render: { type: "string" },
    },
  });
  const requireOutputDir = (isSmoke: boolean): void => {
    if (isSmoke && values.out === undefined)
      throw new Error("the figures of a smoke run must not replace the manual's; add --out DIR");
  };
  requireOutputDir(values.smoke);
  const resultsDir = values.render ?? (await measure(values.smoke, values.fresh));
  const run = readRun(resultsDir);
  requireOutputDir(run.isSmoke);
  const files = { ...renderPages(run, readPage), [resolve(resultsDir, "report.md")]: renderReport(run) };
  for (const [name, text] of Object.entries(files)) {
    const path = resolve(values.out ?? repoRoot, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    print(`wrote ${path}`);
  }
}

// Exit through `process.exit`, whose handler stops the running step.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
  process.on(signal, () => {
    print("\ninterrupted; run the command again without --fresh to resume");
    process.exit(1);
  });
await main().catch((error: unknown) => {
  process.stderr.write(`${getMessage(error)}\n`);
  process.exit(1);
});
