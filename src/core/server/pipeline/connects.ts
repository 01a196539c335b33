import { ErrorCode } from "../../../../protocol/errors.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { formatHex } from "../../../../protocol/longs.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { sessionPassword } from "../../java/javaRandom.ts";
import { beginReply, endReply } from "../clients/replyFrame.ts";
import { negotiateTimeout } from "../../sessions/sessionTimeouts.ts";
import type { Session } from "../../sessions/session.ts";
import { SessionIds } from "../../sessions/sessionIds.ts";
import { ConnectionThrottle } from "../../throttle/connectionThrottle.ts";
import { connectTokens } from "../../throttle/connectionWeights.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import { passwordFits, readHandshake } from "../clients/connectFrames.ts";
import type { LocalSessionRequests } from "./localSessionRequests.ts";
import type { ServedClients } from "../clients/servedClients.ts";
import type { Writes } from "./writes.ts";

/**
 * Handles ConnectRequests: new sessions, reconnects and refusals (spec/client.md#connect-checks).
 */
export class Connects {
  readonly throttle: ConnectionThrottle;
  readonly #server: ServedClients;
  readonly #localRequests: LocalSessionRequests | null;
  readonly #writes: Writes;
  readonly #sessionIds: SessionIds;
  readonly #random: () => number;
  /** The connections whose session a learner has asked its leader about, by session id. */
  readonly #revalidations = new Map<bigint, ClientConnection>();

  constructor(
    server: ServedClients,
    localRequests: LocalSessionRequests | null,
    writes: Writes,
    random: () => number,
  ) {
    this.#server = server;
    this.#localRequests = localRequests;
    this.#writes = writes;
    this.#random = random;
    this.#sessionIds = new SessionIds(server.options.sessionServerId, server.clock.monotonicMs);
    this.throttle = new ConnectionThrottle(
      this.#server.options.connectionThrottle,
      this.#server.clock.monotonicMs,
    );
  }

  connect(connection: ClientConnection, reader: JuteReader): void {
    const handshake = readHandshake(reader);
    if (handshake === null) return this.#server.connections.close(connection, "no ConnectRequest");
    if (this.#server.stopped) return this.#server.connections.close(connection, "server is stopping");
    const { request, readOnly } = handshake;
    const { connectionWeights } = this.#server.options;
    const tokens = connectTokens(connectionWeights, request.sessionId !== 0n, this.#localRequests !== null);
    if (!this.throttle.checkLimit(tokens, this.#server.clock.monotonicMs, this.#random())) {
      this.#server.metrics.counters.connectionRejected.add(1);
      return this.#server.connections.close(connection, "connection throttle has no tokens");
    }
    this.#server.metrics.counters.connectionRequestCount.add(1);
    this.#server.metrics.summaries.connectionTokenDeficit.add(this.throttle.deficit);
    if (this.#server.role.kind === "readOnly" && readOnly !== true)
      return this.#server.connections.close(
        connection,
        "the server is read-only, which the client did not ask for",
      );
    if (request.lastZxidSeen > this.#server.lastProcessedZxid) {
      this.#server.effects.report({
        level: "warn",
        message: "client has seen a later zxid than this server and must try another",
        details: {
          session: formatHex(request.sessionId),
          address: connection.origin.remoteAddress,
          lastZxidSeen: formatHex(request.lastZxidSeen),
          ours: formatHex(this.#server.lastProcessedZxid),
        },
      });
      return this.#server.connections.close(connection, "client has seen a later zxid");
    }
    if (request.sessionId === 0n && !this.#server.memory.admitsSession())
      return this.#server.connections.close(connection, "memory is full");
    connection.sentReadOnlyByte = readOnly !== null;
    const { minSessionTimeoutMs, maxSessionTimeoutMs } = this.#server.options;
    connection.sessionTimeoutMs = negotiateTimeout(request.timeOut, minSessionTimeoutMs, maxSessionTimeoutMs);
    connection.phase = "connecting";
    if (request.sessionId === 0n) this.#create(connection);
    else this.#reopen(connection, request.sessionId, request.passwd);
  }

  #create(connection: ClientConnection): void {
    let id = this.#sessionIds.next();
    // After a reboot the monotonic clock starts over, so an id may belong to a session that is still alive.
    // Such ids are skipped.
    while (this.#server.sessions.get(id) !== undefined) id = this.#sessionIds.next();
    if (this.#localRequests !== null) return this.#createLocal(connection, id, this.#localRequests);
    if (this.#server.role.kind === "readOnly") return this.#refuseGlobal(connection, id);
    const session = this.#server.sessions.create(
      id,
      connection.sessionTimeoutMs,
      this.#server.clock.monotonicMs,
    );
    this.#server.sessions.setOwner(session, this.#server);
    this.#attach(connection, session);
    const body = new JuteWriter(4);
    body.writeInt(connection.sessionTimeoutMs);
    this.#writes.propose(OpCode.createSession, id, body.view(), connection);
  }

  /** Creates a local session. It needs no transaction and exists at once. */
  #createLocal(connection: ClientConnection, id: bigint, local: LocalSessionRequests): void {
    const { clock } = this.#server;
    const session = local.sessions.createLocal(id, connection.sessionTimeoutMs, clock.monotonicMs);
    local.sessions.setOwner(session, this.#server);
    this.#attach(connection, session);
    this.#server.account.received(false);
    local.answer(connection, 0, OpCode.createSession, clock.monotonicMs);
  }

  /**
   * Refuses to create a global session in read-only mode, because that takes an ensemble. As with Apache, the
   * client gets the reply to a createSession instead of a ConnectResponse. After that it gets nothing until
   * its connection times out.
   */
  #refuseGlobal(connection: ClientConnection, id: bigint): void {
    const { lastProcessedZxid, replies } = this.#server;
    connection.sessionId = id;
    const mark = beginReply(connection.out, 0, lastProcessedZxid, ErrorCode.NOTREADONLY);
    endReply(connection.out, mark);
    replies.written(connection, mark, 0, OpCode.createSession);
  }

  /**
   * Attaches a reconnecting client to its session. As in Apache, the old connection of the session is closed
   * before the password is checked.
   */
  #reopen(connection: ClientConnection, sessionId: bigint, password: Uint8Array | null): void {
    const { role, options, timeouts } = this.#server;
    const isGuest = options.isGuest === true;
    // A guest may not have heard of a session yet, and must not call it expired.
    const isOfOthers = isGuest && Number(BigInt.asUintN(8, sessionId >> 56n)) !== options.sessionServerId;
    if (isOfOthers || (role.kind === "readOnly" && timeouts.has(sessionId)))
      return this.#server.connections.close(
        connection,
        "a session of the ensemble, and the server is read-only",
      );
    this.#server.metrics.counters.connectionRevalidateCount.add(1);
    const session = this.#server.sessions.get(sessionId);
    if (session !== undefined && session.connection !== null)
      this.#server.connections.close(session.connection, "client reconnected");
    if (!passwordFits(password, sessionPassword(sessionId))) return this.#server.answers.refuse(connection);
    if (role.kind === "learner" && session?.local !== true && !isGuest) {
      connection.sessionId = sessionId;
      this.#revalidations.set(sessionId, connection);
      return role.leader.revalidate(sessionId, connection.sessionTimeoutMs);
    }
    if (session === undefined && this.#server.role.kind === "readOnly" && this.#localRequests === null)
      return this.#adopt(connection, sessionId);
    if (session === undefined || session.closing) return this.#server.answers.refuse(connection);
    session.timeoutMs = connection.sessionTimeoutMs;
    this.#server.sessions.touch(session, this.#server.clock.monotonicMs);
    this.#server.sessions.setOwner(session, this.#server);
    this.#attach(connection, session);
    this.#server.answers.accept(connection);
  }

  /** Takes the leader's answer on whether a session is valid that a client wants to continue here. */
  revalidated(sessionId: bigint, isValid: boolean): void {
    const connection = this.#revalidations.get(sessionId);
    if (connection === undefined) return;
    this.#revalidations.delete(sessionId);
    if (connection.phase !== "connecting") return;
    if (!isValid) return this.#server.answers.refuse(connection);
    connection.earlierWrites = "unknown";
    this.#adopt(connection, sessionId);
  }

  /**
   * Takes over a session that began on another server, or one that this read-only server cannot ask a leader
   * about.
   */
  #adopt(connection: ClientConnection, sessionId: bigint): void {
    const { sessions, clock } = this.#server;
    this.#attach(connection, sessions.create(sessionId, connection.sessionTimeoutMs, clock.monotonicMs));
    this.#server.answers.accept(connection);
  }

  #attach(connection: ClientConnection, session: Session<ClientConnection>): void {
    connection.session = session;
    connection.sessionId = session.id;
    session.connection = connection;
  }
}
