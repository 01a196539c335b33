import { ErrorCode } from "../../../../protocol/errors.ts";
import { Xid } from "../../../../protocol/flags.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ConnectResponse } from "../../../../protocol/records/client.ts";
import { encodeUtf8 } from "../../../../src/core/auth/charsets.ts";
import type { ClientConnection } from "../../../../src/core/server/clients/clientConnection.ts";
import { connectFrame, type Received, type Reply } from "../../../support/coreFrames.ts";
import type { SeededRandom } from "../../random.ts";
import { znodeReadTypes } from "../oracles/readRules.ts";
import type { SentRequest } from "../oracles/replyOracle.ts";
import { hex } from "../oracles/verdicts.ts";
import { WatchOracle } from "../oracles/watchOracle.ts";
import type { SimulatedProcess } from "../simulatedProcess.ts";
import type { Scheduled } from "../virtualTime.ts";
import { ClientFrames, type Request } from "./clientFrames.ts";
import type { ClientHost } from "./clientHost.ts";
import { ClientLink } from "./clientLink.ts";
import { ClientWire } from "./clientWire.ts";
import type { Library } from "./libraries.ts";
import { setWatchesRequests, trackWatches } from "./watchRequests.ts";

/** Connection callbacks for the application that uses a session. */
export interface SessionListener {
  onConnected(isSameSession: boolean): void;
  /** Called on connection loss. In-flight requests receive no reply. */
  onDisconnected(): void;
}

interface Pending extends SentRequest {
  readonly xid: number;
  readonly isTruncated: boolean;
  /** Null for setWatches, because all client libraries ignore its errors. */
  readonly onReply: ((reply: Reply) => void) | null;
}

const noPassword = new Uint8Array(16);

/**
 * A simulated client library and its sessions. It connects, pings, times out, assigns xids and restores
 * watches the same way as `library`. The oracles check everything that it receives.
 */
export class ClientSession {
  readonly name: string;
  readonly library: Library;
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
  readonly #host: ClientHost;
  readonly #random: SeededRandom;
  readonly #listener: SessionListener;
  readonly #requestedTimeoutMs: number;
  readonly #acceptsReadOnly: boolean;
  readonly #watches: WatchOracle;
  #wire: ClientWire | null = null;
  #frames = new ClientFrames();
  #password: Uint8Array = noPassword;
  #nextXid: number;
  #lastZxid = 0n;
  #pending: Pending[] = [];
  #timer: Scheduled | null = null;
  #pingDueMs = 0;
  #silenceEndsMs = 0;
  /** The time at which the latest frame would have arrived if the client's own link had no fault. */
  #heardMs = 0;
  /** Send time of the most recent request that received a reply in this session. */
  #answeredMs = 0;
  #connectedMs = 0;
  #pausedUntilMs = 0;
  /** True once the application has closed the session. */
  #isClosing = false;
  /** True if the application has sent something that makes the server close the connection. */
  #expectsClose = false;
  /** Whether the most recent setWatches reply on this connection was successful. */
  #hasSetSomeWatches = false;
  /** The servers that the session has used. */
  readonly #usedSids = new Set<bigint>();

  constructor(
    name: string,
    library: Library,
    timeoutMs: number,
    host: ClientHost,
    random: SeededRandom,
    listener: SessionListener,
  ) {
    this.name = name;
    this.library = library;
    this.timeoutMs = this.#requestedTimeoutMs = timeoutMs;
    this.#host = host;
    this.#random = random;
    this.#listener = listener;
    this.#nextXid = library.firstXid;
    this.#acceptsReadOnly = library.canBeReadOnly && random.chance(0.6);
    this.uplink = new ClientLink(host.time);
    this.downlink = new ClientLink(host.time);
    this.#watches = new WatchOracle(host.history.tree, (text) =>
      host.violatedUnless(host.lastReleaseExcuse([...this.#usedSids]), `${name} ${text}`),
    );
  }

  get process(): SimulatedProcess | null {
    return this.#wire?.process ?? null;
  }

  /** Number of the application's requests in flight. */
  get pendingCount(): number {
    return this.#pending.filter(({ onReply }) => onReply !== null).length;
  }

  get isClosing(): boolean {
    return this.#isClosing;
  }

  get isPaused(): boolean {
    return this.#pausedUntilMs > this.#host.time.nowMs;
  }

  /**
   * Whether the application may rely on its ephemeral znodes, and therefore on a lock: the library reports
   * that it is connected and has received data from the server within its read timeout. False for a paused
   * client, which no server can protect.
   */
  get reliesOnSession(): boolean {
    const isOpen = this.state === "connected" && !this.isReadOnly && !this.#isClosing && !this.isPaused;
    return isOpen && this.#host.time.nowMs < this.#heardMs + this.#readTimeoutMs;
  }

  get #readTimeoutMs(): number {
    return (this.timeoutMs * 2) / 3;
  }

  // ---- connection -------------------------------------------------------------------------------------------

  /** Tries servers until one accepts the connection, starting with `sid`. */
  connect(delayMs: number, sid: bigint | null = null): void {
    const { time, sids } = this.#host;
    time.after(delayMs, () => {
      if (this.state !== "disconnected") return;
      const process = this.#host.process(sid ?? sids[this.#random.below(sids.length)]);
      const isReachable = !this.uplink.isBlocked && !this.downlink.isBlocked && !this.isPaused;
      const wire = isReachable ? this.#open(process) : null;
      if (wire === null) this.connect(20 + this.#random.below(200));
      else this.#handshake(wire);
    });
  }

  #open(process: SimulatedProcess | null): ClientWire | null {
    const core = process?.core ?? null;
    if (process === null || core === null || process.pausedUntilMs > this.#host.time.nowMs) return null;
    let connection = null as ClientConnection | null;
    const remoteAddress = `10.1.0.${this.name.charCodeAt(0)}`;
    process.input(
      () => (connection = core.accept({ remoteAddress, remotePort: 1, secure: false, authIds: [] })),
    );
    if (connection === null) return null;
    connection.transport = this;
    return new ClientWire(process, core, connection, this.#host.time, this.#random);
  }

  #handshake(wire: ClientWire): void {
    const { library } = this;
    const { time, sids } = this.#host;
    // A session created on a read-only server is not resumed.
    if (this.isReadOnly && this.#isReadOnlySession) this.#forgetSession();
    this.#wire = wire;
    this.sid = wire.process.sid;
    this.#usedSids.add(wire.process.sid);
    this.state = "connecting";
    this.#expectsClose = false;
    this.#frames = new ClientFrames();
    if (library.restartsXids) this.#nextXid = library.firstXid;
    this.#pingDueMs = Infinity;
    this.#silenceEndsMs =
      time.nowMs +
      (library.hasLongConnectTimeout ? this.#readTimeoutMs * 10 : this.timeoutMs / Math.min(3, sids.length));
    this.#armTimer();
    const frame = connectFrame({
      timeOut: this.#requestedTimeoutMs,
      sessionId: this.id,
      passwd: this.#password,
      lastZxidSeen: this.#lastZxid,
      readOnly: library.canBeReadOnly ? this.#acceptsReadOnly : null,
    });
    this.uplink.pass(() => wire.send(frame));
  }

  #isReadOnlySession = false;

  /**
   * Drops the connection, abandoning any in-flight requests, and reconnects after `delayMs` (by default, the
   * library's delay).
   */
  reconnect(delayMs: number | null = null, sid: bigint | null = null): void {
    const wire = this.#wire;
    if (wire === null) return;
    this.uplink.pass(() => wire.end());
    this.#onLost(delayMs, sid);
  }

  /** Sends closeSession. The next connection starts a new session, whether or not a reply arrives. */
  close(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    this.send({ type: OpCode.closeSession, body: {} }, () => this.reconnect());
  }

  /** Simulates the exit of the client process. The server notices only if `closesSocket` is true. */
  stop(closesSocket: boolean): void {
    if (closesSocket) this.reconnect();
    this.#timer?.cancel();
    this.#wire = null;
    this.state = "stopped";
  }

  /** Suspends the client process for `ms`. */
  pause(ms: number): void {
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.#host.time.nowMs + ms);
    this.downlink.block(ms);
  }

  #onLost(delayMs: number | null = null, sid: bigint | null = null): void {
    this.#timer?.cancel();
    this.#wire = null;
    if (this.#hasSetSomeWatches && this.#pending.some(({ onReply }) => onReply === null)) {
      this.#host.met("outside the fault model: a connection breaks between two setWatches");
      for (const watch of this.#watches.watches) watch.isCertain = false;
    }
    this.#hasSetSomeWatches = false;
    this.#pending = [];
    this.state = "disconnected";
    if (this.#isClosing) this.#forgetSession();
    if (this.library.setWatches === "none") this.#watches.remove(() => true);
    this.#listener.onDisconnected();
    this.connect(delayMs ?? this.#random.below(this.library.reconnectDelayMsMax), sid);
  }

  #forgetSession(): void {
    this.id = 0n;
    this.#password = noPassword;
    this.#lastZxid = 0n;
    this.#answeredMs = 0;
    this.#isClosing = false;
    this.#nextXid = this.library.firstXid;
    this.#usedSids.clear();
    this.#watches.remove(() => true);
  }

  #armTimer(): void {
    const { time } = this.#host;
    const dueMs = Math.max(Math.min(this.#pingDueMs, this.#silenceEndsMs), this.#pausedUntilMs);
    this.#timer?.cancel();
    this.#timer = time.after(Math.max(0, dueMs - time.nowMs) + 0.01, () => this.#onTimer());
  }

  #onTimer(): void {
    const { nowMs } = this.#host.time;
    if (this.isPaused) return this.#armTimer();
    if (nowMs >= this.#silenceEndsMs) {
      if (this.state === "connected") this.#judgeDisconnect("times out");
      return this.reconnect();
    }
    if (nowMs >= this.#pingDueMs) {
      this.#pingDueMs = nowMs + this.#readTimeoutMs / 2;
      this.#transmit(this.#frames.request(OpCode.ping, Xid.PING, {}));
    }
    this.#armTimer();
  }

  /**
   * Checks that a disconnect is justified. A healthy ensemble never disconnects a client unless a configured
   * limit requires it.
   */
  #judgeDisconnect(how: "times out" | "is disconnected"): void {
    const { settings, quietSinceMs, time } = this.#host;
    const { largeRequestThresholdBytes, requestThrottle } = settings.server;
    const hasLimits = largeRequestThresholdBytes > 0 || requestThrottle.maxRequests > 0;
    const isQuiet = this.#connectedMs >= quietSinceMs || time.nowMs > quietSinceMs + 2 * this.timeoutMs;
    // A leader running the previous release does not reply to a write that it cannot decode, so the client
    // times out. If that write causes the connection to be throttled, the client's pings are not read, and
    // its session may expire first.
    const isUnanswered = how === "times out" || this.#pending.some(({ isTruncated }) => isTruncated);
    const excuse = this.#host.lastReleaseExcuse([this.#host.history.newestLeaderSid]);
    if (isQuiet && !hasLimits && !this.#isClosing && !this.#expectsClose)
      this.#host.violatedUnless(
        isUnanswered ? excuse : null,
        `${this.name} ${how} on server ${this.sid}, although no fault is in effect; requests in flight: ${this.#pending.map(({ type }) => type).join(" ") || "none"}`,
      );
  }

  // ---- requests ---------------------------------------------------------------------------------------------

  /** Sends a request. `onReply` is not called if the connection is lost before the reply arrives. */
  send(request: Request, onReply: ((reply: Reply) => void) | null, xid: number = this.#nextXid++): void {
    const { time, replies } = this.#host;
    const { type, body: record, cutBytes = 0 } = request;
    const whole = this.#frames.request(type, xid, record);
    const frame = cutBytes > 0 ? whole.subarray(0, Math.max(8, whole.length - cutBytes)) : whole;
    const sentMs = time.nowMs;
    const floorZxid = replies.newestSeenZxid;
    const pending = {
      type,
      sessionId: this.id,
      record,
      body: frame.subarray(8),
      sentMs,
      floorZxid,
      xid,
      isTruncated: cutBytes > 0,
      onReply,
    };
    this.#expectsClose ||= request.mayDisconnect === true;
    this.#pending.push(pending);
    this.requestCount++;
    replies.onSent(pending);
    if (!this.library.pingsWhileBusy) this.#pingDueMs = sentMs + this.#readTimeoutMs / 2;
    this.#transmit(frame);
  }

  /** Adds credentials to the current connection without waiting for the reply. */
  authenticate(credentials: string, scheme = "digest"): void {
    this.#expectsClose ||= scheme !== "digest";
    this.#transmit(
      this.#frames.request(OpCode.auth, Xid.AUTH, { type: 0, scheme, auth: encodeUtf8(credentials) }),
    );
  }

  #transmit(frame: Uint8Array): void {
    const wire = this.#wire;
    this.uplink.pass(() => wire?.send(frame));
  }

  // ---- server responses
  // -------------------------------------------------------------------------------------

  /** Handles incoming complete frames, or the close of the connection if `bytes` is null. */
  receive(connection: ClientConnection, bytes: Uint8Array | null): void {
    const arrivedMs = this.#host.time.nowMs;
    this.downlink.pass(() => {
      if (connection !== this.#wire?.connection) return;
      if (bytes === null) {
        if (this.state === "connected") this.#judgeDisconnect("is disconnected");
        return this.#onLost();
      }
      this.#heardMs = arrivedMs;
      let frames: Received[];
      try {
        frames = this.#frames.decode(bytes);
      } catch (error) {
        if (!(error instanceof JuteError)) throw error;
        return this.#reject(`gets a reply that it cannot decode: ${error.message}`);
      }
      for (const received of frames) if (connection === this.#wire?.connection) this.#onFrame(received);
    });
  }

  #onFrame(received: Received): void {
    if (received.kind === "connect")
      return this.#onConnectResponse(received.response, received.readOnlyByte === 1);
    this.#restartReadTimeout();
    if (received.kind === "event") {
      this.#host.met("watch events");
      this.#watches.onEvent(received);
    } else if (received.xid === Xid.PING) {
      if (this.library.takesZxidOfPings && received.zxid > this.#lastZxid) this.#lastZxid = received.zxid;
    } else if (received.xid !== Xid.AUTH) this.#onReply(received);
  }

  #restartReadTimeout(): void {
    // If the library has no read timeout, the application or TCP eventually gives up instead.
    const limitMs = this.library.hasReadTimeout ? this.#readTimeoutMs : this.timeoutMs * 2;
    this.#silenceEndsMs = this.#host.time.nowMs + limitMs;
  }

  #onConnectResponse({ sessionId, passwd, timeOut }: ConnectResponse, isReadOnly: boolean): void {
    if (timeOut <= 0) {
      this.#judgeExpiry("in a ConnectResponse");
      this.expiredCount++;
      this.#forgetSession();
      return this.reconnect();
    }
    const { time, history } = this.#host;
    const isSameSession = sessionId === this.id;
    if (!isSameSession) this.#isReadOnlySession = isReadOnly;
    this.id = sessionId;
    this.#password = passwd ?? noPassword;
    this.timeoutMs = timeOut;
    this.isReadOnly = isReadOnly;
    this.state = "connected";
    this.#connectedMs = time.nowMs;
    this.#pingDueMs = time.nowMs + this.#readTimeoutMs / 2;
    this.#restartReadTimeout();
    this.#armTimer();
    this.#host.trace(0n, `client ${this.name} has session ${sessionId.toString(16)} on server ${this.sid}`);
    this.#host.met(
      isReadOnly ? "read-only connections" : isSameSession ? "sessions resumed" : "sessions begun",
    );
    if (isSameSession && this.reliesOnSession && history.endedSessions.has(sessionId))
      this.#violated(`resumes session ${hex(sessionId)}, whose end is committed`, history.newestLeaderSid);
    this.#watches.onConnected();
    for (const request of setWatchesRequests(this.#watches, this.library, this.#lastZxid, this.#random))
      this.send(request, null, this.library.setWatches === "special" ? Xid.SET_WATCHES : this.#nextXid++);
    this.#listener.onConnected(isSameSession);
  }

  /**
   * Checks that a session is reported as expired only after its close was committed. A local session is
   * unknown to the ensemble and may end at any time.
   */
  #judgeExpiry(how: string): void {
    const { history, time, quietSinceMs } = this.#host;
    this.#host.met("clients told of an expiry");
    if (history.liveSessions.has(this.id) && this.#wasGlobal())
      this.#violated(
        `is told ${how} that session ${hex(this.id)} has expired, but it lives`,
        ...this.#host.sids,
      );
    const silentMs = time.nowMs - this.#answeredMs;
    if (
      history.endedSessions.has(this.id) &&
      this.#answeredMs >= quietSinceMs &&
      silentMs < this.timeoutMs * 0.9
    )
      this.#violated(`has lost its session ${Math.round(silentMs)} ms after a reply`);
  }

  /**
   * Returns whether the client knows its session to be global. While an upgrade is in flight, the session
   * still counts as local, because the client has no acknowledged ephemeral znode.
   */
  #wasGlobal(): boolean {
    const { settings, history } = this.#host;
    const hasKnownEphemeral = (path: string): boolean =>
      history.proposal(history.tree.get(path)?.czxid ?? 0n)?.isAnswered === true;
    return (
      !settings.server.localSessionsEnabled || history.tree.ephemeralsOf(this.id).some(hasKnownEphemeral)
    );
  }

  #onReply(reply: Reply): void {
    const { xid, zxid, err } = reply;
    // As in ZooKeeper, an unknown request gets an immediate reply, after which the connection is closed.
    if (err === ErrorCode.UNIMPLEMENTED && zxid < 0n) return;
    const request = this.#pending.shift();
    if (request?.xid !== xid) return this.#reject(`gets the reply to xid ${xid} out of order`);
    const { onReply } = request;
    if (onReply !== null) {
      if (zxid > 0n && zxid < this.#lastZxid)
        return this.#reject(`goes back from ${hex(this.#lastZxid)} to ${hex(zxid)}`);
      const wrong = this.#host.replies.checkReply(request, reply, this.#mustBeFresh(request));
      if (wrong !== null) return this.#reject(wrong);
    }
    if (zxid > 0n) this.#lastZxid = zxid;
    if (onReply === null) {
      this.#hasSetSomeWatches = err === 0;
      return;
    }
    if (err === ErrorCode.SESSIONEXPIRED) this.#judgeExpiry("by an error code");
    if (err === 0) this.ackedCount++;
    this.#answeredMs = request.sentMs;
    if (zxid > 0n) this.#watches.onReply(zxid);
    trackWatches(this.#watches, request, reply);
    onReply(reply);
  }

  #mustBeFresh({ type }: SentRequest): boolean {
    const isRead = znodeReadTypes.has(type) || type === OpCode.multiRead;
    return (
      !this.isReadOnly && (type === OpCode.sync || (isRead && this.#host.settings.server.linearizableReads))
    );
  }

  /**
   * Reports an incorrect reply. If the violation is tolerated, the application continues as if the connection
   * had been lost.
   */
  #reject(text: string): void {
    this.#violated(text);
    this.#watches.remove(() => true);
    this.reconnect();
  }

  #violated(text: string, ...otherSids: (bigint | null)[]): void {
    const excuse = this.#host.lastReleaseExcuse([this.sid, ...otherSids]);
    this.#host.violatedUnless(excuse, `${this.name} (${this.library.name}, on server ${this.sid}) ${text}`);
  }
}
