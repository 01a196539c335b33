import { spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { baseline } from "../../../compat/releases/baseline.ts";
import { createScratchDirectory, importBundled } from "./bundler.ts";
import type { Release } from "./release.ts";

const releasePaths = [
  "src",
  "protocol",
  "test/harness",
  "test/simulation",
  "test/unit/core",
  "test/tsconfig.json",
  "tsconfig*.json",
];

/**
 * Loads the previous release from Git history, or returns an error message if its commit is missing. The
 * working directory must be the repository root. The release gets its own copy of every module, including
 * `SimulatedProcess`, so old and new servers interact only through the wire protocol and the disk.
 */
export async function loadLastRelease(): Promise<Release | string> {
  if (spawnSync("git", ["cat-file", "-e", `${baseline.commit}^{commit}`]).status !== 0)
    return `the previous release needs commit ${baseline.commit}, which is not in the Git history`;
  const directory = createScratchDirectory();
  try {
    const archive = join(directory, "release.tar");
    runCommand("git", ["archive", "--output", archive, baseline.commit, "--", ...releasePaths]);
    runCommand("tar", ["-xf", archive, "-C", directory]);
    const entry = join(directory, "test/simulation/ensemble/release.ts");
    const { currentRelease } = await importBundled<{ currentRelease: Release }>(entry);
    return { ...currentRelease, name: "the previous release" };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function runCommand(command: string, args: readonly string[]): void {
  const { status, stderr, error } = spawnSync(command, args, { encoding: "utf8" });
  if (status !== 0) throw new Error(`${command} failed: ${error?.message ?? stderr}`);
}
