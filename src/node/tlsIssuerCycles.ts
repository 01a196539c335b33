import { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

/** Whether some certificates have issued each other, as the cross-certificates of two CAs do. */
export function hasIssuerCycle(certificates: readonly X509Certificate[]): boolean {
  const issuedCertificates = certificates.filter(
    (current) => !current.checkIssued(current) && certificates.some((issuer) => current.checkIssued(issuer)),
  );
  if (issuedCertificates.length === 0) return false;
  return issuedCertificates.length === certificates.length || hasIssuerCycle(issuedCertificates);
}

/**
 * Call this for every outbound socket before its handshake ends. Node calls `getPeerCertificate(true)` for
 * the host name check, which needs only the leaf. That call never returns if trusted CAs form a cycle.
 */
export function disableIssuerLookup<T extends Socket>(socket: T): T {
  if (!(socket instanceof TLSSocket)) return socket;
  const getLeaf = socket.getPeerCertificate.bind(socket);
  return Object.assign(socket, { getPeerCertificate: () => getLeaf() });
}

type Pem = string | Uint8Array;

/**
 * Returns a `ca` option that starts with its self-signed roots if the CAs form a cycle. OpenSSL follows only
 * the first matching issuer, so it would never reach a root. Other lists keep their order, which also
 * determines the chain that OpenSSL sends.
 */
export function preferRoots<T extends Pem>(ca: T | T[]): (T | string)[] {
  const bundles = Array.isArray(ca) ? ca : [ca];
  const text = bundles.map((pem) => (typeof pem === "string" ? pem : new TextDecoder().decode(pem))).join("");
  const blocks = new Set(text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g));
  // A cycle and a root take three certificates.
  if (blocks.size < 3) return bundles;
  try {
    const certificates = [...blocks].map((pem) => new X509Certificate(pem));
    if (!hasIssuerCycle(certificates)) return bundles;
    return [...certificates.filter((current) => current.checkIssued(current)).map(String), ...bundles];
  } catch {
    // Node tolerates a malformed certificate in this option.
    return bundles;
  }
}
