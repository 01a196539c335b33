import { fdatasync, fdatasyncSync, write, read, ftruncate, close, fstat } from "node:fs";
import { mkdir, stat } from "node:fs/promises";
import { basename, dirname, resolve } from "node:path";
import { promisify } from "node:util";
import { logZxid } from "../../core/storage/fileNames.ts";
import { hasCode, type FileHandle, type FileSystem } from "../../core/storage/fileSystem.ts";
import { asError, errorText } from "../../core/thrown.ts";
import { fileCalls } from "./windowsFileCalls.ts";
import { syncFolder, type Warn } from "../../node/folderSync.ts";
import { listFolder } from "./listFolder.ts";
import { writeWhole } from "../../node/writeWhole.ts";
import { steadyMs } from "../../node/realTime.ts";

const closeFd = promisify(close);

/**
 * A descriptor number that is never in use, so that operations after `close` fail with EBADF. The original
 * number may already have been reused for another file.
 */
const closedFd = 2 ** 31 - 1;
const truncateFd = promisify(ftruncate);
const statFd = promisify(fstat);
const readFd = promisify(read);

const { open, rename, unlink } = fileCalls();

/** The real file system. */
export const nodeFileSystem: FileSystem = fileSystemOf(() => false);

/**
 * Returns the real file system, configured to perform fast log syncs on the main thread whenever `mayWait`
 * returns true. Calls `warn` for directories that cannot be synced and files that cannot be opened yet.
 */
export function waitingFileSystem(mayWait: () => boolean, warn: Warn): FileSystem {
  return fileSystemOf(mayWait, warn);
}

function fileSystemOf(mayWait: () => boolean, warn?: Warn): FileSystem {
  return {
    open: async (path, mode) => {
      const isLog = logZxid(basename(path)) !== null;
      const waits = (error: unknown): void =>
        warn?.(
          `${errorText(error)}: the disk's work waits for a minute at most; raise the limit of open files (ulimit -n)`,
        );
      return new NodeFile(await open(path, mode, waits), isLog ? mayWait : never);
    },
    list: (directory) => listFolder(directory),
    makeDirectory: (directory) => makeFolder(resolve(directory), warn),
    rename,
    remove: removeFile,
    syncDirectory: (directory) => syncFolder(directory, warn),
  };
}

function never(): boolean {
  return false;
}

/** Deletes a file. A missing file is not an error, because another process may have purged it. */
async function removeFile(path: string): Promise<void> {
  try {
    await unlink(path);
  } catch (error) {
    if (!hasCode(error, "ENOENT")) throw error;
  }
}

/**
 * Creates a directory and its missing parents, and syncs each directory that gains an entry. Directories are
 * created one at a time, because Node's recursive mkdir hangs if an entry cannot be created in an existing
 * directory, such as /proc.
 */
async function makeFolder(path: string, warn?: Warn): Promise<void> {
  try {
    await mkdir(path);
  } catch (error) {
    if (!(await isMissing(path))) return checkIsFolder(path, error);
    if (hasCode(error, "EEXIST")) throw linkToNothing(path, error);
    const parent = dirname(path);
    if (parent === path || !(await isMissing(parent))) throw error;
    await makeFolder(parent, warn);
    return makeFolder(path, warn);
  }
  await syncFolder(dirname(path), warn);
}

/** Returns the error for a dangling symlink. Creating a directory there would hide the intended target. */
function linkToNothing(path: string, cause: unknown): Error {
  const message = `${path} is a link to what is missing; mount or restore it`;
  return Object.assign(new Error(message, { cause }), { code: "EEXIST" });
}

async function isMissing(path: string): Promise<boolean> {
  try {
    await stat(path);
    return false;
  } catch (error) {
    return hasCode(error, "ENOENT");
  }
}

/** Accepts a directory that another process has just created. Otherwise rethrows the mkdir error. */
async function checkIsFolder(path: string, fault: unknown): Promise<void> {
  const info = await stat(path).catch(() => null);
  if (info?.isDirectory() !== true) throw fault;
}

/**
 * Log writes up to this size run on the main thread instead of the thread pool. The bytes only go to the page
 * cache, and the sync can start immediately rather than one event-loop iteration later, which is a long time
 * on a busy server. A limit of 64 KiB reduced multi throughput by a tenth. After a slow sync, writes use the
 * thread pool, because a busy disk can block even a buffered write.
 */
const writtenAtOnceMax = 512 * 1024;
const quickSyncMs = 5;

/**
 * If the last sync took at most this long, the next one may run on the main thread. This saves two thread
 * switches, a sixth of the write latency with a single client.
 */
const awaitedSyncMs = 1;

class NodeFile implements FileHandle {
  #fd: number;
  readonly #mayWait: () => boolean;
  #syncStartedMs = 0;
  /** Duration of the last sync. */
  #syncMs = Infinity;
  #synced: (error: Error | null) => void = () => undefined;
  #isTelling = false;
  #bytes: Uint8Array = new Uint8Array(0);
  #written = 0;
  #position = 0;
  #done: (error: Error | null) => void = () => undefined;

  constructor(fd: number, mayWait: () => boolean) {
    this.#fd = fd;
    this.#mayWait = mayWait;
  }

  async read(target: Uint8Array, length: number, position: number): Promise<number> {
    let total = 0;
    while (total < length) {
      const { bytesRead } = await readFd(this.#fd, target, total, length - total, position + total);
      if (bytesRead === 0) break;
      total += bytesRead;
    }
    return total;
  }

  /** Writes bytes; the previous write must be complete. `done` may be called before this returns. */
  write(bytes: Uint8Array, position: number, done: (error: Error | null) => void): void {
    if (bytes.length <= writtenAtOnceMax && this.#syncMs <= quickSyncMs) {
      return this.#writeNow(bytes, position, done);
    }
    this.#bytes = bytes;
    this.#written = 0;
    this.#position = position;
    this.#done = done;
    write(this.#fd, bytes, 0, bytes.length, position, this.#onWritten);
  }

  #writeNow(bytes: Uint8Array, position: number, done: (error: Error | null) => void): void {
    try {
      writeWhole(this.#fd, bytes, position);
    } catch (error) {
      return done(asError(error));
    }
    done(null);
  }

  /** A nearly full disk may cause a partial write. Retrying the remainder then produces the error. */
  readonly #onWritten = (error: NodeJS.ErrnoException | null, count: number): void => {
    if (error !== null) return this.#done(error);
    this.#written += count;
    if (this.#written >= this.#bytes.length) return this.#done(null);
    const left = this.#bytes.length - this.#written;
    write(this.#fd, this.#bytes, this.#written, left, this.#position + this.#written, this.#onWritten);
  };

  /**
   * Syncs the file. `done` may be called synchronously, except when this method is called from a previous
   * `done` callback.
   */
  datasync(done: (error: Error | null) => void): void {
    this.#synced = done;
    this.#syncStartedMs = steadyMs();
    const mayWait = this.#mayWait() && !this.#isTelling && this.#syncMs <= awaitedSyncMs;
    if (mayWait) this.#onSynced(this.#syncNow());
    else fdatasync(this.#fd, this.#onSynced);
  }

  get isSlow(): boolean {
    return this.#syncMs > awaitedSyncMs && this.#syncMs !== Infinity;
  }

  #syncNow(): Error | null {
    try {
      fdatasyncSync(this.#fd);
      return null;
    } catch (error) {
      return asError(error);
    }
  }

  readonly #onSynced = (error: Error | null): void => {
    this.#syncMs = steadyMs() - this.#syncStartedMs;
    this.#isTelling = true;
    try {
      this.#synced(error);
    } finally {
      this.#isTelling = false;
    }
  };

  async truncate(length: number): Promise<void> {
    await truncateFd(this.#fd, length);
  }

  async size(): Promise<number> {
    return (await statFd(this.#fd)).size;
  }

  async close(): Promise<void> {
    const fd = this.#fd;
    this.#fd = closedFd;
    await closeFd(fd);
  }
}
