import { buildAdmin, type AdminConfig } from "./adminConfig.ts";
import { buildAuth, type AuthConfig } from "./authConfig.ts";
import { buildDisk, type DiskConfig } from "./diskConfig.ts";
import type { AuditConfig } from "../log/auditLog.ts";
import { buildLog, type LogConfig } from "./logConfig.ts";
import { buildMetrics, type MetricsConfig } from "./metricsConfig.ts";
import { buildThrottle, type ThrottleConfig } from "./throttleConfig.ts";
import { buildClientTls, type ClientTlsConfig } from "./tlsConfig.ts";
import { buildSasl, type SaslConfig } from "./jaasFile.ts";
import type { MemoryLimit } from "../limits/memoryUse.ts";
import type { Membership } from "./membership.ts";
import type { Settings } from "./typedValues.ts";
import type { EnsembleConfig } from "./ensembleConfig.ts";
import { buildSessions, type SessionsConfig } from "./sessionsConfig.ts";
import { buildNetwork, type NetworkConfig } from "./networkConfig.ts";
import { buildLimits, type LimitsConfig } from "./limitsConfig.ts";

export type { DiskConfig } from "./diskConfig.ts";
export type { AuthProviderScheme, AuthConfig } from "./authConfig.ts";
export type { AdminConfig, AdminTlsConfig } from "./adminConfig.ts";
export type { MetricsConfig, MetricsPortConfig } from "./metricsConfig.ts";
export type { LogConfig } from "./logConfig.ts";
export type { SaslConfig } from "./jaasFile.ts";
export type { MemoryLimit } from "../limits/memoryUse.ts";
export type { ListenAddress } from "./listenAddress.ts";
export type { EnsembleConfig } from "./ensembleConfig.ts";
export type { QuorumTlsConfig } from "./quorumSecurityConfig.ts";

/** A server's parsed, effective configuration. Field names include their units. */
export interface ServerConfig {
  readonly source: ConfigSource;
  readonly network: NetworkConfig;
  readonly sessions: SessionsConfig;
  readonly limits: LimitsConfig;
  readonly throttle: ThrottleConfig;
  readonly disk: DiskConfig;
  readonly tree: TreeConfig;
  readonly auth: AuthConfig;
  readonly sasl: SaslConfig;
  readonly tls: ClientTlsConfig;
  readonly fourLetterWords: FourLetterWordsConfig;
  readonly containers: ContainersConfig;
  readonly jvmPause: JvmPauseConfig;
  readonly audit: AuditConfig;
  readonly log: LogConfig;
  readonly misc: MiscConfig;
  /** Null if the AdminServer is disabled. */
  readonly admin: AdminConfig | null;
  /** Null if the Prometheus exporter is disabled. */
  readonly metrics: MetricsConfig | null;
  /** Null for a standalone server. */
  readonly ensemble: EnsembleConfig | null;
  /** Null if memory is limited only by the machine and Node's own options. */
  readonly memoryLimit: MemoryLimit | null;
}

/** Where the configuration came from. */
export interface ConfigSource {
  /** Path to zoo.cfg, or null if there is none. */
  readonly file: string | null;
  /** Contents of zoo.cfg, for the initial_configuration admin command. Null if there is no file. */
  readonly initialConfig: string | null;
  /** Effective values by setting name, ordered by settings group. Includes secrets. */
  readonly effective: ReadonlyMap<string, { readonly value: string; readonly origin: string }>;
}

/** Data tree feature flags. */
export interface TreeConfig {
  readonly digestEnabled: boolean;
  readonly enforceQuota: boolean;
  readonly extendedTypesEnabled: boolean;
  readonly emulate353TTLNodes: boolean;
}

/** Four-letter command settings. */
export interface FourLetterWordsConfig {
  /** A comma-separated list or `*`. Null if not set, in which case only srvr is allowed. */
  readonly whitelist: string | null;
  /** See `FourLetterOptions`. Only `zabra observe` sets it. */
  readonly allowsMntr?: () => boolean;
  readonly readOnlyModeEnabled: boolean;
}

/** ContainerManager settings. */
export interface ContainersConfig {
  readonly checkIntervalMs: number;
  readonly maxPerMinute: number;
  /** If 0, containers that never had a child are not deleted. */
  readonly maxNeverUsedIntervalMs: number;
}

/** JvmPauseMonitor settings. In Zabra, the monitor measures event loop pauses. */
export interface JvmPauseConfig {
  readonly enabled: boolean;
  readonly sleepTimeMs: number;
  readonly infoThresholdMs: number;
  readonly warnThresholdMs: number;
}

/** Other settings. */
export interface MiscConfig {
  readonly reconfigEnabled: boolean;
  /** Threshold for logging a request as slow. Disabled if 0 or negative. */
  readonly slowRequestMs: number;
}

/** Inputs that do not come directly from the settings. */
export interface BuildInput {
  readonly memoryOnly: boolean;
  readonly dataDir: string;
  readonly membership: Membership;
  readonly source: Omit<ConfigSource, "effective">;
  readonly memoryLimit: MemoryLimit | null;
}

/** Reads all supported server settings, applying ZooKeeper's defaults, limits and corrections. */
export function buildServerConfig(settings: Settings, input: BuildInput): ServerConfig {
  const network = buildNetwork(settings, input.membership);
  const admin = buildAdmin(settings, input.source.file !== null);
  // A reconfiguration may open a secure client port while the server runs.
  const mayOpenTls =
    settings.boolean("reconfigEnabled") && (settings.find("ssl.keyStore.location")?.value ?? "") !== "";
  return {
    source: { ...input.source, effective: settings.effective() },
    network,
    sessions: buildSessions(settings),
    limits: buildLimits(settings),
    throttle: buildThrottle(settings),
    disk: buildDisk(settings, input.dataDir, input.memoryOnly),
    tree: {
      digestEnabled: settings.boolean("digest.enabled"),
      enforceQuota: settings.boolean("enforceQuota"),
      extendedTypesEnabled: settings.boolean("extendedTypesEnabled"),
      emulate353TTLNodes: settings.boolean("emulate353TTLNodes"),
    },
    auth: buildAuth(settings, {
      secureClientPort: network.secureClientAddress !== null,
      others: network.portUnification || mayOpenTls || admin?.tls?.settings.clientAuth === "NEED",
    }),
    sasl: buildSasl(settings),
    tls: buildClientTls(settings, network.secureClientAddress !== null || network.portUnification),
    fourLetterWords: {
      whitelist: settings.text("4lw.commands.whitelist") ?? null,
      readOnlyModeEnabled: settings.boolean("readonlymode.enabled"),
    },
    containers: {
      checkIntervalMs: containerCheckInterval(settings),
      maxPerMinute: settings.int("znode.container.maxPerMinute"),
      maxNeverUsedIntervalMs: settings.long("znode.container.maxNeverUsedIntervalMs"),
    },
    jvmPause: {
      enabled: settings.boolean("jvm.pause.monitor"),
      sleepTimeMs: settings.long("jvm.pause.sleep.time.ms"),
      infoThresholdMs: settings.long("jvm.pause.info-threshold.ms"),
      warnThresholdMs: settings.long("jvm.pause.warn-threshold.ms"),
    },
    ...buildLog(settings),
    misc: {
      reconfigEnabled: settings.boolean("reconfigEnabled"),
      slowRequestMs: settings.int("request.warningthresholdms"),
    },
    admin,
    metrics: buildMetrics(settings),
    ensemble: input.membership.ensemble,
    memoryLimit: input.memoryLimit,
  };
}

/**
 * Reads the container check interval. ZooKeeper's timer also fails to start if the interval is 0 or negative.
 */
function containerCheckInterval(settings: Settings): number {
  const name = "znode.container.checkIntervalMs";
  const intervalMs = settings.int(name, 60_000);
  if (intervalMs <= 0) throw settings.refusal(name, "must be a positive number of milliseconds");
  return intervalMs;
}
