import { copyPart } from "./bytes.ts";
import { checksumsCode } from "./checksumsCode.ts";
import { writeText } from "./jute/textCache.ts";
import { allocateBytes, allocateUnwritten, asBytes, type Bytes } from "./jute/strings.ts";
import { isLittleEndian } from "./longs.ts";

/*
 * Checksums compatible with java.util.zip: Adler-32 for transaction logs and CRC-32 for the tree digest.
 * Longer inputs are copied into the memory of a WebAssembly module (checksums.wat), which takes between one
 * sixth and one half of the time of the JavaScript implementation.
 */

interface Memory {
  readonly buffer: ArrayBuffer;
}

interface Machine {
  /**
   * Both functions return the signed checksum of [at, end) in the module's memory. `seed` is the checksum of
   * the preceding bytes.
   */
  adler32(at: number, end: number, seed: number): number;
  crc32(at: number, end: number, seed: number): number;
}

/**
 * The subset of the WebAssembly API used here. WebAssembly may be unavailable (--jitless), and the CPU may
 * not support SIMD.
 */
declare const WebAssembly: {
  readonly Module: new (code: Uint8Array) => object;
  readonly Memory: new (size: { readonly initial: number }) => Memory;
  readonly Instance: new (
    module: object,
    imports: { readonly with: { readonly memory: Memory } },
  ) => { readonly exports: unknown };
};
declare function atob(text: string): string;

function compile(): object | null {
  try {
    return new WebAssembly.Module(Uint8Array.from(atob(checksumsCode), (char) => char.charCodeAt(0)));
  } catch {
    return null;
  }
}

/** The compiled module, or null if this process cannot run it or cannot allocate its memory. */
let code = isLittleEndian ? compile() : null;
const pageBytes = 1 << 16;

/** Instantiates the module with at least `bytes` of zeroed memory. Returns null on failure. */
function startMachine(bytes: number): { readonly machine: Machine; readonly memory: ArrayBuffer } | null {
  if (code === null) return null;
  try {
    const memory = new WebAssembly.Memory({ initial: Math.ceil(bytes / pageBytes) });
    const { exports } = new WebAssembly.Instance(code, { with: { memory } });
    return { machine: exports as Machine, memory: memory.buffer };
  } catch {
    // When address space is limited, V8 runs a full garbage collection before the allocation fails, so do not
    // try again.
    code = null;
    return null;
  }
}

const started = startMachine(pageBytes);
const machine = started?.machine ?? null;
const memory = started?.memory ?? new ArrayBuffer(pageBytes);
const tableEntries = 256;

/**
 * Returns `count` CRC lookup tables. Table k gives the contribution of a byte that is followed by k more
 * bytes.
 */
export function crcEffects(count: number): Int32Array[] {
  const tables = Array.from({ length: count }, () => new Int32Array(tableEntries));
  for (let n = 0; n < tableEntries; n++) {
    let c = n;
    for (let k = 0; k < 8; k++) c = c & 1 ? (c >>> 1) ^ 0xedb88320 : c >>> 1;
    tables[0][n] = c;
  }
  for (let k = 1; k < count; k++) {
    for (let n = 0; n < tableEntries; n++) {
      const previous = tables[k - 1][n];
      tables[k][n] = (previous >>> 8) ^ tables[0][previous & 0xff];
    }
  }
  return tables;
}

/**
 * The WebAssembly module processes 16 bytes per iteration and needs all the tables. The JavaScript functions
 * in this file need only the first eight.
 */
const crcTables = crcEffects(16);
// Give the module its own copy. The JavaScript code is twice as slow if it reads the tables from the module's
// memory.
crcTables.forEach((table, k) => new Int32Array(memory).set(table, k * tableEntries));

const [crc0, crc1, crc2, crc3, crc4, crc5, crc6, crc7] = crcTables;

/** Offset of the input chunk in the module's memory, directly after the tables. */
const pieceAt = crcTables.length * tableEntries * 4;
/**
 * Maximum chunk size per call, chosen so that the Adler-32 sums fit in 32 bits even with the largest initial
 * values.
 */
const pieceBytesMax = 5552;
const piece = new Uint8Array(memory, pieceAt, pieceBytesMax);

/**
 * Minimum sizes that are worth copying into the module. A subrange also needs a view, so its threshold is
 * higher.
 */
const wholeBytesMin = 48;
const partBytesMin = 128;

function isWorthCopying(bytes: Uint8Array, size: number): boolean {
  return size >= partBytesMin || (size >= wholeBytesMin && size === bytes.length);
}

/** Copies bytes[start, end) to `pieceAt` in the module's memory and returns the end offset of the copy. */
function put(bytes: Uint8Array, start: number, end: number): number {
  const size = end - start;
  copyPart(bytes, start, end, piece, 0);
  return pieceAt + size;
}

/** Returns the unsigned Adler-32 of bytes[start, end). `seed` is the checksum of the preceding bytes. */
export function adler32(bytes: Uint8Array, start: number, end: number, seed = 1): number {
  if (machine === null || !isWorthCopying(bytes, end - start)) return adlerOfBytes(bytes, start, end, seed);
  let sum = seed;
  for (let at = start; at < end; at += pieceBytesMax)
    sum = machine.adler32(pieceAt, put(bytes, at, Math.min(at + pieceBytesMax, end)), sum);
  return sum >>> 0;
}

/**
 * Memory that can be checksummed in place. Data written here does not need to be copied to compute its
 * checksum.
 */
export class SummedMemory {
  readonly bytes: Bytes;
  readonly #machine: Machine | null;

  constructor(size: number) {
    const own = startMachine(size);
    this.#machine = own?.machine ?? null;
    this.bytes = own === null ? allocateUnwritten(size) : asBytes(new Uint8Array(own.memory, 0, size));
  }

  /** Returns the signed Adler-32 of [start, end). */
  adler32(start: number, end: number): number {
    if (this.#machine === null) return adler32(this.bytes, start, end) | 0;
    let sum = 1;
    for (let at = start; at < end; at += pieceBytesMax)
      sum = this.#machine.adler32(at, Math.min(at + pieceBytesMax, end), sum);
    return sum;
  }
}

const adlerModulus = 65521;
/**
 * Maximum number of bytes between modulo reductions, chosen so that the second Adler-32 sum fits in 31 bits
 * even with the largest initial value.
 */
const adlerRun = 3800;

function adlerOfBytes(bytes: Uint8Array, start: number, end: number, seed: number): number {
  let a = seed & 0xffff;
  let b = seed >>> 16;
  let i = start;
  while (i < end) {
    const stop = Math.min(i + adlerRun, end);
    // Process eight bytes per iteration with 32-bit arithmetic. This is 1.5 times as fast as a plain loop on
    // 64 MiB, and the gain is larger on 300 bytes.
    for (; i + 8 <= stop; i += 8) {
      b = (b + (a = (a + bytes[i]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 1]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 2]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 3]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 4]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 5]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 6]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 7]) | 0)) | 0;
    }
    for (; i < stop; i++) b = (b + (a = (a + bytes[i]) | 0)) | 0;
    a %= adlerModulus;
    b %= adlerModulus;
  }
  return ((b << 16) | a) >>> 0;
}

/** Returns the unsigned CRC-32 of bytes[start, end). `seed` is the checksum of the preceding bytes. */
export function crc32(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  return signedCrc32(bytes, start, end, seed) >>> 0;
}

/** Like `crc32`, but returns a signed value, because V8 heap-allocates every number of 2 ** 31 or more. */
export function signedCrc32(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  if (machine === null || !isWorthCopying(bytes, end - start)) return crcOfBytes(bytes, start, end, seed);
  let crc = seed;
  for (let at = start; at < end; at += pieceBytesMax)
    crc = machine.crc32(pieceAt, put(bytes, at, Math.min(at + pieceBytesMax, end)), crc);
  return crc;
}

function crcOfBytes(bytes: Uint8Array, start: number, end: number, seed: number): number {
  let c = ~seed;
  let i = start;
  for (; i + 8 <= end; i += 8) {
    c ^= bytes[i] | (bytes[i + 1] << 8) | (bytes[i + 2] << 16) | (bytes[i + 3] << 24);
    const first = crc7[c & 0xff] ^ crc6[(c >>> 8) & 0xff] ^ crc5[(c >>> 16) & 0xff] ^ crc4[c >>> 24];
    c = first ^ crc3[bytes[i + 4]] ^ crc2[bytes[i + 5]] ^ crc1[bytes[i + 6]] ^ crc0[bytes[i + 7]];
  }
  for (; i < end; i++) c = crc0[(c ^ bytes[i]) & 0xff] ^ (c >>> 8);
  return ~c;
}

/**
 * Returns the CRC-32 of the in-memory bytes of words[from, to). Takes two thirds of the time of
 * `signedCrc32`. `words` must span its entire buffer.
 */
export function signedCrc32OfWords(words: Int32Array, from: number, to: number, seed: number): number {
  if (!isLittleEndian) return signedCrc32(new Uint8Array(words.buffer), from * 4, to * 4, seed);
  let c = ~seed;
  let i = from;
  for (; i + 2 <= to; i += 2) {
    c ^= words[i];
    const next = words[i + 1];
    const first = crc7[c & 0xff] ^ crc6[(c >>> 8) & 0xff] ^ crc5[(c >>> 16) & 0xff] ^ crc4[c >>> 24];
    c =
      first ^ crc3[next & 0xff] ^ crc2[(next >>> 8) & 0xff] ^ crc1[(next >>> 16) & 0xff] ^ crc0[next >>> 24];
  }
  if (i < to) {
    c ^= words[i];
    c = crc3[c & 0xff] ^ crc2[(c >>> 8) & 0xff] ^ crc1[(c >>> 16) & 0xff] ^ crc0[c >>> 24];
  }
  return ~c;
}

let textBytes = allocateBytes(1024);
let textView = new DataView(textBytes.buffer);

/** Returns the signed CRC-32 of a string's wire encoding. */
export function signedCrc32OfText(text: string): number {
  if (text.length * 3 > textBytes.length) {
    textBytes = allocateBytes(text.length * 3);
    textView = new DataView(textBytes.buffer);
  }
  return signedCrc32(textBytes, 0, writeText(textBytes, textView, text, 0));
}
