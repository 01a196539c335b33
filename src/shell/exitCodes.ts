import { isError } from "../core/thrown.ts";

/**
 * Exit codes of the process. Names and numbers up to 14 are those of Apache's `ExitCode`. The codes of a
 * quorum are listed because scripts know them. After SIGTERM or SIGINT the process syncs everything and exits
 * with 0 (DIFFERS: Apache exits with 143).
 */
export const ExitCode = {
  /** The server was stopped as requested, or the command only printed something. */
  EXECUTION_FINISHED: 0,
  /** The client port is taken, there is no data with db.autocreate=false, or any other error or a bug. */
  UNEXPECTED_ERROR: 1,
  /** The arguments or the configuration cannot be used, or a key store or login file that it names. */
  INVALID_INVOCATION: 2,
  /** The data folder is missing, in use, no folder, not writable, or holds files of another folder. */
  UNABLE_TO_ACCESS_DATADIR: 3,
  ERROR_STARTING_ADMIN_SERVER: 4,
  /** A snapshot could not be written. */
  TXNLOG_ERROR_TAKING_SNAPSHOT: 10,
  UNMATCHED_TXN_COMMIT: 12,
  QUORUM_PACKET_ERROR: 13,
  UNABLE_TO_BIND_QUORUM_PORT: 14,
  /** Zabra's own code: a write or sync of the transaction log failed. No later write was acknowledged. */
  TXNLOG_WRITE_FAILED: 20,
  /** Zabra's own code: data on disk is damaged or missing. A start would lose acknowledged writes. */
  DATA_DAMAGED: 21,
  /** Zabra's own code: `zabra observe` has found that its tree is not the ensemble's. */
  TREES_DIFFER: 22,
  /** A second SIGINT arrived while the server was stopping (128 + 2). */
  INTERRUPTED_TWICE: 130,
  /** A second SIGTERM arrived while the server was stopping (128 + 15). */
  TERMINATED_TWICE: 143,
} as const;

export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

/** Returns the `exitCode` of an error if it has a known one, else `otherwise`. */
export function exitCodeOf(error: unknown, otherwise: ExitCode): ExitCode {
  if (!(isError(error) && "exitCode" in error)) return otherwise;
  return Object.values(ExitCode).find((code) => code === error.exitCode) ?? otherwise;
}
