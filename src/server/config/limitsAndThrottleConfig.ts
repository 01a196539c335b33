import type { LimitOptions, ThrottleOptions } from "../../core/requests/serverOptions.ts";
import type { Settings } from "./settingsStore.ts";
import { getDefault, type NameWithDefault } from "./settingsTable.ts";

/** Limits on connections and requests. */
export interface LimitsConfig extends LimitOptions {
  /** Maximum size of a client frame or a transaction log record. */
  readonly juteMaxBufferBytes: number;
  /** Number of bytes by which a log or snapshot record may exceed `juteMaxBufferBytes`. */
  readonly juteMaxBufferExtraBytes: number;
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

/** Reads the RequestThrottler and BlueThrottle settings. */
export function buildThrottleConfig(settings: Settings): ThrottleOptions {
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
    ...buildConnectionThrottleConfig(settings),
    requestThrottle: { ...requestThrottle, throttledOpWaitTimeMs: settings.getInt("throttled_op_wait_time") },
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
function buildConnectionThrottleConfig(
  settings: Settings,
): Pick<ThrottleOptions, "connectionThrottle" | "connectionWeights"> {
  const weightEnabled = settings.getBoolean("connection_throttle_weight_enabled");
  const localWeight = settings.getInt(LOCAL_WEIGHT_KEY);
  const globalSessionWeight = readSessionWeight(settings, GLOBAL_WEIGHT_KEY, localWeight);
  const tokenMultiplier = weightEnabled ? globalSessionWeight : 1;
  const connectionThrottle = {
    maxTokens: tokenMultiplier * settings.getInt("connection_throttle_tokens"),
    fillTimeMs: settings.getInt("connection_throttle_fill_time"),
    fillCount: tokenMultiplier * settings.getInt("connection_throttle_fill_count"),
    freezeTimeMs: settings.getInt("connection_throttle_freeze_time"),
    dropIncrease: readStrictDouble(settings, "connection_throttle_drop_increase"),
    dropDecrease: readStrictDouble(settings, "connection_throttle_drop_decrease"),
    decreaseRatio: readStrictDouble(settings, "connection_throttle_decrease_ratio"),
  };
  const weights = {
    global: globalSessionWeight,
    renew: readSessionWeight(settings, RENEW_WEIGHT_KEY, localWeight),
    local:
      localWeight <= 0
        ? settings.replaceInvalidValue(LOCAL_WEIGHT_KEY, getDefault(LOCAL_WEIGHT_KEY), "must be positive")
        : localWeight,
  };
  return { connectionThrottle, connectionWeights: weightEnabled ? weights : null };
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
