import { parseAddress } from "../auth/providers/ipAddress.ts";

/**
 * Whether listeners on these two hosts cannot use the same port, as far as that is known without DNS. Null
 * stands for all addresses. The startup check and reconfigurations both use this function.
 */
export function doHostsOverlap(one: string | null, other: string | null): boolean {
  const [first, second] = [normalizeHost(one), normalizeHost(other)];
  return first === null || second === null || first.some((address) => second.includes(address));
}

/** Returns the addresses or the name of a host in one spelling, or null for a wildcard. */
function normalizeHost(host: string | null): readonly string[] | null {
  if (host === null || /^[0.:]+$/.test(host)) return null;
  // An empty host is the loopback, as in Java. An IPv4-mapped address is that IPv4 address.
  const text = (host || "127.0.0.1").toLowerCase().replace(/^::ffff:(?=\d+\.)/, "");
  const addresses = text === "localhost" ? ["127.0.0.1", "::1"] : [text];
  const bytes = new Uint8Array(16);
  return addresses.map((address) => {
    const length = parseAddress(address, 0, address.length, bytes);
    return length === 0 ? address : bytes.subarray(0, length).join();
  });
}
