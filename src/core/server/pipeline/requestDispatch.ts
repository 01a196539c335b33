import { ErrorCode } from "../../../../protocol/errors.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { formatHex } from "../../../../protocol/longs.ts";
import { OpCode, type RequestKind } from "../../../../protocol/opcodes.ts";
import type { GssResult } from "../../auth/sasl/gssStep.ts";
import { OpCodeTable } from "../../opCodeTable.ts";
import { beginReply, endReply, frameLengthBytes, replyHeaderBytes } from "../clients/replyFrame.ts";
import { Slab } from "../../copyBytes.ts";
import { AuthRequests } from "./authRequests.ts";
import { HeldRequest, type ClientConnection } from "../clients/clientConnection.ts";
import { heldRequestsMax } from "../clients/waitingRequests.ts";
import type { ServedClients } from "../clients/servedClients.ts";
import type { FreshReads } from "./freshReads.ts";
import type { LocalSessionRequests } from "./localSessionRequests.ts";
import type { ReadRequests } from "./readRequests.ts";
import type { Writes } from "./writes.ts";

const kinds = new OpCodeTable<RequestKind>(({ kind }) => kind, "unknown");

/** Returns how a request is handled. */
export function requestKind(type: number): RequestKind {
  return kinds.get(type);
}

/** Validates each request and routes it to the read, write or authentication handler. */
export class RequestDispatch {
  readonly #server: ServedClients;
  readonly #reads: ReadRequests;
  /** Null unless this server is a leader or a learner. */
  readonly #fresh: FreshReads | null;
  readonly #writes: Writes;
  readonly #localRequests: LocalSessionRequests | null;
  readonly #auth: AuthRequests;
  readonly #held = new Slab();
  readonly #heldReader = new JuteReader(new Uint8Array(0));

  constructor(
    server: ServedClients,
    reads: ReadRequests,
    fresh: FreshReads | null,
    writes: Writes,
    localRequests: LocalSessionRequests | null,
  ) {
    this.#server = server;
    this.#reads = reads;
    this.#fresh = fresh;
    this.#writes = writes;
    this.#localRequests = localRequests;
    this.#auth = new AuthRequests(server);
    server.queue.submit = (connection, held, throttled) => this.#submitHeld(connection, held, throttled);
    this.#heldReader.lengthMax = server.options.juteLengthMax;
  }

  /**
   * Handles a request frame. `reader` is positioned at the header, and the frame ends at offset `end` in
   * `bytes`.
   */
  request(connection: ClientConnection, reader: JuteReader, bytes: Uint8Array, end: number): void {
    const { options, largeRequests, outstanding, waiting, clock, connections, account, queue } = this.#server;
    const writes = this.#writes;
    const reads = this.#reads;
    if (reader.remaining < 8) return connections.close(connection, "frame too short for a request header");
    const xid = reader.readInt();
    const type = reader.readInt();
    connections.heard(connection);
    if (type === OpCode.auth) return this.#auth.auth(connection, xid, reader);
    if (type === OpCode.sasl) return this.#auth.sasl(connection, xid, reader);
    if (type === OpCode.deleteContainer) return this.#serversOwn(connection);
    if (options.enforcement.refuses(type, connection.authIds)) return this.#auth.refuse(connection, xid);
    if (!this.#touch(connection)) return;
    const kind = requestKind(type);
    if (kind === "unknown") return this.#unknown(connection, xid);
    const largeBytes = largeRequests.admit(reader.remaining);
    if (largeBytes === null) return this.tooManyLarge(connection);
    if (outstanding.received(connection, xid, reader.remaining)) connections.pause(connection);
    if (queue.active) {
      // All queued reads may be answered in one event-loop iteration, so limit their number. Each reply
      // resumes the connection.
      if (connection.outstandingCount >= heldRequestsMax) connections.pause(connection);
      return queue.add(connection, this.#hold(xid, type, reader, bytes, end, largeBytes));
    }
    outstanding.inProcess++;
    account.received(false);
    if (this.#goesToWrites(connection, type))
      writes.write(connection, xid, type, reader, clock.monotonicMs, largeBytes);
    else if (this.#fresh?.covers(type) === true)
      this.#fresh.hold(connection, this.#hold(xid, type, reader, bytes, end, largeBytes));
    else if (connection.waitingCount > 0)
      connection.enqueue(this.#hold(xid, type, reader, bytes, end, largeBytes));
    else if (reads.long.mustWait(type)) {
      connection.enqueue(this.#hold(xid, type, reader, bytes, end, largeBytes));
      reads.long.wait(connection);
      connection.holdsTooMuch = true;
      return connections.pause(connection);
    } else reads.read(connection, xid, type, reader, clock.monotonicMs, largeBytes);
    if (!waiting.mayWait(connection)) {
      connection.holdsTooMuch = true;
      connections.pause(connection);
    }
  }

  /** Handles the result of a GSSAPI call for Kerberos authentication. */
  loginStep(connection: ClientConnection, result: GssResult): void {
    this.#auth.loginStep(connection, result);
  }

  #hold(
    xid: number,
    type: number,
    reader: JuteReader,
    bytes: Uint8Array,
    end: number,
    largeBytes: number,
  ): HeldRequest {
    const start = this.#held.put(bytes, reader.position, end);
    const { block } = this.#held;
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
  #submitHeld(connection: ClientConnection, held: HeldRequest, throttled: boolean): void {
    const { outstanding, metrics } = this.#server;
    const reads = this.#reads;
    const reader = this.#heldReader;
    const { xid, type, receivedMs, largeBytes } = held;
    outstanding.inProcess++;
    this.#server.account.received(true);
    if (throttled) {
      metrics.counters.throttledOps.add(1);
      connection.enqueue(HeldRequest.refused(xid, type, receivedMs, largeBytes, ErrorCode.THROTTLEDOP));
      return reads.drain(connection);
    }
    if (this.#goesToWrites(connection, type)) {
      held.open(reader);
      return this.#writes.write(connection, xid, type, reader, receivedMs, largeBytes);
    }
    if (this.#fresh?.covers(type) === true) return this.#fresh.hold(connection, held);
    connection.enqueue(held);
    reads.drain(connection);
  }

  /**
   * Returns whether the request is routed to `writes`. A learner must forward a sync to its leader, whereas a
   * leader answers it directly. For local sessions, createSession and closeSession are handled like reads.
   */
  #goesToWrites(connection: ClientConnection, type: number): boolean {
    if (type === OpCode.sync) return this.#server.learnerSessions !== null;
    return requestKind(type) === "write" && this.#localRequests?.takes(connection, type) !== true;
  }

  /**
   * Touches the session, and returns false if the request must be dropped. If the session is expiring, the
   * in-flight closeSession closes the connection (ZooKeeperServer.submitRequestNow). If the session has moved
   * or no longer exists, this method closes the connection.
   */
  #touch(connection: ClientConnection): boolean {
    const { sessions, clock, connections } = this.#server;
    const { session } = connection;
    if (session !== null && sessions.touch(session, clock.monotonicMs)) {
      if (session.owner === null || session.owner === this.#server) return true;
      // The leader knows that the client has reconnected to a learner. Reject both reads and writes on the
      // old connection.
      connections.close(connection, "session has moved");
      return false;
    }
    if (session?.closing !== true) connections.close(connection, "session is gone");
    return false;
  }

  /**
   * Rejects deleteContainer, which only servers may send. Like ZooKeeper 3.9.6, this neither reads the body
   * nor sends a reply.
   */
  #serversOwn(connection: ClientConnection): void {
    const { refusals, connections } = this.#server;
    const { sessionId, origin } = connection;
    const session = formatHex(sessionId);
    const message = `session ${session} has sent deleteContainer, which is for servers alone: its connection is closed`;
    const details = { session, address: origin.remoteAddress };
    refusals.report(`${origin.remoteAddress} deleteContainer`, message, details);
    connections.close(connection, "deleteContainer from a client");
  }

  tooManyLarge(connection: ClientConnection): void {
    this.#server.metrics.counters.largeRequestsRejected.add(1);
    this.#server.connections.close(connection, "too many large requests");
  }

  #unknown(connection: ClientConnection, xid: number): void {
    const { stats, connections, replies } = this.#server;
    const mark = beginReply(connection.out, xid, -1n, ErrorCode.UNIMPLEMENTED);
    endReply(connection.out, mark);
    stats.sentRecord(connection.stats, replyHeaderBytes - frameLengthBytes);
    replies.wrote(connection);
    connections.close(connection, "unknown request type");
  }
}
