import type { AcceptedClient, ClientStream } from "../../server/net/acceptedClient.ts";
import { disableWritev } from "../../node/nodeInternals.ts";
import { wordOf } from "../../server/fourLetter/wordNames.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import { Socket } from "node:net";
import { Duplex } from "node:stream";
import { FrameCutter } from "./frameCutter.ts";
import { HeldLine } from "./heldLine.ts";
import type { FaultKind } from "./faultForm.ts";
import { readRequest, readAnswer, readEvent, type AskedRequest, type Answer } from "./frameReader.ts";

/** A fault that was triggered by a request or a watch event. */
export interface Strike {
  readonly do: FaultKind;
  readonly ms: number;
  readonly code: number;
  /** True once the fault has been cleared. Any effect that is still pending is then skipped. */
  readonly isLifted: boolean;
}

/** The server side of a connection. */
export interface WireServer {
  readonly id: number;
  readonly frameBytesMax: number;
  /** Whether the server is running. A server that has stopped closes its connections. */
  isRunning(): boolean;
}

/** Callbacks through which a `FaultyWire` reports its activity. */
export interface WireHost {
  /** Called for each request as it arrives. Returns the fault to apply, if any. */
  asked(wire: FaultyWire, request: AskedRequest): Strike | null;
  /** Called just before a request is forwarded to the server. */
  passed(wire: FaultyWire, request: AskedRequest): void;
  /** Called when the server responds, whether or not the response will reach the client. */
  answered(wire: FaultyWire, request: AskedRequest, answer: Answer): void;
  /** Called when a session has been established and the connect response has been passed on to the client. */
  opened(wire: FaultyWire): void;
  /** Called when a watch fires. Returns the fault to apply to the event, if any. */
  fired(wire: FaultyWire, type: number, path: string): Strike | null;
  /** Called when the client disconnects or is forcibly disconnected. */
  left(wire: FaultyWire): void;
  /** Called when the server has closed the connection and the close is not hidden from the client. */
  released(wire: FaultyWire): void;
}

/** A request that is awaiting its response. */
interface Asked {
  readonly request: AskedRequest;
  readonly strike: Strike | null;
  /** Runs instead of the server's response, for a request that is never forwarded to the server. */
  readonly instead: ((zxid: bigint) => void) | null;
}

/** Maximum number of bytes buffered in each direction before backpressure is applied. */
const heldBytesMax = 1024 * 1024;
const lingerMs = 5000;

/**
 * A proxy that sits between a client's socket and the server and injects faults in both directions. The
 * server uses it as the client's socket.
 *
 *     client -> requests -> #toServer (delay queue) -> server
 *     client <- #toClient (delay queue) <- responses and events <- server
 */
export class FaultyWire extends Duplex implements ClientStream {
  bytesWritten = 0;
  #timer: NodeJS.Timeout | null = null;
  readonly address: string;
  readonly server: WireServer;
  /** True once the client has closed its side of the connection. */
  hasLeft = false;
  readonly #socket: ClientStream;
  readonly #isSecure: boolean;
  readonly #host: WireHost;
  readonly #toServer = new HeldLine();
  readonly #toClient = new HeldLine();
  readonly #requests: FrameCutter;
  readonly #answers: FrameCutter;
  #waiting: Asked[] = [];
  #isFirstRequest = true;
  #isFirstAnswer = true;
  /**
   * True once a request has been dropped or the connection closed. Later requests are not forwarded to the
   * server.
   */
  #isDeaf = false;
  /** The fault that is silently dropping this connection's traffic, if any. */
  #silencer: Strike | null = null;
  #isCut = false;
  #isOver = false;
  #lastZxid = 0n;
  /**
   * Collects the responses from a single server write, so that they are also sent to the client in a single
   * write.
   */
  #gathered: Buffer[] | null = null;
  /** Notifies the server that its final bytes have been sent. */
  #finished: (() => void) | null = null;
  /** Completes the server's write that is blocked by backpressure. */
  #taken: (() => void) | null = null;

  constructor({ socket, secure, origin }: AcceptedClient, server: WireServer, host: WireHost) {
    super();
    this.#socket = socket;
    this.#isSecure = secure;
    this.server = server;
    this.#host = host;
    this.address = `${origin.remoteAddress}:${origin.remotePort}`;
    const isFrame = (length: number): boolean =>
      length >= 0 && length <= server.frameBytesMax && !(this.#isFirstRequest && wordOf(length) !== null);
    const give = (bytes: Buffer): void => this.#toServer.add(() => this.#give(bytes), bytes.length);
    this.#requests = new FrameCutter(isFrame, { frame: (frame) => this.#request(frame), rest: give });
    this.#answers = new FrameCutter(() => !this.#requests.isRaw, {
      frame: (frame) => this.#answer(frame),
      rest: (bytes) => this.#toClient.add(() => this.#send(bytes), bytes.length),
    });
    if (secure) disableWritev(socket);
    // After sending a four-letter command, a client may half-close the connection and still wait for the
    // response.
    socket.allowHalfOpen = true;
    socket.on("data", (chunk: Buffer) => this.#arrived(chunk));
    socket.on("drain", () => this.#takeMore());
    socket.on("error", () => undefined);
    socket.on("end", () => this.#ended());
    socket.on("close", () => this.#gone());
  }

  /** Whether the connection's traffic is being dropped without the client being notified. */
  get isSilent(): boolean {
    return this.#silencer !== null;
  }

  // ---- from the client ---------------------------------------------------------------------------------

  #arrived(chunk: Buffer): void {
    if (this.isSilent || this.#isDeaf) return;
    this.#requests.push(chunk);
    if (this.#toServer.heldBytes > heldBytesMax) this.#socket.pause();
  }

  #request(frame: Buffer): void {
    if (this.isSilent || this.#isDeaf) return;
    const request = readRequest(frame.subarray(4), this.#isFirstRequest);
    this.#isFirstRequest = false;
    const strike = this.#host.asked(this, request);
    const instead = this.#insteadOf(request, strike);
    if (strike?.do === "silence") return;
    this.#waiting.push({ request, strike, instead });
    if (instead !== null) return this.#settle();
    const pass = (): void => {
      this.#host.passed(this, request);
      this.#give(frame);
    };
    if (strike?.do === "delay") this.#toServer.add(pass, frame.length, strike.ms, strike);
    else if (request.op === "ping") this.#toServer.pass(pass);
    else this.#toServer.add(pass, frame.length);
  }

  /** Returns the action that replaces the server's response, or null if the server should respond. */
  #insteadOf({ xid }: AskedRequest, strike: Strike | null): Asked["instead"] {
    switch (strike?.do) {
      case "drop-request":
      case "reset":
        this.#isDeaf = true;
        return () => this.cut(strike.do === "reset");
      case "error":
        return (zxid) => this.#send(errorAnswer(xid, zxid, strike.code));
      default:
        return null;
    }
  }

  #give(bytes: Buffer | null): void {
    if (this.#isOver || this.destroyed) return;
    if (bytes === null) this.#isOver = true;
    if (!this.push(bytes) && bytes !== null) this.#socket.pause();
  }

  override _read(): void {
    if (this.#toServer.heldBytes <= heldBytesMax) this.#socket.resume();
  }

  #ended(): void {
    this.hasLeft = true;
    this.#host.left(this);
    // The server has already closed its side, and only the silence fault kept the connection open.
    if (this.destroyed) return this.cut();
    this.#requests.end();
    this.#toServer.add(() => this.#give(null));
  }

  #gone(): void {
    this.#host.left(this);
    this.#toClient.clear();
    this.#takeMore();
    this.#finish();
    this.#toServer.add(() => this.#give(null));
  }

  // ---- from the server ---------------------------------------------------------------------------------

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.bytesWritten += chunk.length;
    if (this.isSilent) return done();
    this.#taken = done;
    this.#gathered = [];
    // Copy the chunk, because the server reuses its buffer.
    this.#answers.push(Buffer.from(chunk));
    const gathered = this.#gathered;
    this.#gathered = null;
    if (gathered.length > 0) this.#send(gathered.length === 1 ? gathered[0] : Buffer.concat(gathered));
    this.#takeMore();
  }

  #answer(frame: Buffer): void {
    const isFirst = this.#isFirstAnswer;
    this.#isFirstAnswer = false;
    const answer = readAnswer(frame.subarray(4), isFirst);
    const event = isFirst ? null : readEvent(frame.subarray(4), answer);
    if (event !== null) {
      const strike = this.#host.fired(this, event.type, event.path);
      return this.#toClient.add(() => this.#send(frame), frame.length, strike?.ms ?? 0, strike);
    }
    if (answer.zxid > this.#lastZxid) this.#lastZxid = answer.zxid;
    const at = this.#waiting.findIndex(
      ({ request, instead }) => instead === null && (isFirst || request.xid === answer.xid),
    );
    const [asked] = at === -1 ? [] : this.#waiting.splice(at, 1);
    if (asked !== undefined) this.#host.answered(this, asked.request, answer);
    const isLost = asked?.strike?.do === "lose-reply" && !asked.strike.isLifted;
    if (isLost) this.#toClient.add(() => this.cut());
    else if (asked?.request.op === "ping") this.#toClient.pass(() => this.#send(frame));
    else this.#toClient.add(() => this.#send(frame), frame.length);
    if (isFirst && answer.sessionId !== 0n) this.#host.opened(this);
    this.#settle();
  }

  /**
   * Runs the replacement action for each intercepted request that is not waiting behind an earlier request.
   */
  #settle(): void {
    for (let first = this.#waiting.at(0); first !== undefined; first = this.#waiting.at(0)) {
      const { instead } = first;
      if (instead === null) return;
      this.#waiting.shift();
      // Capture the zxid now. A later zxid would imply that the client has seen events that are still
      // delayed.
      const zxid = this.#lastZxid;
      this.#toClient.add(() => instead(zxid));
    }
  }

  #send(bytes: Buffer): void {
    if (this.#isCut || this.isSilent || this.#socket.destroyed) return;
    if (this.#gathered === null) this.#socket.write(bytes);
    else this.#gathered.push(bytes);
    if (this.#gathered === null) this.#takeMore();
  }

  #takeMore(): void {
    const { destroyed, writableNeedDrain } = this.#socket;
    if (!destroyed && (writableNeedDrain || this.#toClient.heldBytes > heldBytesMax)) return;
    const taken = this.#taken;
    this.#taken = null;
    taken?.();
  }

  override _final(done: () => void): void {
    if (this.isSilent || this.#socket.destroyed) return done();
    this.#finished = done;
    this.#toClient.add(() => this.#socket.end(() => this.#finish()));
  }

  #finish(): void {
    const finished = this.#finished;
    this.#finished = null;
    finished?.();
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    this.#toServer.clear();
    this.#toClient.clear();
    this.#takeMore();
    const isHidden = this.isSilent && !this.hasLeft && this.server.isRunning();
    if (!isHidden) this.#host.released(this);
    if (!isHidden && !this.#isCut) this.#socket.destroy();
    this.setTimeout(0);
    done(error);
  }

  /** Calls `then` after `ms`. The server uses this to limit how long flushing the final bytes may take. */
  setTimeout(ms: number, then?: () => void): this {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = ms === 0 || then === undefined || this.destroyed ? null : setTimeout(then, ms);
    return this;
  }

  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once("finish", () => this.destroy());
  }

  // ---- faults ------------------------------------------------------------------------------------------

  /** Closes the connection after flushing the data that has already been sent. */
  cut(isReset = false): void {
    if (this.#isCut) return;
    this.#isCut = true;
    this.#isDeaf = true;
    this.#sendGathered();
    const socket = this.#socket;
    if (isReset && !this.#isSecure && socket instanceof Socket) socket.resetAndDestroy();
    else if (this.isSilent) socket.destroy();
    else {
      socket.setTimeout(lingerMs, () => socket.destroy());
      socket.destroySoon();
    }
    this.#host.left(this);
    this.#toServer.clear();
    this.#toClient.clear();
    this.#give(null);
  }

  #sendGathered(): void {
    const gathered = this.#gathered ?? [];
    if (gathered.length > 0 && !this.#socket.destroyed) this.#socket.write(Buffer.concat(gathered));
    this.#gathered = this.#gathered === null ? null : [];
  }

  /** Drops all further traffic in both directions, but keeps the connection open until `cut` is called. */
  silence(silencer: Strike): void {
    this.#sendGathered();
    this.#silencer ??= silencer;
    this.#toClient.clear();
    this.#takeMore();
  }

  /**
   * Handles a cleared fault: releases any data that it delayed, and closes the connection if it was silenced
   * by that fault.
   */
  lifted(strike: Strike): void {
    if (this.#silencer === strike) return this.cut();
    this.#toServer.release(strike);
    this.#toClient.release(strike);
  }

  freeze(): void {
    this.#toServer.freeze();
    this.#toClient.freeze();
  }

  thaw(): void {
    this.#toServer.thaw();
    this.#toClient.thaw();
  }
}

/** Builds a response that contains only a reply header with an error code. */
function errorAnswer(xid: number, zxid: bigint, code: number): Buffer {
  const answer = Buffer.alloc(20);
  answer.writeInt32BE(16);
  answer.writeInt32BE(xid, 4);
  answer.writeBigInt64BE(zxid, 8);
  answer.writeInt32BE(code, 16);
  return answer;
}
