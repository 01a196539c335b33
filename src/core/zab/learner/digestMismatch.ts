import { OpCode } from "../../../../protocol/opcodes.ts";
import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import type { PeerLogCode } from "../../logMessage.ts";
import { describeMismatchCauses } from "../../requests/maintenance/digestVerification.ts";
import { getTxnPaths, type DecodedTxn, type TxnOp } from "../../requests/writes/txnOp.ts";
import type { ZooKeeperServer } from "../../requests/zooKeeperServer.ts";
import type { Tree } from "../../tree/tree.ts";

/** The result of checking a transaction's digest on a learner. */
export type DigestCheckResult =
  /** The digest matches, or there is no digest to compare. */
  | "fits"
  /** The mismatch may have carried over from an earlier digest that the leader computed incorrectly. */
  | "inherited"
  /** A ZooKeeper leader is known to compute a wrong digest for this type of transaction. */
  | "explained"
  /**
   * The leader may have computed a wrong digest for this create or multi, depending on the original request.
   */
  | "possible"
  /** The learner's tree differs from the leader's. */
  | "differs";

/**
 * Opcodes for which a ZooKeeper leader can precompute a wrong digest. The leader derives the ephemeral owner
 * from the request flags, whereas the tree derives the owner from the opcode.
 */
export const createOpCodes: ReadonlySet<number> = new Set([
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
]);

/**
 * Decides whether to tolerate a digest mismatch. Used by ensemble members and by `zabra observe`.
 *
 * While any write is in flight, a ZooKeeper leader precomputes each digest from the previous digest, and gets
 * the result wrong for some transactions (spec/client.md#known-defects). All later digests are then wrong
 * until the leader becomes idle, which may never happen under load. The caller must detect when the leader is
 * idle.
 */
export class MismatchClassifier {
  /**
   * True if an incorrect earlier digest from the leader may carry over into the next digest. Set this after
   * loading the leader's snapshot.
   */
  canInheritMismatch = false;
  /** Whether a change to the root node itself may be in flight. */
  hasPendingRootChange = false;

  /**
   * Called when the leader has no writes in flight, which clears any error carried over from earlier digests.
   */
  onLeaderIdle(): void {
    this.canInheritMismatch = this.hasPendingRootChange = false;
  }

  /**
   * Classifies the digest check for an applied transaction. `isMatch` is null if there was nothing to
   * compare.
   */
  classify(isMatch: boolean | null, op: TxnOp): DigestCheckResult {
    this.hasPendingRootChange ||= isRootUpdate(op);
    if (isMatch === true) this.canInheritMismatch = false;
    if (isMatch !== false) return "fits";
    if (this.canInheritMismatch) return "inherited";
    this.canInheritMismatch = true;
    // A ZooKeeper leader may include the first operations of a failed multi in the digest. It also tracks the
    // root under two paths, so a pending change to the root is invisible to pending changes to its children,
    // and vice versa.
    if (op.type === OpCode.error || (this.hasPendingRootChange && canAffectRoot(op))) return "explained";
    return op.type === OpCode.multi || createOpCodes.has(op.type) ? "possible" : "differs";
  }
}

function isRootUpdate(op: TxnOp): boolean {
  if (op.type === OpCode.multi) return op.record.some(isRootUpdate);
  return (op.type === OpCode.setData || op.type === OpCode.setACL) && op.record.path === "/";
}

/** Whether a transaction may change the root or its list of children. */
function canAffectRoot(op: TxnOp): boolean {
  return op.type === OpCode.closeSession || getTxnPaths(op).some((path) => path.lastIndexOf("/") === 0);
}

/** Maximum number of snapshots to request from the same leader to repair a digest mismatch. */
const maxSnapshotAttempts = 2;

interface RecoveryAttempts {
  /**
   * For each snapshot requested, the difference between the expected and actual digests that triggered it.
   */
  readonly digestDeltas: bigint[];
  /** Why digest mismatches with this leader are being ignored, or null if they are not ignored. */
  ignoreReason: "charset" | "unknown" | null;
}

/**
 * Decides whether another snapshot could repair a digest mismatch. Its state persists across elections.
 *
 * If the mismatch recurs right after a snapshot, the tree is a copy of the leader's, so the leader must be
 * computing digests differently. Further snapshots would only disconnect clients and could cause a loss of
 * quorum. Mismatches are then ignored, but only for that leader, because the leader's data may be corrupt.
 */
export class DigestRecovery {
  readonly #attemptsByLeader = new Map<bigint, RecoveryAttempts>();

  onMatch(tree: Tree): void {
    if (this.#attemptsByLeader.size === 0) return;
    // A digest match on a tree with only ASCII paths does not rule out a charset difference. Keep the entry
    // in that case, or the next non-ASCII path would trigger snapshots again.
    for (const [sid, { ignoreReason }] of this.#attemptsByLeader)
      if (ignoreReason !== "charset" || tree.hasNonAsciiPaths()) this.#attemptsByLeader.delete(sid);
  }

  /**
   * Returns whether mismatches with this leader are ignored because earlier snapshots did not resolve them.
   */
  isIgnored(leader: bigint, tree: Tree): boolean {
    const ignoreReason = this.#attemptsByLeader.get(leader)?.ignoreReason ?? null;
    if (ignoreReason !== "charset" || tree.hasNonAsciiPaths()) return ignoreReason !== null;
    this.#attemptsByLeader.delete(leader);
    return false;
  }

  /** Returns whether to request a snapshot. If not, mismatches are ignored until a digest matches. */
  shouldRetry(leader: bigint, tree: Tree, digestDelta: bigint): boolean {
    const attempts = this.#attemptsByLeader.get(leader) ?? { digestDeltas: [], ignoreReason: null };
    this.#attemptsByLeader.set(leader, attempts);
    if (attempts.digestDeltas.length < maxSnapshotAttempts && !attempts.digestDeltas.includes(digestDelta))
      attempts.digestDeltas.push(digestDelta);
    else attempts.ignoreReason = tree.hasNonAsciiPaths() ? "charset" : "unknown";
    return attempts.ignoreReason === null;
  }
}

/** Receives the log messages about mismatches. */
interface MismatchListener {
  report(level: "info" | "warn" | "error", message: string, code?: PeerLogCode): void;
}

/** Maximum number of digest mismatches to log. */
const maxLoggedMismatches = 10;
/** How long the leader must have no in-flight transactions before it is assumed to be idle. */
const leaderIdleThresholdMs = 100;

/** Compares the digests in the leader's transactions with the local tree and reports mismatches. */
export class DigestChecker {
  readonly #listener: MismatchListener;
  readonly #nowMs: () => number;
  readonly #classifier = new MismatchClassifier();
  readonly #digestRecovery: DigestRecovery;
  #inFlightCount = 0;
  /** Time at which the last in-flight transaction was applied, or Infinity before the first transaction. */
  #idleSinceMs = Number.POSITIVE_INFINITY;

  constructor(listener: MismatchListener, digestRecovery: DigestRecovery, nowMs: () => number) {
    this.#digestRecovery = digestRecovery;
    this.#listener = listener;
    this.#nowMs = nowMs;
  }

  /**
   * Called after the tree is loaded from the leader's snapshot. The next digest mismatch is then blamed on
   * the leader's digest rather than on the local tree.
   */
  markTreeTrusted(): void {
    this.#classifier.canInheritMismatch = true;
  }

  onProposed(): void {
    if (this.#inFlightCount++ === 0 && this.#nowMs() - this.#idleSinceMs >= leaderIdleThresholdMs)
      this.#classifier.onLeaderIdle();
  }

  /** Checks the tree after a transaction. Returns false if the tree must be replaced by a snapshot. */
  check(server: ZooKeeperServer, leader: bigint, { header, op, digest }: DecodedTxn): boolean {
    const { tree } = server;
    const { prep, isUnlistedObserver } = server.options;
    const shouldCompare = digest !== null && prep.digestEnabled && isUnlistedObserver !== true;
    const isMatch = shouldCompare ? tree.matchesDigest(digest) : null;
    const result = this.#classifier.classify(isMatch, op);
    if (--this.#inFlightCount === 0) this.#idleSinceMs = this.#nowMs();
    if (isMatch === true) this.#digestRecovery.onMatch(tree);
    if (result === "fits" || digest === null) return true;
    server.metrics.counters.digestMismatchesCount.add(1);
    if (this.#digestRecovery.isIgnored(leader, tree)) return true;
    if (
      result === "differs" &&
      !this.#digestRecovery.shouldRetry(leader, tree, tree.computeDigestDelta(digest))
    ) {
      this.#listener.report(
        "warn",
        `a new snapshot did not resolve the digest mismatch at ${formatHex(header.zxid)}; this server ` +
          "will keep following, but cannot verify its tree until a digest matches. Check the leader's " +
          `${tree.hasNonAsciiPaths() ? "JVM charset, " : ""}log and memory, then restart this server`,
        "DIGEST_MISMATCH",
      );
      return true;
    }
    this.#logMismatch(server, header.zxid);
    return result !== "differs";
  }

  #logMismatch(server: ZooKeeperServer, zxid: bigint): void {
    if (server.metrics.counters.digestMismatchesCount.value > maxLoggedMismatches) return;
    this.#listener.report(
      "error",
      `tree digest differs from the leader's at ${formatHex(zxid)}, so this server's data may have ` +
        `diverged from the ensemble. ${describeMismatchCauses(server.tree)}`,
      "DIGEST_MISMATCH",
    );
  }
}
