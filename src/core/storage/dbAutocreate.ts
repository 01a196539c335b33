import { ZabraError } from "../../util/zabraError.ts";
import { readExistingTextFile } from "./atomicFile.ts";
import type { FileSystem } from "./fileSystem.ts";
import { getParentDir, type StorageDirs } from "./findDataFiles.ts";
import type { RecoveryListener, RecoveryOptions } from "./types.ts";

/**
 * Returns true if the server may create a new database in empty directories, or false if it must sync from a
 * leader. Throws if neither is allowed.
 */
export function canStartEmpty(
  dirs: StorageDirs,
  { dbAutocreate, canSyncFromLeader = false, isEmptyStartExpected = false }: RecoveryOptions,
  listener: RecoveryListener,
): boolean {
  if (dbAutocreate) return true;
  const file = `${getParentDir(dirs.snapshots)}/initialize`;
  const problem = `no database in ${dirs.snapshots}, and db.autocreate is false`;
  if (!canSyncFromLeader)
    throw new ZabraError(
      problem,
      `to start with an empty database, create the file ${file} or set db.autocreate=true`,
      { code: "NO_DATABASE" },
    );
  const reason = `${problem}, so this server does not vote until it has synced with a leader`;
  if (isEmptyStartExpected) listener.onProgress(reason);
  else
    listener.warn(
      `${reason}. If this is a new ensemble in which no server has data yet, stop all servers, create the ` +
        `file ${file} on each, and restart them`,
      { code: "MISSING_DATA", reason },
    );
  return false;
}

/** Returns the directories that contain an `initialize` file. */
export async function findInitializeDirs(fileSystem: FileSystem, dirs: StorageDirs): Promise<string[]> {
  const foundDirs: string[] = [];
  for (const parent of new Set([getParentDir(dirs.snapshots), getParentDir(dirs.logs)]))
    if ((await fileSystem.list(parent))?.some(({ name }) => name === "initialize") === true)
      foundDirs.push(parent);
  return foundDirs;
}

/** What zkServer-initialize.sh writes to the `initialize` file. ZooKeeper ignores the content. */
export const firstStartContent = "first start\n";

/**
 * Deletes the `initialize` file next to version-2, and returns its meaning or null if it did not exist. With
 * db.autocreate=false, this file is required to create a new database (spec/disk.md#empty-data). A file that
 * the operator has created also lets a member vote without its data. The script's file does not, because the
 * script also prepares replaced disks.
 *
 * DIFFERS: ZooKeeper checks only dataLogDir, even though zkServer-initialize.sh creates the file in dataDir.
 */
export async function consumeInitializeFile(
  fileSystem: FileSystem,
  dirs: StorageDirs,
): Promise<"firstStart" | "override" | null> {
  const parents = await findInitializeDirs(fileSystem, dirs);
  let isOverride = false;
  for (const parent of parents) {
    isOverride ||= (await readExistingTextFile(fileSystem, `${parent}/initialize`)) !== firstStartContent;
    await fileSystem.remove(`${parent}/initialize`);
    // An override must not reappear after a power failure.
    await fileSystem.syncDirectory(parent);
  }
  if (parents.length === 0) return null;
  return isOverride ? "override" : "firstStart";
}
