import { isPoisonEnabled, poison } from "../poison.ts";
import { browserBuffer } from "./browserBytes.ts";
import { decodeJvmUtf8, encodeCodeUnits } from "./jvmUtf8.ts";

/**
 * Encodes and decodes strings the way the JVM of a ZooKeeper server does (observed;
 * golden/wire/string_encoding).
 * - Decoding is UTF-8, with each ill-formed sequence replaced by U+FFFD. A three-byte surrogate counts as one
 *   sequence.
 * - Encoding handles each UTF-16 code unit separately, so a code point above U+FFFF takes six bytes (CESU-8).
 *
 * This is the only file in `protocol` that uses Node APIs, because Buffer decodes about three times as fast
 * as TextDecoder. It uses only the methods declared here. In browsers, `browserBytes.ts` provides them.
 */
interface NodeBytes extends Uint8Array {
  utf8Slice(start: number, end: number): string;
  latin1Slice(start: number, end: number): string;
  utf8Write(text: string, offset: number, length: number): number;
}
interface NodeBuffer {
  readonly prototype?: object;
  allocUnsafeSlow(size: number): NodeBytes;
  from(bytes: ArrayBufferLike, offset: number, length: number): NodeBytes;
}
declare const Buffer: NodeBuffer | undefined;

/** Falls back to `browserBuffer` if `Buffer` is missing or is a polyfill without the fast string methods. */
const bufferImpl: NodeBuffer =
  typeof Buffer !== "undefined" && "utf8Slice" in (Buffer.prototype ?? {}) ? Buffer : browserBuffer;

/** A byte array with Node's fast string methods. */
export type Bytes = NodeBytes;

/** Allocates `size` zeroed bytes outside Node's buffer pool, so the memory is not shared with other code. */
export function allocateBytes(size: number): Bytes {
  return bufferImpl.allocUnsafeSlow(size).fill(0) as Bytes;
}

/**
 * Allocates `size` uninitialized bytes outside Node's buffer pool. The caller must not expose unwritten
 * bytes.
 */
export function allocateUninitialized(size: number): Bytes {
  const bytes = bufferImpl.allocUnsafeSlow(size);
  if (isPoisonEnabled) poison(bytes, 0, size);
  return bytes;
}

/** Returns a view of the same memory, with Buffer's fast string methods. */
export function asBytes(bytes: Uint8Array): Bytes {
  return "utf8Slice" in bytes
    ? (bytes as Bytes)
    : bufferImpl.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

const replacementChar = "\ufffd";

/** Decodes `bytes[start, end)` using the JVM's rules. Never throws. */
export function decodeString(bytes: Bytes, start: number, end: number): string {
  let i = start;
  while (i < end && bytes[i] <= 0x7f) i++;
  if (i === end) return bytes.latin1Slice(start, end);
  const text = bytes.utf8Slice(start, end);
  // Node's decoder follows WHATWG, which splits ill-formed input into more sequences than the JVM does.
  return text.includes(replacementChar) ? decodeJvmUtf8(bytes, start, end) : text;
}

/** Returns the maximum number of bytes that `encodeString` can write for `text`. */
export function getMaxEncodedLength(text: string): number {
  return text.length * 3;
}

/**
 * Writes `text` at `offset` and returns the number of bytes written. The caller must reserve
 * `getMaxEncodedLength(text)` bytes.
 */
export function encodeString(bytes: Bytes, text: string, offset: number): number {
  const length = text.length;
  const bytesWritten = bytes.utf8Write(text, offset, length * 3);
  // Most strings are ASCII. Re-encode a string with surrogates, because Node does not write them as CESU-8.
  return bytesWritten === length || !hasSurrogate(text) ? bytesWritten : encodeCodeUnits(bytes, text, offset);
}

function hasSurrogate(text: string): boolean {
  return /[\ud800-\udfff]/.test(text);
}
