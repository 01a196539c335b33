import { PeerState } from "../../../protocol/records/election.ts";
import { isQuorum, type ElectionConfigs } from "./electionConfig.ts";
import { isSameVote, type Vote } from "./vote.ts";

/**
 * The last vote of each server. One box holds the votes of a round. A second box holds those of settled
 * servers, whatever their round.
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

  /** Tells whether a quorum has cast the same vote as `vote`. */
  hasQuorumFor(vote: Vote, configs: ElectionConfigs): boolean {
    const sids = new Set<bigint>();
    for (const [sid, cast] of this.#voteBySid) if (isSameVote(vote, cast)) sids.add(sid);
    return isQuorum(sids, configs);
  }

  /**
   * Tells whether the server itself has said that it leads. What its followers say may be older than its end.
   */
  saysItLeads(sid: bigint): boolean {
    return this.#voteBySid.get(sid)?.state === PeerState.LEADING;
  }
}
