import { isDataFile } from "../../src/core/storage/fileNames.ts";
import type { DirectoryEntry, FileHandle, FileSystem, OpenMode } from "../../src/core/storage/fileSystem.ts";
import { pooledCopy } from "./pooledCopy.ts";
import type { SeededRandom } from "./random.ts";

const sectorBytes = 512;

type FileChange =
  | { readonly kind: "write"; readonly position: number; readonly bytes: Uint8Array }
  | { readonly kind: "truncate"; readonly length: number };

/**
 * A change that is not yet durable, with the data needed to undo it: the previous length and the overwritten
 * bytes.
 */
interface UnsafeChange {
  /** Start offset of the change. */
  readonly from: number;
  /** The data that may reach the disk. Sectors are written whole, including the bytes from earlier writes. */
  readonly toDisk: FileChange;
  readonly lengthBefore: number;
  readonly overwritten: Uint8Array;
}

/** A file's content as programs see it, and the changes that are not yet durable. */
class Inode {
  /** Backing buffer. The spare capacity after the content is zero-filled. */
  #room: Uint8Array;
  /** Whether the buffer is shared with a file on another disk. A shared buffer is copied on write. */
  #isShared = false;
  #length = 0;
  readonly #unsafe: UnsafeChange[];
  /** Total number of changes made, excluding those from before a crash. */
  changeCount: number;

  constructor(content: Uint8Array = new Uint8Array(0), unsafe: readonly UnsafeChange[] = []) {
    this.#room = content;
    this.#length = content.length;
    this.#unsafe = [...unsafe];
    this.changeCount = unsafe.length;
  }

  get content(): Uint8Array {
    return this.#room.subarray(0, this.#length);
  }

  get length(): number {
    return this.#length;
  }

  change(made: FileChange): void {
    const lengthBefore = this.#length;
    const from = made.kind === "write" ? made.position : made.length;
    const until = made.kind === "write" ? made.position + made.bytes.length : Infinity;
    const overwritten = pooledCopy(this.#part(from, until));
    this.changeCount++;
    this.#apply(made);
    this.#unsafe.push({ from, toDisk: this.#inSectors(made), lengthBefore, overwritten });
  }

  #inSectors(made: FileChange): FileChange {
    if (made.kind === "truncate") return made;
    const position = made.position - (made.position % sectorBytes);
    const end = Math.ceil((made.position + made.bytes.length) / sectorBytes) * sectorBytes;
    return { kind: "write", position, bytes: pooledCopy(this.#part(position, end)) };
  }

  #part(from: number, until: number): Uint8Array {
    return this.#room.subarray(from, Math.min(until, this.#length));
  }

  /** Marks the first `count` changes as durable (default: all). */
  sync(count = this.changeCount): void {
    const safeBefore = this.changeCount - this.#unsafe.length;
    this.#unsafe.splice(0, Math.max(0, count - safeBefore));
  }

  /** Returns an exact copy for use on another disk. */
  copy(): Inode {
    const copy = new Inode(this.content, this.#unsafe);
    this.#isShared = true;
    copy.#isShared = true;
    return copy;
  }

  /** Returns a state that a power loss could leave: each unsynced change is applied, dropped or torn. */
  survivor(random: SeededRandom): Inode {
    if (this.#unsafe.length === 0) return this.copy();
    const survivor = new Inode(this.content.slice());
    for (const { from, lengthBefore, overwritten } of this.#unsafe.toReversed())
      survivor.#undo(from, lengthBefore, overwritten);
    for (const { toDisk } of this.#unsafe) {
      const fate = random.below(4);
      if (fate === 0) continue;
      const parts = toDisk.kind === "truncate" || fate === 1 ? [toDisk] : torn(toDisk, random, fate === 2);
      for (const part of parts) survivor.#apply(part);
    }
    return survivor;
  }

  #apply(made: FileChange): void {
    if (made.kind === "truncate") {
      this.#resize(made.length);
      return;
    }
    this.#resize(Math.max(this.#length, made.position + made.bytes.length));
    this.#room.set(made.bytes, made.position);
  }

  #undo(from: number, lengthBefore: number, overwritten: Uint8Array): void {
    this.#resize(lengthBefore);
    this.#room.set(overwritten, from);
  }

  #resize(length: number): void {
    if (length > this.#room.length || this.#isShared) {
      const room = new Uint8Array(Math.max(length, this.#length * 2));
      this.#isShared = false;
      room.set(this.content);
      this.#room = room;
    }
    if (length < this.#length) this.#room.fill(0, length, this.#length);
    this.#length = length;
  }
}

type FolderChange =
  | { readonly kind: "set"; readonly name: string; readonly inode: Inode }
  | { readonly kind: "remove"; readonly name: string }
  | { readonly kind: "rename"; readonly from: string; readonly to: string; readonly inode: Inode };

interface Folder {
  entries: Map<string, Inode>;
  synced: Map<string, Inode>;
  changes: FolderChange[];
}

/** Operations that modify the disk, sync it, or read file content. */
type Work = "open" | "read" | "write" | "datasync" | "truncate" | "rename" | "remove" | "syncDirectory";

/**
 * Metadata operations that take no time, such as `open` on an existing file, listing a directory, and stat.
 */
type Glance = "find" | "list" | "stat" | "size" | "makeDirectory" | "close";

/**
 * An operation that the disk is about to perform. Passed to `fault` and, except for metadata operations, to
 * `onOperation`.
 */
export interface DiskOperation {
  readonly name: Work | Glance;
  readonly path: string;
}

/**
 * An in-memory disk that provides only the minimum durability guarantees: after a crash, unsynced data may be
 * present, missing or partially written. `crash` returns one of the possible resulting disks.
 */
export class SimulatedDisk implements FileSystem {
  /** Called and awaited before each operation that modifies or syncs the disk. */
  onOperation: ((operation: DiskOperation) => Promise<void> | void) | null = null;
  /** Returns the error that an operation should fail with, or null. */
  fault: ((operation: DiskOperation) => Error | null) | null = null;
  operationCount = 0;
  /** If true, syncs report success without making the data durable. */
  liesAboutSyncs = false;
  /**
   * If true, listings omit files whose stat fails, as if they were missing. Simulates a server bug to verify
   * that the tests catch it.
   */
  takesErrorsForAbsence = false;
  /** If true, a failed write stores the first half of its data, as on a disk that fills up. */
  tearsFailedWrites = false;
  /** False if each directory is a separate volume. */
  renamesAcrossDirectories = true;
  /** The value that file handles report as `isSlow`. */
  isSlow = false;
  #folders = new Map<string, Folder>();

  /**
   * Returns a disk state that a power loss at this point could leave. `random` decides whether each unsynced
   * change is kept, dropped or torn.
   */
  crash(random: SeededRandom, keepsPower = false): SimulatedDisk {
    const after = new SimulatedDisk();
    const copies = new Map<Inode, Inode>();
    const survive = (inode: Inode): Inode => {
      const copy = copies.get(inode) ?? inode.survivor(random);
      copies.set(inode, copy);
      return copy;
    };
    // In one of four cases, only the process crashes and the machine stays up, so no data is lost.
    const processOnly = random.chance(0.25) || keepsPower;
    for (const [path, folder] of this.#folders) {
      const entries = new Map<string, Inode>();
      if (processOnly) {
        for (const [name, inode] of folder.entries) entries.set(name, copyOnce(inode, copies));
        const synced = new Map<string, Inode>();
        for (const [name, inode] of folder.synced) synced.set(name, copyOnce(inode, copies));
        const changes = folder.changes.map((change) =>
          change.kind === "remove" ? change : { ...change, inode: copyOnce(change.inode, copies) },
        );
        after.#folders.set(path, { entries, synced, changes });
        continue;
      }
      for (const [name, inode] of folder.synced) entries.set(name, inode);
      for (const change of folder.changes) if (random.chance(0.5)) applyToFolder(entries, change);
      for (const [name, inode] of entries) entries.set(name, survive(inode));
      after.#folders.set(path, { entries, synced: new Map(entries), changes: [] });
    }
    return after;
  }

  /** Returns the files in a directory, by name. The bytes are valid until the next change. */
  contents(directory: string): Map<string, Uint8Array> {
    const entries = this.#folders.get(directory)?.entries ?? [];
    return new Map(Array.from(entries, ([name, { content }]) => [name, content]));
  }

  /** Flips the given bits of one byte in a file, and syncs the file. */
  flip(path: string, position: number, mask: number): void {
    const [folder, name] = this.#locate(path);
    const inode = folder.entries.get(name);
    if (inode === undefined) throw diskError("ENOENT", path);
    inode.change({ kind: "write", position, bytes: Uint8Array.of(inode.content[position] ^ mask) });
    inode.sync();
  }

  /** Replaces the file's content immediately and durably. Creates the file and its directory if necessary. */
  put(path: string, content: Uint8Array): void {
    const directory = path.slice(0, path.lastIndexOf("/"));
    if (!this.#folders.has(directory))
      this.#folders.set(directory, { entries: new Map(), synced: new Map(), changes: [] });
    this.erase(path);
    const [folder, name] = this.#locate(path);
    const inode = new Inode(new Uint8Array(content));
    folder.entries.set(name, inode);
    folder.synced.set(name, inode);
  }

  /** Deletes the file immediately and durably, if it exists. */
  erase(path: string): void {
    const [folder, name] = this.#locate(path);
    folder.entries.delete(name);
    folder.synced.delete(name);
    folder.changes = folder.changes.filter((made) => (made.kind === "rename" ? made.to : made.name) !== name);
  }

  /** Removes a directory, as when its volume is unmounted. Returns a function that mounts it on a later state of this disk. */
  unmount(directory: string): (disk: SimulatedDisk) => void {
    const folder = this.#folders.get(directory);
    this.#folders.delete(directory);
    return (disk) => void (folder === undefined || disk.#folders.set(directory, folder));
  }

  async open(path: string, mode: OpenMode): Promise<FileHandle> {
    const isNew = mode === "w" || mode === "wx";
    if (isNew) await this.#operate({ name: "open", path });
    else this.look("find", path);
    const [folder, name] = this.#locate(path);
    let inode = folder.entries.get(name);
    if (mode === "wx" && inode !== undefined) throw diskError("EEXIST", path);
    if (inode === undefined) {
      if (!isNew) throw diskError("ENOENT", path);
      inode = new Inode();
      changeFolder(folder, { kind: "set", name, inode });
    } else if (mode === "w") {
      inode.change({ kind: "truncate", length: 0 });
    }
    return new SimulatedFile(inode, path, this, (operation) => this.#operate(operation));
  }

  /** Like the real file system, rejects if a data file cannot be inspected. */
  async list(directory: string): Promise<DirectoryEntry[] | null> {
    this.look("list", directory);
    const folder = this.#folders.get(directory);
    if (folder === undefined) return null;
    const entries: DirectoryEntry[] = [];
    for (const [name, inode] of folder.entries) {
      if (isDataFile(name) && !this.#isSeen(`${directory}/${name}`)) continue;
      entries.push({ name, size: inode.length });
    }
    return entries;
  }

  #isSeen(path: string): boolean {
    try {
      this.look("stat", path);
      return true;
    } catch (error) {
      if (!this.takesErrorsForAbsence) throw error;
      return false;
    }
  }

  async makeDirectory(directory: string): Promise<void> {
    this.look("makeDirectory", directory);
    if (this.#folders.has(directory)) return;
    this.#folders.set(directory, { entries: new Map(), synced: new Map(), changes: [] });
  }

  async rename(from: string, to: string): Promise<void> {
    if (!this.renamesAcrossDirectories && this.#locate(from)[0] !== this.#locate(to)[0])
      throw diskError("EXDEV", from);
    await this.#operate({ name: "rename", path: to });
    const [folder, name] = this.#locate(from);
    const [targetFolder, target] = this.#locate(to);
    const inode = folder.entries.get(name);
    if (inode === undefined) throw diskError("ENOENT", from);
    if (targetFolder === folder)
      return changeFolder(folder, { kind: "rename", from: name, to: target, inode });
    // The two directories become durable independently.
    changeFolder(targetFolder, { kind: "set", name: target, inode });
    changeFolder(folder, { kind: "remove", name });
  }

  async remove(path: string): Promise<void> {
    await this.#operate({ name: "remove", path });
    const [folder, name] = this.#locate(path);
    if (!folder.entries.has(name)) throw diskError("ENOENT", path);
    changeFolder(folder, { kind: "remove", name });
  }

  async syncDirectory(directory: string): Promise<void> {
    await this.#operate({ name: "syncDirectory", path: directory });
    const folder = this.#folders.get(directory);
    if (folder === undefined) throw diskError("ENOENT", directory);
    for (const change of folder.changes) applyToFolder(folder.synced, change);
    folder.changes = [];
  }

  /** Performs an instantaneous metadata operation. Throws the injected fault, if any. */
  look(name: Glance, path: string): void {
    const error = this.fault?.({ name, path }) ?? null;
    if (error !== null) throw error;
  }

  async #operate(operation: DiskOperation): Promise<void> {
    this.operationCount++;
    await this.onOperation?.(operation);
    const error = this.fault?.(operation) ?? null;
    if (error !== null) throw error;
  }

  #locate(path: string): [folder: Folder, name: string] {
    const slash = path.lastIndexOf("/");
    const folder = this.#folders.get(path.slice(0, slash));
    if (folder === undefined) throw diskError("ENOENT", path);
    return [folder, path.slice(slash + 1)];
  }
}

class SimulatedFile implements FileHandle {
  readonly #inode: Inode;
  readonly #path: string;
  readonly #operate: (operation: DiskOperation) => Promise<void>;
  readonly #disk: SimulatedDisk;
  #writing = false;
  #syncing = false;

  constructor(
    inode: Inode,
    path: string,
    disk: SimulatedDisk,
    operate: (operation: DiskOperation) => Promise<void>,
  ) {
    this.#disk = disk;
    this.#inode = inode;
    this.#path = path;
    this.#operate = operate;
  }

  async read(target: Uint8Array, length: number, position: number): Promise<number> {
    await this.#operate({ name: "read", path: this.#path });
    const part = this.#inode.content.subarray(position, position + length);
    target.set(part);
    return part.length;
  }

  write(bytes: Uint8Array, position: number, done: (error: Error | null) => void): void {
    if (this.#writing) throw new Error(`two writes at once to ${this.#path}`);
    this.#writing = true;
    this.#operate({ name: "write", path: this.#path }).then(
      () => {
        this.#writing = false;
        // Read the bytes only after the wait, to catch callers that modify their buffer too early.
        this.#inode.change({ kind: "write", position, bytes });
        done(null);
      },
      (error: Error) => {
        this.#writing = false;
        if (this.#disk.tearsFailedWrites)
          this.#inode.change({ kind: "write", position, bytes: bytes.slice(0, bytes.length >> 1) });
        done(error);
      },
    );
  }

  datasync(done: (error: Error | null) => void): void {
    if (this.#syncing) throw new Error(`two syncs at once through one handle of ${this.#path}`);
    this.#syncing = true;
    // Writes made while the sync is in progress are not covered by it.
    const { changeCount } = this.#inode;
    this.#operate({ name: "datasync", path: this.#path }).then(
      () => {
        this.#syncing = false;
        if (!this.#disk.liesAboutSyncs) this.#inode.sync(changeCount);
        done(null);
      },
      (error: Error) => {
        this.#syncing = false;
        done(error);
      },
    );
  }

  get isSlow(): boolean {
    return this.#disk.isSlow;
  }

  async truncate(length: number): Promise<void> {
    await this.#operate({ name: "truncate", path: this.#path });
    this.#inode.change({ kind: "truncate", length });
  }

  async size(): Promise<number> {
    this.#disk.look("size", this.#path);
    return this.#inode.length;
  }

  async close(): Promise<void> {
    // Closing a file does not make it durable.
    this.#disk.look("close", this.#path);
  }
}

/** Creates an error like those thrown by Node's fs module. */
export function diskError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: simulated, '${path}'`), { code });
}

function changeFolder(folder: Folder, made: FolderChange): void {
  applyToFolder(folder.entries, made);
  folder.changes.push(made);
}

function applyToFolder(entries: Map<string, Inode>, made: FolderChange): void {
  if (made.kind === "set") entries.set(made.name, made.inode);
  else if (made.kind === "remove") entries.delete(made.name);
  else {
    if (entries.get(made.from) === made.inode) entries.delete(made.from);
    entries.set(made.to, made.inode);
  }
}

/** Returns the whole sectors of a torn write that survive: either a prefix or a random subset. */
function torn(made: FileChange & { kind: "write" }, random: SeededRandom, front: boolean): FileChange[] {
  const kept: FileChange[] = [];
  const end = made.position + made.bytes.length;
  for (let at = made.position; at < end;) {
    const next = Math.min(end, (Math.floor(at / sectorBytes) + 1) * sectorBytes);
    const bytes = made.bytes.subarray(at - made.position, next - made.position);
    if (random.chance(front ? 0.75 : 0.5)) kept.push({ kind: "write", position: at, bytes });
    else if (front) break;
    at = next;
  }
  return kept;
}

function copyOnce(inode: Inode, copies: Map<Inode, Inode>): Inode {
  const copy = copies.get(inode) ?? inode.copy();
  copies.set(inode, copy);
  return copy;
}
