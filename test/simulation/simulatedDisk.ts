import { isDataFile } from "../../src/core/storage/fileNames.ts";
import type { DirectoryEntry, FileHandle, FileSystem, OpenMode } from "../../src/core/storage/fileSystem.ts";
import { ZabraError } from "../../src/util/zabraError.ts";
import { copyToPool } from "./bufferPool.ts";
import type { SeededRandom } from "./random.ts";

const sectorBytes = 512;

type FileChange =
  | { readonly kind: "write"; readonly position: number; readonly bytes: Uint8Array }
  | { readonly kind: "truncate"; readonly length: number };

/**
 * A change that is not yet durable, with the data needed to undo it: the previous length and the overwritten
 * bytes.
 */
interface UnsyncedChange {
  /** Start offset of the change. */
  readonly startOffset: number;
  /**
   * The change, expanded to whole sectors. It therefore includes bytes from earlier writes to those sectors.
   */
  readonly sectorChange: FileChange;
  readonly previousLength: number;
  readonly overwrittenBytes: Uint8Array;
}

/** A file's current content (as in the page cache), plus the changes that are not yet durable. */
class Inode {
  /** Backing buffer. The spare capacity after the content is zero-filled. */
  #buffer: Uint8Array;
  /** Whether the buffer is shared with a file on another disk. A shared buffer is copied on write. */
  #isShared = false;
  #length = 0;
  readonly #unsyncedChanges: UnsyncedChange[];
  /** Number of changes applied to this inode, excluding changes that were synced before the last crash. */
  changeCount: number;
  /** Whether a write has started through any handle, and its caller does not know yet that it is complete. */
  isWriting = false;

  constructor(content: Uint8Array = new Uint8Array(0), unsyncedChanges: readonly UnsyncedChange[] = []) {
    this.#buffer = content;
    this.#length = content.length;
    this.#unsyncedChanges = [...unsyncedChanges];
    this.changeCount = unsyncedChanges.length;
  }

  get content(): Uint8Array {
    return this.#buffer.subarray(0, this.#length);
  }

  get length(): number {
    return this.#length;
  }

  get isSynced(): boolean {
    return this.#unsyncedChanges.length === 0;
  }

  /** The content before the first byte that a power loss could change. */
  get durablePrefix(): Uint8Array {
    let length = this.#length;
    for (const { startOffset } of this.#unsyncedChanges) length = Math.min(length, startOffset);
    return this.#buffer.subarray(0, length);
  }

  /** Returns a copy without the unsynced changes. */
  revert(): Inode {
    const image = new Inode(this.content.slice());
    for (const { startOffset, previousLength, overwrittenBytes } of this.#unsyncedChanges.toReversed())
      image.#undo(startOffset, previousLength, overwrittenBytes);
    return image;
  }

  applyChange(change: FileChange): void {
    const previousLength = this.#length;
    const startOffset = change.kind === "write" ? change.position : change.length;
    const endOffset = change.kind === "write" ? change.position + change.bytes.length : Infinity;
    const overwrittenBytes = copyToPool(this.#getRange(startOffset, endOffset));
    this.changeCount++;
    this.#apply(change);
    this.#unsyncedChanges.push({
      startOffset,
      sectorChange: this.#alignToSectors(change),
      previousLength,
      overwrittenBytes,
    });
  }

  #alignToSectors(change: FileChange): FileChange {
    if (change.kind === "truncate") return change;
    const position = change.position - (change.position % sectorBytes);
    const end = Math.ceil((change.position + change.bytes.length) / sectorBytes) * sectorBytes;
    return { kind: "write", position, bytes: copyToPool(this.#getRange(position, end)) };
  }

  #getRange(startOffset: number, endOffset: number): Uint8Array {
    return this.#buffer.subarray(startOffset, Math.min(endOffset, this.#length));
  }

  /** Marks the first `count` changes as durable (default: all). */
  sync(count = this.changeCount): void {
    const syncedCount = this.changeCount - this.#unsyncedChanges.length;
    this.#unsyncedChanges.splice(0, Math.max(0, count - syncedCount));
  }

  /**
   * Marks only the latest change as durable, as O_DSYNC does. To be safe, it does not count if an earlier
   * change is not durable.
   */
  syncLastChange(): void {
    if (this.#unsyncedChanges.length === 1) this.sync();
  }

  /** Returns an exact copy for use on another disk. */
  copy(): Inode {
    const copy = new Inode(this.content, this.#unsyncedChanges);
    this.#isShared = true;
    copy.#isShared = true;
    return copy;
  }

  /**
   * Returns a copy of the file as a power loss could leave it: each unsynced change is applied, dropped or
   * torn.
   */
  createCrashImage(random: SeededRandom): Inode {
    if (this.#unsyncedChanges.length === 0) return this.copy();
    const image = this.revert();
    for (const { sectorChange } of this.#unsyncedChanges) {
      const outcome = random.nextInt(4);
      if (outcome === 0) continue;
      const survivingChanges =
        sectorChange.kind === "truncate" || outcome === 1
          ? [sectorChange]
          : tearWrite(sectorChange, random, outcome === 2);
      for (const survivingChange of survivingChanges) image.#apply(survivingChange);
    }
    return image;
  }

  #apply(change: FileChange): void {
    if (change.kind === "truncate") {
      this.#resize(change.length);
      return;
    }
    this.#resize(Math.max(this.#length, change.position + change.bytes.length));
    this.#buffer.set(change.bytes, change.position);
  }

  #undo(startOffset: number, previousLength: number, overwrittenBytes: Uint8Array): void {
    this.#resize(previousLength);
    this.#buffer.set(overwrittenBytes, startOffset);
  }

  #resize(length: number): void {
    if (length > this.#buffer.length || this.#isShared) {
      const buffer = new Uint8Array(Math.max(length, this.#length * 2));
      this.#isShared = false;
      buffer.set(this.content);
      this.#buffer = buffer;
    }
    if (length < this.#length) this.#buffer.fill(0, length, this.#length);
    this.#length = length;
  }
}

type DirectoryChange =
  | { readonly kind: "set"; readonly name: string; readonly inode: Inode }
  | { readonly kind: "remove"; readonly name: string }
  | { readonly kind: "rename"; readonly from: string; readonly to: string; readonly inode: Inode };

interface Directory {
  entries: Map<string, Inode>;
  syncedEntries: Map<string, Inode>;
  changes: DirectoryChange[];
}

/** Operations that modify the disk, sync it, or read file content. */
type BlockingOperation =
  "open" | "read" | "write" | "datasync" | "truncate" | "rename" | "remove" | "syncDirectory";

/**
 * Operations that complete instantly, such as opening an existing file, listing a directory or calling stat.
 */
type MetadataOperation = "find" | "list" | "stat" | "size" | "makeDirectory" | "close";

/**
 * An operation that the disk is about to perform. Passed to `faultInjector` and, except for metadata
 * operations, to `onOperation`.
 */
export interface DiskOperation {
  readonly name: BlockingOperation | MetadataOperation;
  readonly path: string;
  /** The offset and the data of a write. */
  readonly position?: number;
  readonly bytes?: Uint8Array;
}

/**
 * An in-memory disk with minimal durability guarantees: after a crash, unsynced data may be present, missing
 * or partially written. `crash()` returns one possible post-crash state, called a crash image.
 */
export class SimulatedDisk implements FileSystem {
  /** Called and awaited before each `BlockingOperation`. */
  onOperation: ((operation: DiskOperation) => Promise<void> | void) | null = null;
  /** Returns the error that an operation should fail with, or null. */
  faultInjector: ((operation: DiskOperation) => Error | null) | null = null;
  operationCount = 0;
  /** If true, syncs report success without making the data durable. */
  shouldIgnoreSyncs = false;
  /**
   * If true, list() omits files whose stat fails. This simulates a server bug, to verify that the tests catch
   * it.
   */
  shouldIgnoreStatErrors = false;
  /** If true, a failed write stores the first half of its data, as on a disk that fills up. */
  shouldTearFailedWrites = false;
  /** If false, renames across directories fail with EXDEV, as between separate volumes. */
  canRenameAcrossDirectories = true;
  /** The value that file handles report as `isSlow`. */
  isSlow = false;
  #directories = new Map<string, Directory>();

  /**
   * Returns one possible disk state after a power loss at this point. `random` decides whether each unsynced
   * change is kept, dropped or torn. If `isProcessCrash` is set, all unsynced changes are kept.
   */
  crash(random: SeededRandom, isProcessCrash = false): SimulatedDisk {
    const crashedDisk = new SimulatedDisk();
    const copies = new Map<Inode, Inode>();
    const getCrashImage = (inode: Inode): Inode => {
      const copy = copies.get(inode) ?? inode.createCrashImage(random);
      copies.set(inode, copy);
      return copy;
    };
    // With 25% probability, simulate a process crash instead of a power loss, so that unsynced data survives.
    const shouldKeepUnsynced = random.chance(0.25) || isProcessCrash;
    for (const [path, dir] of this.#directories) {
      const entries = new Map<string, Inode>();
      if (shouldKeepUnsynced) {
        for (const [name, inode] of dir.entries) entries.set(name, getOrCreateCopy(inode, copies));
        const syncedEntries = new Map<string, Inode>();
        for (const [name, inode] of dir.syncedEntries)
          syncedEntries.set(name, getOrCreateCopy(inode, copies));
        const changes = dir.changes.map((change) =>
          change.kind === "remove" ? change : { ...change, inode: getOrCreateCopy(change.inode, copies) },
        );
        crashedDisk.#directories.set(path, { entries, syncedEntries, changes });
        continue;
      }
      for (const [name, inode] of dir.syncedEntries) entries.set(name, inode);
      for (const change of dir.changes) if (random.chance(0.5)) applyDirectoryChange(entries, change);
      for (const [name, inode] of entries) entries.set(name, getCrashImage(inode));
      crashedDisk.#directories.set(path, { entries, syncedEntries: new Map(entries), changes: [] });
    }
    return crashedDisk;
  }

  /**
   * Returns the contents of the files in a directory, keyed by name. The returned bytes are valid only until
   * the file is next modified.
   */
  getFiles(directory: string): Map<string, Uint8Array> {
    const entries = this.#directories.get(directory)?.entries ?? [];
    return new Map(Array.from(entries, ([name, { content }]) => [name, content]));
  }

  /** Like `getFiles`, but for one file. */
  getFile(directory: string, name: string): Uint8Array | undefined {
    return this.#directories.get(directory)?.entries.get(name)?.content;
  }

  /** Returns the part of a file that survives every power loss, or undefined if the file may be missing. */
  getDurableFile(directory: string, name: string): Uint8Array | undefined {
    const dir = this.#directories.get(directory);
    return dir?.entries.has(name) === true ? dir.syncedEntries.get(name)?.durablePrefix : undefined;
  }

  /** Like `getFiles`, but after a power loss that drops every unsynced change. */
  getSyncedFiles(directory: string): Map<string, Uint8Array> {
    const entries = this.#directories.get(directory)?.syncedEntries ?? [];
    return new Map(
      Array.from(entries, ([name, inode]) => [name, (inode.isSynced ? inode : inode.revert()).content]),
    );
  }

  get directoryPaths(): string[] {
    return [...this.#directories.keys()];
  }

  listNames(directory: string): Iterable<string> {
    return this.#directories.get(directory)?.entries.keys() ?? [];
  }

  hasUnsyncedData(path: string): boolean {
    const [dir, name] = this.#resolvePath(path);
    return dir.entries.get(name)?.isSynced === false;
  }

  /** Flips the given bits of one byte in a file, and syncs the file. */
  flipBits(path: string, position: number, mask: number): void {
    const [dir, name] = this.#resolvePath(path);
    const inode = dir.entries.get(name);
    if (inode === undefined) throw createDiskError("ENOENT", path);
    inode.applyChange({ kind: "write", position, bytes: Uint8Array.of(inode.content[position] ^ mask) });
    inode.sync();
  }

  /** Replaces the file's content immediately and durably. Creates the file and its directory if necessary. */
  putFile(path: string, content: Uint8Array): void {
    const directory = path.slice(0, path.lastIndexOf("/"));
    if (!this.#directories.has(directory))
      this.#directories.set(directory, { entries: new Map(), syncedEntries: new Map(), changes: [] });
    this.eraseFile(path);
    const [dir, name] = this.#resolvePath(path);
    const inode = new Inode(new Uint8Array(content));
    dir.entries.set(name, inode);
    dir.syncedEntries.set(name, inode);
  }

  /** Deletes the file immediately and durably, if it exists. */
  eraseFile(path: string): void {
    const [dir, name] = this.#resolvePath(path);
    dir.entries.delete(name);
    dir.syncedEntries.delete(name);
    dir.changes = dir.changes.filter(
      (change) => (change.kind === "rename" ? change.to : change.name) !== name,
    );
  }

  /**
   * Removes a directory, as if its volume were unmounted. Returns a function that remounts the directory on a
   * given disk, such as a crash image.
   */
  unmount(directory: string): (disk: SimulatedDisk) => void {
    const dir = this.#directories.get(directory);
    this.#directories.delete(directory);
    return (disk) => void (dir === undefined || disk.#directories.set(directory, dir));
  }

  async open(path: string, mode: OpenMode): Promise<FileHandle> {
    const isNew = mode === "w" || mode === "wx";
    if (isNew) await this.#runOperation({ name: "open", path });
    else this.runMetadataOperation("find", path);
    const [dir, name] = this.#resolvePath(path);
    let inode = dir.entries.get(name);
    if (mode === "wx" && inode !== undefined) throw createDiskError("EEXIST", path);
    if (inode === undefined) {
      if (!isNew) throw createDiskError("ENOENT", path);
      inode = new Inode();
      recordDirectoryChange(dir, { kind: "set", name, inode });
    } else if (mode === "w") {
      inode.applyChange({ kind: "truncate", length: 0 });
    }
    return new SimulatedFile(inode, path, this, (operation) => this.#runOperation(operation));
  }

  /** Lists a directory. Like the real implementation, rejects if stat fails for a data file. */
  async list(directory: string, needsSizes = true): Promise<DirectoryEntry[] | null> {
    this.runMetadataOperation("list", directory);
    const dir = this.#directories.get(directory);
    if (dir === undefined) return null;
    const entries: DirectoryEntry[] = [];
    for (const [name, inode] of dir.entries) {
      if (isDataFile(name) && !this.#isVisible(`${directory}/${name}`)) continue;
      entries.push({ name, size: needsSizes ? inode.length : Number.NaN });
    }
    return entries;
  }

  #isVisible(path: string): boolean {
    try {
      this.runMetadataOperation("stat", path);
      return true;
    } catch (error) {
      if (!this.shouldIgnoreStatErrors) throw error;
      return false;
    }
  }

  async makeDirectory(directory: string): Promise<void> {
    this.runMetadataOperation("makeDirectory", directory);
    if (this.#directories.has(directory)) return;
    this.#directories.set(directory, { entries: new Map(), syncedEntries: new Map(), changes: [] });
  }

  async rename(from: string, to: string): Promise<void> {
    if (!this.canRenameAcrossDirectories && this.#resolvePath(from)[0] !== this.#resolvePath(to)[0])
      throw createDiskError("EXDEV", from);
    await this.#runOperation({ name: "rename", path: to });
    const [dir, name] = this.#resolvePath(from);
    const [targetDir, targetName] = this.#resolvePath(to);
    const inode = dir.entries.get(name);
    if (inode === undefined) throw createDiskError("ENOENT", from);
    if (targetDir === dir)
      return recordDirectoryChange(dir, { kind: "rename", from: name, to: targetName, inode });
    // A cross-directory rename is not atomic: the change to each directory becomes durable independently.
    recordDirectoryChange(targetDir, { kind: "set", name: targetName, inode });
    recordDirectoryChange(dir, { kind: "remove", name });
  }

  async remove(path: string): Promise<void> {
    await this.#runOperation({ name: "remove", path });
    const [dir, name] = this.#resolvePath(path);
    if (!dir.entries.has(name)) throw createDiskError("ENOENT", path);
    recordDirectoryChange(dir, { kind: "remove", name });
  }

  async syncDirectory(directory: string): Promise<void> {
    await this.#runOperation({ name: "syncDirectory", path: directory });
    const dir = this.#directories.get(directory);
    if (dir === undefined) throw createDiskError("ENOENT", directory);
    for (const change of dir.changes) applyDirectoryChange(dir.syncedEntries, change);
    dir.changes = [];
  }

  /** Performs an instantaneous metadata operation. Throws the injected fault, if any. */
  runMetadataOperation(name: MetadataOperation, path: string): void {
    const error = this.faultInjector?.({ name, path }) ?? null;
    if (error !== null) throw error;
  }

  async #runOperation(operation: DiskOperation): Promise<void> {
    this.operationCount++;
    await this.onOperation?.(operation);
    const error = this.faultInjector?.(operation) ?? null;
    if (error !== null) throw error;
  }

  #resolvePath(path: string): [dir: Directory, name: string] {
    const slashIndex = path.lastIndexOf("/");
    const dir = this.#directories.get(path.slice(0, slashIndex));
    if (dir === undefined) throw createDiskError("ENOENT", path);
    return [dir, path.slice(slashIndex + 1)];
  }
}

class SimulatedFile implements FileHandle {
  /** Consists of the operations "write" and "datasync", so that a fault can strike either half. */
  readonly writeAndSync: FileHandle["writeAndSync"];
  readonly #inode: Inode;
  readonly #path: string;
  readonly #runOperation: (operation: DiskOperation) => Promise<void>;
  readonly #disk: SimulatedDisk;
  #isSyncing = false;

  constructor(
    inode: Inode,
    path: string,
    disk: SimulatedDisk,
    runOperation: (operation: DiskOperation) => Promise<void>,
  ) {
    this.#disk = disk;
    this.#inode = inode;
    this.#path = path;
    this.#runOperation = runOperation;
    this.writeAndSync = (bytes, position, done) =>
      this.write(bytes, position, (writeError) => {
        if (writeError !== null) return done(writeError);
        inode.isWriting = true;
        this.#sync(
          () => inode.syncLastChange(),
          (error) => {
            inode.isWriting = false;
            done(error);
          },
        );
      });
  }

  async read(target: Uint8Array, length: number, position: number): Promise<number> {
    await this.#runOperation({ name: "read", path: this.#path });
    const chunk = this.#inode.content.subarray(position, position + length);
    target.set(chunk);
    return chunk.length;
  }

  write(bytes: Uint8Array, position: number, done: (error: Error | null) => void): void {
    if (this.#inode.isWriting) throw new Error(`concurrent writes to ${this.#path}`);
    this.#inode.isWriting = true;
    this.#runOperation({ name: "write", path: this.#path, position, bytes }).then(
      () => {
        this.#inode.isWriting = false;
        // Read `bytes` only when the write completes, to catch callers that reuse their buffer too early.
        this.#inode.applyChange({ kind: "write", position, bytes });
        done(null);
      },
      (error: Error) => {
        this.#inode.isWriting = false;
        if (this.#disk.shouldTearFailedWrites)
          this.#inode.applyChange({ kind: "write", position, bytes: bytes.slice(0, bytes.length >> 1) });
        done(error);
      },
    );
  }

  datasync(done: (error: Error | null) => void): void {
    // The sync covers only the changes made before it started.
    const { changeCount } = this.#inode;
    this.#sync(() => this.#inode.sync(changeCount), done);
  }

  #sync(makeDurable: () => void, done: (error: Error | null) => void): void {
    if (this.#isSyncing) throw new Error(`concurrent syncs on the same file handle of ${this.#path}`);
    this.#isSyncing = true;
    this.#runOperation({ name: "datasync", path: this.#path }).then(
      () => {
        this.#isSyncing = false;
        if (!this.#disk.shouldIgnoreSyncs) makeDurable();
        done(null);
      },
      (error: Error) => {
        this.#isSyncing = false;
        done(error);
      },
    );
  }

  get isSlow(): boolean {
    return this.#disk.isSlow;
  }

  async truncate(length: number): Promise<void> {
    await this.#runOperation({ name: "truncate", path: this.#path });
    this.#inode.applyChange({ kind: "truncate", length });
  }

  async size(): Promise<number> {
    this.#disk.runMetadataOperation("size", this.#path);
    return this.#inode.length;
  }

  async close(): Promise<void> {
    // Closing a file does not make it durable.
    this.#disk.runMetadataOperation("close", this.#path);
  }
}

class SimulatedDiskError extends Error {
  path = "";
}

/** Creates an error like those thrown by Node's fs module. */
export function createDiskError(code: string, path: string): Error {
  return Object.assign(new SimulatedDiskError(`${code}: simulated, '${path}'`), { code, path });
}

/** Returns the path on which an injected error occurred, or null for any other error. */
export function getFailedPath(error: unknown): string | null {
  if (error instanceof ZabraError) return getFailedPath(error.cause);
  return error instanceof SimulatedDiskError ? error.path : null;
}

/** Returns whether an error comes from the simulated disk, directly or as the cause of a `ZabraError`. */
export function isInjectedDiskError(error: unknown): boolean {
  return getFailedPath(error) !== null;
}

function recordDirectoryChange(dir: Directory, change: DirectoryChange): void {
  applyDirectoryChange(dir.entries, change);
  dir.changes.push(change);
}

function applyDirectoryChange(entries: Map<string, Inode>, change: DirectoryChange): void {
  if (change.kind === "set") entries.set(change.name, change.inode);
  else if (change.kind === "remove") entries.delete(change.name);
  else {
    if (entries.get(change.from) === change.inode) entries.delete(change.from);
    entries.set(change.to, change.inode);
  }
}

/**
 * Splits a write into sectors and returns those that survive a power loss: either a prefix or a random
 * subset.
 */
function tearWrite(
  change: FileChange & { kind: "write" },
  random: SeededRandom,
  isPrefixOnly: boolean,
): FileChange[] {
  const survivingWrites: FileChange[] = [];
  const end = change.position + change.bytes.length;
  for (let offset = change.position; offset < end;) {
    const nextOffset = Math.min(end, (Math.floor(offset / sectorBytes) + 1) * sectorBytes);
    const bytes = change.bytes.subarray(offset - change.position, nextOffset - change.position);
    if (random.chance(isPrefixOnly ? 0.75 : 0.5))
      survivingWrites.push({ kind: "write", position: offset, bytes });
    else if (isPrefixOnly) break;
    offset = nextOffset;
  }
  return survivingWrites;
}

function getOrCreateCopy(inode: Inode, copies: Map<Inode, Inode>): Inode {
  const copy = copies.get(inode) ?? inode.copy();
  copies.set(inode, copy);
  return copy;
}
