import { createServer as createHttpServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { Server as HttpServer } from "node:http";
import { createServer, type Socket } from "node:net";
import type { AuthId } from "../../core/auth/authId.ts";
import type { ListenAddress } from "../config/serverConfig.ts";
import type { FileReserve } from "../limits/fileReserve.ts";
import { PortListener } from "../net/portListener.ts";
import { clearInterval, setInterval, steadyMs } from "../../node/realTime.ts";
import type { AcceptedSocket, TlsAcceptor } from "../tls/tlsAcceptor.ts";
import { HttpConnection } from "./httpConnection.ts";
import type { HttpRoutes } from "./httpRoutes.ts";

/** Handles WebSocket upgrades. An upgraded connection is no longer managed by the HTTP port. */
export interface WebSocketPaths {
  /** Returns whether a path accepts WebSockets. On other paths, the Upgrade header is ignored. */
  has(path: string): boolean;
  /** @param head Bytes received after the upgrade request. */
  open(request: IncomingMessage, socket: Socket, head: Buffer, identities: readonly AuthId[]): void;
  close(): void;
}

/** Connection handling options for an HTTP port. */
export interface HttpPortOptions {
  /** Name for log lines, such as `AdminServer`. */
  readonly name: string;
  /** Maximum time to wait for an idle client. */
  readonly idleMs: number;
  /** Time limit for receiving the request headers. Defaults to 30 s. */
  readonly headMs?: number;
  /** Accepts TLS connections. Null for plain HTTP. */
  readonly tls: Pick<TlsAcceptor, "acceptTls" | "acceptUnified" | "close"> | null;
  /** Whether a TLS port also accepts plain HTTP. */
  readonly takesPlain: boolean;
  /** Called for each plaintext connection on a TLS port. */
  readonly tookPlain?: () => void;
  /** Null or absent on a port without WebSockets. */
  readonly webSockets?: WebSocketPaths | null;
}

/** The connection limit of a port, and the number of extra connections reserved for health checks. */
interface Room {
  readonly most: number;
  readonly spare: number;
}

const usualRoom: Room = { most: 250, spare: 20 };
/** Monitoring still needs a few connections when clients have used up their share of file descriptors. */
const scarceRoom: Room = { most: 4, spare: 4 };

/**
 * When the port is at its connection limit, a client slower than this (in bytes per second) is dropped to
 * admit a new one.
 */
const slowBytesPerSecond = 1000;
const headMsDefault = 30_000;

/**
 * An HTTP listener on all addresses of its host. Connections time out when idle, but uploads and downloads
 * have no time limit, because a restore can take hours.
 *
 * DIFFERS: ZooKeeper does not limit the number of connections. Zabra does, to leave file descriptors for
 * clients and the log.
 */
export class HttpPort {
  readonly #routes: HttpRoutes;
  readonly #files: FileReserve;
  readonly #options: HttpPortOptions;
  readonly #http: HttpServer;
  readonly #listener: PortListener;
  readonly #connections = new Set<HttpConnection>();
  /** Keyed by the socket that the HTTP server uses. */
  readonly #bySocket = new WeakMap<Socket, HttpConnection>();
  #timer: NodeJS.Timeout | undefined;

  constructor(
    routes: HttpRoutes,
    files: FileReserve,
    options: HttpPortOptions,
    warn: (text: string) => void,
  ) {
    this.#routes = routes;
    this.#files = files;
    this.#options = options;
    // Disable Node's request timeouts, which would abort a long upload.
    const limits = { keepAliveTimeout: options.idleMs, requestTimeout: 0, headersTimeout: 0 };
    const webSockets = options.webSockets ?? null;
    const shouldUpgradeCallback = (request: IncomingMessage): boolean => this.#canUpgrade(request);
    const httpOptions = { ...limits, shouldUpgradeCallback };
    this.#http = createHttpServer(httpOptions, (request, response) => this.#answer(request, response));
    if (webSockets !== null)
      this.#http.on("upgrade", (request: IncomingMessage, socket: Socket, head: Buffer) =>
        this.#upgrade(webSockets, request, socket, head),
      );
    this.#http.timeout = options.idleMs;
    this.#http.on("timeout", (socket) => this.#wasSilent(socket));
    this.#listener = new PortListener(() => createServer((socket) => this.accept(socket)), {
      leftOut: (message) => warn(`${options.name}: ${message}`),
      acceptFailed: (error) => files.acceptFailed(options.name, error),
    });
  }

  /** The bound port. -1 before `open`. */
  get port(): number {
    return this.#listener.address?.port ?? -1;
  }

  /** Starts listening. Rejects if the port cannot be bound. */
  async open(place: ListenAddress): Promise<void> {
    await this.#listener.open(place);
    const headMs = this.#options.headMs ?? headMsDefault;
    this.#timer = setInterval(() => this.#closeLate(headMs), headMs / 4);
    this.#timer.unref();
  }

  /** Closes the port and all connections. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    const closed = this.#listener.close();
    for (const { raw } of this.#connections) raw.destroy();
    this.#options.tls?.close();
    this.#options.webSockets?.close();
    await closed;
  }

  /** Serves a connection, which may have been accepted on another port. */
  accept(socket: Socket): void {
    socket.on("error", ignore);
    const { most, spare } = this.#files.isScarce(socket) ? scarceRoom : usualRoom;
    if (this.#connections.size >= most) this.#dropSlowest(slowBytesPerSecond);
    const isSpare = this.#connections.size >= most;
    if (this.#connections.size >= most + spare && !this.#dropSlowest(Infinity)) {
      this.#files.acceptFailed(this.#options.name, new Error("all others are busy, and there are too many"));
      return void socket.destroy();
    }
    const connection = new HttpConnection(socket, isSpare, steadyMs());
    this.#connections.add(connection);
    socket.once("close", () => this.#connections.delete(connection));
    const { tls, takesPlain } = this.#options;
    if (tls === null) return this.#serve(connection, { socket, identities: [] });
    const ready = (accepted: AcceptedSocket): void => {
      if (!accepted.secure) this.#options.tookPlain?.();
      this.#serve(connection, accepted);
    };
    if (takesPlain) tls.acceptUnified(socket, ready, ignore);
    else tls.acceptTls(socket, ready, ignore);
  }

  #serve(
    connection: HttpConnection,
    { socket, identities }: Pick<AcceptedSocket, "socket" | "identities">,
  ): void {
    connection.isReady(socket, identities, steadyMs());
    this.#bySocket.set(socket, connection);
    this.#http.emit("connection", socket);
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    const connection = this.#bySocket.get(request.socket);
    if (connection === undefined) return void request.destroy();
    // Node 22 and later drop requests that are pipelined behind a declined upgrade. Make the client resend
    // them.
    if (request.headers.upgrade !== undefined) response.setHeader("Connection", "close");
    connection.asked(request, response, steadyMs());
    response.once("close", () => connection.answered(response, steadyMs()));
    this.#routes.answer(request, response, connection);
  }

  #canUpgrade({ socket, headers, url = "" }: IncomingMessage): boolean {
    return (
      this.#bySocket.get(socket)?.isSpare === false &&
      headers.upgrade?.toLowerCase() === "websocket" &&
      headers["transfer-encoding"] === undefined &&
      Number(headers["content-length"] ?? 0) === 0 &&
      this.#options.webSockets?.has(url.split("?")[0]) === true
    );
  }

  #upgrade(webSockets: WebSocketPaths, request: IncomingMessage, socket: Socket, head: Buffer): void {
    const connection = this.#bySocket.get(socket);
    if (connection === undefined) return void socket.destroy();
    if (!this.#canUpgrade(request)) return this.#answerAsUsual(request, socket, head);
    this.#connections.delete(connection);
    socket.on("error", ignore);
    socket.setTimeout(0);
    webSockets.open(request, socket, head, connection.identities);
  }

  /**
   * Handles an upgrade request as an ordinary request. Node has stopped parsing HTTP on the connection, so
   * the headers are replayed without the Upgrade header. Java's HTTP client sends that header with every
   * request.
   *
   * Only used on Node versions without `shouldUpgradeCallback`, such as Node 20. It would fail on Node 26,
   * which consumes the body of an upgrade request.
   */
  #answerAsUsual(
    { method, url, httpVersion, rawHeaders }: IncomingMessage,
    socket: Socket,
    rest: Buffer,
  ): void {
    const lines = [`${method} ${url} HTTP/${httpVersion}`];
    for (let i = 0; i < rawHeaders.length; i += 2)
      if (rawHeaders[i].toLowerCase() !== "upgrade") lines.push(`${rawHeaders[i]}: ${rawHeaders[i + 1]}`);
    const head = Buffer.from(`${lines.join("\r\n")}\r\n\r\n`, "latin1");
    socket.unshift(Buffer.concat([head, rest]));
    this.#http.emit("connection", socket);
  }

  /**
   * Closes the slowest connection if its throughput is below `speed`. This prevents idle or very slow clients
   * from locking out other clients.
   *
   * @param speed Bytes per second. With Infinity, only a connection with no active request is closed.
   */
  #dropSlowest(speed: number): boolean {
    const nowMs = steadyMs();
    let slowest: HttpConnection | null = null;
    let least = speed;
    for (const connection of this.#connections) {
      if (speed === Infinity && connection.isAsking) continue;
      const its = connection.speed(nowMs);
      if (its >= least) continue;
      least = its;
      slowest = connection;
    }
    if (slowest === null) return false;
    this.#connections.delete(slowest);
    slowest.raw.destroy();
    return true;
  }

  /** Closes connections that started a request but did not complete its headers in time. */
  #closeLate(headMs: number): void {
    const nowMs = steadyMs();
    for (const connection of this.#connections)
      if (connection.unfinishedHeadMs(nowMs) >= headMs) connection.raw.destroy();
  }

  /** Handles an idle timeout. The connection stays open if the server is still preparing the response. */
  #wasSilent(socket: Socket): void {
    if (this.#bySocket.get(socket)?.waitsForClient === false) socket.setTimeout(this.#options.idleMs);
    else socket.destroy();
  }
}

function ignore(): void {
  // The socket closes automatically, or the acceptor has already logged the error.
}
