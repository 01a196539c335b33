// Runs a small Java test suite, alternating between the Zabra test server and Curator's TestingServer. Also
// measures the test server's startup time within a Node process.
//
//   npm run bench -- testing [--rounds 5] [--tests 20]
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { repoRoot } from "../compat/harness/paths.ts";
import { orderForRound } from "./alternatingRuns.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { fetchJars, runCommand } from "./javaTestTools.ts";
import { recordSamples } from "./samples.ts";
import { median, printTable } from "./table.ts";

const { values } = parseArgs({
  options: { rounds: { type: "string", default: "5" }, tests: { type: "string", default: "20" } },
});
const jarDir = fetchJars();
const dir = mkdtempSync(join(tmpdir(), "zabra-bench-"));
const sourceFiles = ["bench/TestSuite.java", "integrations/java/ZabraServer.java"];
runCommand("javac", "-cp", `${jarDir}/*`, "-d", dir, ...sourceFiles);

reportConditionsOnExit();
/**
 * Script that prints the test server's startup time in ms, including the import, and the process's RSS in MB.
 */
const nodeScript = `const startMs = performance.now();
const { startTestServer } = await import("${pathToFileURL(join(repoRoot, "dist", "package", "testing.js")).href}");
const server = await startTestServer();
process.stdout.write(\`\${performance.now() - startMs} \${process.memoryUsage.rss() / 2 ** 20}\`);
await server.stop();`;
const nodeRuns: number[][] = [];
const suiteRuns = { zabra: [] as number[][], curator: [] as number[][] };
for (let round = 0; round < Number(values.rounds); round++) {
  nodeRuns.push(runCommand(process.execPath, "--input-type=module", "-e", nodeScript).split(" ").map(Number));
  for (const name of orderForRound(["zabra", "curator"] as const, round)) {
    const startMs = performance.now();
    const output = runCommand("java", "-cp", `${dir}:${jarDir}/*`, "TestSuite", name, values.tests);
    const durationMs = performance.now() - startMs;
    const [firstTestMs, testsMs, memoryMb] = output.split(" ").map(Number);
    suiteRuns[name].push([firstTestMs, testsMs, memoryMb, durationMs]);
    // TestingServer is ZooKeeper inside the JVM of the tests.
    const server = name === "zabra" ? name : "apache";
    recordSamples({ id: "first", title: "The first test of a Java suite" }, server, {
      durationMs: firstTestMs,
    });
    recordSamples({ id: "suite", title: `A Java suite of ${values.tests} tests` }, server, {
      durationMs,
      memoryMb,
    });
  }
}
rmSync(dir, { recursive: true });

const computeMedians = (runs: readonly number[][]): number[] =>
  runs[0].map((_, column) => median(runs.map((sample) => sample[column])));
const [zabraMedians, curatorMedians] = [computeMedians(suiteRuns.zabra), computeMedians(suiteRuns.curator)];
const labels = [
  "time to finish the first test, ms",
  `${values.tests} tests, ms`,
  "memory, MB",
  "whole process, ms",
];
printTable([
  ["Java test suite", "zabra dev", "TestingServer", "ratio"],
  ...labels.map((label, index) => [
    label,
    zabraMedians[index],
    curatorMedians[index],
    zabraMedians[index] / curatorMedians[index],
  ]),
]);
const [startMs, memoryMb] = computeMedians(nodeRuns);
printTable([
  ["inside a Node process", "median"],
  ["import until the server is ready, ms", startMs],
  ["memory, MB", memoryMb],
]);
