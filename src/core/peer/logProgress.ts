import { assert } from "../assert.ts";

/** Tracks the last transaction appended to a peer's log and the last transaction synced to disk. */
export class LogProgress {
  readonly #whenIdle: (run: () => void) => void;
  #lastAppended = -1n;
  #lastSynced = -1n;
  #waiting: { readonly zxid: bigint; readonly run: () => void }[] = [];

  /** @param whenIdle Runs a callback once all pending disk operations have completed. */
  constructor(whenIdle: (run: () => void) => void) {
    this.#whenIdle = whenIdle;
  }

  appended(zxid: bigint): void {
    this.#lastAppended = zxid;
  }

  /** Records that all transactions up to `zxid` are on disk. */
  logged(zxid: bigint): void {
    assert(zxid <= this.#lastAppended, "the disk has confirmed a transaction that was never appended");
    this.#lastSynced = zxid;
    const due = this.#waiting.filter((waiting) => waiting.zxid <= zxid);
    if (due.length === 0) return;
    this.#waiting = this.#waiting.filter((waiting) => waiting.zxid > zxid);
    for (const { run } of due) run();
  }

  /** Resets the log position to `zxid` after the log is truncated or replaced by a snapshot. */
  moved(zxid: bigint): void {
    this.#lastAppended = zxid;
    this.#lastSynced = zxid;
  }

  /** Whether everything appended so far is on disk. */
  get isAllLogged(): boolean {
    return this.#lastAppended <= this.#lastSynced;
  }

  /** Runs the callback when everything appended so far is on disk. */
  whenAllLogged(run: () => void): void {
    if (this.isAllLogged) this.#whenIdle(run);
    else this.#waiting.push({ zxid: this.#lastAppended, run });
  }
}
