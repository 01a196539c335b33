import { parseHex, toHexString } from "../../../protocol/longs.ts";

/** The compression of a snapshot, as the suffix of its name tells. */
export type SnapshotCompression = "none" | "gz" | "snappy";

const suffixes: Readonly<Record<SnapshotCompression, string>> = { none: "", gz: ".gz", snappy: ".snappy" };

/** Returns `log.<hex>`, with the first zxid in the log. */
export function logName(firstZxid: bigint): string {
  return `log.${toHexString(firstZxid)}`;
}

/** Returns `snapshot.<hex>` with the suffix of its compression. */
export function snapshotName(zxid: bigint, compression: SnapshotCompression): string {
  return `snapshot.${toHexString(zxid)}${suffixes[compression]}`;
}

/** Returns the first zxid of a log from its name; null for other files. */
export function logZxid(name: string): bigint | null {
  return name.startsWith("log.") ? parseHex(name.slice(4)) : null;
}

/** Returns zxid and compression of a snapshot from its name; null for other files. */
export function snapshotZxid(name: string): { zxid: bigint; compression: SnapshotCompression } | null {
  if (!name.startsWith("snapshot.")) return null;
  const compression = name.endsWith(".gz") ? "gz" : name.endsWith(".snappy") ? "snappy" : "none";
  const digits = name.slice(9, name.length - suffixes[compression].length);
  const zxid = parseHex(digits);
  return zxid === null ? null : { zxid, compression };
}

/** Beside a member's logs: the ID of that directory (`logDirectory.ts`). */
export const directoryIdName = "directoryId";
/** Beside a member's snapshots: the ID of the directory that has its logs. */
export const expectedDirectoryIdName = "expectedDirectoryId";

const otherNames: ReadonlySet<string> = new Set([
  "acceptedEpoch",
  "currentEpoch",
  "initialize",
  directoryIdName,
  expectedDirectoryIdName,
]);

/** Whether a start, a purge or a learner depends on a file with this name. */
export function isDataFile(name: string): boolean {
  return logZxid(name) !== null || snapshotZxid(name) !== null || otherNames.has(name);
}
