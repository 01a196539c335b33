// Forces each condition of the election and of the log directory decision to true and to false, and checks
// that a deterministic test fails. See test/README.md.
//
//   npx tsx test/simulation/conditions/mutate.ts [--grep MUTANT_PATTERN] [PATH...]
import { parseArgs } from "node:util";
import { printTotals, recordResult, report } from "../../harness/results.ts";
import { equivalentMutants } from "./equivalentMutants.ts";
import type { Mutant } from "./instrumenter.ts";
import { targets, testFiles } from "./targets.ts";
import { isCoveredBy, loadTests, runTest, type TestRun } from "./testRunner.ts";

const { values: options, positionals: paths } = parseArgs({
  options: { grep: { type: "string", default: "" } },
  allowPositionals: true,
});

function isSelected(file: string): boolean {
  return paths.length === 0 || paths.some((path) => file.startsWith(path));
}

function abort(message: string): never {
  report(false, message);
  process.exit(printTotals());
}

async function runWithoutMutant(test: Mocha.Test): Promise<TestRun> {
  const run = await runTest(test);
  if (run.error !== null) abort(`"${test.fullTitle()}" fails without a mutant: ${run.error.message}`);
  return run;
}

/** Runs the tests that cover the mutant, in the order of `baseline`, until one fails. */
async function isKilled(mutant: Mutant, baseline: readonly TestRun[]): Promise<boolean> {
  for (const run of baseline) {
    if (!isCoveredBy(mutant, run)) continue;
    const { error } = await runTest(run.test, mutant, 20 * run.evaluationCount + 10_000);
    if (error === null) continue;
    // An earlier mutant may have corrupted state that the tests share.
    await runWithoutMutant(run.test);
    return true;
  }
  return false;
}

async function checkFile(
  file: string,
  mutants: readonly Mutant[],
  baseline: readonly TestRun[],
): Promise<void> {
  const reasonByName = equivalentMutants[file] ?? {};
  const counts = { killed: 0, listed: 0, open: 0 };
  for (const mutant of mutants.filter(({ name }) => new RegExp(options.grep).test(name))) {
    const isListed = Boolean(reasonByName[mutant.name]);
    const hasSurvived = !(await isKilled(mutant, baseline));
    counts[hasSurvived ? (isListed ? "listed" : "open") : "killed"]++;
    if (hasSurvived === isListed) recordResult(true);
    else
      report(false, `${file}:${mutant.line} ${isListed ? "listed, but killed" : "survived"}: ${mutant.name}`);
  }
  for (const name of Object.keys(reasonByName))
    if (!mutants.some((mutant) => mutant.name === name))
      report(false, `${file} listed, but missing: ${name}`);
  process.stdout.write(`${file}: ${counts.killed} killed, ${counts.listed} listed, ${counts.open} open\n`);
}

// Rewriting would store a mutant's output as the expected output.
delete process.env["REWRITE"];
for (const path of paths)
  if (!targets.some(({ file }) => file.startsWith(path))) abort(`${path} matches no file in targets.ts`);
for (const file of Object.keys(equivalentMutants))
  if (!targets.some((target) => target.file === file)) report(false, `${file} is listed, but is no target`);

// All targets are instrumented, so that the evaluation limit also ends a loop in a caller.
const { tests, mutants } = await loadTests(testFiles, targets);
process.stdout.write(`running ${tests.length} tests without a mutant\n`);
const baseline: TestRun[] = [];
for (const test of tests) baseline.push(await runWithoutMutant(test));
baseline.sort((a, b) => a.durationMs - b.durationMs);
for (const { file } of targets.filter((target) => isSelected(target.file))) {
  const fileMutants = mutants.filter((mutant) => mutant.file === file);
  process.stdout.write(`${file}: ${fileMutants.length} mutants\n`);
  await checkFile(file, fileMutants, baseline);
}
process.exit(printTotals());
