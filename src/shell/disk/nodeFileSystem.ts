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
 * No open file has this number, so what comes after `close` fails with EBADF. The number of the closed file
 * may already be that of another one.
 */
const closedFd = 2 ** 31 - 1;
const truncateFd = promisify(ftruncate);
const statFd = promisify(fstat);
const readFd = promisify(read);

const { open, rename, unlink } = fileCalls();

/** The real disk. */
export const nodeFileSystem: FileSystem = fileSystemOf(() => false);

/**
 * Returns the real disk for a process that may wait for a quick sync of a log itself, whenever `mayWait`
 * returns true. Calls `warn` for folders that cannot be synced, and files that cannot be opened yet.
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

/** Deletes a file. A missing file is no error, because another process may have purged it. */
async function removeFile(path: string): Promise<void> {
  try {
    await unlink(path);
  } catch (error) {
    if (!hasCode(error, "ENOENT")) throw error;
  }
}

/**
 * Creates a folder and its missing parents, and syncs each folder with a new entry. It creates them one by
 * one. Node's recursive mkdir never returns if an entry cannot be created in an existing folder, as in /proc.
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

/** Returns the error for a link to a missing folder. A new folder there would hide what it stands for. */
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

/** Accepts a folder that another process has just created. Otherwise throws the error of mkdir. */
async function checkIsFolder(path: string, fault: unknown): Promise<void> {
  const info = await stat(path).catch(() => null);
  if (info?.isDirectory() !== true) throw fault;
}

/**
 * Up to this size, the main thread writes to a log itself instead of using a thread of the pool. The bytes
 * only go to the kernel's memory, and the sync begins at once. Otherwise it would begin a turn of the event
 * loop later, which is long on a busy server. With a limit of 64 KiB, a tenth fewer multis were handled. This
 * is not done after a slow sync, because a busy disk can delay even such a write.
 */
const writtenAtOnceMax = 512 * 1024;
const quickSyncMs = 5;

/**
 * If the last sync was at most this long, the main thread may wait for the next one itself. This saves two
 * thread switches, a sixth of the time that a write takes with a single client.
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

  /** An almost full disk may write only part of the bytes. Trying the rest again then gives the error. */
  readonly #onWritten = (error: NodeJS.ErrnoException | null, count: number): void => {
    if (error !== null) return this.#done(error);
    this.#written += count;
    if (this.#written >= this.#bytes.length) return this.#done(null);
    const left = this.#bytes.length - this.#written;
    write(this.#fd, this.#bytes, this.#written, left, this.#position + this.#written, this.#onWritten);
  };

  /** Syncs the file. `done` may be called before this returns, but not if another `done` calls this. */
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
