import { once } from "node:events";
import { createServer, isIP, type Socket } from "node:net";
import { isWildcardHost, toListenHost } from "../config/hostNames.ts";
import { checkPortOverlap } from "./portListener.ts";

/**
 * A listener for the control API, the fault injection port or a test server's console. These ports are rarely
 * used, so this class accepts raw sockets and lets the caller load the HTTP code on the first connection.
 */
export class LazyListener {
  readonly #host: string;
  readonly #port: number;
  readonly #sockets = new Set<Socket>();
  readonly #server;

  /** @param port The port to listen on, or 0 for any free port. */
  constructor(
    host: string,
    port: number,
    onConnection: (socket: Socket) => Promise<unknown>,
    maxConnections = Infinity,
  ) {
    this.#host = host;
    this.#port = port;
    this.#server = createServer((socket) => {
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
      socket.on("error", () => undefined);
      void onConnection(socket);
    });
    this.#server.maxConnections = maxConnections;
  }

  /** Starts listening. Rejects if the port cannot be bound. */
  async open(): Promise<void> {
    const host = toListenHost(this.#host);
    await checkPortOverlap(host, this.#port);
    this.#server.listen({ port: this.#port, host: host ?? undefined, exclusive: true });
    await once(this.#server, "listening");
  }

  /** The base URL, such as http://127.0.0.1:40002. */
  get url(): string {
    const address = this.#server.address();
    const port = typeof address === "object" ? (address?.port ?? 0) : 0;
    const connectHost = isWildcardHost(this.#host) ? "127.0.0.1" : this.#host;
    return `http://${isIP(connectHost) === 6 ? `[${connectHost}]` : connectHost}:${port}`;
  }

  /** Closes the port and all connections. */
  async close(): Promise<void> {
    const closePromise = this.#server.listening ? once(this.#server, "close") : null;
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
    await closePromise;
  }
}
