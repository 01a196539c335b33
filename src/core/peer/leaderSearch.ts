/** Remembers since when a member has served no clients, and which servers it has heard meanwhile. */
export class LeaderSearch {
  #sinceMs: number | null = null;
  readonly #heard = new Map<bigint, number>();
  /** Servers whose last vote has said that their data is damaged or missing. */
  readonly withoutData = new Set<bigint>();

  /** The member serves no clients. Further calls change nothing until `served`. */
  begin(nowMs: number): void {
    this.#sinceMs ??= nowMs;
  }

  served(): void {
    this.#sinceMs = null;
  }

  /** A vote of another server has arrived. */
  heard(sid: bigint, nowMs: number, hasData = true): void {
    this.#heard.set(sid, nowMs);
    if (hasData) this.withoutData.delete(sid);
    else this.withoutData.add(sid);
  }

  forMs(nowMs: number): number {
    return this.#sinceMs === null ? 0 : nowMs - this.#sinceMs;
  }

  /**
   * Returns the servers among `sids` that were not heard since the search began. Votes count that came up to
   * `graceMs` earlier, because the others may have noticed the loss of the leader first.
   */
  silent(sids: Iterable<bigint>, graceMs: number): readonly bigint[] {
    const fromMs = (this.#sinceMs ?? 0) - graceMs;
    return Array.from(sids).filter((sid) => (this.#heard.get(sid) ?? -Infinity) < fromMs);
  }
}
