import { errorCode } from "../thrown.ts";
/** The part of an open file that a reader needs. Positions and lengths are in bytes. */
export interface ReadableFile {
  /** Resolves to the number of bytes read, which is less than `length` only at the end of the file. */
  read(target: Uint8Array, length: number, position: number): Promise<number>;
  size(): Promise<number>;
}

/** An open file. */
export interface FileHandle extends ReadableFile {
  /** Writes all of `bytes`. They must not change until `done`, which may be called at once. */
  write(bytes: Uint8Array, position: number, done: (error: Error | null) => void): void;
  /** Syncs data and length to disk. `done` may be called at once, unless another `done` is running. */
  datasync(done: (error: Error | null) => void): void;
  /**
   * Whether syncs take long. It then pays to start another one, through another handle, before the last has
   * ended.
   */
  readonly isSlow: boolean;
  truncate(length: number): Promise<void>;
  close(): Promise<void>;
}

/**
 * "r" reads, "r+" also writes an existing file, "w" begins with an empty file. "wx" does so only if the file
 * does not exist.
 */
export type OpenMode = "r" | "r+" | "w" | "wx";

/** A file in a folder. */
export interface DirectoryEntry {
  readonly name: string;
  readonly size: number;
}

/**
 * All disk operations of this server. There is a real implementation, and a simulated one for tests, which
 * loses everything that was not synced.
 */
export interface FileSystem {
  /** Rejects with an error whose `code` is ENOENT if the file is missing, or EEXIST if "wx" finds one. */
  open(path: string, mode: OpenMode): Promise<FileHandle>;
  /**
   * Lists the files of a folder; null if there is no such folder. Rejects if a data file (`isDataFile`)
   * cannot be examined, because an error does not prove that the file is missing.
   */
  list(directory: string): Promise<DirectoryEntry[] | null>;
  makeDirectory(directory: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  /** Syncs creations, renames and removals in the folder to disk. */
  syncDirectory(directory: string): Promise<void>;
}

/** Writes all of `bytes` at a position. */
export function writeAt(file: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    file.write(bytes, position, (error) => (error === null ? resolve() : reject(error)));
  });
}

/** Whether a file system operation has failed with this code, such as ENOENT. */
export function hasCode(error: unknown, code: string): boolean {
  return errorCode(error) === code;
}
