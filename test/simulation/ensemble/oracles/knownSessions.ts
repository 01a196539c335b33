/**
 * Tracks when a leader last saw activity on each session, either from the client or through a learner. The
 * times are derived from the leader's incoming traffic, independently of its own bookkeeping, to check that
 * no session expires early.
 */
export class KnownSessions {
  /** When the leader took over. A new leader grants every session its full timeout. */
  readonly #beganMs: number;
  readonly #heardMs = new Map<bigint, number>();

  constructor(beganMs: number) {
    this.#beganMs = beganMs;
  }

  onHeard(sessionId: bigint, nowMs: number): void {
    this.#heardMs.set(sessionId, nowMs);
  }

  /** Returns how long the session has been idle, measured on the leader's clock. */
  silentMs(sessionId: bigint, nowMs: number): number {
    return nowMs - (this.#heardMs.get(sessionId) ?? this.#beganMs);
  }
}
