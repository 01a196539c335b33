import type { ACL } from "../../../protocol/records/client.ts";
import type { FiguresAnswer, FiguresEvent, RoleEvent, VoteEvent } from "../../core/stats/feedForm.ts";
import { joinFigures, spanOf } from "../../core/stats/joinFigures.ts";
import type { WatchedTxn } from "./txnWatch.ts";

const hourMs = 3_600_000;
/** Figures that are kept as they came: ten minutes of a server at work. Older ones are joined. */
const secondsMax = 600;
const coarseMs = 10_000;
const coarseMax = hourMs / coarseMs;
/** Votes and roles. An election of three members has about ten. */
const ballotsMax = 1000;
/** Memory for the newest transactions, and as much again for a sample of older ones. */
const txnBytesMax = 1.5 * 1024 * 1024;
/** Least time between two transactions of that sample. */
const sampleMs = 5000;
/** A transaction that would take more memory is kept without its paths. */
const oneTxnBytesMax = 64 * 1024;

/** Figures, and their end on the steady clock. */
type Timed = FiguresEvent & { readonly endMs: number };

/**
 * What a server remembers for consoles that are opened later. It takes at most 4 MB: the bounds above, and
 * less than 1 MB for figures, votes and roles.
 */
export class LastHour {
  readonly #seconds: Timed[] = [];
  readonly #coarse: Timed[] = [];
  readonly #ballots: (VoteEvent | RoleEvent)[] = [];
  readonly #newest = new TxnShelf();
  readonly #sample = new TxnShelf();
  #sampledMs = -Infinity;

  /** @param endMs The present time of the steady clock. */
  addFigures(figures: FiguresEvent, endMs: number): void {
    this.#seconds.push({ ...figures, endMs });
    const oldest = this.#seconds.length > secondsMax ? this.#seconds.shift() : undefined;
    if (oldest === undefined) return;
    const last = this.#coarse.at(-1);
    // Nothing is joined across a time without figures, which is one without a role.
    const follows = last !== undefined && oldest.endMs - last.endMs < spanOf(oldest) + 500;
    if (follows && spanOf(last) < coarseMs) this.#coarse[this.#coarse.length - 1] = joinFigures(last, oldest);
    else if (this.#coarse.push(oldest) > coarseMax) this.#coarse.shift();
  }

  /** Returns the figures of the hour before a time of the steady clock. */
  figures(nowMs: number): FiguresAnswer["figures"] {
    return [...this.#coarse, ...this.#seconds]
      .filter(({ endMs }) => nowMs - endMs < hourMs)
      .map(({ endMs, ...figures }) => ({ ...figures, agoMs: Math.round(nowMs - endMs) }));
  }

  addBallot(ballot: VoteEvent | RoleEvent): void {
    if (this.#ballots.push(ballot) > ballotsMax) this.#ballots.shift();
  }

  /** The last votes and roles, oldest first. They are rare, so they stay beyond the hour. */
  get ballots(): readonly (VoteEvent | RoleEvent)[] {
    return this.#ballots;
  }

  /** Keeps a transaction. One that comes again, because it is committed now, keeps its place. */
  addTxn(txn: WatchedTxn): void {
    for (const old of this.#newest.put(txn)) {
      if (old.startMs - this.#sampledMs < sampleMs) continue;
      this.#sampledMs = old.startMs;
      this.#sample.put(old);
    }
  }

  get txns(): readonly WatchedTxn[] {
    return [...this.#sample.txns(), ...this.#newest.txns()];
  }
}

/** Transactions within `txnBytesMax`. */
class TxnShelf {
  readonly #byZxid = new Map<bigint, { readonly txn: WatchedTxn; readonly bytes: number }>();
  #bytes = 0;

  /** Returns the oldest ones, which have made room. */
  put(given: WatchedTxn): WatchedTxn[] {
    const isLarge = bytesOf(given) > oneTxnBytesMax;
    const parts = isLarge ? given.parts.map(({ type }) => ({ type, path: null, acls: null })) : given.parts;
    // The copy does not grow when the transaction is committed.
    const txn = { ...given, parts, steps: given.steps.slice() };
    const bytes = bytesOf(txn);
    this.#bytes += bytes - (this.#byZxid.get(txn.zxid)?.bytes ?? 0);
    this.#byZxid.set(txn.zxid, { txn, bytes });
    const dropped: WatchedTxn[] = [];
    for (const [zxid, oldest] of this.#byZxid) {
      if (this.#bytes <= txnBytesMax) break;
      this.#byZxid.delete(zxid);
      this.#bytes -= oldest.bytes;
      dropped.push(oldest.txn);
    }
    return dropped;
  }

  txns(): WatchedTxn[] {
    return Array.from(this.#byZxid.values(), ({ txn }) => txn);
  }
}

/** Returns the most memory that a transaction can hold. Its ACLs count, since their znodes may go. */
function bytesOf({ steps, parts }: WatchedTxn): number {
  let bytes = 500 + 80 * steps.length;
  for (const { path, acls } of parts) {
    bytes += 150 + 2 * (path?.length ?? 0);
    for (const acl of acls ?? []) bytes += bytesOfAcl(acl);
  }
  return bytes;
}

function bytesOfAcl(acl: readonly ACL[]): number {
  if (acl.length > oneTxnBytesMax / 150) return oneTxnBytesMax;
  return acl.reduce((sum, { id }) => sum + 150 + 2 * ((id.scheme?.length ?? 0) + (id.id?.length ?? 0)), 60);
}
