import { Socket } from "node:net";
import { Duplex } from "node:stream";
import { CreateMode, Xid } from "../../../protocol/flags.ts";
import { JuteError } from "../../../protocol/jute/juteError.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { getRequestCodec } from "../../../protocol/records/bodiesByOpcode.ts";
import {
  ConnectRequest,
  ConnectResponse,
  ReplyHeader,
  WatcherEvent,
} from "../../../protocol/records/client.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import { disableWritev } from "../../node/runtimeInternals.ts";
import { findCommand } from "../../server/admin/fourLetter/namesAndWhitelist.ts";
import type { AcceptedClient, ClientStream } from "../../server/net/clientSocket.ts";
import { DelayQueue } from "./delayQueue.ts";
import { getOpName, type OpName, type RequestPath, type TriggeredFault } from "./faults.ts";

/** Receives the output of a `PassthroughFramer`. */
interface FrameListener {
  /** Receives a frame, including its length prefix. */
  onFrame(bytes: Buffer): void;
  /** Receives unframed bytes. After the first call, the rest of the stream is also delivered here. */
  onRawBytes(bytes: Buffer): void;
}

/**
 * Splits a stream into frames, like `FrameSplitter` in protocol/frameSplitter.ts, but never discards data: an
 * invalid length prefix and everything after it are passed through unchanged.
 */
export class PassthroughFramer {
  readonly #listener: FrameListener;
  readonly #isValidLength: (length: number) => boolean;
  #chunks: Buffer[] = [];
  #bufferedBytes = 0;
  /** Size of the next frame in bytes, or 4 until its length prefix has been read. */
  #requiredBytes = 4;
  #isRaw = false;

  /** @param isValidLength Returns whether a length is valid for a frame. */
  constructor(isValidLength: (length: number) => boolean, listener: FrameListener) {
    this.#isValidLength = isValidLength;
    this.#listener = listener;
  }

  /** Whether framing has stopped and bytes are being passed through unchanged. */
  get isRaw(): boolean {
    return this.#isRaw;
  }

  push(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#bufferedBytes += chunk.length;
    if (this.#bufferedBytes < this.#requiredBytes && !this.#isRaw) return;
    let bytes = this.#takeBufferedBytes();
    while (!this.#isRaw && bytes.length >= 4) {
      const length = bytes.readInt32BE(0);
      if (!this.#isValidLength(length)) {
        this.#isRaw = true;
        break;
      }
      this.#requiredBytes = length + 4;
      if (bytes.length < this.#requiredBytes) break;
      const frame = bytes.subarray(0, this.#requiredBytes);
      bytes = bytes.subarray(this.#requiredBytes);
      this.#requiredBytes = 4;
      this.#listener.onFrame(frame);
    }
    if (bytes.length === 0) return;
    if (this.#isRaw) return this.#listener.onRawBytes(bytes);
    this.#chunks = [bytes];
    this.#bufferedBytes = bytes.length;
  }

  /** Ends the stream, passing through any incomplete frame. */
  end(): void {
    if (this.#bufferedBytes > 0) this.#listener.onRawBytes(this.#takeBufferedBytes());
  }

  #takeBufferedBytes(): Buffer {
    const bytes = this.#chunks.length === 1 ? this.#chunks[0] : Buffer.concat(this.#chunks);
    this.#chunks = [];
    this.#bufferedBytes = 0;
    return bytes;
  }
}

/** The fields of a request that are visible to tests. */
export interface ParsedRequest {
  readonly xid: number;
  /** Null for a request type that clients are not allowed to send. */
  readonly op: OpName | null;
  readonly paths: readonly RequestPath[];
  /** Paths on which the request sets a watch if it succeeds. */
  readonly watchedPaths: readonly string[];
  /** The session that a ConnectRequest tries to resume, or 0 in all other cases. */
  readonly sessionId: bigint;
}

/**
 * Parses a request without its length prefix. A malformed request is reported with no paths. It is still
 * forwarded unchanged, so the server handles it as usual.
 */
export function parseRequest(bytes: Uint8Array, isConnectRequest: boolean): ParsedRequest {
  const reader = new JuteReader(bytes, 0, bytes.length, Infinity);
  const defaults = { xid: 0, op: null, paths: [], watchedPaths: [], sessionId: 0n };
  if (isConnectRequest)
    return {
      ...defaults,
      op: "connect",
      sessionId: tryParse(() => ConnectRequest.read(reader).sessionId, 0n),
    };
  if (bytes.length < 8) return defaults;
  const xid = reader.readInt();
  const type = reader.readInt();
  return { ...defaults, xid, op: getOpName(type), ...tryParse(() => parseBody(reader, type), {}) };
}

function tryParse<T>(parse: () => T, fallback: T): T {
  try {
    return parse();
  } catch (error) {
    if (error instanceof JuteError) return fallback;
    throw error;
  }
}

/** Fields that are common to request bodies. */
interface RequestFields {
  readonly path?: string | null;
  readonly prefixPath?: string | null;
  readonly flags?: number;
  readonly watch?: boolean;
}

function parseBody(reader: JuteReader, type: number): Partial<ParsedRequest> {
  const record: unknown = getRequestCodec(type)?.read(reader);
  if (Array.isArray(record))
    return { paths: record.flatMap(({ record: opRecord }: MultiRequestOp) => extractPaths(opRecord)) };
  if (type === OpCode.setWatches || type === OpCode.setWatches2)
    return {
      watchedPaths: Object.values({ ...Object(record) }).flatMap((list) => (Array.isArray(list) ? list : [])),
    };
  const fields: RequestFields = { ...Object(record) };
  const paths = extractPaths(fields);
  const isSettingWatch = fields.watch === true || type === OpCode.addWatch;
  return { paths, watchedPaths: isSettingWatch ? paths.map(({ path }) => path) : [] };
}

const sequentialModes: ReadonlySet<number | undefined> = new Set([
  CreateMode.PERSISTENT_SEQUENTIAL,
  CreateMode.EPHEMERAL_SEQUENTIAL,
  CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL,
]);

function extractPaths({ prefixPath = null, path = prefixPath, flags }: RequestFields): RequestPath[] {
  return path === null ? [] : [{ path, isSequential: sequentialModes.has(flags) }];
}

/** A server response: the reply header, or the session fields for the connect response. */
export interface ParsedResponse {
  readonly xid: number;
  readonly zxid: bigint;
  readonly err: number;
  /**
   * The session ID from a connect response. 0 if the server rejected the session, and for all other
   * responses.
   */
  readonly sessionId: bigint;
  readonly timeoutMs: number;
}

const replyHeaderBytes = 16;

/** Parses a response without its length prefix. */
export function parseResponse(bytes: Uint8Array, isConnectResponse: boolean): ParsedResponse {
  const defaults = { xid: 0, zxid: 0n, err: 0, sessionId: 0n, timeoutMs: 0 };
  return tryParse(() => {
    if (!isConnectResponse) return { ...defaults, ...ReplyHeader.decode(bytes) };
    const { sessionId, timeOut: timeoutMs } = ConnectResponse.decode(bytes);
    return { ...defaults, sessionId, timeoutMs };
  }, defaults);
}

/** Returns the watch event in a server message, or null if the message is a regular response. */
export function parseWatchEvent(
  bytes: Uint8Array,
  { xid }: ParsedResponse,
): { type: number; path: string } | null {
  if (xid !== Xid.NOTIFICATION) return null;
  const { type, path } = WatcherEvent.decode(bytes, replyHeaderBytes);
  return { type, path: path ?? "" };
}

/** The server side of a connection. */
export interface ProxiedServer {
  readonly id: number;
  readonly maxFrameBytes: number;
  /** Whether the server is running. A server that has stopped closes its connections. */
  isRunning(): boolean;
}

/** Callbacks through which a `FaultProxy` reports its activity. */
export interface ProxyListener {
  /** Called for each request as it arrives. Returns the fault to apply, if any. */
  onRequest(proxy: FaultProxy, request: ParsedRequest): TriggeredFault | null;
  /** Called just before a request is forwarded to the server. */
  onForward(proxy: FaultProxy, request: ParsedRequest): void;
  /** Called when the server responds, whether or not the response will reach the client. */
  onResponse(proxy: FaultProxy, request: ParsedRequest, response: ParsedResponse): void;
  /** Called when a session has been established and the connect response has been passed on to the client. */
  onSessionOpened(proxy: FaultProxy): void;
  /** Called when a watch fires. Returns the fault to apply to the event, if any. */
  onWatchEvent(proxy: FaultProxy, type: number, path: string): TriggeredFault | null;
  /** Called when the client disconnects or is forcibly disconnected. */
  onDisconnect(proxy: FaultProxy): void;
  /**
   * Called when the server has closed the connection. Not called if a `silence` fault hides the close from
   * the client.
   */
  onServerClose(proxy: FaultProxy): void;
}

/** A request that is awaiting its response. */
interface PendingRequest {
  readonly request: ParsedRequest;
  readonly fault: TriggeredFault | null;
  /** Runs instead of the server's response, for a request that is never forwarded to the server. */
  readonly intercept: ((zxid: bigint) => void) | null;
}

/** Maximum number of bytes buffered in each direction before backpressure is applied. */
const maxBufferedBytes = 1024 * 1024;
const lingerMs = 5000;

/**
 * A proxy that sits between a client's socket and the server and injects faults in both directions. The
 * server uses the proxy as the client's socket.
 *
 *     client -> requests -> #toServer (delay queue) -> server
 *     client <- #toClient (delay queue) <- responses and events <- server
 */
export class FaultProxy extends Duplex implements ClientStream {
  bytesWritten = 0;
  #timeoutTimer: NodeJS.Timeout | null = null;
  readonly address: string;
  readonly server: ProxiedServer;
  /** True once the client has closed its side of the connection. */
  hasClientEnded = false;
  readonly #socket: ClientStream;
  readonly #isSecure: boolean;
  readonly #listener: ProxyListener;
  readonly #toServerQueue = new DelayQueue();
  readonly #toClient = new DelayQueue();
  readonly #requestFramer: PassthroughFramer;
  readonly #responseFramer: PassthroughFramer;
  #pendingRequests: PendingRequest[] = [];
  #isFirstRequest = true;
  #isFirstResponse = true;
  /**
   * True once a request has been dropped or the connection closed. Later requests are not forwarded to the
   * server.
   */
  #isDroppingRequests = false;
  /** The fault that is silently dropping this connection's traffic, if any. */
  #silenceFault: TriggeredFault | null = null;
  #isDisconnected = false;
  #hasPushedEof = false;
  #lastZxid = 0n;
  /** Collects the responses from one server write, so that the client also receives them in one write. */
  #responseBatch: Buffer[] | null = null;
  /** The pending `_final` callback, called once the server's last bytes have been sent. */
  #finalCallback: (() => void) | null = null;
  /** Callback for the server's write that is currently blocked by backpressure. */
  #writeCallback: (() => void) | null = null;

  constructor({ socket, secure, origin }: AcceptedClient, server: ProxiedServer, listener: ProxyListener) {
    super();
    this.#socket = socket;
    this.#isSecure = secure;
    this.server = server;
    this.#listener = listener;
    this.address = `${origin.remoteAddress}:${origin.remotePort}`;
    const isValidLength = (length: number): boolean =>
      length >= 0 &&
      length <= server.maxFrameBytes &&
      !(this.#isFirstRequest && findCommand(length) !== null);
    const forwardRawBytes = (bytes: Buffer): void =>
      this.#toServerQueue.add(() => this.#pushToServer(bytes), bytes.length);
    this.#requestFramer = new PassthroughFramer(isValidLength, {
      onFrame: (frame) => this.#handleRequest(frame),
      onRawBytes: forwardRawBytes,
    });
    this.#responseFramer = new PassthroughFramer(() => !this.#requestFramer.isRaw, {
      onFrame: (frame) => this.#handleResponse(frame),
      onRawBytes: (bytes) => this.#toClient.add(() => this.#sendToClient(bytes), bytes.length),
    });
    if (secure) disableWritev(socket);
    // After sending a four-letter command, a client may half-close the connection and still wait for the
    // response.
    socket.allowHalfOpen = true;
    socket.on("data", (chunk: Buffer) => this.#handleClientData(chunk));
    socket.on("drain", () => this.#resumeServerWrites());
    socket.on("error", () => undefined);
    socket.on("end", () => this.#handleClientEnd());
    socket.on("close", () => this.#handleClientClose());
  }

  /** Whether the connection's traffic is being dropped without the client being notified. */
  get isSilenced(): boolean {
    return this.#silenceFault !== null;
  }

  // ---- from the client ---------------------------------------------------------------------------------

  #handleClientData(chunk: Buffer): void {
    if (this.isSilenced || this.#isDroppingRequests) return;
    this.#requestFramer.push(chunk);
    if (this.#toServerQueue.queuedBytes > maxBufferedBytes) this.#socket.pause();
  }

  #handleRequest(frame: Buffer): void {
    if (this.isSilenced || this.#isDroppingRequests) return;
    const request = parseRequest(frame.subarray(4), this.#isFirstRequest);
    this.#isFirstRequest = false;
    const fault = this.#listener.onRequest(this, request);
    const intercept = this.#createInterceptor(request, fault);
    if (fault?.do === "silence") return;
    this.#pendingRequests.push({ request, fault, intercept });
    if (intercept !== null) return this.#runInterceptors();
    const forward = (): void => {
      this.#listener.onForward(this, request);
      this.#pushToServer(frame);
    };
    if (fault?.do === "delay") this.#toServerQueue.add(forward, frame.length, fault.ms, fault);
    else if (request.op === "ping") this.#toServerQueue.bypass(forward);
    else this.#toServerQueue.add(forward, frame.length);
  }

  /** Returns the action that replaces the server's response, or null if the server should respond. */
  #createInterceptor({ xid }: ParsedRequest, fault: TriggeredFault | null): PendingRequest["intercept"] {
    switch (fault?.do) {
      case "drop-request":
      case "reset":
        this.#isDroppingRequests = true;
        return () => this.disconnect(fault.do === "reset");
      case "error":
        return (zxid) => this.#sendToClient(createErrorResponse(xid, zxid, fault.code));
      default:
        return null;
    }
  }

  #pushToServer(bytes: Buffer | null): void {
    if (this.#hasPushedEof || this.destroyed) return;
    if (bytes === null) this.#hasPushedEof = true;
    if (!this.push(bytes) && bytes !== null) this.#socket.pause();
  }

  override _read(): void {
    if (this.#toServerQueue.queuedBytes <= maxBufferedBytes) this.#socket.resume();
  }

  #handleClientEnd(): void {
    this.hasClientEnded = true;
    this.#listener.onDisconnect(this);
    // Disconnect if the server has already closed its side and only the `silence` fault kept the connection
    // open.
    if (this.destroyed) return this.disconnect();
    this.#requestFramer.end();
    this.#toServerQueue.add(() => this.#pushToServer(null));
  }

  #handleClientClose(): void {
    this.#listener.onDisconnect(this);
    this.#toClient.clear();
    this.#resumeServerWrites();
    this.#runFinalCallback();
    this.#toServerQueue.add(() => this.#pushToServer(null));
  }

  // ---- from the server ---------------------------------------------------------------------------------

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.bytesWritten += chunk.length;
    if (this.isSilenced) return done();
    this.#writeCallback = done;
    this.#responseBatch = [];
    this.#responseFramer.push(chunk);
    const batch = this.#responseBatch;
    this.#responseBatch = null;
    if (batch.length > 0) this.#sendToClient(batch.length === 1 ? batch[0] : Buffer.concat(batch));
    this.#resumeServerWrites();
  }

  #handleResponse(frame: Buffer): void {
    const isConnectResponse = this.#isFirstResponse;
    this.#isFirstResponse = false;
    const response = parseResponse(frame.subarray(4), isConnectResponse);
    const event = isConnectResponse ? null : parseWatchEvent(frame.subarray(4), response);
    if (event !== null) {
      const fault = this.#listener.onWatchEvent(this, event.type, event.path);
      return this.#toClient.add(() => this.#sendToClient(frame), frame.length, fault?.ms ?? 0, fault);
    }
    if (response.zxid > this.#lastZxid) this.#lastZxid = response.zxid;
    const index = this.#pendingRequests.findIndex(
      ({ request, intercept }) => intercept === null && (isConnectResponse || request.xid === response.xid),
    );
    const [pendingRequest] = index === -1 ? [] : this.#pendingRequests.splice(index, 1);
    if (pendingRequest !== undefined) this.#listener.onResponse(this, pendingRequest.request, response);
    const isReplyDropped = pendingRequest?.fault?.do === "lose-reply" && !pendingRequest.fault.isCleared;
    if (isReplyDropped) this.#toClient.add(() => this.disconnect());
    else if (pendingRequest?.request.op === "ping") this.#toClient.bypass(() => this.#sendToClient(frame));
    else this.#toClient.add(() => this.#sendToClient(frame), frame.length);
    if (isConnectResponse && response.sessionId !== 0n) this.#listener.onSessionOpened(this);
    this.#runInterceptors();
  }

  /**
   * Runs the `intercept` actions of the requests at the head of the queue, which preserves response order.
   */
  #runInterceptors(): void {
    for (
      let firstRequest = this.#pendingRequests.at(0);
      firstRequest !== undefined;
      firstRequest = this.#pendingRequests.at(0)
    ) {
      const { intercept } = firstRequest;
      if (intercept === null) return;
      this.#pendingRequests.shift();
      // Capture the zxid now. A later zxid would imply that the client has seen events that are still
      // delayed.
      const zxid = this.#lastZxid;
      this.#toClient.add(() => intercept(zxid));
    }
  }

  #sendToClient(bytes: Buffer): void {
    if (this.#isDisconnected || this.isSilenced || this.#socket.destroyed) return;
    if (this.#responseBatch === null) this.#socket.write(bytes);
    else this.#responseBatch.push(bytes);
    if (this.#responseBatch === null) this.#resumeServerWrites();
  }

  #resumeServerWrites(): void {
    const { destroyed, writableNeedDrain } = this.#socket;
    if (!destroyed && (writableNeedDrain || this.#toClient.queuedBytes > maxBufferedBytes)) return;
    const callback = this.#writeCallback;
    this.#writeCallback = null;
    callback?.();
  }

  override _final(done: () => void): void {
    if (this.isSilenced || this.#socket.destroyed) return done();
    this.#finalCallback = done;
    this.#toClient.add(() => this.#socket.end(() => this.#runFinalCallback()));
  }

  #runFinalCallback(): void {
    const callback = this.#finalCallback;
    this.#finalCallback = null;
    callback?.();
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    this.#toServerQueue.clear();
    this.#toClient.clear();
    this.#resumeServerWrites();
    const isCloseHidden = this.isSilenced && !this.hasClientEnded && this.server.isRunning();
    if (!isCloseHidden) this.#listener.onServerClose(this);
    if (!isCloseHidden && !this.#isDisconnected) this.#socket.destroy();
    this.setTimeout(0);
    done(error);
  }

  /** Calls `onTimeout` after `ms`. The server uses this to time out a flush while closing the connection. */
  setTimeout(ms: number, onTimeout?: () => void): this {
    if (this.#timeoutTimer !== null) clearTimeout(this.#timeoutTimer);
    this.#timeoutTimer =
      ms === 0 || onTimeout === undefined || this.destroyed ? null : setTimeout(onTimeout, ms);
    return this;
  }

  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once("finish", () => this.destroy());
  }

  // ---- faults ------------------------------------------------------------------------------------------

  /** Closes the connection after flushing the responses that the server has already written. */
  disconnect(shouldReset = false): void {
    if (this.#isDisconnected) return;
    this.#isDisconnected = true;
    this.#isDroppingRequests = true;
    this.#flushResponseBatch();
    const socket = this.#socket;
    if (shouldReset && !this.#isSecure && socket instanceof Socket) socket.resetAndDestroy();
    else if (this.isSilenced) socket.destroy();
    else {
      socket.setTimeout(lingerMs, () => socket.destroy());
      socket.destroySoon();
    }
    this.#listener.onDisconnect(this);
    this.#toServerQueue.clear();
    this.#toClient.clear();
    this.#pushToServer(null);
  }

  #flushResponseBatch(): void {
    const batch = this.#responseBatch ?? [];
    if (batch.length > 0 && !this.#socket.destroyed) this.#socket.write(Buffer.concat(batch));
    this.#responseBatch = this.#responseBatch === null ? null : [];
  }

  /**
   * Drops all further traffic in both directions, but keeps the connection open until `disconnect` is called.
   */
  silence(fault: TriggeredFault): void {
    this.#flushResponseBatch();
    this.#silenceFault ??= fault;
    this.#toClient.clear();
    this.#resumeServerWrites();
  }

  /** Releases any data that a cleared fault delayed, or closes the connection if the fault silenced it. */
  onFaultCleared(fault: TriggeredFault): void {
    if (this.#silenceFault === fault) return this.disconnect();
    this.#toServerQueue.release(fault);
    this.#toClient.release(fault);
  }

  freeze(): void {
    this.#toServerQueue.freeze();
    this.#toClient.freeze();
  }

  unfreeze(): void {
    this.#toServerQueue.unfreeze();
    this.#toClient.unfreeze();
  }
}

/** Builds a response that contains only a reply header with an error code. */
function createErrorResponse(xid: number, zxid: bigint, code: number): Buffer {
  const response = Buffer.alloc(20);
  response.writeInt32BE(16);
  response.writeInt32BE(xid, 4);
  response.writeBigInt64BE(zxid, 8);
  response.writeInt32BE(code, 16);
  return response;
}
