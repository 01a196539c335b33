import { constants, fstatSync, openSync, writeSync } from "node:fs";
import { monotonicMs, setTimeout } from "../../node/realTime.ts";
import { getBlockingSetter } from "../../node/runtimeInternals.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import { tryOr } from "../../util/tryOr.ts";

/**
 * Maximum number of characters to buffer while standard output is blocked. Further lines are dropped and
 * counted.
 */
const maxBufferedChars = 8 * 1024 * 1024;
/** Minimum and maximum retry delay. The delay doubles after each attempt that writes nothing. */
const minRetryDelayMs = 5;
const maxRetryDelayMs = 100;
/** Maximum number of lines written per event-loop iteration. */
const maxLinesPerIteration = 500;
/**
 * At process exit, flushing stops after this long without progress, or after `exitFlushTimeoutMs` in total.
 */
const exitIdleTimeoutMs = 1000;
const exitFlushTimeoutMs = 5000;

/**
 * Writes without blocking and returns the number of bytes written. Throws EAGAIN if nothing could be written.
 */
type NonBlockingWrite = (bytes: Uint8Array) => number;

/**
 * Writes log lines to a pipe, socket or terminal. Lines that cannot be written immediately are buffered in
 * memory, so that a stalled log consumer does not block the server. If the buffer fills up, further lines are
 * dropped, and their count is logged once the consumer resumes. DIFFERS: ZooKeeper blocks until the consumer
 * catches up.
 */
export class LogPipe implements LogDestination {
  /** Called with the number of dropped lines, so that a notice can be logged where the gap occurred. */
  onLinesDropped: (count: number) => void = () => undefined;
  readonly #writeNonBlocking: NonBlockingWrite;
  readonly #maxBufferedChars: number;
  #pendingLines: string[] = [];
  #bufferedChars = 0;
  /** The unwritten remainder of the first pending line, or null if none of that line has been written. */
  #remainder: Uint8Array | null = null;
  #droppedLineCount = 0;
  /** True while a timer is scheduled to write the buffered lines. */
  #isRetryScheduled = false;
  #retryDelayMs = minRetryDelayMs;

  /** @param maxChars Maximum number of buffered characters. */
  constructor(writeNonBlocking: NonBlockingWrite, maxChars: number = maxBufferedChars) {
    this.#writeNonBlocking = writeNonBlocking;
    this.#maxBufferedChars = maxChars;
  }

  write(line: string): void {
    if (this.#droppedLineCount > 0 || this.#bufferedChars + line.length > this.#maxBufferedChars) {
      this.#droppedLineCount++;
      return;
    }
    this.#pendingLines.push(line);
    this.#bufferedChars += line.length;
    if (!this.#isRetryScheduled) this.#drain();
  }

  /** Flushes buffered lines at process exit. Gives up after one second without progress. */
  flushSync(): void {
    const deadlineMs = monotonicMs() + exitFlushTimeoutMs;
    let idleDeadlineMs = monotonicMs() + exitIdleTimeoutMs;
    this.#isRetryScheduled = true;
    while (this.#pendingLines.length > 0 && monotonicMs() < Math.min(deadlineMs, idleDeadlineMs)) {
      if (this.#writePendingLines() > 0) idleDeadlineMs = monotonicMs() + exitIdleTimeoutMs;
      else Atomics.wait(sleepBuffer, 0, 0, 1);
    }
    this.#pendingLines = [];
    this.#bufferedChars = 0;
    this.#remainder = null;
    // Other components may still log during exit. Each such line gets one write attempt.
    this.#isRetryScheduled = false;
  }

  #drain(): void {
    const byteCount = this.#writePendingLines();
    this.#isRetryScheduled = this.#pendingLines.length > 0;
    if (!this.#isRetryScheduled) {
      this.#retryDelayMs = minRetryDelayMs;
      return;
    }
    this.#retryDelayMs = byteCount > 0 ? minRetryDelayMs : Math.min(2 * this.#retryDelayMs, maxRetryDelayMs);
    setTimeout(() => this.#drain(), this.#retryDelayMs).unref();
  }

  /** Writes until the destination would block. Returns the number of bytes written. */
  #writePendingLines(): number {
    let lineCount = 0;
    let byteCount = 0;
    while (lineCount < this.#pendingLines.length && lineCount < maxLinesPerIteration) {
      const bytes = this.#remainder ?? Buffer.from(this.#pendingLines[lineCount]);
      const bytesWritten = this.#tryWrite(bytes);
      byteCount += bytesWritten;
      this.#remainder = bytesWritten < bytes.length ? bytes.subarray(bytesWritten) : null;
      if (this.#remainder !== null) break;
      this.#bufferedChars -= this.#pendingLines[lineCount++].length;
    }
    this.#pendingLines.splice(0, lineCount);
    if (this.#droppedLineCount > 0 && this.#bufferedChars <= this.#maxBufferedChars / 2)
      this.#reportDroppedLines();
    return byteCount;
  }

  /**
   * Returns the number of bytes consumed. Any error other than EAGAIN means that the other end is closed, so
   * the line is discarded.
   */
  #tryWrite(bytes: Uint8Array): number {
    try {
      return this.#writeNonBlocking(bytes);
    } catch (error) {
      return getErrorCode(error) === "EAGAIN" ? 0 : bytes.length;
    }
  }

  #reportDroppedLines(): void {
    const count = this.#droppedLineCount;
    this.#droppedLineCount = 0;
    // `onLinesDropped` logs a line. Buffer that line instead of writing it, to avoid reentering
    // `#writePendingLines`.
    const wasRetryScheduled = this.#isRetryScheduled;
    this.#isRetryScheduled = true;
    this.onLinesDropped(count);
    this.#isRetryScheduled = wasRetryScheduled;
  }
}

const sleepBuffer = new Int32Array(new SharedArrayBuffer(4));

/** A destination for log lines. Each call to `write` passes one complete line, including its newline. */
export interface LogDestination {
  write(line: string): void;
}

let sharedStdout: LogPipe | null = null;

/**
 * Returns a non-blocking log destination for standard output. All loggers in the process share this object,
 * which is flushed at process exit.
 *
 * @param isExclusive True if nothing else in this process writes to the standard streams, so that O_NONBLOCK
 * can be toggled around each write (see `createNonBlockingWrite`).
 */
export function getStdoutPipe(isExclusive = false): LogPipe {
  if (sharedStdout !== null) return sharedStdout;
  const pipe = new LogPipe(createNonBlockingWrite(isExclusive));
  process.on("exit", () => pipe.flushSync());
  return (sharedStdout = pipe);
}

/**
 * Creates a non-blocking write function for standard output. O_NONBLOCK would also affect other processes
 * that share the open file description, so on Linux the pipe or terminal is reopened first. Reopening fails
 * on other platforms, for sockets, and for another user's file. In that case, if `isExclusive` is true, the
 * flag is set only for the duration of each write.
 */
function createNonBlockingWrite(isExclusive: boolean): NonBlockingWrite {
  const blockingWrite: NonBlockingWrite = (bytes) => writeSync(1, bytes);
  // Writes to a regular file never block on a consumer, and Windows does not support O_NONBLOCK.
  if (process.platform === "win32" || fstatSync(1).isFile()) return blockingWrite;
  const setBlocking = getBlockingSetter(process.stdout);
  const privateFd = reopenStdout();
  if (privateFd !== null) return (bytes) => writeSync(privateFd, bytes);
  if (setBlocking === null || !isExclusive) return blockingWrite;
  return (bytes) => {
    setBlocking(false);
    try {
      return writeSync(1, bytes);
    } finally {
      setBlocking(true);
    }
  };
}

/**
 * Puts the standard streams back in blocking mode, which other processes that share them expect. Node makes
 * them non-blocking when `process.stdout` and `process.stderr` are first used, even by a built-in module.
 */
export function restoreBlockingMode(): void {
  for (const stream of [process.stdout, process.stderr]) getBlockingSetter(stream)?.(true);
}

/** Reopens standard output in non-blocking mode. Returns the descriptor, or null if that is not possible. */
function reopenStdout(): number | null {
  if (process.platform !== "linux") return null;
  return tryOr(
    () => openSync("/proc/self/fd/1", constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY),
    null,
  );
}
