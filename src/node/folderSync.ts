import { close, closeSync, fsync, fsyncSync, open, openSync } from "node:fs";
import { promisify } from "node:util";
import { errorCode } from "../core/thrown.ts";

const openFd = promisify(open);
const closeFd = promisify(close);
// Uses the callback API because a patched `fs`, such as Yarn's, may not implement `sync` on file handles.
const syncFd = promisify(fsync);

/**
 * Error codes that fsync returns on file systems that cannot sync directories. fsync(2) documents EINVAL;
 * some network and shared file systems return the other codes.
 */
const cannotSync: ReadonlySet<string> = new Set(["EINVAL", "EBADF", "ENOTSUP", "EOPNOTSUPP", "ENOSYS"]);

/** Directories that have already triggered a warning. Each is reported only once per process. */
const toldOf = new Set<string>();

/** Callback that receives a human-readable warning. */
export type Warn = (message: string) => void;

/**
 * Syncs a directory so that created, renamed and deleted entries are durable. Not all file systems support
 * this.
 */
export async function syncFolder(directory: string, warn?: Warn): Promise<void> {
  const fd = await openFd(directory, "r");
  try {
    await syncFd(fd).catch((error: unknown) => forgiveFolderSync(directory, error, warn));
  } finally {
    await closeFd(fd);
  }
}

/** Synchronous version of {@link syncFolder}. */
export function syncFolderNow(directory: string, warn?: Warn): void {
  const fd = openSync(directory, "r");
  try {
    fsyncSync(fd);
  } catch (error) {
    forgiveFolderSync(directory, error, warn);
  } finally {
    closeSync(fd);
  }
}

/**
 * Ignores an error that means the file system cannot sync directories, and warns once. Rethrows all other
 * errors, such as EIO. Windows never syncs directories because it cannot flush a read-only handle. No warning
 * is issued on Windows because switching file systems would not help.
 */
export function forgiveFolderSync(
  directory: string,
  error: unknown,
  warn?: Warn,
  platform: string = process.platform,
): void {
  const code = errorCode(error);
  if (code === "EPERM" && platform === "win32") return;
  if (!cannotSync.has(code)) throw error;
  if (warn === undefined || toldOf.has(directory)) return;
  toldOf.add(directory);
  warn(
    `the file system of ${directory} cannot sync folders (${code}): a loss of power may undo the last creations and ` +
      "renames of files there; another file system is safer",
  );
}
