// Detects that a member has lost its logs but kept its dataDir. Such a member has forgotten writes that it
// acknowledged, so it must vote like an empty one until it has synchronized.
//
// A separate log directory gets a random ID, and dataDir records the ID that it expects. While the two differ,
// the logs count as lost. A volume that is mounted late has the expected ID, so nothing is lost. After the
// member has synchronized into a new directory, the old volume no longer matches.
//
// DIFFERS: Apache ZooKeeper votes with its last snapshot.
import { nameFaults } from "./diskErrors.ts";
import { writeEpoch } from "./epochFiles.ts";
import { directoryIdName, expectedDirectoryIdName } from "./fileNames.ts";
import type { FileSystem } from "./fileSystem.ts";
import { findFiles, type StorageFiles, type StorageFolders } from "./findFiles.ts";
import { readText, replaceText } from "./replaceFile.ts";

/** Lists a member's files, and checks that the log directory belongs to the dataDir. */
export async function findMemberFiles(
  disk: FileSystem,
  folders: StorageFolders,
  datadirAutocreate: boolean,
  random: () => number,
): Promise<StorageFiles> {
  const fileSystem = nameFaults(disk, "DISK_FAULT");
  // In a dataDir of ZooKeeper or of an earlier release, the missing directory is the only evidence of the loss.
  const files = await findFiles(disk, folders, datadirAutocreate, async () => {
    if ((await readText(fileSystem, folders.snapshots, expectedDirectoryIdName)) === null)
      await replaceText(fileSystem, folders.snapshots, expectedDirectoryIdName, "unknown");
  });
  const hasEpoch = (await readText(fileSystem, folders.snapshots, "currentEpoch")) !== null;
  if (hasEpoch && files.snapshots.length + files.logs.length === 0)
    await writeEpoch(disk, folders.snapshots, "current", 0);

  let { expected, actual } = await readIds(fileSystem, folders);
  if (expected !== null && actual === null && files.logs.length > 0) {
    // An operator has moved the logs here, or ZooKeeper has filled the directory.
    await fileSystem.remove(`${folders.snapshots}/${expectedDirectoryIdName}`);
    await fileSystem.syncDirectory(folders.snapshots);
    expected = null;
  }
  if (expected === null && folders.logs === folders.snapshots) return files;
  if (actual === null) {
    // Written before any log, so that the logs of an interrupted synchronization do not pass for moved ones.
    actual = String(Math.floor(random() * Number.MAX_SAFE_INTEGER));
    await replaceText(fileSystem, folders.logs, directoryIdName, actual);
  }
  if (expected !== null) return { ...files, hasLostLogs: actual !== expected };
  await replaceText(fileSystem, folders.snapshots, expectedDirectoryIdName, actual);
  return files;
}

/** Records that the log directory is complete. Call it when the member has the history of a leader on disk. */
export async function acceptLogDirectory(disk: FileSystem, folders: StorageFolders): Promise<void> {
  const fileSystem = nameFaults(disk, "FAILED_DISK");
  const { expected, actual } = await readIds(fileSystem, folders);
  if (actual !== null && actual !== expected)
    await replaceText(fileSystem, folders.snapshots, expectedDirectoryIdName, actual);
}

async function readIds(
  fileSystem: FileSystem,
  folders: StorageFolders,
): Promise<{ expected: string | null; actual: string | null }> {
  return {
    expected: await readText(fileSystem, folders.snapshots, expectedDirectoryIdName),
    actual: await readText(fileSystem, folders.logs, directoryIdName),
  };
}
