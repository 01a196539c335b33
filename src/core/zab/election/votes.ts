import { PeerState } from "../../../../protocol/records/election.ts";
import { isQuorum, type ElectionConfigs, type Vote } from "./types.ts";

/**
 * Sentinel (Long.MIN_VALUE) for the leader, zxid and epoch in the vote of a server that cannot be elected.
 */
export const noVote = -(2n ** 63n);

/** The fields that are used to compare proposals. */
export type Candidate = Pick<Vote, "leader" | "zxid" | "peerEpoch">;

/**
 * Returns true if `next` is the better proposal, comparing by epoch, then zxid, then server ID. A server with
 * weight 0 is never better (FastLeaderElection.totalOrderPredicate).
 */
export function isBetterCandidate(
  next: Candidate,
  current: Candidate,
  getWeight: (sid: bigint) => number,
): boolean {
  if (getWeight(next.leader) === 0) return false;
  if (next.peerEpoch !== current.peerEpoch) return next.peerEpoch > current.peerEpoch;
  if (next.zxid !== current.zxid) return next.zxid > current.zxid;
  return next.leader > current.leader;
}

/**
 * Returns true if two votes are equivalent (Vote.equals).
 * - If either server is LOOKING, all fields must be equal.
 * - Servers that have finished their election agree if they follow the same leader in the same epoch. The
 *   other fields are ignored because they date from before that epoch.
 * - If only one of the votes has a version, only the leaders can be compared.
 */
export function isSameVote(a: Vote, b: Vote): boolean {
  if (a.leader !== b.leader) return false;
  if (a.state === PeerState.LOOKING || b.state === PeerState.LOOKING)
    return a.zxid === b.zxid && a.electionEpoch === b.electionEpoch && a.peerEpoch === b.peerEpoch;
  if (a.version > 0 !== b.version > 0) return true;
  return a.peerEpoch === b.peerEpoch;
}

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

  delete(sid: bigint): void {
    this.#voteBySid.delete(sid);
  }

  clear(): void {
    this.#voteBySid.clear();
  }

  /** Returns true if a quorum has cast the same vote as `vote`. */
  hasQuorumFor(vote: Vote, configs: ElectionConfigs): boolean {
    return isQuorum(this.getSupporters(vote), configs);
  }

  /** Returns the servers that have cast the same vote as `vote`. */
  getSupporters(vote: Vote): ReadonlySet<bigint> {
    const sids = new Set<bigint>();
    for (const [sid, receivedVote] of this.#voteBySid) if (isSameVote(vote, receivedVote)) sids.add(sid);
    return sids;
  }

  /**
   * Returns true if server `sid` itself has reported that it is LEADING. Its followers' votes are not enough,
   * because the leader may have failed since they voted.
   */
  isLeading(sid: bigint): boolean {
    return this.#voteBySid.get(sid)?.state === PeerState.LEADING;
  }
}
