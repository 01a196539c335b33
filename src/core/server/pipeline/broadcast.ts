import { assert } from "../../assert.ts";
import { Fifo } from "../../fifo.ts";
import type { QuorumVerifier } from "../../quorum/quorumVerifier.ts";

/** The part of a proposal that the broadcast uses. */
export interface Proposed {
  readonly zxid: bigint;
}

/**
 * Maximum number of proposals committed in one call, some 20 ms of work. More are only in flight if thousands
 * of clients write at once.
 */
export const commitsAtOnceMax = 2000;

/** The quorum that decides on the proposals from a zxid on. */
interface QuorumSpan {
  readonly fromZxid: bigint;
  readonly quorum: QuorumVerifier;
}

/**
 * The leader's part of ZAB's broadcast: takes proposals and acks, and commits in zxid order. A proposal is
 * committed when a quorum has it on disk and all earlier ones are committed. The acks of a server come in
 * order, so only its last one is kept. On a standalone server its own ack is a quorum.
 *
 *     propose(7) propose(8) propose(9)      ack(sid, 8): sid has 7 and 8 on disk      commit(7) commit(8)
 *
 * A reconfiguration changes the quorum. While it is in flight, proposals need a quorum of both
 * configurations. Once it is committed, all later ones only need a quorum of the new one.
 */
export class LeaderBroadcast<P extends Proposed> {
  readonly #commit: (proposal: P) => void;
  readonly #ackedZxidBySid = new Map<bigint, bigint>();
  /** Oldest first. The first span is that of the oldest uncommitted proposal. */
  readonly #spans: QuorumSpan[];
  /** Kept between calls, so that an ack allocates nothing. */
  readonly #ackers = new Set<bigint>();
  readonly #outstanding = new Fifo<P>();
  #isStopped = false;
  /** Number of commits that the present call may still make. */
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

  /** Sets the quorum for the proposals from `fromZxid` on. */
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

  /** Server `sid` has every proposal up to `zxid` on disk. Commits, in order, what now has a quorum. */
  ack(sid: bigint, zxid: bigint): void {
    const before = this.#ackedZxidBySid.get(sid);
    if (before !== undefined && before >= zxid) return;
    this.#ackedZxidBySid.set(sid, zxid);
    // If a quorum was complete before this ack, the proposal is already committed.
    const oldest = this.#outstanding.first();
    if (oldest !== null && zxid >= oldest.zxid) this.decideAnew();
  }

  /** Server `sid` truncates its log after `zxid`, so it has to acknowledge later proposals again. */
  cut(sid: bigint, zxid: bigint): void {
    const acked = this.#ackedZxidBySid.get(sid);
    if (acked !== undefined && acked > zxid) this.#ackedZxidBySid.set(sid, zxid);
  }

  /** Commits, in order, what has a quorum. The quorum may have changed since the last ack. */
  decideAnew(): void {
    this.#room = commitsAtOnceMax;
    this.#isBehind = false;
    while (this.#commitDecided());
  }

  /** Whether `decideAnew` has more to commit. A slow disk may release more at once than one call commits. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /**
   * Commits what the quorum of the present span has acknowledged. Returns whether the next span may have
   * more.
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

  /** Drops spans whose proposals are all committed. `zxid` is that of the oldest uncommitted proposal. */
  #enterTerm(zxid: bigint): void {
    while (this.#spans.length > 1 && this.#spans[1].fromZxid <= zxid) this.#spans.shift();
  }

  /** Returns the newest zxid, from `fromZxid` on, that a quorum has acknowledged; null if there is none. */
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
