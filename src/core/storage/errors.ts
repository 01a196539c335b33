import { ZabraError, type ZabraErrorCode } from "../../util/zabraError.ts";

/**
 * Thrown when a snapshot is unusable, in which case recovery tries the next older snapshot. Sinks can also
 * throw this error or a subclass.
 */
export class SnapshotError extends Error {
  constructor(message: string) {
    super(message);
    this.name = "SnapshotError";
  }
}

/**
 * Thrown when a snapshot is aborted because the old versions of modified znodes would not fit in memory. The
 * snapshot can be retried when the write load drops or more memory is available.
 */
export class SnapshotAbortedError extends Error {
  constructor() {
    super("snapshot aborted: not enough memory to retain the old versions of modified znodes");
    this.name = "SnapshotAbortedError";
  }
}

/** Thrown when a snapshot is canceled because a more urgent operation would have to wait for it. */
export class SnapshotCanceledError extends Error {
  constructor() {
    super("the snapshot was canceled by an election, a restore or a shutdown; try again");
    this.name = "SnapshotCanceledError";
  }
}

const repairableCodes: ReadonlySet<ZabraErrorCode> = new Set([
  "DAMAGED_LOG",
  "DAMAGED_SNAPSHOT",
  "NO_SNAPSHOT",
  "GAP",
]);

/**
 * Returns true if a recovery error indicates corrupt logs or snapshots, which can be repaired with data from
 * other members.
 */
export function isCorruptionError(error: unknown): error is ZabraError {
  return error instanceof ZabraError && repairableCodes.has(error.code);
}

/**
 * Advice for a file that is missing or corrupt. An older copy, or one from another server, can lack
 * acknowledged writes without any sign of it. Only the doctor shows what each alternative loses.
 */
export function formatRestoreHint(file: string): string {
  return `Restore ${file} only if you have an exact copy; otherwise, run zabra doctor <zoo.cfg>`;
}

/** Advice for a log directory that shows the snapshots of the data directory, and no log. */
export function formatSharedDirHint(stepWithoutLog: string): string {
  return (
    "either the log volume is the wrong one, or this server never wrote a log. Leave the files where they " +
    "are. If the server has ever had a separate log volume, mount that volume at dataLogDir. Only if it " +
    `never wrote a log, ${stepWithoutLog}`
  );
}
