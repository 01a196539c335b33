import { execFileSync } from "node:child_process";
import { closeSync, cpSync, existsSync, mkdirSync, openSync, readdirSync, readFileSync } from "node:fs";
import { readSync, rmSync, statSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";

/** The fields of `struct control` in preload.c, in declaration order. */
const fields = [
  "syncDelayMs",
  "isStuck",
  "isFailing",
  "keepsSynced",
  "clockOffsetSeconds",
  "slowedCount",
  "stuckCount",
  "failedCount",
] as const;
type Field = (typeof fields)[number];

const diskSize = "256m";

/**
 * A member's disk: an in-memory file system that exists for the duration of the row, plus the fault controls
 * in preload.c.
 */
export class Disk {
  /** Command prefix that runs a command with this disk. */
  readonly prefix: readonly string[];
  readonly #data: string;
  readonly #files: string;
  /** Directory that holds the control file and the synced contents of each file. */
  readonly #synced: string;
  readonly #control: number;

  constructor(memberFolder: string, library: string) {
    this.#data = join(memberFolder, "data");
    this.#files = join(this.#data, "version-2");
    this.#synced = join(memberFolder, "synced");
    for (const folder of [this.#data, this.#synced]) {
      mkdirSync(folder, { recursive: true });
      execFileSync("mount", ["-t", "tmpfs", "-o", `size=${diskSize}`, "none", folder]);
    }
    writeFileSync(join(this.#synced, "control"), new Int32Array(fields.length));
    this.#control = openSync(join(this.#synced, "control"), "r+");
    this.prefix = ["env", `LD_PRELOAD=${library}`, `MATRIX_DISK=${this.#synced}`];
  }

  set(field: Field, value: number): void {
    writeSync(this.#control, Int32Array.of(value), 0, 4, 4 * fields.indexOf(field));
  }

  get(field: Field): number {
    const value = new Int32Array(1);
    readSync(this.#control, value, 0, 4, 4 * fields.indexOf(field));
    return value[0];
  }

  /** Returns the paths of the logs or snapshots, oldest first. */
  filesOf(kind: "log" | "snapshot"): string[] {
    const zxidOf = (path: string): number => parseInt(path.slice(path.lastIndexOf(".") + 1), 16);
    return this.#paths()
      .filter((path) => new RegExp(`/${kind}\\.[0-9a-f]+$`).test(path))
      .sort((one, other) => zxidOf(one) - zxidOf(other));
  }

  /** Fills the disk, so that failed and partial writes come from the kernel itself. */
  fill(): void {
    const file = openSync(join(this.#data, "filler"), "w");
    const zeros = Buffer.alloc(1 << 20);
    try {
      for (;;) writeSync(file, zeros);
    } catch (error) {
      if (!(error instanceof Error && "code" in error && error.code === "ENOSPC")) throw error;
    } finally {
      closeSync(file);
    }
  }

  free(): void {
    rmSync(join(this.#data, "filler"));
  }

  /** Deletes all data except the myid file, and returns the number of files deleted. */
  empty(): number {
    const count = this.#paths().length;
    rmSync(this.#files, { recursive: true, force: true });
    return count;
  }

  /** Persists the files that the server has never synced, as kernel writeback does after 30 seconds. */
  writeBack(): void {
    for (const path of this.#paths()) {
      try {
        writeFileSync(this.#syncedPath(path), readFileSync(path), { flag: "wx" });
      } catch {
        // The server has already synced the file, or has just renamed it.
      }
    }
  }

  /** Returns whether a power loss would lose any bytes from the newest log. */
  hasUnsyncedLog(): boolean {
    const log = this.filesOf("log").at(-1);
    return log !== undefined && differences(readFileSync(log), this.#syncedBytes(log)).length > 0;
  }

  /**
   * Discards the unsynced bytes of every file and returns the number of bytes lost. The server must not be
   * running. `keptShare` is the fraction of the unsynced bytes that reach the disk anyway, starting from the
   * first unsynced byte.
   */
  losePower(keptShare: number): number {
    let lostCount = 0;
    for (const path of this.#paths()) {
      const [written, synced] = [readFileSync(path), this.#syncedBytes(path)];
      const unsynced = differences(written, synced);
      const keptCount = Math.floor(unsynced.length * keptShare);
      const tear = keptCount === 0 ? 0 : unsynced[keptCount];
      const left = Buffer.concat([written.subarray(0, tear), synced.subarray(tear)]);
      for (const file of [path, this.#syncedPath(path)]) writeFileSync(file, left);
      lostCount += unsynced.length - keptCount;
    }
    return lostCount;
  }

  /** Copies the data files to a directory that persists after the row ends. */
  keepAs(name: string): void {
    if (existsSync(this.#files)) cpSync(this.#files, join(this.#data, "..", name), { recursive: true });
  }

  #paths(): string[] {
    if (!existsSync(this.#files)) return [];
    const entries = readdirSync(this.#files, { withFileTypes: true });
    return entries.filter((entry) => entry.isFile()).map(({ name }) => join(this.#files, name));
  }

  #syncedPath(path: string): string {
    return join(this.#synced, String(statSync(path).ino));
  }

  #syncedBytes(path: string): Buffer {
    return existsSync(this.#syncedPath(path)) ? readFileSync(this.#syncedPath(path)) : Buffer.alloc(0);
  }
}

/** Returns the offsets of the written bytes that are not synced. Trailing zeros are ignored. */
function differences(written: Buffer, synced: Buffer): number[] {
  const offsets = [];
  for (let at = 0; at < written.length; at++) if (written[at] !== (synced[at] ?? 0)) offsets.push(at);
  return offsets;
}
