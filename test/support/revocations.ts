import { createHash, sign } from "node:crypto";
import { readCertificate } from "../../src/server/tls/revocation/certificateFields.ts";
import { extension, nameOf, oid, tlv, type TestCertificate } from "./certificates.ts";

const ecdsa = tlv(0x30, oid("1.2.840.10045.4.3.2"));

/** Fields shared by CRLs and OCSP responses. Times are in milliseconds since the Unix epoch. */
interface Statement {
  readonly fromMs: number;
  /** Omitted from the encoding if null. */
  readonly untilMs: number | null;
  readonly extensions?: readonly Buffer[];
}

export interface ListSpec extends Statement {
  /** The DER-encoded issuer Name. Defaults to the signer's name. */
  readonly issuer?: Buffer;
  readonly revoked?: readonly { readonly of: TestCertificate; readonly extensions?: readonly Buffer[] }[];
}

/** Builds a CRL signed by a test CA. */
export function revocationList(by: TestCertificate, spec: ListSpec): Buffer {
  const { issuer = nameOf(by.name), revoked = [], extensions = [] } = spec;
  const entries = revoked.map(({ of, extensions: own = [] }) =>
    tlv(0x30, serialOf(of), moment(spec.fromMs - 1000), ...(own.length === 0 ? [] : [tlv(0x30, ...own)])),
  );
  return signed(
    by,
    tlv(
      0x30,
      tlv(0x02, Buffer.of(1)),
      ecdsa,
      issuer,
      moment(spec.fromMs),
      ...(spec.untilMs === null ? [] : [moment(spec.untilMs)]),
      ...(entries.length === 0 ? [] : [tlv(0x30, ...entries)]),
      ...(extensions.length === 0 ? [] : [tlv(0xa0, tlv(0x30, ...extensions))]),
    ),
  );
}

export interface AnswerSpec extends Statement {
  readonly issuer: TestCertificate;
  /** When the certificate was revoked. If omitted, the certificate is not revoked. */
  readonly revokedMs?: number;
  /** Extensions of the whole response. `extensions` apply to the single certificate. */
  readonly outer?: readonly Buffer[];
  /** The signer, if different from the issuer. */
  readonly responder?: TestCertificate;
}

/** Builds an OCSP response for a certificate. */
export function ocspAnswer(of: TestCertificate, spec: AnswerSpec): Buffer {
  const { issuer, responder = issuer, extensions = [], outer = [], revokedMs } = spec;
  const { subject, publicKey } = readCertificate(issuer.x509.raw);
  const hash = (bytes: Uint8Array): Buffer => tlv(0x04, createHash("sha1").update(bytes).digest());
  const sha1 = tlv(0x30, oid("1.3.14.3.2.26"), tlv(0x05));
  const single = tlv(
    0x30,
    tlv(0x30, sha1, hash(subject), hash(publicKey), serialOf(of)),
    revokedMs === undefined ? tlv(0x80) : tlv(0xa1, moment(revokedMs)),
    moment(spec.fromMs),
    ...(spec.untilMs === null ? [] : [tlv(0xa0, moment(spec.untilMs))]),
    ...(extensions.length === 0 ? [] : [tlv(0xa1, tlv(0x30, ...extensions))]),
  );
  const more = outer.length === 0 ? [] : [tlv(0xa1, tlv(0x30, ...outer))];
  const data = tlv(0x30, tlv(0xa1, nameOf(responder.name)), moment(spec.fromMs), tlv(0x30, single), ...more);
  const certificates = responder === issuer ? [] : [tlv(0xa0, tlv(0x30, responder.x509.raw))];
  const basic = tlv(0x04, signed(responder, data, ...certificates));
  return tlv(0x30, tlv(0x0a, Buffer.of(0)), tlv(0xa0, tlv(0x30, oid("1.3.6.1.5.5.7.48.1.1"), basic)));
}

/**
 * Builds the CRL distribution points extension. `signer` names the CRL issuer if it differs from the
 * certificate's issuer.
 */
export function listPlaces(urls: readonly string[], signer?: string): Buffer {
  const signers = signer === undefined ? [] : [tlv(0xa2, tlv(0xa4, nameOf(signer)))];
  const place = (url: string): Buffer =>
    tlv(0x30, tlv(0xa0, tlv(0xa0, tlv(0x86, Buffer.from(url)))), ...signers);
  return extension("2.5.29.31", tlv(0x30, ...urls.map(place)));
}

/** Builds the extension that lists a certificate's OCSP responders. */
export function responders(urls: readonly string[]): Buffer {
  const kind = oid("1.3.6.1.5.5.7.48.1");
  const places = urls.map((url) => tlv(0x30, kind, tlv(0x86, Buffer.from(url))));
  return extension("1.3.6.1.5.5.7.1.1", tlv(0x30, ...places));
}

function signed(by: TestCertificate, content: Buffer, ...more: readonly Buffer[]): Buffer {
  return tlv(0x30, content, ecdsa, tlv(0x03, Buffer.of(0), sign("sha256", content, by.key)), ...more);
}

function serialOf({ x509 }: TestCertificate): Buffer {
  return tlv(0x02, readCertificate(x509.raw).serial);
}

function moment(ms: number): Buffer {
  return tlv(0x18, Buffer.from(new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, "")));
}
