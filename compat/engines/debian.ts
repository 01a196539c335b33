import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fetchNode, here } from "../../scripts/binaryNode.mjs";
import { cacheFolder, run } from "./programs.ts";

/* Root folders of Debian, made from package registries alone and kept in the cache. */

const suite = "bookworm";
const nodeVersion = "24.23.0";
const npmVersion = "11.19.1";

/** Returns a folder of the cache. If it is missing, `make` fills one that gets the name once it is whole. */
export async function cached(name: string, make: (folder: string) => Promise<void>): Promise<string> {
  const folder = join(cacheFolder(), name);
  if (existsSync(folder)) return folder;
  const partial = mkdtempSync(`${folder}.`);
  try {
    await run(["chmod", "755", partial]);
    await make(partial);
    // Another check may have been quicker.
    if (!existsSync(folder)) renameSync(partial, folder);
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return folder;
}

/** Returns the root folder of a clean Debian. It is shared: change a copy. */
export function cleanDebian(): Promise<string> {
  return cached(suite, async (folder) => {
    // What debootstrap mounts ends with it, also if it is killed.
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

/** Returns a folder with Node and npm, laid out as /usr/local of Node's image. */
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

/** Changes with what `packNodeBase` packs. */
export const nodeBaseName = `${suite}-${nodeVersion}`;

/**
 * Writes the files that stand for the image node:24-slim, for which no registry of images is asked: Debian,
 * Node and npm in /usr/local, and the user node with the number 1000.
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
