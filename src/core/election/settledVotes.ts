import { PeerState } from "../../../protocol/records/election.ts";
import type { ReceivedVotes } from "./receivedVotes.ts";
import type { ElectionConfigs } from "./electionConfig.ts";
import type { Standing } from "./electionEffects.ts";
import { isBetter, type Vote } from "./vote.ts";

/**
 * Tells whether the votes in the box show that another server leads, so that this server may join it.
 * DIFFERS: Apache also requires a quorum of the last seen configuration. But that one may never have been
 * committed, and may need this server's own vote. The server could then never come back. Joining is safe:
 * had that configuration been committed, a leader with a quorum of the committed one would know of it.
 *
 * @param isOwnRound Whether this server may lead itself and the vote is from its own round. It gets no report
 * that it leads. Only its round tells whether the votes for it are current.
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
  // A leader with less than this server's log has already turned it away, and waits for it in vain.
  if (
    standsEarly &&
    isBetter({ leader: 0n, peerEpoch: currentEpoch, zxid }, { ...vote, leader: 0n }, () => 1)
  )
    return false;
  if (!isTrusted(vote, sid, configs) && !box.hasQuorumFor(vote, { committed, lastSeen: null, oracle }))
    return false;
  // A server without data must not lead, although its followers from before a restart may still name it.
  return vote.leader === sid ? isOwnRound && zxid !== -1n : box.saysItLeads(vote.leader);
}

/**
 * Tells whether a leader's own word is enough. With an oracle it is: the leader may lead alone, and then
 * there is nobody else to ask.
 */
function isTrusted({ leader, state }: Vote, ownSid: bigint, configs: ElectionConfigs): boolean {
  const { committed, oracle = null } = configs;
  if (oracle === null || !oracle.hasSay(committed.votingMembers)) return false;
  return state === PeerState.LEADING && leader !== ownSid;
}
