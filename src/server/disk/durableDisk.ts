import type { DiskConfig } from "../config/serverConfig.ts";
import { FolderLock } from "./folderLock.ts";
import { nodeFileSystem } from "./nodeFileSystem.ts";

/* Modules needed only by a server with data directories. `runServer` loads them on demand. */

export { nodeFileSystem as fileSystem } from "./nodeFileSystem.ts";
export { Autopurge } from "./autopurge.ts";
export { openStorage } from "./openStorage.ts";
export { freeBytes, fullVolumeAdvice, volumeAdvice } from "./fullVolume.ts";
export { OpenLogs } from "./syncTimes.ts";

/** Excludes other servers until it is released. */
export type HeldLock = Pick<FolderLock, "release">;

/** Locks the data directories against other servers. Rejects if another server is using them. */
export async function lockFolders(
  { dataDir, dataLogDir, datadirAutocreate }: DiskConfig,
  warn: (message: string) => void,
): Promise<HeldLock> {
  const folders = [dataDir, dataLogDir];
  // If a directory cannot be created, the error is reported when it is read.
  if (datadirAutocreate)
    for (const folder of folders) await nodeFileSystem.makeDirectory(folder).catch(() => undefined);
  return FolderLock.take(folders, warn);
}
