import { fstat } from "node:fs";
import { lstat, stat } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { promisify } from "node:util";
import { sessionSecretFileName } from "../../core/storage/fileNames.ts";
import { copyFileAccess } from "../../node/fileAccess.ts";

/** The suffix under which `stageFile` writes the new content of a file. */
const tempSuffix = ".tmp";

/**
 * Sets the access of a file that was just opened to be written from its start, before it has any content.
 *
 * - A temporary file gets the mode and owner of the file that it will replace.
 * - Any other file that root creates belongs to the owner of its directory. Otherwise, a server that was
 *   started once with sudo would leave files that the usual user cannot read.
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
  const uid = directory?.uid ?? file.uid;
  // A temporary file that a crash left behind still has its earlier mode.
  if (uid !== file.uid || (file.mode & 0o007) !== 0)
    await copyFileAccess(fd, { mode: file.mode & 0o770, uid, gid: file.gid });
}
