import { OpCode } from "../../protocol/opcodes.ts";
import type { WatcherEvent } from "../../protocol/records/client.ts";
import { Fifo } from "../core/fifo.ts";
import { asError } from "../core/thrown.ts";
import {
  Call,
  requestBytesUsual,
  type AnyCall,
  type Answer,
  type AskedType,
  type RecordOf,
  type ReplyOf,
} from "./call.ts";
import type { ClientWorld, ServerAddress } from "./clientWorld.ts";
import { LastingFault } from "./lastingFault.ts";
import { multiOps } from "./multiForm.ts";
import { ServerConnection, type Welcome } from "./serverConnection.ts";
import { ServerList } from "./serverList.ts";
import { SessionProof } from "./sessionProof.ts";
import { unless } from "./unless.ts";
import { findWritable } from "./writableServer.ts";
import {
  AuthFailedError,
  ConnectionLossError,
  NoAuthError,
  NotReadOnlyError,
  SessionClosedRequireAuthError,
  SessionExpiredError,
  type ZooKeeperError,
} from "./zooKeeperErrors.ts";

/** Minimum time to wait for a server's handshake response, in ms. */
export const welcomeMsMin = 1000;
/** A connection that lasts longer than this is considered healthy, in ms. */
export const goodMs = 1000;

/** Maximum number of failure reasons retained for the error message. */
const reasonsMax = 7;

/** The state of a session. The last three states are terminal. */
export type SessionState = "connecting" | "connected" | "read-only" | "closed" | "expired" | "auth-failed";

/** The reason why a session ended. */
export interface SessionEnd {
  readonly reason: "closed" | "expired" | "auth-failed";
  /** The error with which all subsequent calls reject. */
  readonly error: ZooKeeperError;
}

/** Setup steps that run on each new connection before the application's requests are sent. */
export interface Entrance {
  logIn(ask: Ask, server: ServerAddress): Promise<void>;
  /** `sinceZxid` is the last zxid that the session has seen. */
  renewWatches(ask: Ask, sinceZxid: bigint, isLongOutage: boolean): Promise<void>;
  onEvent(event: WatcherEvent, zxid: bigint): void;
}

/** Sends a request on the connection that is being set up. Rejects if the connection is lost. */
export type Ask = <Type extends AskedType>(
  type: Type,
  record: RecordOf<Type>,
  xid?: number,
) => Promise<Answer<ReplyOf<Type>>>;

export interface SessionOptions {
  readonly servers: readonly ServerAddress[];
  /** Looks up the current server list. Called in the background whenever a connection closes or fails. */
  readonly findServers?: (() => Promise<readonly ServerAddress[]>) | undefined;
  readonly sessionTimeoutMs: number;
  /** Whether to accept a read-only server that is partitioned from the quorum. */
  readonly readOnly: boolean;
  /** Whether to give up once every server has been tried and none has accepted the session. */
  readonly oneRound: boolean;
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
  /**
   * Resolves with the last error if retrying is pointless because every server has failed with a permanent
   * error.
   */
  readonly hopeless: Promise<Error>;
  /** Tracks how long the session is guaranteed to be alive. */
  readonly proof: SessionProof;
  readonly world: ClientWorld;
  /** Counts the application's calls that may have left an ephemeral znode or a watch in this session. */
  acquisitions = 0;
  /** Number of application listeners that are notified when the connection is lost. */
  stateListeners = 0;
  /** Set by `keepSession` to receive the reports that would otherwise go to `console.warn`. */
  onRetry: ((error: unknown) => void) | undefined;
  readonly #options: SessionOptions;
  readonly #servers: ServerList;
  #isRefreshing = false;
  readonly #entrance: Entrance;
  readonly #listeners = new Set<(state: SessionState) => void>();
  #waiting = new Fifo<AnyCall>();
  #connection: ServerConnection | null = null;
  #state: SessionState = "connecting";
  #end: SessionEnd | null = null;
  #resolveEnd: (end: SessionEnd) => void = () => {};
  #resolveOpened: () => void = () => {};
  #resolveHopeless: (reason: Error) => void = () => {};
  #id = 0n;
  #password: Uint8Array = new Uint8Array(16);
  #timeoutMs: number;
  #lastZxid = 0n;
  #lastXid = 0;
  /** When the last established connection ended. */
  #disconnectedMs = Infinity;
  /** Reasons why the most recent connections were lost or rejected. */
  #reasons: Error[] = [];
  /** Number of consecutive connections that failed with a permanent error. */
  #uselessTries = 0;
  /** The closeSession request, once `close` has been called. */
  #closing: AnyCall | null = null;
  /** Remaining connection attempts for closing the session. */
  #closingTries = 0;
  #expiry: SessionExpiredError | null = null;
  #isReadOnly = false;
  /** False until a quorum member knows the session. A read-only server does not count. */
  #isKnown = false;
  #wake: () => void = () => {};
  #drop: () => void = () => {};

  constructor(world: ClientWorld, options: SessionOptions, entrance: Entrance) {
    this.world = world;
    this.#options = options;
    this.#entrance = entrance;
    this.#timeoutMs = options.sessionTimeoutMs;
    this.proof = new SessionProof(world, this);
    this.#servers = new ServerList(options.servers, () => {
      const [a, b, c] = world.randomBytes(3);
      return ((a << 16) | (b << 8) | c) / 2 ** 24;
    });
    this.ended = new Promise((resolve) => (this.#resolveEnd = resolve));
    this.opened = new Promise((resolve) => (this.#resolveOpened = resolve));
    this.hopeless = new Promise((resolve) => (this.#resolveHopeless = resolve));
    void this.#run();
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
    return this.#end !== null;
  }

  get isClosing(): boolean {
    return this.#closing !== null;
  }

  /** The negotiated session timeout, in ms. */
  get timeoutMs(): number {
    return this.#timeoutMs;
  }

  /** Reasons why the most recent connections were lost or rejected. */
  get lastReasons(): string {
    const texts = new Set(this.#reasons.map(({ message }) => message));
    return Array.from(texts).join("; ") || "none has answered yet";
  }

  /** Calls `listener` on every state change. Returns a function that removes the listener. */
  onState(listener: (state: SessionState) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Creates a request and passes it to `send`. `path` is the caller's original path, used in errors. */
  ask<Type extends AskedType>(type: Type, path: string, record: RecordOf<Type>): Call<Type> {
    const call = new Call(type, path, record);
    this.send(call);
    return call;
  }

  /** Sends a request immediately, or queues it for the next connection. */
  send(call: AnyCall): void {
    // Callers retry after a connection loss, so a closed session must not keep reporting one.
    if (this.#closing !== null && this.#end?.error instanceof ConnectionLossError)
      return call.fail(new SessionExpiredError("", "the session was closed"));
    if (this.#end !== null) return call.fail(this.#end.error);
    if (this.#closing !== null) return call.fail(new SessionExpiredError("", "the session is being closed"));
    if (this.#connection !== null) return this.#connection.send(call);
    call.keep();
    this.#waiting.push(call);
  }

  /** Called by `SessionProof` to verify that the session is alive. */
  async askForProof(): Promise<void> {
    await this.ask(OpCode.sync, "/", { path: "/" }).answer.catch(() => {});
  }

  /** Called by `SessionProof` to fail over to another server. */
  changeServer(): void {
    if (this.#servers.length > 1)
      this.#connection?.drop(new Error("the server has answered no sync, so it may be partitioned"));
  }

  /**
   * Closes the session after all previously submitted requests. If no server is reachable, gives up after
   * trying each server once.
   */
  async close(): Promise<void> {
    if (this.#end === null && this.#closing === null) {
      const done = (): void => this.#finish("closed", new SessionExpiredError("", "the session was closed"));
      const call = this.ask(OpCode.closeSession, "", {});
      call.answer.then(done, done);
      this.#closing = call;
      this.#closingTries = this.#servers.length;
      // Another client can take a lock before the reply to this request arrives.
      this.proof.revoke();
      this.#wake();
    }
    await this.ended;
  }

  /** Closes the session but reports it as expired, so that its watches fail instead of ending normally. */
  expire(error: SessionExpiredError): Promise<void> {
    this.#expiry = error;
    return this.close();
  }

  /** Ends the session locally without notifying the servers, which keep it until it times out. */
  abandon(error: ZooKeeperError): void {
    this.#finish("closed", error);
  }

  async #run(): Promise<void> {
    while (this.#end === null) {
      if (this.#options.oneRound && this.#id === 0n && this.#servers.isRoundOver)
        return this.abandon(new ConnectionLossError("", `no server lets the client in: ${this.lastReasons}`));
      if (this.#servers.pauseMs > 0) await this.#pause(this.#servers.pauseMs);
      if (this.#end !== null) return;
      if (this.#closing !== null && this.#closingTries-- === 0)
        return this.#finish("closed", new ConnectionLossError("", "the session was closed without a server"));
      await this.#connectOnce();
      void this.#refreshServers();
    }
  }

  async #refreshServers(): Promise<void> {
    const { findServers } = this.#options;
    if (findServers === undefined || this.#isRefreshing || this.#end !== null) return;
    this.#isRefreshing = true;
    // If the lookup fails, keep using the current servers.
    const servers = await findServers().catch(() => null);
    if (servers !== null) this.#servers.update(servers);
    this.#isRefreshing = false;
  }

  /** Waits between rounds of connection attempts. Skips the wait if the session is closing. */
  async #pause(ms: number): Promise<void> {
    if (this.#closing !== null) return;
    await new Promise<void>((resolve) => {
      const cancel = this.world.after(ms, resolve);
      this.#wake = () => {
        cancel();
        resolve();
      };
    });
    this.#wake = () => {};
  }

  get #isLongOutage(): boolean {
    return this.world.nowMs() - this.#disconnectedMs > this.#timeoutMs;
  }

  /** Opens one connection and uses it until it closes. */
  async #connectOnce(): Promise<void> {
    // A server with older data drops the connection without giving a reason. Suspect this once the session
    // timeout has elapsed, or after the first failure if there is no other server to try.
    const suspectsDataLoss = this.#isLongOutage || (this.#servers.length === 1 && this.#servers.isRoundOver);
    const server = this.#servers.take();
    // An address may be a load balancer that still routes to a dead server. Early attempts therefore leave
    // time for another one. Later attempts are not shortened, because DNS or the network may just be slow.
    const isEarly = Math.abs(this.world.nowMs() - this.#disconnectedMs) < this.#timeoutMs / 3;
    const attempts = Math.max(this.#servers.length, isEarly ? 3 : 1);
    const connection = new ServerConnection(
      this.world,
      server,
      Math.max(welcomeMsMin, this.#timeoutMs / attempts),
      {
        onEvent: (event, zxid) => this.#entrance.onEvent(event, zxid),
        onAnswer: (zxid, provenMs) => {
          if (provenMs !== null) this.proof.note(provenMs);
          // Until the watches are restored, a newer zxid would hide the events that they missed.
          if (this.#connection !== null && zxid > this.#lastZxid) this.#lastZxid = zxid;
        },
      },
    );
    connection.lastXid = this.#lastXid;
    this.#drop = () => connection.drop(new Error("the session has ended"));
    try {
      await this.#enter(connection, server, suspectsDataLoss);
      // The session may have ended during the handshake.
      if (this.#end === null) this.#connected(connection);
    } catch (error) {
      connection.drop(asError(error));
    }
    const sinceMs = this.world.nowMs();
    this.#note(await connection.ended);
    this.#lastXid = connection.lastXid;
    this.#connection = null;
    // Keep backing off if a server drops every connection immediately.
    if (this.#state !== "connecting" && this.world.nowMs() - sinceMs > goodMs) this.#servers.wasGood();
    if (this.#end !== null) return;
    this.#keepUnanswered(connection.takeUnanswered());
    if (this.#state === "connecting") return;
    this.#disconnectedMs = this.world.nowMs();
    this.#become("connecting");
  }

  #become(state: SessionState): void {
    this.#state = state;
    for (const listener of this.#listeners) listener(state);
  }

  #note(reason: Error): void {
    this.#reasons = [...this.#reasons, reason].slice(-Math.min(reasonsMax, this.#servers.length));
    this.#uselessTries = reason instanceof LastingFault ? this.#uselessTries + 1 : 0;
    if (this.#id === 0n && this.#uselessTries >= this.#servers.length) this.#resolveHopeless(reason);
  }

  async #enter(
    connection: ServerConnection,
    server: ServerAddress,
    suspectsDataLoss: boolean,
  ): Promise<void> {
    const sinceZxid = this.#lastZxid;
    const welcome = await connection.open(
      {
        // Send 0 so that a lagging server also responds. The client then compares the zxids itself.
        lastZxidSeen: suspectsDataLoss ? 0n : sinceZxid,
        timeOut: this.#options.sessionTimeoutMs,
        sessionId: this.#isKnown ? this.#id : 0n,
        passwd: this.#password,
      },
      // A read-only server cannot resume a session created by the quorum, and may even report a recent one as
      // expired.
      this.#options.readOnly && !this.#isKnown,
    );
    if (welcome.timeOut <= 0) return this.#finish("expired", new SessionExpiredError());
    this.#know(welcome);
    this.#isReadOnly = welcome.isReadOnly;
    const ask: Ask = async (type, record, xid) => {
      const call = new Call(type, "", record);
      connection.send(call, xid);
      void connection.ended.then((reason) => call.fail(reason));
      return call.answer;
    };
    try {
      await this.#entrance.logIn(ask, server);
      if (suspectsDataLoss && (await hasLostData(ask, sinceZxid))) {
        this.proof.revoke();
        // Otherwise, the session's restored ephemeral znodes would remain until it times out.
        await ask(OpCode.closeSession, {}).catch(() => {});
        const why = "the session has expired because the servers came back with older data; connect again";
        return this.#finish("expired", new SessionExpiredError("", why));
      }
      await this.#entrance.renewWatches(ask, sinceZxid, this.#isLongOutage);
    } catch (error) {
      if (error instanceof AuthFailedError || error instanceof SessionClosedRequireAuthError)
        this.#finish("auth-failed", error);
      throw error;
    }
  }

  #connected(connection: ServerConnection): void {
    this.#connection = connection;
    this.#become(this.#isReadOnly ? "read-only" : "connected");
    this.#resolveOpened();
    if (this.#isReadOnly) void this.#leaveReadOnly(connection);
    const waiting = this.#waiting;
    this.#waiting = new Fifo();
    for (let call = waiting.shift(); call !== null; call = waiting.shift())
      if (!call.isSettled) connection.send(call);
  }

  /** Switches to a read-write server as soon as one is available. */
  async #leaveReadOnly(connection: ServerConnection): Promise<void> {
    const request = {
      lastZxidSeen: this.#lastZxid,
      timeOut: this.#options.sessionTimeoutMs,
      sessionId: 0n,
      passwd: new Uint8Array(16),
    };
    const welcome = await findWritable(this.world, this.#servers, request, connection.ended);
    if (welcome === null) return;
    this.#know(welcome);
    connection.drop(new Error("another server takes writes"));
  }

  #know(welcome: Welcome): void {
    this.#id = welcome.sessionId;
    this.#password = welcome.passwd ?? this.#password;
    this.#timeoutMs = welcome.timeOut;
    this.#isKnown ||= !welcome.isReadOnly;
  }

  /**
   * Requeues unanswered reads at the front of the queue. Writes that were sent fail, because their outcome is
   * unknown.
   */
  #keepUnanswered(calls: readonly AnyCall[]): void {
    const waiting = new Fifo<AnyCall>();
    for (const call of calls) {
      if (call.isSettled) continue;
      call.lose();
      if (call.isRepeatable || !call.wasSent || call === this.#closing) {
        call.wasSent = false;
        waiting.push(call);
      }
      // A read-only server cannot have applied the write.
      else call.fail(this.#isReadOnly ? new NotReadOnlyError(call.path) : lossOf(call));
    }
    for (const call of this.#waiting) waiting.push(call);
    this.#waiting = waiting;
  }

  #finish(reason: SessionEnd["reason"], error: ZooKeeperError): void {
    if (this.#end !== null) return;
    if (reason === "closed" && this.#expiry !== null) return this.#finish("expired", this.#expiry);
    this.#end = { reason, error };
    const connection = this.#connection;
    this.#wake();
    this.#drop();
    for (const call of [...(connection?.takeUnanswered() ?? []), ...this.#waiting]) call.fail(error);
    this.#waiting.clear();
    this.#resolveEnd(this.#end);
    this.#become(reason);
  }
}

/**
 * Returns true if the ensemble assigns a zxid that the client has already seen. A low zxid in the reply to a
 * read or a sync proves nothing: followers lack the zxid that starts an epoch, a read-only server may have
 * exposed an uncommitted transaction, and a deposed ZooKeeper leader still responds to a sync.
 */
async function hasLostData(ask: Ask, seenZxid: bigint): Promise<boolean> {
  if (seenZxid === 0n) return false;
  // Try a read first, because an up-to-date server may be unable to commit.
  const read = await ask(OpCode.exists, { path: "/", watch: false }).catch(unless(NoAuthError, { zxid: 0n }));
  if (read.zxid >= seenZxid) return false;
  // A quorum commits this transaction even if the check fails, and it changes nothing.
  const { zxid } = await ask(OpCode.multi, multiOps([{ check: "/" }], String));
  return zxid <= seenZxid;
}

function lossOf({ path, bytes, isSuspect }: AnyCall): ConnectionLossError {
  const why = isSuspect
    ? "the connection was lost at this request repeatedly"
    : `the connection was lost at a request of ${bytes} bytes; servers take no more than jute.maxbuffer, ` +
      `which is ${requestBytesUsual} by default`;
  if (!isSuspect && bytes <= requestBytesUsual) return new ConnectionLossError(path);
  const error = new ConnectionLossError(path, path === "" ? why : `${path}: ${why}`);
  // `keepSession` does not retry an oversized request.
  return Object.assign(error, { isOversized: bytes > requestBytesUsual });
}
