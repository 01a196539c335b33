import type { DiskConfig } from "../config/serverConfig.ts";
import { FolderLock } from "./folderLock.ts";
import { nodeFileSystem } from "./nodeFileSystem.ts";

/* Parts that only a server with data folders needs. `runServer` loads them for such a server. */

export { nodeFileSystem as fileSystem } from "./nodeFileSystem.ts";
export { Autopurge } from "./autopurge.ts";
export { openStorage } from "./openStorage.ts";
export { freeBytes, fullVolumeAdvice, volumeAdvice } from "./fullVolume.ts";
export { OpenLogs } from "./syncTimes.ts";

/** Keeps other servers away until its release. */
export type HeldLock = Pick<FolderLock, "release">;

/** Keeps other servers away from the folders until the lock is released. Rejects if one uses them. */
export async function lockFolders(
  { dataDir, dataLogDir, datadirAutocreate }: DiskConfig,
  warn: (message: string) => void,
): Promise<HeldLock> {
  const folders = [dataDir, dataLogDir];
  // If a folder cannot be created, reading it gives the error.
  if (datadirAutocreate)
    for (const folder of folders) await nodeFileSystem.makeDirectory(folder).catch(() => undefined);
  return FolderLock.take(folders, warn);
}
