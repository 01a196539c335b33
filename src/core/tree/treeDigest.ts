import { signedCrc32 } from "../../../protocol/checksums.ts";
import { assert } from "../assert.ts";
import { usAscii, type JvmCharset } from "../java/jvmCharset.ts";
import type { StoredNode } from "../storage/storedNode.ts";
import { contentDigest, DigestSum, isUncounted, statDigest } from "../znode/nodeDigest.ts";
import { CharsetDigests } from "./charsetDigests.ts";
import { LateDigests } from "./lateDigests.ts";
import type { NodeRef, DigestMismatch, KnownDigests } from "./nodeRef.ts";
import type { NodeTable } from "./nodeTable.ts";

/**
 * Maintains the tree digest, which is the sum of the znode digests stored in the node table. Every znode
 * mutation calls one of these methods. At startup, computing the digests of a snapshot's znodes can be
 * deferred. Until they are computed, the sum is taken from the snapshot.
 */
export class TreeDigest {
  readonly sum = new DigestSum();
  readonly #nodes: NodeTable;
  readonly #isEnabled: boolean;
  readonly #late: LateDigests;
  /** The digest recorded in the snapshot. Set until all deferred digests are computed. */
  #trusted: { readonly zxid: bigint; readonly digest: bigint } | null = null;
  readonly #legacyCharsets: () => readonly JvmCharset[];
  /**
   * Empty until a digest fails to match in UTF-8. US-ASCII is the usual cause, so it is tried first,
   * separately from the other charsets.
   */
  readonly #byCharset: CharsetDigests[] = [];
  /** The charset that last matched, or null for UTF-8. */
  #matched: { readonly digests: CharsetDigests; readonly index: number } | null = null;

  constructor(nodes: NodeTable, isEnabled: boolean, legacyCharsets: () => readonly JvmCharset[]) {
    this.#legacyCharsets = legacyCharsets;
    this.#nodes = nodes;
    this.#isEnabled = isEnabled;
    this.#late = new LateDigests(nodes);
  }

  clear(): void {
    this.sum.clear();
    this.#late.clear();
    this.#trusted = null;
    this.#byCharset.length = 0;
    this.#matched = null;
  }

  /** See `TreeReads.matchesDigest`. */
  matches(expected: bigint): boolean {
    if (this.sum.is(expected)) {
      // If all paths are ASCII, a match does not identify the charset.
      if (this.#matched?.digests.hasNonAsciiPaths === true) this.#matched = null;
      return true;
    }
    if (!this.hasNonAsciiPaths()) return false;
    const gap = expected - this.sum.toBigInt();
    if (this.#findCharset(this.#byCharset[0], gap)) return true;
    this.#byCharset[1] ??= new CharsetDigests(this.#nodes, this.#legacyCharsets());
    return this.#findCharset(this.#byCharset[1], gap);
  }

  #findCharset(digests: CharsetDigests, gap: bigint): boolean {
    const index = digests.gaps.findIndex((each) => each.is(gap));
    if (index >= 0) this.#matched = { digests, index };
    return index >= 0;
  }

  hasNonAsciiPaths(): boolean {
    assert(!this.isOwed, "charsets were compared before all digests were computed");
    this.#byCharset[0] ??= new CharsetDigests(this.#nodes, [usAscii]);
    return this.#byCharset[0].hasNonAsciiPaths;
  }

  /** See `TreeReads.digestGap`. */
  gapTo(expected: bigint): bigint {
    if (this.matches(expected)) return 0n;
    const ofCharset = this.#matched?.digests.gaps[this.#matched.index].toBigInt() ?? 0n;
    return BigInt.asUintN(64, expected - this.sum.toBigInt() - ofCharset);
  }

  /** See `TreeReads.charsetMask`. */
  charsetMask(slot: NodeRef): number {
    return this.#matched?.digests.masksOf(slot, this.#nodes.data.lengthOf(slot))[this.#matched.index] ?? 0;
  }

  /**
   * Computes the znode's digest if it was deferred. Must be called before the znode changes or its digest is
   * read.
   */
  settle(slot: NodeRef): void {
    if (this.#late.left > 0) this.#late.sum(slot);
  }

  /** Updates the digest of a znode that is new or has new data. */
  contentChanged(slot: NodeRef, path: string, data: Uint8Array | null, known: KnownDigests | null): void {
    if (!this.#isEnabled) return;
    this.#nodes.content.set(slot, known === null ? contentDigest(path, data) : known.content);
    // Prep passes a digest of 0 for znodes that are excluded from the tree digest.
    if (known !== null || !isUncounted(path)) this.statChanged(slot, known);
  }

  /** Updates the digest after a stat change. Znodes under /zookeeper/ are excluded from the tree digest. */
  statChanged(slot: NodeRef, known: KnownDigests | null): void {
    if (!this.#isEnabled) return;
    const nodes = this.#nodes;
    const digest =
      known === null
        ? statDigest(nodes.content.get(slot), nodes.statBlock(slot), nodes.statAt(slot))
        : known.digest;
    for (let i = 0; i < this.#byCharset.length; i++) this.#byCharset[i].onChange(slot, digest);
    this.sum.replace(nodes.digest.get(slot), digest);
    nodes.digest.set(slot, digest);
  }

  /** Must be called before the znode is removed. */
  deleted(slot: NodeRef): void {
    for (let i = 0; i < this.#byCharset.length; i++) this.#byCharset[i].onDelete(slot);
    this.sum.subtract(this.#nodes.digest.get(slot));
  }

  /** Adds a znode from a snapshot. If `isLate` is true, computing its digest is deferred. */
  loaded(
    slot: NodeRef,
    { bytes, dataAt, dataLength }: StoredNode,
    isCounted: boolean,
    isLate: boolean,
  ): void {
    if (!this.#isEnabled) return;
    if (isLate && isCounted) return this.#late.add(slot);
    const ofPath = this.#nodes.names.crcOfPath(slot);
    this.#nodes.content.set(slot, signedCrc32(bytes, dataAt, dataAt + Math.max(0, dataLength), ofPath));
    if (isCounted) this.statChanged(slot, null);
  }

  /** Whether any deferred digests remain to be computed. */
  get isOwed(): boolean {
    return this.#late.left > 0 || this.#trusted !== null;
  }

  trust(zxid: bigint, digest: bigint): void {
    assert(this.#trusted === null, "a second digest is taken on trust");
    this.#trusted = { zxid, digest };
    this.#late.expect(digest - this.sum.toBigInt());
    this.sum.set(digest);
  }

  sumLate(nodes: number): DigestMismatch | null {
    if (!this.#late.sumSome(nodes)) return null;
    const error = this.#late.takeError();
    this.sum.set(this.sum.toBigInt() - error);
    const trusted = this.#trusted;
    this.#trusted = null;
    if (trusted === null || error === 0n) return null;
    const { zxid, digest } = trusted;
    return { zxid, expected: digest, actual: BigInt.asUintN(64, digest - error) };
  }
}
