import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { repoRoot } from "../../compat/harness/paths.ts";
import type { BenchmarkResults } from "../samples.ts";
import { createBenchDir } from "../servers.ts";
import type { Step } from "./plan.ts";

/** A step that takes this long beyond its expected duration is assumed to hang. */
const maxOverrunSeconds = 900;

/** Returns a step's saved results, unless they are missing or come from a different command. */
export function readStepResults(dir: string, { name, command }: Step): BenchmarkResults | undefined {
  const path = join(dir, `${name}.json`);
  if (!existsSync(path)) return undefined;
  const saved: { command: string[]; results: BenchmarkResults } = JSON.parse(readFileSync(path, "utf8"));
  return saved.command.join(" ") === command.join(" ") ? saved.results : undefined;
}

export function saveStepResults(dir: string, { name, command }: Step, results: BenchmarkResults): void {
  const path = join(dir, `${name}.json`);
  writeFileSync(`${path}.tmp`, JSON.stringify({ command, results }));
  renameSync(`${path}.tmp`, path);
}

/** Runs a step with its output in `logFile`. Leaves no process or data behind, even if this process exits. */
export async function runStep({ command, seconds }: Step, logFile: string): Promise<BenchmarkResults> {
  const [program, ...args] = command;
  const tempDir = createBenchDir();
  const resultsFile = join(tempDir, "results.json");
  const log = openSync(logFile, "w");
  const child = spawn(process.execPath, ["--import", "tsx", join("bench", program), ...args], {
    cwd: repoRoot,
    env: { ...process.env, TMPDIR: tempDir, BENCH_TMP: tempDir, BENCH_RESULTS: resultsFile },
    stdio: ["ignore", log, log],
    // The process group also contains the step's servers and load generators.
    detached: true,
  });
  const cleanUp = (): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    } catch {
      // All processes of the group have exited.
    }
    rmSync(tempDir, { recursive: true, force: true, maxRetries: 5 });
  };
  process.once("exit", cleanUp);
  const timeoutSeconds = seconds + maxOverrunSeconds;
  const timeout = AbortSignal.timeout(timeoutSeconds * 1000);
  try {
    const [code, signal] = await once(child, "exit", { signal: timeout });
    if (code !== 0) throw new Error(`${program} exited with ${signal ?? `code ${code}`}`);
    return JSON.parse(readFileSync(resultsFile, "utf8"));
  } catch (error) {
    throw timeout.aborted ? new Error(`${program} did not finish within ${timeoutSeconds} s`) : error;
  } finally {
    process.off("exit", cleanUp);
    cleanUp();
    closeSync(log);
  }
}
