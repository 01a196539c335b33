import type { PrepOptions } from "../../../src/core/requests/writes/prepContext.ts";
import type { StorageOptions } from "../../../src/core/storage/diskStorage.ts";
import type { PeerOptions } from "../../../src/core/zab/peer/options.ts";
import type { HarnessOptions } from "../../harness/coreHarness.ts";
import {
  defaultConnectionThrottleOptions,
  defaultCoreOptions,
  defaultEnsembleConfig,
  defaultStorageOptions,
} from "../../harness/defaultOptions.ts";
import { sampleConstants, type ConstantOverrides } from "./constants.ts";
import { sampleBounds, type Bounds } from "./oracles/bounds.ts";
import { SettingSampler } from "./settingSampler.ts";

export const maxJuteLength = 1 << 21;
/** The superuser's credentials and their digest. */
export const superCredentials = "super:secret";
const superDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";

type SampledServerOptions = Required<
  Omit<
    HarnessOptions,
    | "sessionServerId"
    | "isUnlistedObserver"
    | "hooks"
    // Each process has its own.
    | "sessionPasswords"
    | "getStalledMs"
    // Not sampled, because leases are disabled only in test servers with a frozen clock.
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
> & { readonly prep: Required<PrepOptions> };

type SampledPeerOptions = Required<
  Omit<PeerOptions, "sid" | "isParticipant" | "config" | "lastSeenConfig" | "queryOracle" | "metrics">
>;

/**
 * The configuration shared by all servers in a run. An option that this file does not sample has its declared
 * default.
 */
export interface Settings {
  readonly server: SampledServerOptions;
  readonly peer: SampledPeerOptions;
  readonly storage: Required<StorageOptions>;
  readonly snapshotSizeFactor: number;
  /** Number of znodes that a snapshot writes before yielding to other work. */
  readonly snapshotSliceNodes: number;
  /** Pause between the slices of a background snapshot. */
  readonly snapshotPauseMs: number;
  /** Whether faults may destroy the data of so many servers that no intact quorum remains. */
  readonly canExceedFaultModel: boolean;
  /** Whether the ensemble starts with three of its five servers, and grows by a rolling restart. */
  readonly hasStaticGrowth: boolean;
  /** autopurge.snapRetainCount; 0 turns purging off. */
  readonly snapRetainCount: number;
  /**
   * In a two-voter ensemble, the voter that the quorum oracle allows to proceed alone. Null if there is no
   * quorum oracle.
   */
  readonly oracleSid: bigint | null;
  readonly bounds: Bounds;
  readonly constants: ConstantOverrides;
}

export function sampleSettings(sampler: SettingSampler, serverCount: number): Settings {
  const bounds = sampleBounds(sampler, serverCount);
  const tickTimeMs = sampler.pick("tickTime", 500, 200, 1000);
  const oracleSid = serverCount === 2 ? sampler.pick<bigint | null>("oracle", 1n, 2n, null) : null;
  const hasStaticGrowth = serverCount === 5 && sampler.pickFlag("staticGrowth", false);
  const reconfigEnabled = sampler.pickFlag("reconfigEnabled", true) && oracleSid === null && !hasStaticGrowth;
  const prep = samplePrepOptions(sampler, reconfigEnabled);
  // Most faults are shorter than the real grace, so the default is as much shorter as the tick.
  const maxGraceMs = sampler.pick("maxGraceMs", 4.5 * tickTimeMs, 0, defaultCoreOptions.maxGraceMs);
  return {
    server: { ...sampleServerOptions(sampler, tickTimeMs, bounds, prep.skipAcl), prep, maxGraceMs },
    peer: { ...samplePeerOptions(sampler, tickTimeMs, bounds, reconfigEnabled, serverCount), maxGraceMs },
    storage: sampleStorageOptions(sampler, prep.digestEnabled),
    snapshotSizeFactor: sampler.pick("snapshotSizeFactor", 0.33, -1, 100),
    snapshotSliceNodes: sampler.pick("snapshotSliceNodes", 400, 2, 10),
    snapshotPauseMs: sampler.pickMode("throttledSnapshots") ? 50 : 1,
    canExceedFaultModel: sampler.pick("canExceedFaultModel", false, false, true),
    snapRetainCount: sampler.pick("autopurge.snapRetainCount", 0, 3),
    hasStaticGrowth,
    oracleSid,
    bounds,
    constants: sampleConstants(sampler),
  };
}

/** Returns the default settings, with no random choices. */
export function getDefaultSettings(serverCount: number): Settings {
  return sampleSettings(new SettingSampler(null), serverCount);
}

function samplePrepOptions(sampler: SettingSampler, reconfigEnabled: boolean): Required<PrepOptions> {
  return {
    ...defaultCoreOptions.prep,
    skipAcl: sampler.pickFlag("skipACL", false),
    enforceQuota: sampler.pickFlag("enforceQuota", false),
    extendedTypesEnabled: sampler.pickFlag("extendedTypesEnabled", true),
    emulate353TTLNodes: sampler.pickFlag("emulate353TTLNodes", false),
    reconfigEnabled,
    multiAddressEnabled: sampler.pickFlag("multiAddress.enabled", false),
    closeSessionTxnEnabled: sampler.pickFlag("closeSessionTxn.enabled", true),
    maxTxnBytes: sampler.pick("maxTxnBytes", 0xfffff, 40_000),
    digestEnabled: sampler.pickFlag("digest.enabled", true),
  };
}

function sampleServerOptions(
  sampler: SettingSampler,
  tickTimeMs: number,
  bounds: Bounds,
  skipAcl: boolean,
): Omit<SampledServerOptions, "prep"> {
  const traceMask = sampler.pick("traceMask", 0n, 0x3ffn);
  return {
    ...defaultCoreOptions,
    tickTimeMs,
    maxJuteLength,
    auth: { superDigest, skipAcl },
    localSessionsEnabled: sampler.pickMode("localSessionsEnabled"),
    localSessionsUpgradingEnabled: sampler.pickFlag("localSessionsUpgradingEnabled", true),
    minSessionTimeoutMs: tickTimeMs * sampler.pick("minSessionTimeoutTicks", 2, 1),
    maxSessionTimeoutMs: tickTimeMs * sampler.pick("maxSessionTimeoutTicks", 20, 3, 8),
    sessionlessCnxnTimeoutMs: sampler.pick("sessionlessCnxnTimeout", 10_000, 500),
    maxEndedSessions: sampler.pick("maxEndedSessions", 100_000, 24),
    maxClientCnxns: sampler.pick("maxClientCnxns", 0, 2),
    maxCnxns: sampler.pick("maxCnxns", 0, 12),
    globalOutstandingLimit: bounds.outstandingLimit,
    maxOutboundBytes: bounds.clientBytesMax,
    largeRequestThresholdBytes: sampler.pick("largeRequestThreshold", -1, 60),
    largeRequestMaxBytes: sampler.pick("largeRequestMaxBytes", 100 << 20, 40_000),
    // maxOps must be at least 3, because the multiRead in the transfers workload must succeed.
    multiReadMaxOps: sampler.pick("multiRead.maxOps", 0, 3),
    multiReadMaxResponseBytes: sampler.pick("multiRead.maxResponseBytes", 0, 200),
    requestThrottle: {
      ...defaultCoreOptions.requestThrottle,
      maxRequests: sampler.pick("request_throttle_max_requests", 0, 1, 3, 20),
      stallTimeMs: sampler.pick("request_throttle_stall_time", 100, 0, 5),
      dropStale: sampler.pickFlag("request_throttle_drop_stale", true),
      staleConnectionCheck: sampler.pickFlag("request_stale_connection_check", true),
      staleLatencyCheck: sampler.pickFlag("request_stale_latency_check", false),
      throttledOpWaitTimeMs: sampler.pick("throttled_op_wait_time", 0, 2, 100),
    },
    connectionThrottle: {
      ...defaultConnectionThrottleOptions,
      maxTokens: sampler.pick("connection_throttle_tokens", 0, 3),
      fillTimeMs: sampler.pick("connection_throttle_fill_time", 1, 50),
      freezeTimeMs: sampler.pick("connection_throttle_freeze_time", -1, 10),
    },
    connectionWeights: sampler.pickFlag("connection_throttle_weight_enabled", false)
      ? { global: 3, local: 1, renew: 2 }
      : null,
    containerCheckIntervalMs: sampler.pick("container.checkIntervalMs", 1000, 100),
    maxContainersPerMinute: sampler.pick("container.maxPerMinute", 10_000, 3000),
    containerMaxNeverUsedMs: sampler.pick("container.maxNeverUsedIntervalMs", 0, 500),
    ackLoggingFrequency: sampler.pick("leader.ackLoggingFrequency", 0, 3),
    slowRequestMs: sampler.pick("slowRequestMs", Infinity, 5),
    enableEagerAclCheck: sampler.pickFlag("enableEagerACLCheck", false),
    linearizableReads: sampler.pickFlag("linearizableReads", false),
    traceMask: () => traceMask,
    auditLog: sampler.pickFlag("audit.enable", false)
      ? {
          serverUser: "zookeeper",
          backlogBytes: sampler.pickMode("slowAuditDisk") ? Infinity : 0,
          write: () => undefined,
        }
      : null,
  };
}

function samplePeerOptions(
  sampler: SettingSampler,
  tickTimeMs: number,
  bounds: Bounds,
  reconfigEnabled: boolean,
  serverCount: number,
): Omit<SampledPeerOptions, "maxGraceMs"> {
  const initLimit = sampler.pick("initLimit", 10, 5, 20);
  const maxConcurrentSyncs = sampler.pick("leader.maxConcurrentSyncs", 10, 1);
  return {
    ...defaultEnsembleConfig,
    tickTimeMs,
    maxJuteLength,
    reconfigEnabled,
    minVoters: sampler.pickFlag("standaloneEnabled", true) && serverCount > 1 ? 2 : 1,
    initLimit,
    syncLimit: sampler.pick("syncLimit", 5, 2, 10),
    connectLimit: sampler.pick("connectToLearnerMasterLimit", initLimit, 2),
    connectDelayMs: sampler.pick("leaderConnectDelayDuringRetryMs", 100, 10),
    election: {
      finalizeWaitMs: sampler.pick("finalizeWait", 200, 5),
      minNotificationIntervalMs: sampler.pick("fastleader.minNotificationInterval", 200, 50),
      maxNotificationIntervalMs: sampler.pick("fastleader.maxNotificationInterval", 60_000, 3000, 500),
    },
    forceSnapshot: sampler.pickFlag("forceSnapshotSync", false),
    maxOutboundBytes: bounds.learnerBytesMax,
    allocateQueueChunk: undefined,
    maxConcurrentSyncs: { SNAP: maxConcurrentSyncs, DIFF: maxConcurrentSyncs },
    observerDelayMs: sampler.pick("observer.election.DelayMs", 200, 0),
    observerReconnectDelayMs: sampler.pick("observer.reconnectDelayMs", 0, 300),
    maxTimeToWaitForEpochMs: sampler.pick("leader.maxTimeToWaitForEpoch", -1, 300),
    leaderTimeoutMs: sampler.pick("zabra.leaderTimeoutMs", 2 * tickTimeMs, 0, tickTimeMs),
    keepConnections: sampler.pickFlag("zabra.keepConnections", true),
    leaderServes: true,
    hasObserverMasters: sampler.pickFlag("observerMasterPort", true),
    readOnlyModeEnabled: sampler.pickMode("readonlymode.enabled"),
  };
}

function sampleStorageOptions(sampler: SettingSampler, digestEnabled: boolean): Required<StorageOptions> {
  const snapshotDir = "/data/version-2";
  const dbAutocreate = sampler.pickFlag("db.autocreate", true);
  return {
    ...defaultStorageOptions,
    dirs: { snapshots: snapshotDir, logs: sampler.pickMode("dataLogDir") ? "/logs/version-2" : snapshotDir },
    maxJuteLength,
    trustEmptySnapshot: sampler.pickFlag("snapshot.trust.empty", false),
    datadirAutocreate: true,
    dbAutocreate,
    canSyncFromLeader: true,
    isEmptyStartExpected: !dbAutocreate && sampler.pickFlag("joinsEmpty", false),
    preAllocBytes: sampler.pick("preAllocSize", 4096, 1024, 65_536),
    forceSync: sampler.pickFlag("forceSync", true),
    txnLogSizeLimitBytes: sampler.pick("txnLogSizeLimit", 0, 2048),
    snapCount: sampler.pick("snapCount", 100, 20, 1000, 100_000),
    snapSizeLimitBytes: sampler.pick("snapSizeLimit", 0, 8192),
    isSnapSizeLimitAdaptive: sampler.pickFlag("adaptiveSnapSizeLimit", true),
    snapshot: {
      compression: sampler.pick<"none" | "gz" | "snappy">(
        "snapshot.compression.method",
        "none",
        "gz",
        "snappy",
      ),
      includeDigest: digestEnabled,
      includeLastZxid: sampler.pickFlag("serializeLastProcessedZxid.enabled", true),
    },
  };
}
