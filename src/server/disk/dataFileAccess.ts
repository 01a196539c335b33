import { constants, fstat } from "node:fs";
import { copyFile, lchown, lstat, open, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { promisify } from "node:util";
import { parseLogName, sessionSecretFileName } from "../../core/storage/fileNames.ts";
import { fsyncDirectory } from "../../node/durableWrites.ts";
import { copyFileAccess } from "../../node/fileAccess.ts";

/** The suffix under which `stageFile` writes the new content of a file. */
const tempSuffix = ".tmp";

/**
 * Sets the access of a file that was just opened to be written from its start, before it has any content.
 *
 * - A temporary file gets the mode and owner of the file that it will replace.
 * - Any other file that root creates gets the owner and group of its directory. Otherwise, a server that was
 *   started once with sudo would leave files that the usual user and a backup job cannot read.
 */
export async function setDataFileAccess(fd: number, path: string): Promise<void> {
  const isTemp = path.endsWith(tempSuffix);
  const isRoot = process.geteuid?.() === 0;
  if (!isTemp && !isRoot) return;
  const finalPath = isTemp ? path.slice(0, -tempSuffix.length) : path;
  const [file, entry, original, directory] = await Promise.all(
    [
      promisify(fstat)(fd),
      lstat(path),
      isTemp ? stat(finalPath) : null,
      isRoot ? stat(dirname(path)) : null,
    ].map(async (result) => result?.catch(() => null)),
  );
  // The target of a symlink is not the server's file.
  if (!file || file.ino !== entry?.ino) return;
  if (original) {
    // The server must be able to open each of its files again.
    const allowedBits = basename(finalPath) === sessionSecretFileName ? 0o770 : 0o777;
    const { uid, gid } = original;
    return copyFileAccess(fd, { mode: (original.mode & allowedBits) | 0o600, uid, gid });
  }
  const { uid, gid } = directory ?? file;
  // A temporary file that a crash left behind still has its earlier mode.
  if (uid !== file.uid || gid !== file.gid || (file.mode & 0o007) !== 0)
    await copyFileAccess(fd, { mode: file.mode & 0o770, uid, gid });
}

/** Gives a directory that root has just created the owner and group of its parent. */
export async function setDataDirAccess(path: string): Promise<void> {
  if (process.geteuid?.() !== 0) return;
  const [directory, { uid, gid }] = await Promise.all([lstat(path), stat(dirname(path))]);
  if (directory.uid !== uid || directory.gid !== gid) await lchown(path, uid, gid).catch(() => undefined);
}

/**
 * Makes another user's log or leftover temporary file writable, which needs only write access to the
 * directory. A log is replaced with a copy, and a temporary file is removed. Returns false for any other
 * file, or if a step fails.
 */
export async function takeOverFile(path: string): Promise<boolean> {
  const isTemp = path.endsWith(tempSuffix);
  if (process.geteuid === undefined || (!isTemp && parseLogName(basename(path)) === null)) return false;
  try {
    const original = await lstat(path);
    if (!original.isFile() || original.uid === process.geteuid()) return false;
    await (isTemp ? rm(path) : replaceWithCopy(path, original.mode, original.gid));
    return true;
  } catch {
    return false;
  }
}

async function replaceWithCopy(path: string, mode: number, gid: number): Promise<void> {
  // ZooKeeper would take any name that starts with "log." for a log.
  const tempPath = join(dirname(path), `logCopy${tempSuffix}`);
  await rm(tempPath, { force: true });
  try {
    await copyFile(path, tempPath, constants.COPYFILE_FICLONE | constants.COPYFILE_EXCL);
    const file = await open(tempPath, "r");
    try {
      await copyFileAccess(file.fd, { mode: mode | 0o600, uid: (await file.stat()).uid, gid });
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(tempPath, path);
  } finally {
    await rm(tempPath, { force: true });
  }
  await fsyncDirectory(dirname(path));
}
