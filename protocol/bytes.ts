import { isLittleEndian } from "./longs.ts";

/*
 * Helpers for copying byte ranges. Most ranges are short, and for those a loop is faster than V8's built-in
 * methods, which also require creating a view of the range.
 */

/** Maximum length of a range that is copied byte by byte. */
const loopBytesMax = 48;
/**
 * Maximum length of a range that is copied word by word. Copying a whole array needs no view, so the built-in
 * method pays off at a lower threshold in that case.
 */
export const wordsBytesMax = 160;

const { set } = Uint8Array.prototype;

/** Copies all of `source` into `target` at offset `at`. */
export function copyAll(source: Uint8Array, target: Uint8Array, at: number): void {
  // With `target.set`, V8 would look up the method on every call, which costs as much as a small copy.
  set.call(target, source, at);
}

/** Copies source[start, end) into `target` at offset `at`. */
export function copyPart(
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  at: number,
): void {
  const size = end - start;
  if (size <= loopBytesMax) {
    for (let i = 0; i < size; i++) target[at + i] = source[start + i];
    return;
  }
  const isWhole = size === source.length;
  const part = isWhole ? source : new Uint8Array(source.buffer, source.byteOffset + start, size);
  copyAll(part, target, at);
}

/** Byte and word views of the same memory. */
export interface WordMemory {
  readonly bytes: Uint8Array;
  /** The 32-bit words, in host byte order. */
  readonly words: Int32Array;
}

/** Bit shift for each byte of a word, in host byte order. */
const [first, second, third, fourth] = isLittleEndian ? [0, 8, 16, 24] : [24, 16, 8, 0];

/** Copies source[start, end) to a word-aligned offset. `at` must be a multiple of four. */
export function copyToWords(
  source: Uint8Array,
  start: number,
  end: number,
  { bytes, words }: WordMemory,
  at: number,
): void {
  const size = end - start;
  const isWhole = size === source.length;
  if (size > (isWhole ? loopBytesMax : wordsBytesMax)) return copyPart(source, start, end, bytes, at);
  let i = start;
  for (let word = at >> 2; i + 4 <= end; word++, i += 4) {
    words[word] =
      (source[i] << first) | (source[i + 1] << second) | (source[i + 2] << third) | (source[i + 3] << fourth);
  }
  for (; i < end; i++) bytes[at + i - start] = source[i];
}
