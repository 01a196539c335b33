import type {
  ConnectionView,
  ServerView,
  EphemeralsView,
  ExpiryBucket,
} from "../../../core/stats/serverView.ts";
import { hostAndPort } from "../../runtime/serverAddress.ts";
import type { Command } from "../adminCommand.ts";
import type { Field, JsonArray, JsonObject } from "../json.ts";
import { stepsInJavaMapOrder } from "../../../core/java/javaMapOrder.ts";

export const clientCommands: readonly Command[] = [
  /** Lists the connections on each client port (ServerCnxn.getConnectionInfo). */
  {
    names: ["connections", "cons"],
    whenServing: (view) => connectionLists(view, false),
  },
  {
    names: ["connection_stat_reset", "crst"],
    changes: true,
    whenServing(view) {
      view.resetConnectionStats();
      return [];
    },
  },
  /** Lists session expiration times and each session's ephemeral nodes. */
  {
    names: ["dump"],
    whenServing: (view) => [
      ["expiry_time_to_session_ids", { fields: expiryFields(expiryBuckets(view)) }],
      ["session_id_to_ephemeral_paths", { fields: ephemeralFields(view.ephemeralsBySession()) }],
    ],
  },
  {
    names: ["watches", "wchc"],
    whenServing: (view) => [["session_id_to_watched_paths", { fields: pathsBySession(view) }]],
  },
  {
    names: ["watches_by_path", "wchp"],
    whenServing: (view) => [["path_to_session_ids", { fields: sessionsByPath(view) }]],
  },
  {
    names: ["watch_summary", "wchs"],
    whenServing(view) {
      const counts = view.watchCounts();
      return [
        ["num_connections", counts.connections],
        ["num_paths", counts.paths],
        ["num_total_watches", counts.watches],
      ];
    },
  },
];

/** @param isBrief Whether to omit session details, as `stats` does. */
export function connectionLists(view: ServerView, isBrief: boolean): Field[] {
  const list = (onSecurePort: boolean): JsonArray => ({ elements: listed(view, onSecurePort, isBrief) });
  return [
    ["connections", list(false)],
    ["secure_connections", list(true)],
  ];
}

function* listed(view: ServerView, onSecurePort: boolean, isBrief: boolean): Generator<JsonObject> {
  for (const connection of view.connections()) {
    if (connection.onSecurePort !== onSecurePort) continue;
    const fields = briefFields(connection);
    yield { fields: isBrief ? fields : [...fields, ...sessionFields(connection)] };
  }
}

function briefFields(connection: ConnectionView): Field[] {
  const { remoteAddress, remotePort, stats } = connection;
  return [
    ["remote_socket_address", hostAndPort(remoteAddress, remotePort)],
    ["interest_ops", connection.interestOps],
    ["outstanding_requests", connection.outstandingRequests],
    ["packets_received", stats.packetsReceived],
    ["packets_sent", stats.packetsSent],
  ];
}

function sessionFields({ sessionId, establishedMs, sessionTimeoutMs, stats }: ConnectionView): Field[] {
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
 * Returns the sessions whose expiration this server manages. As in ZooKeeper, a learner reports none because
 * the leader expires its sessions. If local and global sessions expire at the same time, ZooKeeper reports
 * only the global sessions.
 */
function expiryBuckets(view: ServerView): readonly ExpiryBucket<bigint>[] {
  const { local, global } = view.sessions();
  if (!("buckets" in global)) return [];
  const byTime = new Map(local?.buckets.map((bucket) => [bucket.dueMs, bucket]));
  for (const bucket of global.buckets) byTime.set(bucket.dueMs, bucket);
  return Array.from(byTime.values()).sort((a, b) => a.dueMs - b.dueMs);
}

function* expiryFields(buckets: readonly ExpiryBucket<bigint>[]): Generator<Field> {
  for (const { dueMs, members } of buckets) yield [String(dueMs), { elements: members }];
}

function* ephemeralFields(pathsBySession: EphemeralsView): Generator<Field | undefined> {
  for (const sessionId of stepsInJavaMapOrder(pathsBySession, "ConcurrentHashMap")) {
    const paths = sessionId === undefined ? undefined : pathsBySession.get(sessionId);
    yield paths === undefined ? undefined : [String(sessionId), { elements: paths }];
  }
}

function* pathsBySession(view: ServerView): Generator<Field> {
  for (const { sessionId, paths } of view.watches().pathsBySession)
    yield [String(sessionId), { elements: paths }];
}

function* sessionsByPath(view: ServerView): Generator<Field | undefined> {
  for (const step of view.watches().sessionsByPath) yield step && [step[0], { elements: step[1] }];
}
