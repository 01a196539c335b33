import { open } from "node:fs";
import { rename as renameOnce, unlink } from "node:fs/promises";
import { promisify } from "node:util";
import { hasErrorCode, type OpenMode } from "../../core/storage/fileSystem.ts";
import { dataFileMode } from "../../node/fileAccess.ts";
import { delay } from "../../node/realTime.ts";

/** Node file operations whose behavior varies by platform. */
export interface FileOps {
  /** Opens a file, retrying while too many files are open. Calls `onRetry` before the first retry. */
  open(path: string, mode: OpenMode, onRetry?: (error: unknown) => void): Promise<number>;
  rename(from: string, to: string): Promise<void>;
  unlink(path: string): Promise<void>;
}

const openFile = promisify(open);
const nodeFileOps: FileOps = {
  open: (path, mode) => openFile(path, mode, dataFileMode),
  rename: renameOnce,
  unlink,
};

/** Error codes for too many open files, in the process or system-wide. */
const tooManyOpenFilesCodes = ["EMFILE", "ENFILE"];

/** Error codes on Windows while another program, such as a virus scanner or a backup, has the file open. */
const fileBusyCodes = ["EPERM", "EACCES", "EBUSY"];
const retryDelayMs = 50;
/** Retry for five seconds, long enough for a virus scanner or backup program to close the file. */
const maxBusyAttempts = 100;
/**
 * Retry for one minute: clients may disconnect and free descriptors, and the server has to exit if it cannot
 * open its next log.
 */
const maxOpenAttempts = 1200;

export function createFileOps(platform: string = process.platform, ops: FileOps = nodeFileOps): FileOps {
  const { open: openOnce, ...otherOps } = platform === "win32" ? createWindowsOps(ops) : ops;
  return {
    ...otherOps,
    open: (path, mode, onRetry) =>
      retry(() => openOnce(path, mode), tooManyOpenFilesCodes, maxOpenAttempts, onRetry),
  };
}

/** Like `fs.rename`, but retries on Windows, where virus scanners open files right after they are written. */
export function rename(from: string, to: string): Promise<void> {
  return createFileOps().rename(from, to);
}

function createWindowsOps(ops: FileOps): FileOps {
  return {
    open: (path, mode) => (mode === "r" ? openForSync(path, ops) : ops.open(path, mode)),
    rename: (from, to) => retry(() => ops.rename(from, to)),
    unlink: (path) => retry(() => ops.unlink(path)),
  };
}

/** Opens a file that recovery reads and syncs. On Windows, syncing requires a writable handle. */
async function openForSync(path: string, ops: FileOps): Promise<number> {
  try {
    return await ops.open(path, "r+");
  } catch (error) {
    if (!isFileBusyError(error)) throw error;
    return ops.open(path, "r");
  }
}

async function retry<T>(
  operation: () => Promise<T>,
  retryableCodes: readonly string[] = fileBusyCodes,
  maxAttempts = maxBusyAttempts,
  onRetry?: (error: unknown) => void,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await operation();
    } catch (error) {
      if (!retryableCodes.some((code) => hasErrorCode(error, code)) || attempt === maxAttempts) throw error;
      if (attempt === 1) onRetry?.(error);
    }
    await delay(retryDelayMs);
  }
}

function isFileBusyError(error: unknown): boolean {
  return fileBusyCodes.some((code) => hasErrorCode(error, code));
}
