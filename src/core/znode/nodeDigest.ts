import { signedCrc32, signedCrc32OfText, signedCrc32OfWords } from "../../../protocol/checksums.ts";
import { longCell, longHalves, lowerHalf, upperHalf } from "../../../protocol/longs.ts";
import { statBytes, StatBlock, StatOffset } from "./statLayout.ts";

/**
 * Returns the digest of a znode: the CRC-32 of its path, data and 60-byte stat, as a signed 32-bit integer.
 * The digest is 0 for znodes under /zookeeper/, which each server writes locally. The root is hashed with the
 * path "" (DigestCalculator.calculateDigest; spec/disk.md#tree-digest).
 */
export function nodeDigest(path: string, data: Uint8Array | null, stat: Uint8Array, statAt: number): number {
  if (isUncounted(path)) return 0;
  oneStat.bytes.set(stat.subarray(statAt, statAt + statBytes));
  return statDigest(contentDigest(path, data), oneStat, 0);
}

const oneStat = new StatBlock(1);

const uncounted = "/zookeeper/";

/**
 * Returns true if the path is under /zookeeper/, which each server writes locally. Only the first `length`
 * code units of the path are considered.
 */
export function isUncounted(path: string, length = path.length): boolean {
  return length >= uncounted.length && path.startsWith(uncounted);
}

/** Returns the CRC-32 of the path, which is the first stage of the digest. */
export function pathDigest(path: string): number {
  return path === "/" ? 0 : signedCrc32OfText(path);
}

/**
 * Returns the digest of the path and data, which is unaffected by stat changes. Pass the `pathDigest` as
 * `ofPath` if it is already known.
 */
export function contentDigest(path: string, data: Uint8Array | null, ofPath = pathDigest(path)): number {
  return data === null ? ofPath : signedCrc32(data, 0, data.length, ofPath);
}

/**
 * Extends a `contentDigest` with the stat fields, in this order: czxid mzxid pzxid ctime mtime version
 * cversion aversion ephemeralOwner. Unlike in the stored layout, pzxid precedes the timestamps.
 */
export function statDigest(content: number, { words }: StatBlock, at: number): number {
  const first = at >> 2;
  let crc = signedCrc32OfWords(words, first, first + ctimeWord, content);
  crc = signedCrc32OfWords(words, first + pzxidWord, first + statBytes / 4, crc);
  return signedCrc32OfWords(words, first + ctimeWord, first + pzxidWord, crc);
}

const ctimeWord = StatOffset.ctime / 4;
const pzxidWord = StatOffset.pzxid / 4;

/**
 * A wrapping 64-bit sum of digests, updated on every write. The sum is stored as two signed 32-bit halves
 * because V8 heap-allocates numbers of 2 ** 31 and above.
 */
export class DigestSum {
  #high = 0;
  #low = 0;

  clear(): void {
    this.#high = 0;
    this.#low = 0;
  }

  add(digest: number): void {
    this.replace(0, digest);
  }

  subtract(digest: number): void {
    this.replace(digest, 0);
  }

  /** Combines `subtract` and `add` in a single step. */
  replace(before: number, after: number): void {
    const low = (this.#low >>> 0) + (after >>> 0) - (before >>> 0);
    this.#low = low | 0;
    if (low < 0) this.#high = (this.#high - 1) | 0;
    else if (low > 0xffffffff) this.#high = (this.#high + 1) | 0;
  }

  copyFrom(other: DigestSum): void {
    this.#high = other.#high;
    this.#low = other.#low;
  }

  /** Sets the sum to the low 64 bits of `value`. */
  set(value: bigint): void {
    this.#high = Number(BigInt.asIntN(32, value >> 32n));
    this.#low = Number(BigInt.asIntN(32, value));
  }

  /** Returns true if the sum equals `value`, which may be signed or unsigned. Does not allocate a bigint. */
  is(value: bigint): boolean {
    longCell[0] = value;
    return this.#high === longHalves[upperHalf] && this.#low === longHalves[lowerHalf];
  }

  get high(): number {
    return this.#high;
  }

  get low(): number {
    return this.#low;
  }

  /** Returns the sum as an unsigned 64-bit integer. */
  toBigInt(): bigint {
    return (BigInt(this.#high >>> 0) << 32n) | BigInt(this.#low >>> 0);
  }
}
