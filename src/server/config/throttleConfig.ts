import { connectionWeightDefaults } from "../../core/throttle/connectionWeights.ts";
import type { Settings } from "./typedValues.ts";

/** Request and connection throttle settings, and the wait time for THROTTLEDOP. */
export interface ThrottleConfig {
  readonly requests: RequestThrottleConfig;
  readonly connections: ConnectionThrottleConfig;
  /** Disabled if 0. */
  readonly throttledOpWaitTimeMs: number;
}

/** RequestThrottler settings. */
export interface RequestThrottleConfig {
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
export interface ConnectionThrottleConfig {
  /** 0 disables the throttle. */
  readonly tokens: number;
  readonly fillTimeMs: number;
  readonly fillCount: number;
  /** -1 disables probabilistic dropping. */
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
export function buildThrottle(settings: Settings): ThrottleConfig {
  const requests = {
    maxRequests: settings.int("request_throttle_max_requests"),
    stallTimeMs: settings.int("request_throttle_stall_time"),
    dropStale: settings.boolean("request_throttle_drop_stale"),
    staleLatencyCheck: settings.boolean("request_stale_latency_check"),
    staleConnectionCheck: settings.boolean("request_stale_connection_check"),
  };
  // Has no effect, but --print-config shows it.
  settings.int("request_throttler.shutdownTimeout");
  return {
    requests,
    connections: buildConnectionThrottle(settings),
    throttledOpWaitTimeMs: settings.int("throttled_op_wait_time"),
  };
}

const GLOBAL = "connection_throttle_global_session_weight";
const RENEW = "connection_throttle_renew_session_weight";
const LOCAL = "connection_throttle_local_session_weight";

/**
 * Reads the connection throttle settings. The configured token count is measured in global sessions. Weights
 * that are not positive or are less than the local session weight are corrected.
 */
function buildConnectionThrottle(settings: Settings): ConnectionThrottleConfig {
  const weightEnabled = settings.boolean("connection_throttle_weight_enabled");
  const weights = connectionWeightDefaults;
  const local = settings.int(LOCAL, weights.local);
  const globalSessionWeight = weight(settings, GLOBAL, weights.global, local);
  const factor = weightEnabled ? globalSessionWeight : 1;
  return {
    tokens: factor * settings.int("connection_throttle_tokens"),
    fillTimeMs: settings.int("connection_throttle_fill_time"),
    fillCount: factor * settings.int("connection_throttle_fill_count"),
    freezeTimeMs: settings.int("connection_throttle_freeze_time"),
    dropIncrease: strictDouble(settings, "connection_throttle_drop_increase"),
    dropDecrease: strictDouble(settings, "connection_throttle_drop_decrease"),
    decreaseRatio: strictDouble(settings, "connection_throttle_decrease_ratio"),
    weightEnabled,
    globalSessionWeight,
    renewSessionWeight: weight(settings, RENEW, weights.renew, local),
    localSessionWeight: local <= 0 ? settings.replace(LOCAL, weights.local, "must be positive") : local,
  };
}

function weight(settings: Settings, name: string, fallback: number, local: number): number {
  const value = settings.int(name, fallback);
  if (value <= 0) return settings.replace(name, fallback, "must be positive");
  if (value < local) return settings.replace(name, local, "must not be less than a local session's weight");
  return value;
}

/**
 * Reads a floating-point setting. Unlike with other properties, ZooKeeper fails to start if the value is not
 * a number.
 */
function strictDouble(settings: Settings, name: string): number {
  if (settings.find(name) !== undefined && Number.isNaN(settings.double(name, Number.NaN)))
    throw settings.refusal(name, "must be a number");
  return settings.double(name);
}
