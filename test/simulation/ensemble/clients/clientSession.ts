import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { Xid } from "../../../../protocol/flags.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ConnectResponse } from "../../../../protocol/records/client.ts";
import { encodeUtf8 } from "../../../../src/core/auth/utf8AndLatin1.ts";
import type { ClientConnection } from "../../../../src/core/requests/clients/clientConnection.ts";
import { encodeConnectRequest, type Reply, type ServerMessage } from "../../../harness/coreFrames.ts";
import type { SeededRandom } from "../../random.ts";
import type { History } from "../oracles/history.ts";
import { znodeReadOpCodes, type ReplyOracle, type SentRequest } from "../oracles/replyOracle.ts";
import { toHex, type ViolationReporter } from "../oracles/reporter.ts";
import { WatchOracle } from "../oracles/watchOracle.ts";
import type { Settings } from "../settings.ts";
import type { SimulatedProcess } from "../simulatedProcess.ts";
import type { Timer, VirtualTime } from "../virtualTime.ts";
import { ClientCodec, type Request } from "./codec.ts";
import { buildSetWatchesRequests, trackWatches, type LibraryProfile } from "./libraries.ts";
import { ClientLink, ClientTransport } from "./transport.ts";

/** The parts of a simulation run that clients depend on. */
export interface ClientDeps extends ViolationReporter {
  readonly time: VirtualTime;
  readonly settings: Settings;
  readonly sids: readonly bigint[];
  readonly history: History;
  readonly replyOracle: ReplyOracle;
  /** When the fault-free phase began, or Infinity while faults may still be injected. */
  readonly faultFreeSinceMs: number;
  /** Whether any server has run low on memory during this run. */
  readonly hadLowMemory: boolean;
  getProcess(sid: bigint): SimulatedProcess | null;
  /**
   * Whether this server still considers itself the leader after another leader has established a later epoch.
   */
  isDeposed(process: SimulatedProcess): boolean;
  trace(sid: bigint, message: string): void;
}

/** Connection callbacks for the application that uses a session. */
export interface SessionListener {
  onConnected(isSameSession: boolean): void;
  /** Called on connection loss. In-flight requests receive no reply. */
  onDisconnected(): void;
}

interface PendingRequest extends SentRequest {
  readonly xid: number;
  /** The reply callback. Null for setWatches, because all client libraries ignore setWatches errors. */
  readonly onReply: ((reply: Reply) => void) | null;
}

const emptyPassword = new Uint8Array(16);

/**
 * A simulated client library and its session. Emulates how `library` connects, pings, times out, assigns xids
 * and restores watches. Every received reply and event is checked by the oracles.
 */
export class ClientSession {
  readonly name: string;
  readonly library: LibraryProfile;
  readonly uplink: ClientLink;
  readonly downlink: ClientLink;
  id = 0n;
  /** The negotiated session timeout. */
  timeoutMs: number;
  state: "disconnected" | "connecting" | "connected" | "stopped" = "disconnected";
  /** Whether the current or most recent connection is to a read-only server. */
  isReadOnly = false;
  /** Server ID of the current or most recent connection. */
  sid: bigint | null = null;
  requestCount = 0;
  ackedCount = 0;
  expiredCount = 0;
  readonly #deps: ClientDeps;
  readonly #random: SeededRandom;
  readonly #listener: SessionListener;
  readonly #defaultTimeoutMs: number;
  #requestedTimeoutMs: number;
  #firstTimeoutMs = 0;
  /** Whether the client has tried to resume this session with a longer timeout. */
  #hasLongerTimeout = false;
  /** The digest users that the client has added to the current connection. */
  #users: readonly string[] = [];
  readonly #canUseReadOnly: boolean;
  readonly #watchOracle: WatchOracle;
  #transport: ClientTransport | null = null;
  #codec = new ClientCodec();
  #password: Uint8Array = emptyPassword;
  #nextXid: number;
  #lastZxid = 0n;
  #pendingRequests: PendingRequest[] = [];
  #timer: Timer | null = null;
  #pingDueMs = 0;
  #readDeadlineMs = 0;
  /** Arrival time of the latest frame, ignoring delays injected on this client's link. */
  #lastReceivedMs = 0;
  #wasLastMessageEventWhileMuted = false;
  /** Send time of the most recent request that received a reply in this session. */
  #lastAckedRequestSentMs = 0;
  #connectSentMs = 0;
  #connectedAtMs = 0;
  #pausedUntilMs = 0;
  /** True once the application has closed the session. */
  #isClosing = false;
  /** True if the client has sent a request that may cause the server to close the connection. */
  #isCloseExpected = false;
  /** Whether the most recent setWatches reply on this connection was successful. */
  #hasRestoredWatches = false;

  constructor(
    name: string,
    library: LibraryProfile,
    timeoutMs: number,
    deps: ClientDeps,
    random: SeededRandom,
    listener: SessionListener,
  ) {
    this.name = name;
    this.library = library;
    this.timeoutMs = this.#requestedTimeoutMs = this.#defaultTimeoutMs = timeoutMs;
    this.#deps = deps;
    this.#random = random;
    this.#listener = listener;
    this.#nextXid = library.firstXid;
    this.#canUseReadOnly = library.canBeReadOnly && random.chance(0.6);
    this.uplink = new ClientLink(deps.time);
    this.downlink = new ClientLink(deps.time);
    this.#watchOracle = new WatchOracle(deps.history.tree, (message) =>
      deps.reportViolation(`${name} ${message}`),
    );
  }

  get process(): SimulatedProcess | null {
    return this.#transport?.process ?? null;
  }

  /** Number of the application's requests in flight. */
  get pendingCount(): number {
    return this.#pendingRequests.filter(({ onReply }) => onReply !== null).length;
  }

  get address(): string {
    return `10.1.0.${this.name.charCodeAt(0)}`;
  }

  get password(): Uint8Array {
    return this.#password;
  }

  get isClosing(): boolean {
    return this.#isClosing;
  }

  get isPaused(): boolean {
    return this.#pausedUntilMs > this.#deps.time.nowMs;
  }

  /**
   * Whether the application may assume that its ephemeral znodes, such as locks, still exist. True if the
   * client is connected and has received data within its read timeout. Always false while the client is
   * paused, because its session may expire unnoticed. Also false in a case that docs/reliability.md excludes:
   * a watch event has restarted the read timeout of a client that cannot send, and a close cannot arrive
   * because the link is down or the server's machine has failed. That page also excludes a longer timeout.
   */
  get isRelyingOnSession(): boolean {
    if (this.#hasLongerTimeout) return false;
    const canCloseArrive = !this.downlink.isBlocked && this.process?.isAlive === true;
    if (this.#wasLastMessageEventWhileMuted && !canCloseArrive) return false;
    const isOpen = this.state === "connected" && !this.isReadOnly && !this.#isClosing && !this.isPaused;
    return isOpen && this.#deps.time.nowMs < this.#lastReceivedMs + this.#readTimeoutMs;
  }

  /** Returns true if a reply has shown the client the state at `zxid` or a later one. */
  hasSeen(zxid: bigint): boolean {
    return zxid <= this.#lastZxid;
  }

  get #readTimeoutMs(): number {
    return (this.timeoutMs * 2) / 3;
  }

  // ---- connection ----

  /**
   * Connects after `delayMs`. Tries server `sid` first, if given, and then random servers until a connection
   * is accepted.
   */
  connect(delayMs: number, sid: bigint | null = null): void {
    const { time, sids } = this.#deps;
    time.schedule(delayMs, () => {
      if (this.state !== "disconnected") return;
      const process = this.#deps.getProcess(sid ?? sids[this.#random.nextInt(sids.length)]);
      const isReachable = !this.uplink.isBlocked && !this.downlink.isBlocked && !this.isPaused;
      const transport = isReachable ? this.#openTransport(process) : null;
      if (transport === null) this.connect(20 + this.#random.nextInt(200));
      else this.#handshake(transport);
    });
  }

  #openTransport(process: SimulatedProcess | null): ClientTransport | null {
    const core = process?.core ?? null;
    if (process === null || core === null || process.pausedUntilMs > this.#deps.time.nowMs) return null;
    let connection = null as ClientConnection | null;
    const remoteAddress = this.address;
    process.handleInput(
      () => (connection = core.accept({ remoteAddress, remotePort: 1, secure: false, authIds: [] })),
    );
    if (connection === null) return null;
    connection.transport = this;
    return new ClientTransport(process, core, connection, this.#deps.time, this.#random);
  }

  #handshake(transport: ClientTransport): void {
    const { library } = this;
    const { time, sids } = this.#deps;
    // A session created on a read-only server is not resumed.
    if (this.isReadOnly && this.#isReadOnlySession) this.#resetSession();
    this.#transport = transport;
    this.sid = transport.process.sid;
    this.state = "connecting";
    this.#isCloseExpected = false;
    this.#users = [];
    this.#codec = new ClientCodec();
    if (library.shouldResetXids) this.#nextXid = library.firstXid;
    this.#connectSentMs = time.nowMs;
    this.#pingDueMs = Infinity;
    this.#readDeadlineMs =
      time.nowMs +
      (library.hasLongConnectTimeout ? this.#readTimeoutMs * 10 : this.timeoutMs / Math.min(3, sids.length));
    this.#armTimer();
    const frame = encodeConnectRequest({
      timeOut: this.#requestedTimeoutMs,
      sessionId: this.id,
      passwd: this.#password,
      lastZxidSeen: this.#lastZxid,
      readOnly: library.canBeReadOnly ? this.#canUseReadOnly : null,
    });
    this.uplink.transmit(() => transport.send(frame));
  }

  #isReadOnlySession = false;

  /**
   * Drops the connection, abandoning any in-flight requests, and reconnects after `delayMs`. `delayMs`
   * defaults to the library's reconnect delay.
   */
  reconnect(delayMs: number | null = null, sid: bigint | null = null): void {
    const transport = this.#transport;
    if (transport === null) return;
    this.uplink.transmit(() => transport.end());
    this.#onConnectionLoss(delayMs, sid);
  }

  /** Resumes the session with its timeout multiplied by `factor`, up to twice its first timeout. */
  changeTimeout(factor: number): void {
    if (this.state !== "connected" || this.isPaused || this.#isClosing) return;
    this.#requestedTimeoutMs = Math.min(Math.ceil(this.timeoutMs * factor), 2 * this.#firstTimeoutMs);
    this.#hasLongerTimeout ||= this.#requestedTimeoutMs > this.timeoutMs;
    // A local session can only resume on its own server.
    this.reconnect(0, this.#random.chance(0.5) ? this.sid : null);
  }

  /** Delays what the client sends on its current connection. A new connection is not affected. */
  stallConnection(durationMs: number): void {
    this.#transport?.stall(durationMs);
  }

  /** Sends closeSession. The next connection starts a new session, whether or not a reply arrives. */
  close(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    this.send({ type: OpCode.closeSession, body: {} }, () => this.reconnect());
  }

  /** Abandons the session, if it is connected, and opens a session with this timeout on server `sid`. */
  replace(timeoutMs: number, sid: bigint): void {
    if (this.state !== "connected" || this.isPaused) return;
    this.#isClosing = true;
    this.reconnect(0, sid);
    this.#requestedTimeoutMs = timeoutMs;
  }

  /**
   * Simulates the exit of the client process. The server sees the connection close only if
   * `shouldCloseSocket` is true.
   */
  stop(shouldCloseSocket: boolean): void {
    if (shouldCloseSocket) this.reconnect();
    this.#timer?.cancel();
    this.#transport = null;
    this.state = "stopped";
  }

  /** Suspends the client process for `durationMs`. */
  pause(durationMs: number): void {
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.#deps.time.nowMs + durationMs);
    this.downlink.block(durationMs);
  }

  #onConnectionLoss(delayMs: number | null = null, sid: bigint | null = null): void {
    this.#timer?.cancel();
    this.#transport = null;
    if (this.#hasRestoredWatches && this.#pendingRequests.some(({ onReply }) => onReply === null)) {
      this.#deps.recordCase("outside the fault model: connection lost between two setWatches requests");
      for (const watch of this.#watchOracle.watches) watch.isCertain = false;
    }
    this.#hasRestoredWatches = false;
    this.#pendingRequests = [];
    this.state = "disconnected";
    if (this.#isClosing) this.#resetSession();
    if (this.library.setWatchesMode === "none") this.#watchOracle.remove(() => true);
    this.#listener.onDisconnected();
    this.connect(delayMs ?? this.#random.nextInt(this.library.maxReconnectDelayMs), sid);
  }

  #resetSession(): void {
    this.id = 0n;
    this.#requestedTimeoutMs = this.#defaultTimeoutMs;
    this.#hasLongerTimeout = false;
    this.#password = emptyPassword;
    this.#lastZxid = 0n;
    this.#lastAckedRequestSentMs = 0;
    this.#isClosing = false;
    this.#nextXid = this.library.firstXid;
    this.#watchOracle.remove(() => true);
  }

  #armTimer(): void {
    const { time } = this.#deps;
    const dueMs = Math.max(Math.min(this.#pingDueMs, this.#readDeadlineMs), this.#pausedUntilMs);
    this.#timer?.cancel();
    this.#timer = time.schedule(Math.max(0, dueMs - time.nowMs) + 0.01, () => this.#onTimer());
  }

  #onTimer(): void {
    const { nowMs } = this.#deps.time;
    if (this.isPaused) return this.#armTimer();
    if (nowMs >= this.#readDeadlineMs) {
      if (this.state === "connected") this.#checkDisconnect("timed out");
      return this.reconnect();
    }
    if (nowMs >= this.#pingDueMs) {
      this.#pingDueMs = nowMs + this.#readTimeoutMs / 2;
      this.#transmit(this.#codec.encodeRequest(OpCode.ping, Xid.PING, {}));
    }
    this.#armTimer();
  }

  /**
   * Reports a violation if the client loses its connection while no fault is active and no request limit is
   * configured.
   */
  #checkDisconnect(event: "timed out" | "was disconnected"): void {
    const { settings, faultFreeSinceMs, time } = this.#deps;
    const { largeRequestThresholdBytes, requestThrottle } = settings.server;
    const hasLimits = largeRequestThresholdBytes > 0 || requestThrottle.maxRequests > 0;
    const isFaultFree =
      this.#connectedAtMs >= faultFreeSinceMs || time.nowMs > faultFreeSinceMs + 2 * this.timeoutMs;
    if (isFaultFree && !hasLimits && !this.#isClosing && !this.#isCloseExpected)
      this.#deps.reportViolation(
        `${this.name} ${event} on server ${this.sid} while no fault was active; requests in flight: ` +
          `${this.#pendingRequests.map(({ type }) => type).join(" ") || "none"}`,
      );
  }

  // ---- requests ----

  /** Sends a request. `onReply` is not called if the connection is lost before the reply arrives. */
  send(request: Request, onReply: ((reply: Reply) => void) | null, xid: number = this.#nextXid++): void {
    const { time, replyOracle } = this.#deps;
    const { type, body: record, truncateBytes = 0 } = request;
    const fullFrame = this.#codec.encodeRequest(type, xid, record);
    const frame =
      truncateBytes > 0 ? fullFrame.subarray(0, Math.max(8, fullFrame.length - truncateBytes)) : fullFrame;
    const sentMs = time.nowMs;
    const minZxid = replyOracle.newestSeenZxid;
    const pendingRequest = {
      type,
      sessionId: this.id,
      record,
      body: frame.subarray(8),
      sentMs,
      minZxid,
      identities: [this.address, ...this.#users],
      xid,
      onReply,
    };
    this.#isCloseExpected ||= request.mayDisconnect === true;
    this.#pendingRequests.push(pendingRequest);
    this.requestCount++;
    replyOracle.onSent(pendingRequest);
    if (!this.library.shouldPingWhileBusy) this.#pingDueMs = sentMs + this.#readTimeoutMs / 2;
    this.#transmit(frame);
  }

  /** Adds credentials to the current connection without waiting for the reply. */
  authenticate(credentials: string, scheme = "digest"): void {
    this.#isCloseExpected ||= scheme !== "digest";
    if (scheme === "digest") this.#users = [...this.#users, credentials.split(":")[0]];
    this.#transmit(
      this.#codec.encodeRequest(OpCode.auth, Xid.AUTH, { type: 0, scheme, auth: encodeUtf8(credentials) }),
    );
  }

  #transmit(frame: Uint8Array): void {
    const transport = this.#transport;
    this.uplink.transmit(() => transport?.send(frame));
  }

  // ---- server responses ----

  /** Handles complete frames from the server. `bytes` is null if the server closed the connection. */
  receive(connection: ClientConnection, bytes: Uint8Array | null): void {
    const arrivedMs = this.#deps.time.nowMs;
    this.downlink.transmit(() => {
      if (connection !== this.#transport?.connection) return;
      if (bytes === null) {
        if (this.state === "connected") this.#checkDisconnect("was disconnected");
        return this.#onConnectionLoss();
      }
      this.#lastReceivedMs = arrivedMs;
      let messages: ServerMessage[];
      try {
        messages = this.#codec.decode(bytes);
      } catch (error) {
        if (!(error instanceof JuteError)) throw error;
        return this.#handleInvalidReply(`received a malformed reply: ${error.message}`);
      }
      for (const message of messages) if (connection === this.#transport?.connection) this.#onFrame(message);
    });
  }

  #onFrame(message: ServerMessage): void {
    this.#wasLastMessageEventWhileMuted = message.kind === "event" && this.uplink.isBlocked;
    if (message.kind === "connect")
      return this.#onConnectResponse(message.response, message.readOnlyByte === 1);
    this.#restartReadTimeout();
    if (message.kind === "event") {
      this.#deps.recordCase("watch events");
      this.#watchOracle.onEvent(message);
    } else if (message.xid === Xid.PING) {
      if (this.library.shouldTrackPingZxid && message.zxid > this.#lastZxid) this.#lastZxid = message.zxid;
    } else if (message.xid !== Xid.AUTH) this.#onReply(message);
  }

  #restartReadTimeout(): void {
    // If the library has no read timeout, simulate an eventual application-level or TCP timeout.
    const timeoutMs = this.library.hasReadTimeout ? this.#readTimeoutMs : this.timeoutMs * 2;
    this.#readDeadlineMs = this.#deps.time.nowMs + timeoutMs;
  }

  #onConnectResponse({ sessionId, passwd, timeOut }: ConnectResponse, isReadOnly: boolean): void {
    if (timeOut <= 0) {
      this.#checkExpiry("in a ConnectResponse");
      this.expiredCount++;
      this.#resetSession();
      return this.reconnect();
    }
    const { time } = this.#deps;
    const isSameSession = sessionId === this.id;
    if (!isSameSession) {
      this.#isReadOnlySession = isReadOnly;
      this.#firstTimeoutMs = timeOut;
    }
    this.id = sessionId;
    this.#password = passwd ?? emptyPassword;
    this.timeoutMs = timeOut;
    this.isReadOnly = isReadOnly;
    this.state = "connected";
    this.#connectedAtMs = time.nowMs;
    this.#pingDueMs = time.nowMs + this.#readTimeoutMs / 2;
    this.#restartReadTimeout();
    this.#armTimer();
    this.#deps.trace(
      0n,
      `client ${this.name} connected to server ${this.sid} with session ${sessionId.toString(16)}`,
    );
    this.#deps.recordCase(
      isReadOnly ? "read-only connections" : isSameSession ? "sessions resumed" : "sessions created",
    );
    if (isSameSession && this.isRelyingOnSession) this.#checkResumption();
    if (isSameSession) this.#deps.replyOracle.onResumed(sessionId, time.nowMs);
    this.#watchOracle.onConnected();
    for (const request of buildSetWatchesRequests(
      this.#watchOracle,
      this.library,
      this.#lastZxid,
      this.#random,
    ))
      this.send(request, null, this.library.setWatchesMode === "special" ? Xid.SET_WATCHES : this.#nextXid++);
    this.#listener.onConnected(isSameSession);
  }

  /**
   * Checks that a closed session is not resumed. The leader's confirmation can be in transit for so long that
   * the session expires after it. Only the lease of a session with ephemeral znodes must detect that.
   */
  #checkResumption(): void {
    const close = this.#deps.history.closedSessions.get(this.id);
    if (close === undefined) return;
    if (close.hadEphemerals || close.proposedMs - this.#connectSentMs < this.timeoutMs)
      this.#reportViolation(`resumed session ${toHex(this.id)} after its close was committed`);
  }

  /**
   * Checks that a session is reported as expired only after its closeSession transaction was committed. Local
   * sessions are exempt, because they are not replicated and may end at any time.
   */
  #checkExpiry(source: string): void {
    const { history, time, faultFreeSinceMs } = this.#deps;
    this.#deps.recordCase("session expirations reported to clients");
    if (history.liveSessions.has(this.id) && this.#isKnownGlobalSession())
      this.#reportViolation(
        `was notified ${source} that session ${toHex(this.id)} expired, but the session is still active`,
      );
    const idleMs = time.nowMs - this.#lastAckedRequestSentMs;
    if (
      history.closedSessions.has(this.id) &&
      this.#lastAckedRequestSentMs >= faultFreeSinceMs &&
      idleMs < this.timeoutMs * 0.9
    )
      this.#reportViolation(`lost its session only ${Math.round(idleMs)} ms after a reply`);
  }

  /**
   * Returns whether the client knows that its session is global. With local sessions enabled, this is true
   * only after an ephemeral create has been acknowledged, and not while the upgrade is in flight.
   */
  #isKnownGlobalSession(): boolean {
    const { settings, history } = this.#deps;
    const hasKnownEphemeral = (path: string): boolean =>
      history.getProposal(history.tree.get(path)?.czxid ?? 0n)?.hasReply === true;
    return (
      !settings.server.localSessionsEnabled || history.tree.getEphemerals(this.id).some(hasKnownEphemeral)
    );
  }

  #onReply(reply: Reply): void {
    const { xid, zxid, err } = reply;
    // As in ZooKeeper, an unknown request gets an immediate reply, after which the connection is closed.
    if (err === ErrorCode.UNIMPLEMENTED && zxid < 0n) return;
    const request = this.#pendingRequests.shift();
    if (request?.xid !== xid)
      return this.#handleInvalidReply(`received the reply for xid ${xid} out of order`);
    const { onReply } = request;
    if (onReply !== null) {
      if (zxid > 0n && zxid < this.#lastZxid)
        return this.#handleInvalidReply(
          `saw the zxid go backward from ${toHex(this.#lastZxid)} to ${toHex(zxid)}`,
        );
      const violation = this.#deps.replyOracle.checkReply(
        request,
        reply,
        this.#isFreshReplyRequired(request),
      );
      if (violation !== null) return this.#handleInvalidReply(violation);
    } else if (err === ErrorCode.QUOTAEXCEEDED && zxid > this.#lastZxid) {
      // The client would restore its watches from this zxid, and miss the changes before it.
      return this.#handleInvalidReply(`was advanced to zxid ${toHex(zxid)} by a rejected setWatches`);
    }
    if (zxid > 0n) this.#lastZxid = zxid;
    if (onReply === null) {
      this.#hasRestoredWatches = err === 0;
      return;
    }
    if (err === ErrorCode.SESSIONEXPIRED) this.#checkExpiry("by an error code");
    if (err === 0) this.ackedCount++;
    this.#lastAckedRequestSentMs = request.sentMs;
    if (zxid > 0n) this.#watchOracle.onReply(zxid);
    trackWatches(this.#watchOracle, request, reply);
    onReply(reply);
  }

  #isFreshReplyRequired({ type }: SentRequest): boolean {
    const isRead = znodeReadOpCodes.has(type) || type === OpCode.multiRead;
    return (
      !this.isReadOnly && (type === OpCode.sync || (isRead && this.#deps.settings.server.linearizableReads))
    );
  }

  /**
   * Reports an incorrect reply as a violation. Also reconnects, so that the run can continue if the violation
   * is tolerated.
   */
  #handleInvalidReply(message: string): void {
    this.#reportViolation(message);
    this.#watchOracle.remove(() => true);
    this.reconnect();
  }

  #reportViolation(message: string): void {
    this.#deps.reportViolation(`${this.name} (${this.library.name}, on server ${this.sid}) ${message}`);
  }
}
