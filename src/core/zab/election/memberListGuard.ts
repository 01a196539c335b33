// Prevents a second leader while a rolling restart changes the server.N lists. If two lists differ by more
// than one voter, their quorums may be disjoint. A report can only delay an election, so an old repeat does
// no harm. See docs/design/ensemble.md#differing-member-lists.
//
// DIFFERS: without dynamic reconfiguration, ZooKeeper ignores the member list in a vote.
import { PeerState } from "../../../../protocol/records/election.ts";
import type { ReceivedNotification } from "./notifications.ts";
import type { ElectionConfig } from "./types.ts";
import type { ElectionView, Voter, VoterTable } from "./voters.ts";

/**
 * How long a report counts unless the voter repeats it. A running voter responds to each resent vote, so only
 * the reports of unreachable voters expire. A report of a leader never expires, because that voter may be the
 * only one in this server's list that has the leader's writes.
 */
const reportLifetimeMs = 5000;

/** Records the member list in a voter's notification. */
export function recordMemberList(
  { local, configs: { committed: localConfig }, voters }: ElectionView,
  sid: bigint,
  { senderConfig: config, state, leader, peerEpoch }: ReceivedNotification,
  nowMs: number,
): void {
  const { looking } = voters.update(sid);
  const localSids = localConfig.votingMembers;
  const sids = config?.votingMembers ?? localSids;
  const hasOtherVoters = sids.size !== localSids.size || [...sids].some((id) => !localSids.has(id));
  looking.hasListedOtherVoters ||= hasOtherVoters;
  // A server that no longer lists itself as a voter is no candidate.
  if (sids.has(sid)) looking.lastHeardMs = nowMs;
  if (localSids.has(leader)) voters.update(leader).looking.lastHeardMs ??= nowMs;
  // A voter in an older epoch has been superseded, and must not hold up the ensemble with an outdated list.
  if (config === null || config.text === localConfig.text || peerEpoch < local.currentEpoch) {
    looking.report = null;
    return;
  }
  looking.report = {
    config,
    hasLeader: state !== PeerState.LOOKING,
    // A voter that does not list this server replies with the result of its previous election.
    candidate: sids.has(local.sid) ? leader : sid,
    hasOtherVoters,
    receivedMs: nowMs,
  };
}

/** Returns whether reports or candidates can expire, which requires frequent polling. */
export function canReportsExpire(voters: VoterTable): boolean {
  return voters.some(({ looking }) => looking.report !== null || looking.hasListedOtherVoters);
}

/** Returns whether a voter currently reports a list with other voters. */
export function hasReportOfOtherVoters(voters: VoterTable): boolean {
  return voters.some(({ looking }) => looking.report?.hasOtherVoters === true);
}

export function expireReports(voters: VoterTable, nowMs: number): void {
  const isStale = ({ looking: { report } }: Voter): boolean =>
    report?.hasLeader === false && hasExpired(report.receivedMs, nowMs);
  for (const sid of voters.filter(isStale)) voters.update(sid).looking.report = null;
}

/**
 * Returns true, and forgets `candidate`, if this server must stop proposing it because it seems to be down.
 * Voters with the other list count a proposed candidate toward a conflicting quorum.
 */
export function expireCandidate(voters: VoterTable, candidate: bigint, nowMs: number): boolean {
  if (!voters.some(({ looking }) => looking.hasListedOtherVoters)) return false;
  if (!hasExpired(voters.get(candidate).looking.lastHeardMs, nowMs)) return false;
  voters.update(candidate).looking.lastHeardMs = null;
  return true;
}

function hasExpired(receivedMs: number | null | undefined, nowMs: number): boolean {
  return nowMs - (receivedMs ?? nowMs) >= reportLifetimeMs;
}

/** Returns the voters that have a leader, or are about to elect one, without any of `supporterSids`. */
export function findConflictingVoters(voters: VoterTable, supporterSids: ReadonlySet<bigint>): bigint[] {
  const reporterSids = voters.filter(({ looking }) => looking.report !== null);
  const conflictingSids = voters.filter(({ looking: { report } }) => {
    if (report === null) return false;
    // A leader may have followers that this server cannot reach, or does not even list. A candidate may be
    // unlisted too.
    const sids = report.hasLeader ? [...report.config.votingMembers] : [...reporterSids, report.candidate];
    return report.config.containsQuorum(new Set(sids.filter((sid) => !supporterSids.has(sid))));
  });
  return conflictingSids.sort((a, b) => Number(a - b));
}

/**
 * Returns the leader's list if this server may join the leader under that list. The list must include this
 * server as a voter. Otherwise, a server with an outdated one-voter list could take over the ensemble.
 */
export function getJoinableConfig({ local, voters }: ElectionView, leader: bigint): ElectionConfig | null {
  const config = voters.get(leader).looking.report?.config;
  return config?.votingMembers.has(local.sid) === true ? config : null;
}
