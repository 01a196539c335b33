// Measures how much of the core the simulations cover.
//   npm run simulate:coverage [-- --seeds 1000] [--details]
// Fails if coverage is below the thresholds, or if a function is never called and unreachable.ts lists no
// reason for it. The last line of output is "N passed, N failed".
import { parseArgs } from "node:util";
import { filesOf, measure, type FileCoverage } from "./measure.ts";
import { unreachable } from "./unreachable.ts";

const linesPercentMin = 95;
const branchesPercentMin = 90;
/** The directories of src/core that are measured. */
const areas: Readonly<Record<string, readonly string[]>> = {
  Zab: ["zab"],
  election: ["election"],
  roles: ["peer"],
  sessions: ["sessions"],
  "request pipeline": ["server/*", "server/pipeline", "server/clients", "throttle"],
  writes: ["writes"],
  watches: ["watches"],
  storage: ["storage"],
};

const { values } = parseArgs({
  options: { seeds: { type: "string", default: "1000" }, details: { type: "boolean", default: false } },
});
const print = (line: string): void => void process.stdout.write(`${line}\n`);
process.env["WHOLE"] = "1";
process.env["SEEDS"] ??= "8";

const failures: string[] = [];
const coverage = await measure(filesOf(Object.values(areas).flat()), async ({ runSimulations }) => {
  failures.push(...(await runSimulations(Number(values.seeds), print)));
});

if (values.details)
  for (const { file, missedLines, missedBranches } of coverage)
    if (missedLines.length + missedBranches.length > 0)
      print(
        `${file}: lines ${missedLines.join(" ") || "-"}; branches on lines ${missedBranches.join(" ") || "-"}`,
      );
for (const [area, directories] of Object.entries(areas)) {
  const files = filesOf(directories);
  print(`${area}: ${describeShares(coverage.filter(({ file }) => files.includes(file)))}`);
}
print(`all: ${describeShares(coverage)}`);

const { linesPercent, branchesPercent } = sharesOf(coverage);
const unexplained = coverage.flatMap(({ file, missedFunctions }) => {
  const explained = Object.values(unreachable).flatMap((namesByFile) => namesByFile[file] ?? []);
  const names = missedFunctions.filter((name) => !explained.includes(name));
  return names.length === 0 ? [] : [`${file}: ${names.join(", ")}`];
});
const checks = [
  failures.join("\n"),
  linesPercent >= linesPercentMin ? "" : `less than ${linesPercentMin} % of the lines are reached`,
  branchesPercent >= branchesPercentMin
    ? ""
    : `less than ${branchesPercentMin} % of the branches are reached`,
  unexplained.length === 0
    ? ""
    : `never called; reach these, or give a reason in unreachable.ts:\n${unexplained.join("\n")}`,
];
const failed = checks.filter((text) => text !== "");
for (const text of failed) print(`FAIL: ${text}`);
print(`${checks.length - failed.length} passed, ${failed.length} failed`);
process.exit(failed.length === 0 ? 0 : 1);

function sharesOf(files: readonly FileCoverage[]): { linesPercent: number; branchesPercent: number } {
  const sum = (count: (file: FileCoverage) => number): number =>
    files.reduce((total, file) => total + count(file), 0);
  return {
    linesPercent:
      100 - (100 * sum(({ missedLines }) => missedLines.length)) / sum(({ lineCount }) => lineCount),
    branchesPercent:
      100 -
      (100 * sum(({ missedBranches }) => missedBranches.length)) / sum(({ branchCount }) => branchCount),
  };
}

function describeShares(files: readonly FileCoverage[]): string {
  const shares = sharesOf(files);
  const lineCount = files.reduce((total, file) => total + file.lineCount, 0);
  const branchCount = files.reduce((total, file) => total + file.branchCount, 0);
  return `${shares.linesPercent.toFixed(1)} % of ${lineCount} lines, ${shares.branchesPercent.toFixed(1)} % of ${branchCount} branches`;
}
