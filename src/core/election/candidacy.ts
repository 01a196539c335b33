import { isQuorum, type ElectionConfigs } from "./electionConfig.ts";
import type { Standing } from "./electionEffects.ts";
import { isBetter, noVote, type Candidate } from "./vote.ts";

/** The proposal of a server that does not support any candidate yet. */
export const nobody: Candidate = { leader: noVote, zxid: noVote, peerEpoch: noVote };

/** Returns the candidate that a notification or vote proposes. */
export function candidateOf({ leader, zxid, peerEpoch }: Candidate): Candidate {
  return { leader, zxid, peerEpoch };
}

/** Returns true if this server is eligible to be elected. */
export function canLead({ sid, standsEarly = false }: Standing, { committed }: ElectionConfigs): boolean {
  return standsEarly || committed.votingMembers.has(sid);
}

/** Returns true if this server defers to other candidates because its tree is suspect (see `isInDoubt`). */
export function leavesItToOthers(standing: Standing, { committed, lastSeen }: ElectionConfigs): boolean {
  const { sid, isParticipant, isInDoubt = false } = standing;
  if (!isInDoubt || !isParticipant || !committed.votingMembers.has(sid)) return false;
  // With weights, this server alone may form a quorum even though another voter could lead.
  const hasOtherCandidate = [...committed.votingMembers].some(
    (voter) => voter !== sid && committed.weightOf(voter) > 0,
  );
  return hasOtherCandidate || !isQuorum(new Set([sid]), { committed, lastSeen });
}

/** Returns a server's initial proposal, before it has received any votes. An observer's proposal is empty. */
export function ownProposal(standing: Standing, configs: ElectionConfigs): Candidate {
  const { sid, isParticipant, lastLoggedZxid, currentEpoch, standsEarly = false } = standing;
  const isKnown = isParticipant || standsEarly;
  return {
    leader: canLead(standing, configs) ? sid : noVote,
    zxid: isKnown ? lastLoggedZxid : noVote,
    peerEpoch: isKnown ? currentEpoch : noVote,
  };
}

/**
 * Returns true if a proposal is better than the current one.
 * DIFFERS: a server that is not a voter in the committed configuration also supports candidates whose log is
 * behind its own. In ZooKeeper it does not, so if the proposed configuration needs its vote, the election
 * never completes. The elected leader determines whether the additional transactions may have been committed.
 */
export function isPreferred(
  next: Candidate,
  current: Candidate,
  { committed, lastSeen }: ElectionConfigs,
): boolean {
  if (next.leader === noVote) return false;
  const weightOf = (sid: bigint): number => committed.weightOf(sid) || (lastSeen?.weightOf(sid) ?? 0);
  return isBetter(next, current.leader === noVote ? nobody : current, weightOf);
}
