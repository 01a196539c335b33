import type { BufferStats } from "../../../core/stats/bufferStats.ts";
import { dumpMonitor } from "../../../core/stats/mntrValues.ts";
import type { ServerView } from "../../../core/stats/serverView.ts";
import { FULL_VERSION } from "../../../core/stats/apacheVersion.ts";
import type { Command } from "../adminCommand.ts";
import { type Field, type JsonObject, fieldsOf } from "../json.ts";
import { connectionLists } from "./clientCommands.ts";
import { listablePath } from "../../../core/server/listablePath.ts";
import { hotPaths, topClients } from "../../../core/stats/trafficReport.ts";

export const statisticsCommands: readonly Command[] = [
  { names: ["server_stats", "srvr"], whenServing: summary },
  {
    names: ["stats", "stat"],
    whenServing: (view) => [...summary(view), ...connectionLists(view, true)],
  },
  {
    names: ["stat_reset", "srst"],
    changes: true,
    whenServing(view) {
      view.stats.reset();
      return [];
    },
  },
  /** Reports the sizes of the snapshot and transaction log directories, in bytes. */
  {
    names: ["dirs"],
    whenServing: (view) => [
      ["datadir_size", view.dataDirSize()],
      ["logdir_size", view.logDirSize()],
    ],
  },
  /** Reports all `mntr` metrics. DIFFERS: ZooKeeper responds with a stack trace if the server has no role. */
  { names: ["monitor", "mntr"], whenServing: monitorFields },
  /** Succeeds as long as this server has a role. Use `/readyz` to check whether a write would succeed. */
  { names: ["ruok"], whenServing: () => [] },
  {
    names: ["is_read_only", "isro"],
    whenServing: (view) => [["read_only", view.mode === "read-only"]],
  },
  /** Lists recent tree digests. */
  {
    names: ["hash"],
    whenServing(view) {
      // Copy the digest log because it can change while the response is being sent.
      const digests = view.digestLog.map(({ zxid, digest, digestVersion }) => ({
        fields: fieldsOf({ zxid, digest: BigInt.asIntN(64, digest), digest_version: digestVersion }),
      }));
      return [["digests", { elements: digests }]];
    },
  },
  /**
   * Reports the paths that generated the most load in the last few minutes. Without authentication, only
   * paths that any client can list are included. ZooKeeper has no equivalent command.
   */
  {
    names: ["hot_paths"],
    usesLogin: true,
    whenServing(view, { login, source }) {
      const { core } = source.machines;
      const shown = login !== null || core === null ? undefined : (path: string) => listablePath(path, core);
      return fieldsOf(hotPaths(view, shown));
    },
  },
  /**
   * Reports the clients that generated the most load in the last few minutes. ZooKeeper has no equivalent
   * command.
   */
  {
    names: ["top_clients"],
    whenServing: (view) => fieldsOf(topClients(view)),
  },
];

function* monitorFields(view: ServerView): Generator<Field | undefined> {
  let fields: Field[] = [];
  const take = (name: string, value: string | number | bigint): void => void fields.push([name, value]);
  const pauses = dumpMonitor(view, {
    text: take,
    integer: take,
    double: (name, value) => void fields.push([name, { double: value }]),
  });
  for (const pause of pauses) {
    yield* fields;
    yield pause;
    fields = [];
  }
  yield* fields;
}

function summary(view: ServerView): Field[] {
  const { clientResponseStats } = view.stats;
  const fields: Field[] = [
    ["version", FULL_VERSION],
    ["read_only", view.mode === "read-only"],
    ["server_stats", { fields: statsFields(view) }],
    ["client_response", sizes(clientResponseStats)],
  ];
  if (view.proposalStats !== null) fields.push(["proposal_stats", sizes(view.proposalStats)]);
  return [...fields, ["node_count", view.nodeCount]];
}

/** Returns the fields of ZooKeeper's ServerStats. In ZooKeeper, their order varies between JVM runs. */
function statsFields(view: ServerView): Field[] {
  const { stats: counts } = view;
  return [
    ["packets_sent", counts.packetsSent],
    ["packets_received", counts.packetsReceived],
    ["fsync_threshold_exceed_count", counts.fsyncThresholdExceedCount],
    ["client_response_stats", sizes(counts.clientResponseStats)],
    ["provider_null", false],
    ["server_state", view.mode],
    ["outstanding_requests", view.outstandingRequests],
    ["min_latency", counts.requestLatency.min],
    ["avg_latency", { double: counts.requestLatency.avg }],
    ["max_latency", counts.requestLatency.max],
    ["data_dir_size", view.dataDirSize()],
    ["log_dir_size", view.logDirSize()],
    ["last_processed_zxid", view.lastProcessedZxid],
    ["num_alive_client_connections", view.connectionCount],
    ["uptime", view.uptimeMs],
    ["auth_failed_count", counts.authFailedCount],
    ["non_mtlsremote_conn_count", counts.nonMtlsRemoteConnCount],
    ["non_mtlslocal_conn_count", counts.nonMtlsLocalConnCount],
  ];
}

function sizes({ last, min, max }: BufferStats): JsonObject {
  return { fields: fieldsOf({ last_buffer_size: last, min_buffer_size: min, max_buffer_size: max }) };
}
