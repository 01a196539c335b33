import { isQuorum, type ElectionConfigs } from "./electionConfig.ts";
import type { Standing } from "./electionEffects.ts";
import { isBetter, noVote, type Candidate } from "./vote.ts";

/** The proposal of a server that supports nobody yet. */
export const nobody: Candidate = { leader: noVote, zxid: noVote, peerEpoch: noVote };

/** Returns what a notification or vote proposes. */
export function candidateOf({ leader, zxid, peerEpoch }: Candidate): Candidate {
  return { leader, zxid, peerEpoch };
}

/** Tells whether this server can be elected. */
export function canLead({ sid, standsEarly = false }: Standing, { committed }: ElectionConfigs): boolean {
  return standsEarly || committed.votingMembers.has(sid);
}

/** Tells whether this server lets others lead if they can, because its tree is in doubt. */
export function leavesItToOthers(standing: Standing, { committed, lastSeen }: ElectionConfigs): boolean {
  const { sid, isParticipant, isInDoubt = false } = standing;
  if (!isInDoubt || !isParticipant || !committed.votingMembers.has(sid)) return false;
  // With weights, this server may be a quorum by itself although another voter could lead.
  const hasOtherCandidate = [...committed.votingMembers].some(
    (voter) => voter !== sid && committed.weightOf(voter) > 0,
  );
  return hasOtherCandidate || !isQuorum(new Set([sid]), { committed, lastSeen });
}

/** Returns what a server proposes before it has heard others. An observer's proposal says nothing. */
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
 * Tells whether a proposal is better than the current one.
 * DIFFERS: a server without a vote in the committed configuration also supports candidates with less than
 * its own log. In Apache it does not. If the proposed configuration needs its vote, that election never
 * ends. The elected leader finds out whether the additional transactions may be committed.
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
