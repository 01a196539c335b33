import { close, closeSync, fsync, fsyncSync, open, openSync, writeSync } from "node:fs";
import { promisify } from "node:util";
import { getErrorCode } from "../util/errorInspection.ts";

const openFd = promisify(open);
const closeFd = promisify(close);

/**
 * Error codes that fsync returns on file systems that cannot sync directories. fsync(2) documents EINVAL;
 * some network and shared file systems return the other codes.
 */
const unsupportedSyncCodes: ReadonlySet<string> = new Set([
  "EINVAL",
  "EBADF",
  "ENOTSUP",
  "EOPNOTSUPP",
  "ENOSYS",
]);

/**
 * Directories for which the unsupported-fsync warning has been logged, so that it appears only once per
 * process.
 */
const warnedDirectories = new Set<string>();

/** Callback that receives a human-readable warning. */
export type WarningHandler = (message: string) => void;

/**
 * Syncs a directory so that created, renamed and deleted entries are durable. Not all file systems support
 * this.
 */
export async function fsyncDirectory(directory: string, warn?: WarningHandler): Promise<void> {
  const fd = await openFd(directory, "r");
  try {
    // Use the callback API, because a patched `fs` module, such as Yarn's, may lack `FileHandle.sync()`.
    await promisify(fsync)(fd).catch((error: unknown) => handleDirectorySyncError(directory, error, warn));
  } finally {
    await closeFd(fd);
  }
}

/** Synchronous version of {@link fsyncDirectory}. */
export function fsyncDirectorySync(directory: string, warn?: WarningHandler): void {
  const fd = openSync(directory, "r");
  try {
    fsyncSync(fd);
  } catch (error) {
    handleDirectorySyncError(directory, error, warn);
  } finally {
    closeSync(fd);
  }
}

/**
 * Handles a failed directory fsync. If the file system cannot sync directories, warns once and ignores the
 * error. Rethrows all other errors, such as EIO. Windows cannot flush a read-only handle on any file system,
 * so its EPERM is ignored without a warning.
 */
export function handleDirectorySyncError(
  directory: string,
  error: unknown,
  warn?: WarningHandler,
  platform: string = process.platform,
): void {
  const code = getErrorCode(error);
  if (code === "EPERM" && platform === "win32") return;
  if (!unsupportedSyncCodes.has(code)) throw error;
  if (warn === undefined || warnedDirectories.has(directory)) return;
  warnedDirectories.add(directory);
  warn(
    `the file system containing ${directory} does not support directory fsync (${code}), so recently ` +
      "created or renamed files may be lost on power failure; consider using a different file system",
  );
}

/**
 * The signature of Node's `writeSync`, so that tests can inject a replacement. Returns the number of bytes
 * written, which may be less than requested.
 */
export type WriteFunction = (
  fd: number,
  bytes: Uint8Array,
  offset: number,
  length: number,
  position: number,
) => number;

/**
 * Writes all of `bytes` at the given file position, or throws. After a short write, for example on a nearly
 * full disk, it retries the remainder, which surfaces the underlying error.
 */
export function writeFully(
  fd: number,
  bytes: Uint8Array,
  position: number,
  write: WriteFunction = writeSync,
): void {
  for (let bytesWritten = 0; bytesWritten < bytes.length;)
    bytesWritten += write(fd, bytes, bytesWritten, bytes.length - bytesWritten, position + bytesWritten);
}
