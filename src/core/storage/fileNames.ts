import { parseHex, toHexString } from "../../../protocol/zxidAndHex.ts";

/** A snapshot's compression format, as indicated by its file name suffix. */
export type SnapshotCompression = "none" | "gz" | "snappy";

const suffixByCompression: Readonly<Record<SnapshotCompression, string>> = {
  none: "",
  gz: ".gz",
  snappy: ".snappy",
};

/** Returns `log.<hex>`, where `<hex>` is the first zxid in the log. */
export function formatLogName(firstZxid: bigint): string {
  return `log.${toHexString(firstZxid)}`;
}

/** Returns `snapshot.<hex>` followed by the suffix for the compression format. */
export function formatSnapshotName(zxid: bigint, compression: SnapshotCompression): string {
  return `snapshot.${toHexString(zxid)}${suffixByCompression[compression]}`;
}

/** Parses the first zxid from a log file name. Returns null for other files. */
export function parseLogName(name: string): bigint | null {
  return name.startsWith("log.") ? parseHex(name.slice(4)) : null;
}

/** Parses the zxid and compression format from a snapshot file name. Returns null for other files. */
export function parseSnapshotName(name: string): { zxid: bigint; compression: SnapshotCompression } | null {
  if (!name.startsWith("snapshot.")) return null;
  const compression = name.endsWith(".gz") ? "gz" : name.endsWith(".snappy") ? "snappy" : "none";
  const hexDigits = name.slice(9, name.length - suffixByCompression[compression].length);
  const zxid = parseHex(hexDigits);
  return zxid === null ? null : { zxid, compression };
}

/** Name of the file in a separate log directory that holds the directory's ID (see `logDirectoryId.ts`). */
export const directoryIdFileName = "directoryId";
/** Name of the file in the snapshot directory that holds the expected ID of the log directory. */
export const expectedDirectoryIdFileName = "expectedDirectoryId";
/** Name of the file in the snapshot directory that holds the name of the newest log. */
export const newestLogFileName = "newestLog";
/** See `historyFile.ts`. */
export const historyFileName = "historyId";
/** See `sessionSecretFile.ts`. */
export const sessionSecretFileName = "sessionSecret";
/** See `finalSnapshot.ts`. */
export const finalSnapshotPrefix = "finalSnapshot.";
/** Precedes the regular name of a snapshot or log that the server has kept only for the operator. */
export const unusedFilePrefix = "unused-";
/**
 * Name of the file that holds a member's last zxid at a graceful shutdown. ZooKeeper and every Zabra release
 * write currentEpoch through this name whenever they synchronize, so the record never outlives that zxid.
 */
export const shutdownRecordFileName = "currentEpoch.tmp";

const metadataFileNames: ReadonlySet<string> = new Set([
  "acceptedEpoch",
  "currentEpoch",
  "initialize",
  directoryIdFileName,
  expectedDirectoryIdFileName,
  historyFileName,
  newestLogFileName,
]);

/**
 * Returns true if `name` is a log, a snapshot or a metadata file. Startup, purging and learner sync depend on
 * these files.
 */
export function isDataFile(name: string): boolean {
  return parseLogName(name) !== null || parseSnapshotName(name) !== null || metadataFileNames.has(name);
}

/** Returns whether dataDir expects a log directory. `hasFile` tests for a file next to the snapshots. */
export function isLogDirectoryExpected(hasFile: (name: string) => boolean): boolean {
  return hasFile(expectedDirectoryIdFileName);
}
