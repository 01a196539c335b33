/*
 * Decides whether a server trusts its logs. See the table in src/core/storage/README.md.
 * This file does no I/O: `logDirectoryId.ts` reads the facts and makes the writes.
 */
import { parseLogName } from "./fileNames.ts";

/** Recorded as the expected ID if the log directory went missing before it was assigned an ID. */
export const unknownId = "unknown";

/** What startup has read so far, as it was before the verdict's writes. */
export interface LogFacts {
  /** The ID that dataDir expects the log directory to have. */
  readonly expectedId: string | null;
  /** Whether a separate log directory was missing, although dataDir shows that it had existed. */
  readonly wasDirectoryMissing: boolean;
  /** Whether a member has synchronized with a leader, or a standalone server can have logged a write. */
  readonly hasSynced: boolean;
  /** Whether there is any snapshot or log. */
  readonly hasDataFiles: boolean;
  /** Whether all logs are gone, although dataDir records one that follows its snapshots. */
  readonly areLogsDeleted: boolean;
  /** Null if the logs are in a dataDir that expects no ID. */
  readonly directory: DirectoryFacts | null;
  /** Null unless the member has shut down gracefully, and has not synchronized since. */
  readonly shutdown: ShutdownFacts | null;
}

export interface DirectoryFacts {
  readonly id: string | null;
  /** The ID of the directory that this process already trusts, if it is reloading its data. */
  readonly trustedId: string | null;
  /** The name of the newest log in the directory. */
  readonly newestLog: string | null;
  /** The name that dataDir records as the newest log. */
  readonly recordedLog: string | null;
}

export interface ShutdownFacts {
  /** The member's last zxid at the shutdown. */
  readonly zxid: bigint;
  readonly hasFinalSnapshot: boolean;
  /** Read only if the verdict requests it. */
  readonly hasInitializeFile?: boolean;
  /** Whether the newest log contains `zxid`. Read only if the verdict requests it. */
  readonly isInNewestLog?: boolean;
  /** The zxid that the data reaches. Known after the replay. */
  readonly recoveredZxid?: bigint;
}

/** The facts before anything has been read. They lead to no writes. */
export const noFacts: LogFacts = {
  expectedId: null,
  wasDirectoryMissing: false,
  hasSynced: false,
  hasDataFiles: false,
  areLogsDeleted: false,
  directory: null,
  shutdown: null,
};

export type MarkerWrite =
  /** Records `unknownId` as the expected ID. */
  | "expectUnknownId"
  /** Sets the current epoch to 0. */
  | "resetEpoch"
  | "recordNewestLog"
  /** Gives the directory a new ID. */
  | "assignId"
  /** Records a new ID as the expected ID, and then gives it to the directory. */
  | "assignExpectedId"
  /** Records the directory's ID as the expected ID. */
  | "expectId"
  /** Records an expected ID that no directory has. */
  | "markLost";

export interface LogVerdict {
  /** Whether a member must vote with epoch 0 until it has synchronized, and a standalone server must exit. */
  readonly hasLostLogs: boolean;
  /** Whether the data ends exactly where the member shut down, so that no transaction is missing. */
  readonly endsAtShutdown: boolean;
  /** Whether the logs belong to the snapshots without any write or final snapshot, as a backup requires. */
  readonly canBackUp: boolean;
  /** Whether to load the final snapshot, or which fact to read in order to decide that. */
  readonly finalSnapshot: "load" | "skip" | "checkInitializeFile" | "checkNewestLog";
  /** The writes to make, in order. Facts that startup reads later only append to this list. */
  readonly writes: readonly MarkerWrite[];
}

/** What the marker files say about the log directory. */
interface DirectoryVerdict {
  readonly isTrusted: boolean;
  readonly canBackUp: boolean;
  readonly writes: readonly MarkerWrite[];
}

/** Returns the verdict on the facts that are known so far. Startup calls it again after each step. */
export function decideLogTrust(facts: LogFacts): LogVerdict {
  const { directory, shutdown } = facts;
  const writes: MarkerWrite[] = [];
  // A dataDir written by ZooKeeper or an earlier Zabra release has no expected ID. The missing directory is
  // then the only evidence of the loss, so the loss is recorded before the directory is recreated.
  const isLossUnrecorded = facts.wasDirectoryMissing && facts.expectedId === null;
  if (isLossUnrecorded) writes.push("expectUnknownId");
  if (facts.hasSynced && !facts.hasDataFiles) writes.push("resetEpoch");

  const expectedId = isLossUnrecorded ? unknownId : facts.expectedId;
  const { isTrusted, canBackUp, ...match } = matchDirectory(directory, expectedId, facts.hasSynced);
  writes.push(...match.writes);

  // Has another ID or none, after a graceful shutdown: the zxid of the shutdown decides.
  const hasUnexpectedId = directory !== null && expectedId !== null && !hasKnownId(directory, expectedId);
  const finalSnapshot = hasUnexpectedId ? decideFinalSnapshot(shutdown, isTrusted) : "skip";
  const endsAtShutdown = shutdown !== null && shutdown.recoveredZxid === shutdown.zxid;
  const endsEarly =
    hasUnexpectedId && shutdown !== null && (shutdown.recoveredZxid ?? shutdown.zxid) < shutdown.zxid;
  if (isTrusted && endsEarly) writes.push("markLost");
  // A replacement does not become the expected directory here, in case the original is only mounted late.
  const hasDeletedLogs = facts.areLogsDeleted && facts.hasSynced && facts.hasDataFiles;
  const hasLostLogs = isTrusted && !hasDeletedLogs ? endsEarly : !endsAtShutdown;
  return { hasLostLogs, endsAtShutdown, canBackUp, finalSnapshot, writes };
}

/** Applies the first rule that matches. */
function matchDirectory(
  directory: DirectoryFacts | null,
  expectedId: string | null,
  hasSynced: boolean,
): DirectoryVerdict {
  // Needs no ID, or has the expected ID.
  if (directory === null || hasKnownId(directory, expectedId))
    return { isTrusted: true, canBackUp: true, writes: [] };

  // A replacement would have been assigned an ID before its first log was written.
  const { id, newestLog, recordedLog } = directory;
  if (id === null && newestLog !== null) {
    // Has no ID, but ends with the recorded log.
    if (newestLog === recordedLog) return { isTrusted: true, canBackUp: true, writes: ["assignExpectedId"] };
    // Has no ID, but has logs, and was missing before it could be assigned an ID.
    if (expectedId === unknownId)
      return { isTrusted: true, canBackUp: false, writes: ["recordNewestLog", "assignExpectedId"] };
  }

  const idWrites: MarkerWrite[] = id === null ? ["assignId"] : [];
  // No ID is expected yet.
  if (expectedId === null) return { isTrusted: true, canBackUp: true, writes: [...idWrites, "expectId"] };
  // The member has never synchronized, so it has no acknowledged writes to lose.
  if (!hasSynced) return { isTrusted: true, canBackUp: false, writes: [...idWrites, "expectId"] };
  // Anything else.
  return { isTrusted: false, canBackUp: false, writes: idWrites };
}

function hasKnownId({ id, trustedId }: DirectoryFacts, expectedId: string | null): boolean {
  return id !== null && (id === expectedId || id === trustedId);
}

function decideFinalSnapshot(
  shutdown: ShutdownFacts | null,
  isTrusted: boolean,
): LogVerdict["finalSnapshot"] {
  if (shutdown?.hasFinalSnapshot !== true) return "skip";
  // With the `initialize` file, the operator may have removed the logs to return to an older state.
  if (shutdown.hasInitializeFile === undefined) return "checkInitializeFile";
  if (shutdown.hasInitializeFile) return "skip";
  if (!isTrusted) return "load";
  // A log that has the recorded name but ends early is a stale copy or a restored backup. Only the operator
  // knows which, so the final snapshot must not replace it.
  if (shutdown.isInNewestLog === undefined) return "checkNewestLog";
  return shutdown.isInNewestLog ? "load" : "skip";
}

/** Returns whether the logs in `names` end before the recorded log. A backup checks this after its copy. */
export function isRecordedLogMissing(recordedLog: string, names: readonly string[]): boolean {
  const zxid = parseLogName(recordedLog);
  return zxid !== null && names.every((name) => (parseLogName(name) ?? -1n) < zxid);
}
