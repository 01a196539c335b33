import type { TxnOp } from "../../core/writes/txnOp.ts";
import { DigestDoubt } from "../../core/zab/learner/digestDoubt.ts";

/** Delay before a suspect mismatch is reported. */
const suspectMs = 2000;
/** After being idle for this long, a leader has applied all the transactions that it committed. */
const pauseMs = 200;
/**
 * How many syncs without an idle period count as one sync after an idle period, and the minimum interval
 * between syncs.
 */
const briefRests = 8;
const askMs = 25;

/**
 * Applies a member's digest rules (`DigestDoubt`) on the observer. The observer receives no proposals, so it
 * uses syncs to detect that the leader is idle.
 *
 * Any mismatch that a member would reject is reported as a difference. A mismatch that a member would
 * tolerate is also reported if no known ZooKeeper bug produces that digest, another mismatch follows, and no
 * digest matches for two seconds.
 */
export class DigestProof {
  /** Number of transactions after which the tree's digest matched the leader's. */
  compared = 0;
  /** Whether the last digest did not match, or a member would have rejected an earlier one. */
  hasMismatch = false;
  readonly #doubt = new DigestDoubt();
  /**
   * Like `#doubt`, but with a member's rule: the leader counts as idle only after a sync that follows a
   * pause.
   */
  readonly #memberDoubt = new DigestDoubt();
  #suspect: { readonly zxid: bigint; readonly sinceMs: number; isConfirmed: boolean } | null = null;
  #isRejected = false;
  #lastGap = 0n;
  #rests = 0;
  #appliedMs = -Infinity;
  #askedMs = -Infinity;
  /**
   * How much the pending sync adds to `#rests`: 0 if a transaction overtook it, null if no sync is pending.
   */
  #syncWeight: number | null = null;

  /** Whether a mismatch would be tolerated only because the leader has not been observed to be idle. */
  get awaitsRest(): boolean {
    return this.#memberDoubt.isOpen || this.#memberDoubt.isRootSet;
  }

  /** The first transaction with an unexplained mismatch, or null. */
  get suspectZxid(): bigint | null {
    return this.#suspect?.zxid ?? null;
  }

  /**
   * Resets the state for a tree loaded from a snapshot or from disk, which may be in the middle of a run of
   * mispredicted digests.
   */
  begin(hasMismatch: boolean): void {
    this.hasMismatch = hasMismatch;
    this.#doubt.isOpen = this.#memberDoubt.isOpen = true;
    this.#suspect = null;
    this.#isRejected = false;
    this.#lastGap = 0n;
    this.#rests = 0;
  }

  /**
   * @param gap The leader's digest minus the tree's. Null if there was nothing to compare.
   * @param isExplained Returns whether a known ZooKeeper bug produces this gap for a create or a multi.
   */
  applied(zxid: bigint, op: TxnOp, gap: bigint | null, isExplained: () => boolean, nowMs: number): void {
    const fits = gap === null ? null : gap === 0n;
    const verdict = this.#doubt.applied(fits, op);
    this.#isRejected = this.#memberDoubt.applied(fits, op) === "differs" || this.#isRejected;
    if (gap === null) return;
    this.#appliedMs = nowMs;
    this.#syncWeight &&= 0;
    if (verdict !== "inherited") this.#rests = 0;
    if (gap === 0n) {
      this.compared++;
      if (!this.#isRejected) this.#suspect = null;
    } else if (this.#suspect !== null) this.#suspect.isConfirmed = true;
    else if (verdict !== "inherited") {
      // A new misprediction does not repeat the previous gap.
      if (verdict === "differs" || gap === this.#lastGap || (verdict === "possible" && !isExplained()))
        this.#suspect = { zxid, sinceMs: nowMs, isConfirmed: this.#isRejected || this.hasMismatch };
    }
    this.hasMismatch = gap !== 0n || this.#isRejected;
    this.#lastGap = gap;
  }

  /** Returns whether to send a sync now. If so, the caller must call `onSyncEnd` when the sync completes. */
  asks(nowMs: number): boolean {
    if (!this.awaitsRest || this.#syncWeight !== null || nowMs - this.#askedMs < askMs) return false;
    const hasPaused = nowMs - this.#appliedMs >= pauseMs;
    // Without a pause, one sync for each mismatch is enough.
    if (!hasPaused && (!this.#doubt.isOpen || this.#askedMs >= this.#appliedMs)) return false;
    this.#askedMs = nowMs;
    this.#syncWeight = hasPaused ? briefRests : 1;
    return true;
  }

  onSyncEnd(isAnswered: boolean): void {
    if (isAnswered) this.#rests += this.#syncWeight ?? 0;
    if (isAnswered && this.#syncWeight === briefRests) this.#memberDoubt.onLeaderIdle();
    this.#syncWeight = null;
    if (this.#rests >= briefRests) this.#doubt.onLeaderIdle();
  }

  /** Returns the first transaction at which the trees differ, or null. */
  differsAt(nowMs: number): bigint | null {
    const suspect = this.#suspect;
    return suspect?.isConfirmed === true && nowMs - suspect.sinceMs >= suspectMs ? suspect.zxid : null;
  }
}
