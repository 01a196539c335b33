import { errorCode, errorText, isError, isVolumeFull } from "../../core/thrown.ts";
import { SnapshotGivenUp } from "../../core/storage/snapshotError.ts";
import type { Log } from "../log/log.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";

/** Interval between free space checks while the volume is too full for a snapshot. */
const lookIntervalMs = 10_000;
/** Free space that must remain for the log after a snapshot, in bytes. */
const spareBytes = 16 * 1024 * 1024;

/** The server operations needed to take a snapshot. */
export interface SnapshotHost {
  /** Writes a snapshot of the current state. */
  write(): Promise<void>;
  /** Returns the estimated snapshot size, in bytes. */
  size(): number;
  /** Returns the free bytes on the snapshot volume, or Infinity if unknown. */
  free(): Promise<number>;
  /** Deletes old files if autopurge is configured. Never rejects. */
  makeRoom(): Promise<void>;
  /** Called if a snapshot fails with a non-transient error. */
  failed(error: unknown): void;
  /** Describes what is filling the volume, for use in a log message. */
  advice(): string;
}

/**
 * Writes snapshots when the transaction log requests them. If there is not enough disk space, the server
 * keeps running, because the log contains every transaction. The snapshot is written as soon as space is
 * available.
 *
 * DIFFERS: ZooKeeper exits with code 10, and does so again after every restart.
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

  /**
   * Writes a snapshot now, or as soon as space is available. Resolves once the snapshot is written or
   * postponed.
   */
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

/**
 * Checks whether an error or its cause is transient: it clears when files are closed or deleted, or when
 * clients delete fewer znodes.
 */
function isPassing(error: unknown): boolean {
  if (error instanceof SnapshotGivenUp) return true;
  if (isVolumeFull(error) || ["EMFILE", "ENFILE"].includes(errorCode(error))) return true;
  return isError(error) && isPassing(error.cause);
}
