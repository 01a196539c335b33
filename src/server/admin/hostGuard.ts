import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { hostname } from "node:os";
import { isLoopback } from "../config/listenAddress.ts";
import type { HostCheck } from "../http/httpRoutes.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import { callerOf } from "./callerAddress.ts";
import { isServerName, nameIn } from "./crossSiteRequests.ts";

/** Matches names that cannot be registered in public DNS, such as `zk` or `host.docker.internal`. */
const privateName = /^[^.]+$|\.(localhost|localdomain|local|internal|svc)$/;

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
export function createHostCheck(source: OperationsSource, listenHost: string | null): HostCheck {
  const isLoopbackOnly = listenHost !== null && isLoopback(listenHost);
  return (request, isHealthCheck) => {
    const { host = "" } = request.headers;
    const name = nameIn(host);
    const members = Array.from(source.machines.peer?.config.servers.values() ?? []);
    if (isEncrypted(request) || name === listenHost?.toLowerCase()) return null;
    if (isServerName(host, source.config, members)) return null;
    const isAllowedForPrograms = isHealthCheck || !isLoopbackOnly || privateName.test(name);
    if (isAllowedForPrograms && !isFromBrowser(request.headers)) return null;
    return (
      `the Host ${JSON.stringify(host.slice(0, 100))} is not a known name of this server; ` +
      "use the server's IP address, or add the name to admin.hostNames"
    );
  };
}

/**
 * Returns true if a remote non-browser client addresses this machine as its host name followed by a domain.
 * The server cannot know its own domains, so it trusts such names only if the request cannot have come from a
 * web page.
 */
export function isRemoteProgramUsingFqdn(request: Pick<IncomingMessage, "headers" | "socket">): boolean {
  const [shortName] = hostname().toLowerCase().split(".");
  if (shortName === "localhost" || !nameIn(request.headers.host ?? "").startsWith(`${shortName}.`))
    return false;
  return !callerOf(request, false).isOverLoopback && !isFromBrowser(request.headers);
}

/** A page cannot rebind its name to a TLS port, because the certificate would not match. */
function isEncrypted({ socket }: IncomingMessage): boolean {
  return "encrypted" in socket;
}

/**
 * A page can suppress Referer and, in some browsers, replace User-Agent, but it cannot remove Accept-Language
 * or set Sec-Fetch-*. Node's fetch also sends Accept-Language. It differs from browsers in that it sends
 * Sec-Fetch-Mode without Sec-Fetch-Site.
 */
function isFromBrowser(headers: IncomingHttpHeaders): boolean {
  if ((headers.origin ?? headers.referer ?? headers["sec-fetch-site"]) !== undefined) return true;
  if (/^Mozilla\/.*Gecko/.test(headers["user-agent"] ?? "")) return true;
  return headers["accept-language"] !== undefined && headers["sec-fetch-mode"] === undefined;
}
