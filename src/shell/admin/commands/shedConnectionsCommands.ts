import type { IncomingMessage } from "node:http";
import type { ClientConnection } from "../../../core/server/clients/clientConnection.ts";
import { nextPieceTurn } from "../../net/sendPieces.ts";
import type { Answer, Command, CommandRequest } from "../adminCommand.ts";

/** Most bytes of a request. It has one short field. */
const bodyBytesMax = 10_000;
/** Connections that are closed in one turn of the event loop, so that other clients are served meanwhile. */
const closesPerTurn = 250;

/**
 * Disconnects a part of the clients, which then look for another server. Their sessions live on. It is for
 * moving clients away before a restart, and comes from ZooKeeper 3.10. The request has a body
 * such as `{"percentage": 50}`.
 */
export const shedConnections: Command = {
  names: ["shed_connections", "shed"],
  method: "POST",
  needsLogin: true,
  async whenServing(_, request) {
    const percentage = percentageOf(await bodyOf(request.request));
    if (typeof percentage === "string") {
      request.response.statusCode = 400;
      return [["error", percentage]];
    }
    return shed(percentage, request);
  },
};

async function shed(percentage: number, { source }: CommandRequest): Promise<Answer> {
  const all = Array.from(source.machines.core?.connections ?? []);
  const chosen = someOf(all, Math.round((all.length * percentage) / 100));
  let count = 0;
  while (chosen.length > 0) {
    count += closeAll(chosen.splice(0, closesPerTurn), source);
    await nextPieceTurn();
  }
  source.log.info(`shed_connections: ${count} of ${all.length} clients are disconnected (${percentage} %)`);
  return [
    ["connections_shed", count],
    ["percentage_requested", percentage],
  ];
}

/** Returns the number of connections that were open until now. */
function closeAll(
  connections: readonly ClientConnection[],
  { clock, life, machines, turn }: CommandRequest["source"],
): number {
  clock.enter();
  turn.request();
  return life.guarded(() => {
    const open = connections.filter(({ phase }) => phase !== "closed");
    for (const connection of open) machines.core?.close(connection, "shed_connections");
    return open.length;
  }, 0);
}

/** Draws `count` elements. Each has the same chance. */
function someOf<T>(elements: readonly T[], count: number): T[] {
  const chosen: T[] = [];
  elements.forEach((element, index) => {
    const left = elements.length - index;
    if (Math.random() * left < count - chosen.length) chosen.push(element);
  });
  return chosen;
}

/** Returns the percentage, or what is wrong with the request. */
function percentageOf(body: string | null): number | string {
  if (body === null) return `The request body is longer than ${bodyBytesMax} bytes`;
  if (body.trim() === "") return "Request body is required";
  const parsed = parsedJson(body);
  if (parsed === undefined) return 'Invalid JSON; send a body such as {"percentage": 50}';
  if (typeof parsed !== "object" || parsed === null || !("percentage" in parsed))
    return "Missing required field: percentage";
  const { percentage } = parsed;
  const isValid = typeof percentage === "number" && percentage >= 0 && percentage <= 100;
  return isValid ? percentage : "Percentage must be between 0 and 100";
}

function parsedJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Returns the body of a request, or null if it is too long. */
async function bodyOf(request: IncomingMessage): Promise<string | null> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request) {
    if (!Buffer.isBuffer(chunk)) continue;
    bytes += chunk.length;
    if (bytes > bodyBytesMax) return null;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
