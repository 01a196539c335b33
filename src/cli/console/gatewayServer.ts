import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { WebSocketServer } from "ws";
import {
  environmentFileName,
  sendConsoleJson,
  sendStaticFile,
  staticFileNames,
} from "../../console/feed/staticFiles.ts";
import type { ConsoleEnvironment } from "../../console/messages/environment.ts";
import { probeCommands, type CommandResponse } from "../../console/messages/probe.ts";
import {
  isLoopbackHostHeader,
  matchesSecret,
  rejectWebSocket,
} from "../../server/admin/http/requestChecks.ts";
import { sendText } from "../../server/admin/http/router.ts";
import { checkPortOverlap } from "../../server/net/portListener.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { getHttpStatus, ZabraError } from "../../util/zabraError.ts";
import type { EnsembleTarget } from "./ensembleTarget.ts";
import { maxRelayBytes, SessionRelay } from "./sessionRelay.ts";

const maxConnections = 500;

/** The routes under an ensemble's URL, other than the static files. */
export const gatewayPaths = {
  environment: environmentFileName,
  servers: "servers.json",
  command: "word.json",
  webSocket: "zk",
} as const;

/** The parsed target of an HTTP request. */
interface RequestTarget {
  readonly ensemble: EnsembleTarget;
  /** The last path segment. Empty for the index page. */
  readonly file: string;
  readonly query: URLSearchParams;
}

/**
 * The HTTP server of `zabra console`. It connects to ensembles with the user's credentials, so every request
 * must include a random secret in its URL.
 */
export class GatewayServer {
  readonly #ensembles: readonly EnsembleTarget[];
  readonly #isReadOnly: boolean;
  readonly #readOnlySessionIds = new Map<EnsembleTarget, Set<bigint>>();
  readonly #secret = randomBytes(16).toString("hex");
  readonly #webSocketServer = new WebSocketServer({ noServer: true, maxPayload: maxRelayBytes });
  readonly #httpServer = createServer((request, response) => {
    this.#handleRequest(request, response).catch((error: unknown) => {
      if (response.headersSent) response.destroy();
      else sendText(response, getHttpStatus(error), getErrorMessage(error));
    });
  });

  constructor(ensembles: readonly EnsembleTarget[], isReadOnly: boolean) {
    this.#ensembles = ensembles;
    this.#isReadOnly = isReadOnly;
    if (isReadOnly) for (const ensemble of ensembles) this.#readOnlySessionIds.set(ensemble, new Set());
    this.#httpServer.maxConnections = maxConnections;
    this.#httpServer.on("upgrade", (request: IncomingMessage, socket: Socket, head: Buffer) =>
      this.#handleUpgrade(request, socket, head),
    );
  }

  /**
   * Listens on the loopback interface. Resolves with the URL of the first ensemble's page. Rejects with a
   * `ZabraError`.
   */
  async listen(port: number): Promise<string> {
    try {
      await checkPortOverlap("127.0.0.1", port);
      await once(this.#httpServer.listen({ port, host: "127.0.0.1", exclusive: true }), "listening");
    } catch (error) {
      const reason =
        getErrorCode(error) === "EADDRINUSE"
          ? "is already in use"
          : `cannot be opened (${getErrorCode(error)})`;
      throw new ZabraError(`port ${port} ${reason}`, "choose another port with --port", { code: "FAILED" });
    }
    const address = this.#httpServer.address();
    return `http://127.0.0.1:${typeof address === "object" ? address?.port : port}/${this.#secret}/1/`;
  }

  /** Closes the listener and all connections. The browsers' ZooKeeper sessions are left to expire. */
  close(): void {
    for (const webSocket of this.#webSocketServer.clients) webSocket.terminate();
    this.#httpServer.close();
    this.#httpServer.closeAllConnections();
  }

  /**
   * Authorizes and parses a request. Throws a `ZabraError` if the request is cross-site, lacks the secret, or
   * names an unknown ensemble.
   */
  #authorize({ url = "", headers: { host, origin } }: IncomingMessage): RequestTarget {
    const forbiddenDetails = { code: "FORBIDDEN" } as const;
    if (!isLoopbackHostHeader(host))
      throw new ZabraError(
        "the Host header must refer to a loopback address",
        "open 127.0.0.1",
        forbiddenDetails,
      );
    if (origin !== undefined && origin !== `http://${host}`)
      throw new ZabraError("cross-origin requests are not allowed", "", forbiddenDetails);
    const [path, query] = url.split("?");
    const [, secret = "", ensembleNumber, file, ...extraSegments] = path.split("/");
    if (!matchesSecret(secret, this.#secret))
      throw new ZabraError(
        "the secret in the URL is missing or invalid",
        "open the URL that zabra console printed at startup",
        forbiddenDetails,
      );
    const ensemble = this.#ensembles.find((_, index) => String(index + 1) === ensembleNumber);
    if (ensemble === undefined || file === undefined || extraSegments.length > 0)
      throw new ZabraError("not found", `open /${secret}/1/`, { code: "NOT_FOUND" });
    return { ensemble, file, query: new URLSearchParams(query) };
  }

  async #handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { ensemble, file, query } = this.#authorize(request);
    if (request.method !== "GET" && request.method !== "HEAD")
      return sendText(response, 405, "only GET and HEAD are allowed");
    const name = file === "" ? "index.html" : file;
    if (staticFileNames.includes(name)) return sendStaticFile({ request, response }, name, []);
    if (name === gatewayPaths.servers) return sendConsoleJson(response, await ensemble.getStatus());
    if (name === gatewayPaths.command)
      return sendConsoleJson(response, await runFourLetterCommand(ensemble, query));
    if (name !== gatewayPaths.environment) return sendText(response, 404, "not found");
    const gateway = { ...ensemble.info, ensembles: this.#ensembles.map((entry) => entry.name) };
    sendConsoleJson(response, { isReadOnly: this.#isReadOnly, gateway } satisfies ConsoleEnvironment);
  }

  #handleUpgrade(request: IncomingMessage, socket: Socket, head: Buffer): void {
    socket.on("error", () => undefined);
    try {
      const { ensemble, file } = this.#authorize(request);
      if (file !== gatewayPaths.webSocket) return rejectWebSocket(socket, 404, "not found");
      this.#webSocketServer.handleUpgrade(
        request,
        socket,
        head,
        (webSocket) => new SessionRelay(webSocket, ensemble, this.#readOnlySessionIds.get(ensemble) ?? null),
      );
    } catch (error) {
      rejectWebSocket(socket, getHttpStatus(error), getErrorMessage(error));
    }
  }
}

async function runFourLetterCommand(
  { prober }: EnsembleTarget,
  query: URLSearchParams,
): Promise<CommandResponse> {
  const command = probeCommands.find((candidate) => candidate === query.get("word"));
  if (command === undefined)
    throw new ZabraError("unsupported four-letter command", `use one of ${probeCommands.join(", ")}`);
  const text = await prober.runCommand(query.get("server") ?? "", command);
  if (text === null) throw new ZabraError("the server is not in the ensemble");
  return { text };
}
