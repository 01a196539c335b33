import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import { Fifo } from "../../../util/fifo.ts";
import { generateSessionPassword } from "../../jvm/sessionPassword.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import { isPasswordValid, readHandshake } from "../clients/connectCodec.ts";
import { beginReply, endReply } from "../clients/replySender.ts";
import type { CoreContext } from "../coreContext.ts";
import { ConnectionThrottle, getConnectCost } from "../limits/connectionLimits.ts";
import type { LeaderLink, ReadBarrier } from "../serverRole.ts";
import type { ServerState } from "../serverState.ts";
import { negotiateTimeout, SessionIdGenerator, type Session } from "../sessions/sessionTracker.ts";
import type { LocalSessionHandler } from "./localSessionHandler.ts";
import type { Proposal } from "./proposal.ts";
import type { WriteHandler } from "./readOnlyWriteHandler.ts";
import type { SyncTracker } from "./syncAndLinearizableReads.ts";

const globalSessionRejectedReason = "cannot resume a global session on a read-only server";

/**
 * Handles ConnectRequests by creating a session, resuming a session or rejecting the client
 * (spec/client.md#connect-checks).
 */
export class ConnectHandler {
  readonly throttle: ConnectionThrottle;
  readonly #server: CoreContext;
  readonly #localSessionHandler: LocalSessionHandler | null;
  readonly #writes: WriteHandler;
  readonly #sessionIdGenerator: SessionIdGenerator;
  readonly #random: () => number;
  /** Null unless this server is a leader or standalone. */
  readonly #sessionValidator: SessionValidator | null;
  /** Null unless this server is a learner. */
  readonly #revalidator: SessionRevalidator | null;
  /** Connections that are waiting to resume a session, by session ID. */
  readonly #pendingResumes = new Map<bigint, ClientConnection>();

  constructor(
    server: CoreContext,
    localSessionHandler: LocalSessionHandler | null,
    writes: WriteHandler,
    sessionValidator: SessionValidator | null,
    revalidator: SessionRevalidator | null,
    random: () => number,
  ) {
    this.#server = server;
    this.#localSessionHandler = localSessionHandler;
    this.#writes = writes;
    this.#sessionValidator = sessionValidator;
    this.#revalidator = revalidator;
    this.#random = random;
    this.#sessionIdGenerator = new SessionIdGenerator(
      server.options.sessionServerId,
      server.clock.monotonicMs,
    );
    this.throttle = new ConnectionThrottle(
      this.#server.options.connectionThrottle,
      this.#server.clock.monotonicMs,
    );
  }

  handleConnect(connection: ClientConnection, reader: JuteReader): void {
    const handshake = readHandshake(reader);
    if (handshake === null) return this.#server.connections.close(connection, "malformed ConnectRequest");
    if (this.#server.stopped) return this.#server.connections.close(connection, "server is shutting down");
    const { request, readOnly } = handshake;
    const { connectionWeights } = this.#server.options;
    const tokenCost = getConnectCost(
      connectionWeights,
      request.sessionId !== 0n,
      this.#localSessionHandler !== null,
    );
    if (!this.throttle.checkLimit(tokenCost, this.#server.clock.monotonicMs, this.#random())) {
      this.#server.metrics.counters.connectionRejected.add(1);
      return this.#server.connections.close(connection, "connection throttled");
    }
    this.#server.metrics.counters.connectionRequestCount.add(1);
    this.#server.metrics.summaries.connectionTokenDeficit.add(this.throttle.deficit);
    if (this.#server.role.kind === "readOnly" && readOnly !== true)
      return this.#server.connections.close(
        connection,
        "server is read-only and the client does not allow read-only mode",
      );
    if (request.lastZxidSeen > this.#server.lastProcessedZxid) {
      this.#server.effects.report({
        level: "warn",
        message: "client has seen a later zxid than this server; the client must try another server",
        details: {
          session: formatHex(request.sessionId),
          address: connection.origin.remoteAddress,
          lastZxidSeen: formatHex(request.lastZxidSeen),
          ours: formatHex(this.#server.lastProcessedZxid),
        },
      });
      return this.#server.connections.close(connection, "client has seen a later zxid");
    }
    if (request.sessionId === 0n && !this.#server.memory.admitSession())
      return this.#server.connections.close(connection, "memory limit reached");
    connection.sentReadOnlyByte = readOnly !== null;
    const { minSessionTimeoutMs, maxSessionTimeoutMs } = this.#server.options;
    connection.sessionTimeoutMs = negotiateTimeout(request.timeOut, minSessionTimeoutMs, maxSessionTimeoutMs);
    connection.phase = "connecting";
    if (request.sessionId === 0n) this.#createSession(connection);
    else this.#reopenSession(connection, request.sessionId, request.passwd);
  }

  #createSession(connection: ClientConnection): void {
    let id = this.#sessionIdGenerator.next();
    // The monotonic clock resets on reboot, so a generated ID may belong to a session that is still alive.
    // Skip those IDs.
    while (this.#server.sessions.get(id) !== undefined) id = this.#sessionIdGenerator.next();
    if (this.#localSessionHandler !== null)
      return this.#createLocalSession(connection, id, this.#localSessionHandler);
    if (this.#server.role.kind === "readOnly") return this.#rejectGlobalSession(connection, id);
    const session = this.#server.sessions.create(
      id,
      connection.sessionTimeoutMs,
      this.#server.clock.monotonicMs,
    );
    this.#server.sessions.setOwner(session, this.#server);
    this.#attachSession(connection, session);
    const body = new JuteWriter(4);
    body.writeInt(connection.sessionTimeoutMs);
    this.#writes.propose(OpCode.createSession, id, body.view(), connection);
  }

  /** Creates a local session. This takes effect immediately and needs no transaction. */
  #createLocalSession(
    connection: ClientConnection,
    id: bigint,
    localSessionHandler: LocalSessionHandler,
  ): void {
    const { clock } = this.#server;
    const session = localSessionHandler.sessions.createLocal(
      id,
      connection.sessionTimeoutMs,
      clock.monotonicMs,
    );
    localSessionHandler.sessions.setOwner(session, this.#server);
    this.#attachSession(connection, session);
    this.#server.recorder.recordRequest(false);
    localSessionHandler.handleRequest(connection, 0, OpCode.createSession, clock.monotonicMs);
  }

  /**
   * Rejects the creation of a global session in read-only mode, because that requires a quorum. As in
   * ZooKeeper, the client receives a createSession reply instead of a ConnectResponse, and then nothing more
   * until its connection times out.
   */
  #rejectGlobalSession(connection: ClientConnection, id: bigint): void {
    const { lastProcessedZxid, replies } = this.#server;
    connection.sessionId = id;
    const mark = beginReply(connection.out, 0, lastProcessedZxid, ErrorCode.NOTREADONLY);
    endReply(connection.out, mark);
    replies.completeUntimedReply(connection, mark, 0, OpCode.createSession);
  }

  /**
   * Attaches a reconnecting client to its session. As in ZooKeeper, the session's old connection is closed
   * before the password is checked.
   */
  #reopenSession(connection: ClientConnection, sessionId: bigint, password: Uint8Array | null): void {
    const { role, options, timeouts, sessions, connections, connectResponder } = this.#server;
    const isUnlistedObserver = options.isUnlistedObserver === true;
    // An unlisted observer may lag behind, so it must not report a session created on another server as
    // expired.
    const isForeignSession =
      isUnlistedObserver && Number(BigInt.asUintN(8, sessionId >> 56n)) !== options.sessionServerId;
    if (isForeignSession || (role.kind === "readOnly" && timeouts.has(sessionId)))
      return connections.close(connection, globalSessionRejectedReason);
    this.#server.metrics.counters.connectionRevalidateCount.add(1);
    const previous = sessions.get(sessionId)?.connection ?? null;
    if (previous !== null) connections.close(previous, "client reconnected");
    if (!isPasswordValid(password, generateSessionPassword(sessionId)))
      return connectResponder.reject(connection);
    this.disconnectSession(sessionId, "client reconnected");
    connection.sessionId = sessionId;
    this.#pendingResumes.set(sessionId, connection);
    if (this.#sessionValidator !== null)
      return this.#sessionValidator.validate(
        sessionId,
        connection.sessionTimeoutMs,
        this.#server,
        (isValid) => {
          if (this.#removePendingResume(connection)) this.#finishResume(connection, isValid);
        },
      );
    if (this.#revalidator === null || isUnlistedObserver) return this.#resumeLocalSession(connection);
    if (sessions.get(sessionId)?.local === true)
      return this.#revalidator.syncLocalSession(sessionId, () => this.#resumeLocalSession(connection));
    this.#revalidator.onResume(sessionId);
    this.#revalidator.validate(
      sessionId,
      connection.sessionTimeoutMs,
      (isValid) => this.#resumeGlobalSession(connection, isValid),
      () => connection.stale,
    );
  }

  /**
   * Closes the session's connections to this server because its client has reconnected. Also discards their
   * requests in the throttler queue, which could otherwise take effect after newer requests.
   */
  disconnectSession(sessionId: bigint, reason: string): void {
    const { sessions, connections, throttleQueue } = this.#server;
    const previous = this.#pendingResumes.get(sessionId) ?? sessions.get(sessionId)?.connection ?? null;
    this.#pendingResumes.delete(sessionId);
    if (previous !== null) connections.close(previous, reason);
    throttleQueue.discardSession(sessionId);
  }

  /**
   * Removes the connection from `#pendingResumes`. Returns false if the connection closed while it was
   * waiting to resume its session.
   */
  #removePendingResume(connection: ClientConnection): boolean {
    if (this.#pendingResumes.get(connection.sessionId) === connection)
      this.#pendingResumes.delete(connection.sessionId);
    return !connection.stale;
  }

  /** Resumes a local session on a learner or a read-only server. */
  #resumeLocalSession(connection: ClientConnection): void {
    if (!this.#removePendingResume(connection)) return;
    const { sessions, role, clock, connections } = this.#server;
    const session = sessions.get(connection.sessionId);
    // DIFFERS: Apache ZooKeeper reports an unknown session as expired, or accepts it if local sessions are
    // disabled. A read-only server cannot know whether the quorum has created or ended that session.
    if (
      session === undefined &&
      role.kind === "readOnly" &&
      !this.#sessionIdGenerator.hasIssued(connection.sessionId) &&
      role.endedSessionIds?.has(connection.sessionId) !== true
    )
      return connections.close(connection, globalSessionRejectedReason);
    if (session !== undefined) session.timeoutMs = connection.sessionTimeoutMs;
    this.#finishResume(connection, session !== undefined && sessions.touch(session, clock.monotonicMs));
  }

  /**
   * Resumes a global session on a learner. Closes the connection if the leader's response disagrees with the
   * committed session table.
   */
  #resumeGlobalSession(connection: ClientConnection, isValid: boolean): void {
    if (!this.#removePendingResume(connection)) return;
    const { sessions, timeouts, clock, connections } = this.#server;
    const { sessionId, sessionTimeoutMs } = connection;
    if (isValid !== timeouts.has(sessionId))
      return connections.close(connection, "session is being created or closed");
    if (isValid) sessions.create(sessionId, sessionTimeoutMs, clock.monotonicMs);
    this.#finishResume(connection, isValid);
  }

  #finishResume(connection: ClientConnection, isValid: boolean): void {
    const { sessions, connectResponder } = this.#server;
    const session = isValid ? sessions.get(connection.sessionId) : undefined;
    if (session === undefined) return connectResponder.reject(connection);
    this.#attachSession(connection, session);
    connectResponder.accept(connection);
  }

  #attachSession(connection: ClientConnection, session: Session<ClientConnection>): void {
    connection.session = session;
    connection.sessionId = session.id;
    session.connection = connection;
  }
}

/** Default for `ServerOptions.maxEndedSessions`. */
const maxEndedSessions = 100_000;

/** The `#endedSessions` value for a closed global session. Compares greater than any read barrier ticket. */
const closedSentinel = Infinity;

interface PendingValidation {
  readonly sessionId: bigint;
  /** False if the session was unknown or closing when the request arrived. */
  readonly wasLive: boolean;
  /** The zxid of the session's last in-flight proposal when the request arrived, or 0 if it had none. */
  readonly zxid: bigint;
  /** The `ReadBarrier` ticket to wait for, or 0 if no barrier is needed. */
  readonly ticket: number;
  readonly onResult: (isValid: boolean) => void;
}

/**
 * Decides whether a client may resume its session. Used on a leader or standalone server. Ownership moves to
 * the new server immediately, so writes that arrive later through the previous server are rejected. The
 * result is delayed until:
 *
 * - a quorum has confirmed the leader, because a newer leader may have created or closed the session.
 * - the session's earlier writes are committed, so that the new connection observes all of them.
 * - a closing session's closeSession is committed. Until then, a restart or an election revives the session.
 *
 * DIFFERS: Apache ZooKeeper responds immediately from its session tracker.
 */
export class SessionValidator {
  readonly #server: ServerState;
  /** Null on a standalone server. */
  readonly #readBarrier: ReadBarrier | null;
  readonly #getOutstandingProposals: () => Iterable<Proposal>;
  /** Validations waiting for a commit or a read barrier, in arrival order. */
  readonly #pending = new Fifo<PendingValidation>();
  readonly #closeWaitersBySession = new Map<bigint, PendingValidation[]>();
  /**
   * Ended sessions, oldest first, tracked so that they are not mistaken for other servers' local sessions.
   * The value is `closedSentinel`, or the read barrier ticket at which an unknown session was reported as
   * expired. A new leader can start with an empty map, because an election ends all local sessions and
   * discards all forwarded requests.
   */
  readonly #endedSessions = new Map<bigint, number>();

  constructor(server: ServerState, getOutstandingProposals: () => Iterable<Proposal>) {
    this.#server = server;
    this.#readBarrier = server.role.kind === "leader" ? server.role.readBarrier : null;
    this.#getOutstandingProposals = getOutstandingProposals;
  }

  /**
   * Transfers the session to `owner` (this server or a learner's connection) and checks whether the session
   * is valid. `onResult` is called once, possibly synchronously, unless this server stops serving first.
   */
  validate(sessionId: bigint, timeoutMs: number, owner: object, onResult: (isValid: boolean) => void): void {
    const { sessions, clock } = this.#server;
    const session = sessions.get(sessionId);
    const isLocal = session?.local === true;
    let wasLive = false;
    // A local session cannot move to another server.
    if (session !== undefined && !session.closing && (!isLocal || owner === this.#server)) {
      session.timeoutMs = timeoutMs;
      wasLive = sessions.touch(session, clock.monotonicMs);
      sessions.setOwner(session, owner);
    }
    let zxid = 0n;
    for (const proposal of this.#getOutstandingProposals())
      if (proposal.clientId === sessionId) zxid = proposal.zxid;
    const ticket = isLocal ? 0 : (this.#readBarrier?.requestTicket() ?? 0);
    if (session === undefined) this.#recordEndedSession(sessionId, ticket);
    const validation = { sessionId, wasLive, zxid, ticket, onResult };
    if (this.#isReady(validation)) this.#finishValidation(validation);
    else this.#pending.push(validation);
  }

  /**
   * Called when a client resumes a local session on the server that owns it. As in Apache ZooKeeper, the
   * session may then be upgraded, even if the leader has told another server that the session expired.
   */
  onLocalResume(sessionId: bigint): void {
    if (!this.isClosed(sessionId)) this.#endedSessions.delete(sessionId);
  }

  /**
   * Returns whether a learner may have sent this session upgrade before the leader reported the session as
   * expired. `confirmedTicket` is the ticket of the last PING that the learner answered before sending the
   * upgrade.
   */
  isLateUpgrade(sessionId: bigint, confirmedTicket: number): boolean {
    return confirmedTicket < (this.#endedSessions.get(sessionId) ?? 0);
  }

  /** Returns whether this leader has closed the session. Only tracked if local sessions are enabled. */
  isClosed(sessionId: bigint): boolean {
    return this.#endedSessions.get(sessionId) === closedSentinel;
  }

  /** Completes the validations that are ready. Called after each commit and each completed read barrier. */
  advance(): void {
    for (let validation = this.#pending.first(); validation !== null; validation = this.#pending.first()) {
      if (!this.#isReady(validation)) return;
      this.#pending.shift();
      this.#finishValidation(validation);
    }
  }

  /** Called when a closeSession has been applied. */
  onSessionClosed(sessionId: bigint): void {
    if (this.#server.localSessions !== null) this.#recordEndedSession(sessionId, closedSentinel);
    const waiters = this.#closeWaitersBySession.get(sessionId);
    if (waiters === undefined) return;
    this.#closeWaitersBySession.delete(sessionId);
    for (const { onResult } of waiters) onResult(false);
  }

  #isReady({ zxid, ticket }: PendingValidation): boolean {
    return zxid <= this.#server.lastProcessedZxid && ticket <= (this.#readBarrier?.completedTicket ?? 0);
  }

  #finishValidation(validation: PendingValidation): void {
    const { sessionId, wasLive, onResult } = validation;
    const session = this.#server.sessions.get(sessionId);
    if (session === undefined) return onResult(false);
    if (session.local || !session.closing) return onResult(wasLive && !session.closing);
    const waiters = this.#closeWaitersBySession.get(sessionId);
    if (waiters === undefined) this.#closeWaitersBySession.set(sessionId, [validation]);
    else waiters.push(validation);
  }

  #recordEndedSession(sessionId: bigint, ticket: number): void {
    if (this.#readBarrier === null || this.isClosed(sessionId)) return;
    this.#endedSessions.set(sessionId, ticket);
    if (this.#endedSessions.size <= (this.#server.options.maxEndedSessions ?? maxEndedSessions)) return;
    // Evict in batches, because a new Map iterator must skip every entry deleted since the last rehash.
    let count = Math.ceil(this.#endedSessions.size / 8);
    for (const oldestId of this.#endedSessions.keys()) {
      this.#endedSessions.delete(oldestId);
      if (--count === 0) return;
    }
  }
}

type ValidationCallback = (isValid: boolean) => void;

/**
 * Checks with the leader whether clients may resume their sessions on this learner or on one of its
 * observers.
 *
 *     [sync, if orphaned writes may be in flight] -> REVALIDATE + sync -> both responses -> result
 *
 * The syncs are needed for leaders that respond to REVALIDATE immediately, even ahead of requests received
 * earlier, as Apache ZooKeeper does. The first sync prevents a stale write from being accepted because its
 * session has moved back to this server. After the second sync, this server has applied all of the session's
 * earlier writes, and its closeSession if one was proposed.
 */
export class SessionRevalidator {
  /** Called when a client starts resuming its session on this server. Used to notify the observer master. */
  onResume: (sessionId: bigint) => void = () => undefined;
  readonly #server: CoreContext;
  readonly #leader: LeaderLink;
  readonly #syncs: SyncTracker;
  /** The handlers for each session's REVALIDATE responses, in request order. */
  readonly #callbacksBySession = new Map<bigint, ValidationCallback[]>();
  /** The value of `ConnectionManager.orphanedWriteCount` when the last completed sync was sent. */
  #syncedOrphanCount = 0;

  constructor(server: CoreContext, leader: LeaderLink, syncs: SyncTracker) {
    this.#server = server;
    this.#leader = leader;
    this.#syncs = syncs;
  }

  /**
   * Revalidates a session with the leader and passes the result to `onResult`. Passes false if `isAbandoned`
   * returns true before the request is sent.
   */
  validate(
    sessionId: bigint,
    timeoutMs: number,
    onResult: ValidationCallback,
    isAbandoned = (): boolean => false,
  ): void {
    this.#waitForOrphanedWrites(() => {
      // Skip an abandoned attempt, because REVALIDATE would move the session away from the client's current
      // server.
      if (isAbandoned()) return onResult(false);
      let isValid = false;
      let remainingResponses = 2;
      const onResponse = (): void => {
        if (--remainingResponses === 0) onResult(isValid);
      };
      this.#send(sessionId, timeoutMs, (response) => {
        isValid = response;
        onResponse();
      });
      this.#syncs.send(onResponse);
    });
  }

  /**
   * Calls `callback` once the earlier writes of a local session have been applied. The sync carries the
   * session ID and cxid 0, which signals to a Zabra leader that the client has resumed the session
   * (`SessionValidator.onLocalResume`).
   */
  syncLocalSession(sessionId: bigint, callback: () => void): void {
    this.#syncs.send(callback, sessionId);
  }

  /**
   * Calls `callback` once all orphaned writes (forwarded writes with no waiting connection) have been
   * applied.
   */
  #waitForOrphanedWrites(callback: () => void): void {
    const { orphanedWriteCount } = this.#server.connections;
    if (orphanedWriteCount === this.#syncedOrphanCount) return callback();
    this.#syncs.send(() => {
      this.#syncedOrphanCount = orphanedWriteCount;
      callback();
    });
  }

  #send(sessionId: bigint, timeoutMs: number, onResponse: ValidationCallback): void {
    const callbacks = this.#callbacksBySession.get(sessionId);
    if (callbacks === undefined) this.#callbacksBySession.set(sessionId, [onResponse]);
    else callbacks.push(onResponse);
    this.#leader.revalidate(sessionId, timeoutMs);
  }

  /** Handles the leader's response to the oldest REVALIDATE for the session. */
  onResponse(sessionId: bigint, isValid: boolean): void {
    const callbacks = this.#callbacksBySession.get(sessionId);
    if (callbacks?.length === 1) this.#callbacksBySession.delete(sessionId);
    callbacks?.shift()?.(isValid);
  }
}
