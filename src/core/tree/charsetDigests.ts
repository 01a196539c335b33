import { signedCrc32 } from "../../../protocol/checksums.ts";
import { bytesPerUnitMax, encodeInto, type JvmCharset } from "../java/jvmCharset.ts";
import { DigestSum, isUncounted } from "../znode/nodeDigest.ts";
import { statBytes } from "../znode/statLayout.ts";
import type { NodeRef } from "./nodeRef.ts";
import type { NodeTable } from "./nodeTable.ts";

/**
 * Tracks how the tree digest would differ on JVMs with other default charsets. ZooKeeper hashes
 * `path.getBytes()`, so a JVM without a locale hashes `/é` as `/?` (DigestCalculator.calculateDigest).
 *
 * CRC-32 is linear: for a given change to the path bytes, the bits that flip in the znode's digest depend
 * only on the number of bytes after the path. The znode's data therefore never needs to be reread.
 */
export class CharsetDigests {
  readonly charsets: readonly JvmCharset[];
  /** For each charset, the digest in that charset minus the digest in UTF-8. */
  readonly gaps: readonly DigestSum[];
  readonly #nodes: NodeTable;
  /** Maps each znode with a non-ASCII path to the data length used for its contribution to `gaps`. */
  readonly #lengths = new Map<NodeRef, number>();
  #pathBytes = new Uint8Array(0);

  /** Scans the tree. All znode digests must already be computed. */
  constructor(nodes: NodeTable, charsets: readonly JvmCharset[]) {
    this.#nodes = nodes;
    this.charsets = charsets;
    this.gaps = charsets.map(() => new DigestSum());
    const pending: NodeRef[] = [];
    for (let slot = 0; slot < nodes.slotCount; slot++)
      if (nodes.names.isUsed(slot) && !nodes.names.isAscii(slot)) pending.push(slot);
    for (let slot = pending.pop(); slot !== undefined; slot = pending.pop()) {
      this.#add(slot, nodes.digest.get(slot));
      nodes.forEachChild(slot, (child) => void (nodes.names.isAscii(child) && pending.push(child)));
    }
  }

  get hasNonAsciiPaths(): boolean {
    return this.#lengths.size > 0;
  }

  /** Must be called before the znode's new digest is stored in the table. */
  onChange(slot: NodeRef, digest: number): void {
    const { names } = this.#nodes;
    if (names.isAscii(slot) && !this.#lengths.has(names.parentOf(slot))) return;
    this.onDelete(slot);
    this.#add(slot, digest);
  }

  /** Must be called before the znode is removed. */
  onDelete(slot: NodeRef): void {
    const length = this.#lengths.get(slot);
    if (length === undefined) return;
    this.#lengths.delete(slot);
    const digest = this.#nodes.digest.get(slot);
    for (const [i, mask] of this.masksOf(slot, length).entries()) this.gaps[i].replace(digest ^ mask, digest);
  }

  #add(slot: NodeRef, digest: number): void {
    if (isUncounted(this.#nodes.names.pathOf(slot))) return;
    const length = this.#nodes.data.lengthOf(slot);
    this.#lengths.set(slot, length);
    for (const [i, mask] of this.masksOf(slot, length).entries()) this.gaps[i].replace(digest, digest ^ mask);
  }

  /** Returns, for each charset, a mask of the bits that flip in the znode's digest. */
  masksOf(slot: NodeRef, dataLength: number): number[] {
    const path = this.#nodes.names.pathOf(slot);
    const bytesMax = path.length * bytesPerUnitMax;
    if (this.#pathBytes.length < bytesMax) this.#pathBytes = new Uint8Array(bytesMax * 2);
    const bytes = this.#pathBytes;
    const own = this.#nodes.names.crcOfPath(slot);
    const shift = shiftBy(dataLength + statBytes);
    return this.charsets.map((charset) =>
      multiply(own ^ signedCrc32(bytes, 0, encodeInto(charset, path, bytes)), shift),
    );
  }
}

/**
 * Multiplies two polynomials modulo the CRC-32 polynomial, like zlib's `multmodp`. The highest bit is x^0.
 */
function multiply(left: number, right: number): number {
  let product = 0;
  for (let a = left, b = right; a !== 0; a <<= 1, b = (b >>> 1) ^ (-(b & 1) & 0xedb88320))
    product ^= (a >> 31) & b;
  return product;
}

/** Returns x^(8 * bytes), the factor that propagates a CRC difference across that many bytes. */
function shiftBy(bytes: number): number {
  let factor = 1 << 31;
  for (let rest = bytes, power = 1 << 23; rest > 0; rest >>= 1, power = multiply(power, power))
    if ((rest & 1) === 1) factor = multiply(factor, power);
  return factor;
}
