// Measures the wall time and CPU time of starting and closing TestingServer and TestingCluster, alternating
// between Zabra's classes and Curator's. Each round uses a new JVM.
//
//   npm run bench -- start-cost [--rounds 3] [--starts 20]
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { parseArgs } from "node:util";
import { repoRoot } from "../compat/harness/paths.ts";
import { listJavaSources } from "../scripts/packages/javaLibrary.mjs";
import { orderForRound } from "./alternatingRuns.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { fetchJars, runCommand } from "./javaTestTools.ts";
import { median, printTable } from "./table.ts";

const { values } = parseArgs({
  options: { rounds: { type: "string", default: "3" }, starts: { type: "string", default: "20" } },
});
const jarDir = fetchJars();
const dir = mkdtempSync(join(tmpdir(), "zabra-bench-"));
const program = readFileSync(join(repoRoot, "bench/StartCost.java"), "utf8");
const curatorProgram = program
  .replaceAll("import zabra.", "import org.apache.curator.test.")
  .replaceAll("StartCost", "CuratorStartCost");
const sourceFiles = [
  ...listJavaSources(),
  { name: "StartCost.java", data: program },
  { name: "CuratorStartCost.java", data: curatorProgram },
].map(({ name, data }) => {
  writeFileSync(join(dir, basename(name)), data);
  return join(dir, basename(name));
});
runCommand("javac", "-cp", `${jarDir}/*`, "-d", dir, ...sourceFiles);

reportConditionsOnExit();
/** For each round, the lines of output, each split into the workload, the wall time and the CPU time. */
const runsByClass = { StartCost: [] as string[][][], CuratorStartCost: [] as string[][][] };
for (let round = 0; round < Number(values.rounds); round++)
  for (const name of orderForRound(["StartCost", "CuratorStartCost"] as const, round)) {
    const options = ["-cp", `${dir}:${jarDir}/*`, `-Djava.io.tmpdir=${dir}`];
    const lines = runCommand("java", ...options, name, values.starts)
      .trim()
      .split("\n");
    runsByClass[name].push(lines.map((line) => line.split("\t")));
  }
rmSync(dir, { recursive: true });

printTable([
  ["start and close, ms", "Zabra, wall", "Curator, wall", "Zabra, CPU", "Curator, CPU"],
  ...runsByClass.StartCost[0].map(([workload], row) => [
    workload,
    ...[1, 2].flatMap((column) =>
      Object.values(runsByClass).map((runs) => median(runs.map((lines) => Number(lines[row][column])))),
    ),
  ]),
]);
