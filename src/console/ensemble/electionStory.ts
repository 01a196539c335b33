import type { Member, RoleEvent, VoteEvent } from "../../core/stats/feedForm.ts";
import { capital, listed, quorumOf, votersOf, type Mark, type Scene, type Story } from "./scene.ts";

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
  const teller = new ElectionTeller(election, members);
  for (const event of election.events)
    if (event.kind === "vote") teller.vote(event);
    else teller.role(event);
  teller.flush();
  return { scenes: teller.scenes, client: null, zxid: null, isOpen: !teller.isOver };
}

class ElectionTeller {
  readonly scenes: Scene[] = [];
  winner: number | null = null;
  isOver = false;
  readonly #election: Omit<Election, "heardMs">;
  readonly #voters: readonly number[];
  readonly #votes = new Map<number, Vote>();
  readonly #gone = new Set<number>();
  /** Voters that sent nothing during the election, and may be partitioned. */
  readonly #unheard: readonly number[];
  /** First votes wait for each other, because all of them make one scene. */
  #first: Vote[] = [];

  constructor(election: Omit<Election, "heardMs">, members: readonly Member[]) {
    const { before, self } = election;
    this.#election = election;
    this.#voters = votersOf(members);
    const heard = new Set(
      election.events.flatMap((event) => (event.kind === "vote" ? [event.from, event.for] : event.id)),
    );
    this.#unheard = this.#voters.filter((id) => !heard.has(id));
    const isLost = before !== null && before !== self;
    if (isLost) this.#gone.add(before);
    this.#add({
      chapter: "No leader",
      sentence: isLost
        ? `Member ${self} loses contact with the leader, member ${before}, and starts an election.`
        : `Member ${self} has no leader and starts an election.`,
      afterMs: 0,
    });
  }

  #add(scene: Pick<Scene, "chapter" | "sentence"> & Partial<Scene>): void {
    const marks = new Map<number, Mark>();
    for (const id of this.#unheard) marks.set(id, { isUnknown: true });
    for (const id of this.#gone) marks.set(id, { isGone: true });
    for (const [id, vote] of this.#votes) marks.set(id, { ballot: vote });
    this.scenes.push({ messages: [], tally: null, leader: null, afterMs: null, ...scene, marks });
  }

  vote(event: VoteEvent): void {
    if (this.isOver || !isVote(event) || !this.#voters.includes(event.from)) return;
    const before = this.#votes.get(event.from) ?? this.#first.find(({ from }) => from === event.from);
    if (before?.for === event.for && before.round === event.round) return;
    this.#gone.delete(event.from);
    // Somebody has heard the candidate.
    this.#gone.delete(event.for);
    if (before === undefined || before.round !== event.round) {
      this.#first = [...this.#first.filter(({ from }) => from !== event.from), event];
      return;
    }
    this.flush();
    this.#votes.set(event.from, event);
    // Those who come round later change nothing any more.
    if (this.winner === event.for) return;
    this.#add({
      chapter: "Vote",
      sentence: `Member ${event.from} changes its vote to member ${event.for}: ${whyBetter(event, before)}.`,
      messages: this.#sent(event),
      tally: this.#tally(event.for),
      afterMs: event.at - this.#election.at,
    });
    this.#count(event);
  }

  /** Tells the first votes that have gathered. */
  flush(): void {
    if (this.#first.length === 0) return;
    const votes = this.#first;
    this.#first = [];
    for (const vote of votes) this.#votes.set(vote.from, vote);
    if (this.winner !== null) return votes.forEach((vote) => this.#count(vote));
    const last = votes[votes.length - 1];
    this.#add({
      chapter: "Vote",
      sentence: `${firstVotes(votes)}.`,
      messages: votes.flatMap((vote) => this.#sent(vote)),
      tally: this.#tally(last.for),
      afterMs: last.at - this.#election.at,
    });
    for (const vote of votes) this.#count(vote);
  }

  role({ at, id, role, epoch, leader }: RoleEvent): void {
    if (this.isOver || isSearching(role)) return;
    this.flush();
    this.isOver = true;
    this.winner = role === "leader" ? id : (leader ?? this.winner);
    const winner = this.winner;
    const leads =
      winner === null ? `Member ${id} has found the leader` : `Member ${winner} leads epoch ${epoch}`;
    this.#add({
      chapter: "Leader",
      sentence: `${leads}. Followers synchronize with it, and writes resume.`,
      leader: winner,
      afterMs: at - this.#election.at,
    });
  }

  /** A vote goes to all other voters, but is only drawn on links that are known to work. */
  #sent({ from, for: candidate, state }: Vote): Scene["messages"] {
    if (state !== "looking") return [];
    return this.#voters
      .filter((to) => to !== from && !this.#gone.has(to) && !this.#unheard.includes(to))
      .map((to) => ({ from, to, kind: "vote", label: `vote for ${candidate}` }));
  }

  #supporters(candidate: number): number[] {
    return this.#voters.filter((id) => this.#votes.get(id)?.for === candidate);
  }

  #tally(candidate: number): Scene["tally"] {
    const yes = this.#supporters(candidate).length;
    return { yes, voters: this.#voters.length, what: `vote for member ${candidate}` };
  }

  #count({ for: candidate, at }: Vote): void {
    const supporters = this.#supporters(candidate);
    if (this.winner === candidate || supporters.length < quorumOf(this.#voters.length)) return;
    this.winner = candidate;
    this.#add({
      chapter: "Quorum",
      sentence: `Members ${listed(supporters)} vote for member ${candidate}. ${supporters.length} of ${this.#voters.length} is a quorum, so it is elected.`,
      tally: this.#tally(candidate),
      afterMs: at - this.#election.at,
    });
  }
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
