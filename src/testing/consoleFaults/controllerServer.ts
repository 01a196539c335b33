import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { WebSocketServer, type WebSocket } from "ws";
import { sendConsoleJson, sendStaticFile, staticFileNames } from "../../console/feed/staticFiles.ts";
import type { ConsoleEnvironment } from "../../console/messages/environment.ts";
import {
  memberActions,
  type FaultCommand,
  type FaultControllerState,
  type MemberFaultState,
} from "../../console/messages/faults.ts";
import { clearInterval, setInterval } from "../../node/realTime.ts";
import {
  isLoopbackHostHeader,
  matchesSecret,
  rejectWebSocket,
} from "../../server/admin/http/requestChecks.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";

/** A fault controller: lets the console's buttons inject faults into a set of servers. */
export interface FaultController {
  /** URLs of the consoles that display the fault injection buttons. */
  getConsoleUrls(): readonly string[];
  getMembers(): Promise<readonly MemberFaultState[]>;
  /**
   * Executes a command whose member IDs are already validated. A command that has no effect is not an error.
   */
  execute(command: FaultCommand): Promise<void>;
}

/**
 * Host names under which a browser reaches the consoles. Other loopback addresses are not trusted as an
 * Origin, because another program could serve a page there on the same port.
 */
const consoleHosts: readonly string[] = ["localhost", "127.0.0.1", "[::1]"];
const maxCommandBytes = 1024;
/** Interval for polling member state, which can also change through elections, crashes or other tools. */
const pollIntervalMs = 250;
const forbiddenMessage = "fault injection is allowed only from the consoles of these servers";

/**
 * Accepts console connections to a fault controller, sends them state updates, and forwards their commands.
 */
export class FaultControllerServer {
  readonly #controller: FaultController;
  readonly #url: URL;
  readonly #webSocketServer = new WebSocketServer({ noServer: true, maxPayload: maxCommandBytes });
  readonly #controlServer = createServer((_request, response) =>
    response.writeHead(403).end(`${forbiddenMessage}\n`),
  );
  readonly #fallbackServer = createServer((request, response) => {
    // Close the connection so that the next request can reach a server if one is running by then.
    response.setHeader("Connection", "close");
    if (isLoopbackHostHeader(request.headers.host))
      serveConsole(request, response, this.#url.href).catch(() => response.destroy());
    else
      response
        .writeHead(403)
        .end(
          "no server is running, and the fallback console requires a Host header of localhost or " +
            "127.0.0.1\n",
        );
  });

  /** @param url The WebSocket URL, whose path serves as the secret token. */
  constructor(controller: FaultController, url: string) {
    this.#controller = controller;
    this.#url = new URL(url);
    this.#controlServer.on("upgrade", (request: IncomingMessage, socket: Socket, head: Buffer) => {
      if (this.#isAuthorized(request))
        this.#webSocketServer.handleUpgrade(request, socket, head, (webSocket) =>
          this.#handleConnection(webSocket),
        );
      else rejectWebSocket(socket, 403, forbiddenMessage);
    });
  }

  accept(socket: Socket): void {
    this.#controlServer.emit("connection", socket);
  }

  /** Serves the console page while all servers are stopped or paused. */
  serveFallback(socket: Socket): void {
    this.#fallbackServer.emit("connection", socket);
  }

  #isAuthorized({ url = "", headers: { host, origin = "" } }: IncomingMessage): boolean {
    if (!matchesSecret(url, this.#url.pathname) || !isLoopbackHostHeader(host) || !URL.canParse(origin))
      return false;
    const originUrl = new URL(origin);
    return (
      consoleHosts.includes(originUrl.hostname) &&
      this.#controller.getConsoleUrls().some((consoleUrl) => new URL(consoleUrl).port === originUrl.port)
    );
  }

  #handleConnection(webSocket: WebSocket): void {
    let lastSentJson = "";
    let error: string | undefined;
    const sendState = async (): Promise<void> => {
      const members = await this.#controller.getMembers();
      const text = JSON.stringify({
        members,
        ...(error === undefined ? {} : { error }),
      } satisfies FaultControllerState);
      if (text === lastSentJson || webSocket.bufferedAmount > 0) return;
      lastSentJson = text;
      webSocket.send(text);
    };
    const handleCommand = async (text: string): Promise<void> => {
      error = undefined;
      try {
        await this.#controller.execute(parseCommand(text, (await this.#controller.getMembers()).length));
      } catch (cause) {
        error = getErrorMessage(cause);
      }
      await sendState();
    };
    const timer = setInterval(() => void sendState(), pollIntervalMs);
    webSocket.on("message", (data: Buffer) => void handleCommand(data.toString()));
    webSocket.on("error", () => undefined);
    webSocket.on("close", () => clearInterval(timer));
    void sendState();
  }
}

async function serveConsole(
  request: IncomingMessage,
  response: ServerResponse,
  faultControllerUrl: string,
): Promise<void> {
  const fileName = request.url === "/" ? "index.html" : (request.url ?? "").slice(1);
  if (staticFileNames.includes(fileName))
    await sendStaticFile({ request, response }, fileName, [faultControllerUrl]);
  else if (fileName === "place.json")
    sendConsoleJson(response, {
      isReadOnly: false,
      breaking: faultControllerUrl,
    } satisfies ConsoleEnvironment);
  else response.destroy();
}

/**
 * Parses a command for an ensemble of `memberCount` members. Throws a descriptive error if the command is
 * invalid.
 */
function parseCommand(text: string, memberCount: number): FaultCommand {
  const fields: { do?: unknown; id?: unknown; other?: unknown } = Object(JSON.parse(text));
  const parseMemberId = (id: unknown): number => {
    if (typeof id === "number" && Number.isInteger(id) && id >= 1 && id <= memberCount) return id;
    throw new ZabraError(`unknown member ${JSON.stringify(id)}`, `expected an ID from 1 to ${memberCount}`);
  };
  const action = memberActions.find((candidate) => candidate === fields.do);
  if (action !== undefined) return { do: action, id: parseMemberId(fields.id) };
  if (fields.do !== "cut" && fields.do !== "mend")
    throw new ZabraError(
      `unknown action ${JSON.stringify(fields.do)}`,
      `expected ${memberActions.join(", ")}, cut or mend`,
    );
  if (fields.id === fields.other)
    throw new ZabraError(
      "a link requires two different members",
      'set "id" and "other" to different member IDs',
    );
  return { do: fields.do, id: parseMemberId(fields.id), other: parseMemberId(fields.other) };
}
