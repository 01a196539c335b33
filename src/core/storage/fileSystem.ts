import { errorCode } from "../thrown.ts";
/** The part of an open file that a reader needs. Positions and lengths are in bytes. */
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
   * Whether syncs are slow. If so, it is worth starting the next sync on another handle before the previous
   * sync completes.
   */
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
 * The interface for all of the server's disk operations. There is a real implementation and a simulated one
 * for tests, which loses any data that was not synced.
 */
export interface FileSystem {
  /**
   * Rejects with an error whose `code` is ENOENT if the file is missing, or EEXIST if the mode is "wx" and
   * the file exists.
   */
  open(path: string, mode: OpenMode): Promise<FileHandle>;
  /**
   * Lists the files in a directory, or resolves to null if the directory does not exist. Rejects if a data
   * file (`isDataFile`) cannot be examined, because an error does not prove that the file is missing.
   */
  list(directory: string): Promise<DirectoryEntry[] | null>;
  makeDirectory(directory: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  /** Syncs file creations, renames and removals in the directory to disk. */
  syncDirectory(directory: string): Promise<void>;
}

/** Writes all of `bytes` at a position. */
export function writeAt(file: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    file.write(bytes, position, (error) => (error === null ? resolve() : reject(error)));
  });
}

/** Returns whether a file system error has the given code, such as ENOENT. */
export function hasCode(error: unknown, code: string): boolean {
  return errorCode(error) === code;
}
