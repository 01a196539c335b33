import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import type { QuorumConfig } from "../../../src/core/quorum/quorumConfig.ts";
import { importBundled, makeScratchDirectory } from "./importBundled.ts";
import type * as releaseModule from "./release.ts";
import { thisCode, type Release } from "./release.ts";
import type { StoredConfigs } from "./storedConfigs.ts";

const commit = "0f735c3f";
/** Modules that the simulator imports and that have moved since the release: current path, path in the release. */
const movedModules = [
  ["server/disk/gzip.ts", "shell/disk/gzip.ts"],
  ["server/peers/snapshotPieces.ts", "shell/quorum/snapshotPieces.ts"],
];

/**
 * Loads the previous release from Git history. The working directory must be the repository root. Returns an
 * error message if the commit is not in the history. The release's core runs under the current simulator
 * code. It has its own copy of every module, so it exchanges only bytes with the current code.
 */
export async function loadLastRelease(): Promise<Release | string> {
  if (spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`]).status !== 0)
    return `git finds no commit ${commit} here, which is the last release`;
  const { thisCode: old } = await importRelease();
  return {
    ...old,
    name: "the last release",
    newProcess: (options, ...others) =>
      old.newProcess({ ...options, configs: asText(options.configs, old), mutant: null }, ...others),
  };
}

async function importRelease(): Promise<typeof releaseModule> {
  const directory = makeScratchDirectory();
  try {
    const archive = join(directory, "release.tar");
    const paths = [
      "src",
      "protocol",
      "test/support",
      "test/unit/core/auth",
      "test/tsconfig.json",
      "tsconfig*.json",
    ];
    run("git", ["archive", "--output", archive, commit, "--", ...paths]);
    run("tar", ["-xf", archive, "-C", directory]);
    for (const [current, released] of movedModules) {
      const [alias, target] = [current, released].map((path) => join(directory, "src", path));
      mkdirSync(dirname(alias), { recursive: true });
      writeFileSync(alias, `export * from ${JSON.stringify(target)};`);
    }
    cpSync(resolve("test", "simulation"), join(directory, "test", "simulation"), { recursive: true });
    return await importBundled<typeof releaseModule>(
      join(directory, "test", "simulation", "ensemble", "release.ts"),
    );
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function run(command: string, parameters: readonly string[]): void {
  const { status, stderr, error } = spawnSync(command, parameters, { encoding: "utf8" });
  if (status !== 0) throw new Error(`${command} has failed: ${error?.message ?? stderr}`);
}

/** Wraps a server's stored configurations so that the two releases exchange them as text. */
function asText(files: StoredConfigs, old: Release): StoredConfigs {
  const ours = ({ text }: QuorumConfig): QuorumConfig => thisCode.parseConfig(text);
  return {
    get committed() {
      return old.parseConfig(files.committed.text);
    },
    get lastSeen() {
      return files.lastSeen === null ? null : old.parseConfig(files.lastSeen.text);
    },
    saveProposed: (config) => files.saveProposed(ours(config)),
    saveCommitted: (config, isLastSeen) => files.saveCommitted(ours(config), isLastSeen),
  };
}
