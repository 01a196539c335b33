import type { Notification } from "../../../../protocol/records/election.ts";

/** Minimum time to withhold votes. This is long enough for the other servers to complete an election. */
const minWithholdDurationMs = 1000;

/**
 * Sends a peer's votes. A leader that lost its followers may be able to send but not receive. With the most
 * recent log, it would win the next election, and the other servers would wait for a leader that never
 * responds. A former leader therefore withholds its votes until it receives a notification or a timeout
 * expires (one tick, but at least one second). DIFFERS: Apache ZooKeeper votes immediately.
 */
export class VoteSender {
  readonly #withholdDurationMs: number;
  readonly #notify: (sid: bigint, notification: Notification) => void;
  /** The latest withheld vote for each destination server. */
  readonly #withheldVotes = new Map<bigint, Notification>();
  #lastReceivedMs = -Infinity;
  #releaseAtMs = Infinity;

  constructor(tickTimeMs: number, notify: (sid: bigint, notification: Notification) => void) {
    this.#withholdDurationMs = Math.max(tickTimeMs, minWithholdDurationMs);
    this.#notify = notify;
  }

  /** Time at which `tick` must next be called. */
  get nextDueMs(): number {
    return this.#releaseAtMs;
  }

  /** Starts withholding votes, unless a recent notification shows that this server can receive messages. */
  withholdVotes(nowMs: number): void {
    if (nowMs - this.#lastReceivedMs > this.#withholdDurationMs)
      this.#releaseAtMs = nowMs + this.#withholdDurationMs;
  }

  send(sid: bigint, notification: Notification): void {
    if (this.#releaseAtMs === Infinity) this.#notify(sid, notification);
    else this.#withheldVotes.set(sid, notification);
  }

  onNotificationReceived(nowMs: number): void {
    this.#lastReceivedMs = nowMs;
    this.#release();
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#releaseAtMs) this.#release();
  }

  #release(): void {
    this.#releaseAtMs = Infinity;
    for (const [sid, notification] of this.#withheldVotes) this.#notify(sid, notification);
    this.#withheldVotes.clear();
  }
}
