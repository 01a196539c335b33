import { WebSocketServer, type WebSocket } from "ws";
import type { OperationsSource } from "../http/operationsSource.ts";
import { plainAddress } from "../net/javaAddressText.ts";
import type { Gate } from "../admin/commandAccess.ts";
import { FeedHub, type AskingSocket } from "./feedHub.ts";
import { ReadingGate } from "./readingGate.ts";
import { WebSocketStream } from "./webSocketStream.ts";

/** Maximum number of consoles connected to one server. */
const consolesMax = 20;
/** Maximum size of a message from a console. Znode paths can be long. */
const messageBytesMax = 256 * 1024;
/** WebSocket close code (RFC 6455). */
const tryLater = 1013;

/** Upgrades connections to WebSockets and routes them by URL path. */
export class WebSocketDoor {
  readonly #source: OperationsSource;
  readonly #frameBytesMax: number;
  readonly #clients: WebSocketServer;
  readonly #consoles = new WebSocketServer({ noServer: true, maxPayload: messageBytesMax });
  readonly #hub: FeedHub;

  constructor(source: OperationsSource, gate: Gate) {
    this.#hub = new FeedHub(source, gate);
    this.#source = source;
    this.#frameBytesMax = source.config.limits.juteMaxBufferBytes;
    this.#clients = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: this.#frameBytesMax,
    });
  }

  open(asking: AskingSocket): void {
    const { request, socket, head } = asking;
    if (request.url?.startsWith("/console/") === true)
      return this.#consoles.handleUpgrade(request, socket, head, (web) => this.#console(web, asking));
    this.#clients.handleUpgrade(request, socket, head, (web) => this.#client(web, asking));
  }

  /** Passes a WebSocket client to the same admission logic as all other clients. */
  #client(web: WebSocket, { socket, identities }: AskingSocket): void {
    const remoteAddress = plainAddress(socket.remoteAddress);
    if (remoteAddress === null || !this.#source.files.admitsClient(socket)) return web.terminate();
    const gate = this.#source.config.admin?.consoleOnlyReads === true ? new ReadingGate() : null;
    const stream = new WebSocketStream(web, socket, this.#frameBytesMax, gate);
    const secure = "encrypted" in socket;
    const origin = { remoteAddress, remotePort: socket.remotePort ?? 0, secure, authIds: identities };
    // The stream itself carries no TLS records.
    this.#source.clients.admit({ socket: stream, secure: false, origin });
  }

  #console(web: WebSocket, asking: AskingSocket): void {
    if (this.#consoles.clients.size > consolesMax) web.close(tryLater, "too many consoles are open");
    else this.#hub.add(web, asking);
  }

  close(): void {
    for (const web of this.#consoles.clients) web.terminate();
    this.#hub.close();
    this.#clients.close();
    this.#consoles.close();
  }
}
