import { decodeString, encodeString, type Bytes } from "./strings.ts";

/*
 * A cache of recent ASCII strings, keyed by their bytes. Clients use the same few paths repeatedly. Reading a
 * cached string takes a tenth of the time of decoding a new one, and Map lookups can reuse the hash already
 * stored in the string. Writing its cached bytes is also faster than encoding it. Bytes are compared and
 * copied as 32-bit words, little-endian on every platform.
 */

const lengthMin = 4;
const lengthMax = 128;
const textsMax = 4096;
const wordsMax = lengthMax / 4;

/** The cached strings. A string's slot is derived from its length and a few of its characters. */
const texts: string[] = Array.from({ length: textsMax }, () => "");
/**
 * The bytes of the cached strings. The bytes for slot `place` start at `place * wordsMax`. If the length is
 * not a multiple of 4, the last word overlaps the previous one.
 */
const words = new Int32Array(textsMax * wordsMax);

/**
 * Computes the slot of a string from its length and four of its characters. The caller passes the characters
 * in because reading one costs more than this entire function.
 */
function placeOf(
  length: number,
  last: number,
  beforeLast: number,
  fourthLast: number,
  middle: number,
): number {
  const hash = Math.imul(last ^ (beforeLast << 8) ^ (fourthLast << 16) ^ (middle << 24) ^ length, 0x2c1b3c6d);
  return (hash ^ (hash >>> 15)) & (textsMax - 1);
}

/** Like `decodeString`, but faster if the string is cached. `view` must cover the same memory as `bytes`. */
export function readText(bytes: Bytes, view: DataView, start: number, end: number): string {
  const length = end - start;
  if (length < lengthMin || length > lengthMax) return decodeString(bytes, start, end);
  const middle = bytes[start + (length >> 1)];
  const place = placeOf(length, bytes[end - 1], bytes[end - 2], bytes[end - 4], middle);
  const known = texts[place];
  if (known.length === length && hasBytes(place * wordsMax, view, start, end)) return known;
  if (!remember(place * wordsMax, view, start, end)) {
    texts[place] = "";
    return decodeString(bytes, start, end);
  }
  return (texts[place] = bytes.latin1Slice(start, end));
}

function hasBytes(first: number, view: DataView, start: number, end: number): boolean {
  let word = first;
  let at = start;
  for (; at + 4 <= end; at += 4, word++) if (view.getInt32(at, true) !== words[word]) return false;
  return at === end || view.getInt32(end - 4, true) === words[word];
}

/** Caches the bytes of a string. Returns false if they are not ASCII. */
function remember(first: number, view: DataView, start: number, end: number): boolean {
  let word = first;
  let at = start;
  let all = view.getInt32(end - 4, true);
  for (; at + 4 <= end; at += 4, word++) all |= words[word] = view.getInt32(at, true);
  if (at < end) words[word] = view.getInt32(end - 4, true);
  return (all & 0x80808080) === 0;
}

/**
 * Encodes a string like `encodeString` and caches it. The path of a create request is written twice: first to
 * the log and then in the reply to the client.
 */
export function writeText(bytes: Bytes, view: DataView, text: string, at: number): number {
  const { length } = text;
  if (length < lengthMin || length > lengthMax) return encodeString(bytes, text, at);
  const place = placeOf(
    length,
    text.charCodeAt(length - 1),
    text.charCodeAt(length - 2),
    text.charCodeAt(length - 4),
    text.charCodeAt(length >> 1),
  );
  if (texts[place] !== text) {
    const written = encodeString(bytes, text, at);
    // One byte per character means that the string is ASCII.
    if (written === length) texts[place] = remember(place * wordsMax, view, at, at + length) ? text : "";
    return written;
  }
  const end = at + length;
  let word = place * wordsMax;
  let to = at;
  for (; to + 4 <= end; to += 4, word++) view.setInt32(to, words[word], true);
  if (to < end) view.setInt32(end - 4, words[word], true);
  return length;
}
