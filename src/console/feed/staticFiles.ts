import { createHash } from "node:crypto";
import type { ServerResponse } from "node:http";
import { gunzipSync } from "node:zlib";
import { sendText, type HttpExchange, type HttpRouter } from "../../server/admin/http/router.ts";
import type { AdminConfig } from "../../server/config/serverConfig.ts";
import type { ConsoleEnvironment, SessionRejection } from "../messages/environment.ts";

type RequestAndResponse = Pick<HttpExchange, "request" | "response">;

interface StaticFile {
  readonly gzipped: Buffer;
  readonly etag: string;
}

/** Content types by file name. */
const contentTypes: Readonly<Record<string, string>> = {
  "index.html": "text/html; charset=utf-8",
  "console.js": "text/javascript; charset=utf-8",
  "charts.js": "text/javascript; charset=utf-8",
  "console.css": "text/css; charset=utf-8",
  "client.js": "text/javascript; charset=utf-8",
};

/**
 * Returns true for a file that pages from any origin may import. Those pages must still pass the origin check
 * to open a WebSocket.
 */
const isCrossOriginFile = (name: string): boolean => name === "client.js";

/** The file names that `sendStaticFile` accepts. */
export const staticFileNames: readonly string[] = Object.keys(contentTypes);

/** The file that has the `ConsoleEnvironment`. */
export const environmentFileName = "place.json";

let filesPromise: Promise<ReadonlyMap<string, StaticFile>> | null = null;

/**
 * Registers the routes for the console page and its static files. The files are loaded on the first request.
 * @param faultControllerUrl Where the page sends fault injection commands. Ignored for a read-only console.
 */
export function addConsoleRoutes(
  router: HttpRouter,
  path: string,
  { consoleUrls, isConsoleReadOnly: isReadOnly }: AdminConfig,
  faultControllerUrl: string | undefined,
  findRejection: (exchange: HttpExchange) => Promise<SessionRejection | null>,
): void {
  const activeControllerUrl = isReadOnly ? undefined : faultControllerUrl;
  const webSocketUrls =
    activeControllerUrl === undefined ? consoleUrls : [...consoleUrls, activeControllerUrl];
  const environment: ConsoleEnvironment = {
    isReadOnly,
    ...(activeControllerUrl === undefined ? {} : { breaking: activeControllerUrl }),
  };
  for (const name of staticFileNames)
    router.addRoute(
      "GET",
      name === "index.html" ? path : `/${name}`,
      (exchange) => sendStaticFile(exchange, name, webSocketUrls),
      { skipsHostCheck: isCrossOriginFile(name) },
    );
  router.addRoute("GET", `/${environmentFileName}`, async (exchange) => {
    const rejection = await findRejection(exchange);
    sendConsoleJson(exchange.response, rejection === null ? environment : { ...environment, rejection });
  });
}

/**
 * Sends one of the console's static files.
 *
 * @param webSocketUrls URLs of other ports that the page may open WebSockets to.
 */
export async function sendStaticFile(
  exchange: RequestAndResponse,
  name: string,
  webSocketUrls: readonly string[],
): Promise<void> {
  const webSocketOrigins = webSocketUrls.map((url) => new URL(url).origin.replace(/^http/, "ws"));
  const contentSecurityPolicy = [
    "default-src 'self'",
    ["connect-src 'self'", ...webSocketOrigins].join(" "),
    "img-src 'self' blob: data:",
    "object-src 'none'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ].join("; ");
  filesPromise ??= loadFiles();
  const file = (await filesPromise).get(name);
  if (file === undefined)
    sendText(exchange.response, 404, "the console has not been built; run npm run build");
  else writeFileResponse(exchange, name, file, contentSecurityPolicy);
}

/** Sends a JSON response that the console can read but cross-origin pages cannot. */
export function sendConsoleJson(response: ServerResponse, value: object): void {
  response.setHeader("Content-Type", "application/json");
  response.setHeader("Cache-Control", "no-store");
  response.setHeader("X-Content-Type-Options", "nosniff");
  response.setHeader("Cross-Origin-Resource-Policy", "same-origin");
  response.end(JSON.stringify(value));
}

async function loadFiles(): Promise<ReadonlyMap<string, StaticFile>> {
  const { bundledAssets } = await import("./bundledAssets.ts");
  return new Map(
    Object.entries(bundledAssets).map(([name, base64]) => {
      const gzipped = Buffer.from(base64, "base64");
      return [name, { gzipped, etag: createHash("sha256").update(gzipped).digest("base64url").slice(0, 20) }];
    }),
  );
}

function writeFileResponse(
  { request, response }: RequestAndResponse,
  name: string,
  { gzipped, etag }: StaticFile,
  contentSecurityPolicy: string,
): void {
  const acceptsGzip = /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/i.test(
    [request.headers["accept-encoding"] ?? ""].join(),
  );
  const responseEtag = `"${etag}${acceptsGzip ? "" : "-plain"}"`;
  response.setHeader("ETag", responseEtag);
  response.setHeader("Vary", "Accept-Encoding");
  // Make the browser revalidate on every load because the server version may have changed.
  response.setHeader("Cache-Control", "no-cache");
  response.setHeader("Content-Security-Policy", contentSecurityPolicy);
  response.setHeader("X-Content-Type-Options", "nosniff");
  response.setHeader("X-Frame-Options", "DENY");
  response.setHeader("Referrer-Policy", "no-referrer");
  if (isCrossOriginFile(name)) response.setHeader("Access-Control-Allow-Origin", "*");
  else response.setHeader("Cross-Origin-Resource-Policy", "same-origin");
  const requestEtags = (request.headers["if-none-match"] ?? "")
    .split(",")
    .map((requestEtag) => requestEtag.trim().replace(/^W\//, ""));
  if (requestEtags.includes(responseEtag) || requestEtags.includes("*")) {
    response.statusCode = 304;
    return void response.end();
  }
  const body = acceptsGzip ? gzipped : gunzipSync(gzipped);
  response.setHeader("Content-Type", contentTypes[name]);
  response.setHeader("Content-Length", body.length);
  if (acceptsGzip) response.setHeader("Content-Encoding", "gzip");
  response.end(request.method === "HEAD" ? undefined : body);
}
