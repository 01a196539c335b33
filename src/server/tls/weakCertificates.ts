import type { X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { getServerSecurityLevel, withSecurityLevel } from "../../node/tlsSecurityLevel.ts";
import { getErrorMessage, isError } from "../../util/errorInspection.ts";
import { Notice, ZabraError } from "../../util/zabraError.ts";
import { DerReader } from "./derReader.ts";
import type { KeyStoreEntry } from "./keyStore.ts";
import { hasWeakHash } from "./revocation/signature.ts";
import { quoteSubject } from "./x500Name.ts";

/** Minimum RSA key size. The JVM also rejects shorter keys. */
const minRsaBits = 1024;
/** The smallest curve that OpenSSL accepts at security level 1. */
const minEcBits = 160;

/**
 * Returns the keys that OpenSSL can use, with a warning for each weak or unusable key. As in ZooKeeper, a key
 * is still used if its only problem is a certificate that OpenSSL considers too weak.
 * Throws {@link ZabraError} if no key is usable.
 */
export function filterUsableKeys(entries: readonly KeyStoreEntry[]): {
  keys: KeyStoreEntry[];
  warnings: Notice[];
} {
  const keys: KeyStoreEntry[] = [];
  const warnings: Notice[] = [];
  const securityLevel = getServerSecurityLevel();
  for (const entry of entries) {
    const weakness = findOpensslRejection(entry, securityLevel) ?? findWeakSignature(entry);
    if (weakness === null) {
      keys.push(entry);
      continue;
    }
    const { label } = entry;
    // Fall back to security level 0 only from the default level 1, never from a stricter level set by the
    // operator.
    const isWeak =
      securityLevel === 1 &&
      hasSufficientKeyLength(entry.chain[0]) &&
      findOpensslRejection(entry, 0) === null;
    if (isWeak) keys.push({ ...entry, isWeak });
    const consequence = isWeak
      ? "using it anyway and accepting clients with similarly weak certificates"
      : "it cannot be used";
    const reason = `${label}: the certificate is too weak for OpenSSL (${weakness}); ${consequence}`;
    const hint =
      "issue a new certificate signed with " +
      `SHA-256${securityLevel > 1 ? `, using keys that satisfy @SECLEVEL=${securityLevel}` : ""}`;
    warnings.push(new Notice("warn", reason, hint));
  }
  if (keys.length === 0)
    throw new ZabraError(warnings[0].reason, warnings[0].hint, { code: "ERR_TLS_STORE" });
  return { keys, warnings };
}

/** Returns OpenSSL's reason for rejecting a key at a security level, or null if it accepts the key. */
function findOpensslRejection({ key, cert }: KeyStoreEntry, securityLevel: number): string | null {
  try {
    createSecureContext(withSecurityLevel({ key, cert, ca: [] }, securityLevel));
    return null;
  } catch (error) {
    return getOpensslReason(error);
  }
}

/**
 * Returns a description of any weak signature in the chain, or null. OpenSSL 3.0 checks the local chain for
 * weak signatures, but OpenSSL 3.5 checks only the peer's chain. Like OpenSSL, skips self-signed
 * certificates.
 */
function findWeakSignature({ chain }: KeyStoreEntry): string | null {
  for (const { raw, subject, issuer } of chain) {
    if (subject === issuer) continue;
    const fields = new DerReader(raw).enter();
    fields.read();
    if (hasWeakHash(fields.read().content)) return "signed with SHA-1 or MD5";
  }
  return null;
}

function hasSufficientKeyLength(certificate: X509Certificate): boolean {
  try {
    const { modulusLength = minRsaBits, namedCurve = "" } = certificate.publicKey.asymmetricKeyDetails ?? {};
    const curveBits = Number(/\d{3}/.exec(namedCurve)?.[0] ?? minEcBits);
    return modulusLength >= minRsaBits && curveBits >= minEcBits;
  } catch {
    // OpenSSL cannot decode this key type, so the key cannot have been used to verify a signature.
    return true;
  }
}

/** Whether a certificate, or one of its direct or indirect issuers among `candidates`, has a short key. */
function hasShortKeyInChain(certificate: X509Certificate, candidates: readonly X509Certificate[]): boolean {
  if (!hasSufficientKeyLength(certificate)) return true;
  if (candidates.every(hasSufficientKeyLength)) return false;
  const path = new Set([certificate]);
  for (const current of path)
    for (const issuer of candidates) {
      if (path.has(issuer) || !current.checkIssued(issuer)) continue;
      if (hasSufficientKeyLength(issuer)) path.add(issuer);
      else if (current.verify(issuer.publicKey)) return true;
    }
  return false;
}

/**
 * Throws if a peer's certificate or one of its issuers has a short key. OpenSSL skips this check at security
 * level 0, which is needed to support SHA-1 certificates. Node exposes only the certificates that the peer
 * sent, so `trustedCertificates` is also searched for issuers.
 */
export function checkKeyLengths(
  [leaf, ...issuers]: readonly X509Certificate[],
  trustedCertificates: readonly X509Certificate[],
): void {
  if (!hasShortKeyInChain(leaf, [...trustedCertificates, ...issuers])) return;
  throw new ZabraError(
    `the certificate chain contains a key shorter than ${minRsaBits} bits (RSA) or ${minEcBits} ` +
      `bits (EC) (subject ${quoteSubject(leaf.raw)})`,
    "use keys of at least 2048 bits (RSA) or 256 bits (EC) for the certificate and its CAs",
    { code: "ERR_TLS_PEER" },
  );
}

function getOpensslReason(error: unknown): string {
  const reason: unknown = isError(error) ? Reflect.get(error, "reason") : undefined;
  return typeof reason === "string" ? reason : getErrorMessage(error);
}
