/*
 * A member with a separate log directory records its last zxid when it shuts down gracefully, and writes a
 * final snapshot at that zxid. If the next start finds a log directory without the expected ID, it loads that
 * snapshot, and the zxid decides whether transactions are missing. Containers that keep only dataDir
 * therefore restart without loss.
 *
 * The snapshot is not named like one, because it can contain uncommitted transactions, which ZooKeeper could
 * not truncate. Its name includes the newest regular snapshot, so that it is ignored after a restore.
 */
import { formatHex, parseHex, toHexString } from "../../../protocol/zxidAndHex.ts";
import { isError } from "../../util/errorInspection.ts";
import { readTextFile, replaceTextFile } from "./atomicFile.ts";
import {
  finalSnapshotPrefix,
  formatSnapshotName,
  shutdownRecordFileName,
  unusedFilePrefix,
} from "./fileNames.ts";
import { hasErrorCode, type FileSystem } from "./fileSystem.ts";
import type { SnapshotFile, StorageDirs, StorageFiles } from "./findDataFiles.ts";
import { locateTxn } from "./truncation.ts";
import type { RecoveryListener } from "./types.ts";

/** What a graceful shutdown has left, if the member has not synchronized since. */
export interface Shutdown {
  readonly zxid: bigint;
  readonly snapshot: SnapshotFile | null;
}

export function formatFinalSnapshotName({ snapshots }: StorageFiles, zxid: bigint): string {
  return `${finalSnapshotPrefix}${toHexString(zxid)}.${toHexString(snapshots.at(0)?.zxid ?? 0n)}`;
}

/** The record starts with the epoch, because ZooKeeper may read its first line. */
export async function recordShutdown(fileSystem: FileSystem, dir: string, zxid: bigint): Promise<void> {
  const epoch = Number(await readTextFile(fileSystem, dir, "currentEpoch"));
  await replaceTextFile(fileSystem, dir, shutdownRecordFileName, `${epoch}\n${toHexString(zxid)}\n`);
}

export async function readShutdown(
  fileSystem: FileSystem,
  dirs: StorageDirs,
  files: StorageFiles,
): Promise<Shutdown | null> {
  if (!files.shutdownFiles.includes(shutdownRecordFileName) || files.snapshots.length === 0) return null;
  const zxid = await readShutdownZxid(fileSystem, dirs.snapshots);
  if (zxid === null) return null;
  const name = formatFinalSnapshotName(files, zxid);
  return { zxid, snapshot: files.shutdownFiles.includes(name) ? { name, zxid, compression: "none" } : null };
}

/** Returns the zxid of the last graceful shutdown, or null if the member has synchronized since. */
export async function readShutdownZxid(fileSystem: FileSystem, snapshotDir: string): Promise<bigint | null> {
  const record = await readTextFile(fileSystem, snapshotDir, shutdownRecordFileName).catch(
    (error: unknown) => {
      // A tool can read the directory while the server synchronizes.
      if (isError(error) && hasErrorCode(error.cause, "ENOENT")) return null;
      throw error;
    },
  );
  const match = /^(\d+)\n(\w+)\n$/.exec(record ?? "");
  const epoch = await readTextFile(fileSystem, snapshotDir, "currentEpoch");
  return match !== null && match[1] === epoch?.trim() ? parseHex(match[2]) : null;
}

export async function isInNewestLog(
  fileSystem: FileSystem,
  dirs: StorageDirs,
  { logs }: StorageFiles,
  maxJuteLength: number,
  zxid: bigint,
): Promise<boolean> {
  if (logs.length === 0) return false;
  const path = `${dirs.logs}/${logs[logs.length - 1].name}`;
  return (await locateTxn(fileSystem, path, maxJuteLength, zxid)).isFound;
}

/**
 * Turns the final snapshot into a regular one if startup has loaded it, keeps it for the operator if it is
 * newer than the recovered state, and otherwise deletes it. The caller syncs the directory.
 */
export async function consumeFinalSnapshot(
  fileSystem: FileSystem,
  dir: string,
  { shutdownFiles }: StorageFiles,
  snapshot: SnapshotFile | null,
  recovery: { readonly loadedName: string | undefined; readonly lastZxid: bigint },
  listener: RecoveryListener,
): Promise<void> {
  for (const name of shutdownFiles)
    if (name !== snapshot?.name && name !== shutdownRecordFileName) await fileSystem.remove(`${dir}/${name}`);
  if (snapshot === null) return;
  const path = `${dir}/${snapshot.name}`;
  const regularName = formatSnapshotName(snapshot.zxid, "none");
  if (snapshot.name === recovery.loadedName) return fileSystem.rename(path, `${dir}/${regularName}`);
  if (snapshot.zxid <= recovery.lastZxid) return fileSystem.remove(path);
  await fileSystem.rename(path, `${dir}/${unusedFilePrefix}${regularName}`);
  const reason =
    `the data ends at ${formatHex(recovery.lastZxid)}, but this server had transactions up to ` +
    `${formatHex(snapshot.zxid)} when it shut down`;
  const advice =
    `unless you removed them on purpose, check dataLogDir. They are also in the snapshot ${path}, which ` +
    `startup renames to ${unusedFilePrefix}${regularName}. To recover them, rename it to ${regularName} while the server ` +
    "is stopped, before the ensemble accepts new writes";
  listener.warn(`${reason}; ${advice}`, { code: "MISSING_DATA", reason, advice });
}

/**
 * Returns a view of the file system that skips syncs, so that a stalled disk does not delay the shutdown.
 * Startup ignores a final snapshot or a record that is incomplete.
 */
export function omitSyncs(fileSystem: FileSystem): FileSystem {
  return {
    async open(path, mode) {
      const file = await fileSystem.open(path, mode);
      return {
        read: (target, length, position) => file.read(target, length, position),
        size: () => file.size(),
        write: (bytes, position, done) => file.write(bytes, position, done),
        datasync: (done) => done(null),
        isSlow: false,
        truncate: (length) => file.truncate(length),
        close: () => file.close(),
      };
    },
    list: (directory, needsSizes) => fileSystem.list(directory, needsSizes),
    makeDirectory: (directory) => fileSystem.makeDirectory(directory),
    rename: (from, to) => fileSystem.rename(from, to),
    remove: (path) => fileSystem.remove(path),
    syncDirectory: () => Promise.resolve(),
  };
}
