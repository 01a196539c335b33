import { createHash, X509Certificate } from "node:crypto";
import { DER_SEQUENCE, DerReader, readTimeMs } from "../derReader.ts";
import { getValidityPeriod } from "../keyUsageAndValidity.ts";
import {
  areBytesEqual,
  DER_BIT_STRING,
  parseCertificateFields,
  readExtensions,
  type CertificateFields,
} from "./certificateFields.ts";
import { isSignedBy } from "./signature.ts";
import {
  findValidityProblem,
  formatUtcTime,
  getRevocationReasonName,
  type RevocationStatus,
} from "./status.ts";

/**
 * The DER-encoded AlgorithmIdentifier for SHA-1, which every responder supports (RFC 6960, 4.3). SHA-1 is
 * used only to identify the issuer.
 */
const sha1Algorithm = Buffer.from("300906052b0e03021a0500", "hex");
const basicResponseOid = "1.3.6.1.5.5.7.48.1.1";
const ocspSigningOid = "1.3.6.1.5.5.7.3.9";
/** Names of the OCSPResponseStatus values (RFC 6960, 4.2.1). Value 4 is unused. */
const responseStatusNames = [
  "",
  "malformedRequest",
  "internalError",
  "tryLater",
  "",
  "sigRequired",
  "unauthorized",
];

/**
 * Returns the CertID of a certificate (RFC 6960, 4.1.1). Responders expect the issuer name to be encoded
 * exactly as in the issuer's certificate.
 */
function encodeCertId({ serial }: CertificateFields, issuer: CertificateFields): Buffer {
  const hash = (bytes: Uint8Array): Buffer => encodeDer(0x04, createHash("sha1").update(bytes).digest());
  return encodeDer(
    DER_SEQUENCE,
    sha1Algorithm,
    hash(issuer.subject),
    hash(issuer.publicKey),
    encodeDer(0x02, serial),
  );
}

/** Builds an OCSP request for a certificate's revocation status. */
export function buildOcspRequest(certificate: CertificateFields, issuer: CertificateFields): Buffer {
  const request = encodeDer(DER_SEQUENCE, encodeCertId(certificate, issuer));
  return encodeDer(DER_SEQUENCE, encodeDer(DER_SEQUENCE, encodeDer(DER_SEQUENCE, request)));
}

/** Encodes a DER value of at most 64 KiB. */
function encodeDer(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const header = length < 0x80 ? [tag, length] : [tag, 0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from(header), content]);
}

/**
 * Parses and verifies the OCSP response to the request built by `buildOcspRequest`. Throws DerError.
 *
 * @param isRevoked Checks whether the certificate of a delegated responder has been revoked.
 */
export async function parseOcspResponse(
  responseBytes: Uint8Array,
  certificate: CertificateFields,
  issuer: X509Certificate,
  nowMs: number,
  isRevoked: (signer: X509Certificate) => Promise<boolean> = () => Promise.resolve(false),
): Promise<RevocationStatus> {
  if (responseBytes.at(0) !== DER_SEQUENCE)
    return {
      status: "unknown",
      detail: "returned a non-OCSP response (possibly a web page)",
    };
  const response = new DerReader(responseBytes).enter();
  const status = response.read(0x0a).content[0];
  if (status !== 0)
    return {
      status: "unknown",
      detail: `rejected the request: ${responseStatusNames[status] || `status ${status}`}`,
    };
  const payloadReader = response.enter(0xa0).enter();
  if (payloadReader.readOid() !== basicResponseOid)
    return { status: "unknown", detail: "returned an unsupported response type" };
  const basicResponse = new DerReader(payloadReader.readOctets()).enter();
  const responseData = basicResponse.read(DER_SEQUENCE);
  const algorithm = basicResponse.read(DER_SEQUENCE).content;
  const signature = basicResponse.read(DER_BIT_STRING).content.subarray(1);
  const signers = basicResponse.isAtEnd ? [] : readSigners(basicResponse.enter(0xa0).enter());
  let signer: X509Certificate | undefined;
  for (const candidate of [issuer, ...signers])
    if (
      signer === undefined &&
      (await isSignedBy(candidate.publicKey, { data: responseData.raw, algorithm, signature }))
    )
      signer = candidate;
  const problem = signer === issuer ? undefined : findResponderProblem(signer, issuer, nowMs);
  if (problem !== undefined) return { status: "unknown", detail: `signed its response with ${problem}` };
  if (signer !== undefined && signer !== issuer && (await isRevoked(signer)))
    return { status: "unknown", detail: "signed its response with a revoked certificate" };
  const certId = encodeCertId(certificate, parseCertificateFields(issuer.raw));
  return readCertificateStatus(new DerReader(responseData.content), certId, nowMs);
}

function readSigners(certificates: DerReader): X509Certificate[] {
  const signers: X509Certificate[] = [];
  while (!certificates.isAtEnd) signers.push(new X509Certificate(certificates.read(DER_SEQUENCE).raw));
  return signers;
}

/**
 * Returns why a response's signer is not a valid delegated responder (RFC 6960, 4.2.2.2), or undefined if it
 * is valid.
 */
function findResponderProblem(
  signer: X509Certificate | undefined,
  issuer: X509Certificate,
  nowMs: number,
): string | undefined {
  if (signer?.keyUsage?.includes(ocspSigningOid) !== true || !signer.verify(issuer.publicKey))
    return "a key that the issuer has not authorized for OCSP";
  const { fromMs, untilMs } = getValidityPeriod(signer);
  if (nowMs >= untilMs) return `a certificate that expired at ${formatUtcTime(untilMs)}`;
  return nowMs < fromMs ? `a certificate that is not valid before ${formatUtcTime(fromMs)}` : undefined;
}

/**
 * Whether two CertIDs identify the same certificate. Some responders omit the NULL parameter of the SHA-1
 * algorithm identifier.
 */
function isSameCertId(first: Uint8Array, second: Uint8Array): boolean {
  const [a, b] = [first, second].map((id) => new DerReader(id).enter());
  if (a.enter().readOid() !== b.enter().readOid()) return false;
  while (!a.isAtEnd && !b.isAtEnd) if (!areBytesEqual(a.read().raw, b.read().raw)) return false;
  return a.isAtEnd && b.isAtEnd;
}

/**
 * Returns an error description if an OCSP response has a critical extension, which could change its meaning
 * (RFC 5280, 4.2). Like Java, Zabra supports no critical extensions in OCSP responses.
 */
function describeCriticalExtension(fields: DerReader, prefix = ""): string | undefined {
  const extensions = fields.readOptional(0xa1);
  if (extensions === undefined) return undefined;
  const extension = readExtensions(new DerReader(extensions.content).enter()).find(
    ({ isCritical }) => isCritical,
  );
  return extension && `${prefix}an unsupported critical extension (${extension.oid})`;
}

/** Reads the status of the certificate with the given CertID from ResponseData. */
function readCertificateStatus(responseData: DerReader, certId: Buffer, nowMs: number): RevocationStatus {
  responseData.readOptional(0xa0); // version
  responseData.read(); // responderID
  responseData.read(); // producedAt
  const responses = responseData.enter();
  const criticalExtension = describeCriticalExtension(responseData);
  if (criticalExtension !== undefined)
    return { status: "unknown", detail: `returned a response with ${criticalExtension}` };
  while (!responses.isAtEnd) {
    const singleResponse = responses.enter();
    if (!isSameCertId(singleResponse.read(DER_SEQUENCE).raw, certId)) continue;
    const { tag, content } = singleResponse.read();
    const thisUpdateMs = readTimeMs(singleResponse);
    const nextUpdate = singleResponse.readOptional(0xa0);
    const nextUpdateMs = nextUpdate === undefined ? undefined : readTimeMs(new DerReader(nextUpdate.content));
    const problem =
      findValidityProblem(thisUpdateMs, nextUpdateMs, nowMs) ??
      describeCriticalExtension(singleResponse, "has ");
    if (problem !== undefined) return { status: "unknown", detail: `returned a response that ${problem}` };
    if (tag === 0x80) return { status: "good" };
    if (tag !== 0xa1) return { status: "unknown", detail: "reported the certificate's status as unknown" };
    const revokedInfo = new DerReader(content);
    const revokedAtMs = readTimeMs(revokedInfo);
    if (revokedAtMs > nowMs) return { status: "good" };
    const reason = revokedInfo.readOptional(0xa0);
    const code = reason === undefined ? undefined : new DerReader(reason.content).read().content[0];
    return { status: "revoked", revokedAtMs, reason: getRevocationReasonName(code) };
  }
  return { status: "unknown", detail: "returned a response that does not cover this certificate" };
}
