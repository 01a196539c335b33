import { errorText } from "../thrown.ts";
import type { FileHandle, FileSystem, OpenMode } from "./fileSystem.ts";
import { ZabraError } from "../zabraError.ts";

/** The error code for a disk failure during startup (DISK_FAULT) or afterward (FAILED_DISK). */
type DiskFault = "DISK_FAULT" | "FAILED_DISK";

/** The failed operation, as a verb for the message: "cannot read /data/log.1". */
type Deed = "read" | "write" | "remove" | "rename" | "make" | "sync";

/**
 * Wraps a file system so that its errors become `ZabraError`s with the path, the reason and a suggested fix.
 * The original error is the `cause`. Used for everything except log writes, which are performance-critical.
 */
export function nameFaults(fileSystem: FileSystem, code: DiskFault): FileSystem {
  const name = <T>(deed: Deed, path: string, work: Promise<T>): Promise<T> =>
    work.catch((error: unknown) => {
      throw faultOf(deed, path, error, code);
    });
  return {
    open: async (path, mode) => {
      const file = await name(deedOf(mode), path, fileSystem.open(path, mode));
      return new NamedFile(file, (deed, error) => faultOf(deed, path, error, code));
    },
    list: (directory) => name("read", directory, fileSystem.list(directory)),
    makeDirectory: (directory) => name("make", directory, fileSystem.makeDirectory(directory)),
    rename: (from, to) => name("rename", from, fileSystem.rename(from, to)),
    remove: (path) => name("remove", path, fileSystem.remove(path)),
    syncDirectory: (directory) => name("sync", directory, fileSystem.syncDirectory(directory)),
  };
}

function deedOf(mode: OpenMode): Deed {
  return mode === "r" ? "read" : "write";
}

function faultOf(deed: Deed, path: string, error: unknown, code: DiskFault): ZabraError {
  const why = errorText(error);
  return new ZabraError(
    `cannot ${deed} ${path}: ${why}`,
    "Mount or repair the disk, or correct the rights of the file, then start again",
    { code, file: path, cause: error },
  );
}

class NamedFile implements FileHandle {
  readonly #file: FileHandle;
  readonly #name: (deed: Deed, error: unknown) => ZabraError;

  constructor(file: FileHandle, name: (deed: Deed, error: unknown) => ZabraError) {
    this.#file = file;
    this.#name = name;
  }

  async #do<T>(deed: Deed, work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      throw this.#name(deed, error);
    }
  }

  read(target: Uint8Array, length: number, position: number): Promise<number> {
    return this.#do("read", this.#file.read(target, length, position));
  }

  size(): Promise<number> {
    return this.#do("read", this.#file.size());
  }

  write(bytes: Uint8Array, position: number, done: (error: Error | null) => void): void {
    this.#file.write(bytes, position, (error) => done(error === null ? null : this.#name("write", error)));
  }

  datasync(done: (error: Error | null) => void): void {
    this.#file.datasync((error) => done(error === null ? null : this.#name("sync", error)));
  }

  get isSlow(): boolean {
    return this.#file.isSlow;
  }

  truncate(length: number): Promise<void> {
    return this.#do("write", this.#file.truncate(length));
  }

  close(): Promise<void> {
    return this.#do("write", this.#file.close());
  }
}
