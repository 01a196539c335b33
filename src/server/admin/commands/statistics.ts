import { FULL_VERSION } from "../../../core/metrics/apacheVersion.ts";
import { dumpMonitor } from "../../../core/metrics/mntr.ts";
import type { BufferStats } from "../../../core/metrics/serverStats.ts";
import type { ServerView } from "../../../core/metrics/serverView.ts";
import { toJsonFields, type JsonField, type JsonObject } from "../json.ts";
import type { Command } from "./commandDefinition.ts";
import { getConnectionFields } from "./connectionsAndWatches.ts";

export const statisticsCommands: readonly Command[] = [
  {
    names: ["server_stats", "srvr"],
    description: "Returns a summary of the server.",
    response: {
      description:
        "`version`, `read_only`, `node_count`, `client_response` (reply sizes), `proposal_stats` (leader " +
        "only) and `server_stats`, which includes `server_state`, `last_processed_zxid`, latencies and " +
        "packet counts.",
    },
    runWhenServing: getSummaryFields,
  },
  {
    names: ["stats", "stat"],
    description: "Returns a summary of the server and its connections.",
    response: {
      description:
        "The fields of `server_stats`, and `connections` and `secure_connections` without session details.",
    },
    runWhenServing: (view) => [...getSummaryFields(view), ...getConnectionFields(view, true)],
  },
  {
    names: ["stat_reset", "srst"],
    description: "Resets the server statistics.",
    isMutating: true,
    runWhenServing(view) {
      view.stats.reset();
      return [];
    },
  },
  {
    names: ["dirs"],
    description: "Returns the sizes of the snapshot and transaction log directories.",
    response: { description: "`datadir_size` and `logdir_size`, in bytes." },
    runWhenServing: (view) => [
      ["datadir_size", view.getDataDirSize()],
      ["logdir_size", view.getLogDirSize()],
    ],
  },
  // DIFFERS: During an election, ZooKeeper responds with a stack trace.
  {
    names: ["monitor", "mntr"],
    description: "Returns the [metrics](metrics.md).",
    response: { description: "One field for each `mntr` key, without the `zk_` prefix." },
    hasOptionalAuth: true,
    runWhenServing: iterateMonitorFields,
  },
  {
    names: ["hash"],
    description: "Lists recent digests of the tree.",
    response: { description: "The array `digests`. Each element has `zxid`, `digest` and `digest_version`." },
    runWhenServing(view) {
      // Copy the digest log because it can change while the response is being sent.
      const digests = view.digestLog.map(({ zxid, digest, digestVersion }) => ({
        fields: toJsonFields({ zxid, digest: BigInt.asIntN(64, digest), digest_version: digestVersion }),
      }));
      return [["digests", { elements: digests }]];
    },
  },
];

function* iterateMonitorFields(view: ServerView): Generator<JsonField | undefined> {
  let fields: JsonField[] = [];
  const addField = (name: string, value: string | number | bigint): void => void fields.push([name, value]);
  const steps = dumpMonitor(view, {
    writeString: addField,
    writeInteger: addField,
    writeDouble: (name, value) => void fields.push([name, { double: value }]),
  });
  for (const step of steps) {
    yield* fields;
    yield step;
    fields = [];
  }
  yield* fields;
}

function getSummaryFields(view: ServerView): JsonField[] {
  const { clientResponseStats } = view.stats;
  const fields: JsonField[] = [
    ["version", FULL_VERSION],
    ["read_only", view.mode === "read-only"],
    ["server_stats", { fields: getStatsFields(view) }],
    ["client_response", toBufferStatsJson(clientResponseStats)],
  ];
  if (view.proposalStats !== null) fields.push(["proposal_stats", toBufferStatsJson(view.proposalStats)]);
  return [...fields, ["node_count", view.nodeCount]];
}

/** Returns the fields of ZooKeeper's ServerStats. In ZooKeeper, their order varies between JVM runs. */
function getStatsFields(view: ServerView): JsonField[] {
  const { stats } = view;
  return [
    ["packets_sent", stats.packetsSent],
    ["packets_received", stats.packetsReceived],
    ["fsync_threshold_exceed_count", stats.fsyncThresholdExceedCount],
    ["client_response_stats", toBufferStatsJson(stats.clientResponseStats)],
    ["provider_null", false],
    ["server_state", view.mode],
    ["outstanding_requests", view.outstandingRequests],
    ["min_latency", stats.requestLatency.min],
    ["avg_latency", { double: stats.requestLatency.avg }],
    ["max_latency", stats.requestLatency.max],
    ["data_dir_size", view.getDataDirSize()],
    ["log_dir_size", view.getLogDirSize()],
    ["last_processed_zxid", view.lastProcessedZxid],
    ["num_alive_client_connections", view.connectionCount],
    ["uptime", view.uptimeMs],
    ["auth_failed_count", stats.authFailedCount],
    ["non_mtlsremote_conn_count", stats.nonMtlsRemoteConnCount],
    ["non_mtlslocal_conn_count", stats.nonMtlsLocalConnCount],
  ];
}

function toBufferStatsJson({ last, min, max }: BufferStats): JsonObject {
  return { fields: toJsonFields({ last_buffer_size: last, min_buffer_size: min, max_buffer_size: max }) };
}
