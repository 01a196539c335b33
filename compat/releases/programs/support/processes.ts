/* Runs the installed package's commands in a temporary directory, with a minimal environment. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { assertMatches, requireValue, scaleTimeout, waitUntil, type Json } from "./checks.ts";

export const checkoutDir = realpathSync("node_modules/zabra");
export const zabraPath = join(checkoutDir, "dist/bin/zabra.js");

/** The default working directory of commands. It is removed when the program exits. */
export const workDir = mkdtempSync(join(tmpdir(), "zabra-release-"));

const children = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
  rmSync(workDir, { recursive: true, force: true, maxRetries: 3 });
});

export type Arguments = readonly (string | number)[];
export type Environment = Readonly<Record<string, string | undefined>>;

export interface CommandOptions {
  /** The executable and its leading arguments. The default is `zabra`. */
  command?: readonly string[];
  cwd?: string;
  env?: Environment;
}

export interface CommandResult {
  code: number | null;
  stdout: string;
  stderr: string;
  /** The nonempty lines of stdout. */
  lines: string[];
  /** Parses stdout as JSON Lines. */
  json(): Json[];
}

export interface ServerProcess {
  pid: number;
  port: number;
  /** The log entry that matched `readyPattern`. */
  ready: Json;
  /** The output so far: parsed JSON lines, `{ text }` for other lines, and `{ stderr }` chunks. */
  log: Json[];
  exited: Promise<number | null>;
  /** Sends a signal, SIGTERM by default, and resolves with the exit code. */
  stop(signal?: NodeJS.Signals): Promise<number | null>;
}

function spawnCommand(
  args: Arguments,
  { command = [process.execPath, zabraPath], cwd = workDir, env }: CommandOptions,
  stdin: "pipe" | "ignore",
): ChildProcess {
  const child = spawn(requireValue(command[0]), [...command.slice(1), ...args.map(String)], {
    cwd,
    env: { PATH: process.env.PATH, HOME: workDir, USER: process.env.USER ?? "", ...env },
    stdio: [stdin, "pipe", "pipe"],
  });
  children.add(child);
  return child.on("exit", () => children.delete(child));
}

/** Runs a command to completion. A command that times out is killed, and its exit code is null. */
export async function run(
  args: Arguments,
  options: CommandOptions & { timeoutMs?: number } = {},
): Promise<CommandResult> {
  const child = spawnCommand(args, options, "pipe");
  const timer = setTimeout(() => child.kill("SIGKILL"), scaleTimeout(options.timeoutMs ?? 100_000));
  let stdout = "";
  let stderr = "";
  child.stdout?.setEncoding("utf8").on("data", (chunk) => (stdout += chunk));
  child.stderr?.setEncoding("utf8").on("data", (chunk) => (stderr += chunk));
  await once(child, "close").finally(() => clearTimeout(timer));
  const lines = stdout.split("\n").filter((line) => line !== "");
  return { code: child.exitCode, stdout, stderr, lines, json: () => lines.map((line) => JSON.parse(line)) };
}

/** Runs `zabra` and asserts that it exits with code 0. */
export async function runSuccessfully(...args: Arguments): Promise<CommandResult> {
  const result = await run(args);
  assertMatches(result.code, 0, `${args.join(" ")}: ${result.stderr}`);
  return result;
}

function parseLogLine(text: string): Json {
  try {
    return JSON.parse(text);
  } catch {
    return { text };
  }
}

/** Starts a long-running command and waits for a line that matches `readyPattern`. */
export async function serve(
  args: Arguments,
  { readyPattern = /^ready: /, ...options }: CommandOptions & { readyPattern?: RegExp } = {},
): Promise<ServerProcess> {
  const child = spawnCommand(args, options, "ignore");
  const exited = once(child, "exit").then(() => child.exitCode);
  const log: Json[] = [];
  child.stderr?.on("data", (chunk) => log.push({ stderr: String(chunk) }));
  const ready = await new Promise<Json>((resolve, reject) => {
    createInterface({ input: requireValue(child.stdout) }).on("line", (line) => {
      const entry = parseLogLine(line);
      log.push(entry);
      if (readyPattern.test(entry.msg ?? entry.text ?? "")) resolve(entry);
    });
    exited.then(
      (code) => reject(new Error(`exited with code ${code}: ${JSON.stringify(log.at(-1))}`)),
      reject,
    );
  });
  function stop(signal: NodeJS.Signals = "SIGTERM"): Promise<number | null> {
    child.kill(signal);
    return exited;
  }

  return { pid: requireValue(child.pid), port: ready.port, ready, log, exited, stop };
}

export async function stopAll(servers: readonly ServerProcess[], signal?: NodeJS.Signals): Promise<void> {
  await Promise.all(servers.map((server) => server.stop(signal)));
}

/** Returns the result of `task`, and kills the servers when it ends, even if it fails. */
export async function killAfter<T>(servers: readonly ServerProcess[], task: Promise<T>): Promise<T> {
  try {
    return await task;
  } finally {
    await stopAll(servers, "SIGKILL");
  }
}

export function waitForLogEntry({ log }: ServerProcess, text: string): Promise<Json> {
  return waitUntil(`a log line with "${text}"`, () => log.find(({ msg }) => msg?.includes(text)));
}

/** Writes a file and creates its parent directories. */
export function writeFile(path: string, content: string | Uint8Array): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}
