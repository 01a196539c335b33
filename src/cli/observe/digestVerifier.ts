import { OpCode } from "../../../protocol/opcodes.ts";
import type { DecodedTxn, TxnOp } from "../../core/requests/writes/txnOp.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { containerOwner } from "../../core/tree/znode/ephemeralOwner.ts";
import { computeNodeDigest } from "../../core/tree/znode/nodeDigest.ts";
import { statBytes, StatOffset } from "../../core/tree/znode/statLayout.ts";
import { createOpCodes, MismatchClassifier } from "../../core/zab/learner/digestMismatch.ts";

/** Grace period before an unexplained digest mismatch is reported. */
const mismatchGracePeriodMs = 2000;
/** Idle time after which a leader is assumed to have applied all the transactions that it committed. */
const leaderIdleThresholdMs = 200;
/**
 * Score at which the leader counts as idle. A sync during writes scores 1, and a sync after a pause in writes
 * reaches the threshold immediately. Syncs are at least `syncIntervalMs` apart.
 */
const idleScoreThreshold = 8;
const syncIntervalMs = 25;

/**
 * Checks the leader's digests on the observer, using the same `MismatchClassifier` as a member. The observer
 * receives no proposals, so it uses syncs to detect that the leader is idle.
 *
 * Any mismatch that a member would reject is reported as a difference. A mismatch that a member would
 * tolerate is also reported if all of the following hold: no known ZooKeeper bug explains it, another
 * mismatch follows, and no digest matches for two seconds.
 */
export class DigestVerifier {
  /** Number of transactions after which the tree's digest matched the leader's. */
  matchCount = 0;
  /** True if the last digest did not match, or if a member would have rejected an earlier mismatch. */
  hasMismatch = false;
  readonly #classifier = new MismatchClassifier();
  /**
   * Like `#classifier`, but applies a member's stricter rule: the leader counts as idle only after a sync
   * that follows a pause in writes.
   */
  readonly #memberClassifier = new MismatchClassifier();
  #suspectedMismatch: { readonly zxid: bigint; readonly sinceMs: number; isConfirmed: boolean } | null = null;
  #hasRejectedMismatch = false;
  #lastDigestDelta = 0n;
  #idleScore = 0;
  #lastAppliedMs = -Infinity;
  #lastSyncMs = -Infinity;
  /**
   * The amount that the pending sync will add to `#idleScore`. It is 0 if a transaction has arrived since the
   * sync was sent, and null if no sync is pending.
   */
  #pendingSyncWeight: number | null = null;

  /** Whether mismatches are currently tolerated because the leader has not yet been confirmed to be idle. */
  get isAwaitingIdleLeader(): boolean {
    return this.#memberClassifier.canInheritMismatch || this.#memberClassifier.hasPendingRootChange;
  }

  /** The first transaction with an unexplained mismatch, or null. */
  get suspectZxid(): bigint | null {
    return this.#suspectedMismatch?.zxid ?? null;
  }

  /**
   * Resets the state after the tree is loaded from a snapshot or from disk. The next digests may still
   * mismatch if the leader mispredicted an earlier digest (see `isKnownMisprediction`).
   */
  reset(hasMismatch: boolean): void {
    this.hasMismatch = hasMismatch;
    this.#classifier.canInheritMismatch = this.#memberClassifier.canInheritMismatch = true;
    this.#suspectedMismatch = null;
    this.#hasRejectedMismatch = false;
    this.#lastDigestDelta = 0n;
    this.#idleScore = 0;
  }

  /**
   * Checks the digest of a transaction that was just applied.
   *
   * @param delta The leader's digest minus the tree's. Null if there was nothing to compare.
   * @param isExplained Returns whether a known ZooKeeper bug produces this delta for a create or a multi.
   */
  onApplied(zxid: bigint, op: TxnOp, delta: bigint | null, isExplained: () => boolean, nowMs: number): void {
    const isMatch = delta === null ? null : delta === 0n;
    const verdict = this.#classifier.classify(isMatch, op);
    this.#hasRejectedMismatch =
      this.#memberClassifier.classify(isMatch, op) === "differs" || this.#hasRejectedMismatch;
    if (delta === null) return;
    this.#lastAppliedMs = nowMs;
    this.#pendingSyncWeight &&= 0;
    if (verdict !== "inherited") this.#idleScore = 0;
    if (delta === 0n) {
      this.matchCount++;
      if (!this.#hasRejectedMismatch) this.#suspectedMismatch = null;
    } else if (this.#suspectedMismatch !== null) this.#suspectedMismatch.isConfirmed = true;
    else if (verdict !== "inherited") {
      // A new digest misprediction by the leader would change the delta, so a repeated delta suggests that
      // the trees differ.
      if (
        verdict === "differs" ||
        delta === this.#lastDigestDelta ||
        (verdict === "possible" && !isExplained())
      )
        this.#suspectedMismatch = {
          zxid,
          sinceMs: nowMs,
          isConfirmed: this.#hasRejectedMismatch || this.hasMismatch,
        };
    }
    this.hasMismatch = delta !== 0n || this.#hasRejectedMismatch;
    this.#lastDigestDelta = delta;
  }

  /** Returns whether to send a sync now. If so, the caller must call `onSyncEnd` when the sync completes. */
  tryStartSync(nowMs: number): boolean {
    if (
      !this.isAwaitingIdleLeader ||
      this.#pendingSyncWeight !== null ||
      nowMs - this.#lastSyncMs < syncIntervalMs
    )
      return false;
    const areWritesPaused = nowMs - this.#lastAppliedMs >= leaderIdleThresholdMs;
    // While writes keep arriving, send at most one sync per mismatch.
    if (!areWritesPaused && (!this.#classifier.canInheritMismatch || this.#lastSyncMs >= this.#lastAppliedMs))
      return false;
    this.#lastSyncMs = nowMs;
    this.#pendingSyncWeight = areWritesPaused ? idleScoreThreshold : 1;
    return true;
  }

  onSyncEnd(isSuccess: boolean): void {
    if (isSuccess) this.#idleScore += this.#pendingSyncWeight ?? 0;
    if (isSuccess && this.#pendingSyncWeight === idleScoreThreshold) this.#memberClassifier.onLeaderIdle();
    this.#pendingSyncWeight = null;
    if (this.#idleScore >= idleScoreThreshold) this.#classifier.onLeaderIdle();
  }

  /** Returns the first transaction at which the trees differ, or null. */
  getDivergedZxid(nowMs: number): bigint | null {
    const suspectedMismatch = this.#suspectedMismatch;
    return suspectedMismatch?.isConfirmed === true &&
      nowMs - suspectedMismatch.sinceMs >= mismatchGracePeriodMs
      ? suspectedMismatch.zxid
      : null;
  }
}

/**
 * Maximum number of creates in a multi for which all combinations of ephemeral owners are tried. For a larger
 * multi, any mismatch is assumed to be caused by the leader mispredicting the digest.
 */
const maxCreatesPerMulti = 6;
const minInt32 = -(2 ** 31);

/**
 * Returns whether a known bug in the ZooKeeper leader produces this delta for a create or a multi that the
 * tree has just applied (spec/client.md#known-defects). The leader predicts the digest, and can get it wrong
 * in these cases:
 * - For a failed multi, it may include operations that are never applied.
 * - For a create, it derives the owner from the flags, while the tree derives it from the request type.
 * - It keeps incrementing a parent's cversion, while the tree leaves the cversion at its maximum value.
 *
 * @param delta The leader's digest minus the tree's, as an unsigned 64-bit integer.
 */
export function isKnownMisprediction(tree: Tree, { header, op }: DecodedTxn, delta: bigint): boolean {
  const ops: readonly TxnOp[] = op.type === OpCode.multi ? op.record : [op];
  if (ops.some(({ type }) => type === OpCode.error)) return true;
  if (
    ops.some(
      ({ record }) => record !== null && "parentCVersion" in record && record.parentCVersion === minInt32,
    )
  )
    return true;
  const paths = new Set(
    ops.flatMap(({ type, record }) =>
      createOpCodes.has(type) && record !== null && "path" in record ? (record.path ?? []) : [],
    ),
  );
  if (paths.size > maxCreatesPerMulti) return true;
  let candidateDeltas = [0n];
  for (const path of paths) {
    const ownerDeltas = computeOwnerDeltas(tree, path, [0n, containerOwner, header.clientId]);
    candidateDeltas = candidateDeltas.flatMap((sum) => ownerDeltas.map((ownerDelta) => sum + ownerDelta));
  }
  return candidateDeltas.some((sum) => BigInt.asUintN(64, sum) === delta);
}

/**
 * Returns how a znode's digest would change if each of `owners` were its ephemeral owner. The result always
 * includes 0, for the actual owner.
 */
function computeOwnerDeltas(tree: Tree, path: string, owners: readonly bigint[]): bigint[] {
  const nodeRef = tree.find(path);
  if (nodeRef === noNode) return [0n];
  const stat = new Uint8Array(statBytes);
  tree.copyStat(nodeRef, stat);
  const charsetMask = tree.getCharsetMask(nodeRef);
  const computeDigest = (): bigint =>
    BigInt((computeNodeDigest(path, tree.getData(nodeRef), stat, 0) ^ charsetMask) >>> 0);
  const actualDigest = computeDigest();
  const deltas = owners.map((owner) => {
    new DataView(stat.buffer).setBigInt64(StatOffset.ephemeralOwner, owner);
    return computeDigest() - actualDigest;
  });
  return [...new Set([0n, ...deltas])];
}
