import {
  close,
  fstat,
  fstatSync,
  mkdirSync,
  open,
  openSync,
  rename,
  rm,
  stat,
  write,
  writeSync,
} from "node:fs";
import { mkdir } from "node:fs/promises";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { errorCode, errorText } from "../../core/thrown.ts";
import type { LogDestination } from "./logPipe.ts";
import { delay, setTimeout, steadyMs } from "../../node/realTime.ts";
import { patternLayout } from "./logbackPattern.ts";

/** As in ZooKeeper's logback.xml: at 10 MB the file is rotated to .1, and ten rotated files are retained. */
const fileBytesMax = 10 * 1024 * 1024;
const olderFilesMax = 10;

/** A log file that rotates by size. Null values select the server's defaults. */
export interface RollingFileConfig {
  readonly path: string;
  /** The logback pattern for each line. */
  readonly pattern: string | null;
  readonly fileBytesMax: number | null;
  readonly olderFilesMax: number | null;
  /** Path pattern for rotated files, with `%i` for the index. */
  readonly olderPattern: string | null;
}

/** Maximum number of characters buffered for a slow or full disk. Further lines are dropped and counted. */
export const waitingUnitsMax = 16 * 1024 * 1024;
/** Maximum number of characters per write, unless a single line is longer. */
const batchUnitsMax = 64 * 1024;
/** Minimum interval between checks that the path still refers to the open file. */
const lookMs = 200;
/** Retry delay after a disk error. */
const retryMs = 1000;
/** Maximum time that server shutdown waits for the disk. */
const closeMsMax = 5000;
/** Maximum time that process exit waits for a write in progress. */
const lastWriteMsMax = 1000;
/** The same limit for a pipe, whose size does not show whether the write has finished. */
const lastPipeMs = 50;

const writeBytes = promisify(write);
const renameFile = promisify(rename);
const removeFile = promisify(rm);
const openFile = promisify(open);
const closeFile = promisify(close);
const statOpen = promisify(fstat);
const statPath = promisify(stat);
const fileMode = 0o640;
const lineEnd = 0x0a;

export interface LogFileOptions {
  /** Name of the file in messages, such as `audit.file /var/log/audit.log`. */
  readonly name: string;
  /** Called with problems that the operator must know about: write failures and lost lines. */
  readonly report: (text: string) => void;
  /** Size at which the file is rotated. */
  readonly fileBytesMax?: number | undefined;
  readonly olderFilesMax?: number | undefined;
  /**
   * Returns the path of a rotated file; index 1 is the newest. By default, the index is appended to the path,
   * as in `.1`.
   */
  readonly olderPath?: ((index: number) => string) | undefined;
  readonly waitingUnitsMax?: number | undefined;
}

/** All open log files of this process that have a path. */
const openFiles = new Set<LogFile>();

/**
 * Reopens all log files of this process, as log rotation tools expect after a signal. Returns the number of
 * files.
 */
export function reopenLogFiles(): number {
  for (const file of openFiles) file.reopen();
  return openFiles.size;
}

/**
 * A log file. Writes run on Node's thread pool so that a slow disk never blocks clients, and pending lines
 * are buffered in memory. The file is rotated when it is full, and reopened if it has been moved or deleted.
 */
export class LogFile implements LogDestination {
  /** Null for standard output, which is never rotated or reopened. */
  readonly #path: string | null;
  readonly #options: LogFileOptions;
  readonly #fileBytesMax: number;
  readonly #waitingUnitsMax: number;
  #fd: number;
  #size: number;
  /** Size at which the file is rotated. */
  #rollSize: number;
  /** False for a device or a pipe, which has no size and cannot be renamed. */
  readonly #isRegular: boolean;
  #waiting: string[] = [];
  #waitingUnits = 0;
  /** The bytes currently being written. They are retained until the write succeeds. */
  #batch: Uint8Array = new Uint8Array(0);
  #lostCount = 0;
  /** The last disk error. Cleared when a write succeeds. */
  #trouble: string | null = null;
  /** The reason the last attempt to reopen the path failed. Cleared on success. */
  #reopenTrouble: string | null = null;
  #writing: Promise<void> | null = null;
  #isClosing = false;
  #closed: Promise<void> | null = null;
  /** True while the process is exiting. From then on, only this thread writes. */
  #isExiting = false;
  #lookedMs = steadyMs();
  #mustReopen = false;
  readonly #onExit = (): void => this.#finishAtExit();

  /**
   * Opens the file, creating missing directories. Throws the system error on failure.
   *
   * @param place A path, or 1 for standard output.
   */
  constructor(place: string | 1, options: LogFileOptions) {
    this.#options = options;
    this.#fileBytesMax = options.fileBytesMax ?? fileBytesMax;
    this.#waitingUnitsMax = options.waitingUnitsMax ?? waitingUnitsMax;
    if (place === 1) {
      this.#path = null;
      this.#fd = 1;
    } else {
      this.#path = place;
      mkdirSync(dirname(place), { recursive: true });
      this.#fd = openSync(place, "a", fileMode);
      openFiles.add(this);
    }
    const stats = fstatSync(this.#fd);
    this.#isRegular = stats.isFile();
    this.#size = stats.size;
    this.#rollSize = this.#fileBytesMax;
    process.on("exit", this.#onExit);
  }

  write(line: string): void {
    if (this.#isExiting) {
      this.#writeLast(line);
      return;
    }
    if (this.#waitingUnits + line.length > this.#waitingUnitsMax) {
      this.#lostCount++;
      return;
    }
    this.#waiting.push(line);
    this.#waitingUnits += line.length;
    this.#writing ??= this.#writeAll();
  }

  /** Reopens the path before the next line is written, creating the file if it is missing. */
  reopen(): void {
    this.#mustReopen = true;
    this.#writing ??= this.#writeAll();
  }

  /** Flushes pending lines and closes the file. Lines that cannot be written in time are counted as lost. */
  close(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#isClosing = true;
    const late = new AbortController();
    await Promise.race([this.#writing, delay(closeMsMax, null, late).catch(() => null)]);
    late.abort();
    process.off("exit", this.#onExit);
    openFiles.delete(this);
    const isStuck = this.#writing !== null;
    if (isStuck) this.#giveUp();
    this.#tellLosses();
    if (!isStuck) await closeFile(this.#fd);
  }

  async #writeAll(): Promise<void> {
    while (this.#hasWork) {
      try {
        if (this.#mustReopen || steadyMs() >= this.#lookedMs + lookMs) await this.#look();
        if (this.#path !== null && this.#isRegular && this.#size >= this.#rollSize)
          await this.#roll(this.#path);
        await this.#writeBatch();
        this.#tellLosses();
        this.#trouble = null;
      } catch (error) {
        this.#failed(`${errorText(error)}; lines wait in memory, free or repair the disk`);
        if (this.#isClosing) this.#giveUp();
        else await new Promise((resolve) => void setTimeout(resolve, retryMs).unref());
      }
    }
    this.#writing = null;
  }

  get #hasWork(): boolean {
    return this.#batch.length > 0 || this.#waiting.length > 0 || this.#mustReopen;
  }

  /**
   * Reopens the path if it refers to a different file or no file, as after logrotate or `rm`. Also refreshes
   * the size, because the file may have been truncated to 0 (`copytruncate`).
   */
  async #look(): Promise<void> {
    this.#lookedMs = steadyMs();
    const mustReopen = this.#mustReopen;
    this.#mustReopen = false;
    const own = await statOpen(this.#fd, { bigint: true });
    this.#size = Number(own.size);
    if (this.#path === null) return;
    try {
      const named = await statPath(this.#path, { bigint: true }).catch(missing);
      if (mustReopen || named?.ino !== own.ino || named.dev !== own.dev) await this.#openAgain(this.#path);
      this.#reopenTrouble = null;
    } catch (error) {
      // Lines written to a deleted file would be lost, so keep them buffered until the path can be reopened.
      if (own.nlink === 0n) throw error;
      const reason = errorText(error);
      if (this.#reopenTrouble !== reason)
        this.#report(`cannot be opened again: ${reason}; the lines go on into the file that was moved`);
      this.#reopenTrouble = reason;
    }
  }

  async #openAgain(path: string): Promise<void> {
    await mkdir(dirname(path), { recursive: true });
    const before = this.#fd;
    this.#fd = await openFile(path, "a", fileMode);
    this.#size = (await statOpen(this.#fd)).size;
    this.#rollSize = this.#fileBytesMax;
    await closeFile(before);
  }

  async #writeBatch(): Promise<void> {
    if (this.#batch.length === 0) this.#batch = this.#takeBatch();
    while (this.#batch.length > 0) {
      const { bytesWritten } = await writeBytes(this.#fd, this.#batch);
      this.#size += bytesWritten;
      this.#batch = this.#batch.subarray(bytesWritten);
    }
  }

  #takeBatch(): Uint8Array {
    let count = 0;
    let units = 0;
    while (count < this.#waiting.length && units < batchUnitsMax) units += this.#waiting[count++].length;
    this.#waitingUnits -= units;
    return Buffer.from(this.#waiting.splice(0, count).join(""));
  }

  /** Rotates the file. If renaming fails, the current file grows by another 10 MB before the next attempt. */
  async #roll(path: string): Promise<void> {
    const older = this.#options.olderPath ?? ((index: number): string => `${path}.${index}`);
    const place = (index: number): string => (index === 0 ? path : older(index));
    const olderMax = this.#options.olderFilesMax ?? olderFilesMax;
    try {
      await removeFile(place(olderMax), { force: true });
      for (let i = olderMax - 1; i >= 0; i--) await renameFile(place(i), place(i + 1)).catch(missing);
      const full = this.#fd;
      this.#fd = await openFile(path, "a", fileMode);
      this.#size = 0;
      await closeFile(full);
    } catch (error) {
      this.#report(`no new file can be begun: ${errorText(error)}`);
    }
    this.#rollSize = this.#size + this.#fileBytesMax;
  }

  #report(text: string): void {
    this.#options.report(`${this.#options.name}: ${text}`);
  }

  /** Reports a disk error, suppressing repeats. */
  #failed(reason: string): void {
    if (this.#trouble === reason) return;
    this.#trouble = reason;
    this.#report(reason);
  }

  #giveUp(): void {
    this.#lostCount += this.#waiting.length + this.#batch.filter((byte) => byte === lineEnd).length;
    this.#waiting = [];
    this.#waitingUnits = 0;
    this.#batch = new Uint8Array(0);
    this.#mustReopen = false;
  }

  #tellLosses(): void {
    const lost = this.#lostCount;
    if (lost === 0) return;
    this.#lostCount = 0;
    this.#report(`${lost} lines were lost, because the disk took too long`);
  }

  /**
   * Flushes pending lines when the process exits without calling `close`. A pool thread may still be writing
   * a batch; the file size shows when it has finished.
   */
  #finishAtExit(): void {
    this.#isExiting = true;
    const endMs = steadyMs() + (this.#isRegular ? lastWriteMsMax : lastPipeMs);
    const isBatchThere = (): boolean =>
      this.#batch.length === 0 || fstatSync(this.#fd).size >= this.#size + this.#batch.length;
    try {
      while (!isBatchThere() && steadyMs() < endMs) Atomics.wait(pause, 0, 0, 1);
      // If the disk has not accepted the batch, a synchronous write could block this thread forever.
      if (this.#isRegular && !isBatchThere()) this.#giveUp();
      writeWhole(this.#fd, this.#waiting.join(""));
    } catch (error) {
      this.#failed(errorText(error));
      this.#giveUp();
    }
    this.#tellLosses();
  }

  /** Writes a line synchronously during process exit, when no other write is in progress. */
  #writeLast(line: string): void {
    try {
      writeWhole(this.#fd, line);
    } catch {
      // There is nowhere left to report the error.
    }
  }
}

/** Returns null for ENOENT and rethrows any other error. */
function missing(error: unknown): null {
  if (errorCode(error) !== "ENOENT") throw error;
  return null;
}

function writeWhole(fd: number, text: string): void {
  for (let rest: Uint8Array = Buffer.from(text); rest.length > 0;) rest = rest.subarray(writeSync(fd, rest));
}

const pause = new Int32Array(new SharedArrayBuffer(4));

/** Rotation settings and line format of a file configured in logback.xml. */
export interface Rolling extends Pick<LogFileOptions, "fileBytesMax" | "olderFilesMax" | "olderPath"> {
  /** Converts a JSON line to the file's format. Undefined if there is no pattern or it is not supported. */
  readonly layout?: ((line: string) => string) | undefined;
}

/** Returns the rotation settings from a configuration. Unset values use the defaults of `LogFile`. */
export function rolling(config: RollingFileConfig | null): Rolling {
  const { pattern = null, olderPattern = null } = config ?? {};
  return {
    fileBytesMax: config?.fileBytesMax ?? undefined,
    olderFilesMax: config?.olderFilesMax ?? undefined,
    olderPath: olderPattern === null ? undefined : (index) => olderPattern.replace("%i", String(index)),
    layout: pattern === null ? undefined : (patternLayout(pattern) ?? undefined),
  };
}
