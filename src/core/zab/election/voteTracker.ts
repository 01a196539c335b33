import { PeerState } from "../../../../protocol/records/election.ts";
import { isQuorum, type ElectionConfigs } from "./types.ts";
import { isSameVote, type Vote } from "./voteComparison.ts";

/**
 * Records the latest vote from each server. An election uses one tracker for the current round and another
 * for the votes of FOLLOWING and LEADING servers from any round.
 */
export class VoteTracker {
  readonly #voteBySid = new Map<bigint, Vote>();

  put(sid: bigint, vote: Vote): void {
    this.#voteBySid.set(sid, vote);
  }

  get(sid: bigint): Vote | undefined {
    return this.#voteBySid.get(sid);
  }

  /** Returns the proposals of the servers that are LOOKING. */
  getProposals(): Vote[] {
    return [...this.#voteBySid.values()].filter(({ state }) => state === PeerState.LOOKING);
  }

  clear(): void {
    this.#voteBySid.clear();
  }

  /** Returns true if a quorum has cast the same vote as `vote`. */
  hasQuorumFor(vote: Vote, configs: ElectionConfigs): boolean {
    const sids = new Set<bigint>();
    for (const [sid, receivedVote] of this.#voteBySid) if (isSameVote(vote, receivedVote)) sids.add(sid);
    return isQuorum(sids, configs);
  }

  /**
   * Returns true if server `sid` itself has reported that it is LEADING. Its followers' votes are not enough,
   * because the leader may have failed since they voted.
   */
  isLeading(sid: bigint): boolean {
    return this.#voteBySid.get(sid)?.state === PeerState.LEADING;
  }
}
