import type { TlsSettings } from "../tls/settings.ts";
import { readHostNames, type AdminTlsConfig } from "./adminConfig.ts";
import { toListenHost, type ListenAddress } from "./hostNames.ts";
import { describeSetting, type Settings } from "./settingsStore.ts";
import { getDefault } from "./settingsTable.ts";
import { getDefaultTlsSettings, readStoreSettings } from "./tlsConfig.ts";

/** PrometheusMetricsProvider settings. */
export interface MetricsConfig {
  /** Either a single port, or separate HTTP and HTTPS ports. */
  readonly ports: readonly MetricsPortConfig[];
  /** Whether to also export process metrics (`jvm_*` and `process_*`). */
  readonly exportJvmInfo: boolean;
  /** Whether to export the names and quantiles of ZooKeeper 3.10 instead of those of 3.9. */
  readonly usesNamesOf310?: boolean;
  /** `admin.hostNames`, which applies even if the AdminServer is disabled. */
  readonly hostNames?: readonly string[];
}

/** One port of the Prometheus exporter. */
export interface MetricsPortConfig {
  readonly key: "metricsProvider.httpPort" | "metricsProvider.httpsPort";
  readonly address: ListenAddress;
  /** HTTPS settings, or null if the port serves only plain HTTP. */
  readonly tls: AdminTlsConfig | null;
}

const prometheusClassName = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";

/** Reads the `metricsProvider.*` settings. Returns null unless the Prometheus provider is configured. */
export function buildMetricsConfig(settings: Settings): MetricsConfig | null {
  if (!isPrometheusProvider(settings)) {
    warnAboutUnusedMetricsPort(settings);
    return null;
  }
  return {
    ports: buildMetricsPorts(settings),
    exportJvmInfo: settings.getBoolean("metricsProvider.exportJvmInfo"),
    usesNamesOf310: usesNamesOf310(settings),
    hostNames: readHostNames(settings),
  };
}

/** An unknown version causes only a warning, so that a metrics setting cannot cause an outage. */
function usesNamesOf310(settings: Settings): boolean {
  const name = "zabra.prometheusNames";
  const setting = settings.find(name);
  const version = settings.getString(name);
  if (setting !== undefined && version !== "3.9" && version !== "3.10")
    settings.notices.warn(
      `${describeSetting(name, setting)} is not 3.9 or 3.10`,
      "exporting the names of 3.9",
    );
  return version === "3.10";
}

/**
 * Returns true if the configured class is a Prometheus exporter. The Java package is ignored because Pulsar
 * and other projects ship copies of ZooKeeper's classes. DIFFERS: ZooKeeper fails to start if it cannot load
 * the class. Zabra only warns, so that a metrics setting cannot cause an outage.
 */
function isPrometheusProvider(settings: Settings): boolean {
  const name = "metricsProvider.className";
  const setting = settings.find(name);
  const className = settings.getString(name);
  // The default and null providers export nothing, but `mntr` still reports all metrics.
  if (setting === undefined || /(^|\.)(Default|Null)MetricsProvider$/.test(className)) return false;
  if (/(^|\.)PrometheusMetricsProvider$/.test(className)) return true;
  // For an unknown class, open a port only if one was configured explicitly.
  const hasPort = (["httpPort", "httpsPort"] as const).some(
    (key) => settings.find(`metricsProvider.${key}`) !== undefined,
  );
  const isExporter = hasPort && /prometheus/i.test(className);
  settings.notices.warn(
    `${describeSetting(name, setting)}: Zabra cannot load this Java class, so ` +
      `${isExporter ? "the built-in Prometheus exporter is used" : "no metrics are exported"}`,
    `mntr still reports all metrics; to export to Prometheus, use ${prometheusClassName}`,
  );
  return isExporter;
}

/**
 * Returns the HTTP and HTTPS ports. If they are the same, that port serves both protocols. As in ZooKeeper
 * 3.10, setting only httpsPort disables plain HTTP.
 */
function buildMetricsPorts(settings: Settings): readonly MetricsPortConfig[] {
  const host = toListenHost(settings.getString("metricsProvider.httpHost"));
  const httpsPort = readMetricsPort(settings, "metricsProvider.httpsPort");
  const httpPort = readMetricsPort(settings, "metricsProvider.httpPort", httpsPort === -1 ? undefined : -1);
  const ports: MetricsPortConfig[] = [];
  if (httpPort !== -1 && httpPort !== httpsPort)
    ports.push({ key: "metricsProvider.httpPort", address: { host, port: httpPort }, tls: null });
  if (httpsPort !== -1)
    ports.push({
      key: "metricsProvider.httpsPort",
      address: { host, port: httpsPort },
      // As in ZooKeeper, the key and trust stores are reloaded when they change.
      tls: {
        settings: readMetricsTls(settings),
        allowsPlaintext: httpPort === httpsPort,
        shouldReload: true,
      },
    });
  if (ports.length === 0)
    throw settings.createError(
      "metricsProvider.httpPort",
      "both httpPort and httpsPort are disabled",
      "enable at least one port",
    );
  return ports;
}

function readMetricsPort(
  settings: Settings,
  name: MetricsPortConfig["key"],
  fallback = getDefault(name),
): number {
  const port = settings.getInt(name, fallback);
  if (port < -1 || port > 65_535)
    throw settings.createError(name, "must be a port from 0 to 65535, or -1 to disable it");
  return port;
}

function readMetricsTls(settings: Settings): TlsSettings {
  const prefix = "metricsProvider.ssl.";
  const isClientAuthRequired = settings.getBoolean(`${prefix}need.client.auth`);
  const isClientAuthWanted = settings.getBoolean(`${prefix}want.client.auth`);
  const trustStore = readStoreSettings(settings, `${prefix}trustStore`);
  if (isClientAuthRequired && trustStore === undefined)
    throw settings.createError(
      `${prefix}need.client.auth`,
      `requires ${prefix}trustStore.location`,
      `configure a trust store, or set ${prefix}need.client.auth=false to allow all clients`,
    );
  return {
    ...getDefaultTlsSettings(prefix),
    keyStore: readStoreSettings(settings, `${prefix}keyStore`),
    trustStore,
    enabledProtocols: settings.getNonEmptyString(`${prefix}enabledProtocols`),
    ciphersuites: settings.getNonEmptyString(`${prefix}ciphersuites`),
    clientAuth: isClientAuthRequired
      ? "NEED"
      : isClientAuthWanted && trustStore !== undefined
        ? "WANT"
        : "NONE",
    fipsMode: settings.getBoolean("fips-mode"),
  };
}

/** Warns if `metricsProvider.httpPort` is set but the Prometheus provider is not enabled. */
function warnAboutUnusedMetricsPort(settings: Settings): void {
  const name = "metricsProvider.httpPort";
  const setting = settings.find(name);
  if (setting !== undefined)
    settings.notices.warn(
      `${describeSetting(name, setting)} has no effect without metricsProvider.className=${prometheusClassName}`,
    );
}
