import { PeerState, type Notification } from "../../../protocol/records/election.ts";
import { steadyMs, wallMs } from "../../node/realTime.ts";

/** A vote that this server sent or received. */
export interface LoggedVote {
  readonly kind: "vote";
  readonly at: number;
  readonly from: bigint;
  /** Null if the voter has no candidate yet. */
  readonly leader: bigint | null;
  readonly round: bigint;
  readonly epoch: bigint;
  readonly zxid: bigint;
  readonly state: number;
}

/** Records that this server took on a role or entered leader election. */
export interface LoggedRole {
  readonly kind: "role";
  readonly at: number;
  readonly mode: "leader" | "follower" | "observer" | "read-only" | "looking";
  /** The server's current epoch at that time. */
  readonly epoch: number;
  /** The leader at that time, or null if there was none. */
  readonly leader: bigint | null;
}

/** Monotonic times of the last message from a server and of any connection loss since then. */
interface Contact {
  readonly heardMs: number;
  readonly lostMs: number | null;
}

const entriesMax = 200;
const noZxid = -1n;

/** A member's recent votes and role changes, retained so that the last election can be inspected later. */
export class MemberLog {
  #entries: (LoggedVote | LoggedRole)[] = [];
  /** Total number of entries ever added. */
  #count = 0;
  /**
   * Each server's last vote, used for deduplication: the same vote is sent to every other server and is also
   * resent.
   */
  readonly #lastBySid = new Map<bigint, string>();
  readonly #contacts = new Map<bigint, Contact>();

  voted(from: bigint, { leader, zxid, electionEpoch, peerEpoch, state }: Notification): void {
    this.#touch(from, { heardMs: steadyMs(), lostMs: null });
    const text = [leader, zxid, electionEpoch, peerEpoch, state].join();
    // A voter without a candidate puts the recipient's ID in the leader field.
    const isNobody = zxid === noZxid && state === PeerState.LOOKING;
    if (this.#lastBySid.get(from) === text || (isNobody && this.#lastBySid.get(from) === "nobody")) return;
    if (this.#lastBySid.size >= entriesMax) this.#lastBySid.clear();
    this.#lastBySid.set(from, isNobody ? "nobody" : text);
    const vote = { leader: isNobody ? null : leader, round: electionEpoch, epoch: peerEpoch, zxid, state };
    this.#add({ kind: "vote", at: wallMs(), from, ...vote });
  }

  began(mode: LoggedRole["mode"], epoch: number, leader: bigint | null): void {
    if (mode === "looking") this.#lastBySid.clear();
    this.#add({ kind: "role", at: wallMs(), mode, epoch, leader });
  }

  /**
   * Records the loss of an election or quorum connection to another server.
   *
   * @param silentMs How long the connection had been idle. If unknown, the time of an earlier loss is
   *   preserved.
   */
  lost(sid: bigint, silentMs = this.lostForMs(sid) ?? 0): void {
    const { heardMs = -Infinity } = this.#contacts.get(sid) ?? {};
    this.#touch(sid, { heardMs, lostMs: steadyMs() - silentMs });
  }

  #touch(sid: bigint, contact: Contact): void {
    // Limit the map's size, because a peer can claim any ID.
    if (this.#contacts.size >= entriesMax && !this.#contacts.has(sid)) this.#contacts.clear();
    this.#contacts.set(sid, contact);
  }

  /**
   * Returns the time since the connection to a server was lost, or null if no connection has been lost since
   * its last vote.
   */
  lostForMs(sid: bigint): number | null {
    const lostMs = this.#contacts.get(sid)?.lostMs ?? null;
    return lostMs === null ? null : steadyMs() - lostMs;
  }

  /** Returns the time since a server's last vote, or Infinity if it has never voted. */
  silentForMs(sid: bigint): number {
    return steadyMs() - (this.#contacts.get(sid)?.heardMs ?? -Infinity);
  }

  #add(entry: LoggedVote | LoggedRole): void {
    this.#count++;
    this.#entries.push(entry);
    if (this.#entries.length > 2 * entriesMax) this.#entries = this.#entries.slice(-entriesMax);
  }

  /** Total number of entries ever added. */
  get count(): number {
    return this.#count;
  }

  /** Returns the entries after the first `seen`, excluding any that have been discarded. */
  since(seen: number): readonly (LoggedVote | LoggedRole)[] {
    const fresh = Math.min(this.#count - seen, entriesMax);
    return fresh <= 0 ? [] : this.#entries.slice(-fresh);
  }
}
