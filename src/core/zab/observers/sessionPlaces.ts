const keptMin = 1024;

/**
 * Records where the client of each session has connected last: at one of the master's observers, or at the
 * master itself. The leader takes them all for one server, so each could send requests for the session. A
 * delayed write from the old observer could then undo a later write that came through another one. (Between a
 * leader and its own learners, the owner of the session prevents this.)
 */
export class SessionPlaces<Observer extends object> {
  /** Null stands for the master itself. A session is missing if it has not been created or resumed here. */
  readonly #placeById = new Map<bigint, Observer | null>();
  readonly #isLive: (sessionId: bigint) => boolean;
  #keptMax = keptMin;

  /** @param isLive Whether the session is global and has not ended. */
  constructor(isLive: (sessionId: bigint) => boolean) {
    this.#isLive = isLive;
  }

  get size(): number {
    return this.#placeById.size;
  }

  /** Records the observer that forwards a createSession, unless the session has already moved on. */
  createAt(sessionId: bigint, observer: Observer): void {
    if (!this.#placeById.has(sessionId)) this.#set(sessionId, observer);
  }

  /** Records a reconnect. Returns false if the session is not known to be global: a local one cannot move. */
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

  /** Deletes useless entries. Up to twice the number that is left may gather until the next time. */
  #forget(): void {
    for (const sessionId of this.#placeById.keys())
      if (!this.#isLive(sessionId)) this.#placeById.delete(sessionId);
    this.#keptMax = Math.max(keptMin, this.#placeById.size * 2);
  }
}
