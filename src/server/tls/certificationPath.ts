import type { X509Certificate } from "node:crypto";
import { DER_INTEGER, DerReader } from "./derReader.ts";
import { getValidityPeriod, isWithinPeriod } from "./keyUsageAndValidity.ts";
import { DIRECTORY_NAME_TAG, parseCertificateFields } from "./revocation/certificateFields.ts";
import { normalizeDistinguishedName, readSubject } from "./x500Name.ts";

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
  try {
    return certificate.verify(issuer.publicKey);
  } catch {
    return false;
  }
}

/** Whether a wall-clock time is within a certificate's validity period. */
export function isValidAt(certificate: X509Certificate, nowMs: number): boolean {
  return isWithinPeriod(getValidityPeriod(certificate), nowMs);
}

const BASIC_CONSTRAINTS_OID = "2.5.29.19";
const NAME_CONSTRAINTS_OID = "2.5.29.30";
const CLIENT_AUTH_OID = "1.3.6.1.5.5.7.3.2";
/** The standard extensions of RFC 5280, and Netscape's certificate type. */
const KNOWN_EXTENSION_PATTERN = /^(2\.5\.29\.\d+|2\.16\.840\.1\.113730\.1\.1)$/;

/**
 * Whether the extensions of `issuer` allow it to certify the client whose path so far is `path` (RFC 5280,
 * 6.1.4). Node can run OpenSSL's path validation only during a handshake, and for only one trust store.
 */
export function canCertifyClient(issuer: X509Certificate, path: CertificateChain): boolean {
  const { extensions, isCa } = parseCertificateFields(issuer.raw);
  const enterExtension = (oid: string): DerReader | undefined => {
    const value = extensions.find((extension) => extension.oid === oid)?.value;
    return value === undefined ? undefined : new DerReader(value).enter();
  };
  const basicConstraints = enterExtension(BASIC_CONSTRAINTS_OID);
  // A version 1 root has no extensions.
  if (!isCa && (basicConstraints !== undefined || !hasSigned(issuer, issuer))) return false;
  if (extensions.some(({ oid, isCritical }) => isCritical && !KNOWN_EXTENSION_PATTERN.test(oid)))
    return false;
  const purposes: readonly string[] | undefined = issuer.keyUsage;
  if (purposes?.includes(CLIENT_AUTH_OID) === false) return false;
  // Constraints do not apply to the certificates that a CA issues to itself when it changes keys.
  const constrainedPath = path.filter((current, index) => index === 0 || current.subject !== current.issuer);
  basicConstraints?.read();
  const maxCaCount =
    basicConstraints?.peekTag() === DER_INTEGER ? basicConstraints.readSmallInteger() : Infinity;
  return (
    constrainedPath.length - 1 <= maxCaCount &&
    constrainedPath.every((current) => isSubjectPermitted(current, enterExtension(NAME_CONSTRAINTS_OID)))
  );
}

/** Applies name constraints to the subject, which is the only name that becomes an identity. */
function isSubjectPermitted({ raw }: X509Certificate, constraints: DerReader | undefined): boolean {
  if (constraints === undefined) return true;
  const permittedNames = readDirectoryNames(constraints, 0xa0);
  const excludedNames = readDirectoryNames(constraints, 0xa1);
  const subject = normalizeDistinguishedName(readSubject(raw));
  // A normalized name is a JSON array, so it becomes a prefix without its closing bracket.
  const isAncestor = (name: string): boolean => subject.startsWith(name.slice(0, -1));
  return (permittedNames.length === 0 || permittedNames.some(isAncestor)) && !excludedNames.some(isAncestor);
}

/** Reads the normalized directory names of the optional GeneralSubtrees with the given tag. */
function readDirectoryNames(constraints: DerReader, tag: number): string[] {
  const names: string[] = [];
  if (constraints.peekTag() !== tag) return names;
  for (const subtrees = constraints.enter(tag); !subtrees.isAtEnd;) {
    const name = subtrees.enter().readOptional(DIRECTORY_NAME_TAG);
    if (name !== undefined) names.push(normalizeDistinguishedName(name.content));
  }
  return names;
}
