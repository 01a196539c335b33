import { assert } from "../../util/assert.ts";
import { parseLogName, parseSnapshotName } from "./fileNames.ts";
import { datasync, wrapDiskErrors, type FileSystem } from "./fileSystem.ts";
import { listExistingDir, type StorageDirs } from "./findDataFiles.ts";
import { logHeaderBytes } from "./logFormat.ts";
import { readRecordZxid } from "./logGapsAndDuplicates.ts";
import { findLastWrittenLog, readLog } from "./logReader.ts";

/**
 * Durably removes every transaction after `zxid`: later snapshots, later logs, and the tail of the log that
 * contains `zxid`. A later snapshot would otherwise restore the transactions at the next startup
 * (ZOOKEEPER-4837, unresolved in ZooKeeper).
 *
 * Returns true on success. Returns false without changing anything if the state at `zxid` could not be
 * recovered from the remaining files. A snapshot received from a leader may be the only local copy of its
 * transactions, and that copy may have counted toward the quorum that committed them.
 */
export async function truncateAfter(
  disk: FileSystem,
  dirs: StorageDirs,
  maxJuteLength: number,
  zxid: bigint,
  beforeRemoving?: () => Promise<void>,
): Promise<boolean> {
  const fileSystem = wrapDiskErrors(disk, "FAILED_DISK");
  const snapshots: DataFileEntry[] = [];
  for (const { name } of await listExistingDir(fileSystem, dirs.snapshots)) {
    const parsedName = parseSnapshotName(name);
    if (parsedName !== null) snapshots.push({ dir: dirs.snapshots, name, zxid: parsedName.zxid });
  }
  const logs: DataFileEntry[] = [];
  for (const { name } of await listExistingDir(fileSystem, dirs.logs)) {
    const firstZxid = parseLogName(name);
    if (firstZxid !== null) logs.push({ dir: dirs.logs, name, zxid: firstZxid });
  }
  logs.sort((a, b) => (a.zxid < b.zxid ? -1 : 1));
  const retainedPaths = logs.filter((log) => log.zxid <= zxid).map(({ name }) => `${dirs.logs}/${name}`);
  const boundaryPath = retainedPaths[await findLastWrittenLog(fileSystem, retainedPaths, maxJuteLength)];
  const location =
    retainedPaths.length === 0
      ? notFoundLocation
      : await locateTxn(fileSystem, boundaryPath, maxJuteLength, zxid);
  const isRecoverable = location.isFound && snapshots.some((snapshot) => snapshot.zxid < zxid);
  if (!isRecoverable && !snapshots.some((snapshot) => snapshot.zxid === zxid)) return false;
  await beforeRemoving?.();
  // Delete the newest file first and sync each deletion, so that a power failure leaves no gap in the logs.
  const laterFiles = [...snapshots, ...logs].filter((file) => file.zxid > zxid);
  for (const { dir, name } of laterFiles.sort((a, b) => Number(b.zxid - a.zxid))) {
    await fileSystem.remove(`${dir}/${name}`);
    await fileSystem.syncDirectory(dir);
  }
  if (location.truncateOffset !== null)
    await truncateLogFile(fileSystem, boundaryPath, location.truncateOffset);
  await fileSystem.syncDirectory(dirs.snapshots);
  if (dirs.logs !== dirs.snapshots) await fileSystem.syncDirectory(dirs.logs);
  return true;
}

interface DataFileEntry {
  readonly dir: string;
  readonly name: string;
  readonly zxid: bigint;
}

/** Whether a log contains a given transaction, and the offset of the next transaction (null if none). */
interface TxnLocation {
  readonly isFound: boolean;
  readonly truncateOffset: number | null;
}

const notFoundLocation: TxnLocation = { isFound: false, truncateOffset: null };

export async function locateTxn(
  fileSystem: FileSystem,
  path: string,
  maxJuteLength: number,
  zxid: bigint,
): Promise<TxnLocation> {
  const file = await fileSystem.open(path, "r");
  try {
    let isFound = false;
    let truncateOffset: number | null = null;
    await readLog(file, maxJuteLength, (bytes, start, end, offset) => {
      const txnZxid = readRecordZxid(bytes, start, end);
      if (txnZxid === zxid) isFound = true;
      if (truncateOffset === null && txnZxid > zxid) truncateOffset = offset;
    });
    return { isFound, truncateOffset };
  } finally {
    await file.close();
  }
}

async function truncateLogFile(fileSystem: FileSystem, path: string, truncateOffset: number): Promise<void> {
  assert(truncateOffset >= logHeaderBytes, "cannot truncate a log inside its header");
  const file = await fileSystem.open(path, "r+");
  try {
    await file.truncate(truncateOffset);
    await datasync(file);
  } finally {
    await file.close();
  }
}
