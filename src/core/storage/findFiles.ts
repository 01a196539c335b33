import { errorText } from "../thrown.ts";
import { logZxid, snapshotZxid, type SnapshotCompression } from "./fileNames.ts";
import type { DirectoryEntry, FileSystem } from "./fileSystem.ts";
import { ZabraError } from "../zabraError.ts";

/** The version-2 directories for snapshots and logs. They are the same if dataLogDir is not set. */
export interface StorageFolders {
  readonly snapshots: string;
  readonly logs: string;
}

/** Returns the parent of a version-2 directory, that is, dataDir or dataLogDir. */
export function parentOf(folder: string): string {
  const slash = Math.max(folder.lastIndexOf("/"), folder.lastIndexOf("\\"));
  return slash < 0 ? "." : folder.slice(0, Math.max(slash, 1));
}

export interface SnapshotFile {
  readonly name: string;
  readonly zxid: bigint;
  readonly compression: SnapshotCompression;
}

export interface LogFile {
  readonly name: string;
  readonly zxid: bigint;
  readonly size: number;
}

/**
 * The files in the data directories: snapshots (newest first), logs (oldest first) and leftover files from
 * unfinished snapshots.
 */
export interface StorageFiles {
  readonly snapshots: SnapshotFile[];
  readonly logs: LogFile[];
  readonly unfinished: string[];
  /** Whether the log directory was missing and had to be created. */
  readonly hasNewLogFolder: boolean;
  /**
   * Whether a member's log directory is not the one that it previously wrote to. Only set by `LogDirectory`.
   */
  readonly hasLostLogs?: boolean;
}

/**
 * Lists both directories, creating them if they are missing. Throws a ZabraError with exit code 3 if a
 * directory is unusable.
 *
 * @param beforeNewLogFolder Runs before a separate log directory is created for a server that has a
 *   currentEpoch file.
 */
export async function findFiles(
  fileSystem: FileSystem,
  folders: StorageFolders,
  datadirAutocreate: boolean,
  beforeNewLogFolder?: () => Promise<void>,
): Promise<StorageFiles> {
  const apart = folders.logs !== folders.snapshots;
  const found = await listOrMake(fileSystem, folders.snapshots, datadirAutocreate);
  const hasEpoch = found.entries.some(({ name }) => name === "currentEpoch");
  const foundLogs = apart
    ? await listOrMake(fileSystem, folders.logs, datadirAutocreate, hasEpoch ? beforeNewLogFolder : undefined)
    : found;
  const snapshotEntries = found.entries;
  const logEntries = foundLogs.entries;
  if (apart) refuseMixed(snapshotEntries, logEntries, folders);
  const snapshots: SnapshotFile[] = [];
  const unfinished: string[] = [];
  for (const { name } of snapshotEntries) {
    if (/^snapshot\.[0-9a-f]+(\.gz|\.snappy)?\.tmp$/.test(name)) unfinished.push(name);
    const parsed = snapshotZxid(name);
    // Ignore snapshot.ffffffffffffffff, which ZooKeeper writes for an empty tree but cannot read back
    // (spec/disk.md#empty-data).
    if (parsed !== null && parsed.zxid >= 0n) snapshots.push({ name, ...parsed });
  }
  const logs: LogFile[] = [];
  for (const { name, size } of logEntries) {
    const zxid = logZxid(name);
    if (zxid !== null) logs.push({ name, zxid, size });
  }
  snapshots.sort((a, b) => (a.zxid < b.zxid ? 1 : -1));
  logs.sort((a, b) => (a.zxid < b.zxid ? -1 : 1));
  return { snapshots, logs, unfinished, hasNewLogFolder: foundLogs.isNew };
}

async function listOrMake(
  fileSystem: FileSystem,
  directory: string,
  datadirAutocreate: boolean,
  beforeCreate?: () => Promise<void>,
): Promise<{ readonly entries: DirectoryEntry[]; readonly isNew: boolean }> {
  const entries = await listFolder(fileSystem, directory);
  if (entries !== null) return { entries, isNew: false };
  if (!datadirAutocreate) {
    throw new ZabraError(
      `Missing data directory ${directory}, automatic data directory creation is disabled ` +
        "(zookeeper.datadir.autocreate is false)",
      "create this directory manually",
      { code: "MISSING_FOLDER" },
    );
  }
  if (beforeCreate !== undefined) await beforeCreate();
  try {
    await fileSystem.makeDirectory(directory);
  } catch (error) {
    const reason = `cannot create the data directory ${directory}: ${errorText(error)}`;
    throw new ZabraError(reason, "", { code: "MISSING_FOLDER", cause: error });
  }
  // List the directory again, because it may have been only temporarily invisible and may contain all of the
  // data.
  const made = (await listFolder(fileSystem, directory)) ?? [];
  return { entries: made, isNew: made.length === 0 };
}

async function listFolder(fileSystem: FileSystem, directory: string): Promise<DirectoryEntry[] | null> {
  try {
    return await fileSystem.list(directory);
  } catch (error) {
    throw new ZabraError(
      `cannot read the data directory ${directory}: ${errorText(error)}`,
      "Mount or repair the disk, or correct the rights, then start again",
      { code: "MISSING_FOLDER", cause: error },
    );
  }
}

/**
 * Lists a directory that was found or created at startup. Rejects if it is missing, because the state of its
 * files is then unknown.
 */
export async function listExisting(fileSystem: FileSystem, directory: string): Promise<DirectoryEntry[]> {
  const entries = await fileSystem.list(directory);
  if (entries !== null) return entries;
  throw new ZabraError(
    `the data directory ${directory} was there at the start and is missing`,
    "mount or restore it",
    { code: "LOST_FOLDER" },
  );
}

/**
 * Throws if files are in the wrong directory, which means that dataDir or dataLogDir was changed without
 * moving them (FileTxnSnapLog).
 */
function refuseMixed(snapshots: DirectoryEntry[], logs: DirectoryEntry[], folders: StorageFolders): void {
  const strayLog = snapshots.find(({ name }) => name.startsWith("log."));
  if (strayLog !== undefined) {
    throw new ZabraError(
      `Snapshot directory has log files: ${strayLog.name} in ${folders.snapshots}`,
      `move the logs to ${folders.logs} or correct dataDir and dataLogDir`,
      { code: "MIXED_FOLDERS", file: `${folders.snapshots}/${strayLog.name}` },
    );
  }
  const straySnapshot = logs.find(({ name }) => name.startsWith("snapshot."));
  if (straySnapshot !== undefined) {
    throw new ZabraError(
      `Log directory has snapshot files: ${straySnapshot.name} in ${folders.logs}`,
      `move the snapshots to ${folders.snapshots} or correct dataDir and dataLogDir`,
      { code: "MIXED_FOLDERS", file: `${folders.logs}/${straySnapshot.name}` },
    );
  }
}
