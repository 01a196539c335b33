/**
 * Copies of a member's recent logs, which a graceful shutdown leaves next to the snapshots. With these
 * copies, a container that keeps dataDir but not dataLogDir restarts without loss.
 *
 * A final snapshot would not do. Its cost grows with the tree, and it would have to include uncommitted
 * transactions, which ZooKeeper cannot truncate after a rollback (ZOOKEEPER-4837).
 *
 * The copies are valid only while currentEpoch ends with a line break. Every release of ZooKeeper and Zabra
 * ignores that line break, and rewrites the file without it before acknowledging another transaction.
 */
import { toHexString } from "../../../protocol/zxidAndHex.ts";
import { readTextFile, replaceFile, replaceTextFile } from "./atomicFile.ts";
import { formatLogName, parseLogName, savedLogsFileName } from "./fileNames.ts";
import { copyContent, type FileSystem } from "./fileSystem.ts";
import { listExistingDir, type LogFile, type StorageDirs, type StorageFiles } from "./findDataFiles.ts";
import { findLastWrittenLog, readLog } from "./logReader.ts";

const savedPrefix = "saved-";
const replacedPrefix = "replaced-";
/** Limits how long the copies can delay a shutdown. */
const maxSavedBytes = 256 * 1024 * 1024;

/** Ties the copies to the newest snapshot, and reveals a missing or truncated copy. */
function formatManifest({ snapshots }: StorageFiles, totalBytes: number): string {
  return `${toHexString(snapshots.at(0)?.zxid ?? 0n)} ${totalBytes}`;
}

/** Copies the logs that the snapshot at `snapshotZxid` needs. Nothing may be writing to the logs. */
export async function saveLogs(
  fileSystem: FileSystem,
  dirs: StorageDirs,
  files: StorageFiles,
  snapshotZxid: bigint,
  maxJuteLength: number,
): Promise<void> {
  const epoch = await readTextFile(fileSystem, dirs.snapshots, "currentEpoch");
  if (epoch === null) return;
  await removeSavedLogs(fileSystem, dirs);
  const olderPaths = files.logs
    .filter(({ zxid }) => zxid <= snapshotZxid + 1n)
    .map(({ name }) => `${dirs.logs}/${name}`);
  const logs = files.logs.slice(await findLastWrittenLog(fileSystem, olderPaths, maxJuteLength));
  const lengths: number[] = [];
  let totalBytes = 0;
  for (const log of logs) {
    const length = await measureLog(fileSystem, dirs, log, maxJuteLength, log === logs.at(-1));
    lengths.push(length);
    totalBytes += length;
    if (totalBytes > maxSavedBytes) throw new Error(`they exceed ${maxSavedBytes >> 20} MiB`);
  }
  try {
    for (const [i, { name }] of logs.entries())
      await copyLog(fileSystem, `${dirs.logs}/${name}`, dirs.snapshots, savedPrefix + name, lengths[i]);
    await replaceTextFile(fileSystem, dirs.snapshots, savedLogsFileName, formatManifest(files, totalBytes));
    await replaceTextFile(fileSystem, dirs.snapshots, "currentEpoch", `${epoch.trim()}\n`);
  } catch (error) {
    await removeSavedLogs(fileSystem, dirs);
    throw error;
  }
}

/** Returns the length of a log without its padding. An abnormal tail is included, for recovery to judge. */
async function measureLog(
  fileSystem: FileSystem,
  dirs: StorageDirs,
  { name, size }: LogFile,
  maxJuteLength: number,
  isNewestLog: boolean,
): Promise<number> {
  // Do not scan a log that is far too large to copy.
  if (size > 4 * maxSavedBytes) return size;
  const file = await fileSystem.open(`${dirs.logs}/${name}`, "r");
  try {
    const { end, validEndOffset } = await readLog(file, maxJuteLength, () => undefined, { isNewestLog });
    return end.kind === "end" ? validEndOffset : size;
  } finally {
    await file.close();
  }
}

function copyLog(
  fileSystem: FileSystem,
  sourcePath: string,
  dir: string,
  name: string,
  length: number,
): Promise<void> {
  return replaceFile(fileSystem, dir, `${dir}/${name}`, (target) =>
    copyContent(fileSystem, sourcePath, target, length),
  );
}

/** Returns the copies, oldest first, or null unless they hold everything that the member has acknowledged. */
export async function findSavedLogs(
  fileSystem: FileSystem,
  dirs: StorageDirs,
  files: StorageFiles,
): Promise<LogFile[] | null> {
  const copies = (await listExistingDir(fileSystem, dirs.snapshots)).flatMap(({ name, size }) => {
    const zxid = name.startsWith(savedPrefix) ? parseLogName(name.slice(savedPrefix.length)) : null;
    return zxid === null ? [] : [{ name, size, zxid }];
  });
  const totalBytes = copies.reduce((sum, { size }) => sum + size, 0);
  const manifest = await readTextFile(fileSystem, dirs.snapshots, savedLogsFileName);
  const epoch = await readTextFile(fileSystem, dirs.snapshots, "currentEpoch");
  const isValid =
    files.snapshots.length > 0 &&
    manifest === formatManifest(files, totalBytes) &&
    epoch?.endsWith("\n") === true;
  return isValid ? copies.sort((a, b) => (a.zxid < b.zxid ? -1 : 1)) : null;
}

/** Puts the copies in the log directory. Any logs in that directory may be stale, and are renamed. */
export async function restoreSavedLogs(
  fileSystem: FileSystem,
  dirs: StorageDirs,
  files: StorageFiles,
  copies: readonly LogFile[],
): Promise<void> {
  for (const { name } of files.logs)
    await fileSystem.rename(`${dirs.logs}/${name}`, `${dirs.logs}/${replacedPrefix}${name}`);
  await fileSystem.syncDirectory(dirs.logs);
  for (const { name, zxid, size } of copies)
    await copyLog(fileSystem, `${dirs.snapshots}/${name}`, dirs.logs, formatLogName(zxid), size);
}

export async function removeSavedLogs(fileSystem: FileSystem, { snapshots }: StorageDirs): Promise<void> {
  const entries = (await listExistingDir(fileSystem, snapshots)).filter(
    ({ name }) => name === savedLogsFileName || name.startsWith(`${savedPrefix}log.`),
  );
  for (const { name } of entries) await fileSystem.remove(`${snapshots}/${name}`);
  if (entries.length > 0) await fileSystem.syncDirectory(snapshots);
}
