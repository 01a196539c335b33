// Answers the question whether a vote is current. A vote can be outdated when it arrives, for two reasons:
// - A new connection repeats the sender's last notification, however old it is.
// - ZooKeeper replies in a separate thread, so a reply that names its former leader can follow its new vote.
import { PeerState } from "../../../../protocol/records/election.ts";
import type { Vote } from "./types.ts";
import type { Voter, VoterTable } from "./voters.ts";

/** The round in the vote for a leader that a reconfiguration has designated. */
export const designatedRound = -1n;

/** The epoch in that vote, until the leader is established. */
export const unknownEpoch = -1n;

export function recordFirstVote(voters: VoterTable, sid: bigint, vote: Vote): void {
  voters.update(sid).process.firstVote ??= vote;
}

/**
 * Returns whether the voter's vote in this round may be older than this process. Only a vote in another round
 * than its first one shows that the voter takes part.
 */
export function canBeRepeatedVote({ process: { firstVote } }: Voter, round: bigint): boolean {
  return firstVote?.state === PeerState.LOOKING && firstVote.electionEpoch === round;
}

/**
 * Returns whether a LOOKING server must have the voter confirm this reply. The voter has voted in this round,
 * and may have written the reply before that.
 */
export function canBeLateReply({ round }: Voter, { state }: Vote): boolean {
  return round.vote?.state === PeerState.LOOKING && state === PeerState.FOLLOWING;
}

/**
 * Returns whether a server that has chosen a leader may act on this vote, to give that leader up. The sender
 * must not run ZooKeeper.
 */
export function isCurrentFollowingVote({ connection }: Voter, { state }: Vote, currentVote: Vote): boolean {
  return state === PeerState.FOLLOWING && connection.hasSentPreVote && isElected(currentVote);
}

/**
 * Returns false for a leader that a reconfiguration has designated. No votes were involved, and the
 * reconfiguration replaces the election connections, so neither their loss nor their votes are news.
 */
export function isElected({ electionEpoch }: Vote): boolean {
  return electionEpoch !== designatedRound;
}
