import type { WebSocket } from "ws";
import { Perms } from "../../../protocol/flags.ts";
import { formatHex, parseHex } from "../../../protocol/zxidAndHex.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import {
  clearInterval,
  clearTimeout,
  monotonicMs,
  setImmediate,
  setInterval,
  setTimeout,
  wallMs,
} from "../../node/realTime.ts";
import { tooManyFailuresRejection, type AccessGuard } from "../../server/admin/auth.ts";
import type { AdminContext } from "../../server/admin/http/context.ts";
import { hasRequiredScheme } from "../../server/admin/status/dataAccess.ts";
import { formatVersion } from "../../server/runtime/productVersion.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import type {
  ConsoleMessage,
  FeedEvent,
  Query,
  QueryResponse,
  ServerEvent,
  SessionHandshake,
  TransactionsQuery,
  TxnEvent,
} from "../messages/feed.ts";
import { FeedAccess, type WebSocketPeer } from "./feedAccess.ts";
import { getRecorder, type FeedRecorder } from "./historyRecorder.ts";
import { findNearestAncestor, getPathAcls, type PathAcls } from "./pathAcls.ts";
import { executeQuery, listSettings, parseMessage, type QueryContext } from "./queries.ts";
import { getServerStatus } from "./serverStatus.ts";
import { SessionTimelines } from "./sessionTimelines.ts";
import { TxnHistory, type LoggedTxn } from "./txnLogReader.ts";
import type { TracedOp, TracedTxn } from "./txnTracer.ts";

const tickIntervalMs = 250;
/**
 * How long session timelines are retained after the last console closes, in case the console is only
 * reloading.
 */
const timelineRetentionMs = 60_000;
const ticksPerSecond = 1000 / tickIntervalMs;

/** Publishes the event feed to all open consoles. Subscribes to server events while a console is open. */
export class FeedHub {
  readonly #context: AdminContext;
  readonly #accessGuard: AccessGuard;
  /** Consoles that have completed the handshake. */
  readonly #connections = new Set<FeedConnection>();
  readonly #recorder: FeedRecorder;
  readonly #txnHistory: TxnHistory;
  readonly #timelines: SessionTimelines;
  readonly #version = formatVersion();
  #tickTimer: NodeJS.Timeout | null = null;
  #retentionTimer: NodeJS.Timeout | undefined;
  #tickCount = 0;

  constructor(context: AdminContext, accessGuard: AccessGuard) {
    this.#context = context;
    this.#accessGuard = accessGuard;
    this.#recorder = getRecorder(context);
    this.#txnHistory = new TxnHistory(context, this.#recorder);
    this.#timelines = new SessionTimelines(() => context.stateMachines.core, context.sessionHistory);
  }

  /** Registers a console connection, which receives no events until it completes the handshake. */
  addConnection(webSocket: WebSocket, peer: WebSocketPeer): void {
    const connection: FeedConnection = new FeedConnection(webSocket, {
      context: this.#context,
      timelines: this.#timelines,
      recorder: this.#recorder,
      txnHistory: this.#txnHistory,
      access: new FeedAccess(this.#context, this.#accessGuard, peer),
      onHandshake: () => {
        this.#startPublishing();
        this.#connections.add(connection);
        // Send the initial state: the current status and the election history.
        const pastEvents = this.#recorder.history.electionEvents;
        connection.sendEvents(
          [this.#getServerEvent(), ...pastEvents.map((event) => ({ ...event, isPast: true as const }))],
          [],
        );
      },
    });
    webSocket.on("close", () => {
      this.#connections.delete(connection);
      if (this.#connections.size === 0) this.#stopPublishing();
    });
  }

  #startPublishing(): void {
    if (this.#tickTimer !== null) return;
    clearTimeout(this.#retentionTimer);
    this.#context.hooks.sessions = this.#timelines;
    this.#timelines.start();
    this.#recorder.startBuffering();
    this.#tickTimer = setInterval(() => this.#tick(), tickIntervalMs);
    this.#tickTimer.unref();
  }

  #stopPublishing(): void {
    if (this.#tickTimer === null) return;
    clearInterval(this.#tickTimer);
    this.#tickTimer = null;
    this.#retentionTimer = setTimeout(() => this.#clearTimelines(), timelineRetentionMs).unref();
    this.#recorder.stopBuffering();
  }

  #clearTimelines(): void {
    this.#context.hooks.sessions = null;
    this.#timelines.clear();
  }

  #tick(): void {
    const { stateMachines, clock } = this.#context;
    clock.update();
    const { events, txns } = this.#recorder.drainEvents();
    const isNewSecond = ++this.#tickCount % ticksPerSecond === 0;
    if (isNewSecond) {
      if (stateMachines.core !== null) this.#timelines.checkIdleSessions(stateMachines.core);
      for (const connection of this.#connections) connection.resetRateLimits();
    }
    // Send the status every second as a heartbeat, so that a console can detect a stalled feed.
    if (isNewSecond || events.some(({ kind }) => kind === "role")) events.push(this.#getServerEvent());
    for (const connection of this.#connections) connection.sendEvents(events, txns);
  }

  #getServerEvent(): ServerEvent {
    return { ...getServerStatus(this.#context, this.#version), keptSince: this.#recorder.startedAt };
  }

  close(): void {
    this.#stopPublishing();
    clearTimeout(this.#retentionTimer);
    this.#clearTimelines();
  }
}

/** Maximum size of a console's send buffer. Events are dropped while the buffer exceeds this size. */
const maxBufferedBytes = 512 * 1024;
/** Time limit for a console to identify its session. */
const handshakeTimeoutMs = 10_000;
/** Maximum number of queries per console per second. */
const maxQueriesPerSecond = 20;
/**
 * Limits for transaction queries: how many may run concurrently, and how many transactions have their ACLs
 * checked per event-loop iteration.
 */
const maxConcurrentTxnQueries = 4;
const txnBatchSize = 10;
/** An ACL that grants nothing, so only clients that bypass ACL checks can read the znode. */
const denyAllAcls: PathAcls = [[{ perms: 0, id: { scheme: "world", id: "anyone" } }]];
/** WebSocket close codes (RFC 6455). */
const policyViolationCode = 1008;
const internalErrorCode = 1011;
const tryAgainLaterCode = 1013;

type DisplayedTxn = Omit<TracedTxn, "startMs" | "isCommitted" | "isReported">;

/** The dependencies of a console connection. */
export interface FeedConnectionDeps {
  readonly context: AdminContext;
  readonly timelines: SessionTimelines;
  readonly recorder: FeedRecorder;
  readonly txnHistory: TxnHistory;
  readonly access: FeedAccess;
  /** Called once the console has identified its session. */
  onHandshake(connection: FeedConnection): void;
}

/** The feed connection of one console, from handshake to close. */
export class FeedConnection {
  readonly #webSocket: WebSocket;
  readonly #deps: FeedConnectionDeps;
  /** Whether the console has completed the handshake. */
  #isHandshakeComplete = false;
  /** The console's session ID, or 0 if the console has no session. */
  #sessionId = 0n;
  /** The handshake's `digest` credentials, until they are evaluated. */
  #pendingDigest: string | undefined;
  #droppedEventCount = 0;
  #queriesThisSecond = 0;
  #hasQueriedMetricsThisSecond = false;
  #activeTxnQueryCount = 0;
  readonly #searchCache: QueryContext["searchCache"] = { last: null };

  constructor(webSocket: WebSocket, deps: FeedConnectionDeps) {
    this.#webSocket = webSocket;
    this.#deps = deps;
    webSocket.on("message", (data, isBinary) => {
      const message = isBinary ? null : parseMessage(String(data));
      if (message === null) return webSocket.close(policyViolationCode, "invalid console message");
      this.#handleMessage(message).catch((error: unknown) => this.#handleError(error));
    });
    // Ignore errors, because the socket closes automatically after an error.
    webSocket.on("error", () => undefined);
    const handshakeTimer = setTimeout(() => {
      if (!this.#isHandshakeComplete)
        webSocket.close(policyViolationCode, "timed out waiting for the session handshake");
    }, handshakeTimeoutMs);
    webSocket.on("close", () => clearTimeout(handshakeTimer));
  }

  #handleError(error: unknown): void {
    this.#deps.context.log.error(
      { err: error },
      `failed to handle a console message: ${getErrorMessage(error)}`,
    );
    this.#webSocket.close(internalErrorCode, "internal server error");
  }

  async #handleMessage(message: ConsoleMessage): Promise<void> {
    if ("session" in message || "visit" in message) {
      if (this.#isHandshakeComplete)
        return this.#webSocket.close(policyViolationCode, "duplicate session handshake");
      return this.#completeHandshake(message, "session" in message ? this.#verifySession(message) : 0n);
    }
    if (!this.#isHandshakeComplete)
      return this.#webSocket.close(policyViolationCode, "session handshake required");
    // Unlike events, responses cannot be dropped, so disconnect a console that is not keeping up.
    if (this.#webSocket.bufferedAmount > maxBufferedBytes)
      return this.#webSocket.close(tryAgainLaterCode, "the console is not keeping up with the feed");
    if ("login" in message) return this.#authenticate(message.login);
    const error = this.#checkQueryAllowed(message);
    if (error !== null) return this.#send({ answer: message.ask, error });
    this.#send(
      message.what === "transactions" ? await this.#queryTransactions(message) : this.#executeQuery(message),
    );
  }

  /** Returns the session ID if the password matches and the session is open, otherwise null. */
  #verifySession({ session, password }: SessionHandshake): bigint | null {
    const sessionId = parseHex(session);
    const passwords = this.#deps.context.stateMachines.core?.options.sessionPasswords;
    if (sessionId === null || passwords?.verify(sessionId, Buffer.from(password, "hex")) !== "valid")
      return null;
    return this.#isSessionOpen(sessionId) ? sessionId : null;
  }

  async #completeHandshake(
    { login: credentials, digest }: Pick<SessionHandshake, "login" | "digest">,
    sessionId: bigint | null,
  ): Promise<void> {
    if (sessionId === null)
      return this.#webSocket.close(policyViolationCode, "session not found on this server");
    this.#isHandshakeComplete = true;
    this.#sessionId = sessionId;
    this.#pendingDigest = digest;
    if (digest !== undefined) await this.#applyPendingDigest();
    this.#deps.access.refreshAdminState();
    if (credentials === undefined) this.#sendAccessEvent();
    else await this.#authenticate(credentials);
    // The console may have disconnected while authentication was pending.
    if (this.#webSocket.readyState === this.#webSocket.OPEN) this.#deps.onHandshake(this);
  }

  /** Evaluates the handshake's `digest` credentials, unless the server has not served requests yet. */
  async #applyPendingDigest(): Promise<void> {
    const { access, recorder } = this.#deps;
    const [digest, aclSource] = [this.#pendingDigest, recorder.aclSource];
    if (digest === undefined || aclSource === null) return;
    this.#pendingDigest = undefined;
    if (!(await access.addDigest(digest, aclSource)))
      this.#webSocket.close(tryAgainLaterCode, tooManyFailuresRejection.error);
  }

  async #authenticate(credentials: string): Promise<void> {
    this.#sendAccessEvent(await this.#deps.access.authenticateAdmin(credentials));
  }

  #sendAccessEvent(error: string | null = null): void {
    this.#send([
      { kind: "access", login: this.#deps.access.adminState, ...(error === null ? {} : { error }) },
    ]);
  }

  /** Returns whether the console has admin access now, and notifies the console if its access has changed. */
  #checkAdminAccess(): boolean {
    const { access } = this.#deps;
    if (access.refreshAdminState()) this.#sendAccessEvent();
    return access.adminState !== "needed";
  }

  #checkQueryAllowed({ what: queryType }: Query): string | null {
    if (!this.#checkAdminAccess() && queryType !== "watchers" && queryType !== "figures")
      return "AdminServer authentication required";
    const isRateLimited =
      ++this.#queriesThisSecond > maxQueriesPerSecond ||
      (queryType === "figures" && this.#hasQueriedMetricsThisSecond) ||
      (queryType === "transactions" && this.#activeTxnQueryCount >= maxConcurrentTxnQueries);
    return isRateLimited ? "too many requests; try again later" : null;
  }

  async #queryTransactions(query: TransactionsQuery): Promise<QueryResponse> {
    const { txnHistory, recorder } = this.#deps;
    this.#activeTxnQueryCount++;
    try {
      const txns: TxnEvent[] = [];
      for (const txn of await txnHistory.read(
        query,
        () => this.#webSocket.readyState === this.#webSocket.OPEN,
      )) {
        if (txns.length % txnBatchSize === 0) await new Promise((resolve) => setImmediate(resolve));
        txns.push("steps" in txn ? this.#toTxnEvent(txn) : this.#toLoggedTxnEvent(txn));
      }
      return { answer: query.ask, txns, hasLog: txnHistory.hasLog, knowsAcls: recorder.aclSource !== null };
    } catch (error) {
      return { answer: query.ask, error: `cannot read the transaction log: ${getErrorMessage(error)}` };
    } finally {
      this.#activeTxnQueryCount--;
    }
  }

  #executeQuery(query: Exclude<Query, TransactionsQuery>): QueryResponse {
    const { ask: requestId } = query;
    const { context, timelines, recorder } = this.#deps;
    const { core } = context.stateMachines;
    if (query.what === "figures") {
      this.#hasQueriedMetricsThisSecond = true;
      return { answer: requestId, figures: recorder.history.getSamples(monotonicMs()) };
    }
    if (query.what === "configuration") return { answer: requestId, settings: listSettings(context.config) };
    if (core === null) return { answer: requestId, error: "this server has no leader; try again later" };
    context.clock.update();
    return executeQuery(query, {
      core,
      timelines,
      history: context.sessionHistory,
      searchCache: this.#searchCache,
      ownSessionId: this.#sessionId,
      canSeeSessions: this.#checkAdminAccess(),
      canSeePath: (path, acls) => this.#canSeePath(path, acls),
      canRead: (path) => this.#canRead(path),
    });
  }

  #canRead(path: string): boolean {
    const { tree } = this.#deps.recorder.aclSource ?? {};
    return (
      tree !== undefined && tree.find(path) !== noNode && this.#canSeePath(path, getPathAcls(tree, path))
    );
  }

  /**
   * Checks whether the console can discover a path and read its znode. The console must have had
   * access when the event occurred and must still have access, because a znode that was once public may now
   * hold a secret.
   */
  #canSeePath(path: string, eventAcls: PathAcls | null): boolean {
    const { aclSource } = this.#deps.recorder;
    const { authIds } = this.#deps.access;
    if (aclSource === null || eventAcls === null) return false;
    if (!hasRequiredScheme(this.#deps.context.config.auth, authIds)) return false;
    const { tree, access } = aclSource;
    const isReadable = (acls: PathAcls): boolean =>
      acls.every((acl) => access.isAllowed(acl, Perms.READ, authIds));
    return isReadable(eventAcls) && isReadable(getPathAcls(tree, path) ?? eventAcls);
  }

  /** While the server is not serving requests, open sessions are unknown, so every session counts as open. */
  #isSessionOpen(sessionId: bigint): boolean {
    const { core } = this.#deps.context.stateMachines;
    return core === null || core.timeouts.has(sessionId) || core.sessions.get(sessionId) !== undefined;
  }

  /** Resets the per-second query limits. */
  resetRateLimits(): void {
    this.#queriesThisSecond = 0;
    this.#hasQueriedMetricsThisSecond = false;
  }

  /** Sends new events, omitting paths that the console is not allowed to read. */
  sendEvents(events: readonly FeedEvent[], txns: readonly TracedTxn[]): void {
    if (this.#sessionId !== 0n && !this.#isSessionOpen(this.#sessionId))
      return this.#webSocket.close(policyViolationCode, "the session has ended");
    this.#applyPendingDigest().catch((error: unknown) => this.#handleError(error));
    const txnEvents = this.#checkAdminAccess() ? txns.map((txn) => this.#toTxnEvent(txn)) : [];
    const batch = [...events, ...txnEvents];
    if (batch.length === 0) return;
    if (this.#webSocket.bufferedAmount > maxBufferedBytes) {
      this.#droppedEventCount += batch.length;
      return;
    }
    if (this.#droppedEventCount > 0)
      batch.push({ kind: "missed", at: wallMs(), events: this.#droppedEventCount });
    this.#droppedEventCount = 0;
    this.#send(batch);
  }

  #toTxnEvent({
    zxid,
    at: timestamp,
    type,
    parts,
    session,
    via: viaServerId,
    cause,
    bytes,
    steps,
  }: DisplayedTxn): TxnEvent {
    const toPathField = ({ path, acls }: TracedOp): { path?: string } =>
      path !== null && this.#canSeePath(path, acls) ? { path } : {};
    const isMulti = type === "multi";
    return {
      kind: "txn",
      at: timestamp,
      zxid: formatHex(zxid),
      type,
      ...(isMulti || parts.length === 0 ? {} : toPathField(parts[0])),
      ...(isMulti ? { parts: parts.map((part) => ({ type: part.type, ...toPathField(part) })) } : {}),
      session: formatHex(session),
      ...(viaServerId === null ? {} : { via: viaServerId }),
      ...(cause === null ? {} : { cause }),
      bytes,
      // An observer takes no part in the commit, so its step timings are meaningless.
      steps: this.#deps.context.stateMachines.peer?.isParticipant === false ? [] : steps,
    };
  }

  /**
   * Converts a logged transaction to a feed event. The log does not record the ACLs in effect at the time, so
   * the console sees only paths that it can read now.
   */
  #toLoggedTxnEvent({ parts, ...txn }: LoggedTxn): TxnEvent {
    const { tree } = this.#deps.recorder.aclSource ?? {};
    const partsWithAcls = parts.map(({ type, path }) => {
      const acls =
        path === null || tree === undefined || tree.find(path) === noNode ? null : getPathAcls(tree, path);
      return { type, path, acls: acls ?? denyAllAcls };
    });
    const event = this.#toTxnEvent({ ...txn, parts: partsWithAcls, via: null, steps: [] });
    const path = txn.type === "multi" || event.path !== undefined ? null : (parts[0]?.path ?? null);
    const ancestorPath = path === null || tree === undefined ? "" : findNearestAncestor(tree, path);
    return {
      ...event,
      isLogged: true,
      ...(ancestorPath !== "" && this.#canRead(ancestorPath) ? { below: ancestorPath } : {}),
    };
  }

  #send(message: QueryResponse | readonly FeedEvent[]): void {
    if (this.#webSocket.readyState === this.#webSocket.OPEN) this.#webSocket.send(JSON.stringify(message));
  }
}
