import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fetchNode, here } from "../../scripts/binaryNode.mjs";
import { cacheFolder, run } from "./programs.ts";

/* Cached Debian root file systems, built using only package registries. */

const suite = "bookworm";
const nodeVersion = "24.23.0";
const npmVersion = "11.19.1";

/**
 * Returns a cached directory. If it is missing, `make` populates a temporary directory, which is renamed into
 * place when complete.
 */
export async function cached(name: string, make: (folder: string) => Promise<void>): Promise<string> {
  const folder = join(cacheFolder(), name);
  if (existsSync(folder)) return folder;
  const partial = mkdtempSync(`${folder}.`);
  try {
    await run(["chmod", "755", partial]);
    await make(partial);
    // A concurrent check may have created the directory first.
    if (!existsSync(folder)) renameSync(partial, folder);
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return folder;
}

/**
 * Returns the root directory of a clean Debian system. The directory is shared, so copy it before making
 * changes.
 */
export function cleanDebian(): Promise<string> {
  return cached(suite, async (folder) => {
    // Use a private mount namespace so that debootstrap's mounts are released even if it is killed.
    await run([
      "unshare",
      "--mount",
      "debootstrap",
      "--variant=minbase",
      "--include=libatomic1",
      suite,
      folder,
    ]);
    await run(["chroot", folder, "apt-get", "clean"]);
  });
}

/** Returns a directory with Node and npm, laid out like /usr/local in the official Node image. */
function nodeWithNpm(): Promise<string> {
  return cached(`node-${nodeVersion}`, async (folder) => {
    const downloads = join(folder, "downloads");
    const npm = join(folder, "lib", "node_modules", "npm");
    for (const path of [downloads, npm, join(folder, "bin")]) mkdirSync(path, { recursive: true });
    await run(["npm", "pack", `npm@${npmVersion}`], { cwd: downloads });
    await run(["tar", "-xzf", join(downloads, `npm-${npmVersion}.tgz`), "--strip-components=1", "-C", npm]);
    cpSync(fetchNode(here, nodeVersion, downloads).path, join(folder, "bin", "node"));
    for (const name of ["npm", "npx"])
      symlinkSync(`../lib/node_modules/npm/bin/${name}-cli.js`, join(folder, "bin", name));
    rmSync(downloads, { recursive: true });
  });
}

/** A cache key that changes with the contents of the `packNodeBase` archive. */
export const nodeBaseName = `${suite}-${nodeVersion}`;

/**
 * Writes an archive that substitutes for the node:24-slim image, so that no image registry is needed. It
 * contains Debian, Node and npm in /usr/local, and the user node with UID 1000.
 */
export async function packNodeBase(archive: string): Promise<void> {
  const [debian, node] = await Promise.all([cleanDebian(), nodeWithNpm()]);
  const more = `${archive}.more`;
  mkdirSync(join(more, "usr"), { recursive: true });
  await run(["cp", "-a", join(debian, "etc"), more]);
  await run(["cp", "-a", node, join(more, "usr", "local")]);
  await run(["groupadd", "--prefix", more, "--gid", "1000", "node"]);
  await run(["useradd", "--prefix", more, "--uid", "1000", "--gid", "1000", "--create-home", "node"]);
  const unneeded = [
    "etc",
    "home",
    "dev/*",
    "usr/local",
    "usr/share/doc",
    "usr/share/locale",
    "usr/share/man",
  ];
  await run(["tar", "-cf", archive, ...unneeded.map((path) => `--exclude=./${path}`), "-C", debian, "."]);
  await run(["tar", "-rf", archive, "-C", more, "./etc", "./home", "./usr/local"]);
  rmSync(more, { recursive: true });
}
