import { X509Certificate, createPublicKey, generateKeyPairSync, randomBytes, sign } from "node:crypto";
import type { KeyObject } from "node:crypto";

/** The contents of a test certificate. Every field has a default. */
export interface CertificateSpec {
  readonly name?: string;
  /** Validity period, given as years or as dates such as `2026-01-31`. */
  readonly notBefore?: string;
  readonly notAfter?: string;
  /** Subject alternative names: host names and IPv4 addresses. */
  readonly hosts?: readonly string[];
  readonly extendedKeyUsage?: readonly (keyof typeof purposeOids)[];
  /** The keyUsage bits, most significant first: 0x80 is digitalSignature and 0x04 is keyCertSign. */
  readonly keyUsage?: number;
  readonly keyType?: "ec" | "rsa";
  readonly isCa?: boolean;
  readonly hash?: "sha256" | "sha1";
  /** The issuing CA. If omitted, the certificate is self-signed. */
  readonly issuer?: TestCertificate;
  /** Additional extensions, created with `encodeExtension`. */
  readonly extensions?: readonly Buffer[];
  /** An existing key to reuse instead of generating a new one. */
  readonly key?: KeyObject;
}

export interface TestCertificate {
  readonly name: string;
  readonly key: KeyObject;
  readonly x509: X509Certificate;
  readonly keyPem: string;
  readonly certPem: string;
  /** The private key, the certificate and its issuer chain (excluding the root), in PEM format. */
  readonly pem: string;
}

const purposeOids = {
  serverAuth: "1.3.6.1.5.5.7.3.1",
  clientAuth: "1.3.6.1.5.5.7.3.2",
  ocspSigning: "1.3.6.1.5.5.7.3.9",
};
const signatureOids = {
  ec: { sha256: "1.2.840.10045.4.3.2", sha1: "1.2.840.10045.4.1" },
  rsa: { sha256: "1.2.840.113549.1.1.11", sha1: "1.2.840.113549.1.1.5" },
};

/** Creates a certificate, by default with a new key. */
export function createCertificate(spec: CertificateSpec = {}): TestCertificate {
  const { name = "test", keyType = "ec", hash = "sha256", issuer } = spec;
  const key = spec.key ?? generateKey(keyType);
  const signingKey = issuer?.key ?? key;
  const signatureOid = signatureOids[signingKey.asymmetricKeyType === "rsa" ? "rsa" : "ec"][hash];
  const algorithm = tlv(0x30, encodeOid(signatureOid));
  const publicKey = createPublicKey(key).export({ type: "spki", format: "der" });
  const tbsCertificate = tlv(
    0x30,
    tlv(0xa0, tlv(0x02, Buffer.of(2))),
    tlv(0x02, Buffer.of(1), randomBytes(8)),
    algorithm,
    encodeName(issuer?.name ?? name),
    tlv(0x30, encodeTime(spec.notBefore ?? "2020"), encodeTime(spec.notAfter ?? "2120")),
    encodeName(name),
    publicKey,
    tlv(0xa3, tlv(0x30, ...encodeExtensions(spec))),
  );
  const signature = tlv(0x03, Buffer.of(0), sign(hash, tbsCertificate, signingKey));
  const x509 = new X509Certificate(tlv(0x30, tbsCertificate, algorithm, signature));
  const keyPem = key.export({ type: "pkcs8", format: "pem" }).toString();
  const certPem = x509.toString();
  const issuerPem = issuer === undefined ? "" : issuer.pem.replace(issuer.keyPem, "");
  const chainPem = issuer === undefined || issuer.x509.issuer === issuer.x509.subject ? "" : issuerPem;
  return { name, key, x509, keyPem, certPem, pem: keyPem + certPem + chainPem };
}

function generateKey(keyType: "ec" | "rsa"): KeyObject {
  return keyType === "ec"
    ? generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey
    : generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
}

function encodeExtensions(spec: CertificateSpec): Buffer[] {
  const { hosts, extendedKeyUsage, keyUsage, isCa } = spec;
  const extensions = [...(spec.extensions ?? [])];
  const addExtension = (oid: string, value: Buffer): void =>
    void extensions.push(encodeExtension(oid, value));
  if (isCa === true) addExtension("2.5.29.19", tlv(0x30, tlv(0x01, Buffer.of(0xff))));
  // Mark keyUsage as critical, as real CAs do.
  if (keyUsage !== undefined)
    extensions.push(encodeExtension("2.5.29.15", tlv(0x03, Buffer.of(0, keyUsage)), true));
  if (extendedKeyUsage !== undefined)
    addExtension(
      "2.5.29.37",
      tlv(0x30, ...extendedKeyUsage.map((purpose) => encodeOid(purposeOids[purpose]))),
    );
  if (hosts !== undefined) {
    const isIpAddress = (host: string): boolean => /^[\d.]+$/.test(host);
    const entries = hosts.map((host) =>
      isIpAddress(host) ? tlv(0x87, Buffer.from(host.split(".").map(Number))) : tlv(0x82, Buffer.from(host)),
    );
    addExtension("2.5.29.17", tlv(0x30, ...entries));
  }
  // X.509 does not allow an empty extension list, so add a subject key identifier.
  if (extensions.length === 0) addExtension("2.5.29.14", tlv(0x04, randomBytes(8)));
  return extensions;
}

/** Encodes an X.509 Name with the given common name, by default as a UTF8String. "" is the empty name. */
export function encodeName(name: string, tag = 0x0c): Buffer {
  if (name === "") return tlv(0x30);
  return tlv(0x30, tlv(0x31, tlv(0x30, encodeOid("2.5.4.3"), tlv(tag, Buffer.from(name)))));
}

/** Encodes an extension for a certificate, a CRL or an OCSP response. */
export function encodeExtension(oid: string, value: Buffer, isCritical = false): Buffer {
  return tlv(0x30, encodeOid(oid), ...(isCritical ? [tlv(0x01, Buffer.of(0xff))] : []), tlv(0x04, value));
}

function encodeTime(text: string): Buffer {
  const digits = new Date(text).toISOString().replace(/[-:T]|\.\d+/g, "");
  return Number(digits.slice(0, 4)) < 2050
    ? tlv(0x17, Buffer.from(digits.slice(2)))
    : tlv(0x18, Buffer.from(digits));
}

export function encodeOid(text: string): Buffer {
  const [first, second, ...rest] = text.split(".").map(Number);
  const bytes = [first * 40 + second, ...rest].flatMap((arc) => {
    const groups = [arc & 0x7f];
    for (let remaining = Math.floor(arc / 128); remaining > 0; remaining = Math.floor(remaining / 128))
      groups.unshift((remaining & 0x7f) | 0x80);
    return groups;
  });
  return tlv(0x06, Buffer.from(bytes));
}

/** Encodes a DER value of up to 64 KiB. */
export function tlv(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const lengthBytes =
    length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(tag, ...lengthBytes), content]);
}
