import { largeRequestMaxBytesDefault } from "../../core/throttle/largeRequestLimit.ts";
import type { Settings } from "./typedValues.ts";

/** Limits on connections and requests. */
export interface LimitsConfig {
  /** Most connections from one client address. 0 means no limit. */
  readonly maxClientCnxns: number;
  /** Most connections in total. 0 means no limit. */
  readonly maxCnxns: number;
  readonly globalOutstandingLimit: number;
  /** Longest frame from a client, and longest record in a log. */
  readonly juteMaxBufferBytes: number;
  /** Bytes by which a record in a log or snapshot may exceed that limit. */
  readonly juteMaxBufferExtraBytes: number;
  readonly largeRequestMaxBytes: number;
  /** Requests above this length count as large. With -1, none does. */
  readonly largeRequestThresholdBytes: number;
  /** Limits of one multiRead request. 0 or less means no limit. */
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
