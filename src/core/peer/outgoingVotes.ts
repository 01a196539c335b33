import type { Notification } from "../../../protocol/records/election.ts";

/** Minimum time for which votes are withheld: enough for the other servers to complete an election. */
const withholdMsMin = 1000;

/**
 * Sends a member's votes. A leader that has lost its followers may be able to send but not to receive. It has
 * the newest log, so its vote would win the election, and the other servers would wait for it in vain. It
 * therefore withholds its votes until it receives one, for at most a tick or a second, whichever is longer.
 * DIFFERS: Apache ZooKeeper votes immediately.
 */
export class OutgoingVotes {
  readonly #withholdMs: number;
  readonly #notify: (sid: bigint, notification: Notification) => void;
  /** The newest withheld vote for each server. */
  readonly #withheld = new Map<bigint, Notification>();
  #receivedMs = -Infinity;
  #releaseMs = Infinity;

  constructor(tickTimeMs: number, notify: (sid: bigint, notification: Notification) => void) {
    this.#withholdMs = Math.max(tickTimeMs, withholdMsMin);
    this.#notify = notify;
  }

  /** When `tick` is due. */
  get nextDueMs(): number {
    return this.#releaseMs;
  }

  /** Begins to withhold votes, unless a recent notification shows that this server can receive. */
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
