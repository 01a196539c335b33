import type { ACL } from "../../../../protocol/records/client.ts";
import type { LogMessage } from "../../logMessage.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { Session } from "../sessions/sessionTracker.ts";
import type { WatchPath } from "../watches/watchManager.ts";
import type { TxnOp } from "../writes/txnOp.ts";

/** A committed transaction as passed to a listener. Only valid for the duration of the call. */
export interface CommittedTxn {
  readonly zxid: bigint;
  /** ID of the session that sent the request, or 0 for internal requests. */
  readonly clientId: bigint;
  readonly cxid: number;
  readonly op: TxnOp;
  /** The connection waiting for the reply, or null if there is none on this server. */
  readonly connection: ClientConnection | null;
  /** Arrival time of the request, in ms on the monotonic clock. */
  readonly receivedMs: number;
}

/** Observes each transaction from proposal to commit. Implementations must not call back into the server. */
export interface TxnListener {
  /** Called when the transaction is appended to this server's log and, on a leader, sent to the learners. */
  onPropose(zxid: bigint, bytes: number): void;
  /**
   * Called when server `sid` has all transactions up to `zxid` on disk. Null refers to this server, as does 0
   * on a standalone server.
   */
  onAck(sid: bigint | null, zxid: bigint): void;
  /** Called when the transaction being applied deletes a znode with this ACL. */
  onDelete(path: string, acl: readonly ACL[]): void;
  /** Called immediately after the transaction is applied to the tree. */
  onCommit(txn: CommittedTxn): void;
}

/** Observes how sessions connect and end. Implementations must not call back into the server. */
export interface SessionEndListener {
  onConnect(connection: ClientConnection): void;
  onDisconnect(connection: ClientConnection, reason: string): void;
  /**
   * Called on the server that expires a session. Returns additional details for the log. `onClose` follows
   * unless the session is local.
   */
  onExpire(session: Session<ClientConnection>): LogMessage["details"];
  /** Called when a closeSession is applied, before the session is removed. */
  onClose(sessionId: bigint, cxid: number): void;
}

/** Also observes the watches of this server's clients, which costs time in each read that sets one. */
export interface SessionListener extends Omit<SessionEndListener, "onExpire"> {
  onExpire(sessionId: bigint): void;
  onWatchSet(connection: ClientConnection, path: WatchPath): void;
  onWatchFired(connection: ClientConnection, path: string, acl: readonly ACL[]): void;
}

/**
 * The listeners attached to a server. They survive role changes, such as from follower to leader. With no
 * listener attached, each instrumentation point costs a single comparison.
 */
export class ServerHooks {
  txns: TxnListener | null = null;
  sessions: SessionListener | null = null;
  sessionEnds: SessionEndListener | null = null;

  onConnect(connection: ClientConnection): void {
    this.sessionEnds?.onConnect(connection);
    this.sessions?.onConnect(connection);
  }

  onDisconnect(connection: ClientConnection, reason: string): void {
    this.sessionEnds?.onDisconnect(connection, reason);
    this.sessions?.onDisconnect(connection, reason);
  }

  onExpire(session: Session<ClientConnection>): LogMessage["details"] {
    this.sessions?.onExpire(session.id);
    return this.sessionEnds?.onExpire(session);
  }

  onClose(sessionId: bigint, cxid: number): void {
    this.sessionEnds?.onClose(sessionId, cxid);
    this.sessions?.onClose(sessionId, cxid);
  }
}
