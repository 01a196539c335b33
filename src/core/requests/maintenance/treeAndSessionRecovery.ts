import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import { txnDigestVersion } from "../../../../protocol/records/txn.ts";
import { assert } from "../../../util/assert.ts";
import type { LogMessage } from "../../logMessage.ts";
import type { LoadProgress } from "../../metrics/healthChecks.ts";
import { SnapshotError } from "../../storage/errors.ts";
import type { SnapshotNode } from "../../storage/snapshotFormat.ts";
import type { SnapshotSink, TxnSink } from "../../storage/types.ts";
import type { Tree } from "../../tree/tree.ts";
import { applySessionTxn, type SessionTimeouts } from "../sessions/sessionTracker.ts";
import { applyTxn } from "../writes/applyTxn.ts";
import { type DecodedTxn, readTxn } from "../writes/txnOp.ts";
import { toMismatchLogMessage } from "./digestVerification.ts";

/** Amount of replayed data between calls to `onProgress`. */
const progressIntervalBytes = 1024 * 1024;

/** Thrown when a snapshot's nodes are inconsistent. Recovery then tries the next older snapshot. */
class SnapshotContentError extends SnapshotError {
  constructor(message: string) {
    super(message);
    this.name = "SnapshotContentError";
  }
}

/**
 * Builds the server state from a snapshot and the transactions after it. Digests in the log are checked once
 * replay has passed the zxid of the snapshot's digest. As in ZooKeeper, a mismatch is logged but is not
 * fatal.
 */
export class TreeLoader implements SnapshotSink, TxnSink {
  lastZxid: bigint;
  txnCount = 0;
  /**
   * Whether the tree matched the most recently checked digest. A match overrides earlier mismatches, which
   * can be caused by a fuzzy snapshot or by a digest that ZooKeeper precomputed incorrectly
   * (spec/client.md#known-defects).
   */
  isDigestValid = true;
  /** Whether the logs may have a gap. Cleared when a later digest matches the tree. */
  hasPossibleGap = false;
  /**
   * Whether to compare transaction digests with the tree. False while the tree is fuzzy (already includes
   * some of the transactions being applied).
   */
  shouldCompareDigests = true;
  /**
   * Whether verifying the snapshot's digest may be deferred until after startup. A digest mismatch in the log
   * still triggers the verification immediately.
   */
  shouldDeferDigests = false;
  readonly #tree: Tree;
  readonly #timeouts: SessionTimeouts;
  readonly #digestEnabled: boolean;
  readonly #report: (message: LogMessage) => void;
  readonly #reader = new JuteReader(new Uint8Array(0));
  #snapshotDigest: { readonly zxid: bigint; readonly digest: bigint } | null = null;
  #mismatchCount = 0;
  /**
   * A snapshot digest mismatch that has not been reported yet. ZooKeeper may write a snapshot while applying
   * a transaction. In that case the nodes are one transaction ahead of the digest and match the next digest
   * in the log.
   */
  #pendingMismatch: LogMessage | null = null;
  #isLoading = false;
  /**
   * Whether any path is non-ASCII. If so, the snapshot's digest may depend on the JVM charset, so it cannot
   * be assumed to equal the tree's digest.
   */
  #hasNonAsciiPaths = false;
  #expectedNodeCount = 0;
  #unreportedBytes = 0;
  /** Called after each chunk of a snapshot or of the logs. Throwing aborts the load. */
  onProgress: (() => void) | null = null;
  /** Called when the snapshot is loaded, or when there is none. The logs are replayed next. */
  onSnapshotLoaded: (() => void) | null = null;
  /** Called for each transaction. `bytes` is only valid for the duration of the call. */
  onTxn: ((zxid: bigint, bytes: Uint8Array, start: number, end: number) => void) | null = null;

  constructor(
    tree: Tree,
    timeouts: SessionTimeouts,
    digestEnabled: boolean,
    maxJuteLength: number,
    report: (message: LogMessage) => void,
  ) {
    this.#tree = tree;
    this.#timeouts = timeouts;
    this.#digestEnabled = digestEnabled;
    this.#reader.lengthMax = maxJuteLength;
    this.#report = report;
    this.lastZxid = 0n;
  }

  /** Number of digest mismatches since this loader was created. */
  get mismatchCount(): number {
    return this.#mismatchCount + (this.#pendingMismatch === null ? 0 : 1);
  }

  /** Progress of loading the snapshot and replaying the logs. */
  get progress(): LoadProgress {
    return {
      nodes: this.#tree.nodeCount,
      expectedNodes: this.#expectedNodeCount,
      transactions: this.#isLoading ? null : this.txnCount,
    };
  }

  reset(): void {
    this.#expectedNodeCount = 0;
    this.#tree.clear();
    this.#timeouts.clear();
    this.#snapshotDigest = null;
    this.#pendingMismatch = null;
    this.isDigestValid = true;
    this.hasPossibleGap = false;
    this.#isLoading = true;
    this.#hasNonAsciiPaths = false;
  }

  addSession(id: bigint, timeoutMs: number): void {
    this.#timeouts.set(id, timeoutMs);
  }

  addAcl(id: bigint, acl: ACL[] | null): void {
    this.#tree.loadAcl(id, acl);
  }

  addNode(node: SnapshotNode): void {
    if (!node.isAscii) this.#hasNonAsciiPaths = true;
    if (!this.#tree.load(node, this.shouldDeferDigests))
      // A path whose length is corrupt runs on into the znode's data, which must not appear in a message.
      throw new SnapshotContentError(`node ${node.path.replace(/\0.*/s, "…")} appears before its parent`);
  }

  expectNodes(nodeCount: number): void {
    this.#expectedNodeCount = nodeCount;
    // Reserve 50% extra capacity for nodes that log replay may create. An unused entry takes four bytes.
    this.#tree.reserve(Math.floor(nodeCount * 1.5));
    this.onProgress?.();
  }

  setDigest(zxid: bigint, version: number, digest: bigint | null): void {
    if (version !== txnDigestVersion || digest === null || zxid === 0n) return;
    this.#snapshotDigest = { zxid, digest: BigInt.asUintN(64, digest) };
  }

  setLastProcessedZxid(): void {
    // Ignored, because the zxid in the file name is authoritative. ZooKeeper uses this field only for
    // restore.
  }

  /**
   * Called when the snapshot is fully loaded. `zxid` is the zxid in its file name, or 0 if there is no
   * snapshot.
   */
  finishSnapshot(zxid: bigint): void {
    if (this.#isLoading) this.#tree.finishLoad();
    this.#isLoading = false;
    this.lastZxid = zxid;
    this.onSnapshotLoaded?.();
    const expected = this.#snapshotDigest;
    if (this.#tree.hasDeferredDigests && expected?.zxid === zxid && !this.#hasNonAsciiPaths) {
      this.#snapshotDigest = null;
      return this.#tree.assumeDigest(zxid, expected.digest);
    }
    this.verifyDeferredDigests();
    if (expected === null) return;
    if (expected.zxid < zxid) this.#snapshotDigest = null;
    else if (expected.zxid === zxid) this.#checkSnapshotDigest(expected);
  }

  /** @param tryApply Returns true if it has applied the transaction itself. */
  applyTxn(bytes: Uint8Array, start: number, end: number, tryApply?: (txn: DecodedTxn) => boolean): void {
    assert(!this.#isLoading, "cannot replay a transaction while the snapshot is loading");
    this.#reader.reset(bytes, start, end);
    const txn = readTxn(this.#reader);
    const { header, op, digest } = txn;
    if (tryApply?.(txn) !== true) {
      const timeoutMs = op.type === OpCode.createSession ? op.record.timeOut : 0;
      applySessionTxn(this.#timeouts, header.type, header.clientId, timeoutMs);
      applyTxn(this.#tree, header, op, null);
    }
    this.txnCount++;
    this.onTxn?.(header.zxid, bytes, start, end);
    if (header.zxid > this.lastZxid) this.lastZxid = header.zxid;
    this.#checkDigest(header.zxid, digest, header.type === OpCode.error);
    this.#unreportedBytes += end - start;
    if (this.#unreportedBytes < progressIntervalBytes) return;
    this.#unreportedBytes = 0;
    this.onProgress?.();
  }

  onPossibleGap(): void {
    this.hasPossibleGap = true;
  }

  /** Verifies the snapshot's nodes against its digest, if that check was deferred. */
  verifyDeferredDigests(): void {
    if (!this.#tree.hasDeferredDigests) return;
    const mismatch = this.#tree.computeDeferredDigests();
    if (mismatch !== null) this.#pendingMismatch = toMismatchLogMessage(mismatch, this.#tree);
    this.isDigestValid = mismatch === null;
  }

  /**
   * Called after log replay. Reports the snapshot's digest mismatch, unless a later digest matched the tree.
   */
  finishReplay(): void {
    const mismatchMessage = this.#pendingMismatch;
    this.#pendingMismatch = null;
    if (mismatchMessage !== null) this.#reportMismatch(mismatchMessage);
  }

  #checkDigest(zxid: bigint, digest: bigint | null, isErrorTxn: boolean): void {
    const snapshotDigest = this.#snapshotDigest;
    if (snapshotDigest !== null) {
      if (snapshotDigest.zxid === zxid) this.#checkSnapshotDigest(snapshotDigest);
      else if (snapshotDigest.zxid < zxid) this.#snapshotDigest = null;
      return;
    }
    if (this.shouldCompareDigests && digest !== null) this.#checkTxnDigest(zxid, digest, isErrorTxn);
  }

  #checkSnapshotDigest({ zxid, digest }: { readonly zxid: bigint; readonly digest: bigint }): void {
    this.#snapshotDigest = null;
    if (!this.#digestEnabled) return;
    this.isDigestValid = this.#tree.matchesDigest(digest);
    if (!this.isDigestValid) this.#pendingMismatch = this.#createMismatchMessage(zxid, digest);
  }

  /**
   * Checks the tree against a digest from the log.
   * @param isErrorTxn Whether the digest belongs to an error transaction, which does not change the tree.
   * Only ZooKeeper writes these digests, after a failed multi. As in ZooKeeper, a mismatch is logged, but it
   * does not mark the tree as diverged.
   */
  #checkTxnDigest(zxid: bigint, expected: bigint, isErrorTxn: boolean): void {
    if (!this.#digestEnabled) return;
    if (!this.#tree.digestSum.equals(expected)) this.verifyDeferredDigests();
    const isMatch = this.#tree.matchesDigest(expected);
    if (isMatch || !isErrorTxn) this.isDigestValid = isMatch;
    if (isMatch) {
      this.hasPossibleGap = false;
      this.#pendingMismatch = null;
      return;
    }
    if (!isErrorTxn) this.finishReplay();
    this.#reportMismatch(this.#createMismatchMessage(zxid, expected));
  }

  #createMismatchMessage(zxid: bigint, expected: bigint): LogMessage {
    return toMismatchLogMessage({ zxid, expected, actual: this.#tree.getDigest() }, this.#tree);
  }

  #reportMismatch(report: LogMessage): void {
    this.#mismatchCount++;
    if (this.#mismatchCount <= 10) this.#report(report);
  }
}
