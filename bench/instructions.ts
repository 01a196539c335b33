// Uses valgrind to count the instructions per request in the core, broken down by function. The counts are
// unaffected by machine load, and they reveal V8 overhead such as method lookups. They do not translate
// directly to time: a loop over bytes executes several instructions at once, whereas a memory access stalls.
// Requires valgrind and takes several minutes per workload.
//
//   npx tsx bench/instructions.ts [--top 50] [set-100B ...]
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { joinInOne } from "../scripts/joinModules.mjs";
import { printTable } from "./table.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { top: { type: "string", default: "50" } },
});
/**
 * Iteration counts of the two runs. The extra iterations of the longer run execute only code that is already
 * compiled.
 */
const turns = [50, 100] as const;
/**
 * bench/core.ts uses 64 connections with 16 requests each, and runs as many warm-up iterations as measured
 * iterations.
 */
const requests = (turns[1] - turns[0]) * 2 * 64 * 16;

/** Maps addresses to V8-compiled functions, using the perf map file written by `--perf-basic-prof`. */
class CompiledCode {
  readonly #starts: number[] = [];
  readonly #codes = new Map<number, { readonly end: number; readonly name: string }>();

  constructor(map: string) {
    for (const line of map.split("\n")) {
      const [start, size, ...name] = line.split(" ");
      if (size === undefined) continue;
      const at = Number.parseInt(start, 16);
      // Addresses are reused. Keep the last entry, which occupied the address the longest.
      if (!this.#codes.has(at)) this.#starts.push(at);
      const text = name.join(" ").replace(/ (?:file:\/\/)?\/\S*\//, " ");
      this.#codes.set(at, { end: at + Number.parseInt(size, 16), name: text });
    }
    this.#starts.sort((a, b) => a - b);
  }

  nameAt(address: number): string {
    let low = 0;
    let high = this.#starts.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#starts[middle] <= address) low = middle + 1;
      else high = middle;
    }
    const code = low === 0 ? undefined : this.#codes.get(this.#starts[low - 1]);
    return code !== undefined && address < code.end ? code.name : "unknown";
  }
}

/** Returns the instruction count per function from an uncompressed callgrind output file. */
function countsOf(output: string, compiled: CompiledCode): Map<string, number> {
  const counts = new Map<string, number>();
  let name = "";
  let isCall = false;
  for (const line of output.split("\n")) {
    if (line.startsWith("fn=")) name = line.slice(3);
    else if (line.startsWith("calls=")) isCall = true;
    else if (line.startsWith("0x") && isCall) isCall = false;
    else if (line.startsWith("0x")) {
      const [address, , count] = line.split(" ");
      const isOurs = name.startsWith("???") || name.startsWith("0x");
      const key = isOurs ? compiled.nameAt(Number.parseInt(address, 16)) : name;
      counts.set(key, (counts.get(key) ?? 0) + Number(count));
    }
  }
  return counts;
}

async function run(
  program: string,
  folder: string,
  work: string,
  count: number,
): Promise<Map<string, number>> {
  const output = join(folder, `${count}.out`);
  const valgrind = ["--tool=callgrind", "--dump-instr=yes", "--compress-pos=no", "--compress-strings=no"];
  // With fixed seeds and no background threads, V8 compiles the same functions at the same point in every
  // run.
  const node = [
    "--single-threaded",
    "--predictable",
    "--hash-seed=1",
    "--random-seed=1",
    "--perf-basic-prof",
    // Make the heap large enough that the garbage collector never starts marking, because the timing of that
    // is nondeterministic.
    "--initial-old-space-size=1500",
    program,
    work,
    "--times",
    "1",
    "--turns",
    `${count}`,
  ];
  const args = [...valgrind, `--callgrind-out-file=${output}`, process.execPath, ...node];
  const child = spawn("valgrind", args, { stdio: "ignore" });
  const [code] = (await once(child, "exit")) as [number | null];
  if (code !== 0) throw new Error(`valgrind ended with ${code}: ${args.join(" ")}`);
  const map = `/tmp/perf-${child.pid}.map`;
  const counts = countsOf(readFileSync(output, "utf8"), new CompiledCode(readFileSync(map, "utf8")));
  rmSync(map);
  return counts;
}

const folder = mkdtempSync(join(tmpdir(), "zabra-instructions-"));
try {
  const program = join(folder, "core.mjs");
  const entry = join(import.meta.dirname, "core.ts");
  await joinInOne(entry, program);
  for (const work of positionals.length === 0 ? ["set-100B"] : positionals) {
    const before = await run(program, folder, work, turns[0]);
    const after = await run(program, folder, work, turns[1]);
    const costs = [...after]
      .map(([name, count]) => [name, Math.round((count - (before.get(name) ?? 0)) / requests)] as const)
      .toSorted(([, a], [, b]) => b - a);
    const all = costs.reduce((sum, [, cost]) => sum + cost, 0);
    const top = costs.slice(0, Number(values.top)).map(([name, cost]) => [name.slice(0, 100), cost]);
    printTable([[work, "instructions a request"], ["all", all], ...top]);
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}
