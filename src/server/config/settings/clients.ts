// Settings for client connections, sessions and requests.
import type { SettingDeclarations } from "./declaration.ts";

export const connectionSettings = {
  clientPort: {
    kind: "cfg",
    type: "port",
    description: "Port for plaintext client connections, usually 2181. `0` selects a free port.",
  },
  clientPortAddress: {
    kind: "cfg",
    type: "host",
    documentedDefault: "all addresses",
    zooKeeperDefault: "wildcard",
    description: "Address or host name on which `clientPort` listens.",
  },
  secureClientPort: {
    kind: "cfg",
    type: "port",
    description: "Port for TLS client connections. See [Client TLS](#client-tls).",
  },
  secureClientPortAddress: {
    kind: "cfg",
    type: "host",
    documentedDefault: "all addresses",
    zooKeeperDefault: "wildcard",
    description: "Address or host name on which `secureClientPort` listens.",
  },
  maxClientCnxns: {
    kind: "cfg",
    type: "int",
    default: 60,
    description: "Maximum number of connections from one IP address to each client port. `0` means no limit.",
  },
  maxCnxns: {
    kind: "prop",
    type: "int",
    default: 0,
    description: "Maximum total number of connections to each client port. `0` means no limit.",
  },
  clientPortListenBacklog: {
    kind: "cfg",
    type: "int",
    default: -1,
    description:
      "Listen backlog of the client ports. `0` or less requests 65535, which the operating system may " +
      "reduce.",
  },
  clientTcpKeepAlive: {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "Enables TCP keep-alive on client connections.",
  },
  "nio.sessionlessCnxnTimeout": {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 10_000,
    description:
      "How long a new connection may stay open without creating or resuming a session. The server checks " +
      "at this interval, so a connection can stay open for up to twice as long.",
  },
  "4lw.commands.whitelist": {
    kind: "prop",
    type: "list",
    default: "srvr",
    description:
      "Four-letter commands to allow, or `*` for all. `srvr` is always allowed, and so is `isro` with " +
      "`readonlymode.enabled`.",
  },
} satisfies SettingDeclarations;

export const sessionSettings = {
  tickTime: {
    kind: "cfg",
    type: "int",
    unit: "ms",
    default: 3000,
    description: "Length of a tick, the unit of session expiry, `initLimit` and `syncLimit`.",
  },
  minSessionTimeout: {
    kind: "cfg",
    type: "int",
    unit: "ms",
    documentedDefault: "2 × `tickTime`",
    zooKeeperDefault: "2*tickTime",
    description:
      "Shortest session timeout. A client that requests less gets this value. `-1` selects the default.",
  },
  maxSessionTimeout: {
    kind: "cfg",
    type: "int",
    unit: "ms",
    documentedDefault: "20 × `tickTime`",
    zooKeeperDefault: "20*tickTime",
    description:
      "Longest session timeout. A client that requests more gets this value. `-1` selects the default.",
  },
  "zabra.protectSessions": {
    kind: "prop",
    type: "boolean",
    default: true,
    addedIn: "Zabra",
    description:
      "Gives new sessions passwords that cannot be computed from their IDs, once every member can verify " +
      "them. `false` on any member returns the ensemble to ZooKeeper's passwords, as a rollback requires, " +
      "and ends the [grace period](../design/ensemble.md#grace-period) of short sessions. " +
      "See [Session passwords](../securing.md#session-passwords).",
  },
  localSessionsEnabled: {
    kind: "cfg",
    type: "boolean",
    default: false,
    description:
      "In an ensemble, creates sessions on the client's server only, without a quorum write. A local " +
      "session cannot move to another server or own ephemeral znodes. Use the same value on all members.",
  },
  localSessionsUpgradingEnabled: {
    kind: "cfg",
    type: "boolean",
    default: false,
    description:
      "Upgrades a local session to a global session when it creates an ephemeral znode. Otherwise the " +
      "request fails. Use the same value on all members.",
  },
  "closeSessionTxn.enabled": {
    kind: "prop",
    type: "boolean",
    default: true,
    description:
      "Lists a session's ephemeral znodes in the transaction that closes the session. Use the same value " +
      "on all members.",
  },
} satisfies SettingDeclarations;

export const limitSettings = {
  "jute.maxbuffer": {
    kind: "jvm",
    type: "int",
    unit: "bytes",
    default: 1_048_575,
    description:
      "Maximum size of a request, and therefore of a znode's data. A larger request closes the connection. " +
      "Use the same value on all servers and Java clients.",
  },
  "jute.maxbuffer.extrasize": {
    kind: "prop",
    type: "int",
    unit: "bytes",
    documentedDefault: "`jute.maxbuffer`",
    zooKeeperDefault: "=jute.maxbuffer",
    description:
      "Amount by which a log or snapshot record may exceed `jute.maxbuffer`. At least 1024. Records of up " +
      "to 64 MiB are always readable.",
  },
  globalOutstandingLimit: {
    kind: "prop",
    type: "int",
    default: 1000,
    description:
      "Number of in-flight requests above which the server applies backpressure to clients. With three or " +
      "more voters, each member uses this value divided by `voters - 1`.",
  },
  largeRequestThreshold: {
    kind: "prop",
    type: "int",
    unit: "bytes",
    default: -1,
    description: "Size above which a request counts toward `largeRequestMaxBytes`. `-1` disables that limit.",
  },
  largeRequestMaxBytes: {
    kind: "prop",
    type: "int",
    unit: "bytes",
    default: 104_857_600,
    description:
      "Maximum total size of in-flight large requests. A request that would exceed it closes its connection.",
  },
  "multiRead.maxOps": {
    kind: "prop",
    type: "int",
    default: 1000,
    addedIn: "ZooKeeper 3.9.7",
    description:
      "Maximum number of operations in a `multiRead`. A longer request fails with `BADARGUMENTS`. `0` " +
      "means no limit.",
  },
  "multiRead.maxResponseBytes": {
    kind: "prop",
    type: "long",
    unit: "bytes",
    default: 67_108_864,
    addedIn: "ZooKeeper 3.9.7",
    description:
      "Maximum amount of data and child names that a `multiRead` returns. A larger request fails with " +
      "`BADARGUMENTS`. The [fixed limit](limits.md#requests) also applies with a larger value, and with `0`.",
  },
} satisfies SettingDeclarations;

export const throttleSettings = {
  request_throttle_max_requests: {
    kind: "prop",
    type: "int",
    default: 0,
    alias: "requestThrottleLimit",
    description:
      "Maximum number of requests in the pipeline. Further requests wait in a queue. `0` means no limit.",
  },
  request_throttle_stall_time: {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 100,
    alias: "requestThrottleStallTime",
    description: "Delay before the throttle checks a waiting request again.",
  },
  request_throttle_drop_stale: {
    kind: "prop",
    type: "boolean",
    default: true,
    alias: "requestThrottleDropStale",
    description:
      "Drops stale requests and closes their connections. Requires `request_throttle_max_requests`.",
  },
  request_stale_connection_check: {
    kind: "prop",
    type: "boolean",
    default: true,
    alias: "requestStaleConnectionCheck",
    description: "Treats a request as stale if its connection has closed.",
  },
  request_stale_latency_check: {
    kind: "prop",
    type: "boolean",
    default: false,
    alias: "requestStaleLatencyCheck",
    description: "Treats a request as stale if it is older than its session timeout.",
  },
  throttled_op_wait_time: {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 0,
    alias: "throttledOpWaitTime",
    description:
      "Time in the queue after which a request fails with `THROTTLEDOP`. `0` means no limit. Requires " +
      "`request_throttle_max_requests`.",
  },
  connection_throttle_tokens: {
    kind: "prop",
    type: "int",
    default: 0,
    alias: "connectionMaxTokens",
    description: "Size of the token bucket. `0` disables the connection throttle.",
  },
  connection_throttle_fill_time: {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 1,
    alias: "connectionTokenFillTime",
    description: "Interval for adding tokens. Values below 1 count as 1.",
  },
  connection_throttle_fill_count: {
    kind: "prop",
    type: "int",
    default: 1,
    alias: "connectionTokenFillCount",
    description: "Number of tokens added per interval.",
  },
  connection_throttle_freeze_time: {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: -1,
    alias: "connectionFreezeTime",
    description:
      "Minimum interval between adjustments of the probability with which connect requests are dropped at " +
      "random. `-1` disables random drops.",
  },
  connection_throttle_drop_increase: {
    kind: "prop",
    type: "double",
    default: 0.02,
    alias: "connectionDropIncrease",
    description: "Amount added to the drop probability while the bucket is empty.",
  },
  connection_throttle_drop_decrease: {
    kind: "prop",
    type: "double",
    default: 0.002,
    alias: "connectionDropDecrease",
    description: "Amount subtracted from the drop probability while the bucket is full enough.",
  },
  connection_throttle_decrease_ratio: {
    kind: "prop",
    type: "double",
    default: 0,
    alias: "connectionDecreaseRatio",
    description: "The drop probability decreases while at most this fraction of the tokens is missing.",
  },
  connection_throttle_weight_enabled: {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Charges each connect request one of the following weights instead of one token. The bucket size and " +
      "fill count are multiplied by the global session weight.",
  },
  connection_throttle_global_session_weight: {
    kind: "prop",
    type: "int",
    default: 3,
    description: "Tokens needed to create a global session.",
  },
  connection_throttle_renew_session_weight: {
    kind: "prop",
    type: "int",
    default: 2,
    description: "Tokens needed to resume a session.",
  },
  connection_throttle_local_session_weight: {
    kind: "prop",
    type: "int",
    default: 1,
    description: "Tokens needed to create a local session.",
  },
} satisfies SettingDeclarations;
