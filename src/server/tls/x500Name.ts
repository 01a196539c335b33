import { DER_SET, DerReader, oidText } from "./derReader.ts";

/**
 * Attribute keywords from RFC 2253. Java prints any other attribute type as a dotted-decimal OID with a
 * hexadecimal value.
 */
const KEYWORDS: Readonly<Record<string, string>> = {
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

/** String types that Java prints as text, by tag, with the encoding that recent Java versions use. */
const TEXT_ENCODINGS: Readonly<Record<number, "utf-8" | "latin1" | "utf-16be">> = {
  0x0c: "utf-8", // UTF8String
  0x13: "latin1", // PrintableString
  0x14: "latin1", // T61String
  0x16: "latin1", // IA5String
  0x1b: "latin1", // GeneralString
  0x1e: "utf-16be", // BMPString
};

/** A string type that Java does not print as text. */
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
export function nameRfc2253(name: Uint8Array): string {
  const sets: string[] = [];
  for (const reader = new DerReader(name).enter(); !reader.done;) {
    const values: string[] = [];
    for (const set = reader.enter(DER_SET); !set.done;) values.push(attributeText(set.enter()));
    sets.push(values.join("+"));
  }
  return sets.reverse().join(",");
}

/**
 * Returns the subject of a DER certificate, formatted by `nameRfc2253`. This is the ID in the x509 scheme.
 * Throws DerError.
 */
export function subjectRfc2253(certificate: Uint8Array): string {
  return nameRfc2253(certificateSubject(certificate));
}

/** Returns a view of the subject Name of a DER certificate. */
export function certificateSubject(certificate: Uint8Array): Uint8Array {
  const tbs = new DerReader(certificate).enter().enter();
  tbs.readIf(0xa0); // version
  tbs.read(); // serial number
  tbs.read(); // signature algorithm
  tbs.read(); // issuer
  tbs.read(); // validity
  return tbs.read().whole;
}

/** Returns the most specific common name of a subject, or undefined. */
export function commonName(certificate: Uint8Array): string | undefined {
  let found: string | undefined;
  for (const reader = new DerReader(certificateSubject(certificate)).enter(); !reader.done;) {
    for (const set = reader.enter(DER_SET); !set.done;) {
      const attribute = set.enter();
      if (attribute.readOid() === "2.5.4.3") {
        const value = attribute.read();
        found = decodeText(value.tag, value.content);
      }
    }
  }
  return found;
}

/**
 * Normalizes a Name so that names that match under RFC 5280, 7.1 produce the same string: string types, case
 * and repeated whitespace are ignored. `more` contains RDNs to append, normalized by `comparableSet`.
 */
export function comparableName(name: Uint8Array, ...more: readonly string[]): string {
  const sets: string[] = [];
  for (const reader = new DerReader(name).enter(); !reader.done;)
    sets.push(comparableSet(reader.read(DER_SET).content));
  return JSON.stringify([...sets, ...more]);
}

/** Like `comparableName`, but for the content of a single RelativeDistinguishedName. */
export function comparableSet(set: Uint8Array): string {
  const attributes: string[] = [];
  for (const reader = new DerReader(set); !reader.done;) {
    const attribute = reader.enter();
    const oid = attribute.readOid();
    const { tag, content, whole } = attribute.read();
    const text = tag === VISIBLE_STRING ? Buffer.from(content).toString("latin1") : decodeText(tag, content);
    const value = text?.normalize("NFKC").toUpperCase().toLowerCase().trim().replace(/\s+/g, " ");
    attributes.push(`${oid}=${value ?? `#${Buffer.from(whole).toString("hex")}`}`);
  }
  return JSON.stringify(attributes.sort());
}

function attributeText(attribute: DerReader): string {
  const oid = oidText(attribute.read(0x06).content);
  const value = attribute.read();
  const keyword = KEYWORDS[oid];
  const text = keyword === undefined ? undefined : decodeText(value.tag, value.content);
  if (text === undefined) {
    return `${keyword ?? oid}=#${Buffer.from(value.whole).toString("hex")}`;
  }
  return `${keyword}=${escapeValue(text)}`;
}

function escapeValue(value: string): string {
  const escaped = value.replace(/[,=+<>#;"\\]/g, "\\$&").replaceAll("\0", "\\00");
  const start = escaped.search(/[^ \r]/);
  if (start < 0) return escaped.replace(/[ \r]/g, "\\$&");
  const end = escaped.search(/(?<![ \r])[ \r]*$/);
  const blanks = (text: string): string => text.replace(/[ \r]/g, "\\$&");
  return blanks(escaped.slice(0, start)) + escaped.slice(start, end) + blanks(escaped.slice(end));
}

/**
 * Decodes a string value, preserving any byte order mark. Returns undefined if the tag is not a text type.
 */
function decodeText(tag: number, octets: Uint8Array): string | undefined {
  const encoding = TEXT_ENCODINGS[tag];
  if (encoding === undefined) return undefined;
  if (encoding === "latin1") return Buffer.from(octets).toString("latin1");
  return new TextDecoder(encoding, { ignoreBOM: true }).decode(octets);
}
