/**
 * The pending message for each server's election connection. There is at most one, because a newer message
 * supersedes older ones. Unless a newer message is pending, a new connection starts by resending the last
 * message, which may have been lost with the old connection. Duplicates are therefore normal
 * (QuorumCnxManager).
 */
export class UnsentVotes<M> {
  readonly #waiting = new Map<bigint, M>();
  readonly #last = new Map<bigint, M>();

  /** The servers that have a pending message. */
  get waitingFor(): readonly bigint[] {
    return [...this.#waiting.keys()];
  }

  put(sid: bigint, message: M): void {
    this.#waiting.set(sid, message);
  }

  /** Returns the next message to write, or null. The message is then considered sent. */
  take(sid: bigint): M | null {
    const message = this.#waiting.get(sid);
    if (message === undefined) return null;
    this.#waiting.delete(sid);
    this.#last.set(sid, message);
    return message;
  }

  /** Handles a new connection to the server. */
  connected(sid: bigint): void {
    const last = this.#last.get(sid);
    if (last !== undefined && !this.#waiting.has(sid)) this.#waiting.set(sid, last);
  }

  /** Discards all state for the server. */
  forget(sid: bigint): void {
    this.#waiting.delete(sid);
    this.#last.delete(sid);
  }
}
