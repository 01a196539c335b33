import dns from "node:dns";
import { isIP, type LookupFunction } from "node:net";
import { errorParts, errorText } from "../../core/thrown.ts";
import { listenHost } from "../config/listenAddress.ts";

/**
 * Resolves a host name for `net.connect`, with IPv4 addresses first, as in the JVM. By default, Node uses the
 * system's order, which puts IPv6 first.
 */
export const lookupIpv4First: LookupFunction = (name, options, done) => {
  dns.lookup(name, { ...options, verbatim: false }, done);
};

/** Addresses of localhost on every machine (RFC 6761, 6.3). The hosts file may lack one or both. */
const loopbacks: readonly string[] = ["127.0.0.1", "::1"];

/**
 * Returns the addresses to listen on for a host, IPv4 first. Null means all local addresses. A host name
 * resolves to all of its addresses, so that clients can connect over both IPv4 and IPv6. Rejects if the name
 * cannot be resolved.
 */
export async function addressesToListenOn(host: string | null): Promise<readonly (string | null)[]> {
  const written = host === null ? null : listenHost(host);
  // Check this first, because Node's first `isIP` call takes several milliseconds.
  if (written?.toLowerCase() === "localhost") return loopbacks;
  if (written === null || isIP(written) !== 0) return [written];
  const found = await new Promise<string[]>((resolve, reject) => {
    dns.lookup(written, { all: true, verbatim: false }, (error, addresses) => {
      if (error === null) resolve(addresses.map(({ address }) => address));
      else reject(error);
    });
  });
  const addresses = new Set(found.map(listenHost));
  return addresses.has(null) ? [null] : [...addresses];
}

/**
 * Returns the message for a connection error. If several addresses were tried, joins their messages, because
 * the aggregate error has none.
 */
export function connectFailure(error: Error): string {
  const parts = errorParts(error);
  return parts.length === 0 ? error.message : parts.map((part) => errorText(part)).join(", ");
}
