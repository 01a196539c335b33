import type { IncomingMessage, ServerResponse } from "node:http";
import createRouter from "find-my-way";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import type { Log } from "../../log/logger.ts";
import type { PeerCertificates } from "../../tls/certificateVerifier.ts";

/** The request context passed to a route handler. */
export interface HttpExchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Decoded path parameters, as in `/commands/:name`. */
  readonly params: Readonly<Record<string, string | undefined>>;
  /** The query string parameters. */
  readonly query: URLSearchParams;
  /** The client's certificates, if any. Only `CertificateAuthenticator` derives identities from them. */
  readonly certificates: PeerCertificates | undefined;
}

/** A sync or async request handler. If it throws or rejects, the router responds with status 500. */
export type HttpHandler = (exchange: HttpExchange) => void | Promise<void>;

export type HttpMethod = "GET" | "POST";

/** The client that sent a request. */
export interface HttpClientInfo {
  /** The client's certificates, if any. Only `CertificateAuthenticator` derives identities from them. */
  readonly certificates: PeerCertificates | undefined;
  /**
   * Whether the port was at its connection limit when the client connected. If so, only health checks are
   * served.
   */
  readonly isOverLimit: boolean;
}

/** Returns why the Host header of a request is rejected, or null if it is accepted. */
export type HostCheck = (request: IncomingMessage, isHealthCheck: boolean) => string | null;

/** The data stored in the router for each path. */
interface Route {
  readonly handler: HttpHandler;
  readonly isHealthCheck: boolean;
  readonly skipsHostCheck?: boolean;
}

/** Maximum length of a path parameter, in characters. */
const maxParamLength = 1000;

/** Methods that ZooKeeper's servlets recognize but do not allow. Unrecognized methods get status 501. */
const disallowedMethods: ReadonlySet<string> = new Set(["POST", "PUT", "DELETE"]);

/**
 * Routes the requests of one HTTP port. HEAD is handled like GET, without a body. Unmatched requests get the
 * same status as in ZooKeeper: 200 for OPTIONS (which load balancers use as a health check), 403 for TRACE,
 * 404 for GET, 405 for POST, PUT and DELETE, and 501 for other methods.
 */
export class HttpRouter {
  readonly #router = createRouter({ ignoreTrailingSlash: true, maxParamLength });
  readonly #paths = new Set<string>();
  readonly #log: Log;
  readonly checkHost: HostCheck;

  constructor(log: Log, checkHost: HostCheck = () => null) {
    this.checkHost = checkHost;
    this.#log = log;
  }

  /**
   * @param path A route pattern, such as `/metrics` or `/commands/:name`.
   * @param options Set `skipsHostCheck` if the content is public or the handler calls `checkHost` itself.
   */
  addRoute(
    method: HttpMethod,
    path: string,
    handler: HttpHandler,
    options: Pick<Route, "skipsHostCheck"> = {},
  ): void {
    const route = { handler, isHealthCheck: false, ...options };
    this.#registerRoute(method === "GET" ? ["GET", "HEAD"] : [method], path, route);
  }

  /**
   * Adds a health check route. It is served even when the port is at its connection limit, and also responds
   * to OPTIONS, which HAProxy's `option httpchk <path>` sends.
   */
  addHealthCheck(path: string, handler: HttpHandler): void {
    this.#registerRoute(["GET", "HEAD", "OPTIONS"], path, { handler, isHealthCheck: true });
  }

  #registerRoute(methods: RoutedMethod[], path: string, route: Route): void {
    this.#router.on(methods, path, placeholderHandler, route);
    this.#paths.add(path);
  }

  handle(
    request: IncomingMessage,
    response: ServerResponse,
    { certificates, isOverLimit }: HttpClientInfo,
  ): void {
    const { method = "GET", url = "/" } = request;
    const { path, query } = splitUrl(url);
    const match = isRoutedMethod(method) ? this.#router.find(method, path) : null;
    const route: Route | undefined = match?.store;
    if (isOverLimit) response.setHeader("Connection", "close");
    if (isOverLimit && route?.isHealthCheck !== true) {
      response.setHeader("Retry-After", "1");
      return sendText(response, 503, "too many connections; try again later");
    }
    if (match === null || route === undefined) return this.#handleUnmatched(method, path, response);
    const rejection = route.skipsHostCheck === true ? null : this.checkHost(request, route.isHealthCheck);
    if (rejection !== null) return sendText(response, 403, rejection);
    const { handler } = route;
    const exchange = {
      request,
      response,
      params: match.params,
      query: new URLSearchParams(query),
      certificates,
    };
    // The async wrapper turns a synchronous throw into a rejection.
    void (async () => handler(exchange))().catch((error: unknown) =>
      this.#onHandlerError(request, response, error),
    );
  }

  /** Responds to a request whose method or path has no handler. */
  #handleUnmatched(method: string, path: string, response: ServerResponse): void {
    if (method === "TRACE") return sendText(response, 403, "TRACE is not allowed");
    const matchingMethods = routedMethods.filter((candidate) => this.#router.find(candidate, path) !== null);
    // As in ZooKeeper, the Allow header lists GET for unknown paths. DIFFERS: ZooKeeper also lists TRACE,
    // even though it rejects TRACE requests.
    const allowedMethods = matchingMethods.length === 0 ? ["GET", "HEAD"] : matchingMethods;
    if (method === "OPTIONS") {
      response.setHeader("Allow", [...allowedMethods, "OPTIONS"].join(", "));
      return void response.end();
    }
    if (method === "GET" || method === "HEAD") {
      const paths = Array.from(this.#paths).join(", ");
      return sendText(response, 404, `not found; known paths: ${paths}`);
    }
    response.setHeader("Allow", allowedMethods.join(", "));
    const supportedMethods = allowedMethods
      .filter((candidate) => candidate !== "HEAD" && candidate !== "OPTIONS")
      .join(" and ");
    sendText(
      response,
      disallowedMethods.has(method) ? 405 : 501,
      `this path only supports ${supportedMethods}`,
    );
  }

  #onHandlerError(request: IncomingMessage, response: ServerResponse, error: unknown): void {
    this.#log.error({ err: error, url: request.url }, `HTTP request failed: ${getErrorMessage(error)}`);
    if (response.headersSent) response.destroy();
    else sendText(response, 500, "internal server error; see the server log for details");
  }
}

/** Sends a short plain-text response with a trailing newline. */
export function sendText(response: ServerResponse, status: number, text: string): void {
  response.statusCode = status;
  response.setHeader("Content-Type", "text/plain; charset=utf-8");
  // The text may echo client input, so browsers must not interpret it as HTML.
  response.setHeader("X-Content-Type-Options", "nosniff");
  response.end(`${text}\n`);
}

const routedMethods = ["GET", "HEAD", "POST", "OPTIONS"] as const;
type RoutedMethod = (typeof routedMethods)[number];

function isRoutedMethod(method: string): method is RoutedMethod {
  return routedMethods.some((candidate) => candidate === method);
}

function splitUrl(url: string): { readonly path: string; readonly query: string } {
  const queryIndex = url.indexOf("?");
  return queryIndex === -1
    ? { path: url, query: "" }
    : { path: url.slice(0, queryIndex), query: url.slice(queryIndex + 1) };
}

/** Never called. find-my-way requires a handler for each route, but is used here only for route lookup. */
function placeholderHandler(): void {
  throw new Error("bug: the router invoked a placeholder handler");
}
