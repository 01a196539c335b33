import { noVote, PeerState } from "../../../../protocol/records/election.ts";
import type { ElectionConfigs, ElectionState, Vote } from "./types.ts";

/** The fields that are used to compare proposals. */
export type Candidate = Pick<Vote, "leader" | "zxid" | "peerEpoch">;

/** The placeholder proposal of a server that is not voting for any candidate yet. */
export const noCandidate: Candidate = { leader: noVote, zxid: noVote, peerEpoch: noVote };

/** Returns the candidate that a notification or vote proposes. */
export function toCandidate({ leader, zxid, peerEpoch }: Candidate): Candidate {
  return { leader, zxid, peerEpoch };
}

/** Returns true if this server is eligible to be elected. */
export function canLead(
  { sid, isEarlyCandidate = false }: ElectionState,
  { committed }: ElectionConfigs,
): boolean {
  return isEarlyCandidate || committed.votingMembers.has(sid);
}

/** Returns a server's initial proposal, before it has received any votes. An observer's proposal is empty. */
export function getInitialProposal(electionState: ElectionState, configs: ElectionConfigs): Candidate {
  const { sid, isParticipant, lastLoggedZxid, currentEpoch, isEarlyCandidate = false } = electionState;
  const hasLogPosition = isParticipant || isEarlyCandidate;
  return {
    leader: canLead(electionState, configs) ? sid : noVote,
    zxid: hasLogPosition ? lastLoggedZxid : noVote,
    peerEpoch: hasLogPosition ? currentEpoch : noVote,
  };
}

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
 * Returns true if `next` is a better proposal than `current`. DIFFERS: a server that is not a voter in the
 * committed configuration also supports candidates whose log is behind its own. A ZooKeeper server does not,
 * so if the proposed configuration needs that server's vote, the election never completes. The elected leader
 * later checks whether the transactions that it lacks could have been committed.
 */
export function isPreferred(
  next: Candidate,
  current: Candidate,
  { committed, lastSeen }: ElectionConfigs,
): boolean {
  if (next.leader === noVote) return false;
  const getWeight = (sid: bigint): number => committed.getWeight(sid) || (lastSeen?.getWeight(sid) ?? 0);
  return isBetterCandidate(next, current.leader === noVote ? noCandidate : current, getWeight);
}

/** Returns true if this server has logged transactions that the candidate may lack. */
export function isBehind(
  { peerEpoch, zxid }: Candidate,
  { currentEpoch, lastLoggedZxid }: ElectionState,
): boolean {
  return peerEpoch < currentEpoch || (peerEpoch === currentEpoch && zxid < lastLoggedZxid);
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
