import { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { tryOr } from "../util/tryOr.ts";

/**
 * Whether Node's issuer lookup could loop among these certificates, as with the cross-certificates of two
 * CAs. The lookup ends at a certificate that passes `checkIssued` for itself, or that is found as its own
 * issuer. Any other matching name counts as a link, whatever else OpenSSL requires of an issuer.
 */
export function hasIssuerCycle(certificates: readonly X509Certificate[]): boolean {
  let links = certificates
    .filter((current) => !current.checkIssued(current))
    .map(({ raw, subject, issuer }) => ({ raw, subject: foldName(subject), issuer: foldName(issuer) }));
  for (let previousCount = Infinity; links.length < previousCount;) {
    previousCount = links.length;
    links = links.filter(({ raw, issuer }, _index, others) =>
      others.some((other) => other.subject === issuer && !other.raw.equals(raw)),
    );
  }
  return links.length > 0;
}

/** Ignores case, whitespace and attribute order, so names that are equal for OpenSSL are also equal here. */
function foldName(name = ""): string {
  const attributes = name.toLowerCase().split(/\n| \+ /);
  return attributes
    .map((text) => text.replace(/\\0[9a-d]|[\s\\]/g, ""))
    .sort()
    .join();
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
  // A cycle and a root take three certificates.
  if (text.split("BEGIN CERTIFICATE").length <= 3) return bundles;
  const certificates = parseCaBundle(text);
  if (!hasIssuerCycle(certificates)) return bundles;
  return [...certificates.filter((current) => current.checkIssued(current)).map(String), ...bundles];
}

/** Returns the distinct certificates in PEM text. Like Node, tolerates malformed certificates. */
export function parseCaBundle(text: string): X509Certificate[] {
  const blocks = new Set(text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g));
  return [...blocks].flatMap((pem) => {
    return tryOr(() => new X509Certificate(pem), []);
  });
}
