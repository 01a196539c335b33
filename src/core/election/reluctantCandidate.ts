import { isQuorum, type ElectionConfigs } from "./electionConfig.ts";
import type { Standing } from "./electionEffects.ts";
import { noVote, type Candidate } from "./vote.ts";

/**
 * The behavior of a voter whose tree is suspect, for example after a digest mismatch. Its log is intact, so
 * its vote counts, but if it became the leader, the other servers would copy its tree. It therefore supports
 * any server whose log is at least as recent as its own. It becomes a candidate only if every other voter has
 * reported a digest mismatch or no data (as happens after an incorrect digest from ZooKeeper) and no
 * acceptable candidate appears within a timeout. It waits for any voter that is down or has a healthy tree,
 * unless the operator overrides this.
 */
export class ReluctantCandidate {
  readonly #standing: Standing;
  readonly #patienceMs: number;
  /** The servers that are LOOKING, including this one. */
  readonly #looking: Set<bigint>;
  /** The servers that have reported that they have no healthy tree, including this one. */
  readonly #withoutGoodTree: Set<bigint>;
  #standsMs = Number.POSITIVE_INFINITY;

  constructor(standing: Standing, patienceMs: number) {
    this.#standing = standing;
    this.#patienceMs = patienceMs;
    this.#looking = new Set([standing.sid]);
    this.#withoutGoodTree = new Set([standing.sid]);
  }

  /** Time at which this server becomes a candidate, or Infinity if it has no reason to. */
  get standsMs(): number {
    return this.#standsMs;
  }

  /** Records that another voter is also LOOKING. */
  heard(sid: bigint, { zxid, peerEpoch }: Candidate): void {
    // A server without a database does not count toward a quorum.
    if (zxid !== -1n) this.#looking.add(sid);
    // A later vote does not undo this, because it may be a vote for another server.
    if (zxid === noVote || zxid === -1n || (zxid === 0n && peerEpoch === 0n)) this.#withoutGoodTree.add(sid);
  }

  /**
   * Returns true if this server may follow the candidate. A candidate whose log is behind would lose
   * committed transactions that only this server has.
   */
  accepts({ leader, peerEpoch, zxid }: Candidate): boolean {
    const { sid, currentEpoch, lastLoggedZxid } = this.#standing;
    if (leader === sid) return false;
    return peerEpoch > currentEpoch || (peerEpoch === currentEpoch && zxid >= lastLoggedZxid);
  }

  /**
   * Starts or cancels the timeout at the end of each input. The timeout does not start while there is a
   * candidate or too few servers are LOOKING.
   */
  wait(hasCandidate: boolean, configs: ElectionConfigs, nowMs: number): void {
    if (hasCandidate) this.#standsMs = Number.POSITIVE_INFINITY;
    else if (this.#standsMs === Number.POSITIVE_INFINITY && this.#canStand(configs))
      this.#standsMs = nowMs + this.#patienceMs;
  }

  #canStand(configs: ElectionConfigs): boolean {
    if (!isQuorum(this.#looking, configs)) return false;
    if (this.#standing.hasOverride === true) return true;
    return [...configs.committed.votingMembers].every((sid) => this.#withoutGoodTree.has(sid));
  }
}
