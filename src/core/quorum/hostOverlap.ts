import { parseAddress } from "../auth/providers/ipAddress.ts";

/**
 * Returns whether listeners on the two hosts would conflict on the same port, as far as can be determined
 * without DNS. Null means all addresses. Used by both the startup check and dynamic reconfiguration.
 */
export function doHostsOverlap(one: string | null, other: string | null): boolean {
  const [first, second] = [normalizeHost(one), normalizeHost(other)];
  return first === null || second === null || first.some((address) => second.includes(address));
}

/** Returns the host's addresses or name in canonical form, or null for a wildcard address. */
function normalizeHost(host: string | null): readonly string[] | null {
  if (host === null || /^[0.:]+$/.test(host)) return null;
  // As in Java, an empty host means loopback. An IPv4-mapped address is treated as its IPv4 address.
  const text = (host || "127.0.0.1").toLowerCase().replace(/^::ffff:(?=\d+\.)/, "");
  const addresses = text === "localhost" ? ["127.0.0.1", "::1"] : [text];
  const bytes = new Uint8Array(16);
  return addresses.map((address) => {
    const length = parseAddress(address, 0, address.length, bytes);
    return length === 0 ? address : bytes.subarray(0, length).join();
  });
}
