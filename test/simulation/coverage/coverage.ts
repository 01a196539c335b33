// Measures how much of src/core the simulations cover.
//   npm run simulate:coverage [-- --seeds 1000] [--details]
// Fails if coverage is below the thresholds, or if an uncalled function is not listed in unreachable.ts. The
// last line of output is "N passed, N failed".
import { parseArgs } from "node:util";
import { listSourceFiles, measureCoverage, type FileCoverage } from "./measure.ts";
import { unreachableFunctions } from "./unreachable.ts";

const minLineCoveragePercent = 95;
const minBranchCoveragePercent = 90;
/** The directories of src/core that are measured. */
const directoriesByArea: Readonly<Record<string, readonly string[]>> = {
  Zab: ["zab/*", "zab/leader", "zab/learner"],
  election: ["zab/election"],
  roles: ["zab/peer"],
  sessions: ["requests/sessions"],
  "request pipeline": ["requests/*", "requests/pipeline", "requests/clients", "requests/limits"],
  writes: ["requests/writes"],
  watches: ["requests/watches"],
  storage: ["storage"],
};

const { values } = parseArgs({
  options: { seeds: { type: "string", default: "1000" }, details: { type: "boolean", default: false } },
});
const print = (line: string): void => void process.stdout.write(`${line}\n`);
process.env["WHOLE"] = "1";
process.env["SEEDS"] ??= "8";

const failures: string[] = [];
const coverage = await measureCoverage(
  listSourceFiles(Object.values(directoriesByArea).flat()),
  async ({ runSimulations }) => {
    failures.push(...(await runSimulations(Number(values.seeds), print)));
  },
);

if (values.details)
  for (const { file, missedLines, missedBranches } of coverage)
    if (missedLines.length + missedBranches.length > 0)
      print(
        `${file}: lines ${missedLines.join(" ") || "-"}; branches on lines ${missedBranches.join(" ") || "-"}`,
      );
for (const [area, directories] of Object.entries(directoriesByArea)) {
  const files = listSourceFiles(directories);
  print(`${area}: ${formatCoverage(coverage.filter(({ file }) => files.includes(file)))}`);
}
print(`total: ${formatCoverage(coverage)}`);

const { linesPercent, branchesPercent } = computePercentages(coverage);
const uncoveredFunctions = coverage.flatMap(({ file, missedFunctions }) => {
  const exemptNames = Object.values(unreachableFunctions).flatMap((namesByFile) => namesByFile[file] ?? []);
  const names = missedFunctions.filter((name) => !exemptNames.includes(name));
  return names.length === 0 ? [] : [`${file}: ${names.join(", ")}`];
});
const checkErrors = [
  failures.join("\n"),
  linesPercent >= minLineCoveragePercent ? "" : `line coverage is below ${minLineCoveragePercent}%`,
  branchesPercent >= minBranchCoveragePercent ? "" : `branch coverage is below ${minBranchCoveragePercent}%`,
  uncoveredFunctions.length === 0
    ? ""
    : "these functions are never called; cover them, or list a reason in " +
      `unreachable.ts:\n${uncoveredFunctions.join("\n")}`,
];
const failedChecks = checkErrors.filter((text) => text !== "");
for (const text of failedChecks) print(`FAIL: ${text}`);
print(`${checkErrors.length - failedChecks.length} passed, ${failedChecks.length} failed`);
process.exit(failedChecks.length === 0 ? 0 : 1);

function computePercentages(files: readonly FileCoverage[]): {
  linesPercent: number;
  branchesPercent: number;
} {
  const sum = (getCount: (file: FileCoverage) => number): number =>
    files.reduce((total, file) => total + getCount(file), 0);
  return {
    linesPercent:
      100 - (100 * sum(({ missedLines }) => missedLines.length)) / sum(({ lineCount }) => lineCount),
    branchesPercent:
      100 -
      (100 * sum(({ missedBranches }) => missedBranches.length)) / sum(({ branchCount }) => branchCount),
  };
}

function formatCoverage(files: readonly FileCoverage[]): string {
  const percentages = computePercentages(files);
  const lineCount = files.reduce((total, file) => total + file.lineCount, 0);
  const branchCount = files.reduce((total, file) => total + file.branchCount, 0);
  return (
    `${percentages.linesPercent.toFixed(1)}% of ${lineCount} lines, ${percentages.branchesPercent.toFixed(1)}% of ` +
    `${branchCount} branches`
  );
}
