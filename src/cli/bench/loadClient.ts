import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { createHistogram } from "node:perf_hooks";
import { connect as connectTls, type ConnectionOptions } from "node:tls";
import { errorCodeName } from "../../../protocol/errorCodes.ts";
import { FrameSplitter } from "../../../protocol/frameSplitter.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import type { Codec } from "../../../protocol/jute/schema.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { ConnectRequest, ConnectResponse, Empty } from "../../../protocol/records/client.ts";
import { clearTimeout, monotonicMs, setTimeout } from "../../node/realTime.ts";
import { enableDirectIo } from "../../node/socketInput.ts";
import { tryWrite } from "../../node/socketOutput.ts";
import { disableIssuerLookup } from "../../node/tlsIssuerCycles.ts";

/** Upper bound of the histogram, about two minutes. Higher latencies are clamped. */
const maxLatencyMicros = 2 ** 27;

/** A latency histogram in milliseconds, backed by Node's HDR histogram. Accurate to about one percent. */
export class LatencyHistogram {
  readonly #histogram = createHistogram({ highest: maxLatencyMicros, figures: 2 });
  #maxMs = 0;

  get count(): number {
    return this.#histogram.count;
  }

  get maxMs(): number {
    return this.#maxMs;
  }

  record(latencyMs: number): void {
    this.#histogram.record(Math.min(Math.max(1, Math.round(latencyMs * 1000)), maxLatencyMicros));
    if (latencyMs > this.#maxMs) this.#maxMs = latencyMs;
  }

  /** Returns the latency in ms at a quantile in (0, 1], or NaN if the histogram is empty. */
  getQuantileMs(quantile: number): number {
    if (this.count === 0) return Number.NaN;
    return Math.min(this.#histogram.percentile(quantile * 100) / 1000, this.#maxMs);
  }
}

/** Address of a server. */
export interface Address {
  readonly host: string;
  readonly port: number;
  /** The source address of an unencrypted connection. By default, the operating system chooses it. */
  readonly localAddress?: string;
  /** Options for Node's `tls.connect`. If omitted, the connection is unencrypted. */
  readonly tls?: ConnectionOptions;
}

/** A workload: the requests to send, the concurrency, and either a deadline or a total count. */
export interface LoadSpec {
  /** Returns the request at the given zero-based index. */
  readonly getRequest: (index: number) => LoadRequest;
  readonly outstanding: number;
  /** Deadline, on the `performance.now` clock. May be changed while the workload runs. */
  deadlineMs?: number;
  readonly count?: number;
  readonly latencies?: LatencyHistogram;
}

const replyHeaderBytes = 16;
const maxReplyBytes = 64 * 1024 * 1024;
const notificationXid = -1;
const sessionTimeoutMs = 60_000;
/**
 * If the server is unresponsive for this long with requests outstanding, the session is considered expired.
 */
const replyTimeoutMs = sessionTimeoutMs;
/** Timeout for creating a session. A server may drop the connect request, as ZooKeeper occasionally does. */
const connectTimeoutMs = 10_000;

/**
 * A load-generating client that pipelines many requests on one session, at a cost of a few hundred
 * nanoseconds per request. It verifies each reply's xid, zxid and error code, and also the body if the
 * request specifies an expected body. Any error closes the client.
 */
export class LoadClient {
  readonly #socket: Socket;
  /** The socket's file descriptor if it uses direct I/O, or null if all I/O goes through the stream. */
  readonly #fd: number | null;
  readonly #frameSplitter: FrameSplitter;
  readonly #reader = new JuteReader(new Uint8Array(0));
  #isSessionOpen = false;
  #error: Error | null = null;
  #onDone: () => void = () => undefined;
  #onError: (error: Error) => void = () => undefined;
  /** Called for each watch event. */
  onEvent: (() => void) | null = null;

  #loadSpec: LoadSpec = { getRequest: () => closeSessionRequest, outstanding: 0, count: 0 };
  /** Numbers of requests sent and replies received in the current workload. */
  #sentCount = 0;
  #replyCount = 0;
  /** In-flight requests and their send times, indexed by request number modulo `outstanding`. */
  #pendingRequests: LoadRequest[] = [];
  #sendTimesMs = new Float64Array(1);
  /** The current time, cached once per received chunk. */
  #nowMs = 0;
  #replyTimer: NodeJS.Timeout | undefined;
  #xidBase = 1;
  #lastZxid = -1n;
  #lastReplyBody: Uint8Array = new Uint8Array(0);
  #shouldRetainReplyBody = false;

  private constructor(socket: Socket, isSecure: boolean) {
    this.#socket = socket;
    socket.setNoDelay(true);
    this.#frameSplitter = new FrameSplitter(maxReplyBytes, {
      onFrame: (bytes, start, end) => this.#onFrame(bytes, start, end),
      onBadLength: (length) => this.#fail(new Error(`invalid reply length ${length}`)),
    });
    socket.on("data", (chunk: Buffer) => this.#onData(chunk, chunk.length));
    this.#fd = isSecure
      ? null
      : enableDirectIo(socket, {
          onInput: (bytes, _start, end) => this.#onData(bytes, end),
          // Replies are only counted.
          canBorrowInput: () => true,
        });
    socket.on("error", (error) => this.#fail(error));
    socket.on("close", () => this.#fail(new Error("the server closed the connection")));
  }

  /**
   * Connects and opens a session. Rejects if the connection is refused or closes before the session is
   * established.
   */
  static async open({ host, port, localAddress, tls }: Address): Promise<LoadClient> {
    const socket =
      tls === undefined
        ? connect({ host, port, localAddress })
        : disableIssuerLookup(connectTls({ ...tls, host, port }));
    const connectTimer = setTimeout(
      () => socket.destroy(new Error(`session not established within ${connectTimeoutMs / 1000} s`)),
      connectTimeoutMs,
    );
    try {
      await once(socket, tls === undefined ? "connect" : "secureConnect");
      const client = new LoadClient(socket, tls !== undefined);
      await client.#openSession();
      return client;
    } finally {
      clearTimeout(connectTimer);
    }
  }

  #openSession(): Promise<void> {
    const writer = new JuteWriter(64);
    const frameStart = writer.beginFrame();
    ConnectRequest.write(writer, {
      protocolVersion: 0,
      lastZxidSeen: 0n,
      timeOut: sessionTimeoutMs,
      sessionId: 0n,
      passwd: new Uint8Array(16),
    });
    writer.writeBoolean(false);
    writer.endFrame(frameStart);
    return this.#waitForCompletion(() => this.#socket.write(writer.copy()));
  }

  #waitForCompletion(start: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#error !== null) return reject(this.#error);
      this.#onDone = resolve;
      this.#onError = reject;
      start();
    });
  }

  #fail(error: Error): void {
    if (this.#error !== null) return;
    this.#error = error;
    this.#frameSplitter.end();
    this.#socket.destroy();
    this.#onError(error);
  }

  /** Sends one request. Resolves with the body of its reply. */
  async request(request: LoadRequest): Promise<Uint8Array> {
    this.#shouldRetainReplyBody = true;
    await this.run({ getRequest: () => request, outstanding: 1, count: 1 });
    this.#shouldRetainReplyBody = false;
    return this.#lastReplyBody;
  }

  /**
   * Runs a workload. Only one workload can run at a time. Resolves with the number of requests once all
   * replies have arrived.
   */
  async run(spec: LoadSpec): Promise<number> {
    this.#xidBase = (this.#xidBase + this.#sentCount) & 0x3fffffff || 1;
    this.#loadSpec = spec;
    this.#sentCount = 0;
    this.#replyCount = 0;
    this.#sendTimesMs = new Float64Array(spec.outstanding);
    this.#nowMs = monotonicMs();
    this.#checkReplyTimeout();
    try {
      await this.#waitForCompletion(() => {
        this.#fillPipeline();
        // Nothing is sent if the deadline has already passed, which can happen with thousands of clients.
        if (this.#sentCount === 0) this.#onDone();
      });
    } finally {
      clearTimeout(this.#replyTimer);
    }
    return this.#replyCount;
  }

  /**
   * Fails if the server is unresponsive. Cheaper than a socket timeout, which Node restarts on every read.
   */
  readonly #checkReplyTimeout = (): void => {
    const remainingMs = this.#nowMs + replyTimeoutMs - monotonicMs();
    if (remainingMs > 0) this.#replyTimer = setTimeout(this.#checkReplyTimeout, remainingMs);
    else this.#fail(new Error(`no response within ${replyTimeoutMs / 1000} s`));
  };

  /** Sends as many requests as the concurrency limit allows, in a single write. */
  #fillPipeline(): void {
    const { getRequest, outstanding, deadlineMs = Number.POSITIVE_INFINITY, count } = this.#loadSpec;
    const startIndex = this.#sentCount;
    const endIndex = Math.min(this.#replyCount + outstanding, count ?? Number.POSITIVE_INFINITY);
    if (startIndex >= endIndex || this.#nowMs >= deadlineMs) return;
    let totalBytes = 0;
    for (let i = startIndex; i < endIndex; i++) {
      const nextRequest = getRequest(i);
      this.#pendingRequests[i % outstanding] = nextRequest;
      totalBytes += nextRequest.frame.length;
    }
    const bytes = Buffer.allocUnsafe(totalBytes);
    let offset = 0;
    for (let i = startIndex; i < endIndex; i++) {
      const { frame } = this.#pendingRequests[i % outstanding];
      bytes.set(frame, offset);
      bytes.writeInt32BE(this.#getXid(i), offset + xidOffset);
      offset += frame.length;
      this.#sendTimesMs[i % outstanding] = this.#nowMs;
    }
    this.#sentCount = endIndex;
    const sentBytes = this.#fd === null ? 0 : tryWrite(this.#socket, this.#fd, bytes);
    if (sentBytes < bytes.length) this.#socket.write(bytes.subarray(sentBytes));
  }

  #getXid(index: number): number {
    return (this.#xidBase + index) & 0x7fffffff;
  }

  #onData(bytes: Uint8Array, length: number): void {
    this.#nowMs = monotonicMs();
    const previousReplyCount = this.#replyCount;
    this.#frameSplitter.pushRange(bytes, 0, length);
    if (this.#error !== null || !this.#isSessionOpen || this.#replyCount === previousReplyCount) return;
    this.#fillPipeline();
    if (this.#replyCount === this.#sentCount) this.#onDone();
  }

  #onFrame(bytes: Uint8Array, start: number, end: number): boolean {
    const reader = this.#reader;
    reader.reset(bytes, start, end);
    const errorMessage = this.#isSessionOpen
      ? this.#handleReply(reader, bytes, start, end)
      : this.#handleConnectResponse(reader);
    if (errorMessage === null) return true;
    this.#fail(new Error(errorMessage));
    return false;
  }

  #handleConnectResponse(reader: JuteReader): string | null {
    const { timeOut } = ConnectResponse.read(reader);
    if (timeOut <= 0) return "the server rejected the session";
    this.#isSessionOpen = true;
    this.#onDone();
    return null;
  }

  /** Validates a reply. Returns an error message, or null if the reply is valid. */
  #handleReply(reader: JuteReader, bytes: Uint8Array, start: number, end: number): string | null {
    if (end - start < replyHeaderBytes) return `reply is too short: ${end - start} bytes`;
    const xid = reader.readInt();
    const zxid = reader.readLong();
    const err = reader.readInt();
    if (xid === notificationXid) {
      this.onEvent?.();
      return null;
    }
    const index = this.#replyCount;
    if (index >= this.#sentCount || xid !== this.#getXid(index))
      return `received an out-of-order reply with xid ${xid}`;
    const slot = index % this.#loadSpec.outstanding;
    const { name, expected, prefixWords } = this.#pendingRequests[slot];
    if (err !== 0) return `${name} failed with ${errorCodeName(err)}`;
    if (zxid < this.#lastZxid) return `the reply to ${name} has a lower zxid than the previous reply`;
    this.#lastZxid = zxid;
    const bodyOffset = start + replyHeaderBytes;
    if (expected.length !== null && expected.length !== end - bodyOffset)
      return `the reply to ${name} has ${end - bodyOffset} bytes, expected ${expected.length}`;
    const { prefix } = expected;
    let isMatch = true;
    for (let i = 0; i < prefixWords.length; i++) if (reader.readInt() !== prefixWords[i]) isMatch = false;
    for (let i = prefixWords.length * 4; i < prefix.length; i++)
      if (bytes[bodyOffset + i] !== prefix[i]) isMatch = false;
    if (!isMatch) return `the reply to ${name} has an unexpected body`;
    if (this.#shouldRetainReplyBody) this.#lastReplyBody = new Uint8Array(bytes.subarray(bodyOffset, end));
    this.#replyCount++;
    this.#loadSpec.latencies?.record(this.#nowMs - this.#sendTimesMs[slot]);
    return null;
  }

  /** Pauses reading until `resume` is called. */
  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** Closes the session and waits for the server to confirm. */
  async close(): Promise<void> {
    if (this.#error === null) await this.request(closeSessionRequest).catch(() => undefined);
    this.destroy();
  }

  /** Closes the connection, leaving the session open until it expires. */
  destroy(): void {
    this.#fail(new Error("closed"));
  }
}

/** Offset of the xid in a request frame, after the length prefix. */
const xidOffset = 4;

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
  /** The encoded request: length prefix, xid (0 as a placeholder), opcode and body. */
  readonly frame: Uint8Array;
  readonly expected: ExpectedBody;
  /**
   * `expected.prefix` as 32-bit words, which are much faster to compare than bytes. Any remaining bytes are
   * compared separately.
   */
  readonly prefixWords: Int32Array;

  constructor(name: string, frame: Uint8Array, expected: ExpectedBody) {
    this.name = name;
    this.frame = frame;
    this.expected = expected;
    const reader = new JuteReader(expected.prefix);
    this.prefixWords = Int32Array.from({ length: expected.prefix.length >> 2 }, () => reader.readInt());
  }

  static create<T>(
    name: string,
    opCode: number,
    codec: Codec<T>,
    record: T,
    expected: ExpectedBody = anyReplyBody,
  ): LoadRequest {
    const writer = new JuteWriter(256);
    const frameStart = writer.beginFrame();
    writer.writeInt(0);
    writer.writeInt(opCode);
    codec.write(writer, record);
    writer.endFrame(frameStart);
    return new LoadRequest(name, writer.copy(), expected);
  }
}

export const anyReplyBody: ExpectedBody = { length: null, prefix: new Uint8Array(0) };

const closeSessionRequest = new LoadRequest(
  "closeSession",
  LoadRequest.create("", OpCode.closeSession, Empty, {}).frame,
  {
    length: 0,
    prefix: new Uint8Array(0),
  },
);
