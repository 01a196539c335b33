import { PeerState } from "../../../../protocol/records/election.ts";
import type { ElectionConfigs, ElectionState } from "./types.ts";
import { isBetterCandidate, type Vote } from "./voteComparison.ts";
import { VoteTracker } from "./voteTracker.ts";

/**
 * Returns true if `votes` shows an established leader that this server may join.
 * DIFFERS: ZooKeeper also requires a quorum of the last seen configuration. However, that configuration may
 * never have been committed and may need this server's own vote, in which case the server could never rejoin.
 * Joining is safe: if that configuration had been committed, a leader with a quorum of the committed
 * configuration would know about it.
 *
 * @param isCurrentRound Whether this server is allowed to lead and the vote is from its current round. A
 * server
 *   receives no LEADING notification from itself, so only the round shows whether the votes for it are
 *   current.
 */
export function canJoinLeader(
  votes: VoteTracker,
  vote: Vote,
  electionState: ElectionState,
  configs: ElectionConfigs,
  isCurrentRound: boolean,
): boolean {
  const { committed, oracle = null } = configs;
  const { sid, isEarlyCandidate = false, currentEpoch, lastLoggedZxid: zxid } = electionState;
  // Do not join a leader whose log is behind this server's log. That leader has already rejected this server,
  // so joining again would stall the election.
  if (
    isEarlyCandidate &&
    isBetterCandidate({ leader: 0n, peerEpoch: currentEpoch, zxid }, { ...vote, leader: 0n }, () => 1)
  )
    return false;
  if (
    !canTrustLeaderVote(vote, sid, configs) &&
    !votes.hasQuorumFor(vote, { committed, lastSeen: null, oracle })
  )
    return false;
  // A server without data must not lead, even if its followers from before a restart are still voting for it.
  return vote.leader === sid ? isCurrentRound && zxid !== -1n : votes.isLeading(vote.leader);
}

/**
 * Returns true if the leader's own notification is enough to join it. This is the case with an oracle,
 * because the leader may be running without any follower to confirm its leadership.
 */
function canTrustLeaderVote({ leader, state }: Vote, localSid: bigint, configs: ElectionConfigs): boolean {
  const { committed, oracle = null } = configs;
  if (oracle === null || !oracle.isApplicable(committed.votingMembers)) return false;
  return state === PeerState.LEADING && leader !== localSid;
}
