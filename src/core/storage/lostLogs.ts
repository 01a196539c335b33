import { nameFaults } from "./diskErrors.ts";
import { readEpochFile, writeEpoch } from "./epochFiles.ts";
import { previousEpochName, replacementMarkerName } from "./fileNames.ts";
import type { FileSystem } from "./fileSystem.ts";
import { findFiles, type StorageFiles, type StorageFolders } from "./findFiles.ts";
import { replaceText } from "./replaceFile.ts";

/**
 * Lists a member's files, and sets its currentEpoch to 0 if its logs are gone. The member then votes like an
 * empty one until it has synchronized, even after a restart. acceptedEpoch is a promise, and stays.
 *
 * A missing log directory may only be unmounted. If the logs return before the member has synchronized, the
 * epoch is restored. Otherwise any member with fewer transactions would win an election against this one. A
 * marker file distinguishes the replacement directory, which may hold the logs of an interrupted
 * synchronization, from the original.
 */
export async function findMemberFiles(
  disk: FileSystem,
  folders: StorageFolders,
  datadirAutocreate: boolean,
): Promise<StorageFiles> {
  const fileSystem = nameFaults(disk, "DISK_FAULT");
  let isReset = false;
  // The missing directory is the only evidence of the loss, so the epoch is reset before it is created.
  const found = await findFiles(disk, folders, datadirAutocreate, async () => {
    const epoch = (await readEpochFile(fileSystem, folders.snapshots, "currentEpoch")) ?? 0;
    if (epoch === 0) return;
    await replaceText(fileSystem, folders.snapshots, previousEpochName, String(epoch));
    await writeEpoch(disk, folders.snapshots, "current", 0);
    isReset = true;
  });
  const files = { ...found, hasPreviousEpoch: found.hasPreviousEpoch || isReset };
  await reconcileCurrentEpoch(disk, folders, files);
  return files;
}

async function reconcileCurrentEpoch(
  disk: FileSystem,
  folders: StorageFolders,
  files: StorageFiles,
): Promise<void> {
  const hasLostData = files.hasNewLogFolder || files.snapshots.length + files.logs.length === 0;
  if (!hasLostData && !files.hasPreviousEpoch) return;
  const fileSystem = nameFaults(disk, "DISK_FAULT");
  const epoch = (await readEpochFile(fileSystem, folders.snapshots, "currentEpoch")) ?? 0;
  if (epoch > 0) {
    // If the member has synchronized into the replacement, the original logs lack what it acknowledged since.
    if (hasLostData || !files.hasReplacementMarker) {
      if (files.hasPreviousEpoch) await replaceText(fileSystem, folders.snapshots, previousEpochName, "0");
      await writeEpoch(disk, folders.snapshots, "current", 0);
    }
    if (files.hasPreviousEpoch) await removeEpochRecords(fileSystem, folders, files);
    return;
  }
  if (!files.hasPreviousEpoch || files.hasReplacementMarker) return;
  if (files.logs.length === 0) return replaceText(fileSystem, folders.logs, replacementMarkerName, "");
  const previous = await readEpochFile(fileSystem, folders.snapshots, previousEpochName);
  await writeEpoch(disk, folders.snapshots, "current", previous ?? 0);
  await removeEpochRecords(fileSystem, folders, files);
}

async function removeEpochRecords(
  fileSystem: FileSystem,
  folders: StorageFolders,
  { hasReplacementMarker }: StorageFiles,
): Promise<void> {
  await fileSystem.remove(`${folders.snapshots}/${previousEpochName}`);
  await fileSystem.syncDirectory(folders.snapshots);
  if (hasReplacementMarker) await fileSystem.remove(`${folders.logs}/${replacementMarkerName}`);
}
