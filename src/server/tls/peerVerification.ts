import type { X509Certificate } from "node:crypto";
import { lookup, lookupService } from "node:dns/promises";
import { isIP } from "node:net";
import type { TLSSocket } from "node:tls";
import { hasHostAltNames, matchesHostName } from "../../node/tlsHostNames.ts";
import { ZabraError } from "../../util/zabraError.ts";
import {
  describeEarlyClose,
  describeHandshakeFailure,
  describeUntrustedCertificate,
  type ConnectionInfo,
} from "./handshakeErrors.ts";
import { findCommonName, quoteSubject } from "./x500Name.ts";

/** Returns an error that explains why the peer's certificate was rejected, including OpenSSL's error code. */
function createCertificateError(socket: TLSSocket, connectionInfo: ConnectionInfo): ZabraError {
  const reason: unknown = socket.authorizationError;
  return new ZabraError(describeUntrustedCertificate(String(reason), connectionInfo), "", {
    code: "ERR_TLS_PEER",
  });
}

/**
 * Returns an error that explains a failed handshake: which side rejected it, OpenSSL's reason, and the
 * suggested fix.
 */
export function createHandshakeError(
  error: Error,
  socket: TLSSocket,
  connectionInfo: ConnectionInfo,
): ZabraError {
  const authorizationError: unknown = socket.authorizationError;
  if (authorizationError !== null && authorizationError !== undefined)
    return createCertificateError(socket, connectionInfo);
  const reason: unknown = Reflect.get(error, "reason") ?? Reflect.get(error, "code");
  if (reason === "ERR_TLS_HANDSHAKE_TIMEOUT")
    return new ZabraError("handshake timed out", "", { code: "ERR_TLS_HANDSHAKE" });
  if (reason === "ECONNRESET")
    return new ZabraError(describeEarlyClose(connectionInfo), "", { code: "ERR_TLS_HANDSHAKE" });
  const text = typeof reason === "string" ? describeHandshakeFailure(reason, connectionInfo) : error.message;
  return new ZabraError(text, "", { code: "ERR_TLS_HANDSHAKE" });
}

/** Returns the forward-confirmed reverse DNS name of an address, or undefined if there is none. */
export type ReverseLookup = (address: string) => Promise<string | undefined>;

/**
 * Returns host names known to resolve to an address, such as the names in server.N lines. May stop at the
 * first name that `isWanted` accepts.
 */
export type HostNamesLookup = (
  address: string,
  isWanted: (name: string) => boolean,
) => Promise<readonly string[]>;

/**
 * Whether a certificate is valid for an address or host name, following the rules of ZooKeeper's
 * ZKHostnameVerifier. If the certificate has DNS or IP subject alternative names, only those are checked.
 * Otherwise the common name is checked. `*` matches one label.
 */
export function isValidForHost(certificate: X509Certificate, host: string): boolean {
  const hasAltNames = hasHostAltNames(certificate.subjectAltName);
  if (isIP(host) !== 0) {
    if (hasAltNames) return certificate.checkIP(host.replace(/%.*/, "")) !== undefined;
    return findCommonName(certificate.raw)?.toLowerCase() === host.toLowerCase();
  }
  if (matchesHostName(host, certificate.subjectAltName, findCommonName(certificate.raw))) return true;
  // OpenSSL also tries the other common names of a subject that has several.
  return !hasAltNames && certificate.checkHost(host, { subject: "always" }) !== undefined;
}

/**
 * Verifies that a peer's certificate is valid for its address, or for a name that `lookupNames` or
 * `reverseLookup` returns for that address. Otherwise throws {@link ZabraError} with the code ERR_TLS_PEER.
 * If the certificate matches one of the `expectedHosts`, the error suggests stale DNS as the cause.
 *
 * DIFFERS: On the client port, ZooKeeper's TLS engine does not know the peer's address, so it verifies every
 * certificate against 127.0.0.1 (fips-mode off) or against no name at all (fips-mode on).
 */
export async function verifyPeerHostName(
  certificate: X509Certificate,
  remoteAddress: string,
  reverseLookup: ReverseLookup | undefined,
  lookupNames?: HostNamesLookup,
  expectedHosts: Iterable<string> = [],
): Promise<void> {
  const address = remoteAddress.replace(/^::ffff:(?=\d+\.)/, "");
  if (isValidForHost(certificate, address)) return;
  const names = [...((await lookupNames?.(address, (name) => isValidForHost(certificate, name))) ?? [])];
  if (names.some((name) => isValidForHost(certificate, name))) return;
  const host = await reverseLookup?.(address);
  if (host !== undefined && isValidForHost(certificate, host)) return;
  const checkedNames = new Set([address, ...names, ...(host === undefined ? [] : [host])]);
  const coveredHosts = [...new Set(expectedHosts)].filter(
    (name) => isIP(name) === 0 && isValidForHost(certificate, name),
  );
  const altNames = certificate.subjectAltName?.slice(0, 200) ?? "no alternative names";
  const details = `(subject ${quoteSubject(certificate.raw)}, ${altNames})`;
  const message =
    coveredHosts.length === 0
      ? `its certificate is not valid for ${[...checkedNames].join(" or ")} ${details}`
      : `its certificate is valid for ${coveredHosts.join(", ")}, but no such name resolves to its ` +
        `address ${address}; if that server's address has changed, the server will be accepted once DNS ` +
        `returns the new address ${details}`;
  const hint = coveredHosts.length === 0 ? "add the host to the certificate's subjectAltName" : "";
  throw new ZabraError(message, hint, { code: "ERR_TLS_PEER", key: "hostnameVerification" });
}

/**
 * Performs a reverse lookup with the system resolver, including the hosts file, like Java's
 * InetAddress.getHostName.
 */
export const reverseDnsLookup: ReverseLookup = async (address) => {
  try {
    const { hostname } = await lookupService(address, 0);
    const addresses = await lookup(hostname, { all: true });
    return addresses.some((entry) => entry.address === address) ? hostname : undefined;
  } catch {
    return undefined;
  }
};
