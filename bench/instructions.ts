// Uses valgrind to count the instructions per request in the server core, broken down by function. The counts
// are unaffected by machine load, and they reveal V8 overhead such as method lookups. They are not
// proportional to time: the CPU runs several instructions per cycle in a tight loop, but stalls on memory
// access. Requires valgrind and takes several minutes per workload.
//
//   npx tsx bench/instructions.ts [--top 50] [set-100B ...]
//   npx tsx bench/instructions.ts --baseline COMMIT|release [set-100B ...]
//
// With --baseline, also measures that commit or the last release, and fails for each workload that needs over
// 3% more instructions than it did there. The default is then every workload.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { repoRoot } from "../compat/harness/paths.ts";
import { baseline } from "../compat/releases/baseline.ts";
import { bundleToFile } from "../scripts/bundleModules.mjs";
import { printTotals, report } from "../test/harness/results.ts";
import { coreWorkloads } from "./coreWorkloads.ts";
import { printTable } from "./table.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { top: { type: "string", default: "50" }, baseline: { type: "string" } },
});
const workloadNames = Object.keys(coreWorkloads);
for (const name of positionals)
  if (!workloadNames.includes(name))
    throw new Error(`unknown workload ${name}; use ${workloadNames.join(", ")}`);
const maxIncreasePercent = 3;
/**
 * Iteration counts for the short and long runs. Subtracting one run from the other removes startup and JIT
 * compilation costs.
 */
const iterationCounts = [50, 100] as const;
/**
 * bench/core.ts uses 64 connections with 16 requests each, and runs as many warm-up iterations as measured
 * iterations.
 */
const requestCount = (iterationCounts[1] - iterationCounts[0]) * 2 * 64 * 16;

/** Maps addresses to V8-compiled functions, using the perf map file written by `--perf-basic-prof`. */
class PerfMap {
  readonly #startAddresses: number[] = [];
  readonly #symbols = new Map<number, { readonly end: number; readonly name: string }>();

  constructor(text: string) {
    for (const line of text.split("\n")) {
      const [start, size, ...nameParts] = line.split(" ");
      if (size === undefined) continue;
      const startAddress = Number.parseInt(start, 16);
      // V8 reuses code addresses. Keep the last symbol for each address, because it is the longest-lived.
      if (!this.#symbols.has(startAddress)) this.#startAddresses.push(startAddress);
      const symbolName = nameParts.join(" ").replace(/ (?:file:\/\/)?\/\S*\//, " ");
      this.#symbols.set(startAddress, { end: startAddress + Number.parseInt(size, 16), name: symbolName });
    }
    this.#startAddresses.sort((a, b) => a - b);
  }

  findSymbol(address: number): string {
    let low = 0;
    let high = this.#startAddresses.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#startAddresses[middle] <= address) low = middle + 1;
      else high = middle;
    }
    const symbol = low === 0 ? undefined : this.#symbols.get(this.#startAddresses[low - 1]);
    return symbol !== undefined && address < symbol.end ? symbol.name : "unknown";
  }
}

/** Returns the instruction count per function from an uncompressed callgrind output file. */
function parseCallgrindCounts(output: string, perfMap: PerfMap): Map<string, number> {
  const counts = new Map<string, number>();
  let name = "";
  let isCall = false;
  for (const line of output.split("\n")) {
    if (line.startsWith("fn=")) name = line.slice(3);
    else if (line.startsWith("calls=")) isCall = true;
    else if (line.startsWith("0x") && isCall) isCall = false;
    else if (line.startsWith("0x")) {
      const [address, , count] = line.split(" ");
      const isJitCode = name.startsWith("???") || name.startsWith("0x");
      const key = isJitCode ? perfMap.findSymbol(Number.parseInt(address, 16)) : name;
      counts.set(key, (counts.get(key) ?? 0) + Number(count));
    }
  }
  return counts;
}

/** Runs the workload under a valgrind tool. Returns the tool's output file and the process ID. */
async function runValgrind(
  [tool, ...toolArgs]: readonly string[],
  program: string,
  workload: string,
  iterations: number,
  extraNodeArgs: readonly string[] = [],
): Promise<{ output: string; pid: number | undefined }> {
  const outputFile = join(dir, `${iterations}.out`);
  const valgrindArgs = [`--tool=${tool}`, `--${tool}-out-file=${outputFile}`, ...toolArgs];
  // With fixed seeds and no background threads, V8 compiles the same functions at the same point in every
  // run.
  const nodeArgs = [
    "--single-threaded",
    "--predictable",
    "--hash-seed=1",
    "--random-seed=1",
    ...extraNodeArgs,
    // Use a heap large enough that GC marking, whose timing is nondeterministic, never starts.
    "--initial-old-space-size=1500",
    program,
    workload,
    "--times",
    "1",
    "--turns",
    `${iterations}`,
  ];
  const args = [...valgrindArgs, process.execPath, ...nodeArgs];
  const child = spawn("valgrind", args, { cwd: dir, stdio: "ignore" });
  const [exitCode] = (await once(child, "exit")) as [number | null];
  if (exitCode !== 0) throw new Error(`valgrind exited with code ${exitCode}: ${args.join(" ")}`);
  return { output: readFileSync(outputFile, "utf8"), pid: child.pid };
}

async function profileWorkload(
  program: string,
  workload: string,
  iterations: number,
): Promise<Map<string, number>> {
  const tool = ["callgrind", "--dump-instr=yes", "--compress-pos=no", "--compress-strings=no"];
  const { output, pid } = await runValgrind(tool, program, workload, iterations, ["--perf-basic-prof"]);
  const mapFile = `/tmp/perf-${pid}.map`;
  const counts = parseCallgrindCounts(output, new PerfMap(readFileSync(mapFile, "utf8")));
  rmSync(mapFile);
  return counts;
}

/** Returns the instructions per request. Cachegrind is faster than callgrind, but cannot name JIT code. */
async function measureTotal(program: string, workload: string): Promise<number> {
  const totals: number[] = [];
  for (const iterations of iterationCounts) {
    const { output } = await runValgrind(["cachegrind", "--cache-sim=no"], program, workload, iterations);
    totals.push(Number(/^summary: (\d+)/m.exec(output)?.[1]));
  }
  return Math.round((totals[1] - totals[0]) / requestCount);
}

/** Returns the instructions per request of each function, in descending order. */
async function measureCosts(program: string, workload: string): Promise<(readonly [string, number])[]> {
  const shortRunCounts = await profileWorkload(program, workload, iterationCounts[0]);
  const longRunCounts = await profileWorkload(program, workload, iterationCounts[1]);
  const names = new Set([...shortRunCounts.keys(), ...longRunCounts.keys()]);
  const getCost = (name: string): number =>
    ((longRunCounts.get(name) ?? 0) - (shortRunCounts.get(name) ?? 0)) / requestCount;
  return Array.from(names, (name) => [name, getCost(name)] as const).toSorted(([, a], [, b]) => b - a);
}

function sumCosts(costs: readonly (readonly [string, number])[]): number {
  return Math.round(costs.reduce((sum, [, cost]) => sum + cost, 0));
}

async function printProfiles(program: string, workloads: readonly string[]): Promise<void> {
  for (const workload of workloads) {
    const costs = await measureCosts(program, workload);
    const topCosts = costs
      .slice(0, Number(values.top))
      .map(([name, cost]) => [name.slice(0, 100), Math.round(cost)]);
    printTable([[workload, "instructions/request"], ["total", sumCosts(costs)], ...topCosts]);
  }
}

/** Bundles the commit's own bench/core.ts, which matches the interfaces of its core. */
async function bundleCommit(commit: string): Promise<string> {
  const [archive, sourceDir, program] = ["base.tar", "base", "base.mjs"].map((name) => join(dir, name));
  execFileSync("git", ["archive", "--output", archive, commit], { cwd: repoRoot });
  mkdirSync(sourceDir);
  execFileSync("tar", ["-xf", archive, "-C", sourceDir]);
  symlinkSync(join(repoRoot, "node_modules"), join(sourceDir, "node_modules"));
  await bundleToFile(join(sourceDir, "bench", "core.ts"), program);
  return program;
}

async function compareWithCommit(
  program: string,
  commit: string,
  workloads: readonly string[],
): Promise<void> {
  const baselineProgram = await bundleCommit(commit);
  for (const workload of workloads) {
    const baselineTotal = await measureTotal(baselineProgram, workload);
    const total = await measureTotal(program, workload);
    const increasePercent = (total / baselineTotal - 1) * 100;
    report(
      baselineTotal > 0 && total > 0 && increasePercent <= maxIncreasePercent,
      `${workload}: ${total} instructions per request, and ${baselineTotal} at ${commit} ` +
        `(${increasePercent < 0 ? "" : "+"}${increasePercent.toFixed(1)}%, limit +${maxIncreasePercent}%)`,
    );
  }
  process.exitCode = printTotals();
}

const dir = mkdtempSync(join(tmpdir(), "zabra-instructions-"));
try {
  const program = join(dir, "core.mjs");
  await bundleToFile(join(repoRoot, "bench", "core.ts"), program);
  if (values.baseline === undefined)
    await printProfiles(program, positionals.length === 0 ? ["set-100B"] : positionals);
  else {
    const commit = values.baseline === "release" ? baseline.commit : values.baseline;
    await compareWithCommit(program, commit, positionals.length === 0 ? workloadNames : positionals);
  }
} finally {
  rmSync(dir, { recursive: true, force: true });
}
