const poolBytes = 64 * 1024;
let pool = new Uint8Array(poolBytes);
let used = 0;

/**
 * Copies bytes into a shared pool. For short copies, allocating a separate buffer would take most of the
 * time.
 */
export function pooledCopy(bytes: Uint8Array): Uint8Array {
  const { length } = bytes;
  if (length > poolBytes / 4) return new Uint8Array(bytes);
  if (used + length > poolBytes) {
    pool = new Uint8Array(poolBytes);
    used = 0;
  }
  pool.set(bytes, used);
  used += length;
  return pool.subarray(used - length, used);
}
