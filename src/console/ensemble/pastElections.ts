import type { Member, ServerEvent, TxnEvent } from "../../core/stats/feedForm.ts";
import type { Happening, Heard } from "../happenings.ts";
import { isSearching, electionStory, type Election } from "./electionStory.ts";
import type { StoryTitle } from "./scene.ts";
import { txnTitle, writeStory } from "./writeStory.ts";

/** Members whose searches begin within this time take part in the same election. */
const sameMs = 5000;

/**
 * Returns the elections in the votes and roles of member `self`, oldest first. One begins when the member
 * looks for a leader. Others may look for the one that it follows.
 *
 * @param startAt When the member has started last. It knows nothing of the leader before.
 */
export function electionsOf(ballots: readonly Happening[], self: number, startAt: number): Election[] {
  const all: Election[] = [];
  let leader: number | null = null;
  let events: Election["events"][number][] | null = null;
  let lastAt = Infinity;
  for (const event of ballots) {
    if (event.kind !== "vote" && event.kind !== "role") continue;
    const { at, heardMs } = event;
    if (lastAt < startAt && at >= startAt) leader = events = null;
    lastAt = at;
    const isLooking =
      event.kind === "vote" ? event.state === "looking" && event.from === self : isSearching(event.role);
    if (events !== null) all[all.length - 1] = { ...all[all.length - 1], heardMs };
    else if (isLooking) all.push({ at, heardMs, self, before: leader, events: (events = []) });
    events?.push(event);
    if (event.kind !== "role" || isLooking) continue;
    events = null;
    leader = event.leader ?? null;
  }
  return all;
}

/** Returns the key of an election, which is also its address. */
export function keyOf({ self, at }: Election): string {
  return `election/${self}/${at}`;
}

/**
 * Finds the election of an address: a member, and the time of one of its votes or roles. If that member does
 * not tell it, another one may have taken part.
 */
export function linkedElection(all: readonly Election[], member: number, at: number): Election | undefined {
  const isNear = ({ at: begin, events }: Election): boolean =>
    at > begin - sameMs && at < (events.at(-1)?.at ?? begin) + sameMs;
  return (
    all.find(({ self, events }) => self === member && events.some((event) => event.at === at)) ??
    all.find((each) => each.self !== member && isNear(each))
  );
}

/** Returns each election once, as the page's own member has seen it if it was there. */
export function listedElections(all: readonly Election[], own: number, linked?: Election): Election[] {
  const listed = all.filter(({ self }) => self === own);
  for (const each of all) {
    const isNew = epochAfter(each) !== null && !listed.some(({ at }) => Math.abs(at - each.at) < sameMs);
    // The page's own member may tell of it in a moment, so it is not played as live.
    if (each.self !== own && (each === linked || isNew)) listed.push({ ...each, heardMs: -Infinity });
  }
  return listed;
}

/** Returns the epoch in which an election ended, or null while it is in progress. */
function epochAfter({ events }: Election): number | null {
  const last = events.at(-1);
  return last?.kind === "role" && !isSearching(last.role) ? last.epoch : null;
}

/** Returns the first election of each epoch. In later ones, a member only rejoined the existing leader. */
export function leaderChanges(elections: readonly Election[]): Election[] {
  return elections
    .toSorted((a, b) => a.at - b.at)
    .filter((each, i, all) => all.findIndex((other) => epochAfter(other) === epochAfter(each)) === i);
}

/** Returns the members as far as the steps of an earlier transaction tell of them. */
export function membersThen({ steps }: TxnEvent, members: readonly Member[]): Member[] {
  return members.map((member) =>
    steps.length === 0
      ? member
      : { ...member, role: steps.some(({ id }) => id === member.id) ? "follower" : "unknown" },
  );
}

/** Writes that a reader can choose from. */
const writesMax = 30;

/**
 * Returns what can be told, oldest first: elections, the last writes, and one that a reader has `chosen`. The
 * page speaks to its own server, so it knows whom its session has asked.
 */
export function storyTitles(
  { id, members, epoch }: Pick<ServerEvent, "id" | "members" | "epoch">,
  txns: readonly (TxnEvent & Heard)[],
  elections: readonly Election[],
  chosen: string | undefined,
  ownSession: string | undefined,
): readonly StoryTitle[] {
  const last = txns.slice(-writesMax);
  const earlier = txns.filter((txn) => txn.zxid === chosen && !last.includes(txn));
  const ofWrites = [...earlier, ...last].map((txn): StoryTitle => ({
    key: txn.zxid,
    kind: txn.type === "createSession" || txn.type === "closeSession" ? "session" : "write",
    title: txnTitle(txn),
    at: txn.at,
    heardMs: txn.heardMs,
    tell: () =>
      writeStory(
        txn,
        txn.members,
        txn.via ?? (txn.session === ownSession ? id : null),
        epoch ?? 0,
        txn.heardMs === -Infinity,
      ),
  }));
  const ofElections = elections.map((election): StoryTitle => ({
    key: keyOf(election),
    kind: "election",
    title: election.self === id ? "leader election" : `leader election (member ${election.self})`,
    at: election.at,
    heardMs: election.heardMs,
    tell: () => electionStory(election, members),
  }));
  return [...ofWrites, ...ofElections].sort((a, b) => a.at - b.at);
}
