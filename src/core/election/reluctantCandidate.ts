import { isQuorum, type ElectionConfigs } from "./electionConfig.ts";
import type { Standing } from "./electionEffects.ts";
import { noVote, type Candidate } from "./vote.ts";

/**
 * The behaviour of a voter whose tree is in doubt. Its log is good, so its vote counts. But if it led, the
 * others would take over its tree. So it supports any server that has everything that it has logged itself.
 * It stands for leader only if every other voter has reported a digest mismatch or no data, as after a wrong
 * digest from Apache, and no acceptable candidate appears for a while. It waits for a voter that is down or
 * has a good tree, unless the operator overrides that.
 */
export class ReluctantCandidate {
  readonly #standing: Standing;
  readonly #patienceMs: number;
  /** The servers that look for a leader, including this one. */
  readonly #looking: Set<bigint>;
  /** The servers that have reported that they have no good tree, including this one. */
  readonly #withoutGoodTree: Set<bigint>;
  #standsMs = Number.POSITIVE_INFINITY;

  constructor(standing: Standing, patienceMs: number) {
    this.#standing = standing;
    this.#patienceMs = patienceMs;
    this.#looking = new Set([standing.sid]);
    this.#withoutGoodTree = new Set([standing.sid]);
  }

  /** Time at which this server stands for leader after all; Infinity if it has no reason to. */
  get standsMs(): number {
    return this.#standsMs;
  }

  /** Notes that another voter looks for a leader, too. */
  heard(sid: bigint, { zxid, peerEpoch }: Candidate): void {
    // A server without a database does not count toward a quorum.
    if (zxid !== -1n) this.#looking.add(sid);
    // A later vote does not undo this, because it may be a vote for another server.
    if (zxid === noVote || zxid === -1n || (zxid === 0n && peerEpoch === 0n)) this.#withoutGoodTree.add(sid);
  }

  /**
   * Tells whether the candidate may lead this server. One with less than its log would lose committed
   * transactions that only this server has.
   */
  accepts({ leader, peerEpoch, zxid }: Candidate): boolean {
    const { sid, currentEpoch, lastLoggedZxid } = this.#standing;
    if (leader === sid) return false;
    return peerEpoch > currentEpoch || (peerEpoch === currentEpoch && zxid >= lastLoggedZxid);
  }

  /**
   * Starts or stops the wait, at the end of each input. There is nothing to wait for if there is a candidate,
   * or if too few servers look for one.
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
