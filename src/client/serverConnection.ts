import { ErrorCode, errorCodeName } from "../../protocol/errors.ts";
import { Xid } from "../../protocol/flags.ts";
import { FrameSplitter } from "../../protocol/frames.ts";
import { JuteReader } from "../../protocol/jute/reader.ts";
import { JuteWriter } from "../../protocol/jute/writer.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { ConnectRequest, ConnectResponse, ReplyHeader, WatcherEvent } from "../../protocol/records/client.ts";
import { Fifo } from "../core/fifo.ts";
import { asError } from "../core/thrown.ts";
import { afterReading } from "./afterReading.ts";
import { requestBytesUsual, type AnyCall } from "./call.ts";
import type { ClientWorld, Link, ServerAddress } from "./clientWorld.ts";
import { foreignProtocol, LastingFault } from "./lastingFault.ts";
import { ConnectionLossError, errorOfCode } from "./zooKeeperErrors.ts";

/** Maximum response size in bytes. This is enough for a list of several million children. */
const replyBytesMax = 256 * 1024 * 1024;
/**
 * Requests issued in the same tick are batched in a write buffer. The buffer is discarded if it grows beyond
 * this size.
 */
const bufferBytesKept = 64 * 1024;

/** Length of a `ReplyHeader`, in bytes. */
const headerBytes = 16;

/** The server's handshake response. `timeOut` is 0 if the session has ended. */
export interface Welcome extends ConnectResponse {
  /** True if the server is partitioned from the quorum and serves only reads. */
  readonly isReadOnly: boolean;
}

/** Callbacks through which a connection notifies its session. */
export interface ConnectionEvents {
  onEvent(event: WatcherEvent, zxid: bigint): void;
  /**
   * Called for each response. If the response required a quorum, `provenMs` is a time at which the session
   * was known to be alive. Otherwise, it is null.
   */
  onAnswer(zxid: bigint, provenMs: number | null): void;
}

/** A connection to one server. Handles the handshake, ordered requests and responses, pings, and shutdown. */
export class ServerConnection {
  /** Resolves with the reason when the connection closes. Never rejects. */
  readonly ended: Promise<Error>;
  /**
   * The xid of the last request. The session's next connection continues from this value, because a follower
   * matches a transaction to its request by session and xid, and could otherwise mistake a delayed write for
   * a new request.
   */
  lastXid = 0;
  readonly #world: ClientWorld;
  readonly #events: ConnectionEvents;
  readonly #link: Link;
  readonly #splitter: FrameSplitter;
  readonly #sent = new Fifo<AnyCall>();
  /** Requests that are held back until the earlier requests have been answered. */
  readonly #kept = new Fifo<AnyCall>();
  /** True if no other request may be sent until the in-flight request is answered. */
  #isReserved = false;
  /** The largest request size that this server is known to accept, in bytes. */
  #bytesTaken = requestBytesUsual;
  /** The requests batched in the current tick and not yet flushed. */
  #unwritten: AnyCall[] = [];
  #out = new JuteWriter(1024);
  #onWelcome: ((welcome: Welcome) => void) | null = null;
  #end: (reason: Error) => void = () => {};
  #isWriting = false;
  #hasEnded = false;
  #timeoutMs: number;
  #sentMs: number;
  #heardMs: number;
  #pingMs: number | null = null;
  #cancelCheck: () => void = () => {};

  /** @param welcomeMs Timeout for the server's handshake response. */
  constructor(world: ClientWorld, server: ServerAddress, welcomeMs: number, events: ConnectionEvents) {
    this.#world = world;
    this.#events = events;
    this.#timeoutMs = welcomeMs;
    this.#sentMs = this.#heardMs = world.nowMs();
    this.ended = new Promise((resolve) => (this.#end = resolve));
    const onFrame = (bytes: Uint8Array, start = 0, end = bytes.length): boolean =>
      this.#take(new JuteReader(bytes, start, end, replyBytesMax));
    this.#splitter = new FrameSplitter(replyBytesMax, {
      onFrame,
      onBadLength: (length) => this.#refuse(length),
    });
    this.#link = world.open(server, {
      onBytes: (bytes) => {
        // Even part of a large response shows that the server is alive.
        this.#heardMs = world.nowMs();
        const foreign = this.#onWelcome === null ? undefined : foreignProtocol(bytes);
        if (foreign === undefined) this.#splitter.push(bytes);
        else this.drop(new LastingFault(foreign));
      },
      onFrame: (frame) => {
        this.#heardMs = world.nowMs();
        onFrame(frame);
      },
      onClosed: (reason) => this.#close(reason),
    });
    const silence = new Error(`no answer within ${Math.round(welcomeMs)} ms`);
    this.#cancelCheck = afterReading(world, welcomeMs, () => this.drop(silence));
  }

  /** Requests a new session or resumes an existing one. Rejects if the connection closes first. */
  async open(request: Omit<ConnectRequest, "protocolVersion">, readOnly: boolean): Promise<Welcome> {
    const welcome = new Promise<Welcome>((resolve) => (this.#onWelcome = resolve));
    const mark = this.#out.beginFrame();
    ConnectRequest.write(this.#out, { protocolVersion: 0, ...request });
    this.#out.writeBoolean(readOnly);
    this.#out.endFrame(mark);
    this.#writeSoon();
    return Promise.race([
      welcome,
      this.ended.then((reason) => {
        throw reason;
      }),
    ]);
  }

  /**
   * Sends a request, preserving order. A request that might cause the server to close the connection is sent
   * on its own, so that it cannot cause other requests to fail. If the connection closes before the response
   * arrives, `takeUnanswered` returns the request.
   */
  send(call: AnyCall, xid?: number): void {
    if (this.#kept.length === 0 && this.#sendNow(call, xid)) return;
    call.keep();
    this.#kept.push(call);
  }

  /** Waits for a response with xid 0, whose request reaches the server through another channel. */
  expect(call: AnyCall): void {
    this.#sent.push(call);
  }

  /** Returns false if the request must be held back. */
  #sendNow(call: AnyCall, xid = this.#nextXid()): boolean {
    const isIdle = this.#sent.length === 0;
    // The request's size is known only if it has been encoded before.
    const isRisky = call.isSuspect || call.bytes > this.#bytesTaken;
    if (this.#isReserved || (isRisky && !isIdle)) return false;
    const start = this.#out.length;
    try {
      this.#write(xid, call.type, call);
    } catch (error) {
      this.#out.truncate(start);
      call.fail(error);
      return true;
    }
    call.bytes = this.#out.length - start - 4;
    const isLong = call.bytes > this.#bytesTaken;
    if (isLong && !isIdle) {
      this.#out.truncate(start);
      return false;
    }
    this.#isReserved = isLong || isRisky;
    call.xid = xid;
    call.sentMs = this.#world.nowMs();
    this.#sent.push(call);
    this.#unwritten.push(call);
    return true;
  }

  #sendKept(): void {
    for (let call = this.#kept.first(); call !== null; call = this.#kept.first()) {
      if (!call.isSettled && !this.#sendNow(call)) return;
      this.#kept.shift();
    }
  }

  /** Closes the connection without notifying the server. */
  drop(reason: Error): void {
    if (this.#hasEnded) return;
    this.#link.drop();
    this.#close(reason);
  }

  /** Returns the unanswered requests, oldest first. Call this after the connection has closed. */
  takeUnanswered(): AnyCall[] {
    const calls = [...this.#sent, ...this.#kept];
    this.#sent.clear();
    this.#kept.clear();
    return calls;
  }

  #nextXid(): number {
    return (this.lastXid = (this.lastXid + 1) & 0x7fffffff);
  }

  #write(xid: number, type: OpCode, body: Pick<AnyCall, "write"> | null): void {
    if (this.#hasEnded) return;
    const mark = this.#out.beginFrame();
    this.#out.writeInt(xid);
    this.#out.writeInt(type);
    body?.write(this.#out);
    this.#out.endFrame(mark);
    this.#writeSoon();
  }

  /** Flushes all requests issued in the current tick in a single write. */
  #writeSoon(): void {
    if (this.#isWriting) return;
    this.#isWriting = true;
    void Promise.resolve().then(() => {
      this.#isWriting = false;
      if (this.#hasEnded) return;
      this.#sentMs = this.#world.nowMs();
      for (const call of this.#unwritten) call.wasSent = true;
      this.#unwritten = [];
      this.#link.send(this.#out.copy());
      if (this.#out.capacity > bufferBytesKept) this.#out = new JuteWriter(1024);
      this.#out.clear();
    });
  }

  #take(reader: JuteReader): boolean {
    try {
      if (this.#onWelcome === null) this.#answered(reader);
      else this.#welcomed(reader, this.#onWelcome);
    } catch (error) {
      this.drop(asError(error));
    }
    return !this.#hasEnded;
  }

  #welcomed(reader: JuteReader, onWelcome: (welcome: Welcome) => void): void {
    this.#onWelcome = null;
    reader.keeper = copyOf;
    // A read-only server rejects a session that would have to be known to the quorum.
    if (reader.remaining === headerBytes) throw new Error(refusalOf(ReplyHeader.read(reader)));
    const response = ConnectResponse.read(reader);
    // Servers before 3.4 do not send the read-only byte.
    const isReadOnly = reader.remaining > 0 && reader.readBoolean();
    this.#timeoutMs = response.timeOut;
    this.#cancelCheck();
    if (response.timeOut > 0) this.#check();
    onWelcome({ ...response, isReadOnly });
  }

  #answered(reader: JuteReader): void {
    const { xid, zxid, err } = ReplyHeader.read(reader);
    if (xid === Xid.NOTIFICATION) return this.#events.onEvent(WatcherEvent.read(reader), zxid);
    if (xid === Xid.PING) {
      this.#pingMs = null;
      // A ping reply can overtake events, so its zxid does not count as seen.
      return this.#events.onAnswer(0n, null);
    }
    const call = this.#sent.first();
    if (call?.xid !== xid)
      throw new Error(`the server has answered request ${xid} instead of ${call?.xid ?? "none"}`);
    this.#sent.shift();
    // Authentication happens before the watches are restored, so its zxid does not count as seen either.
    const seenZxid = call.type === OpCode.auth || call.type === OpCode.sasl ? 0n : zxid;
    this.#events.onAnswer(seenZxid, err === 0 && call.needsMajority ? call.sentMs : null);
    reader.keeper = copyOf;
    if (err === 0) call.succeed(reader, zxid);
    else call.fail(errorOfCode(err, call.path));
    if (this.#isReserved) {
      this.#isReserved = false;
      this.#bytesTaken = Math.max(this.#bytesTaken, call.bytes);
    }
    if (this.#kept.length > 0) this.#sendKept();
  }

  /** Closes the connection after an invalid response length. */
  #refuse(length: number): void {
    const call = this.#onWelcome === null ? this.#sent.first() : null;
    // Fail the request, because a retry would produce an equally large response.
    if (length > replyBytesMax)
      call?.fail(
        new ConnectionLossError(
          call.path,
          `${call.path}: the answer has ${length} bytes, and the client takes no more than ${replyBytesMax}`,
        ),
      );
    this.drop(new Error(`an answer claims to have ${length} bytes`));
  }

  /**
   * Sends a ping after a third of the timeout without sending anything. Drops the connection after two thirds
   * of the timeout without receiving anything.
   */
  #check(): void {
    const nowMs = this.#world.nowMs();
    const thirdMs = this.#timeoutMs / 3;
    if (nowMs - this.#heardMs >= 2 * thirdMs)
      return this.drop(new Error(`the server was silent for ${Math.round(nowMs - this.#heardMs)} ms`));
    // Also ping when nothing has been received, so that a healthy server has a chance to respond.
    const pingDueMs = Math.min(this.#sentMs, this.#heardMs) + thirdMs;
    if (this.#pingMs === null && nowMs >= pingDueMs) {
      this.#pingMs = nowMs;
      this.#write(Xid.PING, OpCode.ping, null);
    }
    const dueMs = this.#pingMs === null ? pingDueMs : Math.min(this.#heardMs + thirdMs, nowMs) + thirdMs;
    this.#cancelCheck = afterReading(this.#world, Math.max(1, dueMs - nowMs), () => this.#check());
  }

  #close(reason: Error): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#cancelCheck();
    this.#splitter.end();
    this.#end(reason);
  }
}

function refusalOf({ err }: ReplyHeader): string {
  if (err !== ErrorCode.NOTREADONLY) return `the server refuses the session: ${errorCodeName(err)}`;
  return "the server is cut off from the others, and opens new sessions only with localSessionsEnabled=true";
}

/** Copies the range, because a view would retain the entire chunk read from the socket. */
function copyOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const copy = new Uint8Array(end - start);
  copy.set(bytes.subarray(start, end));
  return copy;
}
