/* Builds the release files that the testing guide installs. */
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { hostPlatform } from "../../../scripts/nodeBinary.mjs";
import { buildPlatformPackages, buildPortablePackages } from "../../../scripts/packages/index.mjs";
import { repoRoot } from "../../harness/paths.ts";

const readModifiedMs = (path: string): number => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;

/** Builds the files as `npm run release` does, but reuses a single executable that is up to date. */
export async function buildReleaseFiles(outputDirectory: string): Promise<void> {
  const { version } = JSON.parse(readFileSync(join(repoRoot, "package.json"), "utf8")) as { version: string };
  const executable = join(repoRoot, "dist", `zabra-${hostPlatform}`);
  if (readModifiedMs(executable) <= readModifiedMs(join(repoRoot, "dist/bin/program.js")))
    execFileSync(process.execPath, [join(repoRoot, "scripts/binary.mjs")], { stdio: "pipe" });
  mkdirSync(outputDirectory);
  copyFileSync(executable, join(outputDirectory, `zabra-${version}-${hostPlatform}`));
  const { platform, arch } = process;
  // The executable is compressed in other threads, while this thread waits for javac and npm.
  const platformPackages = buildPlatformPackages({ executable, platform, arch, version, outputDirectory });
  const portablePackages = buildPortablePackages({ version, outputDirectory });
  const packArgs = ["pack", "--ignore-scripts", "--silent", "--pack-destination", outputDirectory];
  execFileSync("npm", packArgs, { cwd: repoRoot });
  await Promise.all([platformPackages, portablePackages]);
}
