import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";

/** The read-only subset of `FileHandle`. Positions and lengths are in bytes. */
export interface ReadableFile {
  /** Resolves to the number of bytes read, which is less than `length` only at the end of the file. */
  read(target: Uint8Array, length: number, position: number): Promise<number>;
  size(): Promise<number>;
}

/** An open file. */
export interface FileHandle extends ReadableFile {
  /**
   * Writes all of `bytes`. The buffer must not be modified until `done` is called, which may happen
   * synchronously.
   */
  write(bytes: Uint8Array, position: number, done: (error: Error | null) => void): void;
  /**
   * Syncs the file's data and length to disk. `done` may be called synchronously, unless another `done`
   * callback is running.
   */
  datasync(done: (error: Error | null) => void): void;
  /**
   * Writes all of `bytes` and syncs them in one operation. Unlike `datasync`, it syncs no other changes to
   * the file. Undefined if the file does not support this.
   */
  readonly writeAndSync?:
    ((bytes: Uint8Array, position: number, done: (error: Error | null) => void) => void) | undefined;
  /** True if the disk is slow enough that syncs should overlap, each on its own file handle. */
  readonly isSlow: boolean;
  truncate(length: number): Promise<void>;
  close(): Promise<void>;
}

/**
 * "r" opens a file for reading, "r+" opens an existing file for reading and writing, and "w" creates or
 * truncates a file. "wx" creates a file only if it does not exist.
 */
export type OpenMode = "r" | "r+" | "w" | "wx";

/** A file in a directory. */
export interface DirectoryEntry {
  readonly name: string;
  readonly size: number;
}

/**
 * The interface for all of the server's disk operations. Tests substitute a simulated file system that loses
 * unsynced data in a crash.
 */
export interface FileSystem {
  /**
   * Rejects with an error whose `code` is ENOENT if the file is missing, or EEXIST if the mode is "wx" and
   * the file exists.
   */
  open(path: string, mode: OpenMode): Promise<FileHandle>;
  /**
   * Lists the files in a directory, or resolves to null if the directory does not exist. Rejects if `stat`
   * fails for a data file (`isDataFile`), because the file may still exist.
   *
   * @param needsSizes If false, a size may be NaN, which saves a `stat` for each of thousands of old files.
   */
  list(directory: string, needsSizes?: boolean): Promise<DirectoryEntry[] | null>;
  makeDirectory(directory: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  /** Syncs file creations, renames and removals in the directory to disk. */
  syncDirectory(directory: string): Promise<void>;
}

export async function getFileSize(fileSystem: FileSystem, path: string): Promise<number> {
  const file = await fileSystem.open(path, "r");
  try {
    return await file.size();
  } finally {
    await file.close();
  }
}

/** Writes all of `bytes` at a position. */
export function writeAt(file: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    file.write(bytes, position, (error) => (error === null ? resolve() : reject(error)));
  });
}

/** Returns whether a file system error has the given code, such as ENOENT. */
export function hasErrorCode(error: unknown, code: string): boolean {
  return getErrorCode(error) === code;
}

/** Syncs a file. Resolves when its content and length are on disk. */
export function datasync(file: FileHandle): Promise<void> {
  return new Promise((resolve, reject) => {
    file.datasync((error) => (error === null ? resolve() : reject(error)));
  });
}

/**
 * Starts a sync in the background. The returned promise can be awaited later without risking an unhandled
 * rejection.
 */
export function startDatasync(file: FileHandle): Promise<void> {
  const syncPromise = datasync(file);
  syncPromise.catch(() => undefined);
  return syncPromise;
}

/** The error code for a disk failure during startup (DISK_FAULT) or afterward (FAILED_DISK). */
type DiskErrorCode = "DISK_FAULT" | "FAILED_DISK";

/** The operation that failed, used as the verb in messages such as "cannot read /data/log.1". */
type DiskOperation = "read" | "write" | "remove" | "rename" | "create" | "sync";

/**
 * Wraps a file system so that its errors become `ZabraError`s with the path, the reason and a suggested fix.
 * The original error is the `cause`. Used for everything except log writes, which are performance-critical.
 */
export function wrapDiskErrors(fileSystem: FileSystem, code: DiskErrorCode): FileSystem {
  const wrapErrors = <T>(operation: DiskOperation, path: string, promise: Promise<T>): Promise<T> =>
    promise.catch((error: unknown) => {
      throw createDiskError(operation, path, error, code);
    });
  return {
    open: async (path, mode) => {
      const file = await wrapErrors(toDiskOperation(mode), path, fileSystem.open(path, mode));
      return new ErrorWrappingFileHandle(file, (operation, error) =>
        createDiskError(operation, path, error, code),
      );
    },
    list: (directory, needsSizes) => wrapErrors("read", directory, fileSystem.list(directory, needsSizes)),
    makeDirectory: (directory) => wrapErrors("create", directory, fileSystem.makeDirectory(directory)),
    rename: (from, to) => wrapErrors("rename", from, fileSystem.rename(from, to)),
    remove: (path) => wrapErrors("remove", path, fileSystem.remove(path)),
    syncDirectory: (directory) => wrapErrors("sync", directory, fileSystem.syncDirectory(directory)),
  };
}

function toDiskOperation(mode: OpenMode): DiskOperation {
  return mode === "r" ? "read" : "write";
}

function createDiskError(
  operation: DiskOperation,
  path: string,
  error: unknown,
  code: DiskErrorCode,
): ZabraError {
  const reason = getErrorMessage(error);
  return new ZabraError(
    `cannot ${operation} ${path}: ${reason}`,
    "Mount or repair the disk, or fix the file permissions, then restart",
    { code, file: path, cause: error },
  );
}

class ErrorWrappingFileHandle implements FileHandle {
  readonly #file: FileHandle;
  readonly #wrapError: (operation: DiskOperation, error: unknown) => ZabraError;

  constructor(file: FileHandle, wrapError: (operation: DiskOperation, error: unknown) => ZabraError) {
    this.#file = file;
    this.#wrapError = wrapError;
  }

  async #wrapErrors<T>(operation: DiskOperation, promise: Promise<T>): Promise<T> {
    try {
      return await promise;
    } catch (error) {
      throw this.#wrapError(operation, error);
    }
  }

  read(target: Uint8Array, length: number, position: number): Promise<number> {
    return this.#wrapErrors("read", this.#file.read(target, length, position));
  }

  size(): Promise<number> {
    return this.#wrapErrors("read", this.#file.size());
  }

  write(bytes: Uint8Array, position: number, done: (error: Error | null) => void): void {
    this.#file.write(bytes, position, (error) =>
      done(error === null ? null : this.#wrapError("write", error)),
    );
  }

  datasync(done: (error: Error | null) => void): void {
    this.#file.datasync((error) => done(error === null ? null : this.#wrapError("sync", error)));
  }

  get isSlow(): boolean {
    return this.#file.isSlow;
  }

  truncate(length: number): Promise<void> {
    return this.#wrapErrors("write", this.#file.truncate(length));
  }

  close(): Promise<void> {
    return this.#wrapErrors("write", this.#file.close());
  }
}
