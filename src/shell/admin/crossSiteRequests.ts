import { readFileSync } from "node:fs";
import type { IncomingHttpHeaders } from "node:http";
import { isIP } from "node:net";
import { hostname } from "node:os";
import type { QuorumServer } from "../../core/quorum/quorumServer.ts";
import type { ServerConfig } from "../config/serverConfig.ts";

/**
 * Tells whether a web page of another site has sent a request, by what browsers add to it. They leave out
 * Sec-Fetch-Site for plain HTTP to other machines, and Origin for links and images. Then the Referer tells.
 *
 * @param isTrusted Whether pages of a host may send requests.
 */
export function isFromOtherSite(headers: IncomingHttpHeaders, isTrusted: (host: string) => boolean): boolean {
  const site = headers["sec-fetch-site"];
  // `none`: somebody has typed the address.
  if (site === "same-origin" || site === "none") return false;
  const written = headers.origin ?? headers.referer;
  if (written === undefined) return site !== undefined;
  const page = URL.canParse(written) ? new URL(written) : null;
  if (page !== null && isTrusted(page.hostname)) return false;
  return site !== undefined || page === null || page.host !== headers.host?.toLowerCase();
}

/**
 * Tells whether pages of an origin may open WebSockets to this server: those of a loopback address, and of a
 * host that the configuration names. A page whose own name leads to this server has another origin.
 *
 * @param members As in `isServerName`.
 */
export function isKnownOrigin(
  origin: string,
  config: ServerConfig,
  members: readonly QuorumServer[],
): boolean {
  if (!URL.canParse(origin)) return false;
  const { protocol, hostname: host } = new URL(origin);
  if (protocol !== "http:" && protocol !== "https:") return false;
  const name = nameIn(host);
  // A browser writes addresses in their plain form. A name such as 127.0.0.1.example is none.
  const isOwnMachine =
    name === "localhost" || name === "::1" || (isIP(name) === 4 && name.startsWith("127."));
  return isOwnMachine || isListed(name, config) || configuredNames(config, members).includes(name);
}

/**
 * Tells whether a Host header names this server: an address, `localhost`, this machine's host name or one of
 * its aliases in /etc/hosts, a name in `server.N`, or one of `admin.serverAddress` and `admin.hostNames`. So
 * does an empty one, since HTTP/1.0 has none. Names must match exactly, because anybody can register
 * `<host name>.<their domain>`.
 *
 * @param members Those of the configuration in force, which may have changed since the start.
 */
export function isServerName(host: string, config: ServerConfig, members: readonly QuorumServer[]): boolean {
  const name = nameIn(host);
  // As in browsers, a name whose last part is a number is an IPv4 address, such as 127.1.
  if (name === "" || name === "localhost" || isIP(name) !== 0 || /(^|\.)(\d+|0x[\da-f]*)$/.test(name))
    return true;
  const own = hostname().toLowerCase();
  const isThisMachine = name === own || name === own.split(".")[0] || machineAliases().has(name);
  return isThisMachine || isListed(name, config) || configuredNames(config, members).includes(name);
}

let aliases: ReadonlySet<string> | null = null;

/** Returns the names on this machine's lines of /etc/hosts. They include the FQDN of a Kubernetes pod. */
function machineAliases(): ReadonlySet<string> {
  try {
    aliases ??= parseAliases(readFileSync("/etc/hosts", "utf8"), hostname());
  } catch {
    aliases = new Set();
  }
  return aliases;
}

/** Returns the names on those lines of a hosts file that contain `hostName` or `localhost`, in lower case. */
export function parseAliases(hostsFile: string, hostName: string): ReadonlySet<string> {
  const own = hostName.toLowerCase();
  const lines = hostsFile.toLowerCase().split("\n");
  return new Set(
    lines
      .map((line) => line.split("#")[0].trim().split(/\s+/).slice(1))
      .filter((names) => names.includes(own) || names.includes("localhost"))
      .flat(),
  );
}

/** Tells whether `admin.hostNames` has the name of a host. */
export function isListed(name: string, { admin, metrics }: ServerConfig): boolean {
  return (admin ?? metrics)?.hostNames?.includes(name) === true;
}

/** Returns the name or the address in a Host header, without its port, in lower case. */
export function nameIn(host: string): string {
  return host
    .toLowerCase()
    .replace(/:\d*$/, "")
    .replace(/^\[(.*)\]$/, "$1")
    .replace(/\.$/, "");
}

function configuredNames({ admin, ensemble }: ServerConfig, members: readonly QuorumServer[]): string[] {
  const servers = [...(ensemble?.config.servers.values() ?? []), ...members];
  const hosts = servers.flatMap(({ addresses, clientAddress, secureClientAddress }) => [
    ...addresses.map(({ host }) => host),
    clientAddress?.host ?? "",
    secureClientAddress?.host ?? "",
  ]);
  return [...hosts, admin?.address.host ?? ""].map((host) => host.toLowerCase());
}
