import { decodeUtf8, encodeUtf8 } from "../auth/charsets.ts";

/** Numbers in binary form are often valid UTF-8, too. */
// oxlint-disable-next-line no-control-regex
const controls = /[\0-\x08\x0b\x0c\x0e-\x1f]/;
const replacement = "\ufffd";

/** Most data that are no text show it within this length. */
const lookBytes = 1024;

function beginsAsText(data: Uint8Array): boolean {
  let end = lookBytes;
  // A character has up to three bytes after its first one.
  while (end > lookBytes - 3 && data[end] >> 6 === 2) end--;
  return textOfData(data.subarray(0, end)) !== null;
}

/** Returns the text that data is in UTF-8. Null if it is none, or has characters that no text has. */
export function textOfData(data: Uint8Array): string | null {
  if (data.length > lookBytes && !beginsAsText(data)) return null;
  const text = decodeUtf8(data);
  if (controls.test(text)) return null;
  // The decoder puts this character in place of what is no UTF-8. But the data may have it itself.
  return text.includes(replacement) && !isSameData(encodeUtf8(text), data) ? null : text;
}

export function isSameData(one: Uint8Array | null, other: Uint8Array | null): boolean {
  if (one === null || other === null) return one === other;
  if (one.length !== other.length) return false;
  for (let i = 0; i < one.length; i++) if (one[i] !== other[i]) return false;
  return true;
}
