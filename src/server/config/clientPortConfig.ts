import { isIP } from "node:net";
import { zeroConfigOrigin } from "./defaultsAndOverrides.ts";
import { toListenHost, type ListenAddress } from "./hostNames.ts";
import type { Membership } from "./serverList.ts";
import { describeSetting, type Settings } from "./settingsStore.ts";
import type { NameOfType } from "./settingsTable.ts";
import { explainMissingSetting } from "./zooCfgParser.ts";

/**
 * Port and socket settings. At least one client address is set, except on a member that serves no clients.
 */
export interface NetworkConfig {
  readonly clientAddress: ListenAddress | null;
  readonly secureClientAddress: ListenAddress | null;
  /** Listen backlog of the client port, or -1 for the system default. */
  readonly clientPortListenBacklog: number;
  readonly clientTcpKeepAlive: boolean;
  /** Timeout for a new connection to create or renew a session. */
  readonly sessionlessCnxnTimeoutMs: number;
  /** True if clientPort accepts both TLS and plaintext clients (`client.portUnification`). */
  readonly portUnification: boolean;
  /** Maximum number of concurrent TLS handshakes. -1 means no limit. */
  readonly outstandingHandshakeLimit: number;
  /** True if connections to the TLS port are dropped before the handshake while the server is not serving. */
  readonly earlyDropSecureConnectionHandshakes: boolean;
}

export function buildNetworkConfig(settings: Settings, membership: Membership): NetworkConfig {
  const clientAddress = resolveClientAddress(settings, membership, "clientPort");
  const secureClientAddress = resolveClientAddress(settings, membership, "secureClientPort");
  if (clientAddress === null && secureClientAddress === null) {
    const hint =
      describeUnmatchedServerLine(settings, membership) ??
      explainMissingSetting("clientPort", settings, null);
    if (membership.ensemble === null)
      throw settings.createError(
        "clientPort",
        "neither this setting nor secureClientPort is set, so clients cannot connect",
        hint ?? "set at least one of the two ports",
      );
    settings.notices.warn(
      `neither clientPort nor secureClientPort is set, so server.${membership.myid} participates in ` +
        "the ensemble, but clients cannot connect to it",
      hint ?? "set at least one of the two ports to serve clients",
    );
  }
  return {
    clientAddress,
    secureClientAddress,
    clientPortListenBacklog: settings.getInt("clientPortListenBacklog"),
    clientTcpKeepAlive: settings.getBoolean("clientTcpKeepAlive"),
    sessionlessCnxnTimeoutMs: settings.getInt("nio.sessionlessCnxnTimeout"),
    portUnification: settings.getBoolean("client.portUnification"),
    outstandingHandshakeLimit: settings.getInt("netty.server.outstandingHandshake.limit"),
    earlyDropSecureConnectionHandshakes: settings.getBoolean(
      "netty.server.earlyDropSecureConnectionHandshakes",
    ),
  };
}

/**
 * Detects a server.N line that has a client address but does not match myid. Returns a hint for the error
 * message, or null if there is no such line.
 */
function describeUnmatchedServerLine({ byName }: Settings, { myid, ensemble }: Membership): string | null {
  if (ensemble !== null) return null;
  const key = [...byName].find(([name, { value }]) => name.startsWith("server.") && value.includes(";"))?.[0];
  const myidText = myid === null ? "no ID" : String(myid);
  return key === undefined
    ? null
    : `${key} specifies a client port, but the myid file in dataDir contains ${myidText}; use the same ` +
        "server ID in both places";
}

/**
 * Returns the listen address for a client port. An address in this server's server.N line takes precedence,
 * and must match the port setting if both are present (`setupClientPort`, `setupSecureClientPort`).
 */
function resolveClientAddress(
  settings: Settings,
  membership: Membership,
  portKey: "clientPort" | "secureClientPort",
): ListenAddress | null {
  const isSecure = portKey === "secureClientPort";
  const hostKey = isSecure ? "secureClientPortAddress" : "clientPortAddress";
  const configuredAddress = readListenAddress(settings, portKey, hostKey);
  const serverLineAddress = isSecure ? membership.secureClientAddress : membership.clientAddress;
  if (serverLineAddress === null) return configuredAddress;
  const hasConflict =
    configuredAddress !== null &&
    (configuredAddress.port !== serverLineAddress.port ||
      areDifferentHosts(configuredAddress.host, serverLineAddress.host));
  if (hasConflict && !membership.isSuperseded) {
    throw settings.createError(
      portKey,
      `does not match the ${isSecure ? "secure " : ""}client address in server.${membership.myid}`,
      "use the same address in both settings",
    );
  }
  settings.recordFromServerLine(portKey, String(serverLineAddress.port), `server.${membership.myid}`);
  settings.recordFromServerLine(hostKey, serverLineAddress.host ?? "0.0.0.0", `server.${membership.myid}`);
  return serverLineAddress;
}

/**
 * Returns true if two hosts are definitely different. Host names are not resolved, so a name is assumed to
 * match any host except the wildcard.
 */
function areDifferentHosts(configuredHost: string | null, serverLineHost: string | null): boolean {
  const [firstHost, secondHost] = [configuredHost, serverLineHost].map((host) =>
    host === "localhost" ? "127.0.0.1" : host,
  );
  if (firstHost === null || firstHost === secondHost) return false;
  return secondHost === null || (isIP(firstHost) !== 0 && isIP(secondHost) !== 0);
}

function readListenAddress(
  settings: Settings,
  portKey: NameOfType<"port">,
  hostKey: NameOfType<"host">,
): ListenAddress | null {
  const host = settings.getString(hostKey);
  if (settings.find(portKey) === undefined) {
    if (host !== undefined)
      throw settings.createError(
        hostKey,
        `requires ${portKey}, which is not set`,
        "set both, or remove this setting",
      );
    return null;
  }
  const port = settings.getInt(portKey, 0);
  if (port < 0 || port > 65535) throw settings.createError(portKey, "must be a port from 0 to 65535");
  if (host === "")
    settings.notices.warn(
      `${describeSetting(hostKey, settings.find(hostKey))} is empty, so only local clients can connect ` +
        "(as in ZooKeeper)",
      "specify the address to listen on, or remove the setting to listen on all interfaces",
    );
  if (settings.find(hostKey)?.origin === zeroConfigOrigin) return { host: "localhost", port };
  return { host: host === undefined ? null : toListenHost(host), port };
}
