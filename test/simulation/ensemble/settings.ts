import type { PeerOptions } from "../../../src/core/peer/peerOptions.ts";
import type { StorageOptions } from "../../../src/core/storage/storage.ts";
import { connectionThrottleDefaults } from "../../../src/core/throttle/connectionThrottle.ts";
import type { PrepSettings } from "../../../src/core/writes/prepContext.ts";
import type { HarnessOptions } from "../../support/coreHarness.ts";
import { drawConstants, type Constants } from "./constants.ts";
import { Draws } from "./draws.ts";
import { boundsOf, type Bounds } from "./oracles/bounds.ts";

export const juteLengthMax = 1 << 21;
/** The superuser's credentials and their digest. */
export const superCredentials = "super:secret";
const superDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";

type DrawnServerOptions = Required<
  Omit<
    HarnessOptions,
    | "sessionServerId"
    | "isGuest"
    | "taps"
    // Only a test server with a frozen clock disables leases.
    | "sessionLeases"
    | "prep"
    // These options exist only in the unit test harness.
    | "kerberos"
    | "emulate353TTLNodes"
    | "state"
    | "seed"
    | "role"
    | "clock"
  >
> & { readonly prep: Required<PrepSettings> };

type DrawnPeerOptions = Required<
  Omit<PeerOptions, "sid" | "isParticipant" | "config" | "lastSeenConfig" | "askOracle" | "metrics">
>;

/**
 * The configuration shared by all servers in a run. Its types make every core option required, so a new
 * option causes a compile error until a value is chosen for it here.
 */
export interface Settings {
  readonly server: DrawnServerOptions;
  readonly peer: DrawnPeerOptions;
  readonly storage: Required<StorageOptions>;
  readonly snapshotSizeFactor: number;
  /** Number of znodes that a snapshot writes before yielding to other work. */
  readonly snapshotSliceNodes: number;
  /** autopurge.snapRetainCount; 0 turns purging off. */
  readonly snapRetainCount: number;
  /**
   * In a two-voter ensemble, the voter that the oracle allows to proceed alone. Null if there is no oracle.
   */
  readonly oracleSid: bigint | null;
  readonly bounds: Bounds;
  readonly constants: Constants;
}

export function drawSettings(draws: Draws, serverCount: number): Settings {
  const bounds = boundsOf(draws, serverCount);
  const tickTimeMs = draws.pick("tickTime", 500, 200, 1000);
  const oracleSid = serverCount === 2 ? draws.pick<bigint | null>("oracle", 1n, 2n, null) : null;
  const reconfigEnabled = draws.flag("reconfigEnabled", true) && oracleSid === null;
  const prep = drawPrepSettings(draws, reconfigEnabled);
  return {
    server: { ...drawServerOptions(draws, tickTimeMs, bounds, prep.skipAcl), prep },
    peer: drawPeerOptions(draws, tickTimeMs, bounds, reconfigEnabled, serverCount),
    storage: drawStorageOptions(draws, prep.digestEnabled),
    snapshotSizeFactor: draws.pick("snapshotSizeFactor", 0.33, -1, 100),
    snapshotSliceNodes: draws.pick("snapshotSliceNodes", 400, 2, 10),
    snapRetainCount: draws.pick("autopurge.snapRetainCount", 0, 3),
    oracleSid,
    bounds,
    constants: drawConstants(draws),
  };
}

/** Returns the default settings, with no random choices. */
export function usualSettings(serverCount: number): Settings {
  return drawSettings(new Draws(null), serverCount);
}

function drawPrepSettings(draws: Draws, reconfigEnabled: boolean): Required<PrepSettings> {
  return {
    skipAcl: draws.flag("skipACL", false),
    enforceQuota: draws.flag("enforceQuota", false),
    extendedTypesEnabled: draws.flag("extendedTypesEnabled", true),
    emulate353TTLNodes: draws.flag("emulate353TTLNodes", false),
    reconfigEnabled,
    multiAddressEnabled: draws.flag("multiAddress.enabled", false),
    closeSessionTxnEnabled: draws.flag("closeSessionTxn.enabled", true),
    txnBytesMax: draws.pick("txnBytesMax", 0xfffff, 40_000),
    digestEnabled: draws.flag("digest.enabled", true),
  };
}

function drawServerOptions(
  draws: Draws,
  tickTimeMs: number,
  bounds: Bounds,
  skipAcl: boolean,
): Omit<DrawnServerOptions, "prep"> {
  const traceMask = draws.pick("traceMask", 0n, 0x3ffn);
  return {
    tickTimeMs,
    juteLengthMax,
    auth: { superDigest, skipAcl },
    localSessionsEnabled: draws.mode("localSessionsEnabled"),
    localSessionsUpgradingEnabled: draws.flag("localSessionsUpgradingEnabled", true),
    minSessionTimeoutMs: tickTimeMs * draws.pick("minSessionTimeoutTicks", 2, 1),
    maxSessionTimeoutMs: tickTimeMs * draws.pick("maxSessionTimeoutTicks", 20, 3, 8),
    sessionlessCnxnTimeoutMs: draws.pick("sessionlessCnxnTimeout", 10_000, 500),
    endedSessionsMax: draws.pick("endedSessionsMax", 100_000, 24),
    maxClientCnxns: draws.pick("maxClientCnxns", 0, 2),
    maxCnxns: draws.pick("maxCnxns", 0, 12),
    globalOutstandingLimit: bounds.outstandingLimit,
    outboundBytesMax: bounds.clientBytesMax,
    largeRequestThresholdBytes: draws.pick("largeRequestThreshold", -1, 60),
    largeRequestMaxBytes: draws.pick("largeRequestMaxBytes", 100 << 20, 40_000),
    // High enough for the multiRead of the transfers workload, which must succeed.
    multiReadMaxOps: draws.pick("multiRead.maxOps", 0, 3),
    multiReadMaxResponseBytes: draws.pick("multiRead.maxResponseBytes", 0, 200),
    requestThrottle: {
      maxRequests: draws.pick("request_throttle_max_requests", 0, 1, 3, 20),
      stallTimeMs: draws.pick("request_throttle_stall_time", 100, 0, 5),
      dropStale: draws.flag("request_throttle_drop_stale", true),
      staleConnectionCheck: draws.flag("request_stale_connection_check", true),
      staleLatencyCheck: draws.flag("request_stale_latency_check", false),
      throttledOpWaitTimeMs: draws.pick("throttled_op_wait_time", 0, 2, 100),
    },
    connectionThrottle: {
      ...connectionThrottleDefaults,
      maxTokens: draws.pick("connection_throttle_tokens", 0, 3),
      fillTimeMs: draws.pick("connection_throttle_fill_time", 1, 50),
      freezeTimeMs: draws.pick("connection_throttle_freeze_time", -1, 10),
    },
    connectionWeights: draws.flag("connection_throttle_weight_enabled", false)
      ? { global: 3, local: 1, renew: 2 }
      : null,
    containerCheckIntervalMs: draws.pick("container.checkIntervalMs", 1000, 100),
    containersPerMinuteMax: draws.pick("container.maxPerMinute", 10_000, 3000),
    containerMaxNeverUsedMs: draws.pick("container.maxNeverUsedIntervalMs", 0, 500),
    ackLoggingFrequency: draws.pick("leader.ackLoggingFrequency", 0, 3),
    slowRequestMs: draws.pick("slowRequestMs", Infinity, 5),
    enableEagerAclCheck: draws.flag("enableEagerACLCheck", false),
    linearizableReads: draws.flag("linearizableReads", false),
    traceMask: () => traceMask,
    auditLog: draws.flag("audit.enable", false) ? { serverUser: "zookeeper", write: () => undefined } : null,
  };
}

function drawPeerOptions(
  draws: Draws,
  tickTimeMs: number,
  bounds: Bounds,
  reconfigEnabled: boolean,
  serverCount: number,
): DrawnPeerOptions {
  const initLimit = draws.pick("initLimit", 10, 5, 20);
  const concurrentSyncsMax = draws.pick("leader.maxConcurrentSyncs", 10, 1);
  return {
    tickTimeMs,
    juteLengthMax,
    reconfigEnabled,
    votersMin: draws.flag("standaloneEnabled", true) && serverCount > 1 ? 2 : 1,
    initLimit,
    syncLimit: draws.pick("syncLimit", 5, 2, 10),
    connectLimit: draws.pick("connectToLearnerMasterLimit", initLimit, 2),
    connectDelayMs: draws.pick("leaderConnectDelayDuringRetryMs", 100, 10),
    election: {
      finalizeWaitMs: draws.pick("finalizeWait", 200, 5),
      notificationIntervalMsMin: draws.pick("fastleader.minNotificationInterval", 200, 50),
      notificationIntervalMsMax: draws.pick("fastleader.maxNotificationInterval", 3000, 500),
    },
    forceSnapshot: draws.flag("forceSnapshotSync", false),
    outboundBytesMax: bounds.learnerBytesMax,
    concurrentSyncsMax: { SNAP: concurrentSyncsMax, DIFF: concurrentSyncsMax },
    observerDelayMs: draws.pick("observer.election.DelayMs", 200, 0),
    observerReconnectDelayMs: draws.pick("observer.reconnectDelayMs", 0, 300),
    maxTimeToWaitForEpochMs: draws.pick("leader.maxTimeToWaitForEpoch", -1, 300),
    hasObserverMasters: draws.flag("observerMasterPort", true),
    readOnlyModeEnabled: draws.mode("readonlymode.enabled"),
  };
}

function drawStorageOptions(draws: Draws, digestEnabled: boolean): Required<StorageOptions> {
  const snapshots = "/data/version-2";
  const dbAutocreate = draws.flag("db.autocreate", true);
  return {
    folders: { snapshots, logs: draws.mode("dataLogDir") ? "/logs/version-2" : snapshots },
    juteLengthMax,
    trustEmptySnapshot: draws.flag("snapshot.trust.empty", false),
    datadirAutocreate: true,
    dbAutocreate,
    mayBeFilled: true,
    joinsEmpty: !dbAutocreate && draws.flag("joinsEmpty", false),
    preAllocBytes: draws.pick("preAllocSize", 4096, 1024, 65_536),
    forceSync: draws.flag("forceSync", true),
    txnLogSizeLimitBytes: draws.pick("txnLogSizeLimit", 0, 2048),
    snapCount: draws.pick("snapCount", 100, 20, 1000, 100_000),
    snapSizeLimitBytes: draws.pick("snapSizeLimit", 0, 8192),
    snapshot: {
      compression: draws.pick<"none" | "gz" | "snappy">(
        "snapshot.compression.method",
        "none",
        "gz",
        "snappy",
      ),
      withDigest: digestEnabled,
      withLastZxid: draws.flag("serializeLastProcessedZxid.enabled", true),
    },
  };
}
