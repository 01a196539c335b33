import { DER_SET, DerReader, decodeOid } from "./derReader.ts";

/**
 * Attribute keywords from RFC 2253. Java prints any other attribute type as a dotted-decimal OID with a
 * hexadecimal value.
 */
const KEYWORD_BY_OID: Readonly<Record<string, string>> = {
  "2.5.4.3": "CN",
  "2.5.4.6": "C",
  "2.5.4.7": "L",
  "2.5.4.8": "ST",
  "2.5.4.9": "STREET",
  "2.5.4.10": "O",
  "2.5.4.11": "OU",
  "0.9.2342.19200300.100.1.25": "DC",
  "0.9.2342.19200300.100.1.1": "UID",
};

/**
 * Maps the tag of each string type that Java prints as text to the encoding that recent Java versions use.
 */
const ENCODING_BY_TAG: Readonly<Record<number, "utf-8" | "latin1" | "utf-16be">> = {
  0x0c: "utf-8", // UTF8String
  0x13: "latin1", // PrintableString
  0x14: "latin1", // T61String
  0x16: "latin1", // IA5String
  0x1b: "latin1", // GeneralString
  0x1e: "utf-16be", // BMPString
};

/** Tag of VisibleString, which Java prints in hexadecimal rather than as text. */
const VISIBLE_STRING = 0x1a;

/**
 * Formats a DER Name exactly like Java's `X500Principal.getName()`, because x509 ACLs contain this string.
 * The RDNs are printed in reverse order. The values of a multi-valued RDN are joined by `+` in their encoded
 * order.
 *
 * test/fixtures/tls/names.json contains the output of Java 25. Java 17 and older decode all string types as
 * UTF-8, so they garble BMPString values and non-ASCII characters in the three 8-bit types. Two different
 * subjects may even print identically on those versions. Throws DerError if the input is not a Name.
 */
export function formatDistinguishedName(name: Uint8Array): string {
  const rdns: string[] = [];
  for (const reader = new DerReader(name).enter(); !reader.isAtEnd;) {
    const values: string[] = [];
    for (const rdn = reader.enter(DER_SET); !rdn.isAtEnd;) values.push(formatAttribute(rdn.enter()));
    rdns.push(values.join("+"));
  }
  return rdns.reverse().join(",");
}

/**
 * Returns the subject of a DER certificate, formatted by `formatDistinguishedName`. This is the ID in the
 * x509 scheme. Throws DerError.
 */
export function formatSubjectName(certificate: Uint8Array): string {
  return formatDistinguishedName(readSubject(certificate));
}

/** Quotes and shortens a DER Name for a message, because an unauthenticated peer may have chosen the name. */
export function quoteName(name: Uint8Array): string {
  return JSON.stringify(formatDistinguishedName(name).slice(0, 200));
}

/** Like `quoteName`, for the subject of a DER certificate. */
export function quoteSubject(certificate: Uint8Array): string {
  return quoteName(readSubject(certificate));
}

/** Returns a view of the subject Name of a DER certificate. */
export function readSubject(certificate: Uint8Array): Uint8Array {
  const tbs = new DerReader(certificate).enter().enter();
  tbs.readOptional(0xa0); // version
  tbs.read(); // serial number
  tbs.read(); // signature algorithm
  tbs.read(); // issuer
  tbs.read(); // validity
  return tbs.read().raw;
}

/** Returns the most specific common name of a subject, or undefined. */
export function findCommonName(certificate: Uint8Array): string | undefined {
  let commonName: string | undefined;
  for (const reader = new DerReader(readSubject(certificate)).enter(); !reader.isAtEnd;) {
    for (const rdn = reader.enter(DER_SET); !rdn.isAtEnd;) {
      const attribute = rdn.enter();
      if (attribute.readOid() === "2.5.4.3") {
        const value = attribute.read();
        commonName = decodeText(value.tag, value.content);
      }
    }
  }
  return commonName;
}

/**
 * Normalizes an X.500 Name for comparison under RFC 5280, 7.1, ignoring string types, case and repeated
 * whitespace. `extraRdns` contains RDNs to append, normalized by `normalizeRdn`.
 */
export function normalizeDistinguishedName(name: Uint8Array, ...extraRdns: readonly string[]): string {
  const rdns: string[] = [];
  for (const reader = new DerReader(name).enter(); !reader.isAtEnd;)
    rdns.push(normalizeRdn(reader.read(DER_SET).content));
  return JSON.stringify([...rdns, ...extraRdns]);
}

/** Like `normalizeDistinguishedName`, but for the content of a single RelativeDistinguishedName. */
export function normalizeRdn(rdn: Uint8Array): string {
  const attributes: string[] = [];
  for (const reader = new DerReader(rdn); !reader.isAtEnd;) {
    const attribute = reader.enter();
    const oid = attribute.readOid();
    const { tag, content, raw } = attribute.read();
    const text = tag === VISIBLE_STRING ? Buffer.from(content).toString("latin1") : decodeText(tag, content);
    const value = text?.normalize("NFKC").toUpperCase().toLowerCase().trim().replace(/\s+/g, " ");
    attributes.push(`${oid}=${value ?? `#${Buffer.from(raw).toString("hex")}`}`);
  }
  return JSON.stringify(attributes.sort());
}

function formatAttribute(attribute: DerReader): string {
  const oid = decodeOid(attribute.read(0x06).content);
  const value = attribute.read();
  const keyword = KEYWORD_BY_OID[oid];
  const text = keyword === undefined ? undefined : decodeText(value.tag, value.content);
  if (text === undefined) {
    return `${keyword ?? oid}=#${Buffer.from(value.raw).toString("hex")}`;
  }
  return `${keyword}=${escapeValue(text)}`;
}

function escapeValue(value: string): string {
  const escaped = value.replace(/[,=+<>#;"\\]/g, "\\$&").replaceAll("\0", "\\00");
  const start = escaped.search(/[^ \r]/);
  if (start < 0) return escaped.replace(/[ \r]/g, "\\$&");
  const end = escaped.search(/(?<![ \r])[ \r]*$/);
  const escapeWhitespace = (text: string): string => text.replace(/[ \r]/g, "\\$&");
  return (
    escapeWhitespace(escaped.slice(0, start)) +
    escaped.slice(start, end) +
    escapeWhitespace(escaped.slice(end))
  );
}

/**
 * Decodes a string value, preserving any byte order mark. Returns undefined if the tag is not a text type.
 */
function decodeText(tag: number, octets: Uint8Array): string | undefined {
  const encoding = ENCODING_BY_TAG[tag];
  if (encoding === undefined) return undefined;
  if (encoding === "latin1") return Buffer.from(octets).toString("latin1");
  return new TextDecoder(encoding, { ignoreBOM: true }).decode(octets);
}
