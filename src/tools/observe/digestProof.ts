import type { TxnOp } from "../../core/writes/txnOp.ts";
import { DigestDoubt } from "../../core/zab/learner/digestDoubt.ts";

/** Time from a suspect mismatch to its report. */
const suspectMs = 2000;
/** After a pause of this length, a leader has applied what it has committed. */
const pauseMs = 200;
/** The number of syncs without that pause that count as one after it, and the minimum time between syncs. */
const briefRests = 8;
const askMs = 25;

/**
 * Applies a member's rules (`DigestDoubt`) on the observer, which sees no proposals and so uses syncs to find
 * out that the leader is idle. Every mismatch that a member rejects is a difference. So is a mismatch that a
 * member tolerates, if no known fault yields that digest, another follows, and none matches for two seconds.
 */
export class DigestProof {
  /** Transactions after which the tree had the leader's digest. */
  compared = 0;
  /** Whether the last digest did not match, or a member would have rejected an earlier one. */
  hasMismatch = false;
  readonly #doubt = new DigestDoubt();
  /** Like `#doubt`, but syncs without a pause do not make the leader count as idle, as for a member. */
  readonly #memberDoubt = new DigestDoubt();
  #suspect: { readonly zxid: bigint; readonly sinceMs: number; isConfirmed: boolean } | null = null;
  #isRejected = false;
  #lastGap = 0n;
  #rests = 0;
  #appliedMs = -Infinity;
  #askedMs = -Infinity;
  /** How many rests the pending sync counts for: 0 if a transaction overtook it, null if none is pending. */
  #syncWeight: number | null = null;

  /** Whether a mismatch would be tolerated only because the leader was not seen idle. */
  get awaitsRest(): boolean {
    return this.#memberDoubt.isOpen || this.#memberDoubt.isRootSet;
  }

  /** The first transaction with an unexplained mismatch, or null. */
  get suspectZxid(): bigint | null {
    return this.#suspect?.zxid ?? null;
  }

  /** Starts over with a tree from a snapshot or from disk, possibly within a run of mispredictions. */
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
   * @param isExplained Whether a known fault yields this gap for a create or a multi.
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

  /** Returns whether to send a sync now. `onSyncEnd` must follow. */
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
