import { defaultLargeRequestMaxBytes } from "../../core/requests/throttle/outstandingAndLargeRequests.ts";
import type { Settings } from "./settingsStore.ts";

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

function readNonNegativeInt(settings: Settings, name: string): number {
  const value = settings.getInt(name, 0);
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
            defaultLargeRequestMaxBytes,
            "must be positive",
          )
        : maxBytes,
    largeRequestThresholdBytes:
      thresholdBytes === 0 || thresholdBytes < -1
        ? settings.replaceInvalidValue("largeRequestThreshold", -1, "must be positive or -1")
        : thresholdBytes,
  };
}
