import { lstatSync, readdirSync, readlinkSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { errorCode } from "../../core/thrown.ts";
import { shellWord } from "../../node/shellWord.ts";
import { fileError } from "../../node/textFile.ts";
import type { DataPlace } from "./dataPlace.ts";
import type { Finding } from "./diagnosis.ts";

/**
 * Reports a data directory that cannot be read, and why. In that case, nothing else is known about the data.
 * Returns null if all directories are readable. A missing directory is not an error, because the server
 * creates it.
 */
export function reachFinding({ dataDir, dataLogDir, folders, words }: DataPlace): Finding | null {
  for (const path of new Set([dataDir, dataLogDir, folders.snapshots, folders.logs]))
    try {
      readdirSync(path);
    } catch (error) {
      const code = errorCode(error);
      const link = code === "ENOENT" ? deadLink(path) : null;
      if (link !== null)
        return refused(
          `${link} is a link to ${readlinkSync(link)}, which does not exist`,
          "mount the disk that it leads to, or correct the link",
        );
      if (code === "ENOENT") continue;
      const cause =
        code === "ENOTDIR" && isFile(path)
          ? `${path} is a file, not a folder`
          : fileError(`${path} cannot be read`, error).reason;
      return refused(
        cause,
        code === "EACCES" ? readAs(path, words) : "name the folder that has the data, or correct the path",
      );
    }
  for (const name of ["acceptedEpoch", "currentEpoch"]) {
    const path = join(folders.snapshots, name);
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true)
      return refused(
        `${path} is a folder, not a file`,
        `mv -n ${shellWord(path)} ${shellWord(join(dataDir, `${name}.folder`))}`,
      );
  }
  return null;
}

function refused(cause: string, next: string): Finding {
  return { kind: "folder", weight: "refused", cause, loss: "not known: nobody has looked at the data", next };
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Returns the dangling symlink in a path, or null if the path simply does not exist. */
function deadLink(path: string): string | null {
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found !== undefined) return found.isSymbolicLink() ? path : null;
  return dirname(path) === path ? null : deadLink(dirname(path));
}

/**
 * Returns advice for gaining read access to a directory, such as running the doctor as its owner, if known.
 */
function readAs(path: string, words: string): string {
  let at = path;
  for (;;)
    try {
      const { uid } = statSync(at);
      if (uid === process.getuid?.()) return `chmod u+rwx ${shellWord(at)}`;
      return `look as its owner: sudo ${uid === 0 ? "" : `-u '#${uid}' `}zabra doctor ${words}`;
    } catch {
      if (dirname(at) === at) return `check that ${at} is connected and readable`;
      at = dirname(at);
    }
}
