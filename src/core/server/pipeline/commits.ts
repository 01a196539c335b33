import { ErrorCode } from "../../../../protocol/errors.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { txnDigestVersion } from "../../../../protocol/records/txn.ts";
import { assert } from "../../assert.ts";
import { beginReply, endReply } from "../clients/replyFrame.ts";
import { applySessionTxn } from "../../sessions/sessionTimeouts.ts";
import { isDigestDue } from "../../stats/digestLog.ts";
import type { Tree } from "../../tree/tree.ts";
import { applyTxn, writeChangedStat, writeCreatedStat } from "../../writes/applyTxn.ts";
import type { TxnOp } from "../../writes/txnOp.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { Proposal } from "./proposal.ts";
import type { ServedClients } from "../clients/servedClients.ts";
import type { ReadRequests } from "./readRequests.ts";
import type { SessionEnds } from "./sessionEnds.ts";
import type { SessionValidator } from "./sessionValidator.ts";

/**
 * Applies committed transactions to the tree and the sessions, and replies to the client
 * (FinalRequestProcessor).
 */
export class Commits {
  readonly #server: ServedClients;
  readonly #reads: ReadRequests;
  readonly #ends: SessionEnds;
  /** Null unless this server is a leader or standalone. */
  readonly #validator: SessionValidator | null;
  readonly #results = new JuteWriter(1024);

  constructor(
    server: ServedClients,
    reads: ReadRequests,
    ends: SessionEnds,
    validator: SessionValidator | null,
  ) {
    this.#validator = validator;
    this.#server = server;
    this.#reads = reads;
    this.#ends = ends;
  }

  /** Applies a committed proposal. Must be called in zxid order. */
  commit(proposal: Proposal): void {
    const { op, zxid, connection } = proposal;
    assert(!proposal.isForwarded, "a forwarded write was applied before the leader had decided on it");
    const { account } = this.#server;
    account.committed(proposal);
    let results: JuteWriter | null = null;
    if (op.type === OpCode.multi && connection !== null && !connection.stale) {
      results = this.#results;
      results.clear();
    }
    applyTxn(this.#server.tree, proposal, op, results);
    this.#server.lastProcessedZxid = zxid;
    account.applied(proposal);
    this.#server.prep.changes.applied(proposal.changeCount);
    if (isDigestDue(zxid)) this.#server.digestLog.offer(zxid, this.#server.tree.digest(), txnDigestVersion);
    const closed = this.#applyToSessions(proposal);
    if (connection !== null) this.#answer(proposal, connection);
    if (closed !== null && closed !== connection) this.#server.connections.close(closed, "session closed");
    if (op.type === OpCode.closeSession) this.#validator?.onSessionClosed(proposal.clientId);
    this.#validator?.advance();
    if (proposal.endCost > 0) this.#ends.applied(proposal.endCost);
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
      this.#server.taps.sessions?.closed(clientId);
      const session = sessions.get(clientId);
      if (session === undefined) return null;
      sessions.remove(session);
      return session.connection;
    }
    return null;
  }

  #answer(proposal: Proposal, connection: ClientConnection): void {
    const { connections, account } = this.#server;
    this.#server.account.finished(proposal.largeBytes);
    if (connection.stale) {
      const refused = proposal.op.type === OpCode.error;
      account.dropped(proposal.requestType, refused, proposal.receivedMs, true);
      // Requests that left the throttler queue after the connection closed are also held behind their writes.
      if (connection.peek() === proposal) {
        connection.dequeue();
        this.#reads.drain(connection);
      }
      return this.#server.queue.requestDone();
    }
    assert(connection.peek() === proposal, "a write was committed out of its session's order");
    const { waitingCount } = connection;
    connection.dequeue();
    this.#reply(proposal, connection);
    if (connection.stale) return;
    if (proposal.requestType === OpCode.closeSession)
      return connections.close(connection, "closed by the client");
    const { waiting } = this.#server;
    const readCount = waiting.reads;
    this.#reads.drain(connection);
    account.drained(waitingCount, readCount - waiting.reads);
  }

  #reply(proposal: Proposal, connection: ClientConnection): void {
    const { tree, metrics, lastProcessedZxid, replies, answers, account } = this.#server;
    const { op, requestType, xid, receivedMs } = proposal;
    if (requestType === OpCode.createSession && op.type === OpCode.createSession) {
      account.answered(connection, xid, metrics.ops.of(requestType), receivedMs, true);
      return answers.accept(connection);
    }
    const err = errorFor(proposal);
    // On SESSIONMOVED, close the connection instead of replying, because the client has already connected to
    // another server.
    if (err === ErrorCode.SESSIONMOVED || hasFailedWith(op, ErrorCode.SESSIONMOVED))
      return this.#server.connections.close(connection, "session has moved");
    // DIFFERS: Apache ZooKeeper sends this error even if the closeSession is not committed and may never be.
    const isExpired = err === ErrorCode.SESSIONEXPIRED || hasFailedWith(op, ErrorCode.SESSIONEXPIRED);
    if (isExpired && this.#server.timeouts.has(proposal.clientId))
      return this.#server.connections.close(connection, "session is closing");
    const mark = beginReply(connection.out, xid, lastProcessedZxid, err);
    if (err === ErrorCode.OK) writeReplyBody(connection.out, tree, requestType, op, this.#results);
    endReply(connection.out, mark);
    const answered = err === ErrorCode.OK ? metrics.ops.of(requestType) : metrics.ops.refused;
    replies.sent(connection, mark, xid, requestType, answered, receivedMs, true);
  }
}

/**
 * Returns the error code for the reply. In a multi, each operation carries its own error, as determined by
 * the leader.
 */
function errorFor({ op, requestType, refusal }: Proposal): number {
  if (refusal !== 0 && (op.type === OpCode.error || requestType !== OpCode.multi)) return refusal;
  return op.type === OpCode.error ? op.record.err : ErrorCode.OK;
}

/** Returns whether any operation in a multi failed with this error. */
function hasFailedWith(op: TxnOp, err: ErrorCode): boolean {
  if (op.type !== OpCode.multi) return false;
  return op.record.some((sub) => sub.type === OpCode.error && sub.record.err === err);
}

/**
 * Writes the reply body for a write. Must be called immediately after the write is applied, so that the Stat
 * reflects exactly that state. For a multi, `results` contains the body.
 */
function writeReplyBody(
  out: JuteWriter,
  tree: Tree,
  requestType: number,
  op: TxnOp,
  results: JuteWriter,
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
      return out.writeBytes(results.view());
    default:
  }
}
