import { clockTime, counted, lastingWords } from "../timeWords.ts";
import type { LeaderSearch, Member } from "../../core/stats/feedForm.ts";

/** An election takes less. Nobody has to read of it. */
export const electionMsMax = 1500;

/** What is wrong: how long it lasts, which changes all the time, and what a screen reader tells. */
export interface OutageWords {
  readonly lasting: string;
  readonly rest: string;
}

/**
 * Says of a member without a leader how many answer, how many are needed, and who is silent since when.
 *
 * @param startAt When the member has started. It does not know how long something had lasted by then.
 */
export function searchWords(
  search: LeaderSearch,
  nowMs: number,
  hasObservers = false,
  startAt = 0,
): OutageWords | null {
  const { forMs, voters, needed, isQuorum, silent, withoutData = [] } = search;
  if (isQuorum && forMs < electionMsMax) return null;
  const answering = voters - silent.length;
  const who = hasObservers ? "voting member" : "member";
  const count = `${answering} of ${counted(voters, who)} ${answering === 1 ? "answers" : "answer"}`;
  const need = needed === undefined ? "too few for a majority" : `a majority needs ${needed}`;
  const outcome = isQuorum ? "they are electing one" : `${need}, so nobody can write`;
  const isFromStart = (ms: number): boolean => nowMs - ms - startAt < electionMsMax;
  const silence = groupedByTime(silent, nowMs).map(([since, ids]) => {
    const isLonger = silent.some(({ id, forMs: ms }) => id === ids[0] && isFromStart(ms));
    return ` ${silentWords(ids)} since ${since}${isLonger ? " or longer" : ""}.`;
  });
  const voteless = withoutData.map((id) => ` Member ${id} has no vote: its data is damaged or missing.`);
  return {
    lasting: `No leader for ${isFromStart(forMs) ? "at least " : ""}${lastingWords(forMs)}.`,
    rest: `${count}: ${outcome}.${[...voteless, ...silence].join("")}`,
  };
}

/**
 * Says of an ensemble with a leader how many answer, and who does not. Null if all do, and if only the leader
 * could tell.
 */
export function missingWords(members: readonly Member[], nowMs: number): string | null {
  const missing = members.filter(({ role, silentMs }) =>
    silentMs === undefined ? role === "gone" : silentMs > electionMsMax,
  );
  if (missing.length === 0 || members.some(({ role }) => role === "unknown")) return null;
  const answering = members.length - missing.length;
  const silent = missing.flatMap(({ id, silentMs }) =>
    silentMs === undefined ? [] : { id, forMs: silentMs },
  );
  return [
    `${answering} of ${members.length} members ${answering === 1 ? "answers" : "answer"} the leader.`,
    ...groupedByTime(silent, nowMs).map(([since, ids]) => `${silentWords(ids)} since ${since}.`),
    ...missing.flatMap(({ id, silentMs }) =>
      silentMs === undefined ? `Member ${id} is not connected.` : [],
    ),
  ].join(" ");
}

/** Members that went at the same time share a sentence. */
function groupedByTime(silent: LeaderSearch["silent"], nowMs: number): [string, number[]][] {
  const times = new Map<string, number[]>();
  for (const { id, forMs } of silent) {
    const since = clockTime(nowMs - forMs);
    times.set(since, [...(times.get(since) ?? []), id]);
  }
  return Array.from(times);
}

function silentWords(ids: readonly number[]): string {
  const last = ids.at(-1);
  if (ids.length === 1) return `Member ${last} has been silent`;
  return `Members ${ids.slice(0, -1).join(", ")} and ${last} have been silent`;
}
