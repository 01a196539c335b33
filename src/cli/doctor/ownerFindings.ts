import { statSync } from "node:fs";
import { access, constants, stat } from "node:fs/promises";
import { isDataFile, logZxid } from "../../core/storage/fileNames.ts";
import { shellWord } from "../../node/shellWord.ts";
import type { DataPlace } from "./dataPlace.ts";
import type { Finding } from "./diagnosis.ts";

/** The owner and permissions of a file, as returned by `stat`. */
export interface FileRights {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

/** The file system calls that the checks use. Injectable because tests cannot run as a second user. */
export interface RightsLook {
  stat(path: string): Promise<FileRights>;
  /** Returns whether the current user has the given permissions on the file. `mode` is as for `access`. */
  may(path: string, mode: number): Promise<boolean>;
}

const nodeLook: RightsLook = {
  stat,
  may: (path, mode) =>
    access(path, mode).then(
      () => true,
      () => false,
    ),
};

/**
 * Finds files that the server's user cannot read or write. The server's user is assumed to be the owner of
 * the data directory. The doctor often runs as root, which bypasses permission checks, and such files are
 * often left by starting the server as root.
 */
export async function ownerFindings(
  { folders, dataDir, words }: DataPlace,
  list: (folder: string) => Promise<readonly string[]>,
  look: RightsLook = nodeLook,
): Promise<Finding[]> {
  if (process.platform === "win32") return [];
  const owner = await look.stat(dataDir);
  const strange: string[] = [];
  const closed: string[] = [];
  for (const folder of new Set([folders.snapshots, folders.logs])) {
    const names = await list(folder);
    const newestLog = names
      .filter((name) => logZxid(name) !== null)
      .toSorted((one, other) => ((logZxid(one) ?? 0n) < (logZxid(other) ?? 0n) ? -1 : 1))
      .at(-1);
    for (const name of ["", ...names.filter(isDataFile)]) {
      const path = name === "" ? folder : `${folder}/${name}`;
      // Startup never appends to a file, but it truncates the latest log and creates files in the directory.
      const isWritten = name === "" || name === newestLog;
      const rights = await look.stat(path).catch(() => null);
      if (rights === null) continue;
      if (!ownerMay(owner, rights, isWritten)) strange.push(path);
      else if (!(await look.may(path, isWritten ? constants.R_OK | constants.W_OK : constants.R_OK)))
        closed.push(path);
    }
  }
  const dirs = [...new Set([folders.snapshots, folders.logs])].map(shellWord).join(" ");
  const findings: Finding[] = [];
  if (strange.length > 0)
    findings.push({
      kind: "owner",
      weight: "todo",
      cause: `${named(strange)} closed to user ${owner.uid}, who owns ${dataDir}: probably somebody has started the server as another user`,
      loss: "nothing is lost; a server of that user does not start",
      next: `sudo chown -R ${owner.uid}:${owner.gid} ${dirs}`,
    });
  if (closed.length > 0)
    findings.push({
      kind: "owner",
      weight: "todo",
      cause: `${named(closed)} closed to this user`,
      loss: "nothing is lost; this user cannot start the server or examine all of its data",
      next: `look as the owner of ${dataDir}, and start the server as that user: sudo -u '#${owner.uid}' zabra doctor ${words}`,
    });
  return findings;
}

/**
 * Returns whether the owner of the data directory can read the file, and also write it if `isWritten` is set.
 */
function ownerMay(owner: FileRights, { uid, gid, mode }: FileRights, isWritten: boolean): boolean {
  if (owner.uid === 0) return true;
  const wanted = isWritten ? 0o6 : 0o4;
  const rights = uid === owner.uid ? mode >> 6 : gid === owner.gid ? mode >> 3 : mode;
  return (rights & wanted) === wanted;
}

function named(paths: readonly string[]): string {
  return paths.length === 1 ? `${paths[0]} is` : `${paths[0]} and ${paths.length - 1} more are`;
}

/**
 * Returns the prefix that runs a command as the owner of the data directory. A server run as root would
 * create files that the owner cannot access.
 */
export function asOwner({ dataDir }: Pick<DataPlace, "dataDir">): string {
  const uid = statSync(dataDir, { throwIfNoEntry: false })?.uid;
  return uid === undefined || uid === process.getuid?.() || process.platform === "win32"
    ? ""
    : `sudo -u '#${uid}' `;
}

/** Returns a command that creates a directory belonging to the owner of the data directory. */
export function makeFolder(folder: string, dataDir: string): string {
  const { uid, gid } = statSync(dataDir);
  const word = shellWord(folder);
  return `mkdir -p ${word}${process.getuid?.() === 0 && uid !== 0 ? ` && chown ${uid}:${gid} ${word}` : ""}`;
}
