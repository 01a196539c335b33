// @ts-check
// Runs the external commands of the build and release scripts. No command goes through a shell.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";

/** An expected failure, which the scripts report to the user without a stack trace. */
export class UserError extends Error {}

/**
 * Returns the command line that starts npm. On Windows, `npm.cmd` can only be started through a shell, which
 * would split paths at spaces, so Node runs npm's script instead.
 *
 * @returns {string[]}
 */
export function getNpmCommand() {
  if (process.platform !== "win32") return ["npm"];
  const script = [
    process.env["npm_execpath"] ?? "",
    join(dirname(process.execPath), "node_modules", "npm", "bin", "npm-cli.js"),
  ].find((path) => basename(path) === "npm-cli.js" && existsSync(path));
  if (script === undefined)
    throw new UserError(`npm was not found next to ${process.execPath}; start this script with npm run`);
  return [process.execPath, script];
}

/**
 * Returns the command's standard output. Throws a `UserError` with the end of its output if it fails.
 *
 * @param {readonly string[]} args
 * @param {string} [cwd]
 * @returns {string}
 */
export function runCommand(args, cwd) {
  const { status, signal, stdout, stderr, error } = spawnSync(args[0], args.slice(1), {
    cwd,
    encoding: "utf8",
    maxBuffer: 1 << 28,
  });
  if (error !== undefined)
    throw new UserError(
      `failed to start ${args[0]}: ${"code" in error ? String(error.code) : error.message}`,
    );
  if (status === 0) return stdout;
  const outputTail = (stderr.trim() || stdout.trim()).split("\n").slice(-10).join("\n");
  const outcome = signal === null ? `exited with code ${status}` : `was killed by ${signal}`;
  throw new UserError(`${args.join(" ")} ${outcome}:\n${outputTail}`);
}

/**
 * @param {...string} args
 * @returns {boolean}
 */
export function canRun(...args) {
  return spawnSync(args[0], args.slice(1), { stdio: "ignore" }).status === 0;
}

/**
 * Runs a script's main function, and reports a `UserError` or an invalid option without a stack trace.
 *
 * @param {() => void | Promise<void>} main
 * @param {number} [errorExitCode]
 * @returns {Promise<void>}
 */
export async function runMain(main, errorExitCode = 1) {
  try {
    await main();
  } catch (error) {
    const isOptionError =
      error instanceof TypeError && "code" in error && String(error.code).startsWith("ERR_PARSE_ARGS_");
    if (!(error instanceof UserError) && !isOptionError) throw error;
    process.stderr.write(`${error.message}\n`);
    process.exitCode = errorExitCode;
  }
}
