// Settings for membership, elections and replication.
import type { SettingDeclarations } from "./declaration.ts";

export const ensembleSettings = {
  "server.N": {
    kind: "cfg",
    type: "text",
    zooKeeperDefault: "-",
    description:
      "The member with ID `N`, as " +
      "`host:quorumPort:electionPort[:role][;[host:]clientPort][;[host:]secureClientPort]`, for example " +
      "`zk1:2888:3888;2181`. The role is `participant` (the default) or `observer`. ZooKeeper 3.9 and " +
      "older cannot parse the secure port.",
  },
  initLimit: {
    kind: "cfg",
    type: "int",
    unit: "ticks",
    documentedDefault: "required in an ensemble",
    zooKeeperDefault: "required-in-quorum",
    description: "Time allowed for a follower to connect and sync to the leader. Typically 10.",
  },
  syncLimit: {
    kind: "cfg",
    type: "int",
    unit: "ticks",
    documentedDefault: "required in an ensemble",
    zooKeeperDefault: "required-in-quorum",
    description: "Time without a response after which a leader and a follower disconnect. Typically 5.",
  },
  standaloneEnabled: {
    kind: "cfg",
    type: "boolean",
    default: true,
    description:
      "With `true`, a server whose configuration lists only one voter runs standalone. With `false`, it " +
      "runs as an ensemble of one, which `reconfig` can grow.",
  },
  reconfigEnabled: {
    kind: "cfg",
    type: "boolean",
    default: false,
    description: "Allows membership changes with `reconfig`. Use the same value on all members.",
  },
  dynamicConfigFile: {
    kind: "cfg",
    type: "path",
    description:
      "File that contains the `server.N`, `group.N` and `weight.N` lines instead of `zoo.cfg`. The server " +
      "updates this setting after a reconfiguration.",
  },
  "group.N": {
    kind: "cfg",
    type: "text",
    zooKeeperDefault: "-",
    description:
      "Server IDs in group `N` of a hierarchical quorum, separated by colons. A quorum needs a weighted " +
      "majority in a majority of the groups.",
  },
  "weight.N": {
    kind: "cfg",
    type: "text",
    documentedDefault: "`1`",
    zooKeeperDefault: "1",
    description:
      "Voting weight of server `N` within its group. Must not be negative. A server with weight 0 never " +
      "leads.",
  },
  oraclePath: {
    kind: "cfg",
    type: "path",
    default: "",
    zooKeeperDefault: "none",
    description:
      "In an ensemble of two voters, a file that lets this server continue alone while it starts with `1`. " +
      "Writes that only the other server has logged are then lost. **Never let both files start with " +
      "`1`.** Cannot be combined with groups or weights.",
  },
  leaderServes: {
    kind: "prop",
    type: "notNo",
    default: "yes",
    description: "With `no`, the leader accepts no client connections.",
  },
  "readonlymode.enabled": {
    kind: "jvm",
    type: "boolean",
    default: false,
    description: "Lets a member without a quorum serve reads to clients that allow read-only mode.",
  },
  "zabra.linearizableReads": {
    kind: "prop",
    type: "boolean",
    default: false,
    addedIn: "Zabra",
    description:
      "Makes every read on this member reflect all previously acknowledged writes, as if `sync` preceded " +
      "it. See [Guarantees](../reliability.md#guarantees).",
  },
  quorumListenOnAllIPs: {
    kind: "cfg",
    type: "boolean",
    default: false,
    description:
      "Listens for other members on all addresses instead of only the address in this server's `server.N` " +
      "line.",
  },
  "multiAddress.enabled": {
    kind: "cfg+prop",
    type: "boolean",
    default: false,
    description:
      "Allows several addresses per member, separated by `|` in `server.N`. Use the same value on all " +
      "members.",
  },
  "multiAddress.reachabilityCheckEnabled": {
    kind: "cfg+prop",
    type: "boolean",
    default: true,
    description:
      "With `multiAddress.enabled`, closes an election connection whose address has become unreachable.",
  },
  tcpKeepAlive: {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "Enables TCP keep-alive on connections between members.",
  },
} satisfies SettingDeclarations;

export const electionSettings = {
  electionAlg: {
    kind: "cfg",
    type: "int",
    default: 3,
    description: "Election algorithm. Only `3` (fast leader election) is valid.",
  },
  cnxTimeout: {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 5000,
    description: "Timeout for connecting to another member's election port.",
  },
  quorumCnxnTimeoutMs: {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: -1,
    description:
      "Timeout for the first message on a new election connection. `0` or less means `tickTime` × " +
      "`syncLimit`.",
  },
  electionPortBindRetry: {
    kind: "prop",
    type: "int",
    default: 3,
    description:
      "Number of attempts to bind the election port, one per second, before the server exits. `0` means no " +
      "limit.",
  },
  "fastleader.minNotificationInterval": {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 200,
    description:
      "Initial interval for resending a vote. The interval grows while the election makes no progress.",
  },
  "fastleader.maxNotificationInterval": {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 60_000,
    description: "Maximum interval for resending a vote.",
  },
  "zabra.leaderTimeoutMs": {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 3500,
    addedIn: "Zabra",
    description:
      "How long a Zabra leader may be [silent](../design/ensemble.md#silent-leaders) before a quorum of " +
      "its followers replaces it. At least `100`, or `0` to wait for `syncLimit` as ZooKeeper does. Test " +
      "servers default to `0`. So do servers with `localSessionsEnabled`, because an election ends local " +
      "sessions. With `zabra.protectSessions=false`, the default is `1800`.",
  },
  "zabra.keepConnections": {
    kind: "prop",
    type: "boolean",
    default: true,
    addedIn: "Zabra",
    description:
      "Whether the clients of running members [keep their connections](../design/failover.md) " +
      "through an election, and a stopping member first answers its writes in flight. If `false`, both " +
      "disconnect the clients at once, as in ZooKeeper. Test servers default to `false`.",
  },
  "leader.maxTimeToWaitForEpoch": {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: -1,
    description:
      "How long an elected leader waits for a quorum while the other voters are electing again. A negative " +
      "value means two ticks.",
  },
  connectToLearnerMasterLimit: {
    kind: "cfg",
    type: "int",
    unit: "ticks",
    default: 0,
    description:
      "How long a learner may try to connect to the leader. `0` or less means `initLimit`. A learner also " +
      "gives up after at most 26 attempts, which take about two seconds by default if the leader refuses " +
      "the connections. An observer makes at most 10 attempts, unless it is becoming a voter.",
  },
  leaderConnectDelayDuringRetryMs: {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 100,
    description: "Maximum delay between a learner's attempts to connect to the leader.",
  },
  commitLogCount: {
    kind: "prop",
    type: "int",
    default: 500,
    description:
      "Number of recent transactions held in memory to sync a learner without reading the disk. At least " +
      "500. A member holds fewer if they average more than 32 KiB.",
  },
  snapshotSizeFactor: {
    kind: "prop",
    type: "double",
    default: 0.33,
    description:
      "A learner receives transactions from the leader's log if they are no larger than this fraction of " +
      "the latest snapshot, and a snapshot otherwise. At most 1. A negative value disables syncing from " +
      "the log.",
  },
  forceSnapshotSync: {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "Always syncs learners with a full snapshot.",
  },
  "leader.maxConcurrentSnapSyncs": {
    kind: "prop",
    type: "int",
    default: 10,
    alias: "maxConcurrentSnapSyncs",
    description:
      "Number of concurrent snapshot syncs at which further observers are rejected and must retry.",
  },
  "leader.maxConcurrentDiffSyncs": {
    kind: "prop",
    type: "int",
    default: 100,
    alias: "maxConcurrentDiffSyncs",
    description:
      "Number of concurrent incremental syncs at which further observers are rejected and must retry.",
  },
} satisfies SettingDeclarations;

export const observerSettings = {
  peerType: {
    kind: "cfg",
    type: "text",
    default: "participant",
    description:
      "Role of this server: `participant` or `observer`. If its `server.N` line disagrees, that line " +
      "applies, with a warning.",
  },
  observerMasterPort: {
    kind: "cfg",
    type: "port",
    default: 0,
    description:
      "Port on which followers serve observers, to take load off the leader. With `0`, observers connect " +
      "to the leader. A server that cannot open the port does not follow. Use the same value on all " +
      "members.",
  },
  "observer.election.DelayMs": {
    kind: "prop",
    type: "long",
    unit: "ms",
    default: 200,
    description: "Maximum random delay before an observer looks for a leader.",
  },
  "observer.reconnectDelayMs": {
    kind: "prop",
    type: "long",
    unit: "ms",
    default: 0,
    description: "Maximum random delay before an observer connects to the leader or a follower.",
  },
} satisfies SettingDeclarations;
