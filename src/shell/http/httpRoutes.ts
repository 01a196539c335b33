import type { IncomingMessage, ServerResponse } from "node:http";
import createRouter from "find-my-way";
import { errorText } from "../../core/thrown.ts";
import type { AuthId } from "../../core/auth/authId.ts";
import type { Log } from "../log/log.ts";

/** A request as the handler of a route gets it. */
export interface HttpExchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Parts of the path that the route names, as in `/commands/:name`. They are decoded. */
  readonly params: Readonly<Record<string, string | undefined>>;
  /** The parameters after `?`. */
  readonly query: URLSearchParams;
  /** Ids that the client's certificate gives it. Empty without TLS. */
  readonly identities: readonly AuthId[];
}

/** Answers a request. It may be async. An error gives the status 500. */
export type HttpHandler = (exchange: HttpExchange) => void | Promise<void>;

export type HttpMethod = "GET" | "POST";

/** Who sends a request. */
export interface HttpCaller {
  /** Ids from the client's certificate. */
  readonly identities: readonly AuthId[];
  /** Whether the port was full when the client connected. Only health checks are answered then. */
  readonly isSpare: boolean;
}

/** Returns why the Host header of a request is rejected, or null if it is accepted. */
export type HostCheck = (request: IncomingMessage, isHealthCheck: boolean) => string | null;

/** What the router keeps for a path. */
interface Route {
  readonly handler: HttpHandler;
  readonly isHealthCheck: boolean;
  readonly skipsHostCheck?: boolean;
}

/** Longest part of a path that a route takes, in characters. */
const paramLengthMax = 1000;

/** Methods that Apache's servlets know, but take nowhere. It answers others with 501. */
const refusedMethods: ReadonlySet<string> = new Set(["POST", "PUT", "DELETE"]);

/**
 * The routes of one HTTP port. A HEAD is answered as GET, without a body. What has no route gets the status
 * that Apache's servlets give. OPTIONS gets 200 for every path, since plain checks of balancers send it.
 * TRACE gets 403, POST, PUT and DELETE 405, other methods 501, and GET of an unknown path 404.
 */
export class HttpRoutes {
  readonly #router = createRouter({ ignoreTrailingSlash: true, maxParamLength: paramLengthMax });
  readonly #paths = new Set<string>();
  readonly #log: Log;
  readonly checkHost: HostCheck;

  constructor(log: Log, checkHost: HostCheck = () => null) {
    this.checkHost = checkHost;
    this.#log = log;
  }

  /**
   * @param path Such as `/metrics` or `/commands/:name`.
   * @param options `skipsHostCheck` is for public content, and for a handler that calls `checkHost` itself.
   */
  on(
    method: HttpMethod,
    path: string,
    handler: HttpHandler,
    options: Pick<Route, "skipsHostCheck"> = {},
  ): void {
    const route = { handler, isHealthCheck: false, ...options };
    this.#add(method === "GET" ? ["GET", "HEAD"] : [method], path, route);
  }

  /**
   * Adds a path whose status tells how the server is. It is answered on a full port, too, and also for
   * OPTIONS: HAProxy's `option httpchk <path>` sends that.
   */
  onHealthCheck(path: string, handler: HttpHandler): void {
    this.#add(["GET", "HEAD", "OPTIONS"], path, { handler, isHealthCheck: true });
  }

  #add(methods: RoutedMethod[], path: string, route: Route): void {
    this.#router.on(methods, path, unused, route);
    this.#paths.add(path);
  }

  answer(request: IncomingMessage, response: ServerResponse, { identities, isSpare }: HttpCaller): void {
    const { method = "GET", url = "/" } = request;
    const { path, query } = partsOf(url);
    const found = isRouted(method) ? this.#router.find(method, path) : null;
    const route: Route | undefined = found?.store;
    if (isSpare) response.setHeader("Connection", "close");
    if (isSpare && route?.isHealthCheck !== true) {
      response.setHeader("Retry-After", "1");
      return sendText(response, 503, "too many connections are open; try again");
    }
    if (found === null || route === undefined) return this.#refuse(method, path, response);
    const rejection = route.skipsHostCheck === true ? null : this.checkHost(request, route.isHealthCheck);
    if (rejection !== null) return sendText(response, 403, rejection);
    const { handler } = route;
    const exchange = {
      request,
      response,
      params: found.params,
      query: new URLSearchParams(query),
      identities,
    };
    // An async function turns every error into a rejection.
    void (async () => handler(exchange))().catch((error: unknown) => this.#failed(request, response, error));
  }

  /** Answers a method or a path that has no handler. */
  #refuse(method: string, path: string, response: ServerResponse): void {
    if (method === "TRACE") return sendText(response, 403, "TRACE is not allowed");
    const known = routedMethods.filter((each) => this.#router.find(each, path) !== null);
    // Apache names GET for unknown paths, too. DIFFERS: it also names TRACE, which it refuses.
    const allowed = known.length === 0 ? ["GET", "HEAD"] : known;
    if (method === "OPTIONS") {
      response.setHeader("Allow", [...allowed, "OPTIONS"].join(", "));
      return void response.end();
    }
    if (method === "GET" || method === "HEAD") {
      const paths = Array.from(this.#paths).join(", ");
      return sendText(response, 404, `there is nothing here; known paths: ${paths}`);
    }
    response.setHeader("Allow", allowed.join(", "));
    const takes = allowed.filter((each) => each !== "HEAD" && each !== "OPTIONS").join(" and ");
    sendText(response, refusedMethods.has(method) ? 405 : 501, `this path takes ${takes} only`);
  }

  #failed(request: IncomingMessage, response: ServerResponse, error: unknown): void {
    this.#log.error({ err: error, url: request.url }, `an HTTP request failed: ${errorText(error)}`);
    if (response.headersSent) response.destroy();
    else sendText(response, 500, "the request failed; the server's log has the reason");
  }
}

/** Sends a short text with a line end. */
export function sendText(response: ServerResponse, status: number, text: string): void {
  response.statusCode = status;
  response.setHeader("Content-Type", "text/plain; charset=utf-8");
  // Such a page may repeat what a client has sent, which a browser must not take for HTML.
  response.setHeader("X-Content-Type-Options", "nosniff");
  response.end(`${text}\n`);
}

const routedMethods = ["GET", "HEAD", "POST", "OPTIONS"] as const;
type RoutedMethod = (typeof routedMethods)[number];

function isRouted(method: string): method is RoutedMethod {
  return routedMethods.some((each) => each === method);
}

function partsOf(url: string): { readonly path: string; readonly query: string } {
  const end = url.indexOf("?");
  return end === -1 ? { path: url, query: "" } : { path: url.slice(0, end), query: url.slice(end + 1) };
}

/** The router wants a handler of its own kind. Here it only finds routes. */
function unused(): void {
  throw new Error("bug: the router has called a route itself");
}
