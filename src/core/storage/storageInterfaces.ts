import type { StoredNode } from "./storedNode.ts";
import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import type { ACL } from "../../../protocol/records/client.ts";

/** The log as a server writes to it. `StorageEvents.onSynced` tells what is on disk. */
export interface TxnLog {
  /**
   * Returns the writer for the body of the next transaction, positioned after everything written before.
   * `end` must follow in the same input.
   */
  begin(): JuteWriter;
  /** Completes the transaction and adds it to the log. Nothing is acknowledged before it is on disk. */
  end(zxid: bigint): void;
}

/** The state from which a snapshot is written. It is read in parts, so that no client has to wait. */
export interface SnapshotSource {
  /** The last applied zxid when the snapshot begins. It becomes the name of the file. */
  readonly zxid: bigint;
  /** Writes an int count, then a long id and an int timeout for each session. */
  writeSessions(writer: JuteWriter): void;
  /** Writes an int count, then a long id and a vector<ACL> for each ACL. */
  writeAcls(writer: JuteWriter): void;
  /**
   * Appends whole node records (ustring path, buffer data, long ACL id, 60 bytes of StatPersisted), parents
   * first. Stops at about `maxBytes` or at `maxNodes`. Returns false if there are no more.
   */
  writeNodes(writer: JuteWriter, maxBytes: number, maxNodes: number): boolean;
  /** Called when the source is not needed any more. */
  end(): void;
  /** The zxid and digest of the tree that was written. */
  digestAtEnd(): { readonly zxid: bigint; readonly digest: bigint };
}

/** Takes the content of a snapshot. Views of bytes are valid during the call only. */
export interface SnapshotSink {
  /** A snapshot begins, or loading the last one has failed. Everything loaded so far must be dropped. */
  reset(): void;
  session(id: bigint, timeoutMs: number): void;
  acl(id: bigint, acl: ACL[] | null): void;
  /** Takes a znode. Throws if its parent is missing. The same object is used for the next znode. */
  node(node: StoredNode): void;
  /** Announces about `nodes` znodes in total. Called again when a better estimate is known. */
  expect?(nodes: number): void;
  /** `digest` is null if this server does not know its version. */
  digest(zxid: bigint, version: number, digest: bigint | null): void;
  lastProcessedZxid(zxid: bigint): void;
  /** The snapshot named by `zxid` is complete; 0 if there is none. */
  snapshotLoaded(zxid: bigint): void;
}

/**
 * Takes the logged transactions in order: TxnHeader, record, optional digest. It throws to refuse the start.
 */
export interface TxnSink {
  /** Number of transactions whose digest did not fit the tree after them. */
  readonly mismatchCount?: number;
  txn(bytes: Uint8Array, start: number, end: number): void;
  /** Called if transactions may be missing before the next one, which only a digest can rule out. */
  onPossibleGap?(): void;
  /** Makes all checks that were put off, because the start depends on them. */
  sumLate?(): void;
  /** Called after the last transaction. */
  logsReplayed?(): void;
}

/** What a message during a start is about, for programs. */
export interface StartWarning {
  /** MISSING_DATA: the server begins without data that it may have to have. */
  readonly code: "TORN_LOG" | "LATE_TRANSACTION" | "DAMAGED_SNAPSHOT" | "MISSING_DATA";
  readonly file?: string;
  /** The message without the advice at its end. Absent if it has none. */
  readonly reason?: string;
}

/** Messages for the operator during a start. */
export interface RecoveryEvents {
  warn(message: string, about?: StartWarning): void;
  /** @param snapshot Name of the snapshot that is about to be loaded. */
  progress(message: string, snapshot?: string): void;
}
