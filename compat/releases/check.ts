/*
 * Checks that the programs of the last release, and the data of every release, work with a built checkout.
 *
 *   npm run compat:releases -- [INTERFACE | INTERFACE/PROGRAM]... [--checkout DIR] [--verbose]
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import { getLoadFactor } from "../../test/harness/loadFactor.ts";
import { check, fail, printTotals, recordResult } from "../../test/harness/results.ts";
import { repoRoot } from "../harness/paths.ts";
import { baseline } from "./baseline.ts";
import {
  buildPrograms,
  compile,
  compilers,
  createProject,
  getProgramArguments,
  programsPath,
} from "./project.ts";

const interfaces = [
  "storage",
  "cli",
  "testing",
  "package",
  "deployment",
  "http",
  "monitoring",
  "logging",
  "library",
  "configuration",
];
/** These programs run once for each release whose data the current recorders have written. */
const perReleasePrograms = ["storage/shutdownFiles", "storage/containerVolumes"];
const workerCount = 5;
const programTimeoutMs = 600_000;

const { values: options, positionals: selection } = parseArgs({
  options: { checkout: { type: "string" }, verbose: { type: "boolean" } },
  allowPositionals: true,
});

function selectPrograms(): string[] {
  const programs = interfaces.flatMap((name) =>
    readdirSync(join(repoRoot, programsPath, name))
      .filter((file) => file.endsWith(".ts"))
      .map((file) => `${name}/${basename(file, ".ts")}`),
  );
  const unknown = selection.find((name) => !interfaces.includes(name) && !programs.includes(name));
  if (unknown !== undefined) {
    process.stderr.write(
      `no interface or program is named "${unknown}"; choose from ${interfaces.join(", ")}\n`,
    );
    process.exit(2);
  }
  if (selection.length === 0) return programs;
  return programs.filter((program) => selection.includes(program) || selection.includes(dirname(program)));
}

function listRuns(program: string): string[] {
  if (!perReleasePrograms.includes(program)) return [program];
  const dataDir = join(repoRoot, "compat/releases/data");
  return readdirSync(dataDir)
    .filter((release) => existsSync(join(dataDir, release, "containers.tgz")))
    .map((release) => `${program} ${release}`);
}

/** A name may leave the baseline only with an upgrade step. */
function checkRemovedNames(): void {
  const read = (path: string): string => readFileSync(join(repoRoot, path), "utf8");
  const removed: Record<string, string> = JSON.parse(read("compat/releases/baseline/removed.json"));
  const [notes] = read("CHANGELOG.md").split(`\n## ${baseline.version}\n`);
  const names = Object.values(removed).flatMap((list) => list.split(" "));
  assert.deepEqual(
    names.filter((name) => !notes.includes(`\`${name}\``)),
    [],
  );
}

/** Runs one program, records its results and prints its progress line. */
async function runProgram(program: string, workerId: number): Promise<void> {
  const startMs = performance.now();
  const child = spawn(process.execPath, getProgramArguments(program), {
    cwd: projectDir,
    // findFreePort gives each worker its own range. These ranges lie below the ports in the stored data.
    env: { ...process.env, MOCHA_WORKER_ID: String(workerId) },
    stdio: ["ignore", "pipe", "pipe"],
    timeout: Math.round(programTimeoutMs * getLoadFactor()),
  });
  const stopChild = (): void => void child.kill();
  process.on("exit", stopChild);
  let stderr = "";
  child.stderr.on("data", (chunk) => (stderr += chunk));
  let checkCount = 0;
  let hasSkipped = false;
  createInterface({ input: child.stdout }).on("line", (line) => {
    const hasPassed = line.startsWith("ok ");
    if (hasPassed || line.startsWith("FAIL ")) {
      recordResult(hasPassed);
      checkCount++;
    }
    hasSkipped ||= line.startsWith("skipped: ");
    if (!hasPassed || options.verbose) process.stdout.write(`${line}\n`);
  });
  await once(child, "close");
  process.off("exit", stopChild);

  if (child.exitCode !== 0)
    fail(`${program} ${child.killed ? "timed out" : "did not finish"}: ${stderr.trim()}`);
  else if (checkCount === 0 && !hasSkipped) fail(`${program} ran no checks`);
  const seconds = Math.round((performance.now() - startMs) / 1000);
  process.stdout.write(
    `[${++finishedCount}/${programs.length}] ${program}: ran ${checkCount} in ${seconds} s\n`,
  );
}

async function runWorker(workerId: number): Promise<void> {
  for (let program = pending.shift(); program !== undefined; program = pending.shift())
    await runProgram(program, workerId);
}

async function checkLibraryTypes(): Promise<void> {
  if (selection.length > 0 && !selection.includes("library")) return;
  for (const compiler of compilers)
    await check(`the library programs compile with ${compiler}`, () =>
      compile(projectDir, compiler, ["-p", "library"]),
    );
}

for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
const programs = selectPrograms().flatMap(listRuns);
const pending = [...programs];
let finishedCount = 0;
process.stdout.write("compiling the programs in a temporary project\n");
const projectDir = createProject(options.checkout ?? repoRoot);
await check("the changelog names everything that was removed", async () => checkRemovedNames());
await check("all programs compile", () => buildPrograms(projectDir));
await Promise.all([checkLibraryTypes(), ...Array.from({ length: workerCount }, (_, id) => runWorker(id))]);
process.exit(printTotals());
