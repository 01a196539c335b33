/**
 * The default charset of a JVM. ZooKeeper uses it to encode paths for the tree digest and to handle `digest`
 * credentials.
 */
export interface JvmCharset {
  /** Java's canonical name. */
  readonly name: string;
  /**
   * Returns the encoding of a non-ASCII UTF-16 code unit as a big-endian number, or undefined if it is
   * unmappable.
   */
  encodeCodeUnit(unit: number): number | undefined;
  /** Decodes like `new String(bytes)`. */
  decode(bytes: Uint8Array): string;
}

/** The default charset of Java 17 and older when the process has no locale. */
export const usAscii: JvmCharset = {
  name: "US-ASCII",
  encodeCodeUnit: () => undefined,
  decode: (bytes) => Array.from(bytes, (byte) => String.fromCharCode(byte < 0x80 ? byte : 0xfffd)).join(""),
};

/** Maximum number of bytes that any charset needs for one UTF-16 code unit. */
export const maxBytesPerCodeUnit = 4;

/**
 * Encodes like `String.getBytes()`, replacing unmappable characters with `?`. Returns the number of bytes
 * written.
 */
export function encodeInto(charset: JvmCharset, text: string, target: Uint8Array): number {
  let length = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    const code = unit < 0x80 ? unit : (charset.encodeCodeUnit(unit) ?? 0x3f);
    if (code > 0xffffff) target[length++] = code >>> 24;
    if (code > 0xffff) target[length++] = code >>> 16;
    if (code > 0xff) target[length++] = code >>> 8;
    target[length++] = code;
  }
  return length;
}

/** A possible cause of a digest mismatch on intact data. Omit it if all paths are known to be ASCII. */
export const charsetHint =
  "if any path contains non-ASCII characters, the default charset of a ZooKeeper JVM is one possible " +
  'cause (see "JVM charsets" in docs/migrating.md)';

/**
 * Equivalent to Java's String.trim: removes all characters up to U+0020 from both ends. Uses a loop because
 * an end-anchored regular expression takes quadratic time on interior spaces.
 */
export function javaTrim(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && text.charCodeAt(start) <= 0x20) start++;
  while (end > start && text.charCodeAt(end - 1) <= 0x20) end--;
  return text.slice(start, end);
}

/** Parses ASCII digits like Long.parseLong. Returns null if the text is not a number or overflows a long. */
export function parseLong(text: string | undefined): bigint | null {
  if (text === undefined || !/^[+-]?\d+$/.test(text)) return null;
  const value = BigInt(text.startsWith("+") ? text.slice(1) : text);
  return BigInt.asIntN(64, value) === value ? value : null;
}
