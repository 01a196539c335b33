/**
 * Tracks how long this peer has not been serving clients, and which servers have sent it votes during that
 * time.
 */
export class LeaderSearch {
  #sinceMs: number | null = null;
  readonly #heard = new Map<bigint, number>();
  /** Servers whose latest vote reported that their data is corrupt or missing. */
  readonly withoutData = new Set<bigint>();

  /** Records that the peer is not serving clients. Further calls have no effect until `served` is called. */
  begin(nowMs: number): void {
    this.#sinceMs ??= nowMs;
  }

  served(): void {
    this.#sinceMs = null;
  }

  /** Records a vote received from another server. */
  heard(sid: bigint, nowMs: number, hasData = true): void {
    this.#heard.set(sid, nowMs);
    if (hasData) this.withoutData.delete(sid);
    else this.withoutData.add(sid);
  }

  forMs(nowMs: number): number {
    return this.#sinceMs === null ? 0 : nowMs - this.#sinceMs;
  }

  /**
   * Returns the servers in `sids` that have not sent a vote since the leader search began. Votes received up
   * to `graceMs` earlier also count, because other servers may have detected the loss of the leader first.
   */
  silent(sids: Iterable<bigint>, graceMs: number): readonly bigint[] {
    const fromMs = (this.#sinceMs ?? 0) - graceMs;
    return Array.from(sids).filter((sid) => (this.#heard.get(sid) ?? -Infinity) < fromMs);
  }
}
