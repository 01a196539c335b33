import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { QuorumConfig } from "../../../src/core/quorum/quorumConfig.ts";
import type { Release } from "./release.ts";
import type { SimulatedProcess } from "./simulatedProcess.ts";
import type { StoredConfigs } from "./storedConfigs.ts";

const commit = "24a6178d";
const processFile = "test/simulation/ensemble/simulatedProcess.ts";

/**
 * The release has a simulated process of its own. These changes give it the ports of ours and the settings of a run.
 * Its core stays as it is.
 */
const changes = [
  ["#listening", "listening"],
  ["#accept", "accept"],
  ["import type { Notification }", "import { Notification }"],
  [
    "target?.input(() => target.peer?.heard(this.sid, notification));",
    "target?.hear(this.sid, Notification.encode(notification));",
  ],
  [
    "  unlisten(): void {",
    "  hear(sid, bytes) { this.input(() => this.peer?.heard(sid, Notification.decode(bytes))); }\n  unlisten() {",
  ],
  ["extendedTypesEnabled: false", "extendedTypesEnabled: true"],
  ["auth: { skipAcl: true },", "containerCheckIntervalMs: 1000,"],
  ["prep: { reconfigEnabled: true },", "prep: { reconfigEnabled: true, extendedTypesEnabled: true },"],
] as const;

const moreExports = `
export { QuorumConfig } from "../../../src/core/quorum/quorumConfig.ts";
export { dumpTree } from "../../support/treeDump.ts";
export { wrongCounts } from "./quotaCheck.ts";
`;

interface Bundle extends Pick<Release, "dumpTree" | "wrongCounts"> {
  readonly SimulatedProcess: typeof SimulatedProcess;
  readonly QuorumConfig: typeof QuorumConfig;
}

/**
 * Loads the last release from the history of the repository, which must be the working folder. Returns the reason if the
 * history lacks it. It has its own copy of every module, so only bytes pass between it and this code.
 */
export async function loadLastRelease(): Promise<Release | string> {
  if (spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`]).status !== 0)
    return `git finds no commit ${commit} here, which is the last release`;
  const hash = createHash("sha1")
    .update(JSON.stringify([changes, moreExports]))
    .digest("hex");
  const file = resolve("node_modules", ".cache", "zabra", `release-${commit}-${hash.slice(0, 8)}.mjs`);
  if (!existsSync(file)) await makeBundle(file);
  const bundle = (await import(pathToFileURL(file).href)) as Bundle;
  return {
    name: "the last release",
    newProcess: (options, ...others) =>
      new bundle.SimulatedProcess(
        { ...options, configs: asText(options.configs, bundle), mutant: null },
        ...others,
      ),
    dumpTree: bundle.dumpTree,
    wrongCounts: bundle.wrongCounts,
  };
}

async function makeBundle(file: string): Promise<void> {
  mkdirSync(dirname(file), { recursive: true });
  const folder = mkdtempSync(`${file}-`);
  try {
    const archive = join(folder, "release.tar");
    run("git", ["archive", "--output", archive, commit, "--", ".", ":!test/golden", ":!compat", ":!docs"]);
    run("tar", ["-xf", archive, "-C", folder]);
    const entry = join(folder, processFile);
    let text = readFileSync(entry, "utf8");
    for (const [before, after] of changes) {
      if (!text.includes(before)) throw new Error(`${processFile} of ${commit} lacks "${before}"`);
      text = text.replaceAll(before, after);
    }
    writeFileSync(entry, text + moreExports);
    const { joinInOne } = (await import(pathToFileURL(resolve("scripts", "joinModules.mjs")).href)) as {
      joinInOne(entry: string, outfile: string, output: object): Promise<void>;
    };
    await joinInOne(entry, join(folder, "release.mjs"), {});
    // Another simulator may look for the file at the same time.
    renameSync(join(folder, "release.mjs"), file);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function run(command: string, words: readonly string[]): void {
  const { status, stderr, error } = spawnSync(command, words, { encoding: "utf8" });
  if (status !== 0) throw new Error(`${command} has failed: ${error?.message ?? stderr}`);
}

/** Both versions read and write the configuration files of a server as text. */
function asText(files: StoredConfigs, bundle: Bundle): StoredConfigs {
  return {
    get committed() {
      return bundle.QuorumConfig.fromText(files.committed.text);
    },
    get lastSeen() {
      return files.lastSeen === null ? null : bundle.QuorumConfig.fromText(files.lastSeen.text);
    },
    saveProposed: ({ text }) => files.saveProposed(QuorumConfig.fromText(text)),
    saveCommitted: ({ text }, isLastSeen) => files.saveCommitted(QuorumConfig.fromText(text), isLastSeen),
  };
}
