import type { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import { join } from "node:path";
import type { ZnodeOptions } from "../../core/requests/writes/prepContext.ts";
import type { StorageOptions } from "../../core/storage/diskStorage.ts";
import type { SnapshotCompression } from "../../core/storage/fileNames.ts";
import { parseDurationMs } from "../../util/durations.ts";
import { resolveLogDir } from "./dataDirResolution.ts";
import { parseJavaInt } from "./javaNumberParser.ts";
import type { LimitsConfig } from "./limitsAndThrottleConfig.ts";
import { formatSuggestion, type Settings } from "./settingsStore.ts";
import { getDefault, type NameWithDefault } from "./settingsTable.ts";

/** Data directory and persistence settings. */
export interface DiskConfig {
  /**
   * True if all data is stored in memory and lost on shutdown (`--memory`). The directories are unused in
   * this mode.
   */
  readonly memoryOnly: boolean;
  /** The path exactly as configured. Relative paths are not resolved. */
  readonly dataDir: string;
  readonly dataLogDir: string;
  readonly datadirAutocreate: boolean;
  readonly dbAutocreate: boolean;
  /** True if membership is scaled automatically to a replica count. See `RecoveryOptions`. */
  readonly isAutoScaled?: boolean;
  /** Approximate number of transactions between snapshots. At least 2. */
  readonly snapCount: number;
  /** Transaction log size that triggers a snapshot. Disabled if 0 or negative. */
  readonly snapSizeLimitBytes: number;
  /** Whether a small tree lowers that size. True unless the size is configured. */
  readonly isSnapSizeLimitAdaptive: boolean;
  /** Maximum size of a transaction log file, or -1 for no limit. */
  readonly txnLogSizeLimitBytes: number;
  readonly preAllocSizeBytes: number;
  readonly forceSync: boolean;
  readonly fsyncWarningThresholdMs: number;
  readonly commitLogCount: number;
  readonly snapshotSizeFactor: number;
  readonly snapshotCompression: SnapshotCompression;
  readonly snapshotTrustEmpty: boolean;
  readonly serializeLastProcessedZxid: boolean;
  /** Number of snapshots to retain when purging. At least 3. */
  readonly autopurgeSnapRetainCount: number;
  /** Interval between purges, possibly fractional. Purging is disabled if it is 0 or negative. */
  readonly autopurgePurgeIntervalHours: number;
}

const KIB = 1024;

/** Reads the storage settings other than `dataDir`. See spec/disk.md#settings. */
export function buildDiskConfig(settings: Settings, dataDir: string, isMemoryOnly: boolean): DiskConfig {
  const flushDelayMs = settings.getLong("flushDelay");
  const txnLogSizeLimitKib = settings.getLong("txnLogSizeLimitInKb");
  const baseConfig = {
    memoryOnly: isMemoryOnly,
    dataDir,
    dataLogDir: isMemoryOnly ? dataDir : resolveLogDir(settings, dataDir),
    datadirAutocreate: settings.getBoolean("datadir.autocreate"),
    dbAutocreate: settings.getBoolean("db.autocreate"),
    snapCount: readIntAtLeast(settings, "snapCount", 2),
    snapSizeLimitBytes: settings.getLong("snapSizeLimitInKb") * KIB,
    isSnapSizeLimitAdaptive: settings.find("snapSizeLimitInKb") === undefined,
    txnLogSizeLimitBytes: txnLogSizeLimitKib > 0 ? txnLogSizeLimitKib * KIB : -1,
    preAllocSizeBytes: settings.getLong("preAllocSize") * KIB,
    forceSync: settings.isEnabledUnlessNo("forceSync"),
    fsyncWarningThresholdMs: readFsyncWarningThreshold(settings),
  };
  // These settings have no effect. They are read only so that --print-config lists them.
  settings.getInt("maxBatchSize");
  settings.getLong("maxWriteQueuePollTime", Math.trunc(flushDelayMs / 3));
  return {
    ...baseConfig,
    commitLogCount: readIntAtLeast(settings, "commitLogCount", 500),
    snapshotSizeFactor: readSnapshotSizeFactor(settings),
    snapshotCompression: readSnapshotCompression(settings),
    snapshotTrustEmpty: settings.getBoolean("snapshot.trust.empty"),
    serializeLastProcessedZxid: settings.getBoolean("serializeLastProcessedZxid.enabled"),
    autopurgeSnapRetainCount: readIntAtLeast(settings, "autopurge.snapRetainCount", 3),
    autopurgePurgeIntervalHours: readPurgeIntervalHours(settings),
  };
}

/** The parts of the server configuration on which storage depends. */
interface StorageInput {
  readonly disk: DiskConfig;
  readonly limits: LimitsConfig;
  readonly tree: ZnodeOptions;
  /** Null for a standalone server. */
  readonly ensemble: Membership | null;
}

/** Builds the `DiskStorage` options. */
export function buildStorageOptions({
  disk,
  limits,
  tree,
  ensemble,
}: StorageInput): Required<StorageOptions> {
  return {
    dirs: { snapshots: join(disk.dataDir, "version-2"), logs: join(disk.dataLogDir, "version-2") },
    maxJuteLength: limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes,
    trustEmptySnapshot: disk.snapshotTrustEmpty,
    datadirAutocreate: disk.datadirAutocreate,
    dbAutocreate: disk.dbAutocreate,
    canSyncFromLeader: ensemble !== null,
    soleVoterConfigVersion: getSoleVoterConfigVersion(ensemble),
    isEmptyStartExpected: disk.isAutoScaled === true,
    preAllocBytes: disk.preAllocSizeBytes,
    forceSync: disk.forceSync,
    txnLogSizeLimitBytes: disk.txnLogSizeLimitBytes,
    snapCount: disk.snapCount,
    snapSizeLimitBytes: disk.snapSizeLimitBytes,
    isSnapSizeLimitAdaptive: disk.isSnapSizeLimitAdaptive,
    snapshot: {
      compression: disk.snapshotCompression,
      includeDigest: tree.digestEnabled,
      includeLastZxid: disk.serializeLastProcessedZxid,
    },
  };
}

/**
 * Parses the interval as hours, or as a number with a unit, as ZooKeeper 3.10 does
 * (`Time.parseTimeInterval`). DIFFERS: In 3.10, intervals of 25 days or more overflow, which disables purging
 * or shortens the interval.
 */
function readPurgeIntervalHours(settings: Settings): number {
  const name = "autopurge.purgeInterval";
  const text = settings.getConfiguredText(name) ?? String(settings.getInt(name));
  const [, digits = "", unit = "h"] = /^([+-]?\d+)(ms|[smhd])?$/i.exec(text) ?? [];
  const count = parseJavaInt(digits);
  if (count === undefined)
    throw settings.createError(
      name,
      "must be an integer number of hours, or an integer followed by ms, s, m, h or " +
        `d${formatSuggestion(name, text)}`,
    );
  return parseDurationMs(`${count}${unit}`) / 3_600_000;
}

export function readIntAtLeast(settings: Settings, name: NameWithDefault<"int">, minimum: number): number {
  const value = settings.getInt(name);
  return value < minimum ? settings.replaceInvalidValue(name, minimum, `must be at least ${minimum}`) : value;
}

/**
 * Reads fsync.warningthresholdms, the only property that ZooKeeper also accepts without the `zookeeper.`
 * prefix.
 */
function readFsyncWarningThreshold(settings: Settings): number {
  const name = "fsync.warningthresholdms";
  const unprefixedSetting = settings.properties.get<string>(name);
  if (settings.find(name) === undefined && unprefixedSetting !== undefined)
    settings.properties.set(`zookeeper.${name}`, unprefixedSetting);
  return settings.getLong(name);
}

function readSnapshotSizeFactor(settings: Settings): number {
  const value = settings.getDouble("snapshotSizeFactor");
  return value > 1
    ? settings.replaceInvalidValue(
        "snapshotSizeFactor",
        getDefault("snapshotSizeFactor"),
        "must not be greater than 1",
      )
    : value;
}

function readSnapshotCompression(settings: Settings): SnapshotCompression {
  const name = "snapshot.compression.method";
  const method = settings.getString(name).toLowerCase();
  if (method === "gz" || method === "snappy") return method;
  if (method !== "") settings.replaceInvalidValue(name, "", "must be gz, snappy or empty");
  return "none";
}

interface Membership {
  readonly sid: bigint;
  readonly config: QuorumConfig;
}

/** See `RecoveryOptions.soleVoterConfigVersion`. */
export function getSoleVoterConfigVersion(ensemble: Membership | null): bigint | null {
  if (ensemble === null) return null;
  const { votingMembers, version } = ensemble.config;
  return [...votingMembers].every((sid) => sid === ensemble.sid) ? version : null;
}
