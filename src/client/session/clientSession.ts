import { OpCode } from "../../../protocol/opcodes.ts";
import type { ConnectRequest, WatcherEvent } from "../../../protocol/records/client.ts";
import { toError } from "../../util/errorInspection.ts";
import { Fifo } from "../../util/fifo.ts";
import {
  AuthFailedError,
  ConnectionLossError,
  NoAuthError,
  NotReadOnlyError,
  SessionClosedRequireAuthError,
  SessionExpiredError,
  type ZooKeeperError,
} from "../errors.ts";
import { ignoreError } from "../ignoreError.ts";
import { encodeMultiOps } from "../operationCodec.ts";
import type { ClientPlatform, ServerAddress } from "../platform.ts";
import { createConnectError } from "./connectErrors.ts";
import { LivenessTracker } from "./livenessTracker.ts";
import {
  Call,
  createConnectionLossError,
  type AnyCall,
  type CallResult,
  type ReplyBody,
  type RequestBody,
  type RequestType,
} from "./pendingRequest.ts";
import { PermanentConnectionError, ServerConnection, type HandshakeResponse } from "./serverConnection.ts";

/** Lower bound for the handshake timeout, in ms. */
export const minHandshakeTimeoutMs = 1000;
/** Time in ms after which a connection is considered stable. */
export const stableConnectionMs = 1000;

/** Maximum number of failure reasons retained for the error message. */
const maxRecentErrors = 7;

/** The state of a session. `closed`, `expired` and `auth-failed` are terminal. */
export type SessionState = "connecting" | "connected" | "read-only" | "closed" | "expired" | "auth-failed";

/** The reason why a session ended. */
export interface SessionEnd {
  readonly reason: "closed" | "expired" | "auth-failed";
  /** The error with which all subsequent calls reject. */
  readonly error: ZooKeeperError;
}

/** Setup steps that run on each new connection before the application's requests are sent. */
export interface ConnectionSetup {
  authenticate(sendRequest: SendRequest, server: ServerAddress): Promise<void>;
  /** Re-registers the session's watches. `sinceZxid` is the last zxid that the session has seen. */
  renewWatches(sendRequest: SendRequest, sinceZxid: bigint, isLongOutage: boolean): Promise<void>;
  onEvent(event: WatcherEvent, zxid: bigint): void;
}

/** Sends a request on the connection that is being set up. Rejects if the connection is lost. */
export type SendRequest = <Type extends RequestType>(
  type: Type,
  record: RequestBody<Type>,
  xid?: number,
) => Promise<CallResult<ReplyBody<Type>>>;

/** Observes a session's requests and state changes. */
export interface SessionListener {
  onRequest(session: ClientSession, call: Call, record: unknown): void;
  onStateChange(session: ClientSession, server: ServerAddress): void;
}

export interface SessionOptions {
  readonly servers: readonly ServerAddress[];
  /** Looks up the current server list. Called in the background whenever a connection closes or fails. */
  readonly findServers?: (() => Promise<readonly ServerAddress[]>) | undefined;
  readonly sessionTimeoutMs: number;
  /** Whether to accept a read-only server that is partitioned from the quorum. */
  readonly readOnly: boolean;
  /** Whether to give up once every server has been tried and none has accepted the session. */
  readonly oneRound: boolean;
  readonly listener: SessionListener | undefined;
}

/**
 * A session, which can span any number of connections. Requests are queued while disconnected. When a
 * connection is lost, in-flight reads are resent and in-flight writes reject with a `ConnectionLossError`.
 */
export class ClientSession {
  /** Resolves when the session has ended. */
  readonly ended: Promise<SessionEnd>;
  /** Resolves when a server first accepts the session. */
  readonly opened: Promise<void>;
  /** Resolves with the last error if the initial connection has failed permanently on every server. */
  readonly fatalError: Promise<Error>;
  /** Tracks how long the session is guaranteed to be alive. */
  readonly liveness: LivenessTracker;
  readonly platform: ClientPlatform;
  /** Counts the application's calls that may have left an ephemeral znode or a watch in this session. */
  acquisitions = 0;
  /** Number of application listeners that are notified when the connection is lost. */
  listenerCount = 0;
  /** Set by `keepSession` to receive retry errors that would otherwise be logged with `console.warn`. */
  onRetry: ((error: unknown) => void) | undefined;
  /** Set by `keepSession` to receive the exceptions of the application's listeners. */
  onListenerError: ((error: unknown) => unknown) | undefined;
  readonly #options: SessionOptions;
  readonly #servers: ServerList;
  /** The server of the current or most recent connection attempt. */
  #server: ServerAddress;
  #isRefreshingServers = false;
  readonly #connectionSetup: ConnectionSetup;
  readonly #listeners = new Set<(state: SessionState) => void>();
  #queue = new Fifo<AnyCall>();
  #connection: ServerConnection | null = null;
  #state: SessionState = "connecting";
  #endState: SessionEnd | null = null;
  #resolveEnd: (end: SessionEnd) => void = () => {};
  #resolveOpened: () => void = () => {};
  #resolveFatalError: (reason: Error) => void = () => {};
  #id = 0n;
  #password: Uint8Array = new Uint8Array(16);
  #timeoutMs: number;
  #lastZxid = 0n;
  #lastXid = 0;
  /** When the last established connection ended. */
  #disconnectedAtMs = Infinity;
  /** Reasons why the most recent connections were lost or rejected. */
  #recentErrors: Error[] = [];
  /** Number of consecutive connections that failed with a permanent error. */
  #permanentFailureCount = 0;
  /** The closeSession request, once `close` has been called. */
  #closeCall: AnyCall | null = null;
  /** Remaining connection attempts for closing the session. */
  #closeAttemptsLeft = 0;
  #expiryError: SessionExpiredError | null = null;
  #isReadOnly = false;
  /** True once a quorum member has accepted the session. Read-only servers create only local sessions. */
  #isGlobalSession = false;
  #cancelSleep: () => void = () => {};
  #dropConnection: () => void = () => {};

  constructor(platform: ClientPlatform, options: SessionOptions, setup: ConnectionSetup) {
    this.platform = platform;
    this.#options = options;
    this.#connectionSetup = setup;
    this.#timeoutMs = options.sessionTimeoutMs;
    this.liveness = new LivenessTracker(platform, this);
    this.#servers = new ServerList(options.servers, () => {
      const [a, b, c] = platform.randomBytes(3);
      return ((a << 16) | (b << 8) | c) / 2 ** 24;
    });
    this.#server = this.#servers.next;
    this.ended = new Promise((resolve) => (this.#resolveEnd = resolve));
    this.opened = new Promise((resolve) => (this.#resolveOpened = resolve));
    this.fatalError = new Promise((resolve) => (this.#resolveFatalError = resolve));
    void this.#runConnectLoop();
  }

  /** The session ID, or 0 until the first server responds. */
  get id(): bigint {
    return this.#id;
  }

  get password(): Uint8Array {
    return this.#password;
  }

  get state(): SessionState {
    return this.#state;
  }

  get hasEnded(): boolean {
    return this.#endState !== null;
  }

  get isClosing(): boolean {
    return this.#closeCall !== null;
  }

  /** The negotiated session timeout, in ms. */
  get timeoutMs(): number {
    return this.#timeoutMs;
  }

  /** Reasons why the most recent connections were lost or rejected. */
  get recentErrors(): readonly Error[] {
    return this.#recentErrors;
  }

  /** Calls `listener` on every state change. Returns a function that removes the listener. */
  subscribe(listener: (state: SessionState) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Creates and sends a request. `path` is the caller's original path, used in errors. */
  request<Type extends RequestType>(type: Type, path: string, record: RequestBody<Type>): Call<Type> {
    const call = new Call(type, path, record);
    this.send(call);
    this.#options.listener?.onRequest(this, call, record);
    return call;
  }

  /** Sends a request immediately, or queues it for the next connection. */
  send(call: AnyCall): void {
    // After `close()`, fail with a SessionExpiredError, because callers would retry a ConnectionLossError
    // forever.
    if (this.#closeCall !== null && this.#endState?.error instanceof ConnectionLossError)
      return call.fail(new SessionExpiredError("", "the session was closed"));
    if (this.#endState !== null) return call.fail(this.#endState.error);
    if (this.#closeCall !== null) return call.fail(new SessionExpiredError("", "the session is closing"));
    if (this.#connection !== null) return this.#connection.send(call);
    call.encode();
    this.#queue.push(call);
  }

  /** Sends a sync request so that `LivenessTracker` can confirm that the session is alive. */
  async probe(): Promise<void> {
    await this.request(OpCode.sync, "/", { path: "/" }).reply.catch(() => {});
  }

  /** Called by `LivenessTracker` to fail over to another server. */
  failOver(): void {
    if (this.#servers.length > 1)
      this.#connection?.drop(new Error("no response to sync; the server may be partitioned"));
  }

  /**
   * Closes the session once all pending requests have completed. If no server is reachable, gives up after
   * trying each server once.
   */
  async close(): Promise<void> {
    if (this.#endState === null && this.#closeCall === null) {
      const onClosed = (): void =>
        this.#finish("closed", new SessionExpiredError("", "the session was closed"));
      const call = this.request(OpCode.closeSession, "", {});
      call.reply.then(onClosed, onClosed);
      this.#closeCall = call;
      this.#closeAttemptsLeft = this.#servers.length;
      // Mark locks as lost now, because another client can acquire them before the closeSession reply
      // arrives.
      this.liveness.revoke();
      this.#cancelSleep();
    }
    await this.ended;
  }

  /** Closes the session but reports it as expired, so that its watches fail instead of ending normally. */
  expire(error: SessionExpiredError): Promise<void> {
    this.#expiryError = error;
    return this.close();
  }

  /** Ends the session locally without notifying the servers, which keep it until it times out. */
  abandon(error: ZooKeeperError): void {
    this.#finish("closed", error);
  }

  async #runConnectLoop(): Promise<void> {
    while (this.#endState === null) {
      if (this.#options.oneRound && this.#id === 0n && this.#servers.isRoundDone)
        return this.abandon(createConnectError({ reasons: this.#recentErrors }));
      if (this.#servers.delayMs > 0) await this.#sleep(this.#servers.delayMs);
      if (this.#endState !== null) return;
      if (this.#closeCall !== null && this.#closeAttemptsLeft-- === 0)
        return this.#finish(
          "closed",
          new ConnectionLossError("", "the session was closed while disconnected"),
        );
      await this.#connectOnce();
      void this.#refreshServers();
    }
  }

  async #refreshServers(): Promise<void> {
    const { findServers } = this.#options;
    if (findServers === undefined || this.#isRefreshingServers || this.#endState !== null) return;
    this.#isRefreshingServers = true;
    // If the lookup fails, keep using the current servers.
    const servers = await findServers().catch(() => null);
    if (servers !== null) this.#servers.update(servers);
    this.#isRefreshingServers = false;
  }

  /** Waits between rounds of connection attempts. Skips the wait if the session is closing. */
  async #sleep(ms: number): Promise<void> {
    if (this.#closeCall !== null) return;
    await new Promise<void>((resolve) => {
      const cancel = this.platform.setTimer(ms, resolve);
      this.#cancelSleep = () => {
        cancel();
        resolve();
      };
    });
    this.#cancelSleep = () => {};
  }

  get #isLongOutage(): boolean {
    return this.platform.nowMs() - this.#disconnectedAtMs > this.#timeoutMs;
  }

  /** Opens one connection and uses it until it closes. */
  async #connectOnce(): Promise<void> {
    // A server that is behind the client's last zxid drops the connection without an error. Suspect data loss
    // once the outage exceeds the session timeout, or after the first failure if there is only one server.
    const isDataLossSuspected =
      this.#isLongOutage || (this.#servers.length === 1 && this.#servers.isRoundDone);
    const server = (this.#server = this.#servers.take());
    // Use a shorter timeout early in an outage to leave time for a retry, because a load balancer may still
    // route to a dead server. Later attempts wait longer, because DNS or the network may just be slow.
    const isEarlyAttempt = Math.abs(this.platform.nowMs() - this.#disconnectedAtMs) < this.#timeoutMs / 3;
    const attemptsPerTimeout = Math.max(this.#servers.length, isEarlyAttempt ? 3 : 1);
    const connection = new ServerConnection(
      this.platform,
      server,
      Math.max(minHandshakeTimeoutMs, this.#timeoutMs / attemptsPerTimeout),
      {
        onEvent: (event, zxid) => this.#connectionSetup.onEvent(event, zxid),
        onReply: (zxid, confirmedMs) => {
          if (confirmedMs !== null) this.liveness.confirm(confirmedMs);
          // Do not advance `#lastZxid` until the watches are restored, or missed events would go undetected.
          if (this.#connection !== null && zxid > this.#lastZxid) this.#lastZxid = zxid;
        },
      },
    );
    connection.lastXid = this.#lastXid;
    this.#dropConnection = () => connection.drop(new Error("the session has ended"));
    try {
      await this.#handshake(connection, server, isDataLossSuspected);
      // The session may have ended during the handshake.
      if (this.#endState === null) this.#onConnected(connection);
    } catch (error) {
      connection.drop(toError(error));
    }
    const connectedAtMs = this.platform.nowMs();
    this.#recordFailure(await connection.ended);
    this.#lastXid = connection.lastXid;
    this.#connection = null;
    // Keep backing off if a server drops every connection immediately.
    if (this.#state !== "connecting" && this.platform.nowMs() - connectedAtMs > stableConnectionMs)
      this.#servers.reset();
    if (this.#endState !== null) return;
    this.#requeuePending(connection.takePending());
    if (this.#state === "connecting") return;
    this.#disconnectedAtMs = this.platform.nowMs();
    this.#setState("connecting");
  }

  #setState(state: SessionState): void {
    this.#state = state;
    this.#options.listener?.onStateChange(this, this.#server);
    for (const listener of this.#listeners) listener(state);
  }

  #recordFailure(reason: Error): void {
    this.#recentErrors = [...this.#recentErrors, reason].slice(
      -Math.min(maxRecentErrors, this.#servers.length),
    );
    this.#permanentFailureCount =
      reason instanceof PermanentConnectionError ? this.#permanentFailureCount + 1 : 0;
    if (this.#id === 0n && this.#permanentFailureCount >= this.#servers.length)
      this.#resolveFatalError(reason);
  }

  async #handshake(
    connection: ServerConnection,
    server: ServerAddress,
    isDataLossSuspected: boolean,
  ): Promise<void> {
    const sinceZxid = this.#lastZxid;
    const response = await connection.open(
      {
        // If data loss is suspected, send 0 so that a lagging server also responds. `hasLostData` then
        // compares the zxids.
        lastZxidSeen: isDataLossSuspected ? 0n : sinceZxid,
        timeOut: this.#options.sessionTimeoutMs,
        sessionId: this.#isGlobalSession ? this.#id : 0n,
        passwd: this.#password,
      },
      // Allow read-only servers only until a quorum member has accepted the session. A read-only server
      // cannot resume a global session, and may even report a recently created session as expired.
      this.#options.readOnly && !this.#isGlobalSession,
    );
    if (response.timeOut <= 0) return this.#finish("expired", new SessionExpiredError());
    this.#applyHandshake(response);
    this.#isReadOnly = response.isReadOnly;
    const sendRequest: SendRequest = async (type, record, xid) => {
      const call = new Call(type, "", record);
      connection.send(call, xid);
      void connection.ended.then((reason) => call.fail(reason));
      return call.reply;
    };
    try {
      await this.#connectionSetup.authenticate(sendRequest, server);
      if (isDataLossSuspected && (await hasLostData(sendRequest, sinceZxid))) {
        this.liveness.revoke();
        // Close the session. Otherwise, its ephemeral znodes that were restored from a backup would remain
        // until it times out.
        await sendRequest(OpCode.closeSession, {}).catch(() => {});
        const message =
          "the session has expired because the servers restarted with older data; call connect()";
        return this.#finish("expired", new SessionExpiredError("", message));
      }
      await this.#connectionSetup.renewWatches(sendRequest, sinceZxid, this.#isLongOutage);
    } catch (error) {
      if (error instanceof AuthFailedError || error instanceof SessionClosedRequireAuthError)
        this.#finish("auth-failed", error);
      throw error;
    }
  }

  #onConnected(connection: ServerConnection): void {
    this.#connection = connection;
    this.#setState(this.#isReadOnly ? "read-only" : "connected");
    this.#resolveOpened();
    if (this.#isReadOnly) void this.#switchToReadWriteServer(connection);
    const queue = this.#queue;
    this.#queue = new Fifo();
    for (let call = queue.shift(); call !== null; call = queue.shift())
      if (!call.isSettled) connection.send(call);
  }

  /** Switches to a read-write server as soon as one is available. */
  async #switchToReadWriteServer(connection: ServerConnection): Promise<void> {
    const request = {
      lastZxidSeen: this.#lastZxid,
      timeOut: this.#options.sessionTimeoutMs,
      sessionId: 0n,
      passwd: new Uint8Array(16),
    };
    const response = await findReadWriteServer(this.platform, this.#servers, request, connection.ended);
    if (response === null) return;
    this.#applyHandshake(response);
    connection.drop(new Error("found a read-write server"));
  }

  #applyHandshake(response: HandshakeResponse): void {
    this.#id = response.sessionId;
    this.#password = response.passwd ?? this.#password;
    this.#timeoutMs = response.timeOut;
    this.#isGlobalSession ||= !response.isReadOnly;
  }

  /**
   * Moves unanswered reads and unsent writes to the front of the queue. Rejects sent writes, because their
   * outcome is unknown.
   */
  #requeuePending(calls: readonly AnyCall[]): void {
    const queue = new Fifo<AnyCall>();
    for (const call of calls) {
      if (call.isSettled) continue;
      call.markLost();
      if (call.isRetryable || !call.wasSent || call === this.#closeCall) {
        call.wasSent = false;
        queue.push(call);
      }
      // A read-only server cannot have applied the write.
      else call.fail(this.#isReadOnly ? new NotReadOnlyError(call.path) : createConnectionLossError(call));
    }
    for (const call of this.#queue) queue.push(call);
    this.#queue = queue;
  }

  #finish(reason: SessionEnd["reason"], error: ZooKeeperError): void {
    if (this.#endState !== null) return;
    if (reason === "closed" && this.#expiryError !== null) return this.#finish("expired", this.#expiryError);
    this.#endState = { reason, error };
    const connection = this.#connection;
    this.#cancelSleep();
    this.#dropConnection();
    for (const call of [...(connection?.takePending() ?? []), ...this.#queue]) call.fail(error);
    this.#queue.clear();
    this.#resolveEnd(this.#endState);
    this.#setState(reason);
  }
}

/**
 * Returns true if the ensemble has lost data, that is, if a new transaction gets a zxid that the client has
 * already seen. A low zxid in a read or sync reply is not enough: followers lack the zxid that starts an
 * epoch, a read-only server may have exposed an uncommitted transaction, and a deposed ZooKeeper leader still
 * responds to a sync.
 */
async function hasLostData(sendRequest: SendRequest, seenZxid: bigint): Promise<boolean> {
  if (seenZxid === 0n) return false;
  // Try a read first, because even an up-to-date server may be unable to commit the write that is needed
  // otherwise.
  const readReply = await sendRequest(OpCode.exists, { path: "/", watch: false }).catch(
    ignoreError(NoAuthError, { zxid: 0n }),
  );
  if (readReply.zxid >= seenZxid) return false;
  // Get a new zxid from a no-op multi, which a quorum commits even if the check fails.
  const { zxid } = await sendRequest(OpCode.multi, encodeMultiOps([{ check: "/" }], String));
  return zxid <= seenZxid;
}

/** Delay before the second round of connection attempts. It doubles with each subsequent round. */
const minRoundDelayMs = 50;
const maxRoundDelayMs = 1000;

/** Cycles through the servers in a random order, so that clients are spread evenly across them. */
export class ServerList {
  #servers: ServerAddress[] = [];
  readonly #random: () => number;
  #nextIndex = 0;
  /** Number of servers tried since the last healthy connection. */
  #attemptCount = 0;

  /** @param random Returns a number in the range [0, 1). */
  constructor(servers: readonly ServerAddress[], random: () => number) {
    this.#random = random;
    this.update(servers);
  }

  /**
   * Replaces and shuffles the server list. Does nothing if the set is unchanged, so that every server is
   * still tried in turn.
   */
  update(servers: readonly ServerAddress[]): void {
    if (getServerSetKey(servers) === getServerSetKey(this.#servers)) return;
    this.#servers = [...servers];
    this.#nextIndex = 0;
    for (let i = this.#servers.length - 1; i > 0; i--) {
      const j = Math.floor(this.#random() * (i + 1));
      [this.#servers[i], this.#servers[j]] = [this.#servers[j], this.#servers[i]];
    }
  }

  get length(): number {
    return this.#servers.length;
  }

  /**
   * True if every server has been tried since the last healthy connection and a new round is about to start.
   */
  get isRoundDone(): boolean {
    return this.#attemptCount > 0 && this.#attemptCount % this.#servers.length === 0;
  }

  /** Delay before trying the next server, in ms. Nonzero only between rounds. */
  get delayMs(): number {
    if (!this.isRoundDone) return 0;
    const round = this.#attemptCount / this.#servers.length;
    return (
      Math.min(maxRoundDelayMs, minRoundDelayMs * 2 ** Math.min(round - 1, 10)) * (0.5 + this.#random() / 2)
    );
  }

  /** The server that `take` will return. */
  get next(): ServerAddress {
    return this.#servers[this.#nextIndex];
  }

  /** Skips the next server. */
  skip(): void {
    this.#nextIndex = (this.#nextIndex + 1) % this.#servers.length;
  }

  take(): ServerAddress {
    const server = this.next;
    this.#attemptCount++;
    this.skip();
    return server;
  }

  /** Resets the backoff after a healthy connection, so that the next server is tried immediately. */
  reset(): void {
    this.#attemptCount = 0;
  }
}

function getServerSetKey(servers: readonly ServerAddress[]): string {
  return servers
    .map(({ host, port }) => `${host}:${port}`)
    .sort()
    .join();
}

/** Initial delay between probes for a read-write server, in ms. It doubles after each probe. */
const minProbeDelayMs = 100;
const maxProbeDelayMs = 10_000;
/** Timeout for a server's response, in ms. */
const probeTimeoutMs = 2000;

/**
 * Probes the servers until a read-write server accepts a new session, and leaves that server as
 * `servers.next`. The current session cannot be resumed, because it is local to the read-only server.
 * Resolves with the handshake response, or with null if `stopPromise` resolves first.
 */
export async function findReadWriteServer(
  platform: ClientPlatform,
  servers: ServerList,
  request: Omit<ConnectRequest, "protocolVersion">,
  stopPromise: Promise<unknown>,
): Promise<HandshakeResponse | null> {
  let isStopped = false;
  let wake = (): void => {};
  void stopPromise.then(() => {
    isStopped = true;
    wake();
  });
  for (let delayMs = minProbeDelayMs; ; delayMs = Math.min(delayMs * 2, maxProbeDelayMs)) {
    await new Promise<void>((resolve) => {
      const cancel = platform.setTimer(delayMs, resolve);
      wake = () => {
        cancel();
        resolve();
      };
    });
    if (isStopped) return null;
    const noopListener = { onEvent: () => {}, onReply: () => {} };
    const connection = new ServerConnection(platform, servers.next, probeTimeoutMs, noopListener);
    const response = await connection.open(request, false).catch(() => null);
    connection.drop(new Error("server probe finished"));
    if (isStopped) return null;
    if (response !== null && response.timeOut > 0) return response;
    servers.skip();
  }
}
