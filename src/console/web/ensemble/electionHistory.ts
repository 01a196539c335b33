import type { MemberStatus, RoleEvent, ServerEvent, TxnEvent } from "../../messages/feed.ts";
import type { ReceiveContext, ReceivedEvent } from "../mergeEvents.ts";
import {
  buildElectionAnimation,
  buildWriteAnimation,
  formatTxnTitle,
  isLeaderless,
  type AnimationEntry,
  type Election,
} from "./animations.ts";

/** How far the times in two members' reports of one election may differ, including clock skew. */
const sameElectionWindowMs = 5000;

/**
 * Extracts elections from one member's votes and role changes, oldest first. An election starts only when
 * that member enters LOOKING. Votes from other members do not start an election, because those members may
 * just be rejoining the existing leader.
 *
 * @param startedAt When the member last started. Earlier leaders are not reported as the previous leader.
 */
export function extractElections(
  electionEvents: readonly ReceivedEvent[],
  reporterId: number,
  startedAt: number,
): Election[] {
  const elections: Election[] = [];
  let leaderId: number | null = null;
  let events: Election["events"][number][] | null = null;
  let previousTimestamp = Infinity;
  for (const event of electionEvents) {
    if (event.kind !== "vote" && event.kind !== "role") continue;
    const { at, receivedMs } = event;
    if (previousTimestamp < startedAt && at >= startedAt) {
      // The member looks for a leader again after the restart, which replaces an unfinished report.
      if (events !== null) elections.pop();
      leaderId = events = null;
    }
    previousTimestamp = at;
    const isLooking =
      event.kind === "vote"
        ? event.state === "looking" && event.from === reporterId
        : isLeaderless(event.role);
    if (events !== null) elections[elections.length - 1] = { ...elections[elections.length - 1], receivedMs };
    else if (isLooking)
      elections.push({ at, receivedMs, reporterId, previousLeaderId: leaderId, events: (events = []) });
    events?.push(event);
    if (event.kind !== "role" || isLooking) continue;
    events = null;
    leaderId = event.leader ?? null;
  }
  return elections;
}

/** Returns the key of an election, which is also its route. */
export function getElectionKey({ reporterId, at }: Election): string {
  return `election/${reporterId}/${at}`;
}

/**
 * Finds the election that contains a member's vote or role change at `timestamp`. Falls back to another
 * member's report of the same election.
 */
export function findLinkedElection(
  elections: readonly Election[],
  memberId: number,
  timestamp: number,
): Election | undefined {
  const isWithinWindow = ({ at: start, events }: Election): boolean =>
    timestamp > start - sameElectionWindowMs &&
    timestamp < (events.at(-1)?.at ?? start) + sameElectionWindowMs;
  return (
    elections.find(
      ({ reporterId, events }) => reporterId === memberId && events.some((event) => event.at === timestamp),
    ) ?? elections.find((election) => election.reporterId !== memberId && isWithinWindow(election))
  );
}

/** A report that has been compared with the reports of the other members. */
export interface ListedElection extends Election {
  readonly isRejoin: boolean;
  /** The time to display, which is the same for all reports of one election. */
  readonly listedAt: number;
}

/**
 * Returns one report per election, preferring the local member's report. The result also has the local
 * member's rejoins, which are marked as such, and the linked report.
 */
export function deduplicateElections(
  elections: readonly Election[],
  localId: number,
  linkedElection?: Election,
): ListedElection[] {
  const participants = elections.filter(
    (election) => !hasFoundActiveLeader(election) && !elections.some((other) => endsAfter(election, other)),
  );
  const mark = (election: Election): ListedElection => {
    const isRejoin = !participants.includes(election);
    return {
      ...election,
      isRejoin,
      listedAt: isRejoin ? election.at : findStartTime(election, participants),
    };
  };
  const uniqueElections = elections.filter(({ reporterId }) => reporterId === localId).map(mark);
  for (const election of elections.filter(({ reporterId }) => reporterId !== localId)) {
    const report = mark(election);
    const isSameElection = (other: ListedElection): boolean =>
      getResult(other) === null
        ? Math.abs(other.at - election.at) < sameElectionWindowMs
        : !other.isRejoin && hasSameResult(other, election);
    const isNew = getResult(election) !== null && !report.isRejoin && !uniqueElections.some(isSameElection);
    // Disable autoplay for a remote report, because the local member may soon report the same election.
    if (election === linkedElection || isNew) uniqueElections.push({ ...report, receivedMs: -Infinity });
  }
  return uniqueElections;
}

/**
 * Returns the time at which the last serving member lost the previous leader. If all members have restarted,
 * returns the time at which the first one began to look for a leader.
 */
function findStartTime(election: Election, participants: readonly Election[]): number {
  const reports = participants.filter((other) => other === election || hasSameResult(other, election));
  const lossTimes = reports.filter(({ previousLeaderId }) => previousLeaderId !== null).map(({ at }) => at);
  return lossTimes.length > 0 ? Math.max(...lossTimes) : Math.min(...reports.map(({ at }) => at));
}

/** Returns the role change that ended an election, or null while it is in progress. */
function getResult({ events }: Election): RoleEvent | null {
  const lastEvent = events.at(-1);
  return lastEvent?.kind === "role" && !isLeaderless(lastEvent.role) ? lastEvent : null;
}

function hasSameResult(election: Election, other: Election): boolean {
  const [a, b] = [getResult(election), getResult(other)];
  return a !== null && b !== null && a.epoch === b.epoch && a.leader === b.leader;
}

/** Returns whether `other` shows that the leader was already serving when the reporter found it. */
function endsAfter(election: Election, other: Election): boolean {
  const [result, otherResult] = [getResult(election), getResult(other)];
  if (result === null || otherResult === null || result.role === "leader") return false;
  const toleranceMs = election.reporterId === other.reporterId ? 0 : sameElectionWindowMs;
  return hasSameResult(election, other) && result.at > otherResult.at + toleranceMs;
}

/**
 * Returns whether the reporter only found a leader that was already established, after a restart or after
 * losing contact with that same leader.
 */
function hasFoundActiveLeader({ events, previousLeaderId, reporterId }: Election): boolean {
  const lastEvent = events.at(-1);
  const leaderId = lastEvent?.kind === "role" ? lastEvent.leader : undefined;
  if (leaderId === undefined || leaderId === reporterId) return false;
  if (previousLeaderId !== null && previousLeaderId !== leaderId) return false;
  // Earlier votes prove nothing, because a member resends its last vote on each new connection.
  return events.some((event) => event.kind === "vote" && event.from === leaderId && event.state === "leader");
}

/** Returns one report per election, oldest first and without rejoins. */
export function findLeaderChanges(elections: readonly Election[], localId: number): ListedElection[] {
  return deduplicateElections(elections, localId)
    .filter(({ isRejoin }) => !isRejoin)
    .toSorted((a, b) => a.listedAt - b.listedAt);
}

function formatElectionTitle({ reporterId, isRejoin }: ListedElection, localId: number): string {
  if (isRejoin) return `member ${reporterId} joins the leader`;
  return reporterId === localId ? "leader election" : `leader election (member ${reporterId})`;
}

/** Infers the members' roles at the time of a past transaction from the transaction's trace steps. */
export function inferMembersFromSteps({ steps }: TxnEvent, members: readonly MemberStatus[]): MemberStatus[] {
  return members.map((member) =>
    steps.length === 0
      ? member
      : { ...member, role: steps.some(({ id }) => id === member.id) ? "follower" : "unknown" },
  );
}

/** Maximum number of recent writes offered for replay. */
const maxListedWrites = 30;

/**
 * Lists the available animations, oldest first: elections, recent writes, and the write that the user
 * selected. The console's own writes are attributed to the local server, because the console's session is
 * connected there.
 */
export function listAnimations(
  { id, members, epoch }: Pick<ServerEvent, "id" | "members" | "epoch">,
  txns: readonly (TxnEvent & ReceiveContext)[],
  elections: readonly ListedElection[],
  selectedKey: string | undefined,
  localSessionId: string | undefined,
): readonly AnimationEntry[] {
  const recentTxns = txns.slice(-maxListedWrites);
  const selectedOlderTxns = txns.filter((txn) => txn.zxid === selectedKey && !recentTxns.includes(txn));
  const writeEntries = [...selectedOlderTxns, ...recentTxns].map((txn): AnimationEntry => ({
    key: txn.zxid,
    kind: txn.type === "createSession" || txn.type === "closeSession" ? "session" : "write",
    title: formatTxnTitle(txn),
    at: txn.at,
    receivedMs: txn.receivedMs,
    build: () =>
      buildWriteAnimation(
        txn,
        txn.members,
        txn.via ?? (txn.session === localSessionId ? id : null),
        epoch ?? 0,
      ),
  }));
  const electionEntries = elections.map((election): AnimationEntry => ({
    key: getElectionKey(election),
    kind: election.isRejoin ? "rejoin" : "election",
    title: formatElectionTitle(election, id),
    at: election.listedAt,
    receivedMs: election.receivedMs,
    build: () => buildElectionAnimation(election, members),
  }));
  return [...writeEntries, ...electionEntries].sort((a, b) => a.at - b.at);
}
