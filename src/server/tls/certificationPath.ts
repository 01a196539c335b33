import type { X509Certificate } from "node:crypto";
import { tryOr } from "../../util/tryOr.ts";
import { DER_INTEGER, DerReader } from "./derReader.ts";
import { getValidityPeriod, isWithinPeriod, type KeyUse } from "./keyUsageAndValidity.ts";
import { hasPermittedNames } from "./nameConstraints.ts";
import { parseCertificateFields } from "./revocation/certificateFields.ts";

/** A leaf certificate, followed by possible issuers in any order. Empty if a peer has no certificate. */
export type CertificateChain = readonly X509Certificate[];

/** Decides whether a certificate may extend a path. `path` starts at the leaf, and is empty for the leaf. */
type PathRule = (certificate: X509Certificate, path: CertificateChain) => boolean;

/** Limits the work for one path, because the peer chooses the candidates. */
const maxSignatureChecks = 100;

/**
 * Returns a path of verified signatures from the leaf to a trusted certificate, including both, or undefined
 * if there is none. Tries every candidate, because a renewed or cross-signed CA has several certificates.
 */
export function findPath(
  [leaf, ...issuers]: CertificateChain,
  trustedCertificates: readonly X509Certificate[],
  isAllowed: PathRule = () => true,
): CertificateChain | undefined {
  const candidates = [...trustedCertificates, ...issuers];
  let remainingChecks = maxSignatureChecks;
  const extend = (path: CertificateChain, certificate: X509Certificate): CertificateChain | undefined => {
    if (!isAllowed(certificate, path)) return undefined;
    const newPath = [...path, certificate];
    if (trustedCertificates.some(({ raw }) => raw.equals(certificate.raw))) return newPath;
    for (const issuer of candidates) {
      if (newPath.includes(issuer) || !certificate.checkIssued(issuer)) continue;
      if (remainingChecks-- <= 0) break;
      const result = hasSigned(issuer, certificate) ? extend(newPath, issuer) : undefined;
      if (result !== undefined) return result;
    }
    return undefined;
  };
  return extend([], leaf);
}

/** Whether the key of `issuer` signed a certificate. False if OpenSSL does not support the key. */
export function hasSigned(issuer: X509Certificate, certificate: X509Certificate): boolean {
  return tryOr(() => certificate.verify(issuer.publicKey), false);
}

/** Whether a wall-clock time is within a certificate's validity period. */
export function isValidAt(certificate: X509Certificate, nowMs: number): boolean {
  return isWithinPeriod(getValidityPeriod(certificate), nowMs);
}

/**
 * Returns the trusted certificates to give to OpenSSL, which prefers an expired intermediate CA in its store
 * to the renewed certificate that a peer sends.
 */
export function selectAnchors(trustStore: readonly X509Certificate[], nowMs: number): X509Certificate[] {
  return trustStore.filter((anchor) => anchor.subject === anchor.issuer || isValidAt(anchor, nowMs));
}

const BASIC_CONSTRAINTS_OID = "2.5.29.19";
const NAME_CONSTRAINTS_OID = "2.5.29.30";
const PURPOSE_OIDS = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" };
const KEY_USAGE_OID = "2.5.29.15";
/** The extensions of RFC 5280 that OpenSSL allows to be critical, and Netscape's certificate type. */
const KNOWN_EXTENSION_PATTERN = /^(2\.5\.29\.(15|17|19|3[0-3]|36|37|54)|2\.16\.840\.1\.113730\.1\.1)$/;
/** RSA, ECDSA and DSA with SHA-1 or an older digest. */
const WEAK_SIGNATURE_PATTERN =
  /^(1\.2\.840\.(113549\.1\.1\.[2-5]|10045\.4\.1|10040\.4\.3)|1\.3\.14\.3\.2\.\d+)$/;
const RSA_PSS_OID = "1.2.840.113549.1.1.10";

/**
 * Whether OpenSSL accepts the extendedKeyUsage of a certificate in the chain of a client or a server.
 *
 * DIFFERS: Java checks only the leaf, and also accepts anyExtendedKeyUsage.
 */
export function hasPurpose(certificate: X509Certificate, use: KeyUse): boolean {
  const purposes: readonly string[] | undefined = certificate.keyUsage;
  return purposes?.includes(PURPOSE_OIDS[use]) ?? true;
}

/**
 * Whether the extensions of `issuer` allow it to certify the peer whose path so far is `path` (RFC 5280,
 * 6.1.4). Node can run OpenSSL's path validation only during a handshake, and for only one trust store.
 */
export function canCertify(issuer: X509Certificate, path: CertificateChain, use: KeyUse): boolean {
  const { extensions, isCa } = parseCertificateFields(issuer.raw);
  const enterExtension = (oid: string): DerReader | undefined => {
    const value = extensions.find((extension) => extension.oid === oid)?.value;
    return value === undefined ? undefined : new DerReader(value).enter();
  };
  const basicConstraints = enterExtension(BASIC_CONSTRAINTS_OID);
  // OpenSSL accepts a root without basic constraints if it has version 1 or a key usage.
  const isLegacyCa =
    basicConstraints === undefined &&
    (extensions.length === 0 || extensions.some(({ oid }) => oid === KEY_USAGE_OID));
  if (!isCa && !(isLegacyCa && hasSigned(issuer, issuer))) return false;
  if (extensions.some(({ oid, isCritical }) => isCritical && !KNOWN_EXTENSION_PATTERN.test(oid)))
    return false;
  if (!hasPurpose(issuer, use)) return false;
  // Constraints do not apply to the certificates that a CA issues to itself when it changes keys.
  const constrainedPath = path.filter((current, index) => index === 0 || current.subject !== current.issuer);
  basicConstraints?.read();
  const maxCaCount =
    basicConstraints?.peekTag() === DER_INTEGER ? basicConstraints.readSmallInteger() : Infinity;
  return (
    constrainedPath.length - 1 <= maxCaCount &&
    constrainedPath.every((current, index) =>
      hasPermittedNames(current, index === 0, enterExtension(NAME_CONSTRAINTS_OID)),
    )
  );
}

/** Whether OpenSSL accepts the signature of a certificate only at security level 0. */
export function hasWeakSignature({ raw }: X509Certificate): boolean {
  const certificate = new DerReader(raw).enter();
  certificate.read(); // tbsCertificate
  const algorithm = certificate.enter();
  const oid = algorithm.readOid();
  if (oid !== RSA_PSS_OID) return WEAK_SIGNATURE_PATTERN.test(oid);
  // The default digest is SHA-1.
  const parameters = algorithm.enter();
  return (
    parameters.peekTag() !== 0xa0 || WEAK_SIGNATURE_PATTERN.test(parameters.enter(0xa0).enter().readOid())
  );
}
