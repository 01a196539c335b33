import { assert } from "../../assert.ts";
import { Fifo } from "../../fifo.ts";
import type { QuorumVerifier } from "../../quorum/quorumVerifier.ts";

/** The part of a proposal that the broadcast uses. */
export interface Proposed {
  readonly zxid: bigint;
}

/**
 * Maximum number of proposals committed per call, which is about 20 ms of work. More than this are in flight
 * only when thousands of clients write concurrently.
 */
export const commitsAtOnceMax = 2000;

/** The quorum that applies to proposals starting at `fromZxid`. */
interface QuorumSpan {
  readonly fromZxid: bigint;
  readonly quorum: QuorumVerifier;
}

/**
 * The leader side of the ZAB broadcast phase. Tracks proposals and acks, and commits in zxid order. A
 * proposal is committed once a quorum has it on disk and all earlier proposals are committed. Each server's
 * acks arrive in order, so only its latest ack is stored. On a standalone server, the server's own ack forms
 * a quorum.
 *
 *     propose(7) propose(8) propose(9)      ack(sid, 8): sid has 7 and 8 on disk      commit(7) commit(8)
 *
 * A reconfiguration changes the quorum. While it is in flight, proposals need a quorum in both
 * configurations. Once it is committed, later proposals only need a quorum in the new configuration.
 */
export class LeaderBroadcast<P extends Proposed> {
  readonly #commit: (proposal: P) => void;
  readonly #ackedZxidBySid = new Map<bigint, bigint>();
  /** Ordered oldest first. The first span contains the oldest uncommitted proposal. */
  readonly #spans: QuorumSpan[];
  /** Reused across calls so that handling an ack does not allocate. */
  readonly #ackers = new Set<bigint>();
  readonly #outstanding = new Fifo<P>();
  #isStopped = false;
  /** Remaining commit budget for the current call. */
  #room = 0;
  #isBehind = false;

  constructor(quorum: QuorumVerifier, commit: (proposal: P) => void) {
    this.#spans = [{ fromZxid: 0n, quorum }];
    this.#commit = commit;
  }

  /** Number of proposals that are not committed yet. */
  get outstandingCount(): number {
    return this.#outstanding.length;
  }

  /** The uncommitted proposals, oldest first. */
  outstanding(): Iterable<P> {
    return this.#outstanding;
  }

  ackedZxidOf(sid: bigint): bigint | null {
    return this.#ackedZxidBySid.get(sid) ?? null;
  }

  /** Sets the quorum for proposals starting at `fromZxid`. */
  useQuorum(quorum: QuorumVerifier, fromZxid: bigint): void {
    const last = this.#spans[this.#spans.length - 1];
    assert(fromZxid >= last.fromZxid, "a quorum was changed for proposals that an earlier one decides on");
    this.#spans.push({ fromZxid, quorum });
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Stops all further commits. */
  stop(): void {
    this.#isStopped = true;
  }

  propose(proposal: P): void {
    this.#outstanding.push(proposal);
  }

  /**
   * Records that server `sid` has all proposals up to `zxid` on disk. Commits, in order, any proposals that
   * reach a quorum as a result.
   */
  ack(sid: bigint, zxid: bigint): void {
    const before = this.#ackedZxidBySid.get(sid);
    if (before !== undefined && before >= zxid) return;
    this.#ackedZxidBySid.set(sid, zxid);
    // A proposal that had a quorum before this ack is already committed.
    const oldest = this.#outstanding.first();
    if (oldest !== null && zxid >= oldest.zxid) this.decideAnew();
  }

  /**
   * Records that server `sid` is truncating its log to `zxid`, so it must acknowledge later proposals again.
   */
  cut(sid: bigint, zxid: bigint): void {
    const acked = this.#ackedZxidBySid.get(sid);
    if (acked !== undefined && acked > zxid) this.#ackedZxidBySid.set(sid, zxid);
  }

  /** Commits, in order, the proposals that have a quorum. The quorum may have changed since the last ack. */
  decideAnew(): void {
    this.#room = commitsAtOnceMax;
    this.#isBehind = false;
    while (this.#commitDecided());
  }

  /**
   * Whether `decideAnew` has proposals left to commit. A slow disk can acknowledge more proposals in one
   * batch than a single call commits.
   */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /**
   * Commits the proposals that the current span's quorum has acknowledged. Returns whether the next span may
   * have more to commit.
   */
  #commitDecided(): boolean {
    const oldest = this.#outstanding.first();
    if (oldest === null) return false;
    this.#enterTerm(oldest.zxid);
    const decided = this.#decidedZxid(this.#spans[0].quorum, oldest.zxid);
    if (decided === null) return false;
    while (!this.#isStopped) {
      const next = this.#outstanding.first();
      if (next === null) return false;
      if (this.#spans.length > 1 && next.zxid >= this.#spans[1].fromZxid) return true;
      if (next.zxid > decided) return false;
      if (this.#room-- <= 0) {
        this.#isBehind = true;
        return false;
      }
      this.#outstanding.shift();
      this.#commit(next);
    }
    return false;
  }

  /** Drops spans whose proposals are all committed. `zxid` identifies the oldest uncommitted proposal. */
  #enterTerm(zxid: bigint): void {
    while (this.#spans.length > 1 && this.#spans[1].fromZxid <= zxid) this.#spans.shift();
  }

  /**
   * Returns the highest zxid at or after `fromZxid` that a quorum has acknowledged, or null if there is none.
   */
  #decidedZxid(quorum: QuorumVerifier, fromZxid: bigint): bigint | null {
    let decided: bigint | null = null;
    const sids = this.#ackers;
    for (const candidate of this.#ackedZxidBySid.values()) {
      if (candidate < fromZxid || (decided !== null && candidate <= decided)) continue;
      for (const [sid, acked] of this.#ackedZxidBySid) {
        if (acked >= candidate) sids.add(sid);
        else sids.delete(sid);
      }
      if (quorum.containsQuorum(sids)) decided = candidate;
    }
    return decided;
  }
}
