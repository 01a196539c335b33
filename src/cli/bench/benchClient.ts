import { once } from "node:events";
import { connect, type Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { errorCodeName } from "../../../protocol/errors.ts";
import { FrameSplitter } from "../../../protocol/frames.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { ConnectRequest, ConnectResponse, Empty } from "../../../protocol/records/client.ts";
import type { Durations } from "./durations.ts";
import { clearTimeout, setTimeout, steadyMs } from "../../node/realTime.ts";
import type { Codec } from "../../../protocol/jute/schema.ts";

/** Address of a server. */
export interface Address {
  readonly host: string;
  readonly port: number;
  /** Options for Node's `tls.connect`. If omitted, the connection is unencrypted. */
  readonly tls?: ConnectionOptions;
}

/** A workload: the requests to send, the concurrency, and either a deadline or a total count. */
export interface LoadOrder {
  /** Returns the request at the given zero-based index. */
  readonly request: (index: number) => LoadRequest;
  readonly outstanding: number;
  /** Deadline, on the `performance.now` clock. */
  readonly untilMs?: number;
  readonly count?: number;
  readonly latencies?: Durations;
}

const replyHeaderBytes = 16;
const replyBytesMax = 64 * 1024 * 1024;
const eventXid = -1;
const sessionTimeoutMs = 60_000;
/**
 * If the server is unresponsive for this long with requests outstanding, the session is considered expired.
 */
const silentMsMax = sessionTimeoutMs;
/** Timeout for creating a session. A server may drop the connect request, as ZooKeeper occasionally does. */
const patienceMs = 10_000;

/**
 * A load-generating client that pipelines many requests on one session, at a cost of a few hundred
 * nanoseconds per request. It verifies each reply's xid, zxid and error code, and also the body if the
 * request specifies an expected body. Any error closes the client.
 */
export class LoadClient {
  readonly #socket: Socket;
  readonly #splitter: FrameSplitter;
  readonly #reader = new JuteReader(new Uint8Array(0));
  #isOpen = false;
  #error: Error | null = null;
  #onDone: () => void = () => undefined;
  #onFailed: (error: Error) => void = () => undefined;
  /** Called for each watch event. */
  onEvent: (() => void) | null = null;

  #order: LoadOrder = { request: () => ends, outstanding: 0, count: 0 };
  /** Both counters apply to the current workload. */
  #sent = 0;
  #answered = 0;
  /** In-flight requests and their send times, indexed by request number modulo `outstanding`. */
  #pending: LoadRequest[] = [];
  #sentMs = new Float64Array(1);
  /** The clock is read once per input chunk. */
  #nowMs = 0;
  #xidBase = 1;
  #lastZxid = -1n;
  #body: Uint8Array = new Uint8Array(0);
  #keepsBody = false;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.setNoDelay(true);
    this.#splitter = new FrameSplitter(replyBytesMax, {
      onFrame: (bytes, start, end) => this.#onFrame(bytes, start, end),
      onBadLength: (length) => this.#fail(new Error(`a reply claims to have ${length} bytes`)),
    });
    socket.on("data", (chunk: Buffer) => this.#take(chunk));
    socket.on("error", (error) => this.#fail(error));
    socket.on("close", () => this.#fail(new Error("the server closed the connection")));
    socket.on("timeout", () => this.#fail(new Error(`no answer within ${silentMsMax / 1000} s`)));
  }

  /** Rejects if the connection is refused or closes before the session is established. */
  static async open({ host, port, tls }: Address): Promise<LoadClient> {
    const connectTls = tls === undefined ? null : (await import("node:tls")).connect;
    const socket = connectTls === null ? connect(port, host) : connectTls({ ...tls, host, port });
    const late = setTimeout(
      () => socket.destroy(new Error(`no session within ${patienceMs / 1000} s`)),
      patienceMs,
    );
    try {
      await once(socket, connectTls === null ? "connect" : "secureConnect");
      const client = new LoadClient(socket);
      await client.#openSession();
      return client;
    } finally {
      clearTimeout(late);
    }
  }

  #openSession(): Promise<void> {
    const writer = new JuteWriter(64);
    const mark = writer.beginFrame();
    ConnectRequest.write(writer, {
      protocolVersion: 0,
      lastZxidSeen: 0n,
      timeOut: sessionTimeoutMs,
      sessionId: 0n,
      passwd: new Uint8Array(16),
    });
    writer.writeBoolean(false);
    writer.endFrame(mark);
    return this.#settled(() => this.#socket.write(writer.copy()));
  }

  #settled(begin: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#error !== null) return reject(this.#error);
      this.#onDone = resolve;
      this.#onFailed = reject;
      begin();
    });
  }

  #fail(error: Error): void {
    if (this.#error !== null) return;
    this.#error = error;
    this.#splitter.end();
    this.#socket.destroy();
    this.#onFailed(error);
  }

  /** Sends one request. Resolves with the body of its reply. */
  async ask(request: LoadRequest): Promise<Uint8Array> {
    this.#keepsBody = true;
    await this.run({ request: () => request, outstanding: 1, count: 1 });
    this.#keepsBody = false;
    return this.#body;
  }

  /**
   * Runs a workload. Only one workload can run at a time. Resolves with the number of requests once all
   * replies have arrived.
   */
  async run(order: LoadOrder): Promise<number> {
    this.#xidBase = (this.#xidBase + this.#sent) & 0x3fffffff || 1;
    this.#order = order;
    this.#sent = 0;
    this.#answered = 0;
    this.#sentMs = new Float64Array(order.outstanding);
    this.#socket.setTimeout(silentMsMax);
    await this.#settled(() => {
      this.#nowMs = steadyMs();
      this.#send();
      // With thousands of clients, the deadline may pass before the last client starts.
      if (this.#sent === 0) this.#onDone();
    });
    this.#socket.setTimeout(0);
    return this.#answered;
  }

  /** Sends as many requests as the concurrency limit allows, in a single write. */
  #send(): void {
    const { request, outstanding, untilMs = Number.POSITIVE_INFINITY, count } = this.#order;
    const first = this.#sent;
    const last = Math.min(this.#answered + outstanding, count ?? Number.POSITIVE_INFINITY);
    if (first >= last || this.#nowMs >= untilMs) return;
    let size = 0;
    for (let i = first; i < last; i++) {
      const next = request(i);
      this.#pending[i % outstanding] = next;
      size += next.frame.length;
    }
    const bytes = Buffer.allocUnsafe(size);
    let at = 0;
    for (let i = first; i < last; i++) {
      const { frame } = this.#pending[i % outstanding];
      bytes.set(frame, at);
      bytes.writeInt32BE(this.#xidOf(i), at + xidOffset);
      at += frame.length;
      this.#sentMs[i % outstanding] = this.#nowMs;
    }
    this.#sent = last;
    this.#socket.write(bytes);
  }

  #xidOf(index: number): number {
    return (this.#xidBase + index) & 0x7fffffff;
  }

  #take(chunk: Buffer): void {
    this.#nowMs = steadyMs();
    const before = this.#answered;
    this.#splitter.push(chunk);
    if (this.#error !== null || !this.#isOpen || this.#answered === before) return;
    this.#send();
    if (this.#answered === this.#sent) this.#onDone();
  }

  #onFrame(bytes: Uint8Array, start: number, end: number): boolean {
    const reader = this.#reader;
    reader.reset(bytes, start, end);
    const wrong = this.#isOpen ? this.#reply(reader, bytes, start, end) : this.#connected(reader);
    if (wrong === null) return true;
    this.#fail(new Error(wrong));
    return false;
  }

  #connected(reader: JuteReader): string | null {
    const { timeOut } = ConnectResponse.read(reader);
    if (timeOut <= 0) return "the server refused the session";
    this.#isOpen = true;
    this.#onDone();
    return null;
  }

  /** Validates a reply. Returns an error message, or null if the reply is valid. */
  #reply(reader: JuteReader, bytes: Uint8Array, start: number, end: number): string | null {
    if (end - start < replyHeaderBytes) return `a reply has ${end - start} bytes`;
    const xid = reader.readInt();
    const zxid = reader.readLong();
    const err = reader.readInt();
    if (xid === eventXid) {
      this.onEvent?.();
      return null;
    }
    const index = this.#answered;
    if (index >= this.#sent || xid !== this.#xidOf(index))
      return `a reply has the xid ${xid}, which is out of order`;
    const slot = index % this.#order.outstanding;
    const { name, expected, words } = this.#pending[slot];
    if (err !== 0) return `${name} was answered with ${errorCodeName(err)}`;
    if (zxid < this.#lastZxid) return `${name} was answered with a lower zxid than the reply before it`;
    this.#lastZxid = zxid;
    const body = start + replyHeaderBytes;
    if (expected.length !== null && expected.length !== end - body)
      return `${name} was answered with ${end - body} bytes, not ${expected.length}`;
    const { prefix } = expected;
    let isRight = true;
    for (let i = 0; i < words.length; i++) if (reader.readInt() !== words[i]) isRight = false;
    for (let i = words.length * 4; i < prefix.length; i++) if (bytes[body + i] !== prefix[i]) isRight = false;
    if (!isRight) return `${name} was answered with other bytes than expected`;
    if (this.#keepsBody) this.#body = new Uint8Array(bytes.subarray(body, end));
    this.#answered++;
    this.#order.latencies?.add(this.#nowMs - this.#sentMs[slot]);
    return null;
  }

  /** Pauses reading until `listen` is called. */
  lookAway(): void {
    this.#socket.pause();
  }

  listen(): void {
    this.#socket.resume();
  }

  /** Closes the session and waits for the server to confirm. */
  async close(): Promise<void> {
    if (this.#error === null) await this.ask(ends).catch(() => undefined);
    this.drop();
  }

  /** Closes the connection, leaving the session open until it expires. */
  drop(): void {
    this.#fail(new Error("closed"));
  }
}

/** Offset of the xid in a request frame, after the length prefix. */
export const xidOffset = 4;

/** Expected body of a reply. */
export interface ExpectedBody {
  /** Length in bytes. Null if any length is valid. */
  readonly length: number | null;
  /** The first bytes of the body. */
  readonly prefix: Uint8Array;
}

/** A pre-encoded request that can be sent many times, along with its expected reply. */
export class LoadRequest {
  /** Operation and znode path, for error messages. */
  readonly name: string;
  /** Length, xid (0 as a placeholder), opcode and body. */
  readonly frame: Uint8Array;
  readonly expected: ExpectedBody;
  /**
   * The expected prefix as 32-bit words, which are much faster to compare. Excludes up to three trailing
   * bytes.
   */
  readonly words: Int32Array;

  constructor(name: string, frame: Uint8Array, expected: ExpectedBody) {
    this.name = name;
    this.frame = frame;
    this.expected = expected;
    const reader = new JuteReader(expected.prefix);
    this.words = Int32Array.from({ length: expected.prefix.length >> 2 }, () => reader.readInt());
  }

  static of<T>(
    name: string,
    opCode: number,
    body: Codec<T>,
    record: T,
    expected: ExpectedBody = anyBody,
  ): LoadRequest {
    const writer = new JuteWriter(256);
    const mark = writer.beginFrame();
    writer.writeInt(0);
    writer.writeInt(opCode);
    body.write(writer, record);
    writer.endFrame(mark);
    return new LoadRequest(name, writer.copy(), expected);
  }
}

export const anyBody: ExpectedBody = { length: null, prefix: new Uint8Array(0) };

const ends = new LoadRequest("closeSession", LoadRequest.of("", OpCode.closeSession, Empty, {}).frame, {
  length: 0,
  prefix: new Uint8Array(0),
});
