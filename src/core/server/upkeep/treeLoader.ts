import type { Report } from "../../report.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { txnDigestVersion } from "../../../../protocol/records/txn.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import { formatHex } from "../../../../protocol/longs.ts";
import { assert } from "../../assert.ts";
import { applySessionTxn, type SessionTimeouts } from "../../sessions/sessionTimeouts.ts";
import type { LoadProgress } from "../../stats/healthReasons.ts";
import type { SnapshotSink, TxnSink } from "../../storage/storageInterfaces.ts";
import { SnapshotError } from "../../storage/snapshotError.ts";
import type { StoredNode } from "../../storage/storedNode.ts";
import type { DigestMismatch } from "../../tree/nodeRef.ts";
import type { Tree } from "../../tree/tree.ts";
import { charsetHint } from "../../java/jvmCharset.ts";
import { applyTxn } from "../../writes/applyTxn.ts";
import { readTxn } from "../../writes/txnOp.ts";

/** Thrown when a snapshot's nodes are inconsistent. Recovery then tries the next older snapshot. */
export class SnapshotContentError extends SnapshotError {
  constructor(message: string) {
    super(message);
    this.name = "SnapshotContentError";
  }
}

/** Returns the log message for a mismatch between a digest on disk and the tree's digest. */
export function digestReport({ zxid, expected, actual }: DigestMismatch): Report {
  return {
    level: "warn",
    message: "tree digest differs from the one on disk",
    details: {
      zxid: formatHex(zxid),
      expected: formatHex(expected),
      actual: formatHex(actual),
      hint: charsetHint,
    },
  };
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
   * Whether the tree matched the most recently checked digest. Earlier mismatches are harmless: they can be
   * caused by a fuzzy snapshot or by a digest that ZooKeeper precomputed incorrectly
   * (spec/client.md#known-defects).
   */
  fitsDigest = true;
  /**
   * Whether transactions may be missing from the logs and no digest has matched the tree since that point.
   */
  hasPossibleGap = false;
  /**
   * False while the tree is fuzzy, that is, while it already contains some of the transactions being applied.
   */
  comparesDigests = true;
  /**
   * Whether computing the digests of the snapshot's nodes may be deferred until after startup. The check can
   * be deferred as long as the snapshot's digest is consistent with the digests in the log.
   */
  sumsLate = false;
  readonly #tree: Tree;
  readonly #timeouts: SessionTimeouts;
  readonly #digestEnabled: boolean;
  readonly #report: (report: Report) => void;
  readonly #reader = new JuteReader(new Uint8Array(0));
  #snapshotDigest: { readonly zxid: bigint; readonly digest: bigint } | null = null;
  #mismatchCount = 0;
  /**
   * A snapshot digest mismatch that has not been reported yet. ZooKeeper may write a snapshot while applying
   * a transaction. In that case the nodes are one transaction ahead of the digest and match the next digest
   * in the log.
   */
  #snapshotDoubt: Report | null = null;
  #loading = false;
  /**
   * If true, the snapshot's digest may have been computed with a different charset and cannot be used as the
   * tree's digest.
   */
  #hasNonAsciiPaths = false;
  #expectedNodes = 0;
  /** Called when the snapshot is loaded, or when there is none. The logs are replayed next. */
  onSnapshotLoaded: (() => void) | null = null;
  /** Called for each transaction. `bytes` is only valid for the duration of the call. */
  onTxn: ((zxid: bigint, bytes: Uint8Array, start: number, end: number) => void) | null = null;

  constructor(
    tree: Tree,
    timeouts: SessionTimeouts,
    digestEnabled: boolean,
    juteLengthMax: number,
    report: (report: Report) => void,
  ) {
    this.#tree = tree;
    this.#timeouts = timeouts;
    this.#digestEnabled = digestEnabled;
    this.#reader.lengthMax = juteLengthMax;
    this.#report = report;
    this.lastZxid = 0n;
  }

  /** Number of digest mismatches since this loader was created. */
  get mismatchCount(): number {
    return this.#mismatchCount + (this.#snapshotDoubt === null ? 0 : 1);
  }

  /** Progress of loading the snapshot and replaying the logs. */
  get progress(): LoadProgress {
    return {
      nodes: this.#tree.nodeCount,
      expectedNodes: this.#expectedNodes,
      transactions: this.#loading ? null : this.txnCount,
    };
  }

  reset(): void {
    this.#expectedNodes = 0;
    this.#tree.clear();
    this.#timeouts.clear();
    this.#snapshotDigest = null;
    this.#snapshotDoubt = null;
    this.fitsDigest = true;
    this.hasPossibleGap = false;
    this.#loading = true;
    this.#hasNonAsciiPaths = false;
  }

  session(id: bigint, timeoutMs: number): void {
    this.#timeouts.set(id, timeoutMs);
  }

  acl(id: bigint, acl: ACL[] | null): void {
    this.#tree.loadAcl(id, acl);
  }

  node(node: StoredNode): void {
    if (!node.isAscii) this.#hasNonAsciiPaths = true;
    if (!this.#tree.load(node, this.sumsLate))
      throw new SnapshotContentError(`node ${node.path} stands before its parent`);
  }

  expect(nodes: number): void {
    this.#expectedNodes = nodes;
    // Reserve 50% extra capacity for nodes that log replay may create. An unused entry takes four bytes.
    this.#tree.expect(Math.floor(nodes * 1.5));
  }

  digest(zxid: bigint, version: number, digest: bigint | null): void {
    if (version !== txnDigestVersion || digest === null || zxid === 0n) return;
    this.#snapshotDigest = { zxid, digest: BigInt.asUintN(64, digest) };
  }

  lastProcessedZxid(): void {
    // Ignored, because the zxid in the file name is authoritative. Only a restore command would use this
    // field.
  }

  /**
   * Called when the snapshot is fully loaded. `zxid` is the zxid in its file name, or 0 if there is no
   * snapshot.
   */
  snapshotLoaded(zxid: bigint): void {
    if (this.#loading) this.#tree.finishLoad();
    this.#loading = false;
    this.lastZxid = zxid;
    this.onSnapshotLoaded?.();
    const expected = this.#snapshotDigest;
    if (this.#tree.owesDigests && expected?.zxid === zxid && !this.#hasNonAsciiPaths) {
      this.#snapshotDigest = null;
      return this.#tree.trustDigest(zxid, expected.digest);
    }
    this.sumLate();
    if (expected === null) return;
    if (expected.zxid < zxid) this.#snapshotDigest = null;
    else if (expected.zxid === zxid) this.#compareSnapshot(expected);
  }

  txn(bytes: Uint8Array, start: number, end: number): void {
    assert(!this.#loading, "a transaction was replayed on a snapshot that is still being loaded");
    this.#reader.reset(bytes, start, end);
    const { header, op, digest } = readTxn(this.#reader);
    const timeoutMs = op.type === OpCode.createSession ? op.record.timeOut : 0;
    applySessionTxn(this.#timeouts, header.type, header.clientId, timeoutMs);
    applyTxn(this.#tree, header, op, null);
    this.txnCount++;
    this.onTxn?.(header.zxid, bytes, start, end);
    if (header.zxid > this.lastZxid) this.lastZxid = header.zxid;
    this.#compare(header.zxid, digest, header.type === OpCode.error);
  }

  onPossibleGap(): void {
    this.hasPossibleGap = true;
  }

  /** Verifies the snapshot's nodes against its digest, if that check was deferred. */
  sumLate(): void {
    if (!this.#tree.owesDigests) return;
    const mismatch = this.#tree.sumLate();
    if (mismatch !== null) this.#snapshotDoubt = digestReport(mismatch);
    this.fitsDigest = mismatch === null;
  }

  /**
   * Called after log replay. Reports the snapshot's digest mismatch, unless a later digest matched the tree.
   */
  logsReplayed(): void {
    const doubt = this.#snapshotDoubt;
    this.#snapshotDoubt = null;
    if (doubt !== null) this.#mismatch(doubt);
  }

  #compare(zxid: bigint, digest: bigint | null, isOfError: boolean): void {
    const pending = this.#snapshotDigest;
    if (pending !== null) {
      if (pending.zxid === zxid) this.#compareSnapshot(pending);
      else if (pending.zxid < zxid) this.#snapshotDigest = null;
      return;
    }
    if (this.comparesDigests && digest !== null) this.#judge(zxid, digest, isOfError);
  }

  #compareSnapshot({ zxid, digest }: { readonly zxid: bigint; readonly digest: bigint }): void {
    this.#snapshotDigest = null;
    if (!this.#digestEnabled) return;
    this.fitsDigest = this.#tree.matchesDigest(digest);
    if (!this.fitsDigest) this.#snapshotDoubt = this.#complaint(zxid, digest);
  }

  /**
   * Checks the tree against a digest from the log.
   * @param isOfError Whether the digest belongs to an error transaction, which does not change the tree. Only
   *   ZooKeeper writes these digests, after a failed multi. As in ZooKeeper, a mismatch is logged, but it
   *   does not mark the tree as diverged.
   */
  #judge(zxid: bigint, expected: bigint, isOfError: boolean): void {
    if (!this.#digestEnabled) return;
    if (!this.#tree.digestSum.is(expected)) this.sumLate();
    const fits = this.#tree.matchesDigest(expected);
    if (fits || !isOfError) this.fitsDigest = fits;
    if (fits) {
      this.hasPossibleGap = false;
      this.#snapshotDoubt = null;
      return;
    }
    if (!isOfError) this.logsReplayed();
    this.#mismatch(this.#complaint(zxid, expected));
  }

  #complaint(zxid: bigint, expected: bigint): Report {
    return digestReport({ zxid, expected, actual: this.#tree.digest() });
  }

  #mismatch(complaint: Report): void {
    this.#mismatchCount++;
    if (this.#mismatchCount <= 10) this.#report(complaint);
  }
}
