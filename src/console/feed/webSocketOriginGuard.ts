import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { monotonicMs } from "../../node/realTime.ts";
import type { AccessGuard } from "../../server/admin/auth.ts";
import { isKnownOrigin } from "../../server/admin/hostAndOriginChecks.ts";
import type { AdminContext } from "../../server/admin/http/context.ts";
import type { WebSocketHandler } from "../../server/admin/http/httpServer.ts";
import { rejectWebSocket } from "../../server/admin/http/requestChecks.ts";
import type { HostCheck } from "../../server/admin/http/router.ts";
import type { PeerCertificates } from "../../server/tls/certificateVerifier.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { LogRateLimiter } from "../../util/logRateLimiter.ts";
import type { WebSocketRouter } from "./webSocketServer.ts";

/** Endpoints for the client protocol and the console feed. */
export const webSocketPaths: ReadonlySet<string> = new Set(["/zk", "/console/feed"]);

/**
 * Checks the origin of WebSocket upgrades, because browsers do not apply the same-origin policy to them. The
 * rest of the WebSocket support is loaded on the first connection.
 */
export class UpgradeGuard implements WebSocketHandler {
  readonly #context: AdminContext;
  readonly #accessGuard: AccessGuard;
  readonly #checkHost: HostCheck;
  readonly #logLimiter = new LogRateLimiter();
  readonly #pendingSockets = new Set<Socket>();
  #routerPromise: Promise<WebSocketRouter> | null = null;
  #isClosed = false;

  /** @param accessGuard Verifies AdminServer credentials. */
  constructor(context: AdminContext, accessGuard: AccessGuard, checkHost: HostCheck) {
    this.#checkHost = checkHost;
    this.#accessGuard = accessGuard;
    this.#context = context;
  }

  hasPath(path: string): boolean {
    return webSocketPaths.has(path);
  }

  open(
    request: IncomingMessage,
    socket: Socket,
    head: Buffer,
    certificates: PeerCertificates | undefined,
  ): void {
    const { origin } = request.headers;
    if (origin !== undefined && !this.#isTrustedOrigin(origin)) return this.#rejectOrigin(socket, origin);
    // A page with a trusted origin may use any host name for the server.
    const rejection = origin === undefined ? this.#checkHost(request, false) : null;
    if (rejection !== null) return rejectWebSocket(socket, 403, rejection);
    this.#pendingSockets.add(socket);
    void this.#loadRouter()
      .then(async (router) => {
        if (this.#isClosed) socket.destroy();
        else await router.open({ request, socket, head, certificates });
      })
      .catch((error: unknown) => {
        this.#context.log.error({ err: error }, `failed to open a WebSocket: ${getErrorMessage(error)}`);
        socket.destroy();
      })
      .finally(() => this.#pendingSockets.delete(socket));
  }

  async #loadRouter(): Promise<WebSocketRouter> {
    this.#routerPromise ??= import("./webSocketServer.ts").then(
      ({ WebSocketRouter: Router }) => new Router(this.#context, this.#accessGuard),
    );
    return this.#routerPromise;
  }

  #isTrustedOrigin(origin: string): boolean {
    const { config, stateMachines } = this.#context;
    return isKnownOrigin(origin, config, Array.from(stateMachines.peer?.config.servers.values() ?? []));
  }

  #rejectOrigin(socket: Socket, origin: string): void {
    const quotedOrigin = JSON.stringify(origin.slice(0, 100));
    const message = `WebSocket connections from origin ${quotedOrigin} are not allowed; add its host to admin.hostNames`;
    const suppressedCount = this.#logLimiter.tryAcquire(origin, monotonicMs());
    if (suppressedCount !== null) this.#context.log.warn({ omitted: suppressedCount }, message);
    rejectWebSocket(socket, 403, message);
  }

  close(): void {
    this.#isClosed = true;
    for (const socket of this.#pendingSockets) socket.destroy();
    void this.#routerPromise?.then(
      (router) => router.close(),
      () => undefined,
    );
  }
}
