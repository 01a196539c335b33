import { toHexString } from "../../../protocol/zxidAndHex.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { parseLogName, parseSnapshotName } from "./fileNames.ts";
import { datasync, hasErrorCode, wrapDiskErrors, writeAt, type FileSystem } from "./fileSystem.ts";
import { findDataFiles, getParentDir, listExistingDir, type StorageDirs } from "./findDataFiles.ts";

const copyChunkBytes = 1 << 20;

/**
 * Returns the name of the quarantine directory, a sibling of version-2 that holds the files replaced by a
 * repair.
 */
export function formatQuarantineDirName(wallMs: number): string {
  return `before-repair-${new Date(wallMs).toISOString().slice(0, 19).replaceAll(":", "-")}`;
}

/**
 * Replaces corrupt data with a single new snapshot and moves all previous snapshots and logs to quarantine
 * directories, which it returns. The old files stay in place until the new snapshot is on disk. After a crash
 * at any point, Zabra or ZooKeeper therefore finds either the corrupt data or the complete new state. Throws
 * ZabraError on failure.
 *
 * @param name File name of the new snapshot, which `write` must write durably.
 */
export async function replaceCorruptData(
  disk: FileSystem,
  dirs: StorageDirs,
  wallMs: number,
  name: string,
  write: () => Promise<unknown>,
): Promise<string[]> {
  const fileSystem = wrapDiskErrors(disk, "FAILED_DISK");
  const sourceDirs = [...new Set([dirs.snapshots, dirs.logs])];
  const getQuarantineDir = (dir: string): string => `${getParentDir(dir)}/${formatQuarantineDirName(wallMs)}`;
  for (const dir of sourceDirs) await fileSystem.makeDirectory(getQuarantineDir(dir));
  if ((await listExistingDir(fileSystem, dirs.snapshots)).some((entry) => entry.name === name))
    await copyFile(fileSystem, dirs.snapshots, getQuarantineDir(dirs.snapshots), name);
  await write();
  for (const dir of sourceDirs) {
    // Move the newest files first, so that an interruption leaves no gap after the new snapshot.
    for (const oldName of await listNewestFirst(fileSystem, dir))
      if (oldName !== name) await moveFile(fileSystem, dir, getQuarantineDir(dir), oldName);
    await fileSystem.syncDirectory(getQuarantineDir(dir));
    await fileSystem.syncDirectory(dir);
  }
  return sourceDirs.map(getQuarantineDir);
}

/**
 * Copies the newest snapshot and the later logs to a data directory of their own, and returns its path. A
 * repeated call for the same `lastZxid` completes an interrupted copy. Throws ZabraError on failure.
 */
export async function copyCurrentData(
  disk: FileSystem,
  dirs: StorageDirs,
  lastZxid: bigint,
): Promise<string> {
  const fileSystem = wrapDiskErrors(disk, "FAILED_DISK");
  const copyDir = `${getParentDir(dirs.snapshots)}/before-sync-${toHexString(lastZxid)}`;
  const targetDir = `${copyDir}/version-2`;
  const { snapshots, logs } = await findDataFiles(fileSystem, dirs, false);
  const snapshot = snapshots.at(0);
  const firstLogIndex = logs.findLastIndex(({ zxid }) => zxid <= (snapshot?.zxid ?? 0n) + 1n);
  for (const dir of [copyDir, targetDir]) await fileSystem.makeDirectory(dir);
  if (snapshot !== undefined) await copyFile(fileSystem, dirs.snapshots, targetDir, snapshot.name);
  for (const { name } of logs.slice(Math.max(0, firstLogIndex)))
    await copyFile(fileSystem, dirs.logs, targetDir, name);
  return copyDir;
}

async function listNewestFirst(fileSystem: FileSystem, dir: string): Promise<string[]> {
  const files = (await listExistingDir(fileSystem, dir)).flatMap(({ name }) => {
    const zxid = parseLogName(name) ?? parseSnapshotName(name)?.zxid;
    return zxid === undefined ? [] : [{ name, zxid }];
  });
  return files.sort((a, b) => (a.zxid < b.zxid ? 1 : -1)).map(({ name }) => name);
}

async function moveFile(fileSystem: FileSystem, from: string, to: string, name: string): Promise<void> {
  try {
    await fileSystem.rename(`${from}/${name}`, `${to}/${name}`);
  } catch (error) {
    // The version-2 directory may be a separate volume. Renaming then fails with EXDEV, so copy the file
    // instead.
    if (!(error instanceof ZabraError && hasErrorCode(error.cause, "EXDEV"))) throw error;
    await copyFile(fileSystem, from, to, name);
    await fileSystem.remove(`${from}/${name}`);
  }
}

async function copyFile(fileSystem: FileSystem, from: string, to: string, name: string): Promise<void> {
  const source = await fileSystem.open(`${from}/${name}`, "r");
  try {
    const target = await fileSystem.open(`${to}/${name}`, "w");
    try {
      const chunk = new Uint8Array(Math.min(copyChunkBytes, await source.size()));
      for (let position = 0, bytesRead = 1; bytesRead > 0; position += bytesRead) {
        bytesRead = await source.read(chunk, chunk.length, position);
        if (bytesRead > 0) await writeAt(target, chunk.subarray(0, bytesRead), position);
      }
      await datasync(target);
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
  await fileSystem.syncDirectory(to);
}
