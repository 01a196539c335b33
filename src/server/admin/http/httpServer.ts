import {
  createServer as createHttpServer,
  type IncomingMessage,
  type Server as HttpServer,
  type ServerResponse,
} from "node:http";
import { createServer, type Socket } from "node:net";
import { clearInterval, monotonicMs, setInterval } from "../../../node/realTime.ts";
import type { ListenAddress } from "../../config/serverConfig.ts";
import { PortListener } from "../../net/portListener.ts";
import type { DescriptorReserve } from "../../runtime/limits/fileDescriptors.ts";
import type { AcceptedSocket, TlsAcceptor } from "../../tls/acceptor.ts";
import type { PeerCertificates } from "../../tls/certificateVerifier.ts";
import type { HttpRouter } from "./router.ts";

/**
 * Initial byte credit in the throughput calculation, so that a new connection is not immediately considered
 * slow.
 */
const throughputCreditBytes = 1024;

/** Tracks the state and throughput of one HTTP connection. */
export class HttpConnection {
  /** The accepted socket, before any TLS wrapping. */
  readonly rawSocket: Socket;
  /**
   * Whether the port was at its connection limit when this connection arrived. If so, only health checks are
   * allowed.
   */
  readonly isOverLimit: boolean;
  /** The client's certificates, if any. Only `CertificateAuthenticator` derives identities from them. */
  certificates: PeerCertificates | undefined;
  /** The socket used by the HTTP server. Differs from `rawSocket` when TLS is used. */
  #socket: Socket;
  #request: IncomingMessage | null = null;
  #response: ServerResponse | null = null;
  /**
   * Start time of the current phase: either waiting for a request, or handling a request and its response.
   */
  #phaseStartMs: number;
  #phaseStartBytesRead = 0;
  #phaseStartBytesSent = 0;
  #headersStartMs: number | null = null;

  constructor(rawSocket: Socket, isOverLimit: boolean, nowMs: number) {
    this.rawSocket = this.#socket = rawSocket;
    this.isOverLimit = isOverLimit;
    this.#phaseStartMs = nowMs;
  }

  /** Called when the connection is ready for HTTP, over TLS or plaintext. */
  onReady(socket: Socket, certificates: PeerCertificates | undefined, nowMs: number): void {
    this.#socket = socket;
    this.certificates = certificates;
    this.#beginPhase(nowMs);
  }

  /** Called when the request headers are complete. A body may follow. */
  onRequest(request: IncomingMessage, response: ServerResponse, nowMs: number): void {
    this.#request = request;
    this.#response = response;
    this.#beginPhase(nowMs);
  }

  /** Called when a response finishes. With pipelining, the next request may already have arrived. */
  onResponseEnd(response: ServerResponse, nowMs: number): void {
    if (this.#response !== response) return;
    this.#request = this.#response = null;
    this.#beginPhase(nowMs);
  }

  get hasActiveRequest(): boolean {
    return this.#request !== null;
  }

  /** Whether progress depends on the client sending or reading data. */
  get isWaitingForClient(): boolean {
    const request = this.#request;
    if (request === null || this.#socket.writableLength > 0) return true;
    return !request.complete && request.readableLength === 0;
  }

  /**
   * Returns the throughput of the current phase in bytes per second, or Infinity while the server is
   * preparing the response.
   */
  getThroughput(nowMs: number): number {
    if (!this.isWaitingForClient) return Infinity;
    const transferredBytes =
      this.#bytesRead - this.#phaseStartBytesRead + this.#bytesSent - this.#phaseStartBytesSent;
    return (1000 * (throughputCreditBytes + transferredBytes)) / Math.max(1, nowMs - this.#phaseStartMs);
  }

  /** Returns how long the request headers have been incomplete, or 0 if no headers are being received. */
  getIncompleteHeadersAgeMs(nowMs: number): number {
    const hasPartialHeaders = this.#request === null && this.#bytesRead > this.#phaseStartBytesRead;
    this.#headersStartMs = hasPartialHeaders ? (this.#headersStartMs ?? nowMs) : null;
    return nowMs - (this.#headersStartMs ?? nowMs);
  }

  get #bytesRead(): number {
    return this.#socket.bytesRead;
  }

  get #bytesSent(): number {
    return this.#socket.bytesWritten - this.#socket.writableLength;
  }

  #beginPhase(nowMs: number): void {
    this.#phaseStartMs = nowMs;
    this.#phaseStartBytesRead = this.#bytesRead;
    this.#phaseStartBytesSent = this.#bytesSent;
    this.#headersStartMs = null;
  }
}

/** Handles WebSocket upgrades. `HttpPort` stops tracking a connection once it is upgraded. */
export interface WebSocketHandler {
  /** Returns whether a path accepts WebSockets. On other paths, the Upgrade header is ignored. */
  hasPath(path: string): boolean;
  /** Takes over an upgrade request. `head` holds any bytes received after the request. */
  open(
    request: IncomingMessage,
    socket: Socket,
    head: Buffer,
    certificates: PeerCertificates | undefined,
  ): void;
  close(): void;
}

/** Connection handling options for an HTTP port. */
interface HttpPortOptions {
  /** Name for log lines, such as `AdminServer`. */
  readonly name: string;
  /** Maximum time to wait for an idle client. */
  readonly idleTimeoutMs: number;
  /** Time limit for receiving the request headers. Defaults to 30 s. */
  readonly headersTimeoutMs?: number;
  /** Accepts TLS connections. Null for plain HTTP. */
  readonly tls: Pick<TlsAcceptor, "acceptTls" | "acceptUnified" | "close"> | null;
  /** Whether a TLS port also accepts plain HTTP. */
  readonly allowsPlaintext: boolean;
  /** Called for each plaintext connection on a TLS port. */
  readonly onPlaintextConnection?: () => void;
  /** Called when the port closes. */
  readonly onClose?: () => void;
  /** Handles WebSocket upgrades, if the port supports them. */
  readonly webSockets?: WebSocketHandler | null;
}

/** The connection limit of a port, and the number of extra connections reserved for health checks. */
interface ConnectionLimits {
  readonly max: number;
  readonly reserved: number;
}

const defaultConnectionLimits: ConnectionLimits = { max: 250, reserved: 20 };
/** Limits that apply when file descriptors run low. A few connections remain available for monitoring. */
const lowDescriptorLimits: ConnectionLimits = { max: 4, reserved: 4 };

/**
 * When the port is at its connection limit, a connection below this throughput is closed to admit a new one.
 */
const minBytesPerSecond = 1000;
const defaultHeadersTimeoutMs = 30_000;

/**
 * An HTTP listener that binds to every address its host name resolves to. Connections time out when idle, but
 * uploads and downloads have no time limit, because a restore can take hours.
 *
 * DIFFERS: ZooKeeper does not limit the number of connections. Zabra does, to leave file descriptors for
 * clients and the transaction log.
 */
export class HttpPort {
  readonly #router: HttpRouter;
  readonly #descriptorReserve: DescriptorReserve;
  readonly #options: HttpPortOptions;
  readonly #httpServer: HttpServer;
  readonly #listener: PortListener;
  readonly #connections = new Set<HttpConnection>();
  /** Connections, keyed by the socket passed to the HTTP server. */
  readonly #connectionBySocket = new WeakMap<Socket, HttpConnection>();
  #headersTimeoutTimer: NodeJS.Timeout | undefined;

  constructor(
    router: HttpRouter,
    descriptorReserve: DescriptorReserve,
    options: HttpPortOptions,
    warn: (text: string) => void,
  ) {
    this.#router = router;
    this.#descriptorReserve = descriptorReserve;
    this.#options = options;
    // Disable Node's request timeouts, which would abort a long upload.
    const timeouts = { keepAliveTimeout: options.idleTimeoutMs, requestTimeout: 0, headersTimeout: 0 };
    const webSockets = options.webSockets ?? null;
    const shouldUpgradeCallback = (request: IncomingMessage): boolean => this.#canUpgrade(request);
    const httpOptions = { ...timeouts, shouldUpgradeCallback };
    this.#httpServer = createHttpServer(httpOptions, (request, response) =>
      this.#handleRequest(request, response),
    );
    if (webSockets !== null)
      this.#httpServer.on("upgrade", (request: IncomingMessage, socket: Socket, head: Buffer) =>
        this.#handleUpgrade(webSockets, request, socket, head),
      );
    this.#httpServer.timeout = options.idleTimeoutMs;
    this.#httpServer.on("timeout", (socket) => this.#onIdleTimeout(socket));
    this.#listener = new PortListener(() => createServer((socket) => this.accept(socket)), {
      onAddressSkipped: (message) => warn(`${options.name}: ${message}`),
      onAcceptError: (error) => descriptorReserve.onAcceptError(options.name, error),
    });
  }

  /** The bound port, or -1 before `open()`. */
  get port(): number {
    return this.#listener.address?.port ?? -1;
  }

  /** Starts listening. Rejects if the port cannot be bound. */
  async open(address: ListenAddress): Promise<void> {
    await this.#listener.open(address);
    const headersTimeoutMs = this.#options.headersTimeoutMs ?? defaultHeadersTimeoutMs;
    this.#headersTimeoutTimer = setInterval(
      () => this.#closeTimedOutConnections(headersTimeoutMs),
      headersTimeoutMs / 4,
    );
    this.#headersTimeoutTimer.unref();
  }

  /** Closes the port and all connections. */
  async close(): Promise<void> {
    clearInterval(this.#headersTimeoutTimer);
    const closePromise = this.#listener.close();
    for (const { rawSocket } of this.#connections) rawSocket.destroy();
    this.#options.tls?.close();
    this.#options.onClose?.();
    this.#options.webSockets?.close();
    await closePromise;
  }

  /** Serves a connection, which may have been accepted on another port. */
  accept(socket: Socket): void {
    socket.on("error", noop);
    const { max, reserved } = this.#descriptorReserve.isUsingReserve(socket)
      ? lowDescriptorLimits
      : defaultConnectionLimits;
    if (this.#connections.size >= max) this.#dropSlowestConnection(minBytesPerSecond);
    const isOverLimit = this.#connections.size >= max;
    if (this.#connections.size >= max + reserved && !this.#dropSlowestConnection(Infinity)) {
      this.#descriptorReserve.onAcceptError(
        this.#options.name,
        new Error("connection limit reached and no idle connection can be closed"),
      );
      return void socket.destroy();
    }
    const connection = new HttpConnection(socket, isOverLimit, monotonicMs());
    this.#connections.add(connection);
    socket.once("close", () => this.#connections.delete(connection));
    const { tls, allowsPlaintext } = this.#options;
    if (tls === null) return this.#serve(connection, { socket });
    const onReady = (acceptedSocket: AcceptedSocket): void => {
      if (!acceptedSocket.isSecure) this.#options.onPlaintextConnection?.();
      this.#serve(connection, acceptedSocket);
    };
    if (allowsPlaintext) tls.acceptUnified(socket, onReady, noop);
    else tls.acceptTls(socket, onReady, noop);
  }

  #serve(
    connection: HttpConnection,
    { socket, certificates }: Pick<AcceptedSocket, "socket" | "certificates">,
  ): void {
    connection.onReady(socket, certificates, monotonicMs());
    this.#connectionBySocket.set(socket, connection);
    this.#httpServer.emit("connection", socket);
  }

  #handleRequest(request: IncomingMessage, response: ServerResponse): void {
    const connection = this.#connectionBySocket.get(request.socket);
    if (connection === undefined) return void request.destroy();
    // Node 22 and later drop requests that are pipelined behind a declined upgrade. Close the connection so
    // that the client resends them.
    if (request.headers.upgrade !== undefined) response.setHeader("Connection", "close");
    connection.onRequest(request, response, monotonicMs());
    response.once("close", () => connection.onResponseEnd(response, monotonicMs()));
    this.#router.handle(request, response, connection);
  }

  #canUpgrade({ socket, headers, url = "" }: IncomingMessage): boolean {
    return (
      this.#connectionBySocket.get(socket)?.isOverLimit === false &&
      headers.upgrade?.toLowerCase() === "websocket" &&
      headers["transfer-encoding"] === undefined &&
      Number(headers["content-length"] ?? 0) === 0 &&
      this.#options.webSockets?.hasPath(url.split("?")[0]) === true
    );
  }

  #handleUpgrade(webSockets: WebSocketHandler, request: IncomingMessage, socket: Socket, head: Buffer): void {
    const connection = this.#connectionBySocket.get(socket);
    if (connection === undefined) return void socket.destroy();
    if (!this.#canUpgrade(request)) return this.#replayWithoutUpgrade(request, socket, head);
    this.#connections.delete(connection);
    socket.on("error", noop);
    socket.setTimeout(0);
    webSockets.open(request, socket, head, connection.certificates);
  }

  /**
   * Handles an upgrade request as an ordinary request. Java's HTTP client sends an Upgrade header with every
   * request. Node has stopped parsing HTTP on the connection, so the request is replayed without that header.
   *
   * Only used on Node versions without `shouldUpgradeCallback`, such as Node 20. The replay would fail on
   * Node 26, which consumes the body of an upgrade request.
   */
  #replayWithoutUpgrade(
    { method, url, httpVersion, rawHeaders }: IncomingMessage,
    socket: Socket,
    remainingBytes: Buffer,
  ): void {
    const lines = [`${method} ${url} HTTP/${httpVersion}`];
    for (let i = 0; i < rawHeaders.length; i += 2)
      if (rawHeaders[i].toLowerCase() !== "upgrade") lines.push(`${rawHeaders[i]}: ${rawHeaders[i + 1]}`);
    const head = Buffer.from(`${lines.join("\r\n")}\r\n\r\n`, "latin1");
    socket.unshift(Buffer.concat([head, remainingBytes]));
    this.#httpServer.emit("connection", socket);
  }

  /**
   * Closes the slowest connection if its throughput is below the threshold, so that idle or slow clients
   * cannot lock out other clients. Returns true if a connection was closed.
   *
   * @param thresholdBytesPerSecond If Infinity, only connections with no active request are considered.
   */
  #dropSlowestConnection(thresholdBytesPerSecond: number): boolean {
    const nowMs = monotonicMs();
    let slowestConnection: HttpConnection | null = null;
    let minThroughput = thresholdBytesPerSecond;
    for (const connection of this.#connections) {
      if (thresholdBytesPerSecond === Infinity && connection.hasActiveRequest) continue;
      const throughput = connection.getThroughput(nowMs);
      if (throughput >= minThroughput) continue;
      minThroughput = throughput;
      slowestConnection = connection;
    }
    if (slowestConnection === null) return false;
    this.#connections.delete(slowestConnection);
    slowestConnection.rawSocket.destroy();
    return true;
  }

  /** Closes connections that started a request but did not complete its headers in time. */
  #closeTimedOutConnections(headersTimeoutMs: number): void {
    const nowMs = monotonicMs();
    for (const connection of this.#connections)
      if (connection.getIncompleteHeadersAgeMs(nowMs) >= headersTimeoutMs) connection.rawSocket.destroy();
  }

  /** Handles an idle timeout. The connection stays open if the server is still preparing the response. */
  #onIdleTimeout(socket: Socket): void {
    if (this.#connectionBySocket.get(socket)?.isWaitingForClient === false)
      socket.setTimeout(this.#options.idleTimeoutMs);
    else socket.destroy();
  }
}

function noop(): void {
  // Nothing to do: a socket closes itself after an error, and the TLS acceptor logs failed handshakes.
}
