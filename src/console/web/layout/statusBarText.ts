import type { ElectionStatus, MemberStatus, ObserverVerification, ServerEvent } from "../../messages/feed.ts";
import { capitalize, formatIdList } from "../ensemble/animations.ts";
import { formatCount, formatDuration, formatTime } from "../format.ts";
import { maxReportAgeMs } from "../mergeMembers.ts";

/** Elections shorter than this are not reported as an outage. */
const maxNormalElectionMs = 1500;

/** The content of the status bar. */
export interface StatusBarContent {
  readonly tone: "good" | "neutral" | "warning" | "bad";
  readonly title: string;
  readonly text: string;
}

type ServerHealth = Pick<
  ServerEvent,
  "id" | "at" | "members" | "search" | "concerns" | "keptSince" | "guest"
>;

/** Returns the status bar content for a server's report, whose `members` are merged from all feeds. */
export function describeServer(server: ServerHealth): StatusBarContent {
  const status =
    server.search === undefined ? describeMembers(server) : describeLeaderlessMember(server, server.search);
  const issuesText = listHealthIssues(server)
    .map((text) => `${capitalize(text)}.`)
    .join(" ");
  if (issuesText === "") return status;
  if (status.tone === "good") return { tone: "warning", title: "Degraded.", text: issuesText };
  return { ...status, text: `${status.text} ${issuesText}` };
}

/** Returns the reasons from `/readyz`, with "server" replaced by "member" unless the server is standalone. */
export function listHealthIssues({ concerns, members }: ServerHealth): readonly string[] {
  return members.length === 1
    ? concerns
    : concerns.map((text) => text.replace(/(?<=[ (])server(?=s?( |$))/g, "member"));
}

/**
 * Describes a member without a leader. Reports only that member's view, because it cannot distinguish a
 * partition from an outage.
 */
function describeLeaderlessMember(
  { id: localId, at, members, keptSince: startedAt = 0 }: ServerHealth,
  electionStatus: ElectionStatus,
): StatusBarContent {
  const {
    forMs: durationMs,
    voters: voterCount,
    needed: quorumSize,
    isQuorum: hasQuorum,
    silent: unresponsiveMembers,
    withoutData: idsWithoutData = [],
  } = electionStatus;
  if (hasQuorum && durationMs < maxNormalElectionMs)
    return { tone: "neutral", title: "Election.", text: "Electing a leader." };
  // If an outage has lasted since the member started, its reported duration is only a lower bound.
  const isSinceStartup = (faultDurationMs: number): boolean =>
    at - faultDurationMs - startedAt < maxNormalElectionMs;
  const formatFaultDuration = (faultDurationMs: number): string =>
    `${isSinceStartup(faultDurationMs) ? "at least " : ""}${formatDuration(faultDurationMs)}`;
  const leader = members.find(({ role, silentMs }) => role === "leader" && silentMs === undefined);
  const unreachableLeader = unresponsiveMembers.find(({ id }) => id === leader?.id);
  // Wait until the leader's last report has expired, because a crashed leader looks reachable until then.
  if (unreachableLeader !== undefined && durationMs > maxReportAgeMs)
    return {
      tone: "bad",
      title: `Partitioned for ${formatFaultDuration(unreachableLeader.forMs)}.`,
      text:
        `Member ${localId} cannot accept writes because it cannot reach the leader (member ` +
        `${unreachableLeader.id}).`,
    };
  const memberNoun = members.length > voterCount ? "voting member" : "member";
  const quorumText = quorumSize === undefined ? "that is not a quorum" : `a quorum needs ${quorumSize}`;
  const outcomeText = hasQuorum
    ? "an election is in progress"
    : `${quorumText}, so this member cannot accept writes`;
  const unreachableMembers = members.filter(
    ({ id, role }) => role === "gone" && unresponsiveMembers.some((voter) => voter.id === id),
  );
  const sentences = [
    `Member ${localId} can reach ${voterCount - unresponsiveMembers.length} of ${formatCount(voterCount, memberNoun)}; ` +
      `${outcomeText}.`,
    ...idsWithoutData.map((id) => `Member ${id} cannot vote: its data is corrupt or missing.`),
    ...describeUnreachableMembers("No contact", unresponsiveMembers, at, isSinceStartup),
  ];
  if (unreachableMembers.length >= (quorumSize ?? 1))
    sentences.push("The unreachable members may still have a quorum.");
  return {
    tone: "bad",
    title: `No leader for ${formatFaultDuration(durationMs)}.`,
    text: sentences.join(" "),
  };
}

/** Describes an ensemble with a leader. Members whose role is unknown count as neither up nor down. */
function describeMembers({
  id: localId,
  members,
  at,
  guest: unlistedObserver,
}: ServerHealth): StatusBarContent {
  // Pick the leader with the highest epoch, because a deposed leader may still report itself as the leader.
  const leader = members
    .filter(({ role }) => role === "leader")
    .sort((a, b) => (b.epoch ?? 0) - (a.epoch ?? 0))
    .at(0);
  const stalledMember = [members.find(({ id }) => id === localId), leader].find(
    (member) => member?.isStalled,
  );
  if (stalledMember !== undefined && unlistedObserver === undefined) {
    const name = members.length === 1 ? "The server" : `Member ${stalledMember.id} (${stalledMember.role})`;
    return { tone: "bad", title: "Writes blocked.", text: `${name} cannot commit writes.` };
  }
  const missingMembers = members.filter(
    ({ role, epoch = Infinity, silentMs = 0, isStalled }) =>
      (role === "leader" && epoch < (leader?.epoch ?? 0)) ||
      isStalled === true ||
      silentMs > maxNormalElectionMs ||
      ["gone", "looking", "read-only"].includes(role),
  );
  const areAllRolesKnown = members.every(({ role }) => role !== "unknown");
  const countText = `${members.length - missingMembers.length} of ${members.length} members are active.`;
  if (
    unlistedObserver !== undefined &&
    (unlistedObserver.voterGroups.length > 0 || missingMembers.length === 0)
  )
    return describeObserver(unlistedObserver);
  if (missingMembers.length > 0) {
    const text = [
      ...(areAllRolesKnown ? [countText] : []),
      ...describeMissingMembers(missingMembers, at),
    ].join(" ");
    const isLeaderLost = leader === undefined ? areAllRolesKnown : missingMembers.includes(leader);
    return isLeaderLost
      ? { tone: "bad", title: "No leader.", text }
      : { tone: "warning", title: "Degraded.", text };
  }
  if (members.length === 1) return { tone: "good", title: "Healthy.", text: "The server is running." };
  const text = leader === undefined ? "" : `Member ${leader.id} is the leader. `;
  return areAllRolesKnown
    ? { tone: "good", title: "Healthy.", text: `${text}${countText}` }
    : { tone: "good", title: "Serving.", text: `${text}The state of some members is unknown.` };
}

function describeMissingMembers(missingMembers: readonly MemberStatus[], nowMs: number): string[] {
  const unresponsiveMembers = missingMembers.flatMap(({ id, silentMs: durationMs }) =>
    durationMs === undefined ? [] : { id, forMs: durationMs },
  );
  const responsiveMembers = missingMembers.filter(({ silentMs }) => silentMs === undefined);
  const prefix = missingMembers.some(({ role }) => role === "leader")
    ? "No contact"
    : "The leader has had no contact";
  return [
    ...describeUnreachableMembers(prefix, unresponsiveMembers, nowMs),
    ...responsiveMembers.map(
      ({ id, isStalled, role }) =>
        `Member ${id} ${isStalled && role !== "looking" ? "cannot commit writes" : "is not connected to the leader"}.`,
    ),
  ];
}

const contactLostAtById = new Map<number, number>();

/**
 * Smooths out jitter in the time at which contact was lost, so that screen readers do not repeat the status.
 */
function stabilizeContactLossTime(id: number, contactLostAt: number): number {
  if (Math.abs(contactLostAt - (contactLostAtById.get(id) ?? 0)) > maxReportAgeMs)
    contactLostAtById.set(id, contactLostAt);
  return contactLostAtById.get(id) ?? contactLostAt;
}

/** Describes the unreachable members, grouping those that became unreachable in the same second. */
function describeUnreachableMembers(
  prefix: string,
  unresponsiveMembers: ElectionStatus["silent"],
  nowMs: number,
  isSinceStartup = (_durationMs: number): boolean => false,
): string[] {
  const idsByTime = new Map<string, number[]>();
  for (const { id, forMs: durationMs } of unresponsiveMembers) {
    const sinceText = `${formatTime(stabilizeContactLossTime(id, nowMs - durationMs))}${isSinceStartup(durationMs) ? " or earlier" : ""}`;
    idsByTime.set(sinceText, [...(idsByTime.get(sinceText) ?? []), id]);
  }
  const parts = Array.from(
    idsByTime,
    ([sinceText, ids]) => `member${ids.length > 1 ? "s" : ""} ${formatIdList(ids)} since ${sinceText}`,
  );
  return parts.length === 0 ? [] : [`${prefix} with ${parts.join(", ")}.`];
}

/**
 * Describes how much data `zabra observe` has verified and the observer's limitations, or reports a data
 * mismatch.
 */
function describeObserver({
  by: verificationMethod,
  compared: comparedCount,
  voterGroups,
}: ObserverVerification): StatusBarContent {
  const groupsText = voterGroups.map((ids) => ids.join(", ")).join(" versus ");
  if (groupsText !== "")
    return { tone: "bad", title: "Data mismatch.", text: `Data differs between voters: ${groupsText}.` };
  const verifiedText =
    verificationMethod === "digests"
      ? `${formatCount(comparedCount, "transaction")} verified against the leader's digest`
      : `${formatCount(comparedCount, "znode")} verified against a voter`;
  const limitationsText =
    "This observer is read-only. It receives all writes, but cannot see reads or watches on other members.";
  return { tone: "good", title: `Observing: ${verifiedText}.`, text: limitationsText };
}
