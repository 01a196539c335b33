import type { Member } from "../../core/stats/feedForm.ts";

/**
 * One moment of a story that the stage plays: what a reader sees move, what each member shows afterwards, and
 * the sentence that says it.
 */
export interface Scene {
  readonly chapter: Chapter;
  readonly sentence: string;
  /** What travels, all at the same time. */
  readonly messages: readonly Message[];
  /** By member: what its card shows once the messages have arrived. */
  readonly marks: ReadonlyMap<number, Mark>;
  readonly tally: Tally | null;
  /** Whom the members follow in this scene, or null while nobody leads. */
  readonly leader: number | null;
  /** When it really happened, counted from the begin of the story. Null where no clock has seen it. */
  readonly afterMs: number | null;
}

export const emptyScene = { messages: [], tally: null, leader: null, afterMs: null };

type Chapter =
  | "Request"
  | "Forward"
  | "Proposal"
  | "Ack"
  | "Commit"
  | "Reply"
  | "No leader"
  | "Vote"
  | "Quorum"
  | "Leader";

/** Where a message begins or ends: at a member, by its id, or at the client. */
export type Place = number | "client";

export interface Message {
  readonly from: Place;
  readonly to: Place;
  readonly kind: "request" | "proposal" | "ack" | "commit" | "reply" | "vote";
  /** The word on it, as the protocol has it. */
  readonly label: string;
}

/** What a member's card shows below its role. */
export interface Mark {
  /** How far the written transaction has come in its log. */
  readonly entry?: "received" | "synced" | "committed";
  /** For whom it votes, and the last transaction of that member. */
  readonly ballot?: { readonly for: number; readonly zxid: string };
  /** It cannot be heard. */
  readonly isGone?: boolean;
  /** Nobody has told how it is. */
  readonly isUnknown?: boolean;
}

/** How many of the voters have said yes, and how many must. */
export interface Tally {
  readonly yes: number;
  readonly voters: number;
  readonly what: string;
}

/** A write or an election, told from its begin to its end. */
export interface Story {
  readonly scenes: readonly Scene[];
  /** The session that writes, and the member that it speaks to. Null if nobody knows, and in an election. */
  readonly client: { readonly session: string; readonly at: number } | null;
  /** What the write has become, or null in an election. */
  readonly zxid: string | null;
  /** Whether more scenes may follow. */
  readonly isOpen: boolean;
}

/** A story that can be told. */
export interface StoryTitle {
  /** Differs from that of all others. */
  readonly key: string;
  readonly kind: "election" | "write" | "session";
  readonly title: string;
  /** When it happened, by the clock of the server. */
  readonly at: number;
  /** When the page heard of it last. See `Heard`. */
  readonly heardMs: number;
  readonly tell: () => Story;
}

/** Returns the members whose votes and acks count. */
export function votersOf(members: readonly Member[]): number[] {
  return members
    .filter(({ role, isObserver }) => role !== "observer" && isObserver !== true)
    .map(({ id }) => id);
}

/** Returns how many of the voters make a quorum. */
export function quorumOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/** Returns `1`, `1 and 2` or `1, 2 and 3`. */
export function listed(ids: readonly number[]): string {
  return new Intl.ListFormat("en-GB").format(ids.map(String));
}

/** Returns a text with a capital letter at its begin. */
export function capital(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1);
}
