/**
 * Computes Java's String.hashCode: for each UTF-16 code unit, hash = 31 * hash + unit, in 32-bit arithmetic.
 */
export function javaHashCode(text: string): number {
  let hash = 0;
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0;
  return hash;
}

/** Computes Java's Long.hashCode, the XOR of the two halves. `value` may be signed or unsigned. */
export function javaLongHashCode(value: bigint): number {
  return Number(BigInt.asIntN(32, value ^ (value >> 32n)));
}

/** XORs the high bits of a hash into the low bits, as java.util.HashMap does before it selects a bucket. */
export function spreadHashCode(hash: number): number {
  return hash ^ (hash >>> 16);
}

/** Returns the hash by which java.util.HashMap selects the bucket of a string key. */
export function hashString(key: string): number {
  return spreadHashCode(javaHashCode(key));
}
