import type { TlsSettings } from "../tls/settings.ts";
import { zeroConfigOrigin } from "./defaultsAndOverrides.ts";
import { isLoopback, toListenHost, type ListenAddress } from "./hostNames.ts";
import { describeSetting, type Settings } from "./settingsStore.ts";
import { getDefault, type SettingName } from "./settingsTable.ts";
import { readTlsSettings } from "./tlsConfig.ts";

/** AdminServer configuration (`admin.*`). */
export interface AdminConfig {
  readonly address: ListenAddress;
  /** URL path prefix for the commands, such as `/commands`. Empty for the root. */
  readonly commandUrl: string;
  readonly idleTimeoutMs: number;
  /** HTTPS settings, or null for plain HTTP. */
  readonly tls: AdminTlsConfig | null;
  readonly snapshotEnabled: boolean;
  readonly restoreEnabled: boolean;
  /** Minimum interval between restores. */
  readonly restoreIntervalMs: number;
  /** Minimum interval between snapshots. */
  readonly snapshotIntervalMs: number;
  /** Whether ZooKeeper's rules apply: commands check only the ACL of `/`, and list protected paths. */
  readonly openToAnyone: boolean;
  /** Additional host names (lowercased) that proxies and browsers use to reach this server. */
  readonly hostNames: readonly string[];
  /** Whether the port also serves the console and the client protocol over WebSocket. */
  readonly isConsoleEnabled: boolean;
  /** Whether the server rejects all writes over WebSocket (`zabra.console=read`). */
  readonly isConsoleReadOnly: boolean;
  /** URLs of the members' consoles, ordered by server ID. Empty if not configured. */
  readonly consoleUrls: readonly string[];
  /**
   * Whether the AdminServer may fall back to the next free port. True if the console is enabled and
   * `admin.serverPort` is not set.
   */
  readonly canUseFallbackPort: boolean;
}

/**
 * HTTPS configuration for the AdminServer, which uses the `ssl.quorum.*` stores, or for the metrics endpoint.
 */
export interface AdminTlsConfig {
  readonly settings: TlsSettings;
  /** True if the same port also accepts plain HTTP. */
  readonly allowsPlaintext: boolean;
  /** True if the key and trust stores are reloaded when their files change. */
  readonly shouldReload: boolean;
}

const maxPort = 65_535;

/**
 * Reads the `admin.*` settings. As in ZooKeeper 3.9, the AdminServer is enabled by default when there is a
 * zoo.cfg. Without a zoo.cfg, it is enabled by default only if `admin.serverPort` or the console is
 * configured. Invalid values produce only a warning because the server can run without the AdminServer.
 */
export function buildAdminConfig(settings: Settings, hasConfigFile: boolean): AdminConfig | null {
  const host = settings.getString("admin.serverAddress");
  const isConsoleReadOnly = settings.getConfiguredText("zabra.console")?.toLowerCase() === "read";
  const hasConsole = isConsoleReadOnly || isConsoleEnabled(settings, host);
  const hasPort = settings.find("admin.serverPort") !== undefined;
  const isEnabledByDefault = hasConfigFile || hasPort || hasConsole;
  const isEnabled = settings.getBoolean("admin.enableServer", isEnabledByDefault);
  const port = settings.getInt("admin.serverPort");
  const intervalMs = settings.getInt("admin.rateLimiterIntervalInMS");
  const adminConfig: AdminConfig = {
    address: { host: toListenHost(host), port },
    commandUrl: readCommandUrl(settings),
    idleTimeoutMs: Math.max(0, settings.getInt("admin.idleTimeout")),
    tls: readAdminTls(settings),
    snapshotEnabled: settings.getBoolean("admin.snapshot.enabled"),
    restoreEnabled: settings.getBoolean("admin.restore.enabled"),
    restoreIntervalMs: intervalMs,
    // ZooKeeper interprets this value as microseconds for snapshots, and backup tools rely on that behavior.
    snapshotIntervalMs: Math.trunc(intervalMs / 1000),
    openToAnyone: settings.getBoolean("admin.openToAnyone"),
    hostNames: readHostNames(settings),
    isConsoleEnabled: hasConsole,
    isConsoleReadOnly,
    consoleUrls: readConsoleUrls(settings),
    canUseFallbackPort: hasConsole && !hasPort,
  };
  checkHttpVersion(settings);
  if (!isEnabled) return null;
  if (port < 0 || port > maxPort) {
    warnAboutSetting(
      settings,
      "admin.serverPort",
      "is not a valid port (0 to 65535)",
      "the AdminServer is disabled",
    );
    return null;
  }
  if (adminConfig.openToAnyone && !isLoopback(host)) {
    const reason = `lets anyone who can reach port ${port} download and replace all data`;
    warnAboutSetting(settings, "admin.openToAnyone", reason, "remove the setting and configure a superuser");
  }
  if (settings.getBoolean("admin.needClientAuth") && !settings.getBoolean("admin.forceHttps"))
    warnAboutSetting(
      settings,
      "admin.needClientAuth",
      "applies only to HTTPS, and the AdminServer answers plain HTTP without a certificate",
      "set admin.forceHttps=true, which needs ssl.quorum.keyStore.location and ssl.quorum.trustStore.location",
    );
  return adminConfig;
}

/**
 * Returns true if the console is enabled. Unless enabled explicitly, the console runs only on a loopback
 * `host`.
 */
function isConsoleEnabled(settings: Settings, host: string): boolean {
  const isImplicit = settings.find("zabra.console")?.origin === zeroConfigOrigin;
  return settings.getBoolean("zabra.console") && (!isImplicit || isLoopback(host));
}

/** Returns the URLs in `zabra.consoles` up to their last slash, because a proxy may add a path prefix. */
function readConsoleUrls(settings: Settings): readonly string[] {
  const entries = (settings.getString("zabra.consoles") ?? "").split(",").map((url) => url.trim());
  const urls = entries.filter((url) => url !== "");
  const isHttpUrl = (url: string): boolean => URL.canParse(url) && /^https?:$/.test(new URL(url).protocol);
  if (urls.every(isHttpUrl)) return urls.map((url) => `${new URL(url).origin}${new URL(".", url).pathname}`);
  warnAboutSetting(
    settings,
    "zabra.consoles",
    "must be a comma-separated list of URLs, such as http://localhost:8080/; ignoring the setting",
  );
  return [];
}

/** Returns the names in `admin.hostNames`. As with Host headers, a trailing dot and a port are ignored. */
export function readHostNames(settings: Settings): readonly string[] {
  const names = (settings.getString("admin.hostNames") ?? "").toLowerCase().split(",");
  return names.map((name) => name.trim().replace(/\.?(:\d+)?$/, "")).filter((name) => name !== "");
}

/** Returns the command path without a trailing slash. */
function readCommandUrl(settings: Settings): string {
  const configuredUrl = settings.getString("admin.commandURL");
  const path = `/${configuredUrl.replace(/^\/+|(?<!\/)\/+$/g, "")}`;
  if (/^[\w\-./~]+$/.test(path)) return path === "/" ? "" : path;
  const defaultCommandUrl = getDefault("admin.commandURL");
  warnAboutSetting(
    settings,
    "admin.commandURL",
    `contains characters other than letters, digits and "-_.~/"; using ${defaultCommandUrl} instead`,
  );
  return defaultCommandUrl;
}

/**
 * Reads the HTTPS settings, which use the quorum key and trust stores. As in ZooKeeper, a client certificate
 * is requested only with `admin.needClientAuth=true`.
 */
function readAdminTls(settings: Settings): AdminTlsConfig | null {
  const isHttpsForced = settings.getBoolean("admin.forceHttps");
  const hasPortUnification = settings.getBoolean("admin.portUnification");
  const isCertificateRequired = settings.getBoolean("admin.needClientAuth");
  if (!isHttpsForced && !hasPortUnification) return null;
  return {
    allowsPlaintext: !isHttpsForced,
    shouldReload: settings.getBoolean("sslQuorumReloadCertFiles"),
    settings: {
      ...readTlsSettings(settings, "ssl.quorum."),
      // As in ZooKeeper 3.10, the AdminServer verifies clients with ssl.quorum.trustStore only.
      serverTrustStore: undefined,
      clientAuth: isCertificateRequired ? "NEED" : "NONE",
      superUser: settings.getString("X509AuthenticationProvider.superUser"),
      // Operators may connect from any address, so client host names are not verified.
      clientHostnameVerification: false,
    },
  };
}

function checkHttpVersion(settings: Settings): void {
  if (settings.getInt("admin.httpVersion") !== 11)
    warnAboutSetting(
      settings,
      "admin.httpVersion",
      "has no effect because the AdminServer supports only HTTP/1.1",
    );
}

function warnAboutSetting(settings: Settings, name: SettingName, reason: string, hint = ""): void {
  const setting = settings.find(name);
  if (setting !== undefined) settings.notices.warn(`${describeSetting(name, setting)} ${reason}`, hint);
}
