import { basename, dirname } from "node:path/posix";
import { parseLogName } from "../../core/storage/fileNames.ts";
import type { DirectoryEntry, FileHandle, FileSystem, OpenMode } from "../../core/storage/fileSystem.ts";
import { setImmediate } from "../../node/realTime.ts";

/** Fault injection hooks for a disk. */
export interface DiskFaultHooks {
  /** Returns the error that a transaction log write should fail with, or null. */
  getWriteError(): Error | null;
  /** Calls `done` when the log sync completes: immediately, unless a slow-disk fault is active. */
  sync(done: () => void): void;
}

/** The contents of a file, which remain accessible to open handles after the file is removed. */
class FileContent {
  bytes: Uint8Array = new Uint8Array(0);
  length = 0;

  resize(length: number): void {
    if (length > this.bytes.length) {
      const newBytes = new Uint8Array(
        Math.max(length, Math.min(this.bytes.length * 2, length + maxGrowthBytes)),
      );
      newBytes.set(this.bytes.subarray(0, this.length));
      this.bytes = newBytes;
    }
    if (length < this.length) this.bytes.fill(0, length, this.length);
    this.length = length;
  }
}

/** Maximum number of bytes that a growing file allocates beyond its length. */
const maxGrowthBytes = 16 * 1024 * 1024;

/** An in-memory file system for one server. Its contents survive server restarts. */
export class MemoryDisk implements FileSystem {
  readonly #directories = new Map<string, Map<string, FileContent>>();
  readonly #faultHooks: DiskFaultHooks;

  constructor(faultHooks: DiskFaultHooks) {
    this.#faultHooks = faultHooks;
  }

  open = async (path: string, mode: OpenMode): Promise<FileHandle> => {
    const files = this.#getParentDirectory(path);
    const name = basename(path);
    let content = files.get(name);
    if (content !== undefined && mode === "wx") throw createDiskError("EEXIST", path);
    if (content === undefined && (mode === "r" || mode === "r+")) throw createDiskError("ENOENT", path);
    if (content === undefined) files.set(name, (content = new FileContent()));
    if (mode === "w") content.resize(0);
    return openFile(content, this.#faultHooks, parseLogName(name) !== null);
  };

  list = async (directory: string): Promise<DirectoryEntry[] | null> => {
    const files = this.#directories.get(normalizePath(directory));
    if (files === undefined) return null;
    return Array.from(files, ([name, { length }]) => ({ name, size: length }));
  };

  makeDirectory = async (directory: string): Promise<void> => {
    const normalizedPath = normalizePath(directory);
    if (!this.#directories.has(normalizedPath)) this.#directories.set(normalizedPath, new Map());
  };

  rename = async (oldPath: string, newPath: string): Promise<void> => {
    const files = this.#getParentDirectory(oldPath);
    const content = files.get(basename(oldPath));
    if (content === undefined) throw createDiskError("ENOENT", oldPath);
    files.delete(basename(oldPath));
    this.#getParentDirectory(newPath).set(basename(newPath), content);
  };

  remove = async (path: string): Promise<void> => {
    this.#getParentDirectory(path).delete(basename(path));
  };

  syncDirectory = async (): Promise<void> => {};

  #getParentDirectory(path: string): Map<string, FileContent> {
    const files = this.#directories.get(dirname(normalizePath(path)));
    if (files === undefined) throw createDiskError("ENOENT", path);
    return files;
  }
}

function openFile(content: FileContent, faultHooks: DiskFaultHooks, isTxnLog: boolean): FileHandle {
  let isInCallback = false;
  return {
    isSlow: false,
    async read(target, length, position) {
      const chunk = content.bytes.subarray(position, Math.min(position + length, content.length));
      target.set(chunk);
      return chunk.length;
    },
    write(bytes, position, done) {
      const error = isTxnLog ? faultHooks.getWriteError() : null;
      if (error !== null) return done(error);
      content.resize(Math.max(content.length, position + bytes.length));
      content.bytes.set(bytes, position);
      done(null);
    },
    /** A sync started from another sync's callback completes asynchronously, to avoid recursion. */
    datasync(done) {
      const complete = (): void => {
        isInCallback = true;
        try {
          done(null);
        } finally {
          isInCallback = false;
        }
      };
      if (isInCallback) setImmediate(complete);
      else if (isTxnLog) faultHooks.sync(complete);
      else complete();
    },
    truncate: async (length) => content.resize(length),
    size: async () => content.length,
    close: async () => undefined,
  };
}

/** Normalizes path separators, because `join` uses backslashes on Windows. */
function normalizePath(path: string): string {
  return path.replaceAll("\\", "/");
}

/** Creates an error shaped like a Node file system error. */
export function createDiskError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}
