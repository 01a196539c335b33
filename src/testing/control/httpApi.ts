import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from "node:http";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { isLoopbackHostHeader, matchesSecret } from "../../server/admin/http/requestChecks.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { getHttpStatus, ZabraError } from "../../util/zabraError.ts";
import { createSharedResourceError } from "../cluster/faults.ts";
import type { TestSpace } from "../spaces.ts";
import type { FaultSpec, TestOperations } from "../testOperations.ts";
import type { PartitionOptions, TestServer, TestServerMember } from "../testServer.ts";
import type { TreeSpec } from "../znodes/treeFormat.ts";

/** The inputs of a control API request. */
interface RouteRequest {
  /** The value of the `<id>` path parameter, or "" if there is none. */
  readonly id: string;
  readonly query: URLSearchParams;
  readonly body: unknown;
}

/** An endpoint of the control API. */
export interface Route<Target = TestServer> {
  readonly method: string;
  /** The path pattern, with `<id>` as the placeholder for the path parameter. */
  readonly path: string;
  /** An example path and query string, for error messages. */
  readonly example: string;
  /** Names of the accepted query parameters. */
  readonly parameters: readonly string[];
  /** An example request body. If absent, the endpoint accepts no body. */
  readonly body?: string;
  /** Handles the request and returns the response body. A result of undefined is sent as `{}`. */
  readonly handle: (target: Target, request: RouteRequest) => unknown;
}

/** Endpoints that are also available for each space, under `/spaces/<id>`. */
const commonRoutes: readonly Route<TestOperations>[] = [
  defineRoute("GET /sessions", (target) => target.sessions()),
  defineRoute("GET /sessions/<id>", (target, { id }) => target.sessions(id)),
  defineRoute("POST /sessions/<id>/expire", (target, { id }) => target.expire(id)),
  defineRoute("POST /sessions/<id>/disconnect", (target, { id }) => target.disconnect(id)),
  defineRoute(
    "POST /faults",
    async (target, { body }) => ({ id: (await target.fault(body as FaultSpec)).id }),
    '{"do":"lose-reply","on":{"op":"create"}}',
  ),
  defineRoute("GET /faults", async (target) =>
    (await target.faults()).map(({ id, fault, hits }) => ({ id, ...fault, hits })),
  ),
  defineRoute("DELETE /faults", (target) => target.liftFault()),
  defineRoute("DELETE /faults/<id>", (target, { id }) => target.liftFault(id)),
  defineRoute("GET /tree?path=/", (target, { query }) => target.tree(query.get("path") ?? "/")),
  defineRoute(
    "PUT /tree",
    (target, { body }) => target.load(body as TreeSpec),
    '{"/a":"text","/a/b":{"base64":"AAE="}}',
  ),
  defineRoute("POST /reset", (target) => target.reset()),
  defineRoute("POST /checkpoint", async (target) => ({ id: await target.checkpoint() })),
  defineRoute("POST /rollback/<id>", (target, { id }) => target.rollback(id)),
  defineRoute("GET /events?since=0", (target, { query }) =>
    target.events(parseInteger(query.get("since") ?? "0", "since")),
  ),
];

const memberActions = ["stop", "start", "pause", "resume", "rejoin"] as const;

const serverRoutes: readonly Route[] = [
  defineRoute("POST /clock/advance?ms=30000", (server, { query }) =>
    server.advance(parseInteger(query.get("ms"), "ms")),
  ),
  defineRoute("GET /servers", (server) =>
    server.servers.map(({ id, connectString, isServing, isLeader }) => ({
      id,
      connectString,
      serving: isServing,
      leader: isLeader,
    })),
  ),
  ...memberActions.map((action) =>
    defineRoute<TestServer>(`POST /servers/<id>/${action}`, (server, { id }) =>
      getMember(server, id)[action](),
    ),
  ),
  defineRoute("POST /servers/<id>/isolate?silent=true", (server, { id, query }) =>
    getMember(server, id).isolate(parsePartitionOptions(query)),
  ),
  defineRoute("POST /servers/<id>/cut?from=2&silent=true", (server, { id, query }) =>
    getMember(server, id).cut(parseInteger(query.get("from"), "from"), parsePartitionOptions(query)),
  ),
  defineRoute("POST /spaces", async (server) => toSpaceInfo(await server.space())),
  defineRoute("GET /spaces", (server) => server.spaces.map(toSpaceInfo)),
  defineRoute("DELETE /spaces/<id>", (server, { id }) => getSpace(server, id).remove()),
];

function toSpaceInfo({ id, connectString, root, control }: TestSpace): object {
  return { id, connectString, root, control };
}

function getSpace({ spaces }: TestServer, id: string): TestSpace {
  const space = spaces.find((candidate) => candidate.id === id);
  if (space !== undefined) return space;
  throw new ZabraError(`unknown space ${id}`, "create a space with POST /spaces", { code: "NOT_FOUND" });
}

function getMember(server: TestServer, id: string): TestServerMember {
  return server.server(parseInteger(id, "server ID"));
}

function parsePartitionOptions(query: URLSearchParams): PartitionOptions {
  const silent = query.get("silent") ?? "false";
  if (silent === "true" || silent === "false") return { silent: silent === "true" };
  throw new ZabraError(
    `invalid value for query parameter "silent": ${JSON.stringify(silent)}`,
    "expected true or false",
    {
      code: "BAD_REQUEST",
    },
  );
}

/** @param example Method, path and query string, such as `GET /tree?path=/`. */
function defineRoute<Target>(example: string, handle: Route<Target>["handle"], body?: string): Route<Target> {
  const [method, path, query] = example.split(/[ ?]/);
  const parameters = [...new URLSearchParams(query).keys()];
  return {
    method,
    path,
    example: example.slice(method.length + 1),
    parameters,
    handle,
    ...(body && { body }),
  };
}

function parseInteger(text: string | null, name: string): number {
  if (text !== null && /^\d{1,15}$/.test(text)) return Number(text);
  throw new ZabraError(
    `invalid ${name}: ${text === null ? "missing" : JSON.stringify(text)}`,
    "expected a non-negative integer",
    { code: "BAD_REQUEST" },
  );
}

/** A matched endpoint and the value of its `<id>` path parameter. */
interface RouteMatch<Target> {
  readonly route: Route<Target>;
  readonly id: string;
}

/**
 * Finds an endpoint by method and path. If there is no match, throws a `ZabraError` that lists the available
 * endpoints.
 */
function findRoute(method: string, path: string): RouteMatch<TestServer> {
  const [, spaceId, subpath] = /^\/spaces\/([^/]+)(\/.+)$/.exec(path) ?? [];
  if (subpath === undefined) return matchRoute([...commonRoutes, ...serverRoutes], method, path);
  if (subpath.startsWith("/clock"))
    throw createSharedResourceError("advance() cannot be limited to one space because it changes the clock");
  if (subpath.startsWith("/servers"))
    throw createSharedResourceError(
      "this operation cannot be limited to one space because it affects the servers",
    );
  const { route, id } = matchRoute(commonRoutes, method, subpath);
  return {
    route: { ...route, handle: (server, request) => route.handle(getSpace(server, spaceId), request) },
    id,
  };
}

function matchRoute<Target>(
  routes: readonly Route<Target>[],
  method: string,
  path: string,
): RouteMatch<Target> {
  const matches = routes.flatMap((candidate) => {
    const id = matchPath(candidate.path, path);
    return id === null ? [] : [{ route: candidate, id }];
  });
  const match = matches.find((candidate) => candidate.route.method === method);
  if (match !== undefined) return match;
  const formatRoutes = (routesToList: readonly Route<Target>[]): string =>
    routesToList.map((route) => `${route.method} ${route.example}`).join(", ");
  if (matches.length > 0)
    throw new ZabraError(
      `method ${method} is not allowed for ${path}`,
      `use ${formatRoutes(matches.map((candidate) => candidate.route))}`,
      { code: "WRONG_METHOD" },
    );
  throw new ZabraError(`unknown endpoint ${path}`, `available endpoints are ${formatRoutes(routes)}`, {
    code: "NOT_FOUND",
  });
}

/**
 * Matches a path against a pattern. Returns the value of `<id>`, "" if the pattern has no parameter, or null
 * if the path does not match.
 */
function matchPath(pattern: string, path: string): string | null {
  const segments = path.replace(/(.)\/$/, "$1").split("/");
  const patternSegments = pattern.split("/");
  if (segments.length !== patternSegments.length) return null;
  if (!patternSegments.every((segment, index) => segment === "<id>" || segment === segments[index]))
    return null;
  const id = segments[patternSegments.indexOf("<id>")] ?? "";
  try {
    return decodeURIComponent(id);
  } catch {
    return id;
  }
}

/** Maximum request body size, large enough for a tree with a few million znodes. */
const maxBodyBytes = 256 * 1024 * 1024;

/**
 * Creates the HTTP server for the control API. It does not listen on a port; the caller hands connections to
 * it.
 */
export function createControlServer(server: TestServer, token: string | undefined): Server {
  return createServer((request, response) => {
    handleRequest(server, token, request)
      .then((value) => sendJson(response, 200, value ?? {}))
      // This also catches the error thrown if a response is too large to serialize into a string.
      .catch((error: unknown) => sendJson(response, getHttpStatus(error), { error: getErrorMessage(error) }));
  });
}

async function handleRequest(
  server: TestServer,
  token: string | undefined,
  request: IncomingMessage,
): Promise<unknown> {
  authorizeRequest(request.headers, token);
  const { method = "GET", url = "/" } = request;
  if (!URL.canParse(url, "http://control"))
    throw new ZabraError(`invalid request path ${JSON.stringify(url)}`, "use a path such as /sessions");
  const { pathname, searchParams } = new URL(url, "http://control");
  const { route, id } = findRoute(method, pathname);
  const unknownParameter = [...searchParams.keys()].find((name) => !route.parameters.includes(name));
  if (unknownParameter !== undefined)
    throw new ZabraError(
      `unknown query parameter ${unknownParameter}`,
      `use ${route.method} ${route.example}`,
    );
  const bodyText = await quoteSessionIds(await readBody(request), server);
  const body = parseBody(bodyText, route.body, `${route.method} ${route.example}`);
  try {
    return await route.handle(server, { id, query: searchParams, body });
  } catch (error) {
    // If a request with an `<id>` parameter is rejected, the ID is usually unknown, so report 404.
    if (error instanceof ZabraError && error.code === "REFUSED" && id !== "")
      throw new ZabraError(error.reason, error.advice, { code: "NOT_FOUND" });
    throw error;
  }
}

/**
 * Throws a `ZabraError` if a request is not authorized. If a token is configured, every request must include
 * it. Otherwise the control API listens only on the loopback interface, and must reject requests from web
 * pages in a local browser. Those requests have either an Origin header or, with DNS rebinding, a
 * non-loopback Host header.
 */
function authorizeRequest(headers: IncomingHttpHeaders, token: string | undefined): void {
  if (token !== undefined) {
    if (matchesSecret(headers.authorization ?? "", `Bearer ${token}`)) return;
    throw new ZabraError("missing or invalid token", "send the header Authorization: Bearer <token>", {
      code: "NO_LOGIN",
    });
  }
  const { host = "", origin } = headers;
  if (!isLoopbackHostHeader(host))
    throw new ZabraError(
      `Host header ${JSON.stringify(host)} is not allowed`,
      "connect to 127.0.0.1, or start the server with --host and --token",
      { code: "FORBIDDEN" },
    );
  const fetchSite = headers["sec-fetch-site"];
  if (origin !== undefined || (fetchSite !== undefined && fetchSite !== "none"))
    throw new ZabraError("requests from web pages are not allowed", "call the API from a test or with curl", {
      code: "FORBIDDEN",
    });
}

async function readBody(request: IncomingMessage): Promise<string> {
  const tooLargeMessage = `the request body exceeds ${maxBodyBytes} bytes; split the tree across several requests`;
  if (Number(request.headers["content-length"]) > maxBodyBytes)
    throw new ZabraError(tooLargeMessage, "", { code: "TOO_LONG" });
  const chunks: Buffer[] = [];
  let receivedBytes = 0;
  // Set `destroyOnReturn` to false, because the connection is still needed to send the error response.
  const body: AsyncIterable<Buffer> = request.iterator({ destroyOnReturn: false });
  for await (const chunk of body) {
    receivedBytes += chunk.length;
    if (receivedBytes > maxBodyBytes) throw new ZabraError(tooLargeMessage, "", { code: "TOO_LONG" });
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString("utf8").trim();
}

/**
 * Matches a session ID given as a JSON number, which `JSON.parse` would round. The ID may stand alone or be
 * the first element of kazoo's (ID, password) tuple.
 */
const numericSessionIdPattern = /("(?:session|ephemeral)"\s*:\s*(?:\[\s*)?)(-?[1-9]\d{15,18})(?=\s*[,}])/g;

/**
 * Rewrites numeric session IDs as strings to preserve their precision. A number that matches no session is
 * left unchanged and rejected later, because the sender has most likely already rounded it.
 */
async function quoteSessionIds(json: string, server: TestServer): Promise<string> {
  if (json.search(numericSessionIdPattern) === -1) return json;
  const knownIds = new Set((await server.sessions()).map(({ id }) => id));
  return json.replace(numericSessionIdPattern, (match, prefix: string, digits: string) => {
    const id = formatHex(BigInt(digits));
    return knownIds.has(id) ? `${prefix}"${id}"` : match;
  });
}

function parseBody(text: string, exampleBody: string | undefined, endpoint: string): unknown {
  if (exampleBody === undefined) {
    if (text === "" || text === "{}" || text === "null") return null;
    throw new ZabraError(`${endpoint} does not accept a request body`, "omit the body");
  }
  try {
    return JSON.parse(text);
  } catch (error) {
    const reason =
      text === ""
        ? "the request body is missing"
        : `the request body is not valid JSON (${getErrorMessage(error)})`;
    throw new ZabraError(reason, `expected a body such as ${exampleBody}`);
  }
}

function sendJson(response: ServerResponse, status: number, value: unknown): void {
  const body = `${JSON.stringify(value)}\n`;
  response.statusCode = status;
  response.setHeader("Content-Type", "application/json");
  response.setHeader("X-Content-Type-Options", "nosniff");
  response.end(body);
}
