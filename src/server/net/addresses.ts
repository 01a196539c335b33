import dns from "node:dns";
import { isIP, isIPv6 } from "node:net";
import { getAggregatedErrors, getErrorMessage } from "../../util/errorInspection.ts";
import { toListenHost } from "../config/hostNames.ts";
import { LookupCache } from "./lookupCache.ts";

/**
 * Resolves host names, with IPv4 addresses first, as in the JVM. By default, Node uses the system's order,
 * which puts IPv6 first.
 */
export const addressCache = new LookupCache<readonly string[]>(
  (host) =>
    new Promise((resolve, reject) => {
      dns.lookup(host, { all: true, verbatim: false }, (error, addresses) => {
        if (error === null) resolve(addresses.map(({ address }) => address));
        else reject(error);
      });
    }),
);

/**
 * The addresses of localhost (RFC 6761, section 6.3). Hardcoded because the hosts file may lack one or both.
 */
const loopbackAddresses: readonly string[] = ["127.0.0.1", "::1"];

/**
 * Returns the addresses to listen on for a host, IPv4 first. Null means all interfaces. A host name resolves
 * to all of its addresses, so that clients can connect over both IPv4 and IPv6. Rejects if the name has never
 * been resolved.
 */
export async function resolveListenAddresses(host: string | null): Promise<readonly (string | null)[]> {
  const normalizedHost = host === null ? null : toListenHost(host);
  // Handle localhost before calling `isIP`, whose first call takes several milliseconds.
  if (normalizedHost?.toLowerCase() === "localhost") return loopbackAddresses;
  if (normalizedHost === null || isIP(normalizedHost) !== 0) return [normalizedHost];
  const { value: resolvedAddresses } = await addressCache.resolve(normalizedHost);
  const addresses = new Set(resolvedAddresses.map(toListenHost));
  return addresses.has(null) ? [null] : [...addresses];
}

/**
 * Returns the message for a connection error. If several addresses were tried, joins the individual messages,
 * because the AggregateError's own message is empty.
 */
export function describeConnectError(error: Error): string {
  const errors = getAggregatedErrors(error);
  return errors.length === 0 ? error.message : errors.map((cause) => getErrorMessage(cause)).join(", ");
}

/**
 * Formats an address as ZooKeeper does: IPv4 addresses are shown unmapped even on a dual-stack socket, and
 * IPv6 addresses use Java's full eight groups.
 */
export function formatJavaAddress(address: string | undefined): string | null {
  if (address === undefined) return null;
  const mappedMatch = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address);
  if (mappedMatch !== null) return mappedMatch[1];
  return isIPv6(address) ? expandIpv6(address) : address;
}

function expandIpv6(address: string): string {
  const [ip, zone] = address.split("%");
  const [left, right] = ip.split("::");
  const splitGroups = (part: string | undefined): string[] =>
    part === undefined || part === "" ? [] : part.split(":");
  const head = splitGroups(left);
  const tail = splitGroups(right);
  const zeros = right === undefined ? [] : Array.from({ length: 8 - head.length - tail.length }, () => "0");
  const text = [...head, ...zeros, ...tail].map((group) => parseInt(group, 16).toString(16)).join(":");
  return zone === undefined ? text : `${text}%${zone}`;
}
