import { largeRequestMaxBytesDefault } from "../../core/throttle/largeRequestLimit.ts";
import type { Settings } from "./typedValues.ts";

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

export function buildLimits(settings: Settings): LimitsConfig {
  const juteMaxBufferBytes = settings.int("jute.maxbuffer");
  if (juteMaxBufferBytes <= 0) throw settings.refusal("jute.maxbuffer", "must be a positive number of bytes");
  const extra = settings.int("jute.maxbuffer.extrasize", juteMaxBufferBytes);
  return {
    maxClientCnxns: settings.int("maxClientCnxns"),
    maxCnxns: atLeastZero(settings, "maxCnxns"),
    globalOutstandingLimit: settings.int("globalOutstandingLimit"),
    juteMaxBufferBytes,
    juteMaxBufferExtraBytes:
      extra < 1024 ? settings.replace("jute.maxbuffer.extrasize", 1024, "must be at least 1024") : extra,
    ...largeRequests(settings),
    multiReadMaxOps: settings.int("multiRead.maxOps"),
    multiReadMaxResponseBytes: settings.long("multiRead.maxResponseBytes"),
  };
}

function atLeastZero(settings: Settings, name: string): number {
  const value = settings.int(name, 0);
  return value < 0 ? settings.replace(name, 0, "must not be negative") : value;
}

function largeRequests(
  settings: Settings,
): Pick<LimitsConfig, "largeRequestMaxBytes" | "largeRequestThresholdBytes"> {
  const maxBytes = settings.int("largeRequestMaxBytes");
  const threshold = settings.int("largeRequestThreshold");
  return {
    largeRequestMaxBytes:
      maxBytes <= 0
        ? settings.replace("largeRequestMaxBytes", largeRequestMaxBytesDefault, "must be positive")
        : maxBytes,
    largeRequestThresholdBytes:
      threshold === 0 || threshold < -1
        ? settings.replace("largeRequestThreshold", -1, "must be positive or -1")
        : threshold,
  };
}
