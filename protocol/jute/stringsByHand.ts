/*
 * Byte-by-byte string encoding and decoding, for the cases in which neither Node nor browsers match the JVM.
 * See strings.ts.
 */
const replacement = "\ufffd";

/**
 * Decodes like sun.nio.cs.UTF_8. The length of each ill-formed sequence determines how many U+FFFD characters
 * are produced.
 */
export function decodeLikeJvm(bytes: Uint8Array, start: number, end: number): string {
  let out = "";
  let i = start;
  while (i < end) {
    const b1 = bytes[i];
    if (b1 < 0x80) {
      out += String.fromCharCode(b1);
      i += 1;
    } else if (b1 >= 0xc2 && b1 <= 0xdf) {
      if (i + 1 < end && isContinuation(bytes[i + 1])) {
        out += String.fromCharCode(((b1 & 0x1f) << 6) | (bytes[i + 1] & 0x3f));
        i += 2;
      } else {
        out += replacement;
        i += 1;
      }
    } else if (b1 >= 0xe0 && b1 <= 0xef) {
      i = decodeThree(bytes, i, end, b1, (piece) => (out += piece));
    } else if (b1 >= 0xf0 && b1 <= 0xf4) {
      i = decodeFour(bytes, i, end, b1, (piece) => (out += piece));
    } else {
      out += replacement;
      i += 1;
    }
  }
  return out;
}

function decodeThree(
  bytes: Uint8Array,
  i: number,
  end: number,
  b1: number,
  emit: (piece: string) => void,
): number {
  const left = end - i;
  if (left < 2) return (emit(replacement), i + 1);
  const b2 = bytes[i + 1];
  const badSecond = !isContinuation(b2) || (b1 === 0xe0 && b2 < 0xa0);
  if (badSecond) return (emit(replacement), i + 1);
  if (left < 3) return (emit(replacement), end);
  if (!isContinuation(bytes[i + 2])) return (emit(replacement), i + 2);
  const unit = ((b1 & 0x0f) << 12) | ((b2 & 0x3f) << 6) | (bytes[i + 2] & 0x3f);
  emit(unit >= 0xd800 && unit <= 0xdfff ? replacement : String.fromCharCode(unit));
  return i + 3;
}

function decodeFour(
  bytes: Uint8Array,
  i: number,
  end: number,
  b1: number,
  emit: (piece: string) => void,
): number {
  const left = end - i;
  if (left < 2) return (emit(replacement), i + 1);
  const b2 = bytes[i + 1];
  const badSecond = !isContinuation(b2) || (b1 === 0xf0 && b2 < 0x90) || (b1 === 0xf4 && b2 > 0x8f);
  if (badSecond) return (emit(replacement), i + 1);
  if (left < 3) return (emit(replacement), end);
  if (!isContinuation(bytes[i + 2])) return (emit(replacement), i + 2);
  if (left < 4) return (emit(replacement), end);
  if (!isContinuation(bytes[i + 3])) return (emit(replacement), i + 3);
  const point =
    ((b1 & 0x07) << 18) | ((b2 & 0x3f) << 12) | ((bytes[i + 2] & 0x3f) << 6) | (bytes[i + 3] & 0x3f);
  emit(String.fromCodePoint(point));
  return i + 4;
}

function isContinuation(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}

/**
 * Encodes each UTF-16 code unit of `text` separately, starting at `offset`, and returns the number of bytes
 * written. The caller must reserve enough space.
 */
export function encodeUnits(bytes: Uint8Array, text: string, offset: number): number {
  let at = offset;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) {
      bytes[at++] = unit;
    } else if (unit < 0x800) {
      bytes[at++] = 0xc0 | (unit >> 6);
      bytes[at++] = 0x80 | (unit & 0x3f);
    } else {
      bytes[at++] = 0xe0 | (unit >> 12);
      bytes[at++] = 0x80 | ((unit >> 6) & 0x3f);
      bytes[at++] = 0x80 | (unit & 0x3f);
    }
  }
  return at - offset;
}
