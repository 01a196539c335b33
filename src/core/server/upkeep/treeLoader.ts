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

/** A snapshot whose nodes do not fit together. Recovery tries the next older one. */
export class SnapshotContentError extends SnapshotError {
  constructor(message: string) {
    super(message);
    this.name = "SnapshotContentError";
  }
}

/** Returns the log line for a digest on disk that differs from that of the tree. */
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
 * Builds the state of a server from a snapshot and the transactions after it. Digests in the log are compared
 * once replay has passed the zxid of the snapshot's own digest. As in Apache, a mismatch is reported and not
 * fatal.
 */
export class TreeLoader implements SnapshotSink, TxnSink {
  lastZxid: bigint;
  txnCount = 0;
  /**
   * Whether the tree has fitted the last digest that was compared. Earlier mismatches are harmless: a fuzzy
   * snapshot has them, and so has a digest that Apache computed wrongly in advance
   * (spec/client.md#known-defects).
   */
  fitsDigest = true;
  /** Whether the logs may lack transactions, and no digest has matched the tree since that point. */
  hasPossibleGap = false;
  /** False while the tree is fuzzy: it already contains some of the transactions that are applied to it. */
  comparesDigests = true;
  /**
   * Whether the digests of a snapshot's nodes may be computed after the start. The check can wait as long as
   * the snapshot's own digest and those in the log agree.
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
   * A mismatch of the snapshot's own digest that is not reported yet. Apache may write a snapshot while it
   * applies a transaction. The nodes are then one transaction ahead of the digest, and the next digest in the
   * log fits them.
   */
  #snapshotDoubt: Report | null = null;
  #loading = false;
  /** If true, the snapshot's digest may be in another charset, and cannot stand in for the tree's. */
  #hasNonAsciiPaths = false;
  #expectedNodes = 0;
  /** Called when the snapshot is loaded, or when there is none. The logs are replayed next. */
  onSnapshotLoaded: (() => void) | null = null;
  /** Called for each transaction. `bytes` is valid during the call only. */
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

  /** Number of digests that did not fit since this loader was made. */
  get mismatchCount(): number {
    return this.#mismatchCount + (this.#snapshotDoubt === null ? 0 : 1);
  }

  /** How far the snapshot and the logs are loaded. */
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
    // Reserves room for half as many nodes again, which the logs may create. An unused entry takes four
    // bytes.
    this.#tree.expect(Math.floor(nodes * 1.5));
  }

  digest(zxid: bigint, version: number, digest: bigint | null): void {
    if (version !== txnDigestVersion || digest === null || zxid === 0n) return;
    this.#snapshotDigest = { zxid, digest: BigInt.asUintN(64, digest) };
  }

  lastProcessedZxid(): void {
    // Not needed: the zxid in the name of the file counts. Only a restore command would use this field.
  }

  /** The snapshot is complete. `zxid` is the one in its name, or 0 if there is no snapshot. */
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

  /** Compares the nodes of the snapshot with its digest, if that was put off. */
  sumLate(): void {
    if (!this.#tree.owesDigests) return;
    const mismatch = this.#tree.sumLate();
    if (mismatch !== null) this.#snapshotDoubt = digestReport(mismatch);
    this.fitsDigest = mismatch === null;
  }

  /**
   * The logs are replayed. If no later digest has fitted the tree, the mismatch of the snapshot is reported.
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
   * Compares the tree with a digest in the log.
   * @param isOfError The digest belongs to an error transaction, which changes nothing. Only Apache writes
   * one, after a multi that failed. A mismatch is reported, as by Apache, but does not make this tree
   * doubtful.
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
