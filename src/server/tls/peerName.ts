import { X509Certificate } from "node:crypto";
import { ZabraError } from "../../core/zabraError.ts";
import { lookup, lookupService } from "node:dns/promises";
import { isIP } from "node:net";

import { commonName } from "./x500Name.ts";

/**
 * Returns the host name of an address, or undefined. A name is returned only if it resolves back to the
 * address.
 */
export type ReverseLookup = (address: string) => Promise<string | undefined>;

/** Returns names that are known to resolve to an address, such as those in a configuration. */
export type NamesLookup = (address: string) => Promise<readonly string[]>;

/**
 * Whether a certificate is valid for an address or host name, following the rules of ZooKeeper's
 * ZKHostnameVerifier. If the certificate has DNS or IP subject alternative names, only those are checked.
 * Otherwise the common name is checked. `*` matches one label.
 */
export function certificateIsFor(certificate: X509Certificate, host: string): boolean {
  const named = /(^|, )(DNS|IP Address):/.test(certificate.subjectAltName ?? "");
  if (isIP(host) !== 0) {
    if (named) return certificate.checkIP(host) !== undefined;
    return commonName(certificate.raw)?.toLowerCase() === host.toLowerCase();
  }
  return certificate.checkHost(host, { subject: named ? "never" : "always" }) !== undefined;
}

/**
 * Verifies the certificate of a connected peer. It must be valid for the peer's address, for one of the
 * `known` names of that address, or for the name that `reverse` returns. Throws {@link ZabraError} with the
 * code ERR_TLS_PEER. If the certificate is valid for one of the `expected` hosts, the error names DNS as the
 * likely cause.
 *
 * DIFFERS: on the client port, ZooKeeper's TLS engine does not know the peer's address. It verifies every
 * certificate against 127.0.0.1 (fips-mode off) or against no name at all (fips-mode on).
 */
export async function checkPeerName(
  certificate: X509Certificate,
  remoteAddress: string,
  reverse: ReverseLookup | undefined,
  known?: NamesLookup,
  expected: Iterable<string> = [],
): Promise<void> {
  const address = remoteAddress.replace(/^::ffff:(?=\d+\.)/, "");
  if (certificateIsFor(certificate, address)) return;
  const names = [...((await known?.(address)) ?? [])];
  if (names.some((name) => certificateIsFor(certificate, name))) return;
  const host = await reverse?.(address);
  if (host !== undefined && certificateIsFor(certificate, host)) return;
  const tried = new Set([address, ...names, ...(host === undefined ? [] : [host])]);
  const covered = [...new Set(expected)].filter(
    (name) => isIP(name) === 0 && certificateIsFor(certificate, name),
  );
  const message =
    covered.length === 0
      ? `its certificate is not for ${[...tried].join(" or ")}`
      : `its certificate is valid for ${covered.join(", ")}, but no such name resolves to its address ${address}; ` +
        "a server with a new address is accepted as soon as DNS returns that address";
  throw new ZabraError(message, "", { code: "ERR_TLS_PEER", key: "hostnameVerification" });
}

/**
 * Performs a reverse lookup with the system resolver, including the hosts file, like Java's
 * InetAddress.getHostName.
 */
export const reverseDnsLookup: ReverseLookup = async (address) => {
  try {
    const { hostname } = await lookupService(address, 0);
    const forward = await lookup(hostname, { all: true });
    return forward.some((entry) => entry.address === address) ? hostname : undefined;
  } catch {
    return undefined;
  }
};
