// @ts-check
// Runs one check within its time limit, and judges its output. The working directory is the repository's root.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, closeSync, existsSync, openSync, readFileSync, rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { stripVTControlCharacters } from "node:util";

/** @typedef {Pick<import("./table.mjs").Check, "command" | "limitMinutes">} Check */

/** The time between SIGTERM and SIGKILL, in which a check can stop the process groups that it has created. */
const stopTimeoutMs = 5000;
/** A line in which a check reports a part that it has skipped. */
const skipPattern = /^skip(?:ped|ping)?:? (.*)/gm;

/**
 * Returns the first file or npm script that a command names and that the repository lacks.
 *
 * @param {string} command
 * @returns {string | undefined}
 */
export function findMissingFile(command) {
  const { scripts } = JSON.parse(readFileSync("package.json", "utf8"));
  const scriptNames = Array.from(command.matchAll(/\bnpm (?:run )?(?!ci\b)([\w:-]+)/g), ([, name]) => name);
  const missingScript = scriptNames.find((name) => scripts[name] === undefined);
  if (missingScript !== undefined) return `the npm script ${missingScript}`;
  const text = [command, ...scriptNames.map((name) => scripts[name])].join(" ");
  return text.match(/(?<![\w/])(?:bench|compat|scripts|test)\/[\w./-]+/g)?.find((path) => !existsSync(path));
}

/**
 * Reads the last totals in a check's output: "N passed, N failed", or the summary of Mocha or pytest.
 *
 * @param {string} output
 * @returns {{ passed: number, failed: number }}
 */
function parseTotals(output) {
  const pattern =
    /(\d+) passed(?:, (\d+) failed| in )|^ *(\d+) passing.*\n(?: *\d+ pending\n)?(?: *(\d+) failing)?/gm;
  const [, passed, failed, passing, failing] = [...output.matchAll(pattern)].at(-1) ?? [];
  return { passed: Number(passed ?? passing ?? 0), failed: Number(failed ?? failing ?? 0) };
}

/**
 * Sends SIGTERM to a process group, and SIGKILL if it has not ended in time.
 *
 * @param {number} pid
 * @returns {Promise<void>}
 */
async function stopProcessGroup(pid) {
  try {
    process.kill(-pid, "SIGTERM");
    for (let waitedMs = 0; waitedMs < stopTimeoutMs; waitedMs += 50) {
      await delay(50);
      process.kill(-pid, 0);
    }
    process.kill(-pid, "SIGKILL");
  } catch {
    // The group has no process left.
  }
}

/**
 * Runs the command in its own process group, and returns why it failed, if it did.
 *
 * @param {Check} check
 * @param {RunOptions} options
 * @returns {Promise<string | undefined>}
 */
async function runCommand({ command, limitMinutes }, { logFile, env, hasLowPriority, signal }) {
  // Its input ends if this process is killed, and the check must then not run on without a time limit.
  const watchdog = spawn(
    "bash",
    ["-c", `read pid; read; kill -- -$pid && sleep ${stopTimeoutMs / 1000} && kill -KILL -- -$pid`],
    {
      detached: true,
      stdio: ["pipe", "ignore", "ignore"],
    },
  );
  // Linux may schedule each session as one group, so the new session's group needs the priority too.
  const script = `{ nice >/proc/self/autogroup; } 2>/dev/null; ${command}`;
  const fd = openSync(logFile, "a");
  const args = ["-n", hasLowPriority ? "10" : "0", "bash", "-c", script];
  const child = spawn("nice", args, { env, detached: true, stdio: ["ignore", fd, fd] });
  watchdog.stdin.write(`${child.pid}\n`);
  closeSync(fd);
  const exited = once(child, "exit").then(([code, signalName]) =>
    code === 0 ? undefined : `the command ended with ${signalName ?? `exit code ${code}`}`,
  );
  const timer = new AbortController();
  const onAbort = () => timer.abort();
  signal.addEventListener("abort", onAbort);
  const timedOut = delay(limitMinutes * 60_000, undefined, timer).then(
    () => `the command was stopped at its limit of ${limitMinutes} minutes`,
    () => "the run was interrupted",
  );
  const problem = await Promise.race([exited, timedOut]);
  signal.removeEventListener("abort", onAbort);
  timer.abort();
  if (child.pid !== undefined) await stopProcessGroup(child.pid);
  watchdog.kill("SIGKILL");
  return problem;
}

/**
 * @typedef {object} RunOptions
 * @property {string} logFile Receives the output, and is removed if the check passes.
 * @property {NodeJS.ProcessEnv} env
 * @property {boolean} hasLowPriority
 * @property {AbortSignal} signal Stops the check.
 */

/**
 * A check passes only if its command exits with 0 in time, and counts at least one pass and no failure. A
 * command cannot skip its whole check: it would count nothing.
 *
 * @param {Check} check
 * @param {RunOptions} options
 * @returns {Promise<import("./results.mjs").Outcome>}
 */
export async function runCheck(check, options) {
  const { logFile } = options;
  const startMs = performance.now();
  const missingFile = findMissingFile(check.command);
  let problem =
    missingFile === undefined ? await runCommand(check, options) : `${missingFile} does not exist`;
  const output = existsSync(logFile) ? stripVTControlCharacters(readFileSync(logFile, "utf8")) : "";
  const { passed, failed } = parseTotals(output);
  if (passed + failed === 0) problem ??= "the command counted no test";
  if (problem !== undefined) appendFileSync(logFile, `\n${problem}\n`);
  else if (failed === 0) rmSync(logFile);
  return {
    passed,
    failed: Math.max(failed, problem === undefined ? 0 : 1),
    skippedParts: passed === 0 ? [] : Array.from(output.matchAll(skipPattern), ([, part]) => part),
    seconds: Math.round((performance.now() - startMs) / 1000),
    logFile,
  };
}
