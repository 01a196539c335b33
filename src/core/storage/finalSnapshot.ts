/*
 * A member with a separate log directory writes a final snapshot when it shuts down gracefully, for
 * containers that keep only dataDir. The next start loads it if the logs are gone, and otherwise deletes it.
 *
 * The file is not named like a snapshot, because it can contain uncommitted transactions, which ZooKeeper
 * could not truncate. Its name includes the newest regular snapshot, so that it is ignored after a restore.
 */
import { parseHex, toHexString } from "../../../protocol/zxidAndHex.ts";
import { readTextFile, replaceTextFile } from "./atomicFile.ts";
import { findInitializeDirs } from "./dbAutocreate.ts";
import { finalSnapshotPrefix, formatSnapshotName } from "./fileNames.ts";
import type { FileSystem } from "./fileSystem.ts";
import type { SnapshotFile, StorageDirs, StorageFiles } from "./findDataFiles.ts";

/**
 * ZooKeeper and earlier releases do not delete a final snapshot. However, they rename this file to
 * currentEpoch whenever they synchronize, so a final snapshot is valid only while this file exists.
 */
const tempEpochFileName = "currentEpoch.tmp";

export function formatFinalSnapshotName({ snapshots }: StorageFiles, zxid: bigint): string {
  return `${finalSnapshotPrefix}${toHexString(zxid)}.${toHexString(snapshots.at(0)?.zxid ?? 0n)}`;
}

/** Marks the final snapshot in `dir` as valid. The marker holds the epoch, because ZooKeeper may read it. */
export async function markFinalSnapshotValid(fileSystem: FileSystem, dir: string): Promise<void> {
  await replaceTextFile(fileSystem, dir, tempEpochFileName, await formatMarker(fileSystem, dir));
}

/** The newline distinguishes the marker from an interrupted write of currentEpoch. */
async function formatMarker(fileSystem: FileSystem, dir: string): Promise<string> {
  return `${Number(await readTextFile(fileSystem, dir, "currentEpoch"))}\n`;
}

/**
 * Returns the final snapshot if the member needs it, and if it belongs to the other files. The `initialize`
 * file means that the operator has removed the logs on purpose.
 */
export async function findFinalSnapshot(
  fileSystem: FileSystem,
  dirs: StorageDirs,
  files: StorageFiles,
): Promise<SnapshotFile | null> {
  const { finalSnapshots, snapshots, logs, hasLostLogs = false } = files;
  for (const name of finalSnapshots) {
    const zxid = parseHex(name.split(".")[1]);
    if (zxid === null || snapshots.length === 0 || name !== formatFinalSnapshotName(files, zxid)) continue;
    const isNeeded = hasLostLogs || (logs.length === 0 && zxid > snapshots[0].zxid);
    if (!isNeeded || (await findInitializeDirs(fileSystem, dirs)).length > 0) continue;
    const marker = await readTextFile(fileSystem, dirs.snapshots, tempEpochFileName);
    if (marker === (await formatMarker(fileSystem, dirs.snapshots)))
      return { name, zxid, compression: "none" };
  }
  return null;
}

/**
 * Turns a final snapshot into a regular one if it was loaded, and otherwise deletes it. This must be durable
 * before the server logs another transaction.
 */
export async function consumeFinalSnapshots(
  fileSystem: FileSystem,
  dir: string,
  { finalSnapshots }: StorageFiles,
  loadedFile: SnapshotFile | null,
): Promise<void> {
  for (const name of finalSnapshots) {
    if (name !== loadedFile?.name) await fileSystem.remove(`${dir}/${name}`);
    else await fileSystem.rename(`${dir}/${name}`, `${dir}/${formatSnapshotName(loadedFile.zxid, "none")}`);
    await fileSystem.syncDirectory(dir);
  }
}
