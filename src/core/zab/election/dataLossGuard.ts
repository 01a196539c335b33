// Decides whether a server that may be missing acknowledged writes (see `DataLossReason`) abstains. The
// server votes only if it has a database, and every quorum contains a voter that has data and takes part in
// this round. The best candidate then has every acknowledged write.
//
// An empty server may also be new, so it votes on the ensemble's first start, and if all voters take part.
// Any such server accepts its election by a quorum of voters that have the override.
// See docs/design/ensemble.md#members-that-may-be-missing-writes.
//
// DIFFERS: an empty ZooKeeper server votes unless db.autocreate is false.
import { PeerState } from "../../../../protocol/records/election.ts";
import { Evidence, getEvidence, noDatabaseZxid, type ReceivedNotification } from "./notifications.ts";
import { canBeRepeatedVote } from "./staleVotes.ts";
import { getVoters, isQuorum } from "./types.ts";
import type { ElectionView, VoterTable } from "./voters.ts";

/** Records what a voter's notification reveals about the ensemble. */
export function recordEvidence(voters: VoterTable, sid: bigint, notification: ReceivedNotification): void {
  const { process } = voters.update(sid);
  process.hasOverride = notification.hasOverride;
  process.evidence = Math.max(process.evidence, notification.evidence);
}

/** Returns whether this server may be missing writes that the ensemble relies on. */
export function canBeMissingWrites(view: ElectionView): boolean {
  const { sid, dataLoss, lastLoggedZxid } = view.local;
  if (dataLoss === null) return false;
  if (lastLoggedZxid === noDatabaseZxid) return true;
  return view.configs.committed.votingMembers.has(sid) && !(dataLoss === "empty" && isFirstStart(view));
}

export function shouldAbstain(view: ElectionView): boolean {
  return view.local.lastLoggedZxid === noDatabaseZxid || getAwaitedVoters(view).length > 0;
}

/**
 * Returns the voters whose data would let this server vote. That is this server itself if all other voters
 * take part and its own logs are still needed.
 */
export function getAwaitedVoters(view: ElectionView): bigint[] {
  const { local, configs, voters } = view;
  if (local.lastLoggedZxid === noDatabaseZxid || !canBeMissingWrites(view)) return [];
  const canBeNew = local.dataLoss === "empty";
  const isFirstEpoch =
    canBeNew && local.lastLoggedZxid === 0n && !hasEvidence(voters, Evidence.unverifiedData);
  const absentSids: bigint[] = [];
  const unaccountedSids = new Set(getVoters(configs));
  for (const sid of getVoters(configs)) {
    if (sid === local.sid) continue;
    const voter = voters.get(sid);
    const { vote } = voter.round;
    if (vote?.state !== PeerState.LOOKING || canHaveRecoverableData(vote)) absentSids.push(sid);
    else if (isFirstEpoch && vote.evidence === Evidence.standaloneData) return [];
    else if (canBeRepeatedVote(voter, vote.electionEpoch)) absentSids.push(sid);
    else if (vote.evidence === Evidence.leader) unaccountedSids.delete(sid);
  }
  const { committed, lastSeen } = configs;
  const hasProposedConfig = lastSeen !== null && lastSeen.version > committed.version;
  const couldLoseWrites =
    committed.containsQuorum(unaccountedSids) ||
    (hasProposedConfig && lastSeen.containsQuorum(unaccountedSids));
  if (!couldLoseWrites || isElectedByOverride(view)) return [];
  return canBeNew || absentSids.length > 0 ? absentSids : [local.sid];
}

/** Returns whether the voter has data that its vote does not show, and that an operator may still recover. */
function canHaveRecoverableData({ data }: ReceivedNotification): boolean {
  return data === "withheld" || data === "corrupt";
}

/** Returns whether a quorum of voters with the override prefers this server's data to their own. */
function isElectedByOverride({ local, configs, voters }: ElectionView): boolean {
  const supporterSids = voters.filter((voter) => {
    const { vote } = voter.round;
    if (!voter.process.hasOverride || vote?.leader !== local.sid) return false;
    const isForThisData = vote.zxid === local.lastLoggedZxid && vote.peerEpoch === local.currentEpoch;
    return isForThisData && !canBeRepeatedVote(voter, vote.electionEpoch);
  });
  return isQuorum(new Set(supporterSids), configs);
}

function isFirstStart({ local: { lastLoggedZxid }, voters }: ElectionView): boolean {
  if (lastLoggedZxid === 0n) return !hasEvidence(voters, Evidence.standaloneData);
  // Once the ensemble has had a leader, standalone data may be an old snapshot whose logs were lost.
  return getEvidence(lastLoggedZxid, 0n) === Evidence.standaloneData && !hasEvidence(voters, Evidence.leader);
}

/** Returns whether any voter has shown this evidence or a stronger one. */
function hasEvidence(voters: VoterTable, evidence: number): boolean {
  return voters.some(({ process }) => process.evidence >= evidence);
}
