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

/** Takes connections that become WebSockets. They are no longer those of the HTTP port then. */
export interface WebSocketPaths {
  /** Whether a path takes WebSockets. Elsewhere, an offer to change the protocol is left out of a request. */
  has(path: string): boolean;
  /** @param head What has come after the request. */
  open(request: IncomingMessage, socket: Socket, head: Buffer, identities: readonly AuthId[]): void;
  close(): void;
}

/** How an HTTP port treats its connections. */
export interface HttpPortOptions {
  /** Name for log lines, such as `AdminServer`. */
  readonly name: string;
  /** Longest silence of a client that the server waits for. */
  readonly idleMs: number;
  /** Longest time for the head of a request. The default is 30 s. */
  readonly headMs?: number;
  /** Makes TLS connections. Null for plain HTTP. */
  readonly tls: Pick<TlsAcceptor, "acceptTls" | "acceptUnified" | "close"> | null;
  /** Whether plain HTTP is answered on a port with TLS, too. */
  readonly takesPlain: boolean;
  /** Called for each connection without TLS on a port with TLS. */
  readonly tookPlain?: () => void;
  /** Null or absent on a port without WebSockets. */
  readonly webSockets?: WebSocketPaths | null;
}

/** How many connections a port keeps, and how many more for health checks. */
interface Room {
  readonly most: number;
  readonly spare: number;
}

const usualRoom: Room = { most: 250, spare: 20 };
/** Monitoring needs a few connections also when clients have taken all the files that they may open. */
const scarceRoom: Room = { most: 4, spare: 4 };

/** On a full port, a client that moves fewer bytes per second makes room for the next one. */
const slowBytesPerSecond = 1000;
const headMsDefault = 30_000;

/**
 * One port that answers HTTP, on all addresses of its host. Silence ends a connection, and never the length
 * of an upload or download: a restore may take hours.
 *
 * DIFFERS: Apache's number of connections has no bound. Here they must leave open files for clients and the
 * log.
 */
export class HttpPort {
  readonly #routes: HttpRoutes;
  readonly #files: FileReserve;
  readonly #options: HttpPortOptions;
  readonly #http: HttpServer;
  readonly #listener: PortListener;
  readonly #connections = new Set<HttpConnection>();
  /** By the socket that HTTP sees. */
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
    // Node's own limits for the length of a request are off: they would cut a long upload.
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

  /** Begins to listen. Rejects if the port cannot be bound. */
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

  /** Serves a connection, which may have come over another port. */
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
    connection.asked(request, response, steadyMs());
    response.once("close", () => connection.answered(response, steadyMs()));
    this.#routes.answer(request, response, connection);
  }

  #canUpgrade({ socket, headers, url = "" }: IncomingMessage): boolean {
    return (
      this.#bySocket.get(socket)?.isSpare === false &&
      headers.upgrade?.toLowerCase() === "websocket" &&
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
   * Answers a request that offers another protocol as if it did not. Node has stopped reading HTTP from its
   * connection, so it gets the head once more, without the offer. Java's client makes one with each request.
   *
   * Only runs on a Node without `shouldUpgradeCallback`, such as Node 20. It would fail on Node 26, which
   * consumes the body of such a request.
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
   * Closes the slowest connection, if there is one below a speed. So clients that keep connections open, or
   * send and take next to nothing, do not lock out the others.
   *
   * @param speed Bytes per second. With Infinity, only a connection without a request is closed.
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

  /** Closes connections that have begun a request and do not finish its head. */
  #closeLate(headMs: number): void {
    const nowMs = steadyMs();
    for (const connection of this.#connections)
      if (connection.unfinishedHeadMs(nowMs) >= headMs) connection.raw.destroy();
  }

  /** Nothing was sent or taken for a while. That is fine as long as the server works on the answer. */
  #wasSilent(socket: Socket): void {
    if (this.#bySocket.get(socket)?.waitsForClient === false) socket.setTimeout(this.#options.idleMs);
    else socket.destroy();
  }
}

function ignore(): void {
  // The socket closes, or the acceptor has logged the reason.
}
