import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import type { SnapshotNode } from "./snapshotFormat.ts";

export interface RecoveryOptions {
  readonly maxJuteLength: number;
  /** snapshot.trust.empty: logs without a snapshot are applied to an empty tree. */
  readonly trustEmptySnapshot: boolean;
  readonly datadirAutocreate: boolean;
  /** db.autocreate: empty data directories are treated as a new database. */
  readonly dbAutocreate: boolean;
  /**
   * True for an ensemble member. With db.autocreate=false, the member can start with empty data directories
   * and sync from a leader, but must not lead until it has synced. `lastZxid` is then -1, and the member's
   * vote does not count.
   */
  readonly canSyncFromLeader?: boolean;
  /**
   * True if starting without data is normal and needs no warning, as in an ensemble that bootstraps
   * automatically.
   */
  readonly isEmptyStartExpected?: boolean;
  /** The version of the member list if it has no other voter. */
  readonly soleVoterConfigVersion?: bigint | null;
  /** True for a tool that only reads the data, and whose directories may differ from the server's. */
  readonly ignoresMarkerFiles?: boolean;
}

/** The server's interface for appending to the log. `StorageListener.onSynced` reports durability. */
export interface TxnLog {
  /**
   * Returns the writer for the body of the next transaction. The writer may already hold earlier
   * transactions. The caller must call `end()` while handling the same input event.
   */
  begin(): JuteWriter;
  /** Completes the transaction and adds it to the log. Nothing is acknowledged before it is on disk. */
  end(zxid: bigint): void;
}

/** The state to serialize into a snapshot, read incrementally to avoid blocking clients. */
export interface SnapshotSource {
  /** The last applied zxid at the start of the snapshot. Used in the file name. */
  readonly zxid: bigint;
  /** Writes an int count, then a long id and an int timeout for each session. */
  writeSessions(writer: JuteWriter): void;
  /** Writes an int count, then a long id and a vector<ACL> for each ACL. */
  writeAcls(writer: JuteWriter): void;
  /**
   * Appends complete node records (ustring path, buffer data, long ACL id, 60 bytes of StatPersisted),
   * parents first. Stops after appending roughly `maxBytes` bytes or `maxNodes` nodes. Returns false if no
   * nodes remain.
   */
  writeNodes(writer: JuteWriter, maxBytes: number, maxNodes: number): boolean;
  /** Releases the source when the writer is done with it. */
  end(): void;
  /** The zxid and digest of the tree that was written. */
  getFinalDigest(): { readonly zxid: bigint; readonly digest: bigint };
}

/** Receives the content of a snapshot. Byte views are valid only for the duration of the call. */
export interface SnapshotSink {
  /** Discards everything loaded so far. Called before loading a snapshot and after a failed load. */
  reset(): void;
  addSession(id: bigint, timeoutMs: number): void;
  addAcl(id: bigint, acl: ACL[] | null): void;
  /** Receives a znode. Throws if its parent is missing. The `node` object is reused for the next znode. */
  addNode(node: SnapshotNode): void;
  /** Provides an estimate of the total number of znodes. Called again when a better estimate is available. */
  expectNodes?(nodeCount: number): void;
  /** Receives the snapshot's digest. `digest` is null if this server does not support the digest version. */
  setDigest(zxid: bigint, version: number, digest: bigint | null): void;
  setLastProcessedZxid(zxid: bigint): void;
  /** Called when the snapshot with this `zxid` is fully loaded. `zxid` is 0 if there is no snapshot. */
  finishSnapshot(zxid: bigint): void;
}

/**
 * Receives the logged transactions in order, each consisting of a TxnHeader, a record, and an optional
 * digest. Throwing aborts startup.
 */
export interface TxnSink {
  /** Number of transactions whose digest did not match the tree after they were applied. */
  readonly mismatchCount?: number;
  applyTxn(bytes: Uint8Array, start: number, end: number): void;
  /**
   * Called if the log may have a gap before the next transaction. Only a matching digest can rule out the
   * gap.
   */
  onPossibleGap?(): void;
  /** True from `onPossibleGap` until a digest matches. */
  readonly hasPossibleGap?: boolean;
  /** Verifies all deferred digests immediately. Called when recovery has fallen back to an older snapshot. */
  verifyDeferredDigests?(): void;
  /** Called after the last transaction. */
  finishReplay?(): void;
}

/** Machine-readable details of a startup warning. */
export interface StartupWarning {
  /**
   * MISSING_DATA means that the server is starting without data that the operator may expect it to have.
   * UNUSED_LOG means that the name of a log without transactions does not follow the last transaction.
   */
  readonly code:
    "TORN_LOG" | "UNUSED_LOG" | "LATE_TRANSACTION" | "DAMAGED_SNAPSHOT" | "MISSING_DATA" | "REPLACED_LOGS";
  readonly file?: string;
  /** The message without its trailing hint. Omitted if the message contains no hint. */
  readonly reason?: string;
  /** Replaces `reason` in a dry run, which changes nothing on disk. */
  readonly dryRunReason?: string;
  /** What the operator can do, if that does not follow from `code`. */
  readonly advice?: string;
}

/** Receives startup messages for the operator. */
export interface RecoveryListener {
  warn(message: string, details?: StartupWarning): void;
  /**
   * Reports startup progress.
   * @param snapshot Name of the snapshot that is about to be loaded.
   */
  onProgress(message: string, snapshot?: string): void;
}
