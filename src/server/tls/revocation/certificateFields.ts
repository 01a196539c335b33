import { DER_OCTET_STRING, DerReader, type DerValue } from "../derReader.ts";
import { comparableName, comparableSet } from "../x500Name.ts";

/** Tag of a BIT STRING. The first content byte is the number of unused trailing bits. */
export const DER_BIT_STRING = 0x03;
const DER_BOOLEAN = 0x01;

/** A CRL distribution point, where an issuer publishes a certificate revocation list (RFC 5280, 4.2.1.13). */
export interface ListPlace extends PointNames {
  /** True if the CRL covers only some revocation reasons. */
  readonly isPartial: boolean;
  /**
   * Names of the CRL issuers, normalized by `comparableName`. Null if the certificate's issuer signs the CRL.
   */
  readonly signers: readonly string[] | null;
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
  readonly isAuthority: boolean;
  /** Whether the certificate's key may sign CRLs. */
  readonly signsLists: boolean;
  readonly listPlaces: readonly ListPlace[];
  readonly ocspUrls: readonly string[];
}

/** An extension of a certificate or a CRL. */
export interface DerExtension {
  readonly oid: string;
  readonly isCritical: boolean;
  readonly value: Uint8Array;
}

/** Reads the `Extensions` of a certificate, a CRL or a CRL entry. Throws DerError. */
export function readExtensions(extensions: DerReader): DerExtension[] {
  const found: DerExtension[] = [];
  while (!extensions.done) {
    const extension = extensions.enter();
    const oid = extension.readOid();
    const critical = extension.readIf(DER_BOOLEAN);
    found.push({
      oid,
      isCritical: isTrue(critical),
      value: extension.read(DER_OCTET_STRING).content,
    });
  }
  return found;
}

/** Parses a DER-encoded certificate. Throws DerError. */
export function readCertificate(certificate: Uint8Array): CertificateFields {
  const tbs = new DerReader(certificate).enter().enter();
  tbs.readIf(0xa0); // version
  const serial = tbs.read().content;
  tbs.read(); // signature algorithm
  const issuer = tbs.read().whole;
  tbs.read(); // validity
  const subject = tbs.read().whole;
  const keyInfo = tbs.enter();
  keyInfo.read();
  const publicKey = keyInfo.read(DER_BIT_STRING).content.subarray(1);
  tbs.readIf(0x81); // issuerUniqueID
  tbs.readIf(0x82); // subjectUniqueID
  const extensions = tbs.done ? [] : readExtensions(tbs.enter(0xa3).enter());
  const valueOf = (oid: string): DerReader | undefined => {
    const value = extensions.find((extension) => extension.oid === oid)?.value;
    return value === undefined ? undefined : new DerReader(value);
  };
  const usage = valueOf("2.5.29.15")?.read(DER_BIT_STRING).content;
  return {
    serial,
    issuer,
    subject,
    publicKey,
    isAuthority: isTrue(valueOf("2.5.29.19")?.enter().readIf(DER_BOOLEAN)),
    // Bit 6 is cRLSign (RFC 5280, 4.2.1.3). Without the keyUsage extension, the key may sign anything.
    signsLists: usage === undefined || ((usage.at(1) ?? 0) & 0x02) !== 0,
    listPlaces: readPlaces(valueOf("2.5.29.31")?.enter(), issuer),
    ocspUrls: readOcspUrls(valueOf("1.3.6.1.5.5.7.1.1")?.enter()),
  };
}

function readPlaces(points: DerReader | undefined, issuer: Uint8Array): ListPlace[] {
  const places: ListPlace[] = [];
  while (points !== undefined && !points.done) {
    const point = points.enter();
    const name = point.readIf(0xa0);
    const isPartial = point.readIf(0x81) !== undefined;
    const signers = point.readIf(0xa2);
    const names = name === undefined ? undefined : new DerReader(name.content);
    places.push({
      ...readPointNames(names, issuer),
      isPartial,
      signers: signers === undefined ? null : readGeneralNames(signers.content).names,
    });
  }
  return places;
}

function readOcspUrls(descriptions: DerReader | undefined): string[] {
  const urls: string[] = [];
  while (descriptions !== undefined && !descriptions.done) {
    const description = descriptions.enter();
    const isOcsp = description.readOid() === "1.3.6.1.5.5.7.48.1";
    if (isOcsp) urls.push(...readGeneralNames(description.read().whole).urls);
  }
  return urls;
}

/** Whether a BOOLEAN is present and true. */
export function isTrue(value: DerValue | undefined): boolean {
  return value !== undefined && value.content[0] !== 0;
}

/** Whether two DER values are equal. */
export function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
}

/** Tags of GeneralName (RFC 5280, 4.2.1.6). */
const HOST_NAME = 0x82;
const DIRECTORY_NAME = 0xa4;
const URL_NAME = 0x86;

/** The names of a CRL distribution point, normalized for comparison, and its URLs. */
export interface PointNames {
  readonly names: readonly string[];
  readonly urls: readonly string[];
}

/**
 * Reads a DistributionPointName (RFC 5280, 4.2.1.13). Throws DerError.
 *
 * @param issuer The DER-encoded Name of the CRL issuer, to which a relative name is appended.
 */
export function readPointNames(point: DerReader | undefined, issuer: Uint8Array): PointNames {
  if (point === undefined) return { names: [], urls: [] };
  const { tag, content } = point.read();
  if (tag !== 0xa0) return { names: [comparableName(issuer, comparableSet(content))], urls: [] };
  return readGeneralNames(content);
}

/** Reads the content of GeneralNames. Throws DerError. */
export function readGeneralNames(content: Uint8Array): PointNames {
  const names: string[] = [];
  const urls: string[] = [];
  for (const reader = new DerReader(content); !reader.done;) {
    const name = reader.read();
    const text = Buffer.from(name.content).toString("latin1");
    if (name.tag === URL_NAME) urls.push(text);
    if (name.tag === URL_NAME) names.push(URL.canParse(text) ? new URL(text).href : text);
    else if (name.tag === DIRECTORY_NAME) names.push(comparableName(name.content));
    else names.push(name.tag === HOST_NAME ? text.toLowerCase() : Buffer.from(name.whole).toString("hex"));
  }
  return { names, urls };
}
