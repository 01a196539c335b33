import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fetchNode, hostPlatform } from "../../../scripts/nodeBinary.mjs";
import { getCacheDir, run } from "./commands.ts";

/* Cached Debian root file systems, built using only package registries. */

const debianSuite = "bookworm";
const nodeVersion = "24.23.0";
const npmVersion = "11.19.1";

/**
 * Returns the cached directory `name`. On a cache miss, `populate` fills a temporary directory, which is then
 * renamed into place.
 */
export async function getCachedDir(name: string, populate: (dir: string) => Promise<void>): Promise<string> {
  const dir = join(getCacheDir(), name);
  if (existsSync(dir)) return dir;
  const tempDir = mkdtempSync(`${dir}.`);
  try {
    await run(["chmod", "755", tempDir]);
    await populate(tempDir);
    // A concurrent check may have created the directory first.
    if (!existsSync(dir)) renameSync(tempDir, dir);
  } finally {
    rmSync(tempDir, { recursive: true, force: true });
  }
  return dir;
}

/**
 * Returns the root directory of a clean Debian system. The directory is shared, so copy it before making
 * changes.
 */
export function getCleanDebianRoot(): Promise<string> {
  return getCachedDir(debianSuite, async (dir) => {
    // Use a private mount namespace so that debootstrap's mounts are released even if it is killed.
    await run([
      "unshare",
      "--mount",
      "debootstrap",
      "--variant=minbase",
      "--include=libatomic1",
      debianSuite,
      dir,
    ]);
    await run(["chroot", dir, "apt-get", "clean"]);
  });
}

/** Returns a directory with Node and npm, laid out like /usr/local in the official Node image. */
function getNodeInstallDir(): Promise<string> {
  return getCachedDir(`node-${nodeVersion}`, async (dir) => {
    const downloadDir = join(dir, "downloads");
    const npmDir = join(dir, "lib", "node_modules", "npm");
    for (const path of [downloadDir, npmDir, join(dir, "bin")]) mkdirSync(path, { recursive: true });
    await run(["npm", "pack", `npm@${npmVersion}`], { cwd: downloadDir });
    await run([
      "tar",
      "-xzf",
      join(downloadDir, `npm-${npmVersion}.tgz`),
      "--strip-components=1",
      "-C",
      npmDir,
    ]);
    cpSync(fetchNode(hostPlatform, nodeVersion, downloadDir).path, join(dir, "bin", "node"));
    for (const name of ["npm", "npx"])
      symlinkSync(`../lib/node_modules/npm/bin/${name}-cli.js`, join(dir, "bin", name));
    rmSync(downloadDir, { recursive: true });
  });
}

/** Cache key for the archive that `createBaseImageArchive` writes. */
export const baseImageCacheKey = `${debianSuite}-${nodeVersion}`;

/**
 * Writes an archive that substitutes for the node:24-slim image, so that no image registry is needed. The
 * archive contains Debian, Node and npm under /usr/local, and a `node` user with UID 1000.
 */
export async function createBaseImageArchive(archive: string): Promise<void> {
  const [debianRoot, nodeDir] = await Promise.all([getCleanDebianRoot(), getNodeInstallDir()]);
  const overlayDir = `${archive}.more`;
  mkdirSync(join(overlayDir, "usr"), { recursive: true });
  await run(["cp", "-a", join(debianRoot, "etc"), overlayDir]);
  await run(["cp", "-a", nodeDir, join(overlayDir, "usr", "local")]);
  await run(["groupadd", "--prefix", overlayDir, "--gid", "1000", "node"]);
  await run(["useradd", "--prefix", overlayDir, "--uid", "1000", "--gid", "1000", "--create-home", "node"]);
  const excludedPaths = [
    "etc",
    "home",
    "dev/*",
    "usr/local",
    "usr/share/doc",
    "usr/share/locale",
    "usr/share/man",
  ];
  await run([
    "tar",
    "-cf",
    archive,
    ...excludedPaths.map((path) => `--exclude=./${path}`),
    "-C",
    debianRoot,
    ".",
  ]);
  await run(["tar", "-rf", archive, "-C", overlayDir, "./etc", "./home", "./usr/local"]);
  rmSync(overlayDir, { recursive: true });
}
