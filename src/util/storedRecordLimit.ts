import { bytesPerMebibyte } from "./byteSizes.ts";

const minReadLimitBytes = 64 * bytesPerMebibyte;

/**
 * Returns the maximum size, in bytes, of a buffer read from disk or from a leader. This can exceed
 * jute.maxbuffer, because the data may have been written under a larger limit. Data that a quorum has
 * accepted must not crash a follower or prevent a server from starting.
 */
export function getReadLimitBytes(maxJuteLength: number): number {
  return Math.max(maxJuteLength, minReadLimitBytes);
}
