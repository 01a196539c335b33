import type { IncomingMessage } from "node:http";
import type { ClientConnection } from "../../../core/server/clients/clientConnection.ts";
import { nextPieceTurn } from "../../net/sendPieces.ts";
import type { Answer, Command, CommandRequest } from "../adminCommand.ts";

/** Maximum size of the request body, which contains a single short field. */
const bodyBytesMax = 10_000;
/** Number of connections closed per event-loop iteration, so that other clients are still served. */
const closesPerTurn = 250;

/**
 * Disconnects a percentage of clients, which then reconnect to another server and keep their sessions. This
 * command comes from ZooKeeper 3.10 and is used to drain clients before a restart. Example request body:
 * `{"percentage": 50}`.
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

/** Closes the connections and returns the number that were still open. */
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

/** Selects `count` elements uniformly at random. */
function someOf<T>(elements: readonly T[], count: number): T[] {
  const chosen: T[] = [];
  elements.forEach((element, index) => {
    const left = elements.length - index;
    if (Math.random() * left < count - chosen.length) chosen.push(element);
  });
  return chosen;
}

/** Returns the percentage, or an error message if the request is invalid. */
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
