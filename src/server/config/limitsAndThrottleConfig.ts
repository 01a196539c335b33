import type { Settings } from "./settingsStore.ts";
import { getDefault, type NameWithDefault } from "./settingsTable.ts";

/** Limits on connections and requests. */
export interface LimitsConfig {
  /** Maximum number of connections per client address. 0 means no limit. */
  readonly maxClientCnxns: number;
  /** Maximum total number of connections. 0 means no limit. */
  readonly maxCnxns: number;
  readonly globalOutstandingLimit: number;
  /** Maximum size of a client frame or a transaction log record. */
  readonly juteMaxBufferBytes: number;
  /** Number of bytes by which a log or snapshot record may exceed `juteMaxBufferBytes`. */
  readonly juteMaxBufferExtraBytes: number;
  readonly largeRequestMaxBytes: number;
  /** Requests above this size are considered large. Disabled if -1. */
  readonly largeRequestThresholdBytes: number;
  /** Limits for a single multiRead request. 0 or less means no limit. */
  readonly multiReadMaxOps: number;
  readonly multiReadMaxResponseBytes: number;
}

export function buildLimitsConfig(settings: Settings): LimitsConfig {
  const juteMaxBufferBytes = settings.getInt("jute.maxbuffer");
  if (juteMaxBufferBytes <= 0)
    throw settings.createError("jute.maxbuffer", "must be a positive number of bytes");
  const extraBytes = settings.getInt("jute.maxbuffer.extrasize", juteMaxBufferBytes);
  return {
    maxClientCnxns: settings.getInt("maxClientCnxns"),
    maxCnxns: readNonNegativeInt(settings, "maxCnxns"),
    globalOutstandingLimit: settings.getInt("globalOutstandingLimit"),
    juteMaxBufferBytes,
    juteMaxBufferExtraBytes:
      extraBytes < 1024
        ? settings.replaceInvalidValue("jute.maxbuffer.extrasize", 1024, "must be at least 1024")
        : extraBytes,
    ...readLargeRequestLimits(settings),
    multiReadMaxOps: settings.getInt("multiRead.maxOps"),
    multiReadMaxResponseBytes: settings.getLong("multiRead.maxResponseBytes"),
  };
}

function readNonNegativeInt(settings: Settings, name: NameWithDefault<"int">): number {
  const value = settings.getInt(name);
  return value < 0 ? settings.replaceInvalidValue(name, 0, "must not be negative") : value;
}

function readLargeRequestLimits(
  settings: Settings,
): Pick<LimitsConfig, "largeRequestMaxBytes" | "largeRequestThresholdBytes"> {
  const maxBytes = settings.getInt("largeRequestMaxBytes");
  const thresholdBytes = settings.getInt("largeRequestThreshold");
  return {
    largeRequestMaxBytes:
      maxBytes <= 0
        ? settings.replaceInvalidValue(
            "largeRequestMaxBytes",
            getDefault("largeRequestMaxBytes"),
            "must be positive",
          )
        : maxBytes,
    largeRequestThresholdBytes:
      thresholdBytes === 0 || thresholdBytes < -1
        ? settings.replaceInvalidValue("largeRequestThreshold", -1, "must be positive or -1")
        : thresholdBytes,
  };
}

/** Request and connection throttle settings. */
export interface ThrottleConfig {
  readonly requests: RequestThrottleConfig;
  readonly connections: ConnectionThrottleConfig;
  /** Requests that wait longer than this fail with THROTTLEDOP. Disabled if 0. */
  readonly throttledOpWaitTimeMs: number;
}

/** RequestThrottler settings. */
interface RequestThrottleConfig {
  /** Maximum number of requests in the pipeline. 0 means no limit. */
  readonly maxRequests: number;
  readonly stallTimeMs: number;
  readonly dropStale: boolean;
  readonly staleLatencyCheck: boolean;
  readonly staleConnectionCheck: boolean;
}

/**
 * BlueThrottle settings. If weights are enabled, tokens and fillCount are already multiplied by the global
 * session weight.
 */
interface ConnectionThrottleConfig {
  /** Size of the token bucket, or 0 to disable the throttle. */
  readonly tokens: number;
  readonly fillTimeMs: number;
  readonly fillCount: number;
  /** Interval at which the drop probability is adjusted, or -1 to disable probabilistic dropping. */
  readonly freezeTimeMs: number;
  readonly dropIncrease: number;
  readonly dropDecrease: number;
  readonly decreaseRatio: number;
  readonly weightEnabled: boolean;
  readonly globalSessionWeight: number;
  readonly renewSessionWeight: number;
  readonly localSessionWeight: number;
}

/** Reads the RequestThrottler and BlueThrottle settings. */
export function buildThrottleConfig(settings: Settings): ThrottleConfig {
  const requestThrottle = {
    maxRequests: settings.getInt("request_throttle_max_requests"),
    stallTimeMs: settings.getInt("request_throttle_stall_time"),
    dropStale: settings.getBoolean("request_throttle_drop_stale"),
    staleLatencyCheck: settings.getBoolean("request_stale_latency_check"),
    staleConnectionCheck: settings.getBoolean("request_stale_connection_check"),
  };
  // This setting has no effect. It is read only so that --print-config lists it.
  settings.getInt("request_throttler.shutdownTimeout");
  return {
    requests: requestThrottle,
    connections: buildConnectionThrottleConfig(settings),
    throttledOpWaitTimeMs: settings.getInt("throttled_op_wait_time"),
  };
}

const GLOBAL_WEIGHT_KEY = "connection_throttle_global_session_weight";
const RENEW_WEIGHT_KEY = "connection_throttle_renew_session_weight";
const LOCAL_WEIGHT_KEY = "connection_throttle_local_session_weight";

/**
 * Reads the connection throttle settings. With weights enabled, the token counts are multiplied by the global
 * session weight. Non-positive weights fall back to their defaults, and the other weights are raised to at
 * least the local session weight.
 */
function buildConnectionThrottleConfig(settings: Settings): ConnectionThrottleConfig {
  const weightEnabled = settings.getBoolean("connection_throttle_weight_enabled");
  const localWeight = settings.getInt(LOCAL_WEIGHT_KEY);
  const globalSessionWeight = readSessionWeight(settings, GLOBAL_WEIGHT_KEY, localWeight);
  const tokenMultiplier = weightEnabled ? globalSessionWeight : 1;
  return {
    tokens: tokenMultiplier * settings.getInt("connection_throttle_tokens"),
    fillTimeMs: settings.getInt("connection_throttle_fill_time"),
    fillCount: tokenMultiplier * settings.getInt("connection_throttle_fill_count"),
    freezeTimeMs: settings.getInt("connection_throttle_freeze_time"),
    dropIncrease: readStrictDouble(settings, "connection_throttle_drop_increase"),
    dropDecrease: readStrictDouble(settings, "connection_throttle_drop_decrease"),
    decreaseRatio: readStrictDouble(settings, "connection_throttle_decrease_ratio"),
    weightEnabled,
    globalSessionWeight,
    renewSessionWeight: readSessionWeight(settings, RENEW_WEIGHT_KEY, localWeight),
    localSessionWeight:
      localWeight <= 0
        ? settings.replaceInvalidValue(LOCAL_WEIGHT_KEY, getDefault(LOCAL_WEIGHT_KEY), "must be positive")
        : localWeight,
  };
}

function readSessionWeight(settings: Settings, name: NameWithDefault<"int">, localWeight: number): number {
  const value = settings.getInt(name);
  if (value <= 0) return settings.replaceInvalidValue(name, getDefault(name), "must be positive");
  if (value < localWeight)
    return settings.replaceInvalidValue(name, localWeight, "must not be less than the local session weight");
  return value;
}

/**
 * Reads a floating-point setting and throws if it is not a number. ZooKeeper also fails to start in this
 * case, although it ignores invalid values for most properties.
 */
function readStrictDouble(settings: Settings, name: NameWithDefault<"double">): number {
  if (settings.find(name) !== undefined && Number.isNaN(settings.getDouble(name, Number.NaN)))
    throw settings.createError(name, "must be a number");
  return settings.getDouble(name);
}
