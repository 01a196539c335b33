import { PeerState } from "../../../protocol/records/election.ts";
import type { ReceivedVotes } from "./receivedVotes.ts";
import type { ElectionConfigs } from "./electionConfig.ts";
import type { Standing } from "./electionEffects.ts";
import { isBetter, type Vote } from "./vote.ts";

/**
 * Returns true if the votes in `box` show an established leader that this server may join.
 * DIFFERS: ZooKeeper also requires a quorum of the last seen configuration. However, that configuration may
 * never have been committed and may need this server's own vote, in which case the server could never rejoin.
 * Joining is safe: if that configuration had been committed, a leader with a quorum of the committed
 * configuration would know about it.
 *
 * @param isOwnRound Whether this server is allowed to lead and the vote is from its current round. A server
 *   receives no LEADING notification from itself, so only the round shows whether the votes for it are
 *   current.
 */
export function showLeader(
  box: ReceivedVotes,
  vote: Vote,
  standing: Standing,
  configs: ElectionConfigs,
  isOwnRound: boolean,
): boolean {
  const { committed, oracle = null } = configs;
  const { sid, standsEarly = false, currentEpoch, lastLoggedZxid: zxid } = standing;
  // A leader whose log is behind this server's has already rejected this server, and would wait for it
  // indefinitely.
  if (
    standsEarly &&
    isBetter({ leader: 0n, peerEpoch: currentEpoch, zxid }, { ...vote, leader: 0n }, () => 1)
  )
    return false;
  if (!isTrusted(vote, sid, configs) && !box.hasQuorumFor(vote, { committed, lastSeen: null, oracle }))
    return false;
  // A server without data must not lead, even if its followers from before a restart still vote for it.
  return vote.leader === sid ? isOwnRound && zxid !== -1n : box.saysItLeads(vote.leader);
}

/**
 * Returns true if the leader's own notification is sufficient. This is the case with an oracle, because the
 * leader may be leading alone, with no other server to confirm it.
 */
function isTrusted({ leader, state }: Vote, ownSid: bigint, configs: ElectionConfigs): boolean {
  const { committed, oracle = null } = configs;
  if (oracle === null || !oracle.hasSay(committed.votingMembers)) return false;
  return state === PeerState.LEADING && leader !== ownSid;
}
