import type { AccessControl } from "../auth/accessControl.ts";
import type { RequiredLogin } from "../auth/requiredLogin.ts";
import type { SaslNegotiation } from "../auth/sasl/saslNegotiation.ts";
import type { Taps } from "./telemetry/taps.ts";
import type { AuditLog } from "./telemetry/auditLine.ts";
import type { PrepSettings } from "../writes/prepContext.ts";
import type { ConnectionThrottleSettings } from "../throttle/connectionThrottle.ts";
import type { ConnectionWeights } from "../throttle/connectionWeights.ts";
import type { RequestThrottleSettings } from "../throttle/requestThrottle.ts";

/** Everything that decides how a server treats its clients. The shell fills it in from the configuration. */
export interface ServerOptions {
  /** Top byte of new session ids: myid, or 1 on a standalone server. */
  readonly sessionServerId: number;
  readonly tickTimeMs: number;
  /** Whether new sessions are local. Has no effect on a standalone server. */
  readonly localSessionsEnabled: boolean;
  readonly localSessionsUpgradingEnabled: boolean;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  readonly sessionlessCnxnTimeoutMs: number;
  /** Maximum length of a buffer or string in a request: jute.maxbuffer plus extrasize. */
  readonly juteLengthMax: number;
  /** Maximum number of connections from one address; 0 means no limit. */
  readonly maxClientCnxns: number;
  /** Maximum number of connections in total; 0 means no limit. */
  readonly maxCnxns: number;
  readonly globalOutstandingLimit: number;
  readonly largeRequestThresholdBytes: number;
  readonly largeRequestMaxBytes: number;
  /** Limits of one multiRead request. Missing, 0 or less means no limit. */
  readonly multiReadMaxOps?: number;
  readonly multiReadMaxResponseBytes?: number;
  readonly requestThrottle: RequestThrottleSettings;
  readonly connectionThrottle: ConnectionThrottleSettings;
  /** Null if all connects cost the same. */
  readonly connectionWeights: ConnectionWeights | null;
  readonly containerCheckIntervalMs: number;
  readonly containersPerMinuteMax: number;
  readonly containerMaxNeverUsedMs: number;
  /** Maximum number of unsent bytes for a client that does not read. Beyond it the connection is closed. */
  readonly outboundBytesMax: number;
  /** A leader measures the ACKs of every n-th zxid. It measures none if this is absent or 0. */
  readonly ackLoggingFrequency?: number;
  readonly prep: PrepSettings;
  readonly access: AccessControl;
  readonly enforcement: RequiredLogin;
  readonly sasl: SaslNegotiation;
  /**
   * Returns which requests have a line in the log, as bits of `TraceBit`; 0 if the log is not at the level
   * trace. If it is missing, none has.
   */
  readonly traceMask?: () => bigint;
  /** Duration from which a request is logged as slow, in ms. Infinity or missing if none is. */
  readonly slowRequestMs?: number;
  /** Whether members of an ensemble check ACLs before the leader gets a write. Missing means no. */
  readonly enableEagerAclCheck?: boolean;
  /** Whether members of an ensemble answer each read as if a sync came before it. Missing means no. */
  readonly linearizableReads?: boolean;
  /**
   * Whether this observer is a guest, which takes nothing of its clients to the ensemble but syncs. It needs
   * local sessions. Missing means no.
   */
  readonly isGuest?: boolean;
  /** How many ended sessions a leader remembers (`SessionValidator`). Missing means 100,000. */
  readonly endedSessionsMax?: number;
  /** Whether `SessionLeases` apply. They need a clock that advances by itself. Missing means yes. */
  readonly sessionLeases?: boolean;
  /** The audit log. Null or missing if it is off. */
  readonly auditLog?: AuditLog | null;
  /** Who listens to the server. Missing if nobody ever does. */
  readonly taps?: Taps;
}
