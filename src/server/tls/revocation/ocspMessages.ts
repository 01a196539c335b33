import { createHash, X509Certificate } from "node:crypto";
import { DER_SEQUENCE, DerReader, readTimeMs } from "../derReader.ts";
import {
  DER_BIT_STRING,
  isSame,
  readCertificate,
  readExtensions,
  type CertificateFields,
} from "./certificateFields.ts";
import { validSpan } from "../certificateUse.ts";
import { isSignedBy } from "./signedBy.ts";
import { outOfDate, reasonName, timeText, type Verdict } from "./verdict.ts";

/** SHA-1, which every responder supports (RFC 6960, 4.3). It is used only to identify the issuer. */
const sha1Algorithm = Buffer.from("300906052b0e03021a0500", "hex");
const basicAnswer = "1.3.6.1.5.5.7.48.1.1";
const ocspSigning = "1.3.6.1.5.5.7.3.9";
/** Names of the OCSPResponseStatus values (RFC 6960, 4.2.1). Value 4 is unused. */
const statusNames = ["", "malformedRequest", "internalError", "tryLater", "", "sigRequired", "unauthorized"];

/**
 * Returns the CertID of a certificate (RFC 6960, 4.1.1). Responders expect the issuer name to be encoded
 * exactly as in the issuer's certificate.
 */
function certificateId({ serial }: CertificateFields, issuer: CertificateFields): Buffer {
  const hash = (bytes: Uint8Array): Buffer => der(0x04, createHash("sha1").update(bytes).digest());
  return der(DER_SEQUENCE, sha1Algorithm, hash(issuer.subject), hash(issuer.publicKey), der(0x02, serial));
}

/** Builds an OCSP request for a certificate's revocation status. */
export function ocspQuestion(certificate: CertificateFields, issuer: CertificateFields): Buffer {
  const request = der(DER_SEQUENCE, certificateId(certificate, issuer));
  return der(DER_SEQUENCE, der(DER_SEQUENCE, der(DER_SEQUENCE, request)));
}

/** Encodes a DER value of at most 64 KiB. */
function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const header = length < 0x80 ? [tag, length] : [tag, 0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from(header), content]);
}

/**
 * Parses and verifies the OCSP response to the request built by `ocspQuestion`. Throws DerError.
 *
 * @param isRevoked Checks whether the certificate of a delegated responder has been revoked.
 */
export async function readOcspAnswer(
  answer: Uint8Array,
  certificate: CertificateFields,
  issuer: X509Certificate,
  nowMs: number,
  isRevoked: (signer: X509Certificate) => Promise<boolean> = () => Promise.resolve(false),
): Promise<Verdict> {
  if (answer.at(0) !== DER_SEQUENCE)
    return { is: "unknown", why: "sends something else than an answer, such as a web page" };
  const response = new DerReader(answer).enter();
  const status = response.read(0x0a).content[0];
  if (status !== 0)
    return { is: "unknown", why: `refuses to answer: ${statusNames[status] || `status ${status}`}` };
  const bytes = response.enter(0xa0).enter();
  if (bytes.readOid() !== basicAnswer)
    return { is: "unknown", why: "answers in a form that is unknown here" };
  const basic = new DerReader(bytes.readOctets()).enter();
  const data = basic.read(DER_SEQUENCE);
  const algorithm = basic.read(DER_SEQUENCE).content;
  const signature = basic.read(DER_BIT_STRING).content.subarray(1);
  const signers = basic.done ? [] : readSigners(basic.enter(0xa0).enter());
  let signer: X509Certificate | undefined;
  for (const one of [issuer, ...signers])
    if (
      signer === undefined &&
      (await isSignedBy(one.publicKey, { signed: data.whole, algorithm, signature }))
    )
      signer = one;
  const why = signer === issuer ? undefined : whyNoResponder(signer, issuer, nowMs);
  if (why !== undefined) return { is: "unknown", why: `signs its answer with ${why}` };
  if (signer !== undefined && signer !== issuer && (await isRevoked(signer)))
    return { is: "unknown", why: "signs its answer with a certificate that was revoked" };
  const id = certificateId(certificate, readCertificate(issuer.raw));
  return readStatus(new DerReader(data.content), id, nowMs);
}

function readSigners(certificates: DerReader): X509Certificate[] {
  const signers: X509Certificate[] = [];
  while (!certificates.done) signers.push(new X509Certificate(certificates.read(DER_SEQUENCE).whole));
  return signers;
}

/**
 * Describes the problem with a response's signer, or returns undefined if the issuer currently authorizes the
 * signer as a responder (RFC 6960, 4.2.2.2).
 */
function whyNoResponder(
  signer: X509Certificate | undefined,
  issuer: X509Certificate,
  nowMs: number,
): string | undefined {
  if (signer?.keyUsage?.includes(ocspSigning) !== true || !signer.verify(issuer.publicKey))
    return "a key that the issuer has not allowed to answer";
  const { fromMs, untilMs } = validSpan(signer);
  if (nowMs >= untilMs) return `a certificate that ended at ${timeText(untilMs)}`;
  return nowMs < fromMs ? `a certificate that begins at ${timeText(fromMs)}` : undefined;
}

/**
 * Whether two CertIDs identify the same certificate. Some responders omit the NULL parameter of the SHA-1
 * algorithm identifier.
 */
function isSameId(one: Uint8Array, other: Uint8Array): boolean {
  const [a, b] = [one, other].map((id) => new DerReader(id).enter());
  if (a.enter().readOid() !== b.enter().readOid()) return false;
  while (!a.done && !b.done) if (!isSame(a.read().whole, b.read().whole)) return false;
  return a.done && b.done;
}

/**
 * Describes the first critical extension, if any. A critical extension may change the meaning of the response
 * (RFC 5280, 4.2). Like Java, this server does not support any.
 */
function criticalIn(fields: DerReader, words = ""): string | undefined {
  const extensions = fields.readIf(0xa1);
  if (extensions === undefined) return undefined;
  const found = readExtensions(new DerReader(extensions.content).enter()).find(
    ({ isCritical }) => isCritical,
  );
  return found && `${words}the unknown extension ${found.oid}, which is critical`;
}

/** Reads the status of the certificate with the given CertID from ResponseData. */
function readStatus(data: DerReader, id: Buffer, nowMs: number): Verdict {
  data.readIf(0xa0); // version
  data.read(); // responderID
  data.read(); // producedAt
  const answers = data.enter();
  const strange = criticalIn(data);
  if (strange !== undefined) return { is: "unknown", why: `gives an answer with ${strange}` };
  while (!answers.done) {
    const single = answers.enter();
    if (!isSameId(single.read(DER_SEQUENCE).whole, id)) continue;
    const { tag, content } = single.read();
    const fromMs = readTimeMs(single);
    const until = single.readIf(0xa0);
    const untilMs = until === undefined ? undefined : readTimeMs(new DerReader(until.content));
    const why = outOfDate(fromMs, untilMs, nowMs) ?? criticalIn(single, "has ");
    if (why !== undefined) return { is: "unknown", why: `gives an answer that ${why}` };
    if (tag === 0x80) return { is: "good" };
    if (tag !== 0xa1) return { is: "unknown", why: "does not know the certificate" };
    const revoked = new DerReader(content);
    const atMs = readTimeMs(revoked);
    if (atMs > nowMs) return { is: "good" };
    const reason = revoked.readIf(0xa0);
    const code = reason === undefined ? undefined : new DerReader(reason.content).read().content[0];
    return { is: "revoked", atMs, reason: reasonName(code) };
  }
  return { is: "unknown", why: "answers about other certificates" };
}
