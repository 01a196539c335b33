import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { txnDigestVersion } from "../../../../protocol/records/txn.ts";
import { assert } from "../../../util/assert.ts";
import { isDigestDue } from "../../metrics/digestLog.ts";
import type { Tree } from "../../tree/tree.ts";
import { DisconnectReason, type ClientConnection } from "../clients/clientConnection.ts";
import { beginReply, endReply } from "../clients/replySender.ts";
import type { CoreContext } from "../coreContext.ts";
import type { SessionCloseLimiter } from "../limits/sessionCloseLimiter.ts";
import { applySessionTxn } from "../sessions/sessionTracker.ts";
import { isFailedTxn } from "../telemetry/errorRecorder.ts";
import { applyTxn, writeChangedStat, writeCreatedStat } from "../writes/applyTxn.ts";
import type { TxnOp } from "../writes/txnOp.ts";
import type { CommitBarriers } from "./commitBarriers.ts";
import type { Proposal } from "./proposal.ts";
import type { ReadHandler } from "./readHandler.ts";
import type { SessionValidator } from "./sessionValidation.ts";

/**
 * Applies committed transactions to the tree and the sessions, and replies to the client
 * (FinalRequestProcessor).
 */
export class Committer {
  readonly #server: CoreContext;
  readonly #commitBarriers: CommitBarriers;
  readonly #readHandler: ReadHandler;
  readonly #closeLimiter: SessionCloseLimiter;
  /** Null unless this server is a leader or standalone. */
  readonly #sessionValidator: SessionValidator | null;
  readonly #multiResults = new JuteWriter(1024);

  constructor(
    server: CoreContext,
    commitBarriers: CommitBarriers,
    readHandler: ReadHandler,
    closeLimiter: SessionCloseLimiter,
    sessionValidator: SessionValidator | null,
  ) {
    this.#sessionValidator = sessionValidator;
    this.#server = server;
    this.#commitBarriers = commitBarriers;
    this.#readHandler = readHandler;
    this.#closeLimiter = closeLimiter;
  }

  /** Applies a committed proposal. Must be called in zxid order. */
  commit(proposal: Proposal): void {
    const { op, zxid, connection } = proposal;
    assert(!proposal.isForwarded, "cannot apply a forwarded write before the leader commits it");
    const { recorder } = this.#server;
    recorder.recordCommit(proposal);
    let multiResults: JuteWriter | null = null;
    if (op.type === OpCode.multi && connection !== null && !connection.stale) {
      multiResults = this.#multiResults;
      multiResults.clear();
    }
    if (op.type === OpCode.closeSession) this.#closeIfLeaseIsStale(proposal);
    applyTxn(this.#server.tree, proposal, op, multiResults);
    this.#server.lastProcessedZxid = zxid;
    recorder.recordApply(proposal);
    this.#server.prep.changes.markApplied(proposal.changeCount);
    if (isDigestDue(zxid))
      this.#server.digestLog.offer(zxid, this.#server.tree.getDigest(), txnDigestVersion);
    if (canCreateEphemeral(op)) this.#checkScheduledFlush(proposal.clientId);
    const closedConnection = this.#applyToSessions(proposal);
    if (connection !== null) this.#completeRequest(proposal, connection);
    if (closedConnection !== null && closedConnection !== connection)
      this.#server.connections.close(closedConnection, DisconnectReason.sessionClosed);
    this.#commitBarriers.onCommit(zxid);
    this.#sessionValidator?.onCommit(proposal);
    if (proposal.closeCost > 0) this.#closeLimiter.release(proposal.closeCost);
  }

  /**
   * Closes the connection of an ending session early if it has output that its lease does not cover.
   * Otherwise, a watch event for one of the session's ephemeral znodes would release that output, because a
   * session without ephemeral znodes needs no lease.
   */
  #closeIfLeaseIsStale(proposal: Proposal): void {
    const { sessions, leases, connections } = this.#server;
    const connection = sessions.get(proposal.clientId)?.connection ?? null;
    if (connection === null || connection === proposal.connection) return;
    if (connection.isOutputHeld || (connection.flushing && leases.isStale(connection)))
      connections.close(connection, DisconnectReason.sessionClosed);
  }

  /** Uses the session's current connection, because the client may have reconnected since its write. */
  #checkScheduledFlush(sessionId: bigint): void {
    const connection = this.#server.sessions.get(sessionId)?.connection ?? null;
    if (connection !== null) this.#server.leases.checkScheduledFlush(connection);
  }

  /**
   * Applies the transaction to the session state. If it closes a session, returns that session's connection,
   * if any.
   */
  #applyToSessions(proposal: Proposal): ClientConnection | null {
    const { sessions, timeouts } = this.#server;
    const { op, clientId } = proposal;
    if (op.type === OpCode.createSession) {
      applySessionTxn(timeouts, op.type, clientId, op.record.timeOut);
    } else if (op.type === OpCode.closeSession) {
      applySessionTxn(timeouts, op.type, clientId, 0);
      this.#server.hooks.onClose(clientId, proposal.cxid);
      const session = sessions.get(clientId);
      if (session === undefined) return null;
      sessions.remove(session);
      return session.connection;
    }
    return null;
  }

  #completeRequest(proposal: Proposal, connection: ClientConnection): void {
    const { connections, recorder } = this.#server;
    this.#server.recorder.finishRequest(proposal.largeBytes);
    if (connection.stale) {
      const isRejected = proposal.op.type === OpCode.error;
      recorder.recordDrop(proposal.requestType, isRejected, proposal.receivedMs, true);
      // The throttler can submit requests after the connection has closed, so drain any requests queued
      // behind this write.
      if (connection.peek() === proposal) {
        connection.dequeue();
        this.#readHandler.drain(connection);
      }
      return this.#server.throttleQueue.onRequestDone();
    }
    assert(connection.peek() === proposal, "write committed out of order within its session");
    const { waitingCount } = connection;
    connection.dequeue();
    this.#reply(proposal, connection);
    if (connection.stale) return;
    if (proposal.requestType === OpCode.closeSession)
      return connections.close(connection, DisconnectReason.closedByClient);
    const { pendingRequests } = this.#server;
    const readCount = pendingRequests.reads;
    this.#readHandler.drain(connection);
    recorder.recordDrain(waitingCount, readCount - pendingRequests.reads);
  }

  #reply(proposal: Proposal, connection: ClientConnection): void {
    const { tree, metrics, lastProcessedZxid, replies, connectResponder, recorder } = this.#server;
    const { op, requestType, xid, receivedMs } = proposal;
    if (requestType === OpCode.createSession && op.type === OpCode.createSession) {
      recorder.recordReply(connection, xid, metrics.ops.get(requestType), receivedMs, true);
      return connectResponder.accept(connection);
    }
    const err = getReplyError(proposal);
    if (err !== ErrorCode.OK || isFailedTxn(op)) {
      // On SESSIONMOVED, close the connection instead of replying, because the client has already connected
      // to another server.
      if (err === ErrorCode.SESSIONMOVED || hasMultiError(op, ErrorCode.SESSIONMOVED))
        return this.#server.connections.close(connection, "session moved");
      // DIFFERS: Apache ZooKeeper replies with SESSIONEXPIRED while the closeSession is in flight, even
      // though that closeSession may never commit. Close the connection instead.
      const isExpired = err === ErrorCode.SESSIONEXPIRED || hasMultiError(op, ErrorCode.SESSIONEXPIRED);
      if (isExpired && this.#server.timeouts.has(proposal.clientId))
        return this.#server.connections.close(connection, "session is closing");
      recorder.errors.recordWrite(connection, proposal, err);
    }
    const mark = beginReply(connection.out, xid, lastProcessedZxid, err);
    if (err === ErrorCode.OK) writeReplyBody(connection.out, tree, requestType, op, this.#multiResults);
    endReply(connection.out, mark);
    const opStats = err === ErrorCode.OK ? metrics.ops.get(requestType) : metrics.ops.rejected;
    replies.completeReply(connection, mark, xid, requestType, opStats, receivedMs, true);
  }
}

/**
 * Returns the error code for the reply header. For a failed multi, the code is OK, because the body carries
 * the leader's error for each operation.
 */
function getReplyError({ op, requestType, localError }: Proposal): number {
  if (localError !== 0 && (op.type === OpCode.error || requestType !== OpCode.multi)) return localError;
  return op.type === OpCode.error ? op.record.err : ErrorCode.OK;
}

function canCreateEphemeral(op: TxnOp): boolean {
  if (op.type === OpCode.create || op.type === OpCode.create2) return op.record.ephemeral;
  return op.type === OpCode.multi;
}

/** Returns whether any operation in a multi failed with this error. */
function hasMultiError(op: TxnOp, err: ErrorCode): boolean {
  if (op.type !== OpCode.multi) return false;
  return op.record.some((subOp) => subOp.type === OpCode.error && subOp.record.err === err);
}

/**
 * Writes the reply body for a write request. Must be called before the next transaction is applied, so that
 * the Stat reflects this write only. For a multi, `multiResults` contains the body.
 */
function writeReplyBody(
  out: JuteWriter,
  tree: Tree,
  requestType: number,
  op: TxnOp,
  multiResults: JuteWriter,
): void {
  switch (op.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
      out.writeString(op.record.path);
      if (requestType !== OpCode.create) writeCreatedStat(out, tree, op.record.data);
      return;
    case OpCode.setData:
    case OpCode.setACL:
      return writeChangedStat(out, tree);
    case OpCode.reconfig:
      out.writeBuffer(op.record.data);
      return writeChangedStat(out, tree);
    case OpCode.multi:
      return out.writeBytes(multiResults.view());
    default:
  }
}
