import { PeerState } from "../../../protocol/records/election.ts";
import { isQuorum, type ElectionConfigs } from "./electionConfig.ts";
import { isSameVote, type Vote } from "./vote.ts";

/**
 * The latest vote from each server. One instance holds the votes of the current round. A second instance
 * holds the votes of FOLLOWING and LEADING servers, regardless of their round.
 */
export class ReceivedVotes {
  readonly #voteBySid = new Map<bigint, Vote>();

  put(sid: bigint, vote: Vote): void {
    this.#voteBySid.set(sid, vote);
  }

  voteOf(sid: bigint): Vote | undefined {
    return this.#voteBySid.get(sid);
  }

  /** Returns the proposals of the servers that are LOOKING. */
  proposals(): Vote[] {
    return [...this.#voteBySid.values()].filter(({ state }) => state === PeerState.LOOKING);
  }

  clear(): void {
    this.#voteBySid.clear();
  }

  /** Returns true if a quorum has cast the same vote as `vote`. */
  hasQuorumFor(vote: Vote, configs: ElectionConfigs): boolean {
    const sids = new Set<bigint>();
    for (const [sid, cast] of this.#voteBySid) if (isSameVote(vote, cast)) sids.add(sid);
    return isQuorum(sids, configs);
  }

  /**
   * Returns true if the server itself has reported that it is LEADING. Its followers' votes may be stale if
   * it has since failed.
   */
  saysItLeads(sid: bigint): boolean {
    return this.#voteBySid.get(sid)?.state === PeerState.LEADING;
  }
}
