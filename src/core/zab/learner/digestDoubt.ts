import { OpCode } from "../../../../protocol/opcodes.ts";
import { isAtRoot, setsRoot } from "../../writes/mispredictions.ts";
import type { TxnOp } from "../../writes/txnOp.ts";

/** If nothing was in flight for this time, in ms, the leader has applied everything that it has prepared. */
const calmMs = 100;

/**
 * Transactions for which an Apache leader may predict a wrong digest. Causes are mismatched flags and
 * opcodes, and a failed multi whose first operations are counted in the digest.
 */
const foretoldWrongly: ReadonlySet<number> = new Set([
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
  OpCode.multi,
  OpCode.error,
]);

/** What a learner concludes from the digest in a transaction. */
export type Verdict =
  /** Its tree equals the leader's. */
  | "fits"
  /** The leader may have predicted a wrong digest. If so, a later one fits again soon. */
  | "doubt"
  /** Its tree differs from the leader's. */
  | "differs";

/**
 * Decides whether this server or the leader is wrong if the leader's digest does not fit this tree. An Apache
 * leader predicts the digest and goes wrong with some transactions (spec/client.md#known-defects).
 * Everything that it prepares before it has applied such a transaction has a wrong digest, too. Under load
 * that may never end.
 *
 * If the digest is still wrong for a transaction that follows a pause, this tree is the one that differs.
 */
export class DigestDoubt {
  #isOpen = false;
  #underWay = 0;
  /**
   * Since when nothing has been in flight. Infinite while something is, or if the leader's load is unknown.
   */
  #restsSinceMs = Number.POSITIVE_INFINITY;
  /** Whether the oldest transaction in flight came after a pause. */
  #isCalm = false;
  /** Whether a transaction since the last pause has changed the root. */
  #isRootSet = false;

  /** The tree is a snapshot of the leader, so the next mismatch is not the fault of this server. */
  trustTree(): void {
    this.#isOpen = true;
  }

  proposed(nowMs: number): void {
    this.#isCalm ||= nowMs - this.#restsSinceMs >= calmMs;
    this.#restsSinceMs = Number.POSITIVE_INFINITY;
    this.#underWay++;
  }

  /**
   * Judges the digest of an applied transaction. Transactions are applied in the order of the proposals.
   * @param fits Null if there was nothing to compare.
   */
  applied(fits: boolean | null, op: TxnOp, nowMs: number): Verdict {
    const isCalm = this.#isCalm;
    this.#isCalm = false;
    if (--this.#underWay === 0) this.#restsSinceMs = nowMs;
    this.#isRootSet = (this.#isRootSet && !isCalm) || setsRoot(op);
    if (fits === null) return "fits";
    if (fits) this.#isOpen = false;
    else if (foretoldWrongly.has(op.type) || (isAtRoot(op) && this.#isRootSet)) this.#isOpen = true;
    else if (!this.#isOpen || isCalm) return "differs";
    return fits ? "fits" : "doubt";
  }
}
