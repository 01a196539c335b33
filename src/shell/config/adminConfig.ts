import { friendlyOrigin } from "./defaultsWithoutFile.ts";
import { readTls } from "./tlsConfig.ts";
import { isLoopback, listenHost, type ListenAddress } from "./listenAddress.ts";
import { describe, type Settings } from "./typedValues.ts";
import type { TlsSettings } from "../tls/tlsDefaults.ts";

/** The AdminServer (`admin.*`). */
export interface AdminConfig {
  readonly address: ListenAddress;
  /** Path below which the commands are, such as `/commands`. Empty for the root. */
  readonly commandUrl: string;
  readonly idleTimeoutMs: number;
  /** Null for plain HTTP. */
  readonly tls: AdminTlsConfig | null;
  readonly snapshotEnabled: boolean;
  readonly restoreEnabled: boolean;
  /** Least time between two restores. */
  readonly restoreIntervalMs: number;
  /** Least time between two snapshots. */
  readonly snapshotIntervalMs: number;
  /**
   * Whether clients on other machines may run commands that need a login if the ACL of `/` lets everybody do
   * everything, or their address.
   */
  readonly openToAnyone: boolean;
  /** More names of this server, in lower case, by which proxies and browsers ask for it. */
  readonly hostNames: readonly string[];
  /** Whether the port also has the console and the client protocol over WebSocket. */
  readonly console: boolean;
  /** Whether the server refuses every write that comes over WebSocket (`zabra.console=read`). */
  readonly consoleOnlyReads: boolean;
  /** URLs of the members' consoles, in the order of their ids. Empty if nobody wrote them down. */
  readonly consoles: readonly string[];
  /** Whether nobody wrote a port down, so that the console may take the next free one. */
  readonly mayMove: boolean;
}

/** HTTPS of the AdminServer, which uses the stores of `ssl.quorum.*`, or of the metrics. */
export interface AdminTlsConfig {
  readonly settings: TlsSettings;
  /** True if plain HTTP is answered on the same port. */
  readonly takesPlain: boolean;
  /** True if the stores are read again when their files change. */
  readonly reload: boolean;
}

/** The address that the AdminServer listens on until somebody writes admin.serverAddress down. */
const loopback = "127.0.0.1";
const commandUrlDefault = "/commands";
const portMax = 65_535;

/**
 * Reads `admin.*`. As in Apache 3.9, the AdminServer is on with a zoo.cfg. Without one it is off, unless a
 * key asks for it. A value that cannot be used gives a warning, because the server works without it.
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
    // Apache takes the number for microseconds here, and backup tools rely on that.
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

/** By itself, the console is on only where nobody but this machine reaches it. */
function isConsoleOn(settings: Settings, host: string): boolean {
  const isByItself = settings.find("zabra.console")?.origin === friendlyOrigin;
  return settings.boolean("zabra.console") && (!isByItself || isLoopback(host));
}

/** Returns the origins in `zabra.consoles`, each with a slash at its end. */
function consoleUrls(settings: Settings): readonly string[] {
  const written = (settings.text("zabra.consoles") ?? "").split(",").map((url) => url.trim());
  const urls = written.filter((url) => url !== "");
  const isUrl = (url: string): boolean => URL.canParse(url) && /^https?:$/.test(new URL(url).protocol);
  if (urls.every(isUrl)) return urls.map((url) => `${new URL(url).origin}/`);
  warn(settings, "zabra.consoles", "must be URLs with commas, such as http://localhost:8080/; it is ignored");
  return [];
}

/** Returns the names of `admin.hostNames`. As in requests, a trailing dot and a port are ignored. */
export function hostNames(settings: Settings): readonly string[] {
  const names = (settings.text("admin.hostNames") ?? "").toLowerCase().split(",");
  return names.map((name) => name.trim().replace(/\.?(:\d+)?$/, "")).filter((name) => name !== "");
}

/** Returns the path without a slash at its end. */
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

/** HTTPS uses the stores of the quorum ports. As in Apache, clients show a certificate if they have to. */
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
      // Operators may come from any address.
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
