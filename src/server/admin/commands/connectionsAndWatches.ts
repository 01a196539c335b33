import type { IncomingMessage } from "node:http";
import { iterateInJavaMapOrder } from "../../../core/jvm/iterationOrder.ts";
import type {
  ConnectionView,
  EphemeralsView,
  ExpiryBucket,
  ServerView,
} from "../../../core/metrics/serverView.ts";
import type { ClientConnection } from "../../../core/requests/clients/clientConnection.ts";
import { tryOr } from "../../../util/tryOr.ts";
import { waitForChunkSlot } from "../../net/chunkedResponse.ts";
import { formatHostPort } from "../../runtime/serverAddress.ts";
import type { JsonArray, JsonField, JsonObject } from "../json.ts";
import type { Command, CommandRequest, CommandResult } from "./commandDefinition.ts";

export const clientCommands: readonly Command[] = [
  // The fields match ServerCnxn.getConnectionInfo.
  {
    names: ["connections", "cons"],
    description: "Lists the client connections.",
    response: {
      description:
        "The arrays `connections` and `secure_connections`. Each element has `remote_socket_address`, " +
        "`session_id`, `session_timeout`, `outstanding_requests`, packet counts, latencies and details of " +
        "the last request.",
    },
    runWhenServing: (view) => getConnectionFields(view, false),
  },
  {
    names: ["connection_stat_reset", "crst"],
    description: "Resets the statistics of all client connections.",
    isMutating: true,
    runWhenServing(view) {
      view.resetConnectionStats();
      return [];
    },
  },
  {
    names: ["dump"],
    description:
      "Lists the sessions and their ephemeral znodes, without [protected paths](security.md#protected-paths).",
    response: {
      description:
        "`expiry_time_to_session_ids`, which is empty on followers and observers, and " +
        "`session_id_to_ephemeral_paths`. If a protected path was omitted, also `has_omitted_paths`.",
    },
    hasOptionalAuth: true,
    *runWhenServing(view) {
      const ephemerals = view.getEphemeralsBySession();
      yield ["expiry_time_to_session_ids", { fields: iterateExpiryFields(getExpiryBuckets(view)) }];
      yield ["session_id_to_ephemeral_paths", { fields: iterateEphemeralFields(ephemerals) }];
      // The previous field has been serialized by now.
      if (ephemerals.hasOmittedPaths === true) yield ["has_omitted_paths", true];
    },
  },
  {
    names: ["watches", "wchc"],
    description: "Lists the watches by session, without [protected paths](security.md#protected-paths).",
    response: { description: "`session_id_to_watched_paths`." },
    hasOptionalAuth: true,
    runWhenServing: (view) => [["session_id_to_watched_paths", { fields: iteratePathsBySession(view) }]],
  },
  {
    names: ["watches_by_path", "wchp"],
    description: "Lists the watches by path, without [protected paths](security.md#protected-paths).",
    response: { description: "`path_to_session_ids`." },
    hasOptionalAuth: true,
    runWhenServing: (view) => [["path_to_session_ids", { fields: iterateSessionsByPath(view) }]],
  },
  {
    names: ["watch_summary", "wchs"],
    description: "Counts the watches.",
    response: { description: "`num_connections`, `num_paths` and `num_total_watches`." },
    runWhenServing(view) {
      const counts = view.getWatchCounts();
      return [
        ["num_connections", counts.connections],
        ["num_paths", counts.paths],
        ["num_total_watches", counts.watches],
      ];
    },
  },
];

/** Returns the connection lists for both client ports. `isBrief` omits session details, as in `stats`. */
export function getConnectionFields(view: ServerView, isBrief: boolean): JsonField[] {
  const listConnections = (isOnSecurePort: boolean): JsonArray => ({
    elements: iterateConnections(view, isOnSecurePort, isBrief),
  });
  return [
    ["connections", listConnections(false)],
    ["secure_connections", listConnections(true)],
  ];
}

function* iterateConnections(
  view: ServerView,
  isOnSecurePort: boolean,
  isBrief: boolean,
): Generator<JsonObject> {
  for (const connection of view.getConnections()) {
    if (connection.isOnSecurePort !== isOnSecurePort) continue;
    const fields = getBriefConnectionFields(connection);
    yield { fields: isBrief ? fields : [...fields, ...getSessionFields(connection)] };
  }
}

function getBriefConnectionFields(connection: ConnectionView): JsonField[] {
  const { remoteAddress, remotePort, stats } = connection;
  return [
    ["remote_socket_address", formatHostPort(remoteAddress, remotePort)],
    ["interest_ops", connection.interestOps],
    ["outstanding_requests", connection.outstandingRequests],
    ["packets_received", stats.packetsReceived],
    ["packets_sent", stats.packetsSent],
  ];
}

function getSessionFields({
  sessionId,
  establishedMs,
  sessionTimeoutMs,
  stats,
}: ConnectionView): JsonField[] {
  return [
    ["session_id", sessionId],
    ["last_operation", stats.lastOp],
    ["established", establishedMs],
    ["session_timeout", sessionTimeoutMs],
    ["last_cxid", stats.lastCxid],
    ["last_zxid", stats.lastZxid],
    ["last_response_time", stats.lastResponseTimeMs],
    ["last_latency", stats.lastLatencyMs],
    ["min_latency", stats.minLatencyMs],
    ["avg_latency", stats.avgLatencyMs],
    ["max_latency", stats.maxLatencyMs],
  ];
}

/**
 * Returns the sessions whose expiry this server tracks, grouped by expiration time. As in ZooKeeper, a
 * learner reports none because the leader tracks its sessions, and a global bucket replaces a local bucket
 * with the same expiration time.
 */
function getExpiryBuckets(view: ServerView): readonly ExpiryBucket<bigint>[] {
  const { local, global } = view.getSessions();
  if (!("buckets" in global)) return [];
  const bucketByDueMs = new Map(local?.buckets.map((bucket) => [bucket.dueMs, bucket]));
  for (const bucket of global.buckets) bucketByDueMs.set(bucket.dueMs, bucket);
  return Array.from(bucketByDueMs.values()).sort((a, b) => a.dueMs - b.dueMs);
}

function* iterateExpiryFields(buckets: readonly ExpiryBucket<bigint>[]): Generator<JsonField> {
  for (const { dueMs, elements } of buckets) yield [String(dueMs), { elements }];
}

function* iterateEphemeralFields(ephemerals: EphemeralsView): Generator<JsonField | undefined> {
  for (const sessionId of iterateInJavaMapOrder(ephemerals, "ConcurrentHashMap")) {
    const paths = sessionId === undefined ? undefined : ephemerals.get(sessionId);
    yield paths === undefined ? undefined : [String(sessionId), { elements: paths }];
  }
}

function* iteratePathsBySession(view: ServerView): Generator<JsonField> {
  for (const { sessionId, paths } of view.getWatches().pathsBySession)
    yield [String(sessionId), { elements: paths }];
}

function* iterateSessionsByPath(view: ServerView): Generator<JsonField | undefined> {
  for (const entry of view.getWatches().sessionsByPath) yield entry && [entry[0], { elements: entry[1] }];
}

/** Maximum size of the request body, which contains a single short field. */
const maxBodyBytes = 10_000;
/** Maximum number of connections closed per event-loop iteration, to avoid blocking other clients. */
const maxClosesPerIteration = 250;

/** This command comes from ZooKeeper 3.10, and is used to drain clients before a restart. */
export const shedConnectionsCommand: Command = {
  names: ["shed_connections", "shed"],
  method: "POST",
  description: "Disconnects a random share of the clients. They reconnect and keep their sessions.",
  parameters: { description: 'A JSON body such as `{"percentage": 50}`, with a number from 0 to 100.' },
  response: {
    description: "`connections_shed` and `percentage_requested`. The status is 400 if the body is invalid.",
  },
  requiresAuth: true,
  async runWhenServing(_, request) {
    const percentage = parsePercentage(await readBody(request.request));
    if (typeof percentage === "string") {
      request.response.statusCode = 400;
      return [["error", percentage]];
    }
    return shedConnections(percentage, request);
  },
};

async function shedConnections(percentage: number, { context }: CommandRequest): Promise<CommandResult> {
  const connections = Array.from(context.stateMachines.core?.connections ?? []);
  const selectedConnections = sampleRandomly(
    connections,
    Math.round((connections.length * percentage) / 100),
  );
  let closedCount = 0;
  while (selectedConnections.length > 0) {
    closedCount += closeConnections(selectedConnections.splice(0, maxClosesPerIteration), context);
    await waitForChunkSlot();
  }
  context.log.info(
    `shed_connections: disconnected ${closedCount} of ${connections.length} clients (${percentage}%)`,
  );
  return [
    ["connections_shed", closedCount],
    ["percentage_requested", percentage],
  ];
}

/** Closes the connections and returns the number that were still open. */
function closeConnections(
  connections: readonly ClientConnection[],
  { clock, lifecycle, stateMachines, flusher }: CommandRequest["context"],
): number {
  clock.update();
  flusher.request();
  return lifecycle.runGuarded(() => {
    const openConnections = connections.filter(({ phase }) => phase !== "closed");
    for (const connection of openConnections) stateMachines.core?.close(connection, "shed_connections");
    return openConnections.length;
  }, 0);
}

/** Selects `count` elements uniformly at random. */
function sampleRandomly<T>(elements: readonly T[], count: number): T[] {
  const sample: T[] = [];
  elements.forEach((element, index) => {
    const remainingCount = elements.length - index;
    if (Math.random() * remainingCount < count - sample.length) sample.push(element);
  });
  return sample;
}

/** Returns the percentage, or an error message if the request is invalid. */
function parsePercentage(body: string | null): number | string {
  if (body === null) return `Request body exceeds ${maxBodyBytes} bytes`;
  if (body.trim() === "") return "Request body is required";
  const json = tryParseJson(body);
  if (json === undefined) return 'Invalid JSON; send a body such as {"percentage": 50}';
  if (typeof json !== "object" || json === null || !("percentage" in json))
    return "Missing required field: percentage";
  const { percentage } = json;
  const isValid = typeof percentage === "number" && percentage >= 0 && percentage <= 100;
  return isValid ? percentage : "Percentage must be between 0 and 100";
}

function tryParseJson(text: string): unknown {
  return tryOr(() => JSON.parse(text), undefined);
}

/** Returns the body of a request, or null if it is too long. */
async function readBody(request: IncomingMessage): Promise<string | null> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of request) {
    if (!Buffer.isBuffer(chunk)) continue;
    sizeBytes += chunk.length;
    if (sizeBytes > maxBodyBytes) return null;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
