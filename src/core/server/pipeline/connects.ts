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
import type { Revalidations } from "./revalidations.ts";
import type { SessionValidator } from "./sessionValidator.ts";
import type { Writes } from "./writes.ts";

const globalSessionOnReadOnly = "a session of the ensemble, and the server is read-only";

/**
 * Handles ConnectRequests by creating a session, resuming a session or rejecting the client
 * (spec/client.md#connect-checks).
 */
export class Connects {
  readonly throttle: ConnectionThrottle;
  readonly #server: ServedClients;
  readonly #localRequests: LocalSessionRequests | null;
  readonly #writes: Writes;
  readonly #sessionIds: SessionIds;
  readonly #random: () => number;
  /** Null unless this server is a leader or standalone. */
  readonly #validator: SessionValidator | null;
  /** Null unless this server is a learner. */
  readonly #revalidations: Revalidations | null;
  /** The connection that is waiting to resume each session. */
  readonly #resuming = new Map<bigint, ClientConnection>();

  constructor(
    server: ServedClients,
    localRequests: LocalSessionRequests | null,
    writes: Writes,
    validator: SessionValidator | null,
    revalidations: Revalidations | null,
    random: () => number,
  ) {
    this.#server = server;
    this.#localRequests = localRequests;
    this.#writes = writes;
    this.#validator = validator;
    this.#revalidations = revalidations;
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
    // The monotonic clock resets on reboot, so a generated ID may belong to a session that is still alive.
    // Skip those IDs.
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

  /** Creates a local session. This takes effect immediately and needs no transaction. */
  #createLocal(connection: ClientConnection, id: bigint, local: LocalSessionRequests): void {
    const { clock } = this.#server;
    const session = local.sessions.createLocal(id, connection.sessionTimeoutMs, clock.monotonicMs);
    local.sessions.setOwner(session, this.#server);
    this.#attach(connection, session);
    this.#server.account.received(false);
    local.answer(connection, 0, OpCode.createSession, clock.monotonicMs);
  }

  /**
   * Rejects the creation of a global session in read-only mode, because that requires a quorum. As in
   * ZooKeeper, the client receives a createSession reply instead of a ConnectResponse, and then nothing more
   * until its connection times out.
   */
  #refuseGlobal(connection: ClientConnection, id: bigint): void {
    const { lastProcessedZxid, replies } = this.#server;
    connection.sessionId = id;
    const mark = beginReply(connection.out, 0, lastProcessedZxid, ErrorCode.NOTREADONLY);
    endReply(connection.out, mark);
    replies.written(connection, mark, 0, OpCode.createSession);
  }

  /**
   * Attaches a reconnecting client to its session. As in ZooKeeper, the session's old connection is closed
   * before the password is checked.
   */
  #reopen(connection: ClientConnection, sessionId: bigint, password: Uint8Array | null): void {
    const { role, options, timeouts, sessions, connections, answers } = this.#server;
    const isGuest = options.isGuest === true;
    // An unlisted observer may not know about a session yet, so it must not report the session as expired.
    const isOfOthers = isGuest && Number(BigInt.asUintN(8, sessionId >> 56n)) !== options.sessionServerId;
    if (isOfOthers || (role.kind === "readOnly" && timeouts.has(sessionId)))
      return connections.close(connection, globalSessionOnReadOnly);
    this.#server.metrics.counters.connectionRevalidateCount.add(1);
    const previous = sessions.get(sessionId)?.connection ?? null;
    if (previous !== null) connections.close(previous, "client reconnected");
    if (!passwordFits(password, sessionPassword(sessionId))) return answers.refuse(connection);
    this.disconnectSession(sessionId, "client reconnected");
    connection.sessionId = sessionId;
    this.#resuming.set(sessionId, connection);
    if (this.#validator !== null)
      return this.#validator.validate(sessionId, connection.sessionTimeoutMs, this.#server, (isValid) => {
        if (this.#endWait(connection)) this.#resume(connection, isValid);
      });
    if (this.#revalidations === null || isGuest) return this.#resumeLocal(connection);
    if (sessions.get(sessionId)?.local === true)
      return this.#revalidations.syncLocalSession(sessionId, () => this.#resumeLocal(connection));
    this.#revalidations.onResume(sessionId);
    this.#revalidations.validate(
      sessionId,
      connection.sessionTimeoutMs,
      (isValid) => this.#resumeGlobal(connection, isValid),
      () => connection.stale,
    );
  }

  /**
   * Closes the session's connections to this server because its client has reconnected. Their throttled
   * requests are discarded, since they could otherwise take effect after newer ones.
   */
  disconnectSession(sessionId: bigint, reason: string): void {
    const { sessions, connections, queue } = this.#server;
    const previous = this.#resuming.get(sessionId) ?? sessions.get(sessionId)?.connection ?? null;
    this.#resuming.delete(sessionId);
    if (previous !== null) connections.close(previous, reason);
    queue.discardSession(sessionId);
  }

  /** Returns false if the connection was closed while it waited to resume its session. */
  #endWait(connection: ClientConnection): boolean {
    if (this.#resuming.get(connection.sessionId) === connection) this.#resuming.delete(connection.sessionId);
    return !connection.stale;
  }

  /** Resumes a local session on a learner or a read-only server. */
  #resumeLocal(connection: ClientConnection): void {
    if (!this.#endWait(connection)) return;
    const { sessions, role, clock, connections } = this.#server;
    const session = sessions.get(connection.sessionId);
    // DIFFERS: Apache ZooKeeper reports an unknown session as expired or, without local sessions, accepts it.
    // A read-only server cannot know whether the quorum has created or ended that session.
    if (
      session === undefined &&
      role.kind === "readOnly" &&
      !this.#sessionIds.hasIssued(connection.sessionId) &&
      role.endedSessionIds?.has(connection.sessionId) !== true
    )
      return connections.close(connection, globalSessionOnReadOnly);
    if (session !== undefined) session.timeoutMs = connection.sessionTimeoutMs;
    this.#resume(connection, session !== undefined && sessions.touch(session, clock.monotonicMs));
  }

  /** Resumes a global session on a learner, if the committed transactions confirm the leader's response. */
  #resumeGlobal(connection: ClientConnection, isValid: boolean): void {
    if (!this.#endWait(connection)) return;
    const { sessions, timeouts, clock, connections } = this.#server;
    const { sessionId, sessionTimeoutMs } = connection;
    if (isValid !== timeouts.has(sessionId))
      return connections.close(connection, "session is being created or closed");
    if (isValid) sessions.create(sessionId, sessionTimeoutMs, clock.monotonicMs);
    this.#resume(connection, isValid);
  }

  #resume(connection: ClientConnection, isValid: boolean): void {
    const { sessions, answers } = this.#server;
    const session = isValid ? sessions.get(connection.sessionId) : undefined;
    if (session === undefined) return answers.refuse(connection);
    this.#attach(connection, session);
    answers.accept(connection);
  }

  #attach(connection: ClientConnection, session: Session<ClientConnection>): void {
    connection.session = session;
    connection.sessionId = session.id;
    session.connection = connection;
  }
}
