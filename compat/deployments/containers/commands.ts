import { spawn, spawnSync, type SpawnOptions } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { poll } from "../../../test/harness/poll.ts";
import { printSkipped } from "../../../test/harness/results.ts";
import { repoRoot } from "../../harness/paths.ts";

/* Helpers for running container engine commands and caching their results. */

/**
 * Returns the cache directory for artifacts that are slow to build. It is safe to delete while no check is
 * running.
 */
export function getCacheDir(): string {
  const dir = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "zabra", "engines");
  mkdirSync(dir, { recursive: true });
  return dir;
}

/**
 * Runs a command to completion and returns its stdout. On failure, throws an error that includes the
 * command's output.
 */
export async function run(args: readonly string[], options: SpawnOptions = {}): Promise<string> {
  const child = spawn(args[0], args.slice(1), { ...options, stdio: ["ignore", "pipe", "pipe"] });
  let stdout = "";
  let combinedOutput = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    stdout += text;
    combinedOutput += text;
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => (combinedOutput += text));
  await once(child, "close");
  if (child.exitCode === 0) return stdout;
  throw new Error(
    `${args.join(" ")} exited with ${child.exitCode ?? child.signalCode}:\n${combinedOutput.slice(-4000)}`,
  );
}

/** Copies the checkout's tracked files and dependencies to the new directory `dir`. */
export async function copyCheckout(dir: string): Promise<void> {
  mkdirSync(dir);
  const script = 'git ls-files -z | xargs -0 cp -a --parents -t "$0" && cp -a node_modules "$0"';
  await run(["sh", "-c", script, dir], { cwd: repoRoot });
}

/** Retries `operation` until it succeeds. Rethrows the last error on timeout. */
export async function eventually<T>(operation: () => Promise<T>, timeoutMs = 120_000): Promise<T> {
  let lastError: unknown;
  const result = await poll(
    async () => {
      try {
        return { value: await operation() };
      } catch (error) {
        lastError = error;
        return false;
      }
    },
    { timeoutMs, intervalMs: 200 },
  );
  if (result === undefined) throw lastError;
  return result.value;
}

/** Returns a skip reason if one of `commands` is missing or the user is not root. Otherwise returns null. */
export function getSkipReason(...commands: readonly string[]): string | null {
  const missingCommand = commands.find(
    (name) => spawnSync("sh", ["-c", 'command -v "$0"', name]).status !== 0,
  );
  if (missingCommand !== undefined) return `${missingCommand} is not installed`;
  return process.getuid?.() === 0 ? null : "requires root";
}

/** If `reason` is not null, reports the check as skipped and exits the process. */
export function skipIfNeeded(reason: string | null): void {
  if (reason === null) return;
  printSkipped(reason);
  process.exit(0);
}
