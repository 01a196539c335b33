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
import { delay, monotonicMs, setTimeout } from "../../node/realTime.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { createPatternLayout } from "./logbackPattern.ts";
import type { LogDestination } from "./stdout.ts";

/** As in ZooKeeper's logback.xml: at 10 MB the file is rotated to .1, and ten rotated files are retained. */
const defaultMaxFileBytes = 10 * 1024 * 1024;
const defaultMaxRotatedFiles = 10;

/** Configuration of a log file that rotates by size. Null values select the defaults. */
export interface RotatingFileConfig {
  readonly path: string;
  /** The logback pattern for each line. */
  readonly pattern: string | null;
  readonly maxFileBytes: number | null;
  readonly maxRotatedFiles: number | null;
  /** Path pattern for rotated files, with `%i` for the index. */
  readonly rotatedPattern: string | null;
}

/**
 * Maximum number of characters to buffer while the disk is slow or full. Further lines are dropped and
 * counted.
 */
export const maxBufferedChars = 16 * 1024 * 1024;
/** Maximum number of characters per write, unless a single line is longer. */
const maxBatchChars = 64 * 1024;
/** Minimum interval between checks that the path still refers to the open file. */
const pathCheckIntervalMs = 200;
/** Retry delay after a disk error. */
const retryDelayMs = 1000;
/** Maximum time that server shutdown waits for the disk. */
const closeTimeoutMs = 5000;
/** Maximum time that process exit waits for a write in progress. */
const exitWriteTimeoutMs = 1000;
/** Maximum time that process exit waits for a pipe write. Completion of such a write cannot be detected. */
const exitPipeTimeoutMs = 50;

const writeBytes = promisify(write);
const renameFile = promisify(rename);
const removeFile = promisify(rm);
const openFile = promisify(open);
const closeFile = promisify(close);
const statFd = promisify(fstat);
const statPath = promisify(stat);
const fileMode = 0o640;
const newlineByte = 0x0a;

export interface LogFileOptions {
  /** Name of the file in messages, such as `audit.file /var/log/audit.log`. */
  readonly name: string;
  /** Called to report write failures and dropped lines. */
  readonly onError: (text: string) => void;
  /** Size at which the file is rotated. */
  readonly maxFileBytes?: number | undefined;
  readonly maxRotatedFiles?: number | undefined;
  /**
   * Returns the path of a rotated file; index 1 is the newest. By default, the index is appended to the path,
   * as in `.1`.
   */
  readonly getRotatedPath?: ((index: number) => string) | undefined;
  readonly maxBufferedChars?: number | undefined;
}

/** All open log files of this process, excluding standard output. */
const openFiles = new Set<LogFile>();

/**
 * Reopens all log files of this process, for use with tools such as logrotate. Returns the number of files.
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
  /** The file path, or null for standard output, which is never rotated or reopened. */
  readonly #path: string | null;
  readonly #options: LogFileOptions;
  readonly #maxFileBytes: number;
  readonly #maxBufferedChars: number;
  #fd: number;
  #sizeBytes: number;
  /** Size that triggers the next rotation. Increased after a failed rotation. */
  #rotationThresholdBytes: number;
  /** False for a device or a pipe, which has no size and cannot be renamed. */
  readonly #isRegularFile: boolean;
  #pendingLines: string[] = [];
  #bufferedChars = 0;
  /** The bytes currently being written. They are retained until the write succeeds. */
  #batch: Uint8Array = new Uint8Array(0);
  #droppedLineCount = 0;
  /** The last disk error. Cleared when a write succeeds. */
  #lastError: string | null = null;
  /** The reason the last attempt to reopen the path failed. Cleared on success. */
  #lastReopenError: string | null = null;
  #writePromise: Promise<void> | null = null;
  #isClosing = false;
  #closePromise: Promise<void> | null = null;
  /**
   * True while the process is exiting. Lines are then written synchronously instead of on the thread pool.
   */
  #isExiting = false;
  #lastPathCheckMs = monotonicMs();
  #shouldReopen = false;
  readonly #onExit = (): void => this.#flushAtExit();

  /**
   * Opens the file, creating missing directories. Throws the system error on failure.
   *
   * @param target A path, or 1 for standard output.
   */
  constructor(target: string | 1, options: LogFileOptions) {
    this.#options = options;
    this.#maxFileBytes = options.maxFileBytes ?? defaultMaxFileBytes;
    this.#maxBufferedChars = options.maxBufferedChars ?? maxBufferedChars;
    if (target === 1) {
      this.#path = null;
      this.#fd = 1;
    } else {
      this.#path = target;
      mkdirSync(dirname(target), { recursive: true });
      this.#fd = openSync(target, "a", fileMode);
      openFiles.add(this);
    }
    const stats = fstatSync(this.#fd);
    this.#isRegularFile = stats.isFile();
    this.#sizeBytes = stats.size;
    this.#rotationThresholdBytes = this.#maxFileBytes;
    process.on("exit", this.#onExit);
  }

  write(line: string): void {
    if (this.#isExiting) {
      this.#writeAtExit(line);
      return;
    }
    if (this.#bufferedChars + line.length > this.#maxBufferedChars) {
      this.#droppedLineCount++;
      return;
    }
    this.#pendingLines.push(line);
    this.#bufferedChars += line.length;
    this.#writePromise ??= this.#writeAll();
  }

  /** Reopens the path before the next line is written, creating the file if it is missing. */
  reopen(): void {
    this.#shouldReopen = true;
    this.#writePromise ??= this.#writeAll();
  }

  /**
   * Flushes pending lines and closes the file. Lines still unwritten after `closeTimeoutMs` are dropped and
   * reported.
   */
  close(): Promise<void> {
    return (this.#closePromise ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#isClosing = true;
    const timeoutController = new AbortController();
    await Promise.race([
      this.#writePromise,
      delay(closeTimeoutMs, null, timeoutController).catch(() => null),
    ]);
    timeoutController.abort();
    process.off("exit", this.#onExit);
    openFiles.delete(this);
    const isStuck = this.#writePromise !== null;
    if (isStuck) this.#dropPendingLines();
    this.#reportDroppedLines();
    if (!isStuck) await closeFile(this.#fd);
  }

  async #writeAll(): Promise<void> {
    while (this.#hasPendingWork) {
      try {
        if (this.#shouldReopen || monotonicMs() >= this.#lastPathCheckMs + pathCheckIntervalMs)
          await this.#reopenIfReplaced();
        if (this.#path !== null && this.#isRegularFile && this.#sizeBytes >= this.#rotationThresholdBytes)
          await this.#rotate(this.#path);
        await this.#writeBatch();
        this.#reportDroppedLines();
        this.#lastError = null;
      } catch (error) {
        this.#reportErrorOnce(
          `${getErrorMessage(error)}; lines wait in memory until you free up space or repair the disk`,
        );
        if (this.#isClosing) this.#dropPendingLines();
        else await new Promise((resolve) => void setTimeout(resolve, retryDelayMs).unref());
      }
    }
    this.#writePromise = null;
  }

  get #hasPendingWork(): boolean {
    return this.#batch.length > 0 || this.#pendingLines.length > 0 || this.#shouldReopen;
  }

  /**
   * Reopens the path if the file was replaced or deleted, as by logrotate or `rm`. Also refreshes the size,
   * because logrotate's `copytruncate` may have emptied the file.
   */
  async #reopenIfReplaced(): Promise<void> {
    this.#lastPathCheckMs = monotonicMs();
    const shouldReopen = this.#shouldReopen;
    this.#shouldReopen = false;
    const fdStats = await statFd(this.#fd, { bigint: true });
    this.#sizeBytes = Number(fdStats.size);
    if (this.#path === null) return;
    try {
      const pathStats = await statPath(this.#path, { bigint: true }).catch(ignoreNotFound);
      if (shouldReopen || pathStats?.ino !== fdStats.ino || pathStats.dev !== fdStats.dev)
        await this.#reopenPath(this.#path);
      this.#lastReopenError = null;
    } catch (error) {
      // Lines written to a deleted file would be lost, so keep them buffered until the path can be reopened.
      if (fdStats.nlink === 0n) throw error;
      const reason = getErrorMessage(error);
      if (this.#lastReopenError !== reason)
        this.#reportError(`cannot be opened again: ${reason}; continuing to log to the moved file`);
      this.#lastReopenError = reason;
    }
  }

  async #reopenPath(path: string): Promise<void> {
    await mkdir(dirname(path), { recursive: true });
    const previousFd = this.#fd;
    this.#fd = await openFile(path, "a", fileMode);
    this.#sizeBytes = (await statFd(this.#fd)).size;
    this.#rotationThresholdBytes = this.#maxFileBytes;
    await closeFile(previousFd);
  }

  async #writeBatch(): Promise<void> {
    if (this.#batch.length === 0) this.#batch = this.#takeBatch();
    while (this.#batch.length > 0) {
      const { bytesWritten } = await writeBytes(this.#fd, this.#batch);
      this.#sizeBytes += bytesWritten;
      this.#batch = this.#batch.subarray(bytesWritten);
    }
  }

  #takeBatch(): Uint8Array {
    let lineCount = 0;
    let charCount = 0;
    while (lineCount < this.#pendingLines.length && charCount < maxBatchChars)
      charCount += this.#pendingLines[lineCount++].length;
    this.#bufferedChars -= charCount;
    return Buffer.from(this.#pendingLines.splice(0, lineCount).join(""));
  }

  /**
   * Rotates the file. If renaming fails, the file grows by another `maxFileBytes` before the next attempt.
   */
  async #rotate(path: string): Promise<void> {
    const getRotatedPath = this.#options.getRotatedPath ?? ((index: number): string => `${path}.${index}`);
    const getPath = (index: number): string => (index === 0 ? path : getRotatedPath(index));
    const maxIndex = this.#options.maxRotatedFiles ?? defaultMaxRotatedFiles;
    try {
      await removeFile(getPath(maxIndex), { force: true });
      for (let i = maxIndex - 1; i >= 0; i--)
        await renameFile(getPath(i), getPath(i + 1)).catch(ignoreNotFound);
      const previousFd = this.#fd;
      this.#fd = await openFile(path, "a", fileMode);
      this.#sizeBytes = 0;
      await closeFile(previousFd);
    } catch (error) {
      this.#reportError(`no new file can be begun: ${getErrorMessage(error)}`);
    }
    this.#rotationThresholdBytes = this.#sizeBytes + this.#maxFileBytes;
  }

  #reportError(text: string): void {
    this.#options.onError(`${this.#options.name}: ${text}`);
  }

  /** Reports a disk error, suppressing repeats. */
  #reportErrorOnce(reason: string): void {
    if (this.#lastError === reason) return;
    this.#lastError = reason;
    this.#reportError(reason);
  }

  #dropPendingLines(): void {
    this.#droppedLineCount +=
      this.#pendingLines.length + this.#batch.filter((byte) => byte === newlineByte).length;
    this.#pendingLines = [];
    this.#bufferedChars = 0;
    this.#batch = new Uint8Array(0);
    this.#shouldReopen = false;
  }

  #reportDroppedLines(): void {
    const droppedLineCount = this.#droppedLineCount;
    if (droppedLineCount === 0) return;
    this.#droppedLineCount = 0;
    const cause = this.#lastError === null ? "the disk was too slow" : "they could not be written";
    this.#reportError(`${droppedLineCount} lines were lost because ${cause}`);
  }

  /**
   * Flushes pending lines if the process exits without calling `close()`. First polls the file size until any
   * in-progress thread pool write completes.
   */
  #flushAtExit(): void {
    this.#isExiting = true;
    const deadlineMs = monotonicMs() + (this.#isRegularFile ? exitWriteTimeoutMs : exitPipeTimeoutMs);
    const isBatchWritten = (): boolean =>
      this.#batch.length === 0 || fstatSync(this.#fd).size >= this.#sizeBytes + this.#batch.length;
    try {
      while (!isBatchWritten() && monotonicMs() < deadlineMs) Atomics.wait(sleepBuffer, 0, 0, 1);
      // If the batch is still unwritten, the disk may be hung and a synchronous write could block forever.
      if (this.#isRegularFile && !isBatchWritten()) this.#dropPendingLines();
      writeAllSync(this.#fd, this.#pendingLines.join(""));
    } catch (error) {
      this.#reportErrorOnce(getErrorMessage(error));
      this.#dropPendingLines();
    }
    this.#reportDroppedLines();
  }

  /** Writes a line synchronously during process exit, when no other write is in progress. */
  #writeAtExit(line: string): void {
    try {
      writeAllSync(this.#fd, line);
    } catch {
      // There is nowhere left to report the error.
    }
  }
}

/** Returns null for ENOENT and rethrows any other error. */
function ignoreNotFound(error: unknown): null {
  if (getErrorCode(error) !== "ENOENT") throw error;
  return null;
}

function writeAllSync(fd: number, text: string): void {
  for (let remainingBytes: Uint8Array = Buffer.from(text); remainingBytes.length > 0;)
    remainingBytes = remainingBytes.subarray(writeSync(fd, remainingBytes));
}

const sleepBuffer = new Int32Array(new SharedArrayBuffer(4));

/** Rotation settings and line format of a file configured in logback.xml. */
export interface RotationOptions extends Pick<
  LogFileOptions,
  "maxFileBytes" | "maxRotatedFiles" | "getRotatedPath"
> {
  /** Converts a JSON line to the file's format. Undefined if there is no pattern or it is not supported. */
  readonly layout?: ((line: string) => string) | undefined;
}

/** Returns the rotation settings from a configuration. Unset values use the defaults of `LogFile`. */
export function toRotationOptions(config: RotatingFileConfig | null): RotationOptions {
  const { pattern = null, rotatedPattern = null } = config ?? {};
  return {
    maxFileBytes: config?.maxFileBytes ?? undefined,
    maxRotatedFiles: config?.maxRotatedFiles ?? undefined,
    getRotatedPath:
      rotatedPattern === null ? undefined : (index) => rotatedPattern.replace("%i", String(index)),
    layout: pattern === null ? undefined : (createPatternLayout(pattern) ?? undefined),
  };
}
