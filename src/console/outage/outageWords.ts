import type { GuestProof, LeaderSearch, Member, ServerEvent } from "../../core/stats/feedForm.ts";
import { capital, listed } from "../ensemble/scene.ts";
import { reportMsMax } from "../mergeMembers.ts";
import { clockTime, counted, lastingWords } from "../timeWords.ts";

/** A normal election is shorter, and is not reported as an outage. */
const electionMsMax = 1500;

/** The content of the status bar. */
export interface Status {
  readonly tone: "good" | "neutral" | "warning" | "bad";
  readonly title: string;
  readonly text: string;
}

type Server = Pick<ServerEvent, "id" | "at" | "members" | "search" | "concerns" | "keptSince" | "guest">;

/** Describes the ensemble from one server's report, whose `members` include what the other feeds report. */
export function describeServer(server: Server): Status {
  const status =
    server.search === undefined ? describeMembers(server) : describeSearch(server, server.search);
  const concerns = listConcerns(server)
    .map((text) => `${capital(text)}.`)
    .join(" ");
  if (concerns === "") return status;
  if (status.tone === "good") return { tone: "warning", title: "Degraded.", text: concerns };
  return { ...status, text: `${status.text} ${concerns}` };
}

/** The reasons of `/readyz` say "server", which the status bar says only of a standalone server. */
export function listConcerns({ concerns, members }: Server): readonly string[] {
  return members.length === 1
    ? concerns
    : concerns.map((text) => text.replace(/(?<=[ (])server(?=s?( |$))/g, "member"));
}

/** A member without a leader cannot tell a partition from an outage, so it speaks only for itself. */
function describeSearch({ id: own, at, members, keptSince = 0 }: Server, search: LeaderSearch): Status {
  const { forMs, voters, needed, isQuorum, silent, withoutData = [] } = search;
  if (isQuorum && forMs < electionMsMax)
    return { tone: "neutral", title: "Election.", text: "Electing a leader." };
  // A member does not know how long a fault had lasted before it started.
  const isFromStart = (ms: number): boolean => at - ms - keptSince < electionMsMax;
  const duration = (ms: number): string => `${isFromStart(ms) ? "at least " : ""}${lastingWords(ms)}`;
  const leader = members.find(({ role, silentMs }) => role === "leader" && silentMs === undefined);
  const lost = silent.find(({ id }) => id === leader?.id);
  // Until its last report has expired, a crashed leader still looks reachable.
  if (lost !== undefined && forMs > reportMsMax)
    return {
      tone: "bad",
      title: `Partitioned for ${duration(lost.forMs)}.`,
      text: `Member ${own} cannot reach the leader, member ${lost.id}, and cannot accept writes.`,
    };
  const noun = members.length > voters ? "voting member" : "member";
  const need = needed === undefined ? "that is not a quorum" : `a quorum needs ${needed}`;
  const outcome = isQuorum ? "an election is in progress" : `${need}, so it cannot accept writes`;
  const unseen = members.filter(({ id, role }) => role === "gone" && silent.some((each) => each.id === id));
  const sentences = [
    `Member ${own} reaches ${voters - silent.length} of ${counted(voters, noun)}; ${outcome}.`,
    ...withoutData.map((id) => `Member ${id} cannot vote: its data is corrupt or missing.`),
    ...describeUnreachable("No contact", silent, at, isFromStart),
  ];
  if (unseen.length >= (needed ?? 1)) sentences.push("They may still have a quorum.");
  return { tone: "bad", title: `No leader for ${duration(forMs)}.`, text: sentences.join(" ") };
}

/** Describes an ensemble with a leader. Members whose role is unknown count as neither up nor down. */
function describeMembers({ id: own, members, at, guest }: Server): Status {
  // A deposed leader may not know yet that it has a successor.
  const leader = members
    .filter(({ role }) => role === "leader")
    .sort((a, b) => (b.epoch ?? 0) - (a.epoch ?? 0))
    .at(0);
  const stalled = [members.find(({ id }) => id === own), leader].find((member) => member?.isStalled);
  if (stalled !== undefined && guest === undefined) {
    const name = members.length === 1 ? "The server" : `Member ${stalled.id} (${stalled.role})`;
    return { tone: "bad", title: "Writes blocked.", text: `${name} cannot commit writes.` };
  }
  const missing = members.filter(
    ({ role, silentMs = 0, isStalled }) =>
      isStalled === true || silentMs > electionMsMax || ["gone", "looking", "read-only"].includes(role),
  );
  const isComplete = members.every(({ role }) => role !== "unknown");
  const count = `${members.length - missing.length} of ${members.length} members are in the ensemble.`;
  if (guest !== undefined && (guest.voterGroups.length > 0 || missing.length === 0))
    return describeObserver(guest);
  if (missing.length > 0) {
    const text = [...(isComplete ? [count] : []), ...describeMissing(missing, at)].join(" ");
    const isLeaderLost = leader === undefined ? isComplete : missing.includes(leader);
    return isLeaderLost
      ? { tone: "bad", title: "No leader.", text }
      : { tone: "warning", title: "Degraded.", text };
  }
  if (members.length === 1) return { tone: "good", title: "Healthy.", text: "The server is running." };
  const text = leader === undefined ? "" : `Member ${leader.id} is the leader. `;
  return isComplete
    ? { tone: "good", title: "Healthy.", text: `${text}${count}` }
    : { tone: "good", title: "Serving.", text: `${text}The state of some members is unknown.` };
}

function describeMissing(missing: readonly Member[], nowMs: number): string[] {
  const silent = missing.flatMap(({ id, silentMs: forMs }) => (forMs === undefined ? [] : { id, forMs }));
  const others = missing.filter(({ silentMs }) => silentMs === undefined);
  const subject = missing.some(({ role }) => role === "leader")
    ? "No contact"
    : "The leader has had no contact";
  return [
    ...describeUnreachable(subject, silent, nowMs),
    ...others.map(
      ({ id, isStalled, role }) =>
        `Member ${id} ${isStalled && role !== "looking" ? "cannot commit writes" : "is not connected to the leader"}.`,
    ),
  ];
}

const lostAtById = new Map<number, number>();

/** Each report yields a slightly different time, which a screen reader would announce again. */
function stabilize(id: number, lostAt: number): number {
  if (Math.abs(lostAt - (lostAtById.get(id) ?? 0)) > reportMsMax) lostAtById.set(id, lostAt);
  return lostAtById.get(id) ?? lostAt;
}

/** Members that were lost in the same second are listed together. */
function describeUnreachable(
  subject: string,
  silent: LeaderSearch["silent"],
  nowMs: number,
  isFromStart = (_ms: number): boolean => false,
): string[] {
  const idsByTime = new Map<string, number[]>();
  for (const { id, forMs } of silent) {
    const since = `${clockTime(stabilize(id, nowMs - forMs))}${isFromStart(forMs) ? " or earlier" : ""}`;
    idsByTime.set(since, [...(idsByTime.get(since) ?? []), id]);
  }
  const parts = Array.from(
    idsByTime,
    ([since, ids]) => `member${ids.length > 1 ? "s" : ""} ${listed(ids)} since ${since}`,
  );
  return parts.length === 0 ? [] : [`${subject} with ${parts.join(", ")}.`];
}

/** Describes what `zabra observe` has verified, and what it cannot see. */
function describeObserver({ by, compared, voterGroups }: GuestProof): Status {
  const groups = voterGroups.map((ids) => ids.join(", ")).join(" versus ");
  if (groups !== "") return { tone: "bad", title: "Data mismatch.", text: `The voters differ: ${groups}.` };
  const verified =
    by === "digests"
      ? `${counted(compared, "transaction")} verified against the leader's digest`
      : `${counted(compared, "znode")} verified against a voter`;
  const limits = "This observer is read-only. It sees all writes, but not the members' reads and watches.";
  return { tone: "good", title: `Observing: ${verified}.`, text: limits };
}
