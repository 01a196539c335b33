import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const repoRoot = fileURLToPath(new URL("../..", import.meta.url));

function getLatestMtimeMs(directory: string): number {
  const names = readdirSync(join(repoRoot, directory), { recursive: true, encoding: "utf8" });
  return Math.max(...names.map((name) => statSync(join(repoRoot, directory, name)).mtimeMs));
}

function isBuildUpToDate(): boolean {
  const bundleStats = statSync(join(repoRoot, "dist", "bin", "tools.js"), { throwIfNoEntry: false });
  return (
    bundleStats !== undefined &&
    bundleStats.mtimeMs > Math.max(getLatestMtimeMs("src"), getLatestMtimeMs("protocol"))
  );
}

/**
 * The Node arguments that run `zabra`. Uses the build output, which starts ten times faster, unless the
 * sources are newer.
 */
export const zabraArgs: readonly string[] = isBuildUpToDate()
  ? [join(repoRoot, "dist", "bin", "zabra.js")]
  : ["--import", import.meta.resolve("tsx"), join(repoRoot, "src/main.ts")];
