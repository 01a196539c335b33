import { execFileSync } from "node:child_process";
import { closeSync, cpSync, existsSync, mkdirSync, openSync, readdirSync, readFileSync } from "node:fs";
import { readSync, rmSync, statSync, writeFileSync, writeSync } from "node:fs";
import { basename, join } from "node:path";

/** The fields of `struct control` in preload.c, in declaration order. */
const controlFields = [
  "syncDelayMs",
  "isStuck",
  "isFailing",
  "keepsSynced",
  "ignoresDirectorySyncs",
  "clockOffsetSeconds",
  "slowedCount",
  "stuckCount",
  "failedCount",
  "ignoresSyncFlag",
  "ignoredFlagCount",
  "logSyncCount",
] as const;
type ControlField = (typeof controlFields)[number];

const diskSize = "256m";

/** A member's disk: a tmpfs mount that lasts for one matrix row, plus the fault controls in preload.c. */
export class Disk {
  /** Command prefix that runs a command with this disk. */
  readonly prefix: readonly string[];
  readonly #dataDir: string;
  readonly #versionDir: string;
  /** Directory that holds the control file and the synced contents of each file. */
  readonly #syncedDir: string;
  readonly #controlFd: number;

  constructor(memberDir: string, preloadLibrary: string) {
    this.#dataDir = join(memberDir, "data");
    this.#versionDir = join(this.#dataDir, "version-2");
    this.#syncedDir = join(memberDir, "synced");
    for (const dir of [this.#dataDir, this.#syncedDir]) {
      mkdirSync(dir, { recursive: true });
      execFileSync("mount", ["-t", "tmpfs", "-o", `size=${diskSize}`, "none", dir]);
    }
    writeFileSync(join(this.#syncedDir, "control"), new Int32Array(controlFields.length));
    this.#controlFd = openSync(join(this.#syncedDir, "control"), "r+");
    this.prefix = ["env", `LD_PRELOAD=${preloadLibrary}`, `MATRIX_DISK=${this.#syncedDir}`];
  }

  set(field: ControlField, value: number): void {
    writeSync(this.#controlFd, Int32Array.of(value), 0, 4, 4 * controlFields.indexOf(field));
  }

  get(field: ControlField): number {
    const value = new Int32Array(1);
    readSync(this.#controlFd, value, 0, 4, 4 * controlFields.indexOf(field));
    return value[0];
  }

  /** Returns the paths of the logs or snapshots, oldest first. */
  listFiles(kind: "log" | "snapshot"): string[] {
    const parseZxid = (path: string): number => parseInt(path.slice(path.lastIndexOf(".") + 1), 16);
    return this.#listPaths()
      .filter((path) => new RegExp(`/${kind}\\.[0-9a-f]+$`).test(path))
      .sort((a, b) => parseZxid(a) - parseZxid(b));
  }

  /** Fills the disk, so that the server gets real ENOSPC errors and short writes from the kernel. */
  fill(): void {
    const fd = openSync(join(this.#dataDir, "filler"), "w");
    const zeros = Buffer.alloc(1 << 20);
    try {
      for (;;) writeSync(fd, zeros);
    } catch (error) {
      if (!(error instanceof Error && "code" in error && error.code === "ENOSPC")) throw error;
    } finally {
      closeSync(fd);
    }
  }

  free(): void {
    rmSync(join(this.#dataDir, "filler"));
  }

  /** Deletes all data except the myid file, and returns the number of files deleted. */
  wipe(): number {
    const count = this.#listPaths().length;
    rmSync(this.#versionDir, { recursive: true, force: true });
    return count;
  }

  /** Marks files that the server has never synced as persisted, as kernel writeback does after 30 seconds. */
  writeBack(): void {
    for (const path of this.#listPaths()) {
      try {
        writeFileSync(this.#getSyncedPath(path), readFileSync(path), { flag: "wx" });
      } catch {
        // The server has already synced the file, or has just renamed it.
      }
    }
  }

  /** Returns whether a power loss would lose any bytes from the newest log. */
  hasUnsyncedLog(): boolean {
    const log = this.listFiles("log").at(-1);
    return log !== undefined && findUnsyncedOffsets(readFileSync(log), this.#readSyncedData(log)).length > 0;
  }

  /**
   * Discards the unsynced bytes of every file and returns the number of bytes lost. The server must not be
   * running. `persistedFraction` is the fraction of the unsynced bytes that reach the disk anyway, starting
   * from the first unsynced byte.
   */
  losePower(persistedFraction: number): number {
    let lostBytes = 0;
    for (const path of this.#listPaths()) {
      const [writtenData, syncedData] = [readFileSync(path), this.#readSyncedData(path)];
      const unsyncedOffsets = findUnsyncedOffsets(writtenData, syncedData);
      const persistedCount = Math.floor(unsyncedOffsets.length * persistedFraction);
      const tornWriteOffset = persistedCount === 0 ? 0 : unsyncedOffsets[persistedCount];
      const persistedData = Buffer.concat([
        writtenData.subarray(0, tornWriteOffset),
        syncedData.subarray(tornWriteOffset),
      ]);
      for (const file of [path, this.#getSyncedPath(path)]) writeFileSync(file, persistedData);
      lostBytes += unsyncedOffsets.length - persistedCount;
    }
    return lostBytes;
  }

  /**
   * Undoes the creations, renames and deletions of files since the last sync of their directory. Call this
   * after `losePower`.
   */
  loseUnsyncedEntries(): void {
    const entries = this.#readSyncedData(this.#versionDir)
      .toString()
      .matchAll(/^(\d+) (.+)$/gm);
    for (const path of this.#listPaths()) rmSync(path);
    for (const [, inode, name] of entries) {
      const [path, savedPath] = [join(this.#versionDir, name), join(this.#syncedDir, inode)];
      writeFileSync(path, existsSync(savedPath) ? readFileSync(savedPath) : "");
    }
    // The restored files have new inode numbers.
    this.writeBack();
    const lines = this.#listPaths().map((path) => `${statSync(path).ino} ${basename(path)}\n`);
    writeFileSync(this.#getSyncedPath(this.#versionDir), lines.join(""));
  }

  /** Copies the data files to a directory that persists after the row ends. */
  saveCopy(name: string): void {
    if (existsSync(this.#versionDir))
      cpSync(this.#versionDir, join(this.#dataDir, "..", name), { recursive: true });
  }

  #listPaths(): string[] {
    if (!existsSync(this.#versionDir)) return [];
    const entries = readdirSync(this.#versionDir, { withFileTypes: true });
    return entries.filter((entry) => entry.isFile()).map(({ name }) => join(this.#versionDir, name));
  }

  #getSyncedPath(path: string): string {
    return join(this.#syncedDir, String(statSync(path).ino));
  }

  #readSyncedData(path: string): Buffer {
    return existsSync(this.#getSyncedPath(path)) ? readFileSync(this.#getSyncedPath(path)) : Buffer.alloc(0);
  }
}

/**
 * Returns the offsets at which the written data differs from the synced data. Zeros beyond the end of the
 * synced data are ignored.
 */
function findUnsyncedOffsets(writtenData: Buffer, syncedData: Buffer): number[] {
  const offsets = [];
  for (let offset = 0; offset < writtenData.length; offset++)
    if (writtenData[offset] !== (syncedData[offset] ?? 0)) offsets.push(offset);
  return offsets;
}
