// Decides whether a LOOKING server joins a leader that other servers have already elected.
import { PeerState } from "../../../../protocol/records/election.ts";
import { isQuorum, type ElectionConfig, type Vote } from "./types.ts";
import type { ElectionView, VoteSelector } from "./voters.ts";
import { isBehind } from "./votes.ts";

/**
 * Returns true if the votes that `getVote` selects show an established leader that this server may join.
 * DIFFERS: ZooKeeper also requires a quorum of the last seen configuration. However, that configuration may
 * never have been committed and may need this server's own vote, in which case the server could never rejoin.
 * Joining is safe: if that configuration had been committed, a leader with a quorum of the committed
 * configuration would know about it.
 *
 * @param committed The configuration in which the leader needs a quorum.
 * @param isCurrentRound Whether this server is allowed to lead and the vote is from its current round. A
 *   server receives no LEADING notification from itself, so only the round shows whether the votes for it are
 *   current.
 */
export function canJoinLeader(
  { local, configs: { oracle = null }, voters }: ElectionView,
  vote: Vote,
  getVote: VoteSelector,
  committed: ElectionConfig,
  isCurrentRound: boolean,
): boolean {
  // Do not join a leader whose log is behind this server's log. That leader has already rejected this server,
  // so joining again would stall the election.
  if (local.isEarlyCandidate === true && isBehind(vote, local)) return false;
  // With an oracle, the leader may be running without any follower to confirm its leadership.
  const isLeaderVoteEnough =
    oracle?.isApplicable(committed.votingMembers) === true &&
    vote.state === PeerState.LEADING &&
    vote.leader !== local.sid;
  const supporterSids = voters.getSupporters(vote, getVote);
  if (!isLeaderVoteEnough && !isQuorum(supporterSids, { committed, lastSeen: null, oracle })) return false;
  if (vote.leader === local.sid) return isCurrentRound;
  // The votes of its followers are not enough, because the leader may have failed since they voted.
  return getVote(voters.get(vote.leader))?.state === PeerState.LEADING;
}
