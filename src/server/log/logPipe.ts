import { errorCode } from "../../core/thrown.ts";
import { setTimeout, steadyMs } from "../../node/realTime.ts";

/** Maximum number of characters buffered for the reader. Further lines are dropped and counted. */
const waitingUnitsMax = 8 * 1024 * 1024;
/** Retry delay. It doubles for as long as the reader consumes nothing. */
const pauseMsMin = 5;
const pauseMsMax = 100;
/** Maximum number of lines written per event-loop iteration. */
const linesAtOnceMax = 500;
/** Maximum time that process exit waits for a stalled reader and for a slow reader, respectively. */
const silentMsMax = 1000;
const slowMsMax = 5000;

/**
 * Writes without blocking and returns the number of bytes written. Throws EAGAIN if nothing could be written.
 */
export type WriteNow = (bytes: Uint8Array) => number;

/**
 * Writes log lines to a pipe, socket or terminal. A line is written immediately if possible and otherwise
 * buffered in memory, so that a stalled reader does not block the server. If the buffer fills up, further
 * lines are dropped, and their count is logged once the reader resumes. DIFFERS: ZooKeeper blocks on the
 * reader.
 */
export class LogPipe implements LogDestination {
  /** Called at the point in the output where lines were dropped. It may log their count. */
  leftOut: (count: number) => void = () => undefined;
  readonly #writeNow: WriteNow;
  readonly #waitingUnitsMax: number;
  #waiting: string[] = [];
  #waitingUnits = 0;
  /** The unwritten remainder of the first line. Null if writing of that line has not started. */
  #rest: Uint8Array | null = null;
  #leftOutCount = 0;
  /** True while a timer is scheduled to write the buffered lines. */
  #isPausing = false;
  #pauseMs = pauseMsMin;

  /** @param unitsMax Maximum number of buffered characters. */
  constructor(writeNow: WriteNow, unitsMax: number = waitingUnitsMax) {
    this.#writeNow = writeNow;
    this.#waitingUnitsMax = unitsMax;
  }

  write(line: string): void {
    if (this.#leftOutCount > 0 || this.#waitingUnits + line.length > this.#waitingUnitsMax) {
      this.#leftOutCount++;
      return;
    }
    this.#waiting.push(line);
    this.#waitingUnits += line.length;
    if (!this.#isPausing) this.#goOn();
  }

  /** Flushes buffered lines at process exit. Gives up if the reader consumes nothing for one second. */
  finish(): void {
    const endMs = steadyMs() + slowMsMax;
    let silentMs = steadyMs() + silentMsMax;
    this.#isPausing = true;
    while (this.#waiting.length > 0 && steadyMs() < Math.min(endMs, silentMs)) {
      if (this.#writeSome() > 0) silentMs = steadyMs() + silentMsMax;
      else Atomics.wait(pause, 0, 0, 1);
    }
    this.#waiting = [];
    this.#waitingUnits = 0;
    this.#rest = null;
    // Other components may still log during exit. Each such line gets one write attempt.
    this.#isPausing = false;
  }

  #goOn(): void {
    const byteCount = this.#writeSome();
    this.#isPausing = this.#waiting.length > 0;
    if (!this.#isPausing) {
      this.#pauseMs = pauseMsMin;
      return;
    }
    this.#pauseMs = byteCount > 0 ? pauseMsMin : Math.min(2 * this.#pauseMs, pauseMsMax);
    setTimeout(() => this.#goOn(), this.#pauseMs).unref();
  }

  /** Writes until the destination would block. Returns the number of bytes written. */
  #writeSome(): number {
    let lineCount = 0;
    let byteCount = 0;
    while (lineCount < this.#waiting.length && lineCount < linesAtOnceMax) {
      const bytes = this.#rest ?? Buffer.from(this.#waiting[lineCount]);
      const written = this.#tryToWrite(bytes);
      byteCount += written;
      this.#rest = written < bytes.length ? bytes.subarray(written) : null;
      if (this.#rest !== null) break;
      this.#waitingUnits -= this.#waiting[lineCount++].length;
    }
    this.#waiting.splice(0, lineCount);
    if (this.#leftOutCount > 0 && this.#waitingUnits <= this.#waitingUnitsMax / 2) this.#tellLeftOut();
    return byteCount;
  }

  /** Any error other than EAGAIN means that the reader has disconnected, so the line is discarded. */
  #tryToWrite(bytes: Uint8Array): number {
    try {
      return this.#writeNow(bytes);
    } catch (error) {
      return errorCode(error) === "EAGAIN" ? 0 : bytes.length;
    }
  }

  #tellLeftOut(): void {
    const count = this.#leftOutCount;
    this.#leftOutCount = 0;
    // Only buffer the new line, because a write pass is still in progress.
    const wasPausing = this.#isPausing;
    this.#isPausing = true;
    this.leftOut(count);
    this.#isPausing = wasPausing;
  }
}

const pause = new Int32Array(new SharedArrayBuffer(4));

/** A destination for log lines. Each call to `write` passes one complete line, including its newline. */
export interface LogDestination {
  write(line: string): void;
}
