import { DER_OCTET_STRING, DerReader, type DerValue } from "../derReader.ts";
import { normalizeDistinguishedName, normalizeRdn } from "../x500Name.ts";

/** Tag of a BIT STRING. The first content byte is the number of unused trailing bits. */
export const DER_BIT_STRING = 0x03;
const DER_BOOLEAN = 0x01;

/** A CRL distribution point, where an issuer publishes a certificate revocation list (RFC 5280, 4.2.1.13). */
export interface DistributionPoint extends DistributionPointNames {
  /** True if the CRL covers only some revocation reasons. */
  readonly isPartial: boolean;
  /**
   * Names of the CRL issuers, normalized by `normalizeDistinguishedName`. Null if the certificate's issuer
   * signs the CRL.
   */
  readonly crlIssuers: readonly string[] | null;
}

/**
 * Certificate fields that revocation checking needs but Node does not expose. All byte arrays are views into
 * the certificate.
 */
export interface CertificateFields {
  /** Content bytes of the serial number INTEGER. */
  readonly serial: Uint8Array;
  readonly issuer: Uint8Array;
  readonly subject: Uint8Array;
  /** The public key bits, without the algorithm identifier. */
  readonly publicKey: Uint8Array;
  /** Whether this is a CA certificate. */
  readonly isCa: boolean;
  /** Whether the certificate's key may sign CRLs. */
  readonly canSignCrls: boolean;
  readonly distributionPoints: readonly DistributionPoint[];
  readonly ocspUrls: readonly string[];
  readonly extensions: readonly DerExtension[];
}

/** An extension of a certificate or a CRL. */
export interface DerExtension {
  readonly oid: string;
  readonly isCritical: boolean;
  readonly value: Uint8Array;
}

/** Reads the `Extensions` of a certificate, a CRL or a CRL entry. Throws DerError. */
export function readExtensions(extensions: DerReader): DerExtension[] {
  const result: DerExtension[] = [];
  while (!extensions.isAtEnd) {
    const extension = extensions.enter();
    const oid = extension.readOid();
    const criticalFlag = extension.readOptional(DER_BOOLEAN);
    result.push({
      oid,
      isCritical: isDerTrue(criticalFlag),
      value: extension.read(DER_OCTET_STRING).content,
    });
  }
  return result;
}

/** Parses a DER-encoded certificate. Throws DerError. */
export function parseCertificateFields(certificate: Uint8Array): CertificateFields {
  const tbs = new DerReader(certificate).enter().enter();
  tbs.readOptional(0xa0); // version
  const serial = tbs.read().content;
  tbs.read(); // signature algorithm
  const issuer = tbs.read().raw;
  tbs.read(); // validity
  const subject = tbs.read().raw;
  const keyInfo = tbs.enter();
  keyInfo.read();
  const publicKey = keyInfo.read(DER_BIT_STRING).content.subarray(1);
  tbs.readOptional(0x81); // issuerUniqueID
  tbs.readOptional(0x82); // subjectUniqueID
  const extensions = tbs.isAtEnd ? [] : readExtensions(tbs.enter(0xa3).enter());
  const getExtension = (oid: string): DerReader | undefined => {
    const value = extensions.find((extension) => extension.oid === oid)?.value;
    return value === undefined ? undefined : new DerReader(value);
  };
  const keyUsage = getExtension("2.5.29.15")?.read(DER_BIT_STRING).content;
  return {
    serial,
    issuer,
    subject,
    publicKey,
    extensions,
    isCa: isDerTrue(getExtension("2.5.29.19")?.enter().readOptional(DER_BOOLEAN)),
    // Bit 6 is cRLSign (RFC 5280, 4.2.1.3). Without the keyUsage extension, the key may sign anything.
    canSignCrls: keyUsage === undefined || ((keyUsage.at(1) ?? 0) & 0x02) !== 0,
    distributionPoints: readDistributionPoints(getExtension("2.5.29.31")?.enter(), issuer),
    ocspUrls: readOcspUrls(getExtension("1.3.6.1.5.5.7.1.1")?.enter()),
  };
}

function readDistributionPoints(points: DerReader | undefined, issuer: Uint8Array): DistributionPoint[] {
  const result: DistributionPoint[] = [];
  while (points !== undefined && !points.isAtEnd) {
    const point = points.enter();
    const name = point.readOptional(0xa0);
    const isPartial = point.readOptional(0x81) !== undefined;
    const crlIssuers = point.readOptional(0xa2);
    const names = name === undefined ? undefined : new DerReader(name.content);
    result.push({
      ...readDistributionPointNames(names, issuer),
      isPartial,
      crlIssuers: crlIssuers === undefined ? null : readGeneralNames(crlIssuers.content).names,
    });
  }
  return result;
}

function readOcspUrls(accessDescriptions: DerReader | undefined): string[] {
  const urls: string[] = [];
  while (accessDescriptions !== undefined && !accessDescriptions.isAtEnd) {
    const accessDescription = accessDescriptions.enter();
    const isOcsp = accessDescription.readOid() === "1.3.6.1.5.5.7.48.1";
    if (isOcsp) urls.push(...readGeneralNames(accessDescription.read().raw).urls);
  }
  return urls;
}

/** Whether a BOOLEAN is present and true. */
export function isDerTrue(value: DerValue | undefined): boolean {
  return value !== undefined && value.content[0] !== 0;
}

/** Whether two DER values are equal. */
export function areBytesEqual(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}

/** Tags of GeneralName (RFC 5280, 4.2.1.6). */
const DNS_NAME_TAG = 0x82;
export const DIRECTORY_NAME_TAG = 0xa4;
const URI_TAG = 0x86;

/** The names of a CRL distribution point, normalized for comparison, and its URLs. */
export interface DistributionPointNames {
  readonly names: readonly string[];
  readonly urls: readonly string[];
}

/**
 * Reads a DistributionPointName (RFC 5280, 4.2.1.13). Throws DerError.
 *
 * @param issuer The DER-encoded Name of the CRL issuer, to which a relative name is appended.
 */
export function readDistributionPointNames(
  point: DerReader | undefined,
  issuer: Uint8Array,
): DistributionPointNames {
  if (point === undefined) return { names: [], urls: [] };
  const { tag, content } = point.read();
  if (tag !== 0xa0) return { names: [normalizeDistinguishedName(issuer, normalizeRdn(content))], urls: [] };
  return readGeneralNames(content);
}

/** Reads the content of GeneralNames. Throws DerError. */
export function readGeneralNames(content: Uint8Array): DistributionPointNames {
  const names: string[] = [];
  const urls: string[] = [];
  for (const reader = new DerReader(content); !reader.isAtEnd;) {
    const name = reader.read();
    const text = Buffer.from(name.content).toString("latin1");
    if (name.tag === URI_TAG) urls.push(text);
    if (name.tag === URI_TAG) names.push(URL.canParse(text) ? new URL(text).href : text);
    else if (name.tag === DIRECTORY_NAME_TAG) names.push(normalizeDistinguishedName(name.content));
    else names.push(name.tag === DNS_NAME_TAG ? text.toLowerCase() : Buffer.from(name.raw).toString("hex"));
  }
  return { names, urls };
}
