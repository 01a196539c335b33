import type { ACL } from "../../../protocol/records/client.ts";
import type { FiguresAnswer, FiguresEvent, RoleEvent, VoteEvent } from "../../core/stats/feedForm.ts";
import { joinFigures, spanOf } from "../../core/stats/joinFigures.ts";
import type { WatchedTxn } from "./txnWatch.ts";

const hourMs = 3_600_000;
/** Number of samples retained at full resolution: ten minutes on a busy server. Older samples are merged. */
const secondsMax = 600;
const coarseMs = 10_000;
const coarseMax = hourMs / coarseMs;
/** Maximum number of vote and role events. An election among three members produces about ten. */
const ballotsMax = 1000;
/**
 * Memory budget for the newest transactions. The sample of older transactions has a separate budget of the
 * same size.
 */
const txnBytesMax = 1.5 * 1024 * 1024;
/** Minimum interval between transactions in that sample. */
const sampleMs = 5000;
/** A transaction that exceeds this size in memory is stored without its paths. */
const oneTxnBytesMax = 64 * 1024;

/** A metrics sample and its end time on the monotonic clock. */
type Timed = FiguresEvent & { readonly endMs: number };

/**
 * The history that a server retains for consoles opened later. Uses at most 4 MB: the budgets above, plus
 * less than 1 MB for metrics, votes and roles.
 */
export class LastHour {
  readonly #seconds: Timed[] = [];
  readonly #coarse: Timed[] = [];
  readonly #ballots: (VoteEvent | RoleEvent)[] = [];
  readonly #newest = new TxnShelf();
  readonly #sample = new TxnShelf();
  #sampledMs = -Infinity;

  /** @param endMs Current time on the monotonic clock. */
  addFigures(figures: FiguresEvent, endMs: number): void {
    this.#seconds.push({ ...figures, endMs });
    const oldest = this.#seconds.length > secondsMax ? this.#seconds.shift() : undefined;
    if (oldest === undefined) return;
    const last = this.#coarse.at(-1);
    // Never merge across a gap in the samples, which marks a period without a role.
    const follows = last !== undefined && oldest.endMs - last.endMs < spanOf(oldest) + 500;
    if (follows && spanOf(last) < coarseMs) this.#coarse[this.#coarse.length - 1] = joinFigures(last, oldest);
    else if (this.#coarse.push(oldest) > coarseMax) this.#coarse.shift();
  }

  /** Returns the metrics for the hour before the given monotonic time. */
  figures(nowMs: number): FiguresAnswer["figures"] {
    return [...this.#coarse, ...this.#seconds]
      .filter(({ endMs }) => nowMs - endMs < hourMs)
      .map(({ endMs, ...figures }) => ({ ...figures, agoMs: Math.round(nowMs - endMs) }));
  }

  addBallot(ballot: VoteEvent | RoleEvent): void {
    if (this.#ballots.push(ballot) > ballotsMax) this.#ballots.shift();
  }

  /**
   * The most recent votes and role changes, oldest first. They are rare, so they are retained for longer than
   * an hour.
   */
  get ballots(): readonly (VoteEvent | RoleEvent)[] {
    return this.#ballots;
  }

  /** Stores a transaction. A transaction that is added again after its commit keeps its position. */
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

/** A transaction buffer limited to `txnBytesMax`. */
class TxnShelf {
  readonly #byZxid = new Map<bigint, { readonly txn: WatchedTxn; readonly bytes: number }>();
  #bytes = 0;

  /** Adds a transaction and returns the oldest ones that were evicted to make space. */
  put(given: WatchedTxn): WatchedTxn[] {
    const isLarge = bytesOf(given) > oneTxnBytesMax;
    const parts = isLarge ? given.parts.map(({ type }) => ({ type, path: null, acls: null })) : given.parts;
    // Store a copy, which does not grow when the transaction is committed.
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

/**
 * Returns an upper bound on the memory that a transaction retains. Its ACLs are included because their znodes
 * may be deleted.
 */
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
