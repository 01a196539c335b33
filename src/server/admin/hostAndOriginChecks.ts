import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { isIP } from "node:net";
import { hostname } from "node:os";
import type { QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import { readSystemFile } from "../../node/fileQueries.ts";
import { isLoopbackHost } from "../../util/loopback.ts";
import { isLoopback } from "../config/hostNames.ts";
import type { ServerConfig } from "../config/serverConfig.ts";
import { identifyCaller } from "./forwardedHeaders.ts";
import type { AdminContext } from "./http/context.ts";
import type { HostCheck } from "./http/router.ts";

/**
 * Returns true if the browser-supplied headers indicate a cross-site request. Browsers omit Sec-Fetch-Site
 * for plain HTTP to remote hosts, and omit Origin for links and images, so Referer is the fallback.
 *
 * @param isTrustedHost Returns true if pages from the given host may send requests.
 */
export function isCrossSiteRequest(
  headers: IncomingHttpHeaders,
  isTrustedHost: (host: string) => boolean,
): boolean {
  const fetchSite = headers["sec-fetch-site"];
  // `none` means that the user typed the URL.
  if (fetchSite === "same-origin" || fetchSite === "none") return false;
  const originUrl = headers.origin ?? headers.referer;
  if (originUrl === undefined) return fetchSite !== undefined;
  const pageUrl = URL.canParse(originUrl) ? new URL(originUrl) : null;
  if (pageUrl !== null && isTrustedHost(pageUrl.hostname)) return false;
  return fetchSite !== undefined || pageUrl === null || pageUrl.host !== headers.host?.toLowerCase();
}

/**
 * Returns true if pages from this origin may open WebSockets to this server. Only loopback addresses and
 * hosts listed in the configuration are allowed, which prevents DNS rebinding.
 *
 * @param members See `isKnownHostHeader`.
 */
export function isKnownOrigin(
  origin: string,
  config: ServerConfig,
  members: readonly QuorumServer[],
): boolean {
  if (!URL.canParse(origin)) return false;
  const { protocol, hostname: host } = new URL(origin);
  if (protocol !== "http:" && protocol !== "https:") return false;
  const name = parseHostName(host);
  return (
    isLoopbackHost(name) ||
    isListedHostName(name, config) ||
    getConfiguredHostNames(config, members).includes(name)
  );
}

/**
 * Returns true if a Host header refers to this server: an IP address, `localhost`, this machine's host name
 * or one of its /etc/hosts aliases, a host in `server.N`, or a name in `admin.serverAddress` or
 * `admin.hostNames`. An empty value is also accepted because HTTP/1.0 has no Host header. Names must match
 * exactly because anyone can register `<host name>.<their domain>`.
 *
 * @param members Members of the active configuration, which may have changed since startup.
 */
export function isKnownHostHeader(
  host: string,
  config: ServerConfig,
  members: readonly QuorumServer[],
): boolean {
  const name = parseHostName(host);
  // As in browsers, a name whose last label is a number, such as 127.1, is an IPv4 address.
  if (name === "" || name === "localhost" || isIP(name) !== 0 || /(^|\.)(\d+|0x[\da-f]*)$/.test(name))
    return true;
  const localHostName = hostname().toLowerCase();
  const isThisMachine =
    name === localHostName || name === localHostName.split(".")[0] || getMachineAliases().has(name);
  return (
    isThisMachine || isListedHostName(name, config) || getConfiguredHostNames(config, members).includes(name)
  );
}

let cachedAliases: ReadonlySet<string> | null = null;

/** Returns the names in this machine's /etc/hosts entries. In Kubernetes, these include the pod's FQDN. */
function getMachineAliases(): ReadonlySet<string> {
  return (cachedAliases ??= parseHostAliases(readSystemFile("/etc/hosts"), hostname()));
}

/** Returns the lowercased names from all hosts file entries that contain `hostName` or `localhost`. */
export function parseHostAliases(hostsFile: string, hostName: string): ReadonlySet<string> {
  const localHostName = hostName.toLowerCase();
  const lines = hostsFile.toLowerCase().split("\n");
  return new Set(
    lines
      .map((line) => line.split("#")[0].trim().split(/\s+/).slice(1))
      .filter((names) => names.includes(localHostName) || names.includes("localhost"))
      .flat(),
  );
}

/** Returns true if the host name is listed in `admin.hostNames`. */
export function isListedHostName(name: string, { admin, metrics }: ServerConfig): boolean {
  return (admin ?? metrics)?.hostNames?.includes(name) === true;
}

/** Returns the lowercased host name or address from a Host header, without the port. */
function parseHostName(host: string): string {
  return host
    .toLowerCase()
    .replace(/:\d*$/, "")
    .replace(/^\[(.*)\]$/, "$1")
    .replace(/\.$/, "");
}

function getConfiguredHostNames(
  { admin, ensemble }: ServerConfig,
  members: readonly QuorumServer[],
): string[] {
  const servers = [...(ensemble?.config.servers.values() ?? []), ...members];
  const hosts = servers.flatMap(({ addresses, clientAddress, secureClientAddress }) => [
    ...addresses.map(({ host }) => host),
    clientAddress?.host ?? "",
    secureClientAddress?.host ?? "",
  ]);
  return [...hosts, admin?.address.host ?? ""].map((host) => host.toLowerCase());
}

/** Matches names that cannot be registered in public DNS, such as `zk` or `host.docker.internal`. */
const privateNamePattern = /^[^.]+$|\.(localhost|localdomain|local|internal|svc)$/;

/**
 * Returns the check that protects read-only routes from DNS rebinding, in which a web page points its own
 * host name at this server to read the responses. DIFFERS: ZooKeeper does not check the Host header.
 *
 * Probes and scrapers use names that the server cannot know, such as service and load balancer names. An
 * unknown Host is therefore rejected only if the request comes from a browser, or if the Host is a public
 * name and the port listens only on loopback.
 *
 * @param listenHost The address that the port listens on, or null for all interfaces.
 */
export function createHostCheck(context: AdminContext, listenHost: string | null): HostCheck {
  const isLoopbackOnly = listenHost !== null && isLoopback(listenHost);
  return (request, isHealthCheck) => {
    const { host = "" } = request.headers;
    const name = parseHostName(host);
    const members = Array.from(context.stateMachines.peer?.config.servers.values() ?? []);
    if (isEncrypted(request) || name === listenHost?.toLowerCase()) return null;
    if (isKnownHostHeader(host, context.config, members)) return null;
    const isAllowedForNonBrowsers = isHealthCheck || !isLoopbackOnly || privateNamePattern.test(name);
    if (isAllowedForNonBrowsers && !isFromBrowser(request.headers)) return null;
    return (
      `the Host header ${JSON.stringify(host.slice(0, 100))} is not a known name of this server; use ` +
      "the server's IP address, or add the name to admin.hostNames"
    );
  };
}

/**
 * Returns true if a remote non-browser client sent a Host header of the form `<local host name>.<domain>`.
 * The server cannot verify the domain, so browser requests are excluded to prevent DNS rebinding.
 */
export function isRemoteClientUsingFqdn(request: Pick<IncomingMessage, "headers" | "socket">): boolean {
  const [shortName] = hostname().toLowerCase().split(".");
  if (shortName === "localhost" || !parseHostName(request.headers.host ?? "").startsWith(`${shortName}.`))
    return false;
  return !identifyCaller(request, false).isLoopbackConnection && !isFromBrowser(request.headers);
}

/**
 * Returns true for a TLS connection. DNS rebinding fails over TLS because the certificate would not match.
 */
function isEncrypted({ socket }: IncomingMessage): boolean {
  return "encrypted" in socket;
}

/**
 * Detects a browser from its headers. A page can suppress Referer and, in some browsers, replace User-Agent,
 * but it cannot remove Accept-Language or set Sec-Fetch-*. Node's fetch also sends Accept-Language, but
 * unlike a browser it sends Sec-Fetch-Mode without Sec-Fetch-Site.
 */
function isFromBrowser(headers: IncomingHttpHeaders): boolean {
  if ((headers.origin ?? headers.referer ?? headers["sec-fetch-site"]) !== undefined) return true;
  if (/^Mozilla\/.*Gecko/.test(headers["user-agent"] ?? "")) return true;
  return headers["accept-language"] !== undefined && headers["sec-fetch-mode"] === undefined;
}
