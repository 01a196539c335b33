import { signedCrc32 } from "../../../protocol/checksums.ts";
import { assert } from "../../util/assert.ts";
import { LargeMap } from "../../util/largeCollections.ts";
import { encodeInto, maxBytesPerCodeUnit, usAscii, type JvmCharset } from "../jvm/strings.ts";
import type { SnapshotNode } from "../storage/snapshotFormat.ts";
import type { DigestMismatch, NodeRef, PrecomputedDigests } from "./nodeRef.ts";
import type { NodeTable } from "./nodeTable.ts";
import {
  computeContentDigest,
  computeStatDigest,
  DigestSum,
  isExcludedFromDigest,
} from "./znode/nodeDigest.ts";
import { statBytes } from "./znode/statLayout.ts";

/**
 * Tracks how the tree digest would differ on JVMs with other default charsets. ZooKeeper hashes
 * `path.getBytes()`, so a JVM without a locale hashes `/é` as `/?` (DigestCalculator.calculateDigest).
 *
 * CRC-32 is linear: for a given change to the path bytes, the bits that flip in the znode's digest depend
 * only on the number of bytes after the path. The znode's data therefore never needs to be reread.
 */
class CharsetDigests {
  readonly charsets: readonly JvmCharset[];
  /** For each charset, the tree digest in that charset minus the tree digest in UTF-8. */
  readonly deltas: readonly DigestSum[];
  readonly #nodes: NodeTable;
  /** For each znode with a non-ASCII path, the data length at the time the znode was added to `deltas`. */
  readonly #dataLengths = new LargeMap<NodeRef, number>();
  #pathBytes = new Uint8Array(0);

  /** Scans the tree for non-ASCII paths. All znode digests must already be computed. */
  constructor(nodes: NodeTable, charsets: readonly JvmCharset[]) {
    this.#nodes = nodes;
    this.charsets = charsets;
    this.deltas = charsets.map(() => new DigestSum());
    const stack: NodeRef[] = [];
    for (let slot = 0; slot < nodes.slotCount; slot++)
      if (nodes.names.isUsed(slot) && !nodes.names.isAscii(slot)) stack.push(slot);
    for (let slot = stack.pop(); slot !== undefined; slot = stack.pop()) {
      this.#add(slot, nodes.digest.get(slot));
      nodes.forEachChild(slot, (child) => void (nodes.names.isAscii(child) && stack.push(child)));
    }
  }

  get hasNonAsciiPaths(): boolean {
    return this.#dataLengths.size > 0;
  }

  /**
   * Updates `deltas` for a new or changed znode. Must be called before the new digest is stored in the table.
   */
  onChange(slot: NodeRef, digest: number): void {
    const { names } = this.#nodes;
    if (names.isAscii(slot) && !this.#dataLengths.has(names.getParent(slot))) return;
    this.onDelete(slot);
    this.#add(slot, digest);
  }

  /** Removes a znode's contribution from `deltas`. Must be called before the znode is removed. */
  onDelete(slot: NodeRef): void {
    const length = this.#dataLengths.get(slot);
    if (length === undefined) return;
    this.#dataLengths.delete(slot);
    const digest = this.#nodes.digest.get(slot);
    for (const [i, mask] of this.computeMasks(slot, length).entries())
      this.deltas[i].replace(digest ^ mask, digest);
  }

  #add(slot: NodeRef, digest: number): void {
    if (isExcludedFromDigest(this.#nodes.names.getPath(slot))) return;
    const length = this.#nodes.data.getLength(slot);
    this.#dataLengths.set(slot, length);
    for (const [i, mask] of this.computeMasks(slot, length).entries())
      this.deltas[i].replace(digest, digest ^ mask);
  }

  /** Returns, for each charset, the XOR of the znode's digest in that charset and its digest in UTF-8. */
  computeMasks(slot: NodeRef, dataLength: number): number[] {
    const path = this.#nodes.names.getPath(slot);
    const maxBytes = path.length * maxBytesPerCodeUnit;
    if (this.#pathBytes.length < maxBytes) this.#pathBytes = new Uint8Array(maxBytes * 2);
    const bytes = this.#pathBytes;
    const utf8Crc = this.#nodes.names.computePathCrc(slot);
    const shiftFactor = computeShiftFactor(dataLength + statBytes);
    return this.charsets.map((charset) =>
      multiplyModPolynomial(utf8Crc ^ signedCrc32(bytes, 0, encodeInto(charset, path, bytes)), shiftFactor),
    );
  }
}

/**
 * Multiplies two polynomials modulo the CRC-32 polynomial, like zlib's `multmodp`. The highest bit is x^0.
 */
function multiplyModPolynomial(left: number, right: number): number {
  let product = 0;
  for (let a = left, b = right; a !== 0; a <<= 1, b = (b >>> 1) ^ (-(b & 1) & 0xedb88320))
    product ^= (a >> 31) & b;
  return product;
}

/**
 * Returns x^(8 * bytes) modulo the CRC-32 polynomial. Multiplying a CRC difference by this factor accounts
 * for `bytes` trailing bytes.
 */
function computeShiftFactor(bytes: number): number {
  let factor = 1 << 31;
  for (
    let remainingBytes = bytes, power = 1 << 23;
    remainingBytes > 0;
    remainingBytes >>= 1, power = multiplyModPolynomial(power, power)
  )
    if ((remainingBytes & 1) === 1) factor = multiplyModPolynomial(factor, power);
  return factor;
}

const minSlotGrowth = 4096;

/**
 * Tracks the znodes loaded from a snapshot whose digests are deferred, and computes the digests on demand or
 * in small batches. Computing them eagerly would take a fifth of the load time and delay serving clients.
 */
class DeferredDigests {
  readonly #nodes: NodeTable;
  /** Expected sum of the znode digests that are still deferred. */
  readonly #expectedSum = new DigestSum();
  #pendingCount = 0;
  /** One flag per slot, set to 1 while the slot's digest is deferred. */
  #pendingFlags = new Uint8Array(0);
  /** The next slot for `computeBatch` to process. */
  #nextSlot: NodeRef = 0;

  constructor(nodes: NodeTable) {
    this.#nodes = nodes;
  }

  /** Number of nodes whose digests have not been computed yet. */
  get pendingCount(): number {
    return this.#pendingCount;
  }

  add(slot: NodeRef): void {
    if (slot >= this.#pendingFlags.length) {
      const newFlags = new Uint8Array(Math.max(this.#pendingFlags.length * 2, slot + minSlotGrowth));
      newFlags.set(this.#pendingFlags);
      this.#pendingFlags = newFlags;
    }
    this.#pendingFlags[slot] = 1;
    this.#pendingCount++;
  }

  /** Sets the expected sum of the digests, according to the snapshot. */
  setExpectedSum(sum: bigint): void {
    this.#expectedSum.set(sum);
  }

  /** Computes the node's digest if it was deferred. Must be called before the node changes. */
  compute(slot: NodeRef): void {
    const { names, contentDigests, data, digest } = this.#nodes;
    if (this.#pendingFlags[slot] !== 1) return;
    assert(this.#pendingCount > 0, "deferred digest count underflow");
    this.#pendingFlags[slot] = 0;
    const start = data.getOffset(slot);
    contentDigests.set(
      slot,
      signedCrc32(data.getBuffer(slot), start, start + data.getLength(slot), names.computePathCrc(slot)),
    );
    digest.set(
      slot,
      computeStatDigest(
        contentDigests.get(slot),
        this.#nodes.getStatBlock(slot),
        this.#nodes.getStatOffset(slot),
      ),
    );
    this.#expectedSum.subtract(digest.get(slot));
    this.#pendingCount--;
  }

  /**
   * Processes the next `slotCount` slots. Returns true if no digests remain, in which case the caller must
   * call `takeDiscrepancy`.
   */
  computeBatch(slotCount: number): boolean {
    const end = Math.min(this.#nextSlot + slotCount, this.#nodes.slotCount);
    while (this.#pendingCount > 0 && this.#nextSlot < end) this.compute(this.#nextSlot++);
    return this.#pendingCount === 0;
  }

  /** Returns the expected sum minus the actual sum, and resets the state. */
  takeDiscrepancy(): bigint {
    const discrepancy = this.#expectedSum.toBigInt();
    this.clear();
    return discrepancy;
  }

  clear(): void {
    this.#expectedSum.clear();
    this.#pendingFlags = new Uint8Array(0);
    this.#pendingCount = 0;
    this.#nextSlot = 0;
  }
}

/**
 * Maintains the tree digest, which is the sum of the znode digests stored in the node table. Every znode
 * mutation calls one of these methods. At startup, computing the digests of a snapshot's znodes can be
 * deferred. Until they are computed, the sum is taken from the snapshot.
 */
export class TreeDigest {
  readonly sum = new DigestSum();
  readonly #nodes: NodeTable;
  readonly #isEnabled: boolean;
  readonly #deferredDigests: DeferredDigests;
  /** The digest recorded in the snapshot, used until all deferred digests are computed. Null afterward. */
  #assumedDigest: { readonly zxid: bigint; readonly digest: bigint } | null = null;
  readonly #getLegacyCharsets: () => readonly JvmCharset[];
  /**
   * Tree digests in other charsets, created lazily after the first UTF-8 mismatch. Index 0 holds US-ASCII,
   * which is the most common cause of a mismatch and is tried first. Index 1 holds the remaining charsets.
   */
  readonly #charsetDigests: CharsetDigests[] = [];
  /** The charset of the most recent successful digest comparison, or null for UTF-8. */
  #matchedCharset: { readonly digests: CharsetDigests; readonly index: number } | null = null;

  constructor(nodes: NodeTable, isEnabled: boolean, getLegacyCharsets: () => readonly JvmCharset[]) {
    this.#getLegacyCharsets = getLegacyCharsets;
    this.#nodes = nodes;
    this.#isEnabled = isEnabled;
    this.#deferredDigests = new DeferredDigests(nodes);
  }

  clear(): void {
    this.sum.clear();
    this.#deferredDigests.clear();
    this.#assumedDigest = null;
    this.#charsetDigests.length = 0;
    this.#matchedCharset = null;
  }

  /** See `TreeReader.matchesDigest`. */
  matches(expected: bigint): boolean {
    if (this.sum.equals(expected)) {
      // Switch back to UTF-8 only if there are non-ASCII paths. Otherwise, the digest is the same in every
      // charset.
      if (this.#matchedCharset?.digests.hasNonAsciiPaths === true) this.#matchedCharset = null;
      return true;
    }
    if (!this.hasNonAsciiPaths()) return false;
    const delta = expected - this.sum.toBigInt();
    if (this.#findCharset(this.#charsetDigests[0], delta)) return true;
    this.#charsetDigests[1] ??= new CharsetDigests(this.#nodes, this.#getLegacyCharsets());
    return this.#findCharset(this.#charsetDigests[1], delta);
  }

  #findCharset(digests: CharsetDigests, delta: bigint): boolean {
    const index = digests.deltas.findIndex((candidate) => candidate.equals(delta));
    if (index >= 0) this.#matchedCharset = { digests, index };
    return index >= 0;
  }

  hasNonAsciiPaths(): boolean {
    assert(!this.hasDeferredDigests, "cannot compare charsets while digests are deferred");
    this.#charsetDigests[0] ??= new CharsetDigests(this.#nodes, [usAscii]);
    return this.#charsetDigests[0].hasNonAsciiPaths;
  }

  /** See `TreeReader.computeDigestDelta`. */
  computeDelta(expected: bigint): bigint {
    if (this.matches(expected)) return 0n;
    const charsetDelta = this.#matchedCharset?.digests.deltas[this.#matchedCharset.index].toBigInt() ?? 0n;
    return BigInt.asUintN(64, expected - this.sum.toBigInt() - charsetDelta);
  }

  /** See `TreeReader.getCharsetMask`. */
  getCharsetMask(slot: NodeRef): number {
    return (
      this.#matchedCharset?.digests.computeMasks(slot, this.#nodes.data.getLength(slot))[
        this.#matchedCharset.index
      ] ?? 0
    );
  }

  /**
   * Computes the znode's digest if it was deferred. Must be called before the znode changes or its digest is
   * read.
   */
  ensureComputed(slot: NodeRef): void {
    if (this.#deferredDigests.pendingCount > 0) this.#deferredDigests.compute(slot);
  }

  /** Updates the digest of a znode that is new or has new data. */
  onContentChange(
    slot: NodeRef,
    path: string,
    data: Uint8Array | null,
    precomputed: PrecomputedDigests | null,
  ): void {
    if (!this.#isEnabled) return;
    this.#nodes.contentDigests.set(
      slot,
      precomputed === null ? computeContentDigest(path, data) : precomputed.content,
    );
    // For znodes that are excluded from the tree digest, the precomputed digest is 0.
    if (precomputed !== null || !isExcludedFromDigest(path)) this.onStatChange(slot, precomputed);
  }

  /** Updates the digest after a stat change. Znodes under /zookeeper/ are excluded from the tree digest. */
  onStatChange(slot: NodeRef, precomputed: PrecomputedDigests | null): void {
    if (!this.#isEnabled) return;
    const nodes = this.#nodes;
    const digest =
      precomputed === null
        ? computeStatDigest(
            nodes.contentDigests.get(slot),
            nodes.getStatBlock(slot),
            nodes.getStatOffset(slot),
          )
        : precomputed.digest;
    for (let i = 0; i < this.#charsetDigests.length; i++) this.#charsetDigests[i].onChange(slot, digest);
    this.sum.replace(nodes.digest.get(slot), digest);
    nodes.digest.set(slot, digest);
  }

  /** Subtracts a znode's digest from the tree digest. Must be called before the znode is removed. */
  onDelete(slot: NodeRef): void {
    for (let i = 0; i < this.#charsetDigests.length; i++) this.#charsetDigests[i].onDelete(slot);
    this.sum.subtract(this.#nodes.digest.get(slot));
  }

  /** Adds a znode from a snapshot. If `shouldDefer` is true, computing its digest is deferred. */
  onLoad(
    slot: NodeRef,
    { bytes, dataOffset, dataLength }: SnapshotNode,
    isInDigest: boolean,
    shouldDefer: boolean,
  ): void {
    if (!this.#isEnabled) return;
    if (shouldDefer && isInDigest) return this.#deferredDigests.add(slot);
    const pathCrc = this.#nodes.names.computePathCrc(slot);
    this.#nodes.contentDigests.set(
      slot,
      signedCrc32(bytes, dataOffset, dataOffset + Math.max(0, dataLength), pathCrc),
    );
    if (isInDigest) this.onStatChange(slot, null);
  }

  /** Whether any deferred digests remain to be computed. */
  get hasDeferredDigests(): boolean {
    return this.#deferredDigests.pendingCount > 0 || this.#assumedDigest !== null;
  }

  assumeDigest(zxid: bigint, digest: bigint): void {
    assert(this.#assumedDigest === null, "snapshot digest is already set");
    this.#assumedDigest = { zxid, digest };
    this.#deferredDigests.setExpectedSum(digest - this.sum.toBigInt());
    this.sum.set(digest);
  }

  computeDeferred(nodeCount: number): DigestMismatch | null {
    if (!this.#deferredDigests.computeBatch(nodeCount)) return null;
    const discrepancy = this.#deferredDigests.takeDiscrepancy();
    this.sum.set(this.sum.toBigInt() - discrepancy);
    const assumedDigest = this.#assumedDigest;
    this.#assumedDigest = null;
    if (assumedDigest === null || discrepancy === 0n) return null;
    const { zxid, digest } = assumedDigest;
    return { zxid, expected: digest, actual: BigInt.asUintN(64, digest - discrepancy) };
  }
}
