export const bytesPerMebibyte = 1024 * 1024;

/** Formats a size in decimal megabytes, such as "12.5 MB". */
export function formatMegabytes(sizeBytes: number): string {
  return `${(sizeBytes / 1e6).toFixed(1)} MB`;
}

/** Rounds a size to whole mebibytes, the unit of the JVM's memory options. */
export function toMebibytes(sizeBytes: number): number {
  return Math.round(sizeBytes / bytesPerMebibyte);
}
