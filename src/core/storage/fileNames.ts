import { parseHex, toHexString } from "../../../protocol/longs.ts";

/** A snapshot's compression format, as indicated by its file name suffix. */
export type SnapshotCompression = "none" | "gz" | "snappy";

const suffixes: Readonly<Record<SnapshotCompression, string>> = { none: "", gz: ".gz", snappy: ".snappy" };

/** Returns `log.<hex>`, where `<hex>` is the first zxid in the log. */
export function logName(firstZxid: bigint): string {
  return `log.${toHexString(firstZxid)}`;
}

/** Returns `snapshot.<hex>` followed by the suffix for the compression format. */
export function snapshotName(zxid: bigint, compression: SnapshotCompression): string {
  return `snapshot.${toHexString(zxid)}${suffixes[compression]}`;
}

/** Parses the first zxid from a log file name. Returns null for other files. */
export function logZxid(name: string): bigint | null {
  return name.startsWith("log.") ? parseHex(name.slice(4)) : null;
}

/** Parses the zxid and compression format from a snapshot file name. Returns null for other files. */
export function snapshotZxid(name: string): { zxid: bigint; compression: SnapshotCompression } | null {
  if (!name.startsWith("snapshot.")) return null;
  const compression = name.endsWith(".gz") ? "gz" : name.endsWith(".snappy") ? "snappy" : "none";
  const digits = name.slice(9, name.length - suffixes[compression].length);
  const zxid = parseHex(digits);
  return zxid === null ? null : { zxid, compression };
}

/** Name of the file in a member's log directory that holds the directory's ID (see `logDirectory.ts`). */
export const directoryIdName = "directoryId";
/** Name of the file in a member's snapshot directory that holds the expected ID of its log directory. */
export const expectedDirectoryIdName = "expectedDirectoryId";

const otherNames: ReadonlySet<string> = new Set([
  "acceptedEpoch",
  "currentEpoch",
  "initialize",
  directoryIdName,
  expectedDirectoryIdName,
]);

/** Returns whether startup, purging or syncing a learner depends on a file with this name. */
export function isDataFile(name: string): boolean {
  return logZxid(name) !== null || snapshotZxid(name) !== null || otherNames.has(name);
}
