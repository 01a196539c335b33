// Settings for storage and znodes.
import type { SettingDeclarations } from "./declaration.ts";

export const storageSettings = {
  dataDir: {
    kind: "cfg",
    type: "path",
    documentedDefault: "required",
    zooKeeperDefault: "required",
    description:
      "Directory for snapshots, epoch files and `myid`. A relative path starts at the working directory.",
  },
  dataLogDir: {
    kind: "cfg",
    type: "path",
    documentedDefault: "`dataDir`",
    zooKeeperDefault: "=dataDir",
    description: "Directory for transaction logs. A dedicated disk reduces write latency.",
  },
  "autopurge.purgeInterval": {
    kind: "cfg",
    type: "int",
    unit: "hours",
    default: 0,
    description:
      "Interval for deleting old snapshots and logs. Also accepts a unit: `ms`, `s`, `m`, `h` or `d`, as " +
      "in `30m`. With `0`, nothing is deleted and the directories grow without limit. Otherwise the server " +
      "also purges at startup, and before a snapshot that would not fit.",
  },
  "autopurge.snapRetainCount": {
    kind: "cfg",
    type: "int",
    default: 3,
    description: "Number of snapshots that a purge retains, together with their logs. At least 3.",
  },
  snapCount: {
    kind: "prop",
    type: "int",
    default: 100_000,
    description:
      "Number of transactions between snapshots. Each snapshot starts at a random count between half of " +
      "this value and the full value. At least 2.",
  },
  snapSizeLimitInKb: {
    kind: "prop",
    type: "long",
    unit: "KiB",
    default: 4_194_304,
    description:
      "Amount of logged data between snapshots, randomized like `snapCount`. `0` or less disables this " +
      "trigger. Unless you set it, a small tree lowers the amount to 16 times the size of its last " +
      "snapshot, but not below 512 MiB.",
  },
  "snapshot.compression.method": {
    kind: "prop",
    type: "text",
    default: "",
    zooKeeperDefault: "empty",
    description:
      "Compression of new snapshots: `gz`, `snappy`, or empty for none. The server reads all three formats.",
  },
  txnLogSizeLimitInKb: {
    kind: "prop",
    type: "long",
    unit: "KiB",
    default: -1,
    description: "Size at which the server starts a new transaction log file. `0` or less means no limit.",
  },
  preAllocSize: {
    kind: "prop",
    type: "long",
    unit: "KiB",
    default: 65_536,
    description: "Size of the steps in which a transaction log file is preallocated.",
  },
  forceSync: {
    kind: "prop",
    type: "notNo",
    default: "yes",
    description:
      "Syncs the transaction log to disk before a write is acknowledged. **With `no`, a power failure can " +
      "lose acknowledged writes.**",
  },
  "fsync.warningthresholdms": {
    kind: "prop",
    type: "long",
    unit: "ms",
    default: 1000,
    description:
      "Logs a warning if a sync of the transaction log takes longer. The property also works without the " +
      "`zookeeper.` prefix.",
  },
  "datadir.autocreate": {
    kind: "prop",
    type: "boolean",
    default: true,
    description:
      "Creates `dataDir` and `dataLogDir` if they do not exist. With `false`, a missing directory is an " +
      "error.",
  },
  "db.autocreate": {
    kind: "prop",
    type: "boolean",
    default: true,
    description:
      "Treats empty data directories as a new database. With `false`, a standalone server does not start " +
      "and a member waits to sync from a leader, unless `dataDir` contains a file named `initialize`.",
  },
  "snapshot.trust.empty": {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Allows startup with transaction logs but no snapshot. Use it once, for a data directory in which no " +
      "complete snapshot was ever written.",
  },
  "serializeLastProcessedZxid.enabled": {
    kind: "prop",
    type: "boolean",
    default: true,
    description: "Stores the last processed zxid in each snapshot.",
  },
} satisfies SettingDeclarations;

export const znodeSettings = {
  extendedTypesEnabled: {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "Enables TTL znodes. Use the same value on all members.",
  },
  emulate353TTLNodes: {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "With `extendedTypesEnabled`, also recognizes TTL znodes that ZooKeeper 3.5.3 created. Use the same " +
      "value on all members.",
  },
  enforceQuota: {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Checks quotas on each write. Exceeding a hard limit fails the write. Exceeding a soft limit is " +
      "logged if there is no hard limit of the same kind.",
  },
  "digest.enabled": {
    kind: "prop",
    type: "boolean",
    default: true,
    description:
      "Maintains a digest of the data tree and logs it with transactions, to detect diverged or corrupt " +
      "data. Unrelated to the `digest` authentication scheme. Use the same value on all members.",
  },
  "znode.container.checkIntervalMs": {
    kind: "jvm",
    type: "int",
    unit: "ms",
    default: 60_000,
    description: "Interval for finding and deleting empty container znodes and expired TTL znodes.",
  },
  "znode.container.maxPerMinute": {
    kind: "jvm",
    type: "int",
    default: 10_000,
    description:
      "Maximum number of container and TTL znodes deleted per minute. `0` disables deletion, and a " +
      "negative value means no limit.",
  },
  "znode.container.maxNeverUsedIntervalMs": {
    kind: "jvm",
    type: "long",
    unit: "ms",
    default: 0,
    description:
      "Time since its `mtime` after which a container that never had a child is deleted. `0` means never.",
  },
} satisfies SettingDeclarations;
