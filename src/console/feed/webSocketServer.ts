import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { WebSocketServer, type WebSocket } from "ws";
import type { AccessGuard } from "../../server/admin/auth.ts";
import { identifyCaller } from "../../server/admin/forwardedHeaders.ts";
import type { AdminContext } from "../../server/admin/http/context.ts";
import { rejectWebSocket } from "../../server/admin/http/requestChecks.ts";
import type { ClientStream } from "../../server/net/clientSocket.ts";
import type { PeerCertificates } from "../../server/tls/certificateVerifier.ts";
import { isCertificateMissing, missingCertificateMessage, type WebSocketPeer } from "./feedAccess.ts";
import { FeedHub } from "./feedConnections.ts";
import { ReadOnlyFilter } from "./readOnlyFilter.ts";

const lengthPrefixBytes = 4;
/** WebSocket close codes (RFC 6455). */
const normalClosureCode = 1000;
const unsupportedDataCode = 1003;

/**
 * Adapts a WebSocket to an ordinary client connection. Each binary message is one frame without its length
 * prefix, which this stream adds.
 *
 * The server stops reading from the socket while its read buffer is full, and a write completes only when the
 * kernel has accepted the bytes. All limits of the client port therefore also apply to WebSockets.
 */
class WebSocketStream extends Duplex implements ClientStream {
  readonly #webSocket: WebSocket;
  readonly rawSocket: Socket;
  readonly #maxFrameBytes: number;
  readonly #readOnlyFilter: ReadOnlyFilter | null;
  #flushedBytes = 0;

  /**
   * @param socket The underlying socket, which may be a TLS socket.
   * @param maxFrameBytes The message size limit of `webSocket`, which rejects longer messages.
   * @param readOnlyFilter Null if the client is allowed to write.
   */
  constructor(
    webSocket: WebSocket,
    socket: Socket,
    maxFrameBytes: number,
    readOnlyFilter: ReadOnlyFilter | null,
  ) {
    super({ highWaterMark: 64 * 1024 });
    this.#webSocket = webSocket;
    this.rawSocket = socket;
    this.#maxFrameBytes = maxFrameBytes;
    this.#readOnlyFilter = readOnlyFilter;
    webSocket.on("message", (data, isBinary) => this.#onMessage(data, isBinary));
    webSocket.on("error", (error) => this.#onError(error));
    webSocket.on("close", () => this.push(null));
    // The WebSocket does not close while a client that has half-closed the connection leaves replies unread.
    socket.on("end", () => this.push(null));
    socket.on("timeout", () => this.emit("timeout"));
  }

  get bytesWritten(): number {
    return this.#flushedBytes + this.writableLength;
  }

  setTimeout(timeoutMs: number, callback?: () => void): this {
    if (callback !== undefined) this.once("timeout", callback);
    this.rawSocket.setTimeout(timeoutMs);
    return this;
  }

  /** Closes the connection after all pending data has been sent. */
  destroySoon(): void {
    this.end();
    if (this.writableFinished) this.destroy();
    else this.once("finish", () => this.destroy());
  }

  #onMessage(data: unknown, isBinary: boolean): void {
    if (!isBinary || !Buffer.isBuffer(data))
      return this.#webSocket.close(unsupportedDataCode, "only binary messages are supported");
    const request = this.#readOnlyFilter?.filterRequest(data) ?? data;
    const frame = Buffer.allocUnsafe(lengthPrefixBytes + request.length);
    frame.writeInt32BE(request.length);
    request.copy(frame, lengthPrefixBytes);
    this.#pushFrame(frame);
  }

  #pushFrame(frame: Buffer): void {
    if (!this.readableEnded && !this.destroyed && !this.push(frame)) this.#webSocket.pause();
  }

  /** Handles a WebSocket error. The WebSocket closes automatically afterward. */
  #onError(error: Error): void {
    if (!("code" in error) || error.code !== "WS_ERR_UNSUPPORTED_MESSAGE_LENGTH") return;
    // The length of an oversized message is unknown. Push a length prefix above the limit, so that
    // `ClientListener` logs the oversized packet.
    const lengthPrefix = Buffer.alloc(lengthPrefixBytes);
    lengthPrefix.writeInt32BE(Math.min(this.#maxFrameBytes + 1, 0x7fffffff));
    this.#pushFrame(lengthPrefix);
  }

  override _read(): void {
    if (this.#webSocket.isPaused) this.#webSocket.resume();
  }

  /** @param chunk Complete frames, each with its length prefix. */
  override _write(chunk: Buffer, _encoding: string, callback: (error?: Error | null) => void): void {
    const socket = this.rawSocket;
    const finish = (error?: Error | null): void => {
      this.#flushedBytes += chunk.length;
      callback(error);
    };
    socket.cork();
    for (let offset = 0; offset < chunk.length;) {
      const start = offset + lengthPrefixBytes;
      offset = start + chunk.readInt32BE(offset);
      const reply = chunk.subarray(start, offset);
      this.#webSocket.send(
        this.#readOnlyFilter?.filterReply(reply) ?? reply,
        offset < chunk.length ? undefined : finish,
      );
    }
    socket.uncork();
  }

  override _final(callback: (error?: Error | null) => void): void {
    if (this.#webSocket.readyState === this.#webSocket.CLOSED) return callback();
    this.#webSocket.once("close", () => callback());
    this.#webSocket.close(normalClosureCode);
  }

  override _destroy(error: Error | null, callback: (error?: Error | null) => void): void {
    this.#webSocket.terminate();
    callback(error);
  }
}

/** Maximum number of consoles connected to one server. */
const maxConsoleConnections = 20;
/** Maximum size of a message from a console. Znode paths can be long. */
const maxConsoleMessageBytes = 256 * 1024;
/** WebSocket close code (RFC 6455). */
const tryAgainLaterCode = 1013;

/** Minimum time between warnings about missing certificates. An open console retries every second. */
const warningIntervalMs = 600_000;

/** A connection that has requested a WebSocket upgrade. */
interface UpgradeRequest {
  readonly request: IncomingMessage;
  readonly socket: Socket;
  /** Bytes received after the upgrade request. */
  readonly head: Buffer;
  readonly certificates: PeerCertificates | undefined;
}

/** Upgrades connections to WebSockets and routes them by URL path. */
export class WebSocketRouter {
  readonly #context: AdminContext;
  readonly #maxFrameBytes: number;
  readonly #clientServer: WebSocketServer;
  readonly #consoleServer = new WebSocketServer({ noServer: true, maxPayload: maxConsoleMessageBytes });
  readonly #accessGuard: AccessGuard;
  readonly #feedHub: FeedHub;
  #lastWarningMs = -Infinity;

  constructor(context: AdminContext, accessGuard: AccessGuard) {
    this.#feedHub = new FeedHub(context, accessGuard);
    this.#accessGuard = accessGuard;
    this.#context = context;
    this.#maxFrameBytes = context.config.limits.juteMaxBufferBytes;
    this.#clientServer = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: this.#maxFrameBytes,
    });
  }

  async open({ request, socket, head, certificates }: UpgradeRequest): Promise<void> {
    const caller = identifyCaller(request, this.#context.config.auth.useXForwardedFor);
    const {
      identities,
      error = "",
      isDenied,
    } = await this.#accessGuard.certificateAuthenticator.authenticate(certificates, caller.clientAddress);
    if (isCertificateMissing(this.#context, identities)) {
      const { clock, log } = this.#context;
      if (clock.monotonicMs - this.#lastWarningMs >= warningIntervalMs) {
        this.#lastWarningMs = clock.monotonicMs;
        log.warn(`rejected a WebSocket from ${caller.name}: ${missingCertificateMessage}`);
      }
      return rejectWebSocket(socket, 403, missingCertificateMessage);
    }
    const peer = { caller, certificates, certificateIds: identities };
    if (request.url?.startsWith("/console/") === true)
      return this.#consoleServer.handleUpgrade(request, socket, head, (webSocket) =>
        this.#acceptConsole(webSocket, peer),
      );
    // An operator whose certificate only the AdminServer trusts can still authenticate with a password.
    if (isDenied === true) return rejectWebSocket(socket, 403, error);
    this.#clientServer.handleUpgrade(request, socket, head, (webSocket) =>
      this.#acceptClient(webSocket, socket, peer),
    );
  }

  /** Admits a WebSocket client through the same path as a TCP client. */
  #acceptClient(webSocket: WebSocket, socket: Socket, { caller, certificateIds }: WebSocketPeer): void {
    // A socket that is already closed has no address.
    if (caller.clientAddress === "" || !this.#context.descriptors.canAcceptClient(socket))
      return webSocket.terminate();
    const hasNoEphemerals = (sessionId: bigint): boolean =>
      (this.#context.stateMachines.core?.tree.getEphemeralCount(sessionId) ?? 0) === 0;
    const readOnlyFilter =
      this.#context.config.admin?.isConsoleReadOnly === true ? new ReadOnlyFilter(hasNoEphemerals) : null;
    const stream = new WebSocketStream(webSocket, socket, this.#maxFrameBytes, readOnlyFilter);
    const isSecure = "encrypted" in socket;
    const origin = {
      remoteAddress: caller.clientAddress,
      remotePort: socket.remotePort ?? 0,
      secure: isSecure,
      authIds: certificateIds,
    };
    // `secure` is false because any TLS layer is below the WebSocket, not in this stream.
    this.#context.clients.admit({ socket: stream, secure: false, origin });
  }

  #acceptConsole(webSocket: WebSocket, peer: WebSocketPeer): void {
    if (this.#consoleServer.clients.size > maxConsoleConnections)
      webSocket.close(tryAgainLaterCode, "too many console connections");
    else this.#feedHub.addConnection(webSocket, peer);
  }

  close(): void {
    for (const webSocket of this.#consoleServer.clients) webSocket.terminate();
    this.#feedHub.close();
    this.#clientServer.close();
    this.#consoleServer.close();
  }
}
