import type { Notification } from "../../../protocol/records/election.ts";

/** Minimum time to withhold votes. This is long enough for the other servers to complete an election. */
const withholdMsMin = 1000;

/**
 * Sends a peer's votes. A leader that lost its followers may be able to send but not receive. Because it has
 * the most recent log, it would win the election, and the other servers would wait for a leader that never
 * responds. It therefore withholds its votes until it receives a vote, for at most one tick or one second,
 * whichever is longer.
 * DIFFERS: Apache ZooKeeper votes immediately.
 */
export class OutgoingVotes {
  readonly #withholdMs: number;
  readonly #notify: (sid: bigint, notification: Notification) => void;
  /** The latest withheld vote for each destination server. */
  readonly #withheld = new Map<bigint, Notification>();
  #receivedMs = -Infinity;
  #releaseMs = Infinity;

  constructor(tickTimeMs: number, notify: (sid: bigint, notification: Notification) => void) {
    this.#withholdMs = Math.max(tickTimeMs, withholdMsMin);
    this.#notify = notify;
  }

  /** Time at which `tick` must next be called. */
  get nextDueMs(): number {
    return this.#releaseMs;
  }

  /** Starts withholding votes, unless a recent notification shows that this server can receive messages. */
  withhold(nowMs: number): void {
    if (nowMs - this.#receivedMs > this.#withholdMs) this.#releaseMs = nowMs + this.#withholdMs;
  }

  send(sid: bigint, notification: Notification): void {
    if (this.#releaseMs === Infinity) this.#notify(sid, notification);
    else this.#withheld.set(sid, notification);
  }

  onReceived(nowMs: number): void {
    this.#receivedMs = nowMs;
    this.#release();
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#releaseMs) this.#release();
  }

  #release(): void {
    this.#releaseMs = Infinity;
    for (const [sid, notification] of this.#withheld) this.#notify(sid, notification);
    this.#withheld.clear();
  }
}
