import type { ServerView } from "../../core/metrics/serverView.ts";
import type { Steps } from "../../util/yieldPoints.ts";
import type { AdminConfig } from "../config/serverConfig.ts";
import type { AccessGuard } from "./auth.ts";
import { createCompletionLogger } from "./commandLogging.ts";
import {
  notServingMessage,
  RateLimiter,
  type Command,
  type CommandRequest,
  type CommandResult,
} from "./commands/commandDefinition.ts";
import { configurationCommands } from "./commands/configuration.ts";
import { clientCommands, shedConnectionsCommand } from "./commands/connectionsAndWatches.ts";
import { ensembleCommands } from "./commands/ensemble.ts";
import { healthCommands } from "./commands/health.ts";
import { logCommands } from "./commands/logging.ts";
import { restoreCommand, snapshotCommands, waitForRole } from "./commands/snapshotAndRestore.ts";
import { statisticsCommands } from "./commands/statistics.ts";
import { trafficCommands } from "./commands/traffic.ts";
import type { AdminContext } from "./http/context.ts";
import type { HostCheck, HttpExchange, HttpMethod, HttpRouter } from "./http/router.ts";
import { sendJson, type JsonField } from "./json.ts";

/** All AdminServer commands. Commands that share a name use different HTTP methods. */
export const adminCommands: readonly Command[] = [
  ...clientCommands,
  ...configurationCommands,
  ...ensembleCommands,
  ...healthCommands,
  ...logCommands,
  restoreCommand,
  shedConnectionsCommand,
  ...snapshotCommands,
  ...statisticsCommands,
  ...trafficCommands,
];

/**
 * Returns the command with the given name and method, falling back to a command with the same name but a
 * different method.
 */
function findCommand(name: string, method: HttpMethod): Command | undefined {
  const candidates = adminCommands.filter(({ names }) => names.includes(name));
  return candidates.find((command) => getHttpMethod(command) === method) ?? candidates.at(0);
}

export function getHttpMethod({ method }: Command): HttpMethod {
  return method ?? "GET";
}

/**
 * Registers the routes for the commands under `commandUrl`, and serves the command list at `commandUrl`
 * itself.
 */
export function addCommandRoutes(
  router: HttpRouter,
  { commandUrl: url, snapshotIntervalMs, restoreIntervalMs }: AdminConfig,
  context: AdminContext,
  guard: AccessGuard,
): void {
  const rateLimiters = {
    snapshot: new RateLimiter(snapshotIntervalMs),
    restore: new RateLimiter(restoreIntervalMs),
  };
  for (const method of ["GET", "POST"] as const) {
    router.addRoute(method, url === "" ? "/" : url, (exchange) => sendCommandList(exchange, url));
    router.addRoute(
      method,
      `${url}/*`,
      (exchange) => runCommand({ ...exchange, context, rateLimiters }, method, guard, router.checkHost),
      { skipsHostCheck: true },
    );
  }
}

/** Sends an HTML page with links to all commands. */
function sendCommandList({ response }: HttpExchange, url: string): void {
  const names = Array.from(new Set(adminCommands.map(({ names: [name] }) => name))).sort();
  const links = names.map((name) => `<a href="${escapeHtml(`${url}/${name}`)}">${name}</a>\n<br/>\n`);
  response.setHeader("Content-Type", "text/html; charset=utf-8");
  response.setHeader("X-Content-Type-Options", "nosniff");
  response.setHeader("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'");
  response.end(links.join(""));
}

function escapeHtml(text: string): string {
  return text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

/** Runs a command, applying the checks in the same order as ZooKeeper (Commands.runCommand). */
async function runCommand(
  exchange: Omit<CommandRequest, "caller" | "principal">,
  method: HttpMethod,
  guard: AccessGuard,
  checkHost: HostCheck,
): Promise<void> {
  const { response, params, context } = exchange;
  const name = params["*"] ?? "";
  const sendError = (status: number, error: string): Promise<void> => {
    response.statusCode = status;
    return sendJson(response, addCommonFields([["error", error]], name, true));
  };
  const command = findCommand(name, method);
  // Action commands skip this check. `AccessGuard` applies a stricter Host check to them, unless the client
  // authenticates as a named user.
  const hostRejection =
    command !== undefined && isActionCommand(command) ? null : checkHost(exchange.request, false);
  if (hostRejection !== null) return sendError(403, hostRejection);
  if (command === restoreCommand && method === "POST") await waitForRole(exchange);
  context.clock.update();
  // As in ZooKeeper, an unknown command is reported with status 200.
  if (command === undefined) return sendError(200, `Unknown command: ${name}`);
  if (
    context.unlistedObserver !== undefined &&
    (command === restoreCommand || command === shedConnectionsCommand)
  )
    return sendError(
      403,
      "this command is not available because zabra observe is read-only; send it to an ensemble member " +
        "instead",
    );
  const isReady = (): boolean => "runAlways" in command || getServingView(context) !== null;
  // DIFFERS: ZooKeeper returns 200 here, so a backup script can mistake the error body for a snapshot.
  const notServingStatus = isActionCommand(command) ? 503 : 200;
  if (!isReady()) return sendError(notServingStatus, notServingMessage);
  const { rejection, ...decision } = await guard.authorize(command, exchange);
  if (rejection !== null) return sendError(rejection.status, rejection.error);
  if (getHttpMethod(command) !== method) {
    response.setHeader("Allow", command.method === "POST" ? "POST" : "GET, HEAD");
    return sendError(405, `This command only supports ${getHttpMethod(command)}`);
  }
  // Check again, because an election may have started while authorization was pending.
  if (!isReady()) return sendError(notServingStatus, notServingMessage);
  const request = { ...exchange, ...decision };
  const logCompletion = createCompletionLogger(command.names[0], request);
  const view = getServingView(context)?.withIdentities(decision.principal?.ids ?? []) ?? null;
  const result = await executeCommand(command, view, request);
  logCompletion(result === null);
  if (result !== null) await sendJson(response, addCommonFields(result, command.names[0], false));
}

/**
 * Returns true if the command changes state or requires authentication. Such commands report failure through
 * the HTTP status.
 */
function isActionCommand(command: Command): boolean {
  return command.isMutating === true || ("requiresAuth" in command && command.requiresAuth === true);
}

/** Returns the server view, or null if the server is not serving requests. */
function getServingView(context: AdminContext): ServerView | null {
  const view = context.getView();
  return view === null || view.mode === null ? null : view;
}

function executeCommand(
  command: Command,
  view: ServerView | null,
  request: CommandRequest,
): CommandResult | Promise<CommandResult> {
  if ("runAlways" in command) return command.runAlways(view, request);
  return view === null ? [["error", notServingMessage]] : command.runWhenServing(view, request);
}

/**
 * Adds the fields common to all responses. As in ZooKeeper, `error` precedes `command` if the command itself
 * failed, and follows `command` if the request was rejected before the command ran.
 */
function* addCommonFields(
  fields: Steps<JsonField>,
  name: string,
  isRejection: boolean,
): Generator<JsonField | undefined> {
  if (isRejection) yield ["command", name];
  let hasError = false;
  for (const field of fields) {
    hasError ||= field?.[0] === "error";
    yield field;
  }
  if (isRejection) return;
  yield ["command", name];
  if (!hasError) yield ["error", null];
}
