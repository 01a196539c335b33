import type { ServerView } from "../../core/stats/serverView.ts";
import type { Steps } from "../../core/steps.ts";
import type { AdminConfig } from "../config/serverConfig.ts";
import type { HostCheck, HttpExchange, HttpMethod, HttpRoutes } from "../http/httpRoutes.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import type { Answer, Command, CommandRequest } from "./adminCommand.ts";
import { clientCommands } from "./commands/clientCommands.ts";
import { configurationCommands } from "./commands/configurationCommands.ts";
import { ensembleCommands } from "./commands/ensembleCommands.ts";
import { logCommands } from "./commands/logCommands.ts";
import { awaitRole, restore } from "./commands/restoreCommands.ts";
import { shedConnections } from "./commands/shedConnectionsCommands.ts";
import { snapshotCommands } from "./commands/snapshotCommands.ts";
import { statisticsCommands } from "./commands/statisticsCommands.ts";
import { sendJson, type Field } from "./json.ts";
import { noteDataCommand } from "./dataCommandLog.ts";
import type { Gate } from "./commandAccess.ts";
import { RateLimit } from "./rateLimit.ts";
import { notServing } from "./commandRefusals.ts";

/** All AdminServer commands. Commands that share a name use different HTTP methods. */
const commands: readonly Command[] = [
  ...clientCommands,
  ...configurationCommands,
  ...ensembleCommands,
  ...logCommands,
  restore,
  shedConnections,
  ...snapshotCommands,
  ...statisticsCommands,
];

/**
 * Returns the command with the given name and method, falling back to a command with the same name but a
 * different method.
 */
function findCommand(name: string, method: HttpMethod): Command | undefined {
  const named = commands.filter(({ names }) => names.includes(name));
  return named.find((command) => methodOf(command) === method) ?? named.at(0);
}

function methodOf({ method }: Command): HttpMethod {
  return method ?? "GET";
}

/**
 * Registers the routes for the commands under `commandUrl`, and serves the command list at `commandUrl`
 * itself.
 */
export function addCommandRoutes(
  routes: HttpRoutes,
  { commandUrl: url, snapshotIntervalMs, restoreIntervalMs }: AdminConfig,
  source: OperationsSource,
  gate: Gate,
): void {
  const limits = { snapshot: new RateLimit(snapshotIntervalMs), restore: new RateLimit(restoreIntervalMs) };
  for (const method of ["GET", "POST"] as const) {
    routes.on(method, url === "" ? "/" : url, (exchange) => sendList(exchange, url));
    routes.on(
      method,
      `${url}/*`,
      (exchange) => run({ ...exchange, source, limits }, method, gate, routes.checkHost),
      { skipsHostCheck: true },
    );
  }
}

/** Sends an HTML page with links to all commands. */
function sendList({ response }: HttpExchange, url: string): void {
  const names = Array.from(new Set(commands.map(({ names: [name] }) => name))).sort();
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
async function run(
  asked: Omit<CommandRequest, "caller" | "login">,
  method: HttpMethod,
  gate: Gate,
  checkHost: HostCheck,
): Promise<void> {
  const { response, params, source } = asked;
  const name = params["*"] ?? "";
  const refuse = (status: number, error: string): Promise<void> => {
    response.statusCode = status;
    return sendJson(response, withCommand([["error", error]], name, true));
  };
  const command = findCommand(name, method);
  // For actions, `Gate` applies a stricter Host check, which a named user's credentials override.
  const hostRejection = command !== undefined && isAction(command) ? null : checkHost(asked.request, false);
  if (hostRejection !== null) return refuse(403, hostRejection);
  if (command === restore && method === "POST") await awaitRole(asked);
  source.clock.enter();
  // As in ZooKeeper, this error is returned with status 200.
  if (command === undefined) return refuse(200, `Unknown command: ${name}`);
  if (source.guest !== undefined && (command === restore || command === shedConnections))
    return refuse(403, "zabra observe only looks on; send this command to a member");
  const isReady = (): boolean => "always" in command || servingView(source) !== null;
  // DIFFERS: ZooKeeper responds with 200, so a script can mistake the error text for a backup.
  const notServingStatus = isAction(command) ? 503 : 200;
  if (!isReady()) return refuse(notServingStatus, notServing);
  const { refusal, ...admission } = await gate.admit(command, asked);
  if (refusal !== null) return refuse(refusal.status, refusal.error);
  if (methodOf(command) !== method) {
    response.setHeader("Allow", command.method === "POST" ? "POST" : "GET, HEAD");
    return refuse(405, `This command takes ${methodOf(command)} only`);
  }
  // The server may have lost its role while the request was waiting.
  if (!isReady()) return refuse(notServingStatus, notServing);
  const request = { ...asked, ...admission };
  const logDone = noteDataCommand(command.names[0], request);
  const answer = await answerOf(command, servingView(source), request);
  logDone(answer === null);
  if (answer !== null) await sendJson(response, withCommand(answer, command.names[0], false));
}

/**
 * Returns true if the command performs an action, in which case the HTTP status indicates whether it
 * succeeded.
 */
function isAction(command: Command): boolean {
  return command.changes === true || ("needsLogin" in command && command.needsLogin === true);
}

/** Returns the server view, or null if the server is not serving requests. */
function servingView(source: OperationsSource): ServerView | null {
  const view = source.view();
  return view === null || view.mode === null ? null : view;
}

function answerOf(
  command: Command,
  view: ServerView | null,
  request: CommandRequest,
): Answer | Promise<Answer> {
  if ("always" in command) return command.always(view, request);
  return view === null ? [["error", notServing]] : command.whenServing(view, request);
}

/**
 * Adds the fields common to all responses. As in ZooKeeper, `error` precedes `command` if the command itself
 * failed, and follows it if a check rejected the request.
 */
function* withCommand(fields: Steps<Field>, name: string, isRefusal: boolean): Generator<Field | undefined> {
  if (isRefusal) yield ["command", name];
  let hasError = false;
  for (const field of fields) {
    hasError ||= field?.[0] === "error";
    yield field;
  }
  if (isRefusal) return;
  yield ["command", name];
  if (!hasError) yield ["error", null];
}
