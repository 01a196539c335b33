import { assert } from "../../util/assert.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { parseLogName, parseSnapshotName } from "./fileNames.ts";
import { hasErrorCode, wrapDiskErrors, type FileHandle, type FileSystem } from "./fileSystem.ts";
import { listExistingDir, type StorageDirs } from "./findDataFiles.ts";
import { hasTransactions } from "./logReader.ts";
import { inspectSnapshot } from "./snapshotFormat.ts";

/**
 * Selects the files that a purge deletes (PurgeTxnLog): all snapshots older than the newest `retainCount`,
 * and all logs that end before the oldest retained snapshot. The last log that starts at or before that
 * snapshot is retained because it may contain later transactions. Only snapshots that pass `isComplete` count
 * toward `retainCount`.
 */
export function planPurge(
  snapshotNames: readonly string[],
  logNames: readonly string[],
  retainCount: number,
  isComplete: (name: string) => boolean,
): { readonly snapshots: string[]; readonly logs: string[] } {
  const snapshots = parseSnapshotNames(snapshotNames);
  const retained = snapshots.filter(({ name }) => isComplete(name)).slice(0, retainCount);
  const oldestSnapshot = retained.at(-1);
  if (oldestSnapshot === undefined) return { snapshots: [], logs: [] };

  let firstRetainedLogZxid: bigint | null = null;
  const logs = parseLogNames(logNames);
  for (const { zxid } of logs) {
    if (zxid <= oldestSnapshot.zxid && (firstRetainedLogZxid === null || zxid > firstRetainedLogZxid))
      firstRetainedLogZxid = zxid;
  }
  const logCutoffZxid = firstRetainedLogZxid ?? oldestSnapshot.zxid;
  assert(
    logCutoffZxid <= oldestSnapshot.zxid,
    "purge would delete logs that the oldest retained snapshot needs",
  );
  // Delete the oldest files first, so that a purge interrupted by a disk error leaves no gap in the history.
  return {
    snapshots: listOldestFirst(snapshots.filter(({ zxid }) => zxid < oldestSnapshot.zxid)),
    logs: listOldestFirst(logs.filter(({ zxid }) => zxid < logCutoffZxid)),
  };
}

interface DataFile {
  readonly name: string;
  readonly zxid: bigint;
}

/** Returns the snapshots among `names`, newest first. */
function parseSnapshotNames(names: readonly string[]): DataFile[] {
  const snapshots: DataFile[] = [];
  for (const name of names) {
    const parsedName = parseSnapshotName(name);
    if (parsedName !== null) snapshots.push({ name, zxid: parsedName.zxid });
  }
  return snapshots.sort((a, b) => (a.zxid < b.zxid ? 1 : -1));
}

function parseLogNames(names: readonly string[]): DataFile[] {
  return names.flatMap((name) => {
    const zxid = parseLogName(name);
    return zxid === null ? [] : [{ name, zxid }];
  });
}

function listOldestFirst(files: readonly DataFile[]): string[] {
  return files.toSorted((a, b) => (a.zxid < b.zxid ? -1 : 1)).map(({ name }) => name);
}

/** A file deleted by a purge. */
export interface RemovedFile {
  readonly dir: string;
  readonly name: string;
}

/**
 * Deletes old snapshots and logs from the version-2 directories, retaining the newest `retainCount` complete
 * snapshots and the logs they need. Safe to run concurrently with a server or another purge. Throws
 * ZabraError.
 *
 * @param isRetainable Returns whether the snapshot with the given zxid can count toward `retainCount`.
 */
export async function purgeDataDirs(
  disk: FileSystem,
  dirs: StorageDirs,
  retainCount: number,
  isRetainable: (zxid: bigint) => boolean,
): Promise<readonly RemovedFile[]> {
  const fileSystem = wrapDiskErrors(disk, "FAILED_DISK");
  const snapshotEntries = await listExistingDir(fileSystem, dirs.snapshots);
  const snapshotNames = snapshotEntries.map(({ name }) => name);
  const logEntries = await listExistingDir(fileSystem, dirs.logs);
  const logNames = logEntries.map(({ name }) => name);
  const completeSnapshotNames = new Set<string>();
  for (const { name, zxid } of parseSnapshotNames(snapshotNames)) {
    if (completeSnapshotNames.size === retainCount) break;
    if (!isRetainable(zxid)) continue;
    const file = await openIfExists(fileSystem, `${dirs.snapshots}/${name}`);
    if (file === null) continue;
    try {
      if ((await inspectSnapshot(file)).problem === null) completeSnapshotNames.add(name);
    } finally {
      await file.close();
    }
  }
  const plan = planPurge(snapshotNames, logNames, retainCount, (name) => completeSnapshotNames.has(name));
  const obsoleteLogs = await confirmObsoleteLogs(fileSystem, dirs, logNames, plan.logs);
  // Delete the logs first. A snapshot is usable without its logs, but logs without their snapshot would make
  // startup fail.
  const removedFiles = [
    ...obsoleteLogs.map((name) => ({ dir: dirs.logs, name })),
    ...plan.snapshots.map((name) => ({ dir: dirs.snapshots, name })),
  ];
  for (const { dir, name } of removedFiles) await fileSystem.remove(`${dir}/${name}`);
  return removedFiles;
}

/**
 * Returns the planned logs that are safe to delete. The plan goes by names, but the name of a log without
 * transactions does not show where the previous log ends. If the first retained log is such a log, the last
 * log with transactions before it is retained too.
 */
async function confirmObsoleteLogs(
  fileSystem: FileSystem,
  dirs: StorageDirs,
  logNames: readonly string[],
  plannedLogs: readonly string[],
): Promise<readonly string[]> {
  if (plannedLogs.length === 0) return [];
  const names = listOldestFirst(parseLogNames(logNames));
  try {
    // The size of a file limits the length of its first record.
    for (let index = plannedLogs.length; index >= 0; index--)
      if (await hasTransactions(fileSystem, `${dirs.logs}/${names[index]}`, Number.POSITIVE_INFINITY))
        return plannedLogs.slice(0, index);
    return plannedLogs;
  } catch (error) {
    if (isMissingFileError(error)) return [];
    throw error;
  }
}

function isMissingFileError(error: unknown): boolean {
  return error instanceof ZabraError && hasErrorCode(error.cause, "ENOENT");
}

/** Opens a file for reading. Returns null if a concurrent purge has deleted the file. */
async function openIfExists(fileSystem: FileSystem, path: string): Promise<FileHandle | null> {
  try {
    return await fileSystem.open(path, "r");
  } catch (error) {
    if (isMissingFileError(error)) return null;
    throw error;
  }
}
