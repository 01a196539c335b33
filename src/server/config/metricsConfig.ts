import { defaultTlsSettings, type TlsSettings } from "../tls/tlsDefaults.ts";
import { store } from "./tlsConfig.ts";
import { listenHost, type ListenAddress } from "./listenAddress.ts";
import { describe, type Settings } from "./typedValues.ts";
import { hostNames, type AdminTlsConfig } from "./adminConfig.ts";

/** PrometheusMetricsProvider settings. */
export interface MetricsConfig {
  /** Either a single port, or separate HTTP and HTTPS ports. */
  readonly ports: readonly MetricsPortConfig[];
  /** Whether to also export process metrics (`jvm_*` and `process_*`). */
  readonly exportJvmInfo: boolean;
  /** `admin.hostNames`, which applies even if the AdminServer is disabled. */
  readonly hostNames?: readonly string[];
}

/** One port of the Prometheus exporter. */
export interface MetricsPortConfig {
  readonly key: "metricsProvider.httpPort" | "metricsProvider.httpsPort";
  readonly address: ListenAddress;
  /** Null if the port serves only plain HTTP. */
  readonly tls: AdminTlsConfig | null;
}

const prometheus = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";

/**
 * Reads the `metricsProvider.*` settings. Returns null if the provider exports nothing, which is the default.
 */
export function buildMetrics(settings: Settings): MetricsConfig | null {
  if (!isPrometheusProvider(settings)) {
    warnUnused(settings);
    return null;
  }
  return {
    ports: buildPorts(settings),
    exportJvmInfo: settings.boolean("metricsProvider.exportJvmInfo"),
    hostNames: hostNames(settings),
  };
}

/**
 * Returns true if the configured class is a Prometheus exporter. The package is ignored because Pulsar and
 * other projects ship copies of ZooKeeper's classes. DIFFERS: ZooKeeper fails to start if it cannot load the
 * class. Metrics are not worth an outage, so an unknown class only causes a warning.
 */
function isPrometheusProvider(settings: Settings): boolean {
  const name = "metricsProvider.className";
  const found = settings.find(name);
  const className = settings.text(name, "");
  // With either provider, `mntr` still reports all metrics.
  if (found === undefined || /(^|\.)(Default|Null)MetricsProvider$/.test(className)) return false;
  if (/(^|\.)PrometheusMetricsProvider$/.test(className)) return true;
  // For an unknown class, open a port only if one was configured explicitly.
  const hasPort = ["httpPort", "httpsPort"].some(
    (key) => settings.find(`metricsProvider.${key}`) !== undefined,
  );
  const isExporter = hasPort && /prometheus/i.test(className);
  settings.notices.warn(
    `${describe(name, found)}: this Java class cannot run here, so ${isExporter ? "the built-in Prometheus exporter is used" : "no metrics are exported"}`,
    `mntr still has all metrics; for Prometheus, set it to ${prometheus}`,
  );
  return isExporter;
}

/**
 * Returns the HTTP and HTTPS ports. If they are the same, that port serves both protocols. As in ZooKeeper
 * 3.10, setting only httpsPort disables plain HTTP.
 */
function buildPorts(settings: Settings): readonly MetricsPortConfig[] {
  const host = listenHost(settings.text("metricsProvider.httpHost", "0.0.0.0"));
  const https = portOf(settings, "metricsProvider.httpsPort", -1);
  const http = portOf(settings, "metricsProvider.httpPort", https === -1 ? 7000 : -1);
  const ports: MetricsPortConfig[] = [];
  if (http !== -1 && http !== https)
    ports.push({ key: "metricsProvider.httpPort", address: { host, port: http }, tls: null });
  if (https !== -1)
    ports.push({
      key: "metricsProvider.httpsPort",
      address: { host, port: https },
      // As in ZooKeeper, the key and trust stores are reloaded when they change.
      tls: { settings: tlsSettings(settings), takesPlain: http === https, reload: true },
    });
  if (ports.length === 0)
    throw settings.refusal("metricsProvider.httpPort", "is off, and so is httpsPort", "set one of them");
  return ports;
}

function portOf(settings: Settings, name: MetricsPortConfig["key"], fallback: number): number {
  const port = settings.int(name, fallback);
  if (port < -1 || port > 65_535) throw settings.refusal(name, "must be a port, 0 to 65535, or -1 for none");
  return port;
}

function tlsSettings(settings: Settings): TlsSettings {
  const prefix = "metricsProvider.ssl.";
  const needs = settings.boolean(`${prefix}need.client.auth`, true);
  const wants = settings.boolean(`${prefix}want.client.auth`, true);
  const trustStore = store(settings, `${prefix}trustStore`);
  if (needs && trustStore === undefined)
    throw settings.refusal(
      `${prefix}need.client.auth`,
      `needs ${prefix}trustStore.location`,
      `set it, or ${prefix}need.client.auth=false to admit everybody`,
    );
  return {
    ...defaultTlsSettings(prefix),
    keyStore: store(settings, `${prefix}keyStore`),
    trustStore,
    enabledProtocols: settings.nonEmpty(`${prefix}enabledProtocols`),
    ciphersuites: settings.nonEmpty(`${prefix}ciphersuites`),
    clientAuth: needs ? "NEED" : wants && trustStore !== undefined ? "WANT" : "NONE",
    fipsMode: settings.boolean("fips-mode"),
  };
}

/** Warns if a metrics port is configured but unused, because the operator expects an exporter there. */
function warnUnused(settings: Settings): void {
  const name = "metricsProvider.httpPort";
  const found = settings.find(name);
  if (found !== undefined)
    settings.notices.warn(
      `${describe(name, found)} has no effect without metricsProvider.className=${prometheus}`,
    );
}
