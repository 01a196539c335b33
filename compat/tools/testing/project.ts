/* Functions for the checks that continue in a project of the testing guide. */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { check } from "../../../test/harness/results.ts";
import { runScript } from "../../deployments/manual/shell.ts";
import { repoRoot } from "../../harness/paths.ts";
import { isRoot, type Shell } from "./user.ts";

/** Runs a script, and returns its standard output and standard error. */
export function run(shell: Shell, script: string): Promise<string> {
  return runScript(`exec 2>&1\n${script}`, { ...shell, timeout: 300_000 });
}

/** Asserts that a command fails with output that matches the pattern. */
export async function assertFails(shell: Shell, command: string, pattern: RegExp): Promise<void> {
  assert.match(await run(shell, `if ${command}; then exit 1; fi`), pattern);
}

export function writeProjectFile({ cwd }: Shell, name: string, text: string): void {
  mkdirSync(dirname(join(cwd, name)), { recursive: true });
  writeFileSync(join(cwd, name), text);
}

/** Copies a file of the checkout into the project. */
export function copyIntoProject({ cwd }: Shell, source: string, name: string): void {
  cpSync(join(repoRoot, source), join(cwd, name));
}

/**
 * Runs a check in its own mount and network namespaces, in which only the loopback interface exists.
 * @param setup Commands that root runs there before each of the user's scripts.
 */
export async function checkIsolated(
  title: string,
  shell: Shell,
  setup: string,
  body: (isolated: Shell) => Promise<void>,
): Promise<void> {
  const unshare = ["unshare", "--mount", "--net", "sh", "-ec"];
  const probe = (): Promise<string> => run({ ...shell, prefix: [...unshare, 'ip link; "$@"', "sh"] }, "true");
  if (!isRoot || (await probe().catch(() => undefined)) === undefined)
    return void process.stdout.write(`skip ${title}: needs root, unshare and ip\n`);
  const prefix = [...unshare, `ip link set lo up\n${setup}\nexec "$@"`, "sh", ...(shell.prefix ?? [])];
  await check(title, () => body({ ...shell, prefix }));
}
