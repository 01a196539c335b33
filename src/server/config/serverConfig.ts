import type { ContainerOptions, ThrottleOptions } from "../../core/requests/serverOptions.ts";
import type { ZnodeOptions } from "../../core/requests/writes/prepContext.ts";
import type { AuditConfig } from "../log/auditLog.ts";
import type { MemoryLimit } from "../runtime/limits/memoryMonitor.ts";
import { buildAdminConfig, type AdminConfig } from "./adminConfig.ts";
import { buildAuthConfig, type AuthConfig } from "./authConfig.ts";
import { buildNetworkConfig, type NetworkConfig } from "./clientPortConfig.ts";
import type { EnsembleConfig } from "./ensembleConfig.ts";
import { buildLimitsConfig, buildThrottleConfig, type LimitsConfig } from "./limitsAndThrottleConfig.ts";
import { buildLogConfig, type LogConfig } from "./logConfig.ts";
import { buildMetricsConfig, type MetricsConfig } from "./metricsConfig.ts";
import { buildSaslConfig, type SaslConfig } from "./saslAndJaasConfig.ts";
import type { Membership } from "./serverList.ts";
import { buildSessionsConfig, type SessionsConfig } from "./sessionsConfig.ts";
import type { EffectiveValue, Settings } from "./settingsStore.ts";
import type { SettingName } from "./settingsTable.ts";
import { buildDiskConfig, type DiskConfig } from "./storageConfig.ts";
import { buildClientTlsConfig, type ClientTlsConfig } from "./tlsConfig.ts";

export type { DiskConfig } from "./storageConfig.ts";
export type { AuthProviderScheme, AuthConfig } from "./authConfig.ts";
export type { AdminConfig, AdminTlsConfig } from "./adminConfig.ts";
export type { MetricsConfig, MetricsPortConfig } from "./metricsConfig.ts";

export type { SaslConfig } from "./saslAndJaasConfig.ts";
export type { MemoryLimit } from "../runtime/limits/memoryMonitor.ts";
export type { ListenAddress } from "./hostNames.ts";
export type { EnsembleConfig } from "./ensembleConfig.ts";
export type { QuorumTlsConfig } from "./quorumSecurityConfig.ts";

/** The parsed, effective configuration of a server. */
export interface ServerConfig {
  readonly source: ConfigSource;
  readonly network: NetworkConfig;
  readonly sessions: SessionsConfig;
  readonly limits: LimitsConfig;
  readonly throttle: ThrottleOptions;
  readonly disk: DiskConfig;
  readonly tree: ZnodeOptions;
  readonly auth: AuthConfig;
  readonly sasl: SaslConfig;
  readonly tls: ClientTlsConfig;
  readonly fourLetterWords: FourLetterCommandsConfig;
  readonly containers: ContainerOptions;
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
  /** The configured memory limit, or null if only the machine and Node's own options limit memory. */
  readonly memoryLimit: MemoryLimit | null;
}

/** Where the configuration came from. */
interface ConfigSource {
  /** Path to zoo.cfg, or null if there is none. */
  readonly file: string | null;
  /** Contents of zoo.cfg, for the initial_configuration admin command. Null if there is no file. */
  readonly initialConfig: string | null;
  /** Effective values by setting name, ordered by settings group. Includes secrets. */
  readonly effective: ReadonlyMap<SettingName, EffectiveValue>;
}

/** Four-letter command settings. */
interface FourLetterCommandsConfig {
  /** A comma-separated list or `*`. Null if not set, in which case only srvr is allowed. */
  readonly whitelist: string | null;
  /** Returns true if `mntr` is allowed regardless of the whitelist. Set only by `zabra observe`. */
  readonly isMntrAllowed?: () => boolean;
  readonly isReadOnlyModeEnabled: boolean;
}

/** JvmPauseMonitor settings. In Zabra, the monitor measures event loop pauses. */
export interface JvmPauseConfig {
  readonly enabled: boolean;
  readonly sleepTimeMs: number;
  readonly infoThresholdMs: number;
  readonly warnThresholdMs: number;
}

/** Other settings. */
interface MiscConfig {
  readonly reconfigEnabled: boolean;
  /** Threshold for logging a request as slow. Disabled if 0 or negative. */
  readonly slowRequestMs: number;
}

/** Inputs to `buildServerConfig` other than the settings. */
interface ServerConfigInput {
  readonly memoryOnly: boolean;
  readonly dataDir: string;
  readonly membership: Membership;
  readonly source: Omit<ConfigSource, "effective">;
  readonly memoryLimit: MemoryLimit | null;
}

/** Reads all supported server settings, applying ZooKeeper's defaults, limits and corrections. */
export function buildServerConfig(settings: Settings, input: ServerConfigInput): ServerConfig {
  const network = buildNetworkConfig(settings, input.membership);
  const admin = buildAdminConfig(settings, input.source.file !== null);
  const hasAdminCertificates = admin?.tls?.settings.clientAuth === "NEED";
  // A reconfiguration may open a secure client port while the server runs.
  const canOpenTlsPort =
    settings.getBoolean("reconfigEnabled") && (settings.find("ssl.keyStore.location")?.value ?? "") !== "";
  return {
    source: { ...input.source, effective: settings.getEffectiveValues() },
    network,
    sessions: buildSessionsConfig(settings),
    limits: buildLimitsConfig(settings),
    throttle: buildThrottleConfig(settings),
    disk: buildDiskConfig(settings, input.dataDir, input.memoryOnly),
    tree: {
      digestEnabled: settings.getBoolean("digest.enabled"),
      enforceQuota: settings.getBoolean("enforceQuota"),
      extendedTypesEnabled: settings.getBoolean("extendedTypesEnabled"),
      emulate353TTLNodes: settings.getBoolean("emulate353TTLNodes"),
    },
    auth: buildAuthConfig(settings, {
      hasSecureClientPort: network.secureClientAddress !== null,
      hasOtherTlsPort: network.portUnification || canOpenTlsPort || hasAdminCertificates,
    }),
    sasl: buildSaslConfig(settings),
    tls: buildClientTlsConfig(
      settings,
      network.secureClientAddress !== null || network.portUnification,
      hasAdminCertificates,
    ),
    fourLetterWords: {
      whitelist: readWhitelist(settings),
      isReadOnlyModeEnabled: settings.getBoolean("readonlymode.enabled"),
    },
    containers: {
      containerCheckIntervalMs: readContainerCheckInterval(settings),
      maxContainersPerMinute: settings.getInt("znode.container.maxPerMinute"),
      containerMaxNeverUsedMs: settings.getLong("znode.container.maxNeverUsedIntervalMs"),
    },
    jvmPause: {
      enabled: settings.getBoolean("jvm.pause.monitor"),
      sleepTimeMs: settings.getLong("jvm.pause.sleep.time.ms"),
      infoThresholdMs: settings.getLong("jvm.pause.info-threshold.ms"),
      warnThresholdMs: settings.getLong("jvm.pause.warn-threshold.ms"),
    },
    ...buildLogConfig(settings),
    misc: {
      reconfigEnabled: settings.getBoolean("reconfigEnabled"),
      slowRequestMs: settings.getInt("request.warningthresholdms"),
    },
    admin,
    metrics: buildMetricsConfig(settings),
    ensemble: input.membership.ensemble,
    memoryLimit: input.memoryLimit,
  };
}

/** Returns the whitelist, or null if it is not set, in which case --print-config lists the default. */
function readWhitelist(settings: Settings): string | null {
  const name = "4lw.commands.whitelist";
  const whitelist = settings.getString(name);
  return settings.find(name) === undefined ? null : whitelist;
}

/** Reads the container check interval. As in ZooKeeper, startup fails if the interval is 0 or negative. */
function readContainerCheckInterval(settings: Settings): number {
  const name = "znode.container.checkIntervalMs";
  const intervalMs = settings.getInt(name);
  if (intervalMs <= 0) throw settings.createError(name, "must be a positive number of milliseconds");
  return intervalMs;
}
