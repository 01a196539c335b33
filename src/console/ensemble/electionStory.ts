import type { Member, RoleEvent, VoteEvent } from "../../core/stats/feedForm.ts";
import {
  capital,
  emptyScene,
  listed,
  quorumOf,
  votersOf,
  type Mark,
  type Scene,
  type Story,
} from "./scene.ts";

/** What one election is told from. */
export interface Election {
  /** When it began. */
  readonly at: number;
  /** The server that tells it. */
  readonly self: number;
  /** The leader before, or null if there was none. */
  readonly before: number | null;
  /** When the page heard of it last. See `Heard`. */
  readonly heardMs: number;
  /** In the order of time. */
  readonly events: readonly (VoteEvent | RoleEvent)[];
}

/** Tells an election as one of its members has seen it. */
export function electionStory(election: Omit<Election, "heardMs">, members: readonly Member[]): Story {
  const { self, before: former, events } = election;
  const voters = votersOf(members);
  const heard = new Set(
    events.flatMap((event) => (event.kind === "vote" ? [event.from, event.for] : event.id)),
  );
  // Voters that sent nothing during the election may be partitioned.
  const unheard = voters.filter((id) => !heard.has(id));
  const gone = new Set(former === null || former === self ? [] : [former]);
  const votes = new Map<number, Vote>();
  const scenes: Scene[] = [];
  let winner: number | null = null;
  // First votes wait for each other, because all of them make one scene.
  let first: Vote[] = [];

  const add = (chapter: Scene["chapter"], sentence: string, at: number, more: Partial<Scene> = {}): void => {
    const marks = new Map<number, Mark>();
    for (const id of unheard) marks.set(id, { isUnknown: true });
    for (const id of gone) marks.set(id, { isGone: true });
    for (const [id, ballot] of votes) marks.set(id, { ballot });
    scenes.push({ ...emptyScene, chapter, sentence, marks, afterMs: at - election.at, ...more });
  };
  // A vote goes to all other voters, but is only drawn on links that are known to work.
  const sent = ({ from, for: candidate, state }: Vote): Scene["messages"] =>
    voters
      .filter((to) => state === "looking" && to !== from && !gone.has(to) && !unheard.includes(to))
      .map((to) => ({ from, to, kind: "vote", label: `vote for ${candidate}` }));
  const supporters = (vote: Vote): number[] => voters.filter((id) => votes.get(id)?.for === vote.for);
  const tally = (vote: Vote): Scene["tally"] => {
    return { yes: supporters(vote).length, voters: voters.length, what: `vote for member ${vote.for}` };
  };
  const count = (vote: Vote): void => {
    const ids = supporters(vote);
    if (winner === vote.for || ids.length < quorumOf(voters.length)) return;
    winner = vote.for;
    const sentence = `Members ${listed(ids)} vote for member ${winner}. ${ids.length} of ${voters.length} is a quorum, so it is elected.`;
    add("Quorum", sentence, vote.at, { tally: tally(vote) });
  };
  const flush = (): void => {
    const last = first.at(-1);
    for (const vote of first) votes.set(vote.from, vote);
    if (last !== undefined && winner === null)
      add("Vote", `${firstVotes(first)}.`, last.at, { messages: first.flatMap(sent), tally: tally(last) });
    first.splice(0).forEach(count);
  };

  const cause = gone.size > 0 ? `loses contact with the leader, member ${former},` : "has no leader";
  add("No leader", `Member ${self} ${cause} and starts an election.`, election.at);
  for (const event of events) {
    if (event.kind === "role") {
      if (isSearching(event.role)) continue;
      flush();
      const leader = event.role === "leader" ? event.id : (event.leader ?? winner);
      const leads =
        leader === null
          ? `Member ${event.id} has found the leader`
          : `Member ${leader} leads epoch ${event.epoch}`;
      add("Leader", `${leads}. Followers synchronize with it, and writes resume.`, event.at, { leader });
      return { scenes, client: null, zxid: null, isOpen: false };
    }
    if (!isVote(event) || !voters.includes(event.from)) continue;
    const before = votes.get(event.from) ?? first.find(({ from }) => from === event.from);
    if (before?.for === event.for && before.round === event.round) continue;
    gone.delete(event.from);
    // Somebody has heard the candidate.
    gone.delete(event.for);
    if (before?.round !== event.round) {
      first = [...first.filter(({ from }) => from !== event.from), event];
      continue;
    }
    flush();
    votes.set(event.from, event);
    // Those who come round later change nothing any more.
    if (winner === event.for) continue;
    const sentence = `Member ${event.from} changes its vote to member ${event.for}: ${whyBetter(event, before)}.`;
    add("Vote", sentence, event.at, { messages: sent(event), tally: tally(event) });
    count(event);
  }
  flush();
  return { scenes, client: null, zxid: null, isOpen: true };
}

/** Tells whether a member with this role has no leader. One that serves reads alone looks for one, too. */
export function isSearching(role: RoleEvent["role"]): boolean {
  return role === "looking" || role === "read-only";
}

type Vote = VoteEvent & { readonly for: number };

function isVote(event: VoteEvent): event is Vote {
  return event.for !== null;
}

/** Says why a voter prefers a candidate. This is the order in which FastLeaderElection compares them. */
function whyBetter(vote: Vote, before: Vote): string {
  if (vote.epoch > before.epoch) return `it has a higher epoch (${vote.epoch} versus ${before.epoch})`;
  if (BigInt(vote.zxid) > BigInt(before.zxid)) return `it has a higher zxid (${vote.zxid})`;
  if (vote.zxid === before.zxid && vote.for > before.for)
    return `both are at zxid ${vote.zxid}, so the higher server ID wins`;
  return "the previous candidate is unreachable";
}

function firstVotes(votes: readonly Vote[]): string {
  const own = votes.filter((vote) => vote.for === vote.from && vote.state === "looking");
  const others = votes.filter((vote) => !own.includes(vote));
  const texts = others.map(({ from, for: candidate, state }) =>
    state === "looking"
      ? `member ${from} votes for member ${candidate}`
      : from === candidate
        ? `member ${from} is already the leader`
        : `member ${from} already follows member ${candidate}`,
  );
  if (own.length === 1) texts.unshift(`member ${own[0].from} votes for itself`);
  if (own.length > 1)
    texts.unshift(`members ${listed(own.map(({ from }) => from))} first vote for themselves`);
  return capital(texts.join(", and "));
}
