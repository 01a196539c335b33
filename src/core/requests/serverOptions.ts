import type { SettingsReport } from "../../../protocol/records/settingsReport.ts";
import type { AccessControl } from "../auth/accessControl.ts";
import type { AuthEnforcement } from "../auth/authEnforcement.ts";
import type { SaslNegotiation } from "../auth/sasl/negotiation.ts";
import type { ConnectionThrottleOptions, ConnectionWeights } from "./limits/connectionLimits.ts";
import type { SessionPasswords } from "./sessions/sessionPasswords.ts";
import type { ServerHooks } from "./telemetry/hooks.ts";
import type { PrepOptions } from "./writes/prepContext.ts";

/** The destination for audit log entries, and the user name recorded for the server's own operations. */
export interface AuditLog {
  readonly serverUser: string;
  /** Size of the entries that are waiting for the disk. 0 if delaying writes would not help to store them. */
  readonly backlogBytes: number;
  /** Writes an entry. ZooKeeper logs failures at error level and all other entries at info level. */
  write(line: string, isFailure: boolean): void;
}

/** Settings for `RequestThrottle`, each documented with its ZooKeeper property name. */
export interface RequestThrottleOptions {
  /**
   * request_throttle_max_requests: maximum number of requests in the pipeline. Additional requests are
   * queued. 0 means no limit.
   */
  readonly maxRequests: number;
  /**
   * request_throttle_stall_time: delay in ms before a stalled request is reevaluated. If 0 or less, the
   * request waits until another request completes.
   */
  readonly stallTimeMs: number;
  /**
   * request_throttle_drop_stale: whether to drop stale requests and close their connections. Has no effect
   * unless `maxRequests` is set.
   */
  readonly dropStale: boolean;
  /** request_stale_connection_check: whether requests from a closed connection are considered stale. */
  readonly staleConnectionCheck: boolean;
  /** request_stale_latency_check: whether requests older than their session timeout are considered stale. */
  readonly staleLatencyCheck: boolean;
  /**
   * throttled_op_wait_time: queue time in ms after which a request fails with THROTTLEDOP. 0 means no limit.
   */
  readonly throttledOpWaitTimeMs: number;
}

/** Tick time and session settings. */
export interface SessionOptions {
  readonly tickTimeMs: number;
  /** Whether new sessions are local. Has no effect on a standalone server. */
  readonly localSessionsEnabled: boolean;
  readonly localSessionsUpgradingEnabled: boolean;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
}

/** Limits on connections and requests. */
export interface LimitOptions {
  /** Maximum number of connections from one address; 0 means no limit. */
  readonly maxClientCnxns: number;
  /** Maximum number of connections in total; 0 means no limit. */
  readonly maxCnxns: number;
  readonly globalOutstandingLimit: number;
  /** Requests above this size count toward `largeRequestMaxBytes`. Disabled if -1. */
  readonly largeRequestThresholdBytes: number;
  readonly largeRequestMaxBytes: number;
  /** Limits for a single multiRead request. 0 or less means no limit. */
  readonly multiReadMaxOps: number;
  readonly multiReadMaxResponseBytes: number;
}

/** RequestThrottler and BlueThrottle settings. */
export interface ThrottleOptions {
  readonly requestThrottle: RequestThrottleOptions;
  readonly connectionThrottle: ConnectionThrottleOptions;
  /** Token costs for the connection throttle. Null if every connection attempt costs one token. */
  readonly connectionWeights: ConnectionWeights | null;
}

/** ContainerManager settings. */
export interface ContainerOptions {
  readonly containerCheckIntervalMs: number;
  readonly maxContainersPerMinute: number;
  /** How long a container that never had a child may exist before it is deleted. 0 means forever. */
  readonly containerMaxNeverUsedMs: number;
}

/**
 * Options that control how a server handles clients. The configuration readers return the inherited groups,
 * which reach the core without a copy of each field. Defaults belong in the declarations of the settings.
 */
export interface ServerOptions extends SessionOptions, LimitOptions, ThrottleOptions, ContainerOptions {
  /** The high byte of new session IDs: myid, or 1 on a standalone server. */
  readonly sessionServerId: number;
  readonly sessionlessCnxnTimeoutMs: number;
  /** Maximum length of a buffer or string in a request: jute.maxbuffer plus jute.maxbuffer.extrasize. */
  readonly maxJuteLength: number;
  /**
   * Maximum number of unsent bytes buffered for a client that is not reading. The connection is closed if
   * this is exceeded.
   */
  readonly maxOutboundBytes: number;
  /** Sampling interval, in zxids, for the leader's ACK latency metric. Disabled if 0. */
  readonly ackLoggingFrequency: number;
  readonly prep: PrepOptions;
  readonly settingsReport: SettingsReport;
  readonly access: AccessControl;
  readonly authEnforcement: AuthEnforcement;
  readonly sasl: SaslNegotiation;
  readonly sessionPasswords: SessionPasswords;
  /**
   * Returns a mask of `TraceBit` values that selects the requests to log, or 0 if trace logging is disabled.
   * If omitted, no requests are logged.
   */
  readonly traceMask?: () => bigint;
  /** Threshold, in ms, at which a request is logged as slow. Disabled if Infinity. */
  readonly slowRequestMs: number;
  /** Returns the longest time within the last `periodMs` for which the event loop was paused or blocked. */
  readonly getStalledMs?: (periodMs: number) => number;
  /** Whether ensemble members check ACLs before passing a write to the leader. */
  readonly enableEagerAclCheck: boolean;
  /** Whether ensemble members serve every read as if it were preceded by a sync. */
  readonly linearizableReads: boolean;
  /**
   * Whether this server is an unlisted observer (one that is not in the ensemble's configuration). It
   * forwards only sync requests and requires local sessions. Defaults to false.
   */
  readonly isUnlistedObserver?: boolean;
  /** Maximum number of ended sessions that a leader remembers (`SessionValidator`). Defaults to 100,000. */
  readonly maxEndedSessions?: number;
  /** Whether `SessionLeases` are enforced. Requires a real-time clock. Defaults to true. */
  readonly sessionLeases?: boolean;
  /** See `computeGraceMs`. All members of an ensemble must agree on it, so it is not a setting. */
  readonly maxGraceMs: number;
  /** The audit log. Null or omitted if audit logging is disabled. */
  readonly auditLog?: AuditLog | null;
  /** Hooks for observing server activity. Omit if no listeners will be registered. */
  readonly hooks?: ServerHooks;
}
