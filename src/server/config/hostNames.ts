import { isLoopbackHost } from "../../util/loopback.ts";

/** Address to listen on. A null `host` means all addresses, IPv4 and IPv6. Port 0 means any free port. */
export interface ListenAddress {
  readonly host: string | null;
  readonly port: number;
}

/** Returns true if the host is a wildcard address. Java listens on both IPv4 and IPv6 for either wildcard. */
export function isWildcardHost(host: string): boolean {
  return host === "0.0.0.0" || host === "::" || host === "[::]";
}

/**
 * Returns the host to listen on, without brackets, or null for all interfaces. As in
 * `InetAddress.getByName("")`, an empty host means loopback, so that a template with an unset variable does
 * not expose a port to the network.
 */
export function toListenHost(host: string): string | null {
  if (host === "") return "127.0.0.1";
  return isWildcardHost(host) ? null : host.replace(/^\[(.*)\]$/, "$1");
}

/**
 * Returns true if a configured host is a loopback address. Unlike `isLoopbackHost`, also accepts an empty
 * host (see `toListenHost`) and abbreviated IPv4 addresses such as 127.1.
 */
export function isLoopback(host: string): boolean {
  return host === "" || isLoopbackHost(host) || /^127(?:\.\d+){1,3}$/.test(host);
}
