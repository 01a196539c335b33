/**
 * Buffers the votes that LOOKING voters send before this server has started its own election. When the leader
 * fails, one follower always notices slightly earlier than the other.
 * DIFFERS: in ZooKeeper, the slower follower drops these messages, and both wait 200 ms for them to be
 * resent.
 */
export class EarlyVotes<Vote> {
  readonly #lastBySid = new Map<bigint, { readonly vote: Vote; readonly atMs: number }>();

  put(sid: bigint, vote: Vote, nowMs: number): void {
    this.#lastBySid.set(sid, { vote, atMs: nowMs });
  }

  /** Removes all votes and returns those received since the given time. */
  takeSince(sinceMs: number): readonly (readonly [sid: bigint, vote: Vote])[] {
    const all = Array.from(this.#lastBySid);
    this.#lastBySid.clear();
    return all.filter(([, { atMs }]) => atMs >= sinceMs).map(([sid, { vote }]) => [sid, vote]);
  }
}
