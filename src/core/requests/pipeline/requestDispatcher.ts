import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode, type RequestKind } from "../../../../protocol/opcodes.ts";
import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import { Slab } from "../../../util/slabAllocator.ts";
import type { GssResult } from "../../auth/sasl/gssapi.ts";
import { OpCodeTable } from "../../opCodeTable.ts";
import { DisconnectReason, HeldRequest, type ClientConnection } from "../clients/clientConnection.ts";
import { beginReply, endReply, frameLengthBytes, replyHeaderBytes } from "../clients/replySender.ts";
import type { CoreContext } from "../coreContext.ts";
import { maxHeldRequests } from "../limits/outstandingAndLargeRequests.ts";
import { AuthHandler } from "./authHandler.ts";
import { canPassBarrier, type CommitBarriers } from "./commitBarriers.ts";
import type { LocalSessionHandler } from "./localSessionHandler.ts";
import type { ReadHandler } from "./readHandler.ts";
import type { WriteHandler } from "./readOnlyWriteHandler.ts";
import type { LinearizableReads } from "./syncAndLinearizableReads.ts";

const requestKinds = new OpCodeTable<RequestKind>(({ kind }) => kind, "unknown");

/** Returns the kind of a request type, which determines its handler. */
export function getRequestKind(type: number): RequestKind {
  return requestKinds.get(type);
}

/** Validates each request and routes it to the read, write or authentication handler. */
export class RequestDispatcher {
  readonly #server: CoreContext;
  readonly #commitBarriers: CommitBarriers;
  readonly #readHandler: ReadHandler;
  /** Null unless this server is a leader or a learner. */
  readonly #linearizableReads: LinearizableReads | null;
  readonly #writes: WriteHandler;
  readonly #localSessionHandler: LocalSessionHandler | null;
  readonly #auth: AuthHandler;
  /** Packs the bodies of held requests, each of which would otherwise keep a whole block of input alive. */
  readonly #heldBodySlab = new Slab();
  readonly #heldRequestReader = new JuteReader(new Uint8Array(0));

  constructor(
    server: CoreContext,
    commitBarriers: CommitBarriers,
    readHandler: ReadHandler,
    linearizableReads: LinearizableReads | null,
    writes: WriteHandler,
    localSessionHandler: LocalSessionHandler | null,
  ) {
    this.#server = server;
    this.#commitBarriers = commitBarriers;
    this.#readHandler = readHandler;
    this.#linearizableReads = linearizableReads;
    this.#writes = writes;
    this.#localSessionHandler = localSessionHandler;
    this.#auth = new AuthHandler(server);
    server.throttleQueue.submit = (connection, request, isThrottled) =>
      this.#submitHeldRequest(connection, request, isThrottled);
    this.#heldRequestReader.lengthMax = server.options.maxJuteLength;
  }

  /**
   * Handles a request frame. `reader` is positioned at the header, and the frame ends at offset `end` in
   * `bytes`.
   */
  dispatch(connection: ClientConnection, reader: JuteReader, bytes: Uint8Array, end: number): void {
    const {
      options,
      largeRequests,
      outstanding,
      pendingRequests,
      clock,
      connections,
      recorder,
      throttleQueue,
    } = this.#server;
    const writes = this.#writes;
    const readHandler = this.#readHandler;
    if (reader.remaining < 8) return connections.close(connection, DisconnectReason.frameTooShort);
    const xid = reader.readInt();
    const type = reader.readInt();
    connections.touch(connection);
    if (type === OpCode.auth) return this.#auth.handleAuth(connection, xid, reader);
    if (type === OpCode.sasl) return this.#auth.handleSasl(connection, xid, reader);
    if (type === OpCode.deleteContainer) return this.#rejectDeleteContainer(connection);
    if (options.authEnforcement.shouldReject(type, connection.authIds))
      return this.#auth.rejectUnauthenticated(connection, xid, type);
    if (!this.#touchSession(connection, type)) return;
    const kind = getRequestKind(type);
    if (kind === "unknown") return this.#rejectUnknownType(connection, xid, type);
    const largeBytes = largeRequests.admit(reader.remaining);
    if (largeBytes === null) return this.rejectLargeRequest(connection);
    if (outstanding.onRequest(connection, xid, reader.remaining)) connections.pause(connection);
    if (throttleQueue.isEnabled) {
      // Limit the number of queued requests, because they may all be answered in one event-loop iteration.
      // The next reply resumes the connection.
      if (connection.outstandingCount >= maxHeldRequests) connections.pause(connection);
      return throttleQueue.add(
        connection,
        this.#createHeldRequest(xid, type, reader, bytes, end, largeBytes),
      );
    }
    outstanding.inProcess++;
    recorder.recordRequest(false);
    this.#commitBarriers.onRequest(connection, type);
    if (this.#shouldHandleAsWrite(connection, type))
      writes.write(connection, xid, type, reader, clock.monotonicMs, largeBytes);
    else if (this.#linearizableReads?.needsBarrier(type) === true)
      this.#linearizableReads.hold(
        connection,
        this.#createHeldRequest(xid, type, reader, bytes, end, largeBytes),
      );
    else if (connection.waitingCount > 0) {
      if (canPassBarrier(connection, type))
        readHandler.read(connection, xid, type, reader, clock.monotonicMs, largeBytes);
      else connection.enqueue(this.#createHeldRequest(xid, type, reader, bytes, end, largeBytes));
    } else if (readHandler.expensiveReads.shouldDefer(type)) {
      connection.enqueue(this.#createHeldRequest(xid, type, reader, bytes, end, largeBytes));
      readHandler.expensiveReads.defer(connection);
      connection.isQueueFull = true;
      return connections.pause(connection);
    } else readHandler.read(connection, xid, type, reader, clock.monotonicMs, largeBytes);
    if (!pendingRequests.canEnqueue(connection)) {
      connection.isQueueFull = true;
      connections.pause(connection);
    }
  }

  /** Handles the result of a GSSAPI call for Kerberos authentication. */
  onGssResult(connection: ClientConnection, result: GssResult): void {
    this.#auth.onGssResult(connection, result);
  }

  #createHeldRequest(
    xid: number,
    type: number,
    reader: JuteReader,
    bytes: Uint8Array,
    end: number,
    largeBytes: number,
  ): HeldRequest {
    const start = this.#heldBodySlab.append(bytes, reader.position, end);
    const { block } = this.#heldBodySlab;
    const { monotonicMs } = this.#server.clock;
    return new HeldRequest(
      xid,
      type,
      block,
      start,
      start + end - reader.position,
      monotonicMs,
      largeBytes,
      0,
    );
  }

  /** Handles a request released from the throttler queue. */
  #submitHeldRequest(connection: ClientConnection, request: HeldRequest, isThrottled: boolean): void {
    const { outstanding, metrics } = this.#server;
    const readHandler = this.#readHandler;
    const reader = this.#heldRequestReader;
    const { xid, type, receivedMs, largeBytes } = request;
    outstanding.inProcess++;
    this.#server.recorder.recordRequest(true);
    if (isThrottled) {
      metrics.counters.throttledOps.add(1);
      connection.enqueue(
        HeldRequest.createRejected(xid, type, receivedMs, largeBytes, ErrorCode.THROTTLEDOP),
      );
      return readHandler.drain(connection);
    }
    this.#commitBarriers.onRequest(connection, type);
    if (this.#shouldHandleAsWrite(connection, type)) {
      request.seekToBody(reader);
      return this.#writes.write(connection, xid, type, reader, receivedMs, largeBytes);
    }
    if (this.#linearizableReads?.needsBarrier(type) === true)
      return this.#linearizableReads.hold(connection, request);
    if (canPassBarrier(connection, type)) {
      request.seekToBody(reader);
      return readHandler.read(connection, xid, type, reader, receivedMs, largeBytes);
    }
    connection.enqueue(request);
    readHandler.drain(connection);
  }

  /**
   * Returns whether the request goes to the write handler. A sync counts as a write only on a learner, which
   * must forward it to the leader. For local sessions, createSession and closeSession are handled like reads.
   */
  #shouldHandleAsWrite(connection: ClientConnection, type: number): boolean {
    if (type === OpCode.sync) return this.#server.learnerSessions !== null;
    return (
      getRequestKind(type) === "write" && this.#localSessionHandler?.shouldHandle(connection, type) !== true
    );
  }

  /**
   * Touches the session (ZooKeeperServer.submitRequestNow). Returns false if the request must be dropped.
   * Closes the connection if the session has moved or no longer exists. If the session is closing, its
   * in-flight closeSession will close the connection.
   */
  #touchSession(connection: ClientConnection, type: number): boolean {
    const { sessions, clock, connections } = this.#server;
    const { session } = connection;
    if (session !== null && sessions.touch(session, clock.monotonicMs)) {
      if (session.owner === null || session.owner === this.#server) return true;
      // The session has moved to a learner, so this connection can only close it.
      if (type === OpCode.closeSession) return true;
      connections.close(connection, "session moved");
      return false;
    }
    if (session?.closing !== true) connections.close(connection, "session no longer exists");
    return false;
  }

  /**
   * Rejects deleteContainer, which only servers may send. Like ZooKeeper 3.9.6, this neither reads the body
   * nor sends a reply.
   */
  #rejectDeleteContainer(connection: ClientConnection): void {
    const { rejectionLog, connections } = this.#server;
    const { sessionId, origin } = connection;
    const session = formatHex(sessionId);
    const message = `closing the connection of session ${session}: only servers may send deleteContainer`;
    const details = { session, address: origin.remoteAddress };
    rejectionLog.report(`${origin.remoteAddress} deleteContainer`, message, details);
    connections.close(connection, "client sent deleteContainer");
  }

  rejectLargeRequest(connection: ClientConnection): void {
    this.#server.metrics.counters.largeRequestsRejected.add(1);
    this.#server.connections.close(connection, "too many large requests");
  }

  #rejectUnknownType(connection: ClientConnection, xid: number, type: number): void {
    const { stats, connections, replies, recorder } = this.#server;
    recorder.errors.record(connection, type, ErrorCode.UNIMPLEMENTED, null);
    const mark = beginReply(connection.out, xid, -1n, ErrorCode.UNIMPLEMENTED);
    endReply(connection.out, mark);
    stats.recordResponse(connection.stats, replyHeaderBytes - frameLengthBytes);
    replies.scheduleFlush(connection);
    connections.close(connection, DisconnectReason.unknownRequestType);
  }
}
