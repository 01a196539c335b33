import type { X509Certificate } from "node:crypto";
import { DerError, DerReader } from "./derReader.ts";

/** Whether a certificate is presented as a TLS server certificate or as a TLS client certificate. */
export type KeyUse = "server" | "client";

const ANY_EXTENDED_KEY_USAGE_OID = "2.5.29.37.0";
/** The extendedKeyUsage OIDs that the JDK's key manager accepts for each use. */
const PURPOSE_OIDS_BY_USE: Readonly<Record<KeyUse, readonly string[]>> = {
  server: [
    ANY_EXTENDED_KEY_USAGE_OID,
    "1.3.6.1.5.5.7.3.1",
    "2.16.840.1.113730.4.1",
    "1.3.6.1.4.1.311.10.3.3",
  ],
  client: [ANY_EXTENDED_KEY_USAGE_OID, "1.3.6.1.5.5.7.3.2"],
};
const KEY_USAGE_OID = "2.5.29.15";
const EXTENSIONS_TAG = 0xa3;
const DER_BOOLEAN = 0x01;
const DER_BIT_STRING = 0x03;
const DIGITAL_SIGNATURE = 0x80;
const KEY_ENCIPHERMENT = 0x20;

/**
 * Whether a certificate's keyUsage and extendedKeyUsage allow the given use, following the rules of the JDK's
 * key manager. A certificate without these extensions allows any use.
 */
export function isUsableFor(certificate: X509Certificate, use: KeyUse): boolean {
  // Node exposes extendedKeyUsage as `keyUsage`. It is undefined if the certificate lacks the extension.
  const purposes: readonly string[] | undefined = certificate.keyUsage;
  if (purposes !== undefined && !purposes.some((purpose) => PURPOSE_OIDS_BY_USE[use].includes(purpose)))
    return false;
  const keyUsageBits = readKeyUsageBits(certificate.raw);
  if (keyUsageBits === null || (keyUsageBits & DIGITAL_SIGNATURE) !== 0) return true;
  const isRsa = certificate.publicKey.asymmetricKeyType === "rsa";
  return isRsa && use === "server" && (keyUsageBits & KEY_ENCIPHERMENT) !== 0;
}

/** Returns the first byte of the keyUsage extension. Null if it is missing or unreadable. */
function readKeyUsageBits(certificate: Uint8Array): number | null {
  try {
    const tbsCertificate = new DerReader(certificate).enter().enter();
    while (!tbsCertificate.isAtEnd && tbsCertificate.peekTag() !== EXTENSIONS_TAG) tbsCertificate.read();
    if (tbsCertificate.isAtEnd) return null;
    for (const extensions = tbsCertificate.enter(EXTENSIONS_TAG).enter(); !extensions.isAtEnd;) {
      const extension = extensions.enter();
      if (extension.readOid() !== KEY_USAGE_OID) continue;
      extension.readOptional(DER_BOOLEAN);
      return new DerReader(extension.readOctets()).read(DER_BIT_STRING).content.at(1) ?? 0;
    }
  } catch (error) {
    if (!(error instanceof DerError)) throw error;
  }
  return null;
}

/** A wall-clock interval in milliseconds, from `fromMs` (inclusive) to `untilMs` (exclusive). */
export interface ValidityPeriod {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Returns the period in which a certificate is valid. */
export function getValidityPeriod({
  validFrom,
  validTo,
}: Pick<X509Certificate, "validFrom" | "validTo">): ValidityPeriod {
  // The certificate remains valid through the last second of `validTo`.
  return { fromMs: Date.parse(validFrom), untilMs: Date.parse(validTo) + 1000 };
}

/**
 * Returns the period in which all certificates in a chain are valid. The root is ignored, because the peer
 * uses its own copy.
 */
export function getChainValidityPeriod(chain: readonly X509Certificate[]): ValidityPeriod {
  const periods = chain
    .filter((certificate, index) => index === 0 || certificate.subject !== certificate.issuer)
    .map(getValidityPeriod);
  return {
    fromMs: Math.max(...periods.map((period) => period.fromMs)),
    untilMs: Math.min(...periods.map((period) => period.untilMs)),
  };
}

/** Returns the interval around `nowMs` in which none of the validity periods begins or ends. */
export function getStablePeriod(periods: readonly ValidityPeriod[], nowMs: number): ValidityPeriod {
  const boundariesMs = periods.flatMap(({ fromMs, untilMs }) => [fromMs, untilMs]);
  return {
    fromMs: Math.max(-Infinity, ...boundariesMs.filter((time) => time <= nowMs)),
    untilMs: Math.min(Infinity, ...boundariesMs.filter((time) => time > nowMs)),
  };
}

export function isWithinPeriod({ fromMs, untilMs }: ValidityPeriod, nowMs: number): boolean {
  return fromMs <= nowMs && nowMs < untilMs;
}
