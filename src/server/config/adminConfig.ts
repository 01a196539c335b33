import { friendlyOrigin } from "./defaultsWithoutFile.ts";
import { readTls } from "./tlsConfig.ts";
import { isLoopback, listenHost, type ListenAddress } from "./listenAddress.ts";
import { describe, type Settings } from "./typedValues.ts";
import type { TlsSettings } from "../tls/tlsDefaults.ts";

/** AdminServer configuration (`admin.*`). */
export interface AdminConfig {
  readonly address: ListenAddress;
  /** URL path prefix for the commands, such as `/commands`. Empty for the root. */
  readonly commandUrl: string;
  readonly idleTimeoutMs: number;
  /** Null for plain HTTP. */
  readonly tls: AdminTlsConfig | null;
  readonly snapshotEnabled: boolean;
  readonly restoreEnabled: boolean;
  /** Minimum interval between restores. */
  readonly restoreIntervalMs: number;
  /** Minimum interval between snapshots. */
  readonly snapshotIntervalMs: number;
  /**
   * Whether remote clients may run privileged commands when the ACL of `/` grants all permissions to everyone
   * or to their IP address.
   */
  readonly openToAnyone: boolean;
  /** Additional host names, in lowercase, that proxies and browsers use to reach this server. */
  readonly hostNames: readonly string[];
  /** Whether the port also serves the console and the client protocol over WebSocket. */
  readonly console: boolean;
  /** Whether the server rejects all writes over WebSocket (`zabra.console=read`). */
  readonly consoleOnlyReads: boolean;
  /** URLs of the members' consoles, ordered by server ID. Empty if not configured. */
  readonly consoles: readonly string[];
  /** True if no port is configured, in which case the console may fall back to the next free port. */
  readonly mayMove: boolean;
}

/**
 * HTTPS configuration for the AdminServer, which uses the `ssl.quorum.*` stores, or for the metrics endpoint.
 */
export interface AdminTlsConfig {
  readonly settings: TlsSettings;
  /** True if the same port also accepts plain HTTP. */
  readonly takesPlain: boolean;
  /** True if the key and trust stores are reloaded when their files change. */
  readonly reload: boolean;
}

/** The AdminServer's default address when admin.serverAddress is not set. */
const loopback = "127.0.0.1";
const commandUrlDefault = "/commands";
const portMax = 65_535;

/**
 * Reads the `admin.*` settings. As in ZooKeeper 3.9, the AdminServer is enabled by default when there is a
 * zoo.cfg. Without a zoo.cfg, it is disabled unless a setting requires it. Invalid values produce only a
 * warning because the server can run without the AdminServer.
 */
export function buildAdmin(settings: Settings, hasFile: boolean): AdminConfig | null {
  const host = settings.text("admin.serverAddress", loopback);
  const consoleOnlyReads = settings.text("zabra.console")?.toLowerCase() === "read";
  const hasConsole = consoleOnlyReads || isConsoleOn(settings, host);
  const hasPort = settings.find("admin.serverPort") !== undefined;
  const isAskedFor = hasFile || hasPort || hasConsole;
  const isOn = settings.boolean("admin.enableServer", isAskedFor);
  const port = settings.int("admin.serverPort");
  const intervalMs = settings.int("admin.rateLimiterIntervalInMS");
  const admin: AdminConfig = {
    address: { host: listenHost(host), port },
    commandUrl: commandUrl(settings),
    idleTimeoutMs: Math.max(0, settings.int("admin.idleTimeout")),
    tls: adminTls(settings),
    snapshotEnabled: settings.boolean("admin.snapshot.enabled"),
    restoreEnabled: settings.boolean("admin.restore.enabled"),
    restoreIntervalMs: intervalMs,
    // ZooKeeper interprets this value as microseconds for snapshots, and backup tools rely on that behavior.
    snapshotIntervalMs: Math.trunc(intervalMs / 1000),
    openToAnyone: settings.boolean("admin.openToAnyone"),
    hostNames: hostNames(settings),
    console: hasConsole,
    consoleOnlyReads,
    consoles: consoleUrls(settings),
    mayMove: hasConsole && !hasPort,
  };
  checkHttpVersion(settings);
  if (!isOn) return null;
  if (port < 0 || port > portMax) {
    warn(settings, "admin.serverPort", "is no port, 0 to 65535", "the AdminServer stays off");
    return null;
  }
  if (admin.openToAnyone && !isLoopback(host)) {
    const reason = `lets everybody who reaches port ${port} take and replace all data`;
    warn(settings, "admin.openToAnyone", reason, "remove it, and set a super user");
  }
  return admin;
}

/** Unless explicitly enabled, the console runs only when the AdminServer listens on loopback. */
function isConsoleOn(settings: Settings, host: string): boolean {
  const isByItself = settings.find("zabra.console")?.origin === friendlyOrigin;
  return settings.boolean("zabra.console") && (!isByItself || isLoopback(host));
}

/** Returns the origins listed in `zabra.consoles`, each with a trailing slash. */
function consoleUrls(settings: Settings): readonly string[] {
  const written = (settings.text("zabra.consoles") ?? "").split(",").map((url) => url.trim());
  const urls = written.filter((url) => url !== "");
  const isUrl = (url: string): boolean => URL.canParse(url) && /^https?:$/.test(new URL(url).protocol);
  if (urls.every(isUrl)) return urls.map((url) => `${new URL(url).origin}/`);
  warn(settings, "zabra.consoles", "must be URLs with commas, such as http://localhost:8080/; it is ignored");
  return [];
}

/** Returns the names in `admin.hostNames`. As with Host headers, a trailing dot and a port are ignored. */
export function hostNames(settings: Settings): readonly string[] {
  const names = (settings.text("admin.hostNames") ?? "").toLowerCase().split(",");
  return names.map((name) => name.trim().replace(/\.?(:\d+)?$/, "")).filter((name) => name !== "");
}

/** Returns the command path without a trailing slash. */
function commandUrl(settings: Settings): string {
  const written = settings.text("admin.commandURL", commandUrlDefault);
  const path = `/${written.replace(/^\/+|(?<!\/)\/+$/g, "")}`;
  if (/^[\w\-./~]+$/.test(path)) return path === "/" ? "" : path;
  warn(
    settings,
    "admin.commandURL",
    `may have letters, digits, - _ . ~ and / only; ${commandUrlDefault} is used`,
  );
  return commandUrlDefault;
}

/**
 * HTTPS uses the quorum key and trust stores. As in ZooKeeper, client certificates are requested only if they
 * are required.
 */
function adminTls(settings: Settings): AdminTlsConfig | null {
  const isForced = settings.boolean("admin.forceHttps");
  const takesBoth = settings.boolean("admin.portUnification");
  const needsCertificate = settings.boolean("admin.needClientAuth");
  if (!isForced && !takesBoth) return null;
  return {
    takesPlain: !isForced,
    reload: settings.boolean("sslQuorumReloadCertFiles"),
    settings: {
      ...readTls(settings, "ssl.quorum."),
      // As in ZooKeeper 3.10, the AdminServer verifies clients with ssl.quorum.trustStore only.
      serverTrustStore: undefined,
      clientAuth: needsCertificate ? "NEED" : "NONE",
      superUser: settings.text("X509AuthenticationProvider.superUser"),
      // Operators may connect from any address.
      clientHostnameVerification: false,
    },
  };
}

function checkHttpVersion(settings: Settings): void {
  if (settings.int("admin.httpVersion") !== 11)
    warn(settings, "admin.httpVersion", "has no effect: the AdminServer speaks HTTP/1.1 only");
}

function warn(settings: Settings, name: string, reason: string, advice = ""): void {
  const found = settings.find(name);
  if (found !== undefined) settings.notices.warn(`${describe(name, found)} ${reason}`, advice);
}
