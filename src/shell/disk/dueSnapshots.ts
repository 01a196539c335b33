import { errorCode, errorText, isError, isVolumeFull } from "../../core/thrown.ts";
import { SnapshotGivenUp } from "../../core/storage/snapshotError.ts";
import type { Log } from "../log/log.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";

/** How often the volume is looked at while it has no room for a snapshot. */
const lookIntervalMs = 10_000;
/** Room that a snapshot must leave to the log, in bytes. */
const spareBytes = 16 * 1024 * 1024;

/** What a snapshot needs from the server. */
export interface SnapshotHost {
  /** Writes a snapshot of the present state. */
  write(): Promise<void>;
  /** About the size of that snapshot, in bytes. */
  size(): number;
  /** Free bytes of its volume; Infinity if the system does not tell. */
  free(): Promise<number>;
  /** Deletes old files if that is configured. Never rejects. */
  makeRoom(): Promise<void>;
  /** Called if a snapshot fails for a reason that does not end by itself. */
  failed(error: unknown): void;
  /** Tells what fills the volume, for the log. */
  advice(): string;
}

/**
 * Writes the snapshots that the log asks for. While there is no room for one, the server goes on, because the
 * log has every transaction. The snapshot is written as soon as there is room.
 *
 * DIFFERS: Apache ends with exit code 10, and again after each start.
 */
export class DueSnapshots {
  readonly #host: SnapshotHost;
  readonly #log: Log;
  readonly #setTimer: (run: () => void, delayMs: number) => NodeJS.Timeout;
  #timer: NodeJS.Timeout | null = null;
  #isStopped = false;
  #hasToldWhy = false;

  /** @param setTimer Replaces `setTimeout` in tests. */
  constructor(
    host: SnapshotHost,
    log: Log,
    setTimer: (run: () => void, delayMs: number) => NodeJS.Timeout = setTimeout,
  ) {
    this.#host = host;
    this.#log = log;
    this.#setTimer = setTimer;
  }

  /** Writes a snapshot now, or as soon as there is room. Resolves when it is written or postponed. */
  async due(): Promise<void> {
    if (!(await this.#hasRoom())) await this.#host.makeRoom();
    if (!(await this.#hasRoom())) return this.#postpone(this.#host.advice());
    if (this.#isStopped) return;
    try {
      await this.#host.write();
    } catch (error) {
      if (!isPassing(error)) return this.#host.failed(error);
      return this.#postpone(`: ${errorText(error)}${isVolumeFull(error) ? this.#host.advice() : ""}`);
    }
    if (this.#hasToldWhy) this.#log.info("there is room again: the snapshot is written");
    this.#hasToldWhy = false;
    this.#forget();
  }

  stop(): void {
    this.#isStopped = true;
    this.#forget();
  }

  async #hasRoom(): Promise<boolean> {
    return (await this.#host.free()) > this.#host.size() + spareBytes;
  }

  #postpone(why: string): void {
    if (this.#isStopped) return;
    if (!this.#hasToldWhy)
      this.#log.error(
        `no snapshot can be written now${why}. The server goes on, and writes it as soon as there is room`,
      );
    this.#hasToldWhy = true;
    this.#forget();
    this.#timer = this.#setTimer(() => void this.due(), lookIntervalMs);
    this.#timer.unref();
  }

  #forget(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }
}

/** Whether an error, or its cause, ends when files are closed or deleted, or when clients delete less. */
function isPassing(error: unknown): boolean {
  if (error instanceof SnapshotGivenUp) return true;
  if (isVolumeFull(error) || ["EMFILE", "ENFILE"].includes(errorCode(error))) return true;
  return isError(error) && isPassing(error.cause);
}
