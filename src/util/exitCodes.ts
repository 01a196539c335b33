import { isError } from "./errorInspection.ts";

/**
 * Process exit codes. Codes up to 14 have the same names and numbers as in ZooKeeper's `ExitCode`, including
 * the quorum codes that scripts rely on. On SIGTERM or SIGINT, the process syncs all data and exits with code
 * 0 (DIFFERS: ZooKeeper exits with 143).
 */
export const ExitCode = {
  /** The server was stopped on request, or the command only printed information. */
  EXECUTION_FINISHED: 0,
  /** A bug or any other error, such as a client port in use or missing data with db.autocreate=false. */
  UNEXPECTED_ERROR: 1,
  /** Invalid arguments, an invalid configuration, or an invalid key store or JAAS file. */
  INVALID_INVOCATION: 2,
  /**
   * The data directory is missing, in use, not a directory, not writable, or contains files that belong in
   * another directory.
   */
  UNABLE_TO_ACCESS_DATADIR: 3,
  ERROR_STARTING_ADMIN_SERVER: 4,
  /** A snapshot could not be written. */
  TXNLOG_ERROR_TAKING_SNAPSHOT: 10,
  UNMATCHED_TXN_COMMIT: 12,
  QUORUM_PACKET_ERROR: 13,
  UNABLE_TO_BIND_QUORUM_PORT: 14,
  /** Zabra-specific: a write or sync of the transaction log failed. No later write was acknowledged. */
  TXNLOG_WRITE_FAILED: 20,
  /**
   * Zabra-specific: data on disk is corrupt or missing, and starting the server would lose acknowledged
   * writes.
   */
  DATA_CORRUPTED: 21,
  /** Zabra-specific: `zabra observe` or `zabra import --dry-run` found that the ensemble's tree differs. */
  TREES_DIFFER: 22,
  /** A second SIGINT arrived while the server was stopping (128 + 2). */
  INTERRUPTED_TWICE: 130,
  /** A second SIGTERM arrived while the server was stopping (128 + 15). */
  TERMINATED_TWICE: 143,
} as const;

export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

/** Returns the error's `exitCode` if it is a known code, or `fallback` if not. */
export function getExitCode(error: unknown, fallback: ExitCode): ExitCode {
  if (!(isError(error) && "exitCode" in error)) return fallback;
  return Object.values(ExitCode).find((code) => code === error.exitCode) ?? fallback;
}

/**
 * The `ExitCode` for each `ZabraError` code. Exit code 21 tells process supervisors that a restart will not
 * help. DIFFERS: ZooKeeper exits with code 1 in those cases, as for any other startup failure.
 */
export const exitCodeByErrorCode = {
  /** An invalid or unsatisfiable request or setting. */
  REFUSED: 2,
  /** Invalid ensemble membership or myid. */
  MEMBERS: 2,
  UNREADABLE_FILE: 2,
  ERR_TLS_SETTING: 2,
  ERR_TLS_FILE: 2,
  ERR_TLS_STORE: 2,
  ERR_TLS_PASSWORD: 2,
  /**
   * Per-connection errors: an invalid peer certificate, a failed handshake, or too many concurrent
   * handshakes.
   */
  ERR_TLS_PEER: 1,
  ERR_TLS_HANDSHAKE: 1,
  ERR_TLS_HANDSHAKE_LIMIT: 1,
  /** The connection closed before sending any data, so the peer may not have been using TLS at all. */
  ERR_TLS_GONE: 1,
  /** Generic failure of an operation. */
  FAILED: 1,
  /** The AdminServer or a test server's control API rejected a request. */
  BAD_REQUEST: 2,
  NO_LOGIN: 2,
  FORBIDDEN: 2,
  NOT_FOUND: 2,
  WRONG_METHOD: 2,
  CONFLICT: 2,
  TOO_LONG: 2,
  /** Reasons why a running server cannot take or restore a snapshot. */
  BAD_SNAPSHOT: 1,
  NOT_NOW: 1,
  NO_MEMORY: 1,
  ELECTION_PORT: 14,
  /**
   * Data directory errors at startup: not a directory, not writable, in use, missing, or containing misplaced
   * files.
   */
  DATA_FOLDER: 3,
  IN_USE: 3,
  MISSING_FOLDER: 3,
  MIXED_FOLDERS: 3,
  /** A standalone server has lost its log directory, or has an ensemble member's data. */
  MISSING_LOGS: 3,
  MEMBER_DATA: 3,
  DISK_FAULT: 3,
  NO_DATABASE: 1,
  /** Data integrity errors. GAP means that transactions are missing from the middle of the log. */
  DAMAGED_LOG: 21,
  DAMAGED_SNAPSHOT: 21,
  NO_SNAPSHOT: 21,
  GAP: 21,
  EPOCHS: 21,
  /** Disk errors on a running server. */
  WRITE_FAILED: 10,
  LOST_FOLDER: 20,
  FAILED_DISK: 20,
} as const;
