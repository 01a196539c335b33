export const bytesPerMebibyte = 1024 * 1024;

const minReadLimitBytes = 64 * bytesPerMebibyte;

/**
 * Returns the maximum size, in bytes, of a buffer read from disk or from a leader. This can exceed
 * jute.maxbuffer, because the data may have been written under a larger limit. Data that a quorum has
 * accepted must not crash a follower or prevent a server from starting.
 */
export function getReadLimitBytes(maxJuteLength: number): number {
  return Math.max(maxJuteLength, minReadLimitBytes);
}

/** Formats a size in decimal megabytes, such as "12.5 MB". */
export function formatMegabytes(sizeBytes: number): string {
  return `${(sizeBytes / 1e6).toFixed(1)} MB`;
}

/** Rounds a size to whole mebibytes, the unit of the JVM's memory options. */
export function toMebibytes(sizeBytes: number): number {
  return Math.round(sizeBytes / bytesPerMebibyte);
}
