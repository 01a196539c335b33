import { isIP } from "node:net";
import { friendlyOrigin } from "./defaultsWithoutFile.ts";
import { missingKey } from "./missingKey.ts";
import { listenHost, type ListenAddress } from "./listenAddress.ts";
import type { Membership } from "./membership.ts";
import { describe, type Settings } from "./typedValues.ts";

/**
 * Port and socket settings. At least one client address is set, except on a member that serves no clients.
 */
export interface NetworkConfig {
  readonly clientAddress: ListenAddress | null;
  readonly secureClientAddress: ListenAddress | null;
  /** -1 selects the system default. */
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

export function buildNetwork(settings: Settings, membership: Membership): NetworkConfig {
  const clientAddress = clientListenAddress(settings, membership, "clientPort");
  const secureClientAddress = clientListenAddress(settings, membership, "secureClientPort");
  if (clientAddress === null && secureClientAddress === null) {
    const cause = lineOfOthers(settings, membership) ?? missingKey("clientPort", settings, null);
    if (membership.ensemble === null)
      throw settings.refusal(
        "clientPort",
        "not set, nor secureClientPort, so no client could connect",
        cause ?? "set one",
      );
    settings.notices.warn(
      `clientPort is not set, nor secureClientPort: server.${membership.myid} votes or observes, and ` +
        "no client can connect",
      cause ?? "set one if clients are to come",
    );
  }
  return {
    clientAddress,
    secureClientAddress,
    clientPortListenBacklog: settings.int("clientPortListenBacklog"),
    clientTcpKeepAlive: settings.boolean("clientTcpKeepAlive"),
    sessionlessCnxnTimeoutMs: settings.int("nio.sessionlessCnxnTimeout"),
    portUnification: settings.boolean("client.portUnification"),
    outstandingHandshakeLimit: settings.int("netty.server.outstandingHandshake.limit"),
    earlyDropSecureConnectionHandshakes: settings.boolean("netty.server.earlyDropSecureConnectionHandshakes"),
  };
}

/**
 * Returns a hint about a server.N line whose client address would apply if myid matched its ID, or null if
 * there is no such line.
 */
function lineOfOthers({ byName }: Settings, { myid, ensemble }: Membership): string | null {
  if (ensemble !== null) return null;
  const key = [...byName].find(([name, { value }]) => name.startsWith("server.") && value.includes(";"))?.[0];
  const number = myid === null ? "no number" : String(myid);
  return key === undefined
    ? null
    : `${key} has one, but the file myid in dataDir has ${number}; correct one of them`;
}

/**
 * Returns the listen address for a client port. If this server's server.N line specifies the port, it must
 * match the setting, or it is used if the setting is absent (`setupClientPort`, `setupSecureClientPort`).
 */
function clientListenAddress(
  settings: Settings,
  membership: Membership,
  portKey: "clientPort" | "secureClientPort",
): ListenAddress | null {
  const isSecure = portKey === "secureClientPort";
  const hostKey = isSecure ? "secureClientPortAddress" : "clientPortAddress";
  const written = listenAddress(settings, portKey, hostKey);
  const ofLine = isSecure ? membership.secureClientAddress : membership.clientAddress;
  if (ofLine === null) return written;
  const contradicts =
    written !== null && (written.port !== ofLine.port || areOtherHosts(written.host, ofLine.host));
  if (contradicts && !membership.isReplaced) {
    throw settings.refusal(
      portKey,
      `differs from the ${isSecure ? "secure " : ""}client part of server.${membership.myid}`,
      "make them equal",
    );
  }
  settings.note(portKey, String(ofLine.port), `server.${membership.myid}`);
  settings.note(hostKey, ofLine.host ?? "0.0.0.0", `server.${membership.myid}`);
  return ofLine;
}

/**
 * Returns true if two hosts are definitely different. A host name can resolve to any address, so it is never
 * considered different from another specific host.
 */
function areOtherHosts(written: string | null, ofLine: string | null): boolean {
  const [one, other] = [written, ofLine].map((host) => (host === "localhost" ? "127.0.0.1" : host));
  if (one === null || one === other) return false;
  return other === null || (isIP(one) !== 0 && isIP(other) !== 0);
}

function listenAddress(settings: Settings, portKey: string, hostKey: string): ListenAddress | null {
  const host = settings.text(hostKey);
  if (settings.find(portKey) === undefined) {
    if (host !== undefined) throw settings.refusal(hostKey, `is set but ${portKey} is not`, "set both");
    return null;
  }
  const port = settings.int(portKey, 0);
  if (port < 0 || port > 65535) throw settings.refusal(portKey, "must be a port, 0 to 65535");
  if (host === "")
    settings.notices.warn(
      `${describe(hostKey, settings.find(hostKey))} is empty, so that only this machine can connect, ` +
        "as with Apache",
      "write the address to listen on, or remove the line to listen on all",
    );
  if (settings.find(hostKey)?.origin === friendlyOrigin) return { host: "localhost", port };
  return { host: host === undefined ? null : listenHost(host), port };
}
