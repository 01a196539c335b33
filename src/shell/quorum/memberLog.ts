import { PeerState, type Notification } from "../../../protocol/records/election.ts";
import { steadyMs, wallMs } from "../../node/realTime.ts";

/** A vote that this server has sent, or heard from another one. */
export interface LoggedVote {
  readonly kind: "vote";
  readonly at: number;
  readonly from: bigint;
  /** Null if the voter supports nobody yet. */
  readonly leader: bigint | null;
  readonly round: bigint;
  readonly epoch: bigint;
  readonly zxid: bigint;
  readonly state: number;
}

/** This server has begun a role, or looks for a leader. */
export interface LoggedRole {
  readonly kind: "role";
  readonly at: number;
  readonly mode: "leader" | "follower" | "observer" | "read-only" | "looking";
  /** The epoch of the history that it had then. */
  readonly epoch: number;
  /** Who led then. Null if nobody did. */
  readonly leader: bigint | null;
}

/** When a server was heard last, and when a connection to it has ended since, on the monotonic clock. */
interface Contact {
  readonly heardMs: number;
  readonly lostMs: number | null;
}

const entriesMax = 200;
const noZxid = -1n;

/** The last votes and roles of a member, so that somebody who looks later sees how its leader was elected. */
export class MemberLog {
  #entries: (LoggedVote | LoggedRole)[] = [];
  /** Number of entries so far. */
  #count = 0;
  /** The last vote of each server, since an unchanged one is sent to each of the others, and repeated. */
  readonly #lastBySid = new Map<bigint, string>();
  readonly #contacts = new Map<bigint, Contact>();

  voted(from: bigint, { leader, zxid, electionEpoch, peerEpoch, state }: Notification): void {
    this.#touch(from, { heardMs: steadyMs(), lostMs: null });
    const text = [leader, zxid, electionEpoch, peerEpoch, state].join();
    // A voter without a candidate names the receiver.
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
   * A connection to another server has ended, for votes or for transactions.
   *
   * @param silentMs How long nothing had come over it. If that is unknown, an earlier loss still counts.
   */
  lost(sid: bigint, silentMs = this.lostForMs(sid) ?? 0): void {
    const { heardMs = -Infinity } = this.#contacts.get(sid) ?? {};
    this.#touch(sid, { heardMs, lostMs: steadyMs() - silentMs });
  }

  #touch(sid: bigint, contact: Contact): void {
    // Anybody can call with any id.
    if (this.#contacts.size >= entriesMax && !this.#contacts.has(sid)) this.#contacts.clear();
    this.#contacts.set(sid, contact);
  }

  /** Returns for how long no connection to a server is known. Null if none was lost since it was heard. */
  lostForMs(sid: bigint): number | null {
    const lostMs = this.#contacts.get(sid)?.lostMs ?? null;
    return lostMs === null ? null : steadyMs() - lostMs;
  }

  /** Returns for how long no vote of a server has come. Infinity if there was none. */
  silentForMs(sid: bigint): number {
    return steadyMs() - (this.#contacts.get(sid)?.heardMs ?? -Infinity);
  }

  #add(entry: LoggedVote | LoggedRole): void {
    this.#count++;
    this.#entries.push(entry);
    if (this.#entries.length > 2 * entriesMax) this.#entries = this.#entries.slice(-entriesMax);
  }

  /** Number of entries so far. */
  get count(): number {
    return this.#count;
  }

  /** Returns the entries after the first `seen` ones, as far as they are kept. */
  since(seen: number): readonly (LoggedVote | LoggedRole)[] {
    const fresh = Math.min(this.#count - seen, entriesMax);
    return fresh <= 0 ? [] : this.#entries.slice(-fresh);
  }
}
