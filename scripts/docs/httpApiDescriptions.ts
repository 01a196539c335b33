/**
 * Descriptions for docs/reference/http-api.md. Names, aliases, methods and authorization come from the code.
 */
import type { FourLetterCommand } from "../../src/server/admin/fourLetter/namesAndWhitelist.ts";

export interface CommandDescription {
  readonly summary: string;
  readonly parameters?: string;
  /** The response fields other than `command` and `error`. */
  readonly response?: string;
}

const loadTotals =
  "`seconds` (the period) and the totals `reads`, `writes`, `read_bytes` and `written_bytes`";

/** AdminServer commands, by method and primary name. */
export const commandDescriptions: Readonly<Record<string, CommandDescription>> = {
  "GET configuration": {
    summary: "Returns the main settings of the server.",
    response:
      "`client_port`, `data_dir`, `data_log_dir`, `tick_time`, `max_client_cnxns`, `min_session_timeout`, `max_session_timeout`, `server_id` and `client_port_listen_backlog`.",
  },
  "GET connection_stat_reset": { summary: "Resets the statistics of all client connections." },
  "GET connections": {
    summary: "Lists the client connections.",
    response:
      "The arrays `connections` and `secure_connections`. Each element has `remote_socket_address`, `session_id`, `session_timeout`, `outstanding_requests`, packet counts, latencies and details of the last request.",
  },
  "GET dirs": {
    summary: "Returns the sizes of the snapshot and transaction log directories.",
    response: "`datadir_size` and `logdir_size`, in bytes.",
  },
  "GET dump": {
    summary: "Lists the sessions and their ephemeral znodes.",
    response:
      "`expiry_time_to_session_ids`, which is empty on followers and observers, and `session_id_to_ephemeral_paths`.",
  },
  "GET environment": {
    summary: "Describes the server's version and host.",
    response: "One field for each line of the four-letter command `envi`.",
  },
  "GET get_trace_mask": { summary: "Returns the trace mask.", response: "`tracemask`." },
  "GET hash": {
    summary: "Lists recent digests of the tree.",
    response: "The array `digests`. Each element has `zxid`, `digest` and `digest_version`.",
  },
  "GET hot_paths": {
    summary:
      "Lists the paths on which this server's clients caused the most load in the last five minutes. Without credentials, a znode that is not publicly listable is attributed to its nearest listable ancestor. Specific to Zabra.",
    response: `${loadTotals}. The arrays \`paths\` and \`subtrees\` have up to 20 elements each, with \`path\` and the same four counts.`,
  },
  "GET initial_configuration": {
    summary: "Returns `zoo.cfg` as it was read at startup, with secrets redacted.",
    response: "`initial_configuration`, which is null on a member of an ensemble.",
  },
  "GET is_read_only": {
    summary: "Reports whether the server is in read-only mode.",
    response: "`read_only`.",
  },
  "GET last_snapshot": {
    summary: "Describes the last snapshot that the server loaded or wrote.",
    response: "`zxid` in hexadecimal, and `timestamp` in Unix seconds, which is -1 if there is no snapshot.",
  },
  "GET leader": {
    summary: "Identifies the leader. A standalone server returns the error `server is not initialized`.",
    response: "`is_leader`, `leader_id` and `leader_ip`.",
  },
  "GET log_level": { summary: "Returns the log level. Specific to Zabra.", response: "`level`." },
  "POST log_level": {
    summary: "Sets the log level until the server stops. Specific to Zabra.",
    parameters: "`level` (query, required), such as `debug` or `info`.",
    response: "`level`. The status is 400 if the level is missing or invalid.",
  },
  "GET monitor": {
    summary: "Returns the [metrics](metrics.md).",
    response: "One field for each `mntr` key, without the `zk_` prefix.",
  },
  "GET observer_connection_stat_reset": { summary: "Resets the statistics of the connections to observers." },
  "GET observers": {
    summary: "Lists the observers that replicate from this server.",
    response:
      "`synced_observers` and the array `observers`. Each element has `sid`, `remote_socket_address`, `last_zxid`, and queue and packet counts.",
  },
  "POST restore": {
    summary:
      "**Replaces all data** with a snapshot. Read [Restore](../backup.md#restore) before you use this command.",
    parameters:
      "The request body is the snapshot, which may be compressed. With `ensemble=true` (query), any member restores the whole ensemble. Without it, only the leader or a standalone server restores.",
    response:
      "`last_zxid`, and `already_restored` if the request repeats a restore that has just completed. The status is 202 if nothing changed because the server is not the leader, 400 for an invalid parameter, 429 within `admin.rateLimiterIntervalInMS` of the previous restore, and 503 if `admin.restore.enabled=false`.",
  },
  "GET ruok": {
    summary:
      "Succeeds if the server is serving requests. For health checks, use `/readyz`, which sets the status.",
  },
  "GET server_stats": {
    summary: "Returns a summary of the server.",
    response:
      "`version`, `read_only`, `node_count`, `client_response` (reply sizes), `proposal_stats` (leader only) and `server_stats`, which includes `server_state`, `last_processed_zxid`, latencies and packet counts.",
  },
  "GET set_trace_mask": {
    summary: "Sets the trace mask, which selects the requests that are logged at the level `trace`.",
    parameters: "`traceMask` (query, required), a decimal 64-bit integer.",
    response: "`tracemask`.",
  },
  "POST shed_connections": {
    summary: "Disconnects a random share of the clients. They reconnect and keep their sessions.",
    parameters: 'A JSON body such as `{"percentage": 50}`, with a number from 0 to 100.',
    response: "`connections_shed` and `percentage_requested`. The status is 400 if the body is invalid.",
  },
  "GET snapshot": {
    summary: "Writes a snapshot to the data directory and downloads it. See [Back up](../backup.md#back-up).",
    parameters: "`streaming=false` (query) writes the snapshot without downloading it.",
    response:
      "The snapshot file as `application/octet-stream`, or JSON with `streaming=false`. Both have the headers `last_zxid` and `snapshot_size`. The status is 429 if the rate limit is exceeded, and 503 if `admin.snapshot.enabled=false`. As in ZooKeeper, this command interprets `admin.rateLimiterIntervalInMS` as microseconds.",
  },
  "GET stat_reset": { summary: "Resets the server statistics." },
  "GET stats": {
    summary: "Returns a summary of the server and its connections.",
    response:
      "The fields of `server_stats`, and `connections` and `secure_connections` without session details.",
  },
  "GET system_properties": {
    summary: "Lists host properties and the configured settings that ZooKeeper reads from system properties.",
    response: "One field for each property. Secrets are redacted.",
  },
  "GET top_clients": {
    summary:
      "Lists this server's clients that caused the most load in the last five minutes. Specific to Zabra.",
    response: `${loadTotals}. The arrays \`addresses\` and \`sessions\` have up to 20 elements each, with \`address\`, the same four counts, and \`session\` for a session.`,
  },
  "GET voting_view": {
    summary: "Lists the voters in the active configuration.",
    response:
      "`current_config`, which maps each server ID to `server_addresses`, `election_addresses`, `client_address` and `learner_type`.",
  },
  "GET watch_summary": {
    summary: "Counts the watches.",
    response: "`num_connections`, `num_paths` and `num_total_watches`.",
  },
  "GET watches": { summary: "Lists the watches by session.", response: "`session_id_to_watched_paths`." },
  "GET watches_by_path": { summary: "Lists the watches by path.", response: "`path_to_session_ids`." },
  "GET zabstate": {
    summary: "Describes this member's state in the ensemble.",
    response:
      "`myid`, `is_leader`, `voting`, `zabstate`, `last_zxid`, `zab_epoch`, `zab_counter`, `quorum_address`, `election_address` and `client_address`. A standalone server, or a member without a leader, returns only `voting: false` and an empty `zabstate`.",
  },
};

export const fourLetterDescriptions: Readonly<Record<FourLetterCommand, string>> = {
  conf: "Prints the main settings and, in an ensemble, the members.",
  cons: "Lists the client connections with their statistics.",
  crst: "Resets the statistics of all client connections.",
  dirs: "Prints the sizes of the snapshot and transaction log directories, in bytes.",
  dump: "Lists sessions, ephemeral znodes and connections.",
  envi: "Describes the server's version and host.",
  gtmk: "Prints the trace mask.",
  hash: "Lists recent digests of the tree with their zxids.",
  isro: "Prints `rw`, or `ro` in read-only mode, or `null` if the server is not serving requests.",
  mntr: "Prints the [metrics](metrics.md), one per line, with a tab between key and value.",
  ruok: "Prints `imok` if the process is running, even if it has no leader.",
  srst: "Resets the server statistics.",
  srvr: "Prints the version, latencies, counts, zxid and mode.",
  stat: "Prints the output of `srvr` and a short list of the connections.",
  stmk: "Sets the trace mask to the big-endian 64-bit integer in the next eight bytes.",
  wchc: "Lists the watches by session.",
  wchp: "Lists the watches by path.",
  wchs: "Counts the watches.",
};

/** The methods and description of each route, by path. */
export type RouteDescriptions = Readonly<Record<string, readonly [methods: string, description: string]>>;

export const healthRoutes: RouteDescriptions = {
  "/livez": [
    "GET, OPTIONS",
    "200 while the process is working, or 503 after the server has failed or stopped.",
  ],
  "/readyz": ["GET, OPTIONS", "200 if clients should be sent to this server, otherwise 503."],
};

export const metricsRoutes: RouteDescriptions = {
  "/metrics": [
    "GET, POST",
    "The [metrics](metrics.md) in the Prometheus text format. To select samples, repeat the `name[]` query parameter: `?name[]=znode_count&name[]=zabra_ready`.",
  ],
};

export const consoleRoutes: RouteDescriptions = {
  "/": ["GET", "The console page. It moves to `/console` if `admin.commandURL` is `/`."],
  "/console.js": ["GET", "The console's script."],
  "/console.css": ["GET", "The console's style sheet."],
  "/client.js": ["GET", "The browser client as a JavaScript module, which pages from any origin may import."],
  "/place.json": ["GET", "JSON that describes the console's environment, such as `isReadOnly`."],
  "/zk": [
    "WebSocket",
    "The ZooKeeper client protocol. Each binary message is one packet without its length prefix. Authentication and ACLs apply as on the client port.",
  ],
  "/console/feed": [
    "WebSocket",
    "The console's event feed. Sessions, transactions and settings can require admin credentials, which the console sends in a message.",
  ],
};

/** The routes that `zabra console` serves in addition to the static files. */
export const gatewayRoutes: RouteDescriptions = {
  "place.json": ["GET", "JSON with `isReadOnly`, and a description of the ensembles in `gateway`."],
  "servers.json": [
    "GET",
    "JSON with the ensemble's `members`, and the address and role of each of its `servers`.",
  ],
  "word.json": [
    "GET",
    "Runs the four-letter command in the `word` query parameter (`mntr`, `conf`, `cons`, `wchs`, `dirs` or `envi`) on the member whose `host:port` is in `server`. Returns JSON with the output in `text`.",
  ],
  zk: ["WebSocket", "The ZooKeeper client protocol, relayed to the ensemble."],
};
