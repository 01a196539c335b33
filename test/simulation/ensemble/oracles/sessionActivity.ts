/**
 * Tracks when a leader last saw activity on each session, either directly or through a learner. Used to check
 * that no session expires early. To keep that check independent, the times come from the leader's incoming
 * traffic rather than from its session tracker.
 */
export class SessionActivity {
  /** When the leader took over. A new leader grants every session its full timeout. */
  readonly #leaderSinceMs: number;
  readonly #lastActivityMs = new Map<bigint, number>();
  readonly #reportedTimeoutsMs = new Map<bigint, number>();

  constructor(leaderSinceMs: number) {
    this.#leaderSinceMs = leaderSinceMs;
  }

  /** @param timeoutMs The timeout of the client's connection, if a learner has reported the activity. */
  touch(sessionId: bigint, nowMs: number, timeoutMs = Infinity): void {
    this.#lastActivityMs.set(sessionId, nowMs);
    this.#reportedTimeoutsMs.set(sessionId, timeoutMs);
  }

  /** Returns the timeout that was reported with the last activity, or Infinity. */
  getReportedTimeoutMs(sessionId: bigint): number {
    return this.#reportedTimeoutsMs.get(sessionId) ?? Infinity;
  }

  /** Returns how long the session has been idle, measured on the leader's clock. */
  getIdleMs(sessionId: bigint, nowMs: number): number {
    return nowMs - (this.#lastActivityMs.get(sessionId) ?? this.#leaderSinceMs);
  }
}
