import { TextDecoder } from "node:util";
import { usAscii, type JvmCharset } from "../core/java/jvmCharset.ts";

/** The lowest and the highest value of each byte of a sequence. */
type Sequence = readonly (readonly [number, number])[];

const lead = [0x81, 0xfe] as const;
const digit = [0x30, 0x39] as const;
const oneByte: Sequence = [[0x80, 0xff]];
const twoBytes: Sequence = [lead, [0x40, 0xfe]];

/** Node only decodes legacy charsets, so the encoder inverts the decoder on first use. */
function fromDecoder(name: string, label = name, sequences = [oneByte]): JvmCharset {
  let codes: Map<number, number> | undefined;
  const decode = (bytes: Uint8Array): string => {
    const decoder = new TextDecoder(label);
    // Without `stream`, some versions of Node decode windows-1252 as ISO-8859-1.
    const text = decoder.decode(bytes, { stream: true }) + decoder.decode();
    // Node decodes the unassigned bytes of a Windows charset as control characters.
    return label.startsWith("windows-") ? text.replace(/[\x80-\x9f]/g, "\ufffd") : text;
  };
  return { name, decode, encodeUnit: (unit) => (codes ??= invert(decode, sequences)).get(unit) };
}

function invert(decode: JvmCharset["decode"], sequences: readonly Sequence[]): Map<number, number> {
  const codes = new Map<number, number>();
  for (const sequence of sequences) {
    let candidates = [0];
    for (const [low, high] of sequence)
      candidates = candidates.flatMap((code) =>
        Array.from({ length: high - low + 1 }, (_, i) => code * 256 + low + i),
      );
    // One call decodes all candidates. No multi-byte sequence contains a line feed.
    const stride = sequence.length + 1;
    const bytes = Buffer.alloc(candidates.length * stride, "\n");
    for (const [i, code] of candidates.entries()) bytes.writeUIntBE(code, i * stride, sequence.length);
    for (const [i, text] of decode(bytes).split("\n").entries())
      if (text.length === 1 && text !== "\ufffd" && !codes.has(text.charCodeAt(0)))
        codes.set(text.charCodeAt(0), candidates[i]);
  }
  return codes;
}

const latin1: JvmCharset = {
  name: "ISO-8859-1",
  encodeUnit: (unit) => (unit <= 0xff ? unit : undefined),
  decode: (bytes) => Buffer.from(bytes).toString("latin1"),
};

/** Returns two-byte sequences whose first byte is in the given range. */
function withLead(low: number, high: number): Sequence {
  return [[low, high], twoBytes[1]];
}

function isSupported(charset: JvmCharset): boolean {
  try {
    charset.decode(new Uint8Array(0));
    return true;
  } catch {
    // Node was built without full ICU data.
    return false;
  }
}

let charsets: readonly JvmCharset[] | undefined;

/**
 * Returns the default charsets of common Unix locales and of Windows, except UTF-8 and US-ASCII. The
 * multi-byte tables of Node and Java differ in some symbols: see docs/operating.md#jvm-charsets.
 */
export function legacyCharsets(): readonly JvmCharset[] {
  charsets ??= [
    latin1,
    ...[2, 0, 1, 3, 4, 5, 6, 7, 8].map((n) => fromDecoder(`windows-125${n}`)),
    ...[15, 2, 5, 7, 9, 13].map((n) => fromDecoder(`ISO-8859-${n}`)),
    fromDecoder("KOI8-R"),
    fromDecoder("KOI8-U"),
    fromDecoder("x-windows-874", "windows-874"),
    fromDecoder("GBK", "gbk", [oneByte, twoBytes]),
    fromDecoder("GB18030", "gb18030", [twoBytes, [[0x81, 0x84], digit, lead, digit]]),
    // The omitted first bytes are vendor extensions with duplicates, to which Java does not encode.
    fromDecoder("windows-31j", "shift_jis", [oneByte, withLead(0x81, 0xec), withLead(0xfa, 0xfc)]),
    fromDecoder("EUC-JP", "euc-jp", [withLead(0x8e, 0xf4), [[0x8f, 0x8f], lead, lead]]),
    fromDecoder("EUC-KR", "euc-kr", [twoBytes]),
    fromDecoder("Big5", "big5", [twoBytes]),
  ].filter(isSupported);
  return charsets;
}

/** Returns the charset with this Java name or usual alias; undefined for UTF-8 and for unknown charsets. */
export function findCharset(name: string): JvmCharset | undefined {
  const normalize = (text: string): string =>
    text
      .toLowerCase()
      .replace(/^(x-)?(windows|cp|ms)|[^a-z\d]/g, "")
      .replace(/^latin1$/, "iso88591")
      .replace(/^(932|sjis|shiftjis)$/, "31j");
  const key = normalize(name);
  if (key === "utf8") return undefined;
  if (/^((us)?ascii|ansix341968)$/.test(key)) return usAscii;
  return legacyCharsets().find((charset) => normalize(charset.name) === key);
}
