/**
 * When a leader has last heard of each session, from its client or from a learner. It is kept beside the leader, from the
 * bytes that reach it, to check that no session expires early.
 */
export class KnownSessions {
  /** A new leader gives every session its whole timeout. */
  readonly #beganMs: number;
  readonly #heardMs = new Map<bigint, number>();

  constructor(beganMs: number) {
    this.#beganMs = beganMs;
  }

  onHeard(sessionId: bigint, nowMs: number): void {
    this.#heardMs.set(sessionId, nowMs);
  }

  /** For how long the leader has heard nothing of the session, on its own clock. */
  silentMs(sessionId: bigint, nowMs: number): number {
    return nowMs - (this.#heardMs.get(sessionId) ?? this.#beganMs);
  }
}
