/** How long a mismatch without an excuse has to last. */
const suspectMs = 2000;
/** After such a pause, a leader has applied what it has committed. */
const pauseMs = 200;
/** Rests without that pause that count as one with it, and the least time between two syncs. */
const briefRests = 8;
const askMs = 25;

/** A run of digests that do not fit. */
interface Doubt {
  mismatches: number;
  /** The leader's last digest less that of the tree. Null if none has come yet. */
  gap: bigint | null;
  /** Rests of the leader that no transaction has used up; one after a pause counts as `briefRests`. */
  rests: number;
  /** The first mismatch that nothing excuses. */
  suspect: { readonly zxid: bigint; readonly sinceMs: number } | null;
}

/**
 * Decides whether digests that do not fit mean another tree. It has no clock and does no input or output.
 *
 * Apache's leader predicts each digest from the one before, for as long as any write is in flight. So one
 * false prediction spoils all digests until the leader rests. A mismatch is excused if a known fault explains
 * it, or if the run may have begun earlier. The excuse ends when the leader has rested. A sync shows that: if
 * no transaction comes before its answer, none was in flight. The trees differ if a mismatch has no excuse,
 * is not the only one, and no digest fits for two seconds.
 */
export class DigestProof {
  /** Transactions after which the tree had the leader's digest. */
  compared = 0;
  #doubt: Doubt | null = null;
  #appliedCount = 0;
  #appliedMs = -Infinity;
  #askedMs = -Infinity;
  /** The sync that is under way. */
  #asked: { readonly appliedCount: number; readonly weight: number } | null = null;

  /** Whether a digest has not fitted, and none has since. */
  get hasMismatch(): boolean {
    return (this.#doubt?.mismatches ?? 0) > 0;
  }

  /** Whether a mismatch has an excuse only because the leader was not seen to rest. */
  get awaitsRest(): boolean {
    return this.#doubt !== null && this.#doubt.suspect === null && this.#doubt.rests < briefRests;
  }

  /** The first transaction of a mismatch without an excuse. Null if there is none. */
  get suspectZxid(): bigint | null {
    return this.#doubt?.suspect?.zxid ?? null;
  }

  /** The tree comes from a snapshot or from disk, maybe from the middle of a run of false digests. */
  begin(hasMismatch: boolean): void {
    this.#doubt = { mismatches: Number(hasMismatch), gap: null, rests: 0, suspect: null };
  }

  /** Forgets all mismatches. */
  clear(): void {
    this.#doubt = null;
  }

  /**
   * Judges the digest of an applied transaction.
   *
   * @param gap The leader's digest less that of the tree; 0 if they fit.
   * @param isExplained Whether this transaction alone explains the gap, by a known fault of the leader.
   */
  applied(zxid: bigint, gap: bigint, isExplained: () => boolean, nowMs: number): void {
    this.#appliedCount++;
    this.#appliedMs = nowMs;
    if (gap === 0n) {
      this.compared++;
      this.#doubt = null;
      return;
    }
    // A digest that fits ends all false predictions, as a rest does.
    const doubt = (this.#doubt ??= { mismatches: 0, gap: 0n, rests: briefRests, suspect: null });
    doubt.mismatches++;
    if (doubt.suspect === null && doubt.rests >= briefRests) {
      doubt.rests = 0;
      // A new false prediction does not give the old gap again.
      if (gap === doubt.gap || !isExplained()) doubt.suspect = { zxid, sinceMs: nowMs };
    }
    doubt.gap = gap;
  }

  /** Returns whether a sync is to be sent now. `answered` or `lost` has to follow. */
  asks(nowMs: number): boolean {
    if (!this.awaitsRest || this.#asked !== null || nowMs - this.#askedMs < askMs) return false;
    const hasPaused = nowMs - this.#appliedMs >= pauseMs;
    // Without a pause, one sync for each transaction is enough.
    if (!hasPaused && this.#askedMs >= this.#appliedMs) return false;
    this.#askedMs = nowMs;
    this.#asked = { appliedCount: this.#appliedCount, weight: hasPaused ? briefRests : 1 };
    return true;
  }

  answered(): void {
    const asked = this.#asked;
    this.#asked = null;
    if (this.#doubt !== null && asked?.appliedCount === this.#appliedCount) this.#doubt.rests += asked.weight;
  }

  /** The leader is gone. */
  lost(): void {
    this.#asked = null;
  }

  /** Returns the transaction from which on the trees differ, or null. */
  differsAt(nowMs: number): bigint | null {
    const { suspect = null, mismatches = 0 } = this.#doubt ?? {};
    return suspect !== null && mismatches > 1 && nowMs - suspect.sinceMs >= suspectMs ? suspect.zxid : null;
  }
}
