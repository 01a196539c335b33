import { DiskStorage, type StorageListener } from "../../core/storage/diskStorage.ts";
import type { FileSystem } from "../../core/storage/fileSystem.ts";
import type { DiskConfig, ServerConfig } from "../config/serverConfig.ts";
import { buildStorageOptions } from "../config/storageConfig.ts";
import { DirectoryLock, findFileId, resolveExistingPart } from "./directoryLock.ts";
import { DeletedFileMonitor } from "./deletedFileMonitor.ts";
import { createTimedFileSystem, type OpenLogs } from "./fsyncTiming.ts";
import { createGzipDeflater, createGzipInflater } from "./gzip.ts";
import { recordMemberLogs } from "./lastMemberLog.ts";
import { createFileSystem, nodeFileSystem } from "./nodeFileSystem.ts";
import { createSlicePacer } from "./snapshotPacing.ts";

/* Modules needed only by a server with data directories. `runServer` loads them on demand. */

export { nodeFileSystem as fileSystem } from "./nodeFileSystem.ts";
export { StateFiles } from "./stateFiles.ts";
export { Autopurge } from "./autopurge.ts";
export { getFreeBytes, getDiskFullHint, describeFullVolume } from "./diskFullHints.ts";
export { OpenLogs, recordSyncDuration } from "./fsyncTiming.ts";

/** A lock on the data directories, held until `release` is called. */
export type LockHandle = Pick<DirectoryLock, "release"> & Partial<Pick<DirectoryLock, "getExpectedFiles">>;

/** A backend whose files no other program can delete returns null. */
export function createDeletedFileMonitor(
  ...args: ConstructorParameters<typeof DeletedFileMonitor>
): DeletedFileMonitor | null {
  return new DeletedFileMonitor(...args);
}

/** Locks the data directories against other servers. Rejects if another server is using them. */
export async function lockDataDirs(
  { dataDir, dataLogDir, datadirAutocreate }: DiskConfig,
  warn: (message: string) => void,
): Promise<LockHandle> {
  const dirs = [dataDir, dataLogDir];
  // Ignore mkdir errors here; they are reported when the directory is read.
  if (datadirAutocreate)
    for (const dir of dirs) await nodeFileSystem.makeDirectory(dir).catch(() => undefined);
  const lock = await DirectoryLock.acquire(dirs, warn);
  lock.logDir = { path: resolveExistingPart(dataLogDir), id: findFileId(dataLogDir) };
  return lock;
}

/**
 * Creates the storage for `dataDir` and `dataLogDir`, with the same layout as ZooKeeper. Does not read or
 * create any files yet.
 * @param onSync Called with the duration of each log sync.
 * @param openLogs Tracks the open log files.
 * @param fileSystem The file system that contains the directories. Defaults to the real one.
 */
export function createStorage(
  config: ServerConfig,
  listener: StorageListener,
  onSync: (elapsedMs: number) => void,
  openLogs?: OpenLogs,
  fileSystem: FileSystem = createFileSystem((message) => listener.warn(message)),
): DiskStorage {
  const disk = config.ensemble === null ? fileSystem : recordMemberLogs(fileSystem, config.disk.dataDir);
  return new DiskStorage(
    buildStorageOptions(config),
    {
      fileSystem: createTimedFileSystem(disk, onSync, openLogs),
      random: Math.random,
      waitForNextSlice: createSlicePacer(),
      createDeflater: createGzipDeflater,
      createInflater: createGzipInflater,
    },
    listener,
  );
}
