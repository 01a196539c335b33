import { logFolder } from "./misreadFolders.ts";
import { parseJavaInt, remedyFor, type Settings } from "./typedValues.ts";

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
  readonly joinsEmpty?: boolean;
  /** At least 2. */
  readonly snapCount: number;
  /** Disabled if 0 or negative. */
  readonly snapSizeLimitBytes: number;
  /** Disabled if -1. */
  readonly txnLogSizeLimitBytes: number;
  readonly preAllocSizeBytes: number;
  readonly forceSync: boolean;
  readonly fsyncWarningThresholdMs: number;
  readonly commitLogCount: number;
  readonly snapshotSizeFactor: number;
  readonly snapshotCompression: SnapshotCompression;
  readonly snapshotTrustEmpty: boolean;
  readonly serializeLastProcessedZxid: boolean;
  /** At least 3. */
  readonly autopurgeSnapRetainCount: number;
  /** May be fractional. Purging is disabled if the interval is 0 or negative. */
  readonly autopurgePurgeIntervalHours: number;
}

export type SnapshotCompression = "none" | "gz" | "snappy";

const KIB = 1024;

/** Reads the storage settings other than `dataDir`. See spec/disk.md#settings. */
export function buildDisk(settings: Settings, dataDir: string, memoryOnly: boolean): DiskConfig {
  const flushDelayMs = settings.long("flushDelay");
  const txnLogSizeLimitKib = settings.long("txnLogSizeLimitInKb");
  const written = {
    memoryOnly,
    dataDir,
    dataLogDir: memoryOnly ? dataDir : logFolder(settings, dataDir),
    datadirAutocreate: settings.boolean("datadir.autocreate"),
    dbAutocreate: settings.boolean("db.autocreate"),
    snapCount: atLeast(settings, "snapCount", 100_000, 2),
    snapSizeLimitBytes: settings.long("snapSizeLimitInKb") * KIB,
    txnLogSizeLimitBytes: txnLogSizeLimitKib > 0 ? txnLogSizeLimitKib * KIB : -1,
    preAllocSizeBytes: settings.long("preAllocSize") * KIB,
    forceSync: settings.notNo("forceSync"),
    fsyncWarningThresholdMs: fsyncWarningThreshold(settings),
  };
  // These have no effect, but --print-config shows them.
  settings.int("maxBatchSize");
  settings.long("maxWriteQueuePollTime", Math.trunc(flushDelayMs / 3));
  return {
    ...written,
    commitLogCount: atLeast(settings, "commitLogCount", 500, 500),
    snapshotSizeFactor: snapshotSizeFactor(settings),
    snapshotCompression: snapshotCompression(settings),
    snapshotTrustEmpty: settings.boolean("snapshot.trust.empty"),
    serializeLastProcessedZxid: settings.boolean("serializeLastProcessedZxid.enabled"),
    autopurgeSnapRetainCount: atLeast(settings, "autopurge.snapRetainCount", 3, 3),
    autopurgePurgeIntervalHours: purgeIntervalHours(settings),
  };
}

const MS_BY_UNIT: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/**
 * Parses the interval as hours, or as a number with a unit, as ZooKeeper 3.10 does
 * (`Time.parseTimeInterval`). DIFFERS: In 3.10, intervals of 25 days or more overflow, which disables purging
 * or shortens the interval.
 */
function purgeIntervalHours(settings: Settings): number {
  const name = "autopurge.purgeInterval";
  const text = settings.text(name, "0");
  const [, digits = "", unit = "h"] = /^([+-]?\d+)(ms|[smhd])?$/i.exec(text) ?? [];
  const count = parseJavaInt(digits);
  if (count === undefined)
    throw settings.refusal(
      name,
      `must be a whole number of hours, or one followed by ms, s, m, h or d${remedyFor(name, text)}`,
    );
  return (count * MS_BY_UNIT[unit.toLowerCase()]) / MS_BY_UNIT["h"];
}

export function atLeast(settings: Settings, name: string, fallback: number, minimum: number): number {
  const value = settings.int(name, fallback);
  return value < minimum ? settings.replace(name, minimum, `must be at least ${minimum}`) : value;
}

/**
 * Reads fsync.warningthresholdms, the only property that ZooKeeper also accepts without the `zookeeper.`
 * prefix.
 */
function fsyncWarningThreshold(settings: Settings): number {
  const name = "fsync.warningthresholdms";
  const bare = settings.properties.get(name);
  if (settings.find(name) === undefined && bare !== undefined)
    settings.properties.set(`zookeeper.${name}`, bare);
  return settings.long(name, 1000);
}

function snapshotSizeFactor(settings: Settings): number {
  const value = settings.double("snapshotSizeFactor");
  return value > 1 ? settings.replace("snapshotSizeFactor", 0.33, "must not be larger than 1") : value;
}

function snapshotCompression(settings: Settings): SnapshotCompression {
  const name = "snapshot.compression.method";
  const method = settings.text(name, "").toLowerCase();
  if (method === "gz" || method === "snappy") return method;
  if (method !== "") settings.replace(name, "", "must be gz, snappy or empty");
  return "none";
}
