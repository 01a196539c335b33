import { asBytes, decodeString } from "../../../protocol/jute/strings.ts";

/** Decodes UTF-8 using the JVM's rules: each ill-formed sequence becomes U+FFFD. */
export function decodeUtf8(bytes: Uint8Array): string {
  return decodeString(asBytes(bytes), 0, bytes.length);
}

/**
 * Encodes a string like Java's String.getBytes(UTF_8): standard UTF-8, with `?` for an unpaired surrogate.
 * The jute encoder cannot be used for hashing, because it encodes each surrogate separately.
 */
export function encodeUtf8(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length * 3);
  let offset = 0;
  for (const character of text) {
    let codePoint = character.codePointAt(0) ?? 0;
    if (codePoint >= 0xd800 && codePoint <= 0xdfff) codePoint = 0x3f;
    if (codePoint < 0x80) {
      bytes[offset++] = codePoint;
    } else if (codePoint < 0x800) {
      bytes[offset++] = 0xc0 | (codePoint >> 6);
      bytes[offset++] = 0x80 | (codePoint & 0x3f);
    } else if (codePoint < 0x10000) {
      bytes[offset++] = 0xe0 | (codePoint >> 12);
      bytes[offset++] = 0x80 | ((codePoint >> 6) & 0x3f);
      bytes[offset++] = 0x80 | (codePoint & 0x3f);
    } else {
      bytes[offset++] = 0xf0 | (codePoint >> 18);
      bytes[offset++] = 0x80 | ((codePoint >> 12) & 0x3f);
      bytes[offset++] = 0x80 | ((codePoint >> 6) & 0x3f);
      bytes[offset++] = 0x80 | (codePoint & 0x3f);
    }
  }
  return bytes.subarray(0, offset);
}

/**
 * Encodes each character up to U+00FF as one byte. Returns null if the string contains any other character.
 */
export function encodeLatin1(text: string): Uint8Array | null {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) {
    const codeUnit = text.charCodeAt(i);
    if (codeUnit > 0xff) return null;
    bytes[i] = codeUnit;
  }
  return bytes;
}
