const keptMin = 1024;

/**
 * Tracks where each session's client last connected: to one of the master's observers or to the master
 * itself. The leader sees all of these as a single server, so any of them could send requests for the
 * session. A delayed write from the old observer could then overwrite a later write sent through another
 * observer. (Between a leader and its direct learners, the session ownership check prevents this.)
 */
export class SessionPlaces<Observer extends object> {
  /** Null represents the master itself. Sessions that were not created or resumed here have no entry. */
  readonly #placeById = new Map<bigint, Observer | null>();
  readonly #isLive: (sessionId: bigint) => boolean;
  #keptMax = keptMin;

  /** @param isLive Returns whether the session is global and still open. */
  constructor(isLive: (sessionId: bigint) => boolean) {
    this.#isLive = isLive;
  }

  get size(): number {
    return this.#placeById.size;
  }

  /** Records the observer that forwarded a createSession, unless the session has already moved. */
  createAt(sessionId: bigint, observer: Observer): void {
    if (!this.#placeById.has(sessionId)) this.#set(sessionId, observer);
  }

  /**
   * Records a reconnect. Returns false if the session is not known to be global, because local sessions
   * cannot move.
   */
  moveTo(sessionId: bigint, observer: Observer | null): boolean {
    if (!this.#placeById.has(sessionId) && !this.#isLive(sessionId)) return false;
    this.#set(sessionId, observer);
    return true;
  }

  maySpeak(sessionId: bigint, observer: Observer): boolean {
    const place = this.#placeById.get(sessionId);
    return place === undefined || place === observer;
  }

  #set(sessionId: bigint, observer: Observer | null): void {
    if (this.#placeById.size >= this.#keptMax) this.#forget();
    this.#placeById.set(sessionId, observer);
  }

  /**
   * Prunes the entries of inactive sessions. The map can grow to twice its remaining size before the next
   * prune.
   */
  #forget(): void {
    for (const sessionId of this.#placeById.keys())
      if (!this.#isLive(sessionId)) this.#placeById.delete(sessionId);
    this.#keptMax = Math.max(keptMin, this.#placeById.size * 2);
  }
}
