import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { formatSharedDirHint } from "./errors.ts";
import {
  historyFileName,
  finalSnapshotPrefix,
  parseLogName,
  parseSnapshotName,
  shutdownRecordFileName,
  type SnapshotCompression,
} from "./fileNames.ts";
import type { DirectoryEntry, FileSystem } from "./fileSystem.ts";

/** The version-2 directories for snapshots and logs. They are the same if dataLogDir is not set. */
export interface StorageDirs {
  readonly snapshots: string;
  readonly logs: string;
}

/** Returns the parent of a version-2 directory, that is, dataDir or dataLogDir. */
export function getParentDir(dir: string): string {
  const separatorIndex = Math.max(dir.lastIndexOf("/"), dir.lastIndexOf("\\"));
  return separatorIndex < 0 ? "." : dir.slice(0, Math.max(separatorIndex, 1));
}

export interface SnapshotFile {
  readonly name: string;
  readonly zxid: bigint;
  readonly compression: SnapshotCompression;
}

export interface LogFile {
  readonly name: string;
  readonly zxid: bigint;
}

/**
 * The files in the data directories: snapshots (newest first), logs (oldest first) and leftover files from
 * unfinished snapshots.
 */
export interface StorageFiles {
  readonly snapshots: SnapshotFile[];
  readonly logs: LogFile[];
  readonly tempFiles: string[];
  /** Whether the log directory was missing and had to be created. */
  readonly hasNewLogDir: boolean;
  /** Names of the files that a graceful shutdown has left, complete or not. See `finalSnapshot.ts`. */
  readonly shutdownFiles: readonly string[];
  /** Whether the snapshot directory contains `historyFileName`. */
  readonly hasHistoryFile: boolean;
}

/**
 * Lists both directories, creating them if they are missing. Throws a ZabraError with exit code 3 if a
 * directory is unusable.
 *
 * @param beforeCreateLogDir Runs before a separate log directory is created, with the names of the files
 *   in the snapshot directory.
 */
export async function findDataFiles(
  fileSystem: FileSystem,
  dirs: StorageDirs,
  datadirAutocreate: boolean,
  beforeCreateLogDir?: (names: readonly string[]) => Promise<void>,
): Promise<StorageFiles> {
  const hasSeparateLogDir = dirs.logs !== dirs.snapshots;
  const snapshotListing = await listOrCreateDir(fileSystem, dirs.snapshots, datadirAutocreate);
  const logListing = hasSeparateLogDir
    ? await listOrCreateDir(fileSystem, dirs.logs, datadirAutocreate, async () =>
        beforeCreateLogDir?.(snapshotListing.entries.map(({ name }) => name)),
      )
    : snapshotListing;
  const snapshotEntries = snapshotListing.entries;
  const logEntries = logListing.entries;
  if (hasSeparateLogDir) checkNoMisplacedFiles(snapshotEntries, logEntries, dirs);
  const snapshots: SnapshotFile[] = [];
  const tempFiles: string[] = [];
  const shutdownFiles: string[] = [];
  for (const { name } of snapshotEntries) {
    if (/^snapshot\.[0-9a-f]+(\.gz|\.snappy)?\.tmp$/.test(name)) tempFiles.push(name);
    if (name.startsWith(finalSnapshotPrefix) || name.startsWith(shutdownRecordFileName))
      shutdownFiles.push(name);
    const parsedName = parseSnapshotName(name);
    // Ignore snapshot.ffffffffffffffff, which ZooKeeper writes for an empty tree but cannot read back
    // (spec/disk.md#empty-data).
    if (parsedName !== null && parsedName.zxid >= 0n) snapshots.push({ name, ...parsedName });
  }
  const logs: LogFile[] = [];
  for (const { name } of logEntries) {
    const zxid = parseLogName(name);
    if (zxid !== null) logs.push({ name, zxid });
  }
  snapshots.sort((a, b) => (a.zxid < b.zxid ? 1 : -1));
  logs.sort((a, b) => (a.zxid < b.zxid ? -1 : 1));
  const hasHistoryFile = snapshotEntries.some(({ name }) => name === historyFileName);
  return { snapshots, logs, tempFiles, shutdownFiles, hasHistoryFile, hasNewLogDir: logListing.isNew };
}

async function listOrCreateDir(
  fileSystem: FileSystem,
  directory: string,
  datadirAutocreate: boolean,
  beforeCreate?: () => Promise<void>,
): Promise<{ readonly entries: DirectoryEntry[]; readonly isNew: boolean }> {
  const entries = await listDataDir(fileSystem, directory);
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
    const reason = `cannot create the data directory ${directory}: ${getErrorMessage(error)}`;
    throw new ZabraError(reason, "", { code: "MISSING_FOLDER", cause: error });
  }
  // List the directory again after creating it, in case it was only temporarily unavailable and still
  // contains data.
  const newEntries = (await listDataDir(fileSystem, directory)) ?? [];
  return { entries: newEntries, isNew: newEntries.length === 0 };
}

async function listDataDir(fileSystem: FileSystem, directory: string): Promise<DirectoryEntry[] | null> {
  try {
    return await fileSystem.list(directory, false);
  } catch (error) {
    throw new ZabraError(
      `cannot read the data directory ${directory}: ${getErrorMessage(error)}`,
      "Mount or repair the disk, or fix the directory permissions, then restart",
      { code: "MISSING_FOLDER", cause: error },
    );
  }
}

/**
 * Lists a directory that was found or created at startup. Rejects if the directory has disappeared, because
 * treating it as empty would be unsafe. See `FileSystem.list` for `needsSizes`.
 */
export async function listExistingDir(
  fileSystem: FileSystem,
  directory: string,
  needsSizes = false,
): Promise<DirectoryEntry[]> {
  const entries = await fileSystem.list(directory, needsSizes);
  if (entries !== null) return entries;
  throw new ZabraError(
    `the data directory ${directory} existed at startup but is now missing`,
    "mount its volume again. If the directory was deleted, run zabra doctor, because an older copy would " +
      "lack the latest writes",
    { code: "LOST_FOLDER" },
  );
}

/** Returns whether a file is in the listing of a directory. Rejects like `listExistingDir`. */
export async function isFileListed(
  fileSystem: FileSystem,
  directory: string,
  name: string,
): Promise<boolean> {
  const entries = await listExistingDir(fileSystem, directory);
  return entries.some((entry) => entry.name === name);
}

/** Advises a move only if it can neither overwrite a file nor combine two histories. */
function formatMisplacedHint(
  kind: "log" | "snapshot",
  sourceDir: string,
  targetDir: string,
  targetEntries: DirectoryEntry[],
): string {
  if (!targetEntries.some(({ name }) => name.startsWith(`${kind}.`)))
    return `move the ${kind}s to ${targetDir} or correct dataDir and dataLogDir`;
  return (
    `${targetDir} also contains ${kind}s, which can have the same names but different data, so do not ` +
    "combine them. Set dataDir and dataLogDir to the values with which the server last served clients. " +
    `Only if those are the current values, move the ${kind}s from ${sourceDir} to a backup directory`
  );
}

/**
 * Throws if logs or snapshots are in the wrong directory, which happens if dataDir or dataLogDir is changed
 * without moving the files (FileTxnSnapLog).
 */
function checkNoMisplacedFiles(
  snapshotEntries: DirectoryEntry[],
  logEntries: DirectoryEntry[],
  dirs: StorageDirs,
): void {
  const misplacedLog = snapshotEntries.find(({ name }) => name.startsWith("log."));
  if (misplacedLog !== undefined) {
    throw new ZabraError(
      `Snapshot directory has log files: ${misplacedLog.name} in ${dirs.snapshots}`,
      formatMisplacedHint("log", dirs.snapshots, dirs.logs, logEntries),
      { code: "MIXED_FOLDERS", file: `${dirs.snapshots}/${misplacedLog.name}` },
    );
  }
  const misplacedSnapshot = logEntries.find(({ name }) => name.startsWith("snapshot."));
  if (misplacedSnapshot !== undefined) {
    // If both paths lead to one directory, a move would take away the only snapshots.
    const names = new Set(snapshotEntries.map(({ name }) => name));
    const mayBeSameDir = logEntries.length === names.size && logEntries.every(({ name }) => names.has(name));
    throw new ZabraError(
      `Log directory has snapshot files: ${misplacedSnapshot.name} in ${dirs.logs}`,
      mayBeSameDir
        ? formatSharedDirHint("set dataLogDir to the same path as dataDir")
        : formatMisplacedHint("snapshot", dirs.logs, dirs.snapshots, snapshotEntries),
      { code: "MIXED_FOLDERS", file: `${dirs.logs}/${misplacedSnapshot.name}` },
    );
  }
}
