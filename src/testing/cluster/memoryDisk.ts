import { dirname, basename } from "node:path/posix";
import { logZxid } from "../../core/storage/fileNames.ts";
import type { DirectoryEntry, FileHandle, FileSystem, OpenMode } from "../../core/storage/fileSystem.ts";
import { setImmediate } from "../../node/realTime.ts";

/** Fault injection hooks for a disk. */
export interface DiskTrouble {
  /** Returns the error that a transaction log write should fail with, or null. */
  write(): Error | null;
  /** Calls `done` when the log sync completes, which is immediately unless a slow-disk fault is active. */
  sync(done: () => void): void;
}

/** The contents of a file. Open handles can still use them after the file is removed. */
class Content {
  bytes: Uint8Array = new Uint8Array(0);
  length = 0;

  resize(length: number): void {
    if (length > this.bytes.length) {
      const room = new Uint8Array(Math.max(length, Math.min(this.bytes.length * 2, length + growthMax)));
      room.set(this.bytes.subarray(0, this.length));
      this.bytes = room;
    }
    if (length < this.length) this.bytes.fill(0, length, this.length);
    this.length = length;
  }
}

/** Maximum number of bytes that a growing file allocates beyond its length. */
const growthMax = 16 * 1024 * 1024;

/** An in-memory file system for one server. Its contents survive server restarts. */
export class MemoryDisk implements FileSystem {
  readonly #folders = new Map<string, Map<string, Content>>();
  readonly #trouble: DiskTrouble;

  constructor(trouble: DiskTrouble) {
    this.#trouble = trouble;
  }

  open = async (path: string, mode: OpenMode): Promise<FileHandle> => {
    const files = this.#filesOf(path);
    const name = basename(path);
    let content = files.get(name);
    if (content !== undefined && mode === "wx") throw diskError("EEXIST", path);
    if (content === undefined && (mode === "r" || mode === "r+")) throw diskError("ENOENT", path);
    if (content === undefined) files.set(name, (content = new Content()));
    if (mode === "w") content.resize(0);
    return openFile(content, this.#trouble, logZxid(name) !== null);
  };

  list = async (directory: string): Promise<DirectoryEntry[] | null> => {
    const files = this.#folders.get(plain(directory));
    if (files === undefined) return null;
    return Array.from(files, ([name, { length }]) => ({ name, size: length }));
  };

  makeDirectory = async (directory: string): Promise<void> => {
    const folder = plain(directory);
    if (!this.#folders.has(folder)) this.#folders.set(folder, new Map());
  };

  rename = async (from: string, to: string): Promise<void> => {
    const files = this.#filesOf(from);
    const content = files.get(basename(from));
    if (content === undefined) throw diskError("ENOENT", from);
    files.delete(basename(from));
    this.#filesOf(to).set(basename(to), content);
  };

  remove = async (path: string): Promise<void> => {
    this.#filesOf(path).delete(basename(path));
  };

  syncDirectory = async (): Promise<void> => {};

  #filesOf(path: string): Map<string, Content> {
    const files = this.#folders.get(dirname(plain(path)));
    if (files === undefined) throw diskError("ENOENT", path);
    return files;
  }
}

function openFile(content: Content, trouble: DiskTrouble, isLog: boolean): FileHandle {
  let isTelling = false;
  return {
    isSlow: false,
    async read(target, length, position) {
      const part = content.bytes.subarray(position, Math.min(position + length, content.length));
      target.set(part);
      return part.length;
    },
    write(bytes, position, done) {
      const error = isLog ? trouble.write() : null;
      if (error !== null) return done(error);
      content.resize(Math.max(content.length, position + bytes.length));
      content.bytes.set(bytes, position);
      done(null);
    },
    /** A sync's callback may start the next sync, which then completes in a later event-loop iteration. */
    datasync(done) {
      const tell = (): void => {
        isTelling = true;
        try {
          done(null);
        } finally {
          isTelling = false;
        }
      };
      if (isTelling) setImmediate(tell);
      else if (isLog) trouble.sync(tell);
      else tell();
    },
    truncate: async (length) => content.resize(length),
    size: async () => content.length,
    close: async () => undefined,
  };
}

/** Normalizes path separators, because `join` uses backslashes on Windows. */
function plain(path: string): string {
  return path.replaceAll("\\", "/");
}

/** Creates an error shaped like a Node file system error. */
export function diskError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}
