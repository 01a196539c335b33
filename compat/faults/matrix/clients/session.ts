import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import {
  Code,
  encodeFrame,
  encodeInt,
  encodeLong,
  Op,
  RawClient,
  requests,
  Xid,
  type RawReply,
} from "../../../../test/harness/rawClient.ts";
import { withTimeoutFallback } from "../timeouts.ts";
import { readString, type Request } from "./requests.ts";

/** A client disconnects from a server that has not replied within this time. */
const replyTimeoutMs = 2000;
/** Longer than any matrix row, so a session with this timeout never expires. */
const longTimeoutMs = 3_600_000;
const nodeDeletedEventType = 2;
const nodeChildrenChangedEventType = 4;
const sessionExpiredCode = -112;
/**
 * Error codes that leave a request's outcome unknown: connection loss, timeout, session expired, session
 * moved and throttled.
 */
const indeterminateErrorCodes = [-4, -7, sessionExpiredCode, -118, -127];

/** A member's client address. */
export interface Endpoint {
  readonly sid: number;
  readonly host: string;
  readonly port: number;
}

export interface Watch {
  readonly kind: "data" | "children";
  readonly path: string;
  /**
   * Index of the watch event among the frames received by the session, or Infinity until the event arrives.
   */
  firedAtFrame: number;
  /** Number of the connection that delivered the event. */
  firedOnConnection: number;
}

export interface Reply {
  readonly err: number;
  readonly body: Buffer;
  /** ID of the member that the request was sent to. */
  readonly sid: number;
  readonly sentMs: number;
  readonly receivedMs: number;
  /** Index of the reply among the frames received by the session. */
  readonly frameIndex: number;
  /** Number of the connection that delivered the reply, unique within the session. */
  readonly connection: number;
  readonly watch: Watch | null;
}

export interface SessionOptions {
  /** Server addresses, which the session tries in round-robin order. */
  readonly endpoints: readonly Endpoint[];
  readonly timeoutMs?: number;
  /** If true, the session keeps waiting for an unresponsive server, like a client with a long timeout. */
  readonly shouldWaitForever?: boolean;
  /**
   * If true, the session behaves like kazoo: it resets its xid on each connection, pings after one third of
   * the session timeout, disconnects after two thirds without a reply, and reconnects immediately.
   */
  readonly shouldEmulateKazoo?: boolean;
  /** Called when the session itself detects a protocol violation, such as an out-of-order reply. */
  readonly onViolation: (message: string) => void;
  /** Called instead of `onViolation` if a reply does not belong to the oldest pending request. */
  readonly onUnexpectedXid?: (sid: number, message: string) => void;
  readonly onWritten: () => void;
}

interface PendingRequest {
  readonly xid: number;
  readonly request: Request;
  readonly sentMs: number;
  readonly resolve: (reply: Reply) => void;
}

/**
 * A session that fails over between members like the Java client: on reconnect, it sends the last zxid it has
 * seen and re-registers its watches. It never retries a request.
 */
export class Session {
  /** True once a server has reported the session as closed or expired. */
  hasEnded = false;
  readonly #options: SessionOptions;
  readonly #watches = new Set<Watch>();
  readonly #pendingRequests: PendingRequest[] = [];
  #connection: RawClient | null = null;
  #connectPromise: Promise<void> | null = null;
  #attemptCount = 0;
  #sid = 0;
  #sessionId = 0n;
  #password: Buffer = Buffer.alloc(16);
  #lastZxid = 0n;
  #xid = 0;
  #frameCount = 0;
  /**
   * Time at which the last ping was sent. The ping is outstanding while this is later than
   * `#lastAckedSendMs`.
   */
  #pingSentMs = 0;
  /**
   * Send time of the last request that received a reply. Client libraries use the reply's arrival time
   * instead, but here that would make a stall in the test process look like a server fault.
   */
  #lastAckedSendMs = 0;

  constructor(options: SessionOptions) {
    this.#options = options;
  }

  get isConnected(): boolean {
    return this.#connection !== null;
  }

  /** ID of the member that responded to the last ConnectRequest. */
  get sid(): number {
    return this.#sid;
  }

  /** Whether the session is connected and has received a reply within its read timeout. */
  get isResponsive(): boolean {
    return this.#connection !== null && performance.now() - this.#lastAckedSendMs < (this.#timeoutMs * 2) / 3;
  }

  get #timeoutMs(): number {
    return this.#options.timeoutMs ?? longTimeoutMs;
  }

  /** Resolves when a member accepts the session or reports it as expired. */
  async connect(): Promise<void> {
    if (this.#connection === null && !this.hasEnded) await (this.#connectPromise ??= this.#connect());
  }

  /** Sends a request as soon as the session is connected. Requests are sent in call order. */
  async send(request: Request): Promise<Reply> {
    if (this.#connection === null) await this.connect();
    const connection = this.#connection;
    const pending = { xid: ++this.#xid, request, sentMs: performance.now() };
    if (connection === null) return this.#createReply(pending, Code.connectionLoss);
    connection.submit({ ...request, xid: pending.xid });
    const reply = new Promise<Reply>((resolve) => this.#pendingRequests.push({ ...pending, resolve }));
    if (
      this.#options.shouldWaitForever !== true &&
      (await withTimeoutFallback(reply, replyTimeoutMs, null)) === null
    )
      connection.close();
    return reply;
  }

  /** Retries a request until its outcome is known. Use only for requests that are safe to apply twice. */
  async sendWithRetry(request: Request): Promise<Reply> {
    for (;;) {
      const reply = await this.send(request);
      if (reply.err !== Code.connectionLoss) return reply;
      if (this.hasEnded) throw new Error("a session expired prematurely");
    }
  }

  /**
   * Closes the session. Returns true if a server acknowledges the close, or false if a server reports that
   * the session had already ended.
   */
  async close(): Promise<boolean> {
    while (!this.hasEnded) {
      const { err } = await this.send(requests.closeSession());
      if (err !== Code.ok) continue;
      this.hasEnded = true;
      this.disconnect();
      return true;
    }
    return false;
  }

  /** Closes the connection but leaves the session open. The next request goes to the next member. */
  disconnect(): void {
    this.#connection?.close();
    this.#connection = null;
    for (const pending of this.#pendingRequests.splice(0))
      pending.resolve(this.#createReply(pending, Code.connectionLoss));
  }

  async #connect(): Promise<void> {
    const { endpoints, shouldEmulateKazoo = false } = this.#options;
    let shouldBackOff = this.#attemptCount > 0 && !shouldEmulateKazoo;
    do {
      if (shouldBackOff) await sleep(30);
      shouldBackOff = true;
      if (!this.hasEnded) await this.#tryConnect(endpoints[this.#attemptCount++ % endpoints.length]);
    } while (this.#connection === null && !this.hasEnded);
    this.#connectPromise = null;
  }

  async #tryConnect({ sid, host, port }: Endpoint): Promise<void> {
    const connection = new RawClient(connect({ host, port, noDelay: true }));
    const { shouldEmulateKazoo = false } = this.#options;
    const [encodedTimeout, sentMs] = [encodeInt(this.#timeoutMs), performance.now()];
    const sessionFields = [encodeLong(this.#sessionId), encodeInt(this.#password.length), this.#password];
    connection.socket.write(
      encodeFrame(encodeInt(0), encodeLong(this.#lastZxid), encodedTimeout, ...sessionFields, Buffer.of(0)),
    );
    const handshakeTimeoutMs = shouldEmulateKazoo
      ? Math.min(replyTimeoutMs, (this.#timeoutMs * 2) / 3)
      : replyTimeoutMs;
    const response = await withTimeoutFallback(connection.nextFrame(), handshakeTimeoutMs, null);
    if (response !== null) this.#sid = sid;
    if (response === null || response.readInt32BE(4) <= 0) {
      this.hasEnded = response !== null && this.#sessionId !== 0n;
      return connection.close();
    }
    this.#sessionId = response.readBigInt64BE(8);
    this.#password = Buffer.from(response.subarray(20, 36));
    this.#connection = connection;
    this.#lastAckedSendMs = sentMs;
    if (shouldEmulateKazoo) {
      this.#xid = 0;
      this.#pingSentMs = 0;
      if (this.#options.timeoutMs !== undefined) void this.#keepAlive(connection);
    }
    if (this.#watches.size > 0) {
      connection.submit(
        requests.setWatches(
          this.#lastZxid,
          this.#getWatchedPaths("data"),
          [],
          this.#getWatchedPaths("children"),
        ),
      );
    }
    void this.#readFrames(connection);
  }

  /** Pings until the connection closes or the read timeout elapses, then reconnects. */
  async #keepAlive(connection: RawClient): Promise<void> {
    while (this.#connection === connection && this.isResponsive) {
      const nowMs = performance.now();
      if (this.#pingSentMs <= this.#lastAckedSendMs && nowMs - this.#lastAckedSendMs >= this.#timeoutMs / 3) {
        this.#pingSentMs = nowMs;
        connection.submit(requests.ping());
      }
      await sleep(this.#timeoutMs / 24);
    }
    if (this.#connection === connection) this.disconnect();
    await this.connect();
  }

  #getWatchedPaths(kind: Watch["kind"]): string[] {
    // List each path only once, as client libraries do. The server sends one event per list entry.
    const paths = new Set([...this.#watches].filter((watch) => watch.kind === kind).map(({ path }) => path));
    return [...paths];
  }

  async #readFrames(connection: RawClient): Promise<void> {
    for (;;) {
      const reply = await connection.next();
      if (this.#connection !== connection) return;
      if (reply?.err === sessionExpiredCode && this.#options.shouldEmulateKazoo === true)
        this.hasEnded = true;
      if (reply === null || indeterminateErrorCodes.includes(reply.err)) return this.disconnect();
      this.#frameCount++;
      if (reply.xid === Xid.watchEvent) this.#handleEvent(reply.body);
      else if (reply.xid === Xid.ping)
        this.#lastAckedSendMs = Math.max(this.#lastAckedSendMs, this.#pingSentMs);
      else if (reply.xid !== Xid.setWatches) this.#handleReply(reply);
    }
  }

  #handleEvent(body: Buffer): void {
    const [type, path] = [body.readInt32BE(0), readString(body, 8)];
    const kind = type === nodeChildrenChangedEventType ? "children" : "data";
    const firedWatches = [...this.#watches].filter(
      (watch) => watch.path === path && (type === nodeDeletedEventType || watch.kind === kind),
    );
    if (firedWatches.length === 0)
      this.#options.onViolation(`server ${this.#sid} sent an event for ${path}, which has no watch`);
    for (const watch of firedWatches) {
      watch.firedAtFrame = this.#frameCount;
      watch.firedOnConnection = this.#attemptCount;
      this.#watches.delete(watch);
    }
  }

  #handleReply({ xid, zxid, err, body }: RawReply): void {
    const pending = this.#pendingRequests.at(0);
    if (pending?.xid !== xid) {
      const { onUnexpectedXid, onViolation } = this.#options;
      const message = `server ${this.#sid} replied to xid ${xid}, expected ${pending?.xid}`;
      if (onUnexpectedXid === undefined) onViolation(message);
      else onUnexpectedXid(this.#sid, message);
      return this.disconnect();
    }
    this.#pendingRequests.shift();
    this.#lastAckedSendMs = Math.max(this.#lastAckedSendMs, pending.sentMs);
    if (zxid > this.#lastZxid) this.#lastZxid = zxid;
    const { type, watch: requestedWatch } = pending.request;
    const watch =
      err === Code.ok && requestedWatch !== undefined
        ? { ...requestedWatch, firedAtFrame: Infinity, firedOnConnection: 0 }
        : null;
    if (watch !== null) this.#watches.add(watch);
    if (err === Code.ok && (type === Op.create || type === Op.setData)) this.#options.onWritten();
    pending.resolve({ ...this.#createReply(pending, err), body, watch });
  }

  #createReply({ sentMs }: { readonly sentMs: number }, err: number): Reply {
    const timestamps = { sentMs, receivedMs: performance.now() };
    const origin = { sid: this.#sid, frameIndex: this.#frameCount, connection: this.#attemptCount };
    return { err, body: Buffer.alloc(0), watch: null, ...timestamps, ...origin };
  }
}
