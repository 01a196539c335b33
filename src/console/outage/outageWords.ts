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
  const concerns = server.concerns.map((text) => `${capital(text)}.`).join(" ");
  if (concerns === "") return status;
  if (status.tone === "good") return { tone: "warning", title: "Degraded.", text: concerns };
  return { ...status, text: `${status.text} ${concerns}` };
}

/** A member without a leader cannot tell a partition from an outage, so it speaks only for itself. */
function describeSearch({ id: own, at, members, keptSince = 0 }: Server, search: LeaderSearch): Status {
  const { forMs, voters, needed, isQuorum, silent, withoutData = [] } = search;
  if (isQuorum && forMs < electionMsMax)
    return { tone: "neutral", title: "Election.", text: "Electing a leader." };
  // A member does not know how long a fault had lasted before it started.
  const isFromStart = (ms: number): boolean => at - ms - keptSince < electionMsMax;
  const duration = `${isFromStart(forMs) ? "at least " : ""}${lastingWords(forMs)}`;
  const leader = members.find(({ role, silentMs }) => role === "leader" && silentMs === undefined);
  // Until its last report has expired, a crashed leader still looks reachable.
  if (leader !== undefined && forMs > reportMsMax && silent.some(({ id }) => id === leader.id))
    return {
      tone: "bad",
      title: `Partitioned for ${duration}.`,
      text: `Member ${own} cannot reach the leader, member ${leader.id}, and cannot accept writes.`,
    };
  const noun = members.length > voters ? "voting member" : "member";
  const need = needed === undefined ? "that is not a quorum" : `a quorum needs ${needed}`;
  const outcome = isQuorum ? "an election is in progress" : `${need}, so it cannot accept writes`;
  const unseen = members.filter(({ id, role }) => role === "gone" && silent.some((each) => each.id === id));
  const sentences = [
    `Member ${own} reaches ${voters - silent.length} of ${counted(voters, noun)}; ${outcome}.`,
    ...withoutData.map((id) => `Member ${id} cannot vote: its data is corrupt or missing.`),
    ...describeUnreachable(silent, at, isFromStart),
  ];
  if (unseen.length >= (needed ?? 1)) sentences.push("They may still have a quorum.");
  return { tone: "bad", title: `No leader for ${duration}.`, text: sentences.join(" ") };
}

/** Describes an ensemble with a leader. Members whose role is unknown count as neither up nor down. */
function describeMembers({ members, at, guest }: Server): Status {
  const missing = members.filter(({ role, silentMs }) =>
    silentMs === undefined ? ["gone", "looking", "read-only"].includes(role) : silentMs > electionMsMax,
  );
  const isComplete = members.every(({ role }) => role !== "unknown");
  const count = `${members.length - missing.length} of ${members.length} members are in the ensemble.`;
  if (guest !== undefined && (guest.voterGroups.length > 0 || missing.length === 0))
    return describeObserver(guest);
  if (missing.length > 0) {
    const text = [...(isComplete ? [count] : []), ...describeMissing(missing, at)].join(" ");
    return { tone: "warning", title: "Degraded.", text };
  }
  if (members.length === 1) return { tone: "good", title: "Healthy.", text: "The server is running." };
  const leader = members.find(({ role }) => role === "leader");
  const text = leader === undefined ? "" : `Member ${leader.id} is the leader. `;
  return isComplete
    ? { tone: "good", title: "Healthy.", text: `${text}${count}` }
    : { tone: "good", title: "Serving.", text: `${text}The state of some members is unknown.` };
}

function describeMissing(missing: readonly Member[], nowMs: number): string[] {
  const silent = missing.flatMap(({ id, silentMs: forMs }) => (forMs === undefined ? [] : { id, forMs }));
  const others = missing.filter(({ silentMs }) => silentMs === undefined);
  return [...describeUnreachable(silent, nowMs), ...others.map(({ id }) => `Member ${id} has not joined.`)];
}

/** Members that were lost in the same second are listed together. */
function describeUnreachable(
  silent: LeaderSearch["silent"],
  nowMs: number,
  isFromStart = (_ms: number): boolean => false,
): string[] {
  const idsByTime = new Map<string, number[]>();
  for (const { id, forMs } of silent) {
    const since = `${clockTime(nowMs - forMs)}${isFromStart(forMs) ? " or earlier" : ""}`;
    idsByTime.set(since, [...(idsByTime.get(since) ?? []), id]);
  }
  const parts = Array.from(
    idsByTime,
    ([since, ids]) => `member${ids.length > 1 ? "s" : ""} ${listed(ids)} since ${since}`,
  );
  return parts.length === 0 ? [] : [`No contact with ${parts.join(", ")}.`];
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
