import type { ACL } from "../../../../protocol/records/client.ts";
import type { TxnOp } from "../../writes/txnOp.ts";
import type { WatchPath } from "../../watches/watcher.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";

/** A committed transaction as passed to a tap. Only valid for the duration of the call. */
export interface CommittedTxn {
  readonly zxid: bigint;
  /** ID of the session that sent the request, or 0 for internal requests. */
  readonly clientId: bigint;
  readonly op: TxnOp;
  /** The connection waiting for the reply, or null if there is none on this server. */
  readonly connection: ClientConnection | null;
  /** Arrival time of the request, in ms on the monotonic clock. */
  readonly receivedMs: number;
}

/** Observes each transaction as it becomes durable. Implementations must not call back into the server. */
export interface TxnTap {
  /** Called when the transaction is appended to this server's log and, on a leader, sent to the learners. */
  proposed(zxid: bigint, bytes: number): void;
  /**
   * Called when server `sid` has all transactions up to `zxid` on disk. A `sid` of null, or 0 on a standalone
   * server, means this server.
   */
  acked(sid: bigint | null, zxid: bigint): void;
  /** Called when the transaction being applied deletes a znode with this ACL. */
  deleted(path: string, acl: readonly ACL[]): void;
  /** Called immediately after the transaction is applied to the tree. */
  committed(txn: CommittedTxn): void;
}

/** Observes session events for this server's clients. Implementations must not call back into the server. */
export interface SessionTap {
  connected(connection: ClientConnection): void;
  disconnected(connection: ClientConnection, reason: string): void;
  /** Only called on a leader or standalone server, and followed by `closed`. */
  expired(sessionId: bigint): void;
  closed(sessionId: bigint): void;
  watchSet(connection: ClientConnection, path: WatchPath): void;
  watchFired(connection: ClientConnection, path: string, acl: readonly ACL[]): void;
}

/**
 * The listeners attached to a server, retained across roles. With no listener attached, each instrumentation
 * point costs a single comparison.
 */
export class Taps {
  txns: TxnTap | null = null;
  sessions: SessionTap | null = null;
}
