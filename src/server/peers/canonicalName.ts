import { promises as dns } from "node:dns";
import { isIP } from "node:net";

/** Maximum number of cached host names. */
const hostsMax = 1000;
const known = new Map<string, string>();

/**
 * Returns the canonical name of a host by reverse lookup, like Java's `getCanonicalHostName`. Falls back to
 * the host itself. Results are cached, because slow DNS lookups tie up the thread pool that the log also
 * needs.
 */
export async function canonicalName(host: string): Promise<string> {
  const found = known.get(host);
  if (found !== undefined) return found;
  try {
    const { address } = await dns.lookup(host);
    const { hostname } = await dns.lookupService(address, 0);
    const name = isIP(hostname) === 0 ? hostname : host;
    if (known.size < hostsMax) known.set(host, name);
    return name;
  } catch {
    return host;
  }
}

/**
 * Expands a short host name to its fully qualified name, such as `zk1` to `zk1.example.com`. Java uses the
 * fully qualified name in requests to the KDC.
 */
export async function fullName(host: string): Promise<string> {
  if (host.includes(".") || host.includes(":") || host === "localhost") return host;
  const canonical = await canonicalName(host);
  return canonical.toLowerCase().startsWith(`${host.toLowerCase()}.`) ? canonical : host;
}
