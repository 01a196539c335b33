import { checksumsWasmBase64 } from "./checksumsWasm.ts";
import { copyRange } from "./copyBytes.ts";
import { writeCachedString } from "./jute/stringCache.ts";
import { allocateBytes, allocateUninitialized, asBytes, type Bytes } from "./jute/strings.ts";
import { isLittleEndian } from "./zxidAndHex.ts";

/*
 * Checksums compatible with java.util.zip: Adler-32 for transaction logs and CRC-32 for the tree digest.
 * Longer inputs are copied into a WebAssembly module (checksums.wat), which is two to six times as fast as
 * the JavaScript implementation.
 */

interface WasmMemory {
  readonly buffer: ArrayBuffer;
}

interface WasmExports {
  /**
   * Both functions return the signed checksum of [offset, end) in the module's memory. `seed` is the checksum
   * of the preceding bytes.
   */
  adler32(offset: number, end: number, seed: number): number;
  crc32(offset: number, end: number, seed: number): number;
  fold(offset: number, end: number): void;
}

/**
 * The subset of the WebAssembly API used here. WebAssembly may be unavailable (--jitless), and the CPU may
 * not support SIMD.
 */
declare const WebAssembly: {
  readonly Module: new (binary: Uint8Array) => object;
  readonly Memory: new (size: { readonly initial: number }) => WasmMemory;
  readonly Instance: new (
    module: object,
    imports: { readonly with: { readonly memory: WasmMemory } },
  ) => { readonly exports: unknown };
};
declare function atob(text: string): string;

function compileModule(): object | null {
  try {
    return new WebAssembly.Module(Uint8Array.from(atob(checksumsWasmBase64), (char) => char.charCodeAt(0)));
  } catch {
    return null;
  }
}

/** The compiled module, or null if this process cannot run the module or allocate memory for it. */
let compiledModule = isLittleEndian ? compileModule() : null;
const wasmPageBytes = 1 << 16;

/** Instantiates the module with at least `bytes` of zeroed memory. Returns null on failure. */
function instantiateModule(
  bytes: number,
): { readonly wasm: WasmExports; readonly memory: ArrayBuffer } | null {
  if (compiledModule === null) return null;
  try {
    const memory = new WebAssembly.Memory({ initial: Math.ceil(bytes / wasmPageBytes) });
    const { exports } = new WebAssembly.Instance(compiledModule, { with: { memory } });
    return { wasm: exports as WasmExports, memory: memory.buffer };
  } catch {
    // Do not retry. When address space is limited, each failed allocation costs a full garbage collection.
    compiledModule = null;
    return null;
  }
}

const sharedInstance = instantiateModule(wasmPageBytes);
const wasm = sharedInstance?.wasm ?? null;
const memory = sharedInstance?.memory ?? new ArrayBuffer(wasmPageBytes);
const crcTableLength = 256;

/**
 * Returns `count` CRC lookup tables. Table k gives the contribution of a byte that is followed by k more
 * bytes.
 */
export function createCrcTables(count: number): Int32Array[] {
  const tables = Array.from({ length: count }, () => new Int32Array(crcTableLength));
  for (let n = 0; n < crcTableLength; n++) {
    let c = n;
    for (let k = 0; k < 8; k++) c = c & 1 ? (c >>> 1) ^ 0xedb88320 : c >>> 1;
    tables[0][n] = c;
  }
  for (let k = 1; k < count; k++) {
    for (let n = 0; n < crcTableLength; n++) {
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
const crcTables = createCrcTables(16);
// Give the WebAssembly module its own copy of the tables. The JavaScript code is twice as slow if it reads
// them from the module's memory.
crcTables.forEach((table, k) => new Int32Array(memory).set(table, k * crcTableLength));

const [crc0, crc1, crc2, crc3, crc4, crc5, crc6, crc7] = crcTables;

/** Offset of the input chunk in the module's memory, directly after the tables. */
const chunkOffset = crcTables.length * crcTableLength * 4;
/**
 * Maximum chunk size per call, chosen so that the Adler-32 sums fit in 32 bits even with the largest initial
 * values.
 */
const maxChunkBytes = 5552;
const wasmChunk = new Uint8Array(memory, chunkOffset, maxChunkBytes);

/**
 * Minimum input sizes for using WebAssembly. Copying a subrange requires an extra view, so its threshold is
 * higher.
 */
const minWasmArrayBytes = 48;
const minWasmRangeBytes = 128;

function shouldUseWasm(bytes: Uint8Array, size: number): boolean {
  return size >= minWasmRangeBytes || (size >= minWasmArrayBytes && size === bytes.length);
}

/**
 * Copies bytes[start, end) to `chunkOffset` in the module's memory and returns the end offset of the copy.
 */
function copyToWasmMemory(bytes: Uint8Array, start: number, end: number): number {
  const size = end - start;
  copyRange(bytes, start, end, wasmChunk, 0);
  return chunkOffset + size;
}

/** Returns the unsigned Adler-32 of bytes[start, end). `seed` is the checksum of the preceding bytes. */
export function adler32(bytes: Uint8Array, start: number, end: number, seed = 1): number {
  if (wasm === null || !shouldUseWasm(bytes, end - start)) return computeAdler32(bytes, start, end, seed);
  let sum = seed;
  for (let offset = start; offset < end; offset += maxChunkBytes)
    sum = wasm.adler32(
      chunkOffset,
      copyToWasmMemory(bytes, offset, Math.min(offset + maxChunkBytes, end)),
      sum,
    );
  return sum >>> 0;
}

/** A buffer allocated in WebAssembly memory, so that its contents can be checksummed without a copy. */
export class ChecksumBuffer {
  readonly bytes: Bytes;
  readonly #wasm: WasmExports | null;

  constructor(size: number) {
    const instance = instantiateModule(size);
    this.#wasm = instance?.wasm ?? null;
    this.bytes =
      instance === null ? allocateUninitialized(size) : asBytes(new Uint8Array(instance.memory, 0, size));
  }

  /** Returns the signed Adler-32 of [start, end). */
  adler32(start: number, end: number): number {
    if (this.#wasm === null) return adler32(this.bytes, start, end) | 0;
    let sum = 1;
    for (let offset = start; offset < end; offset += maxChunkBytes)
      sum = this.#wasm.adler32(offset, Math.min(offset + maxChunkBytes, end), sum);
    return sum;
  }
}

const adlerModulus = 65521;
/**
 * Maximum number of bytes between modulo reductions, chosen so that the second Adler-32 sum fits in 31 bits
 * even with the largest initial value.
 */
const adlerBlockBytes = 3800;

function computeAdler32(bytes: Uint8Array, start: number, end: number, seed: number): number {
  let a = seed & 0xffff;
  let b = seed >>> 16;
  let i = start;
  while (i < end) {
    const blockEnd = Math.min(i + adlerBlockBytes, end);
    // Unrolling eight times with 32-bit arithmetic is 1.5 times as fast as a plain loop on 64 MiB inputs. The
    // gain is larger on 300-byte inputs.
    for (; i + 8 <= blockEnd; i += 8) {
      b = (b + (a = (a + bytes[i]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 1]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 2]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 3]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 4]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 5]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 6]) | 0)) | 0;
      b = (b + (a = (a + bytes[i + 7]) | 0)) | 0;
    }
    for (; i < blockEnd; i++) b = (b + (a = (a + bytes[i]) | 0)) | 0;
    a %= adlerModulus;
    b %= adlerModulus;
  }
  return ((b << 16) | a) >>> 0;
}

/** Returns the unsigned CRC-32 of bytes[start, end). `seed` is the checksum of the preceding bytes. */
export function crc32(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  return signedCrc32(bytes, start, end, seed) >>> 0;
}

/** Like `crc32`, but returns a signed value, because V8 heap-allocates integers of 2 ** 31 and above. */
export function signedCrc32(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  if (wasm === null || !shouldUseWasm(bytes, end - start)) return computeCrc32(bytes, start, end, seed);
  if (end - start >= minFoldedBytes) return computeFoldedCrc32(wasm, bytes, start, end, seed);
  let crc = seed;
  for (let offset = start; offset < end; offset += maxChunkBytes)
    crc = wasm.crc32(
      chunkOffset,
      copyToWasmMemory(bytes, offset, Math.min(offset + maxChunkBytes, end)),
      crc,
    );
  return crc;
}

const foldWordBytes = 16;
const foldRemainderBytes = 300 * foldWordBytes;
const minFoldedBytes = 2 * foldRemainderBytes;
/** Small enough for the window to stay in the CPU's first-level cache. */
const maxFoldStepBytes = 24 * 1024;
const foldWindow = new Uint8Array(memory, chunkOffset, foldRemainderBytes + maxFoldStepBytes);

/**
 * The CRC-32 polynomial divides x^300 + x^155 + x^117 + x^89 + 1, also if x stands for a whole word (Russell,
 * "Chorba: A novel CRC32 implementation", 2024). The first word of the input can therefore be dropped after
 * XORing it into four later words. Only the last 300 words need the lookup tables.
 */
function computeFoldedCrc32(
  module: WasmExports,
  bytes: Uint8Array,
  start: number,
  end: number,
  seed: number,
): number {
  const wordsEnd = end - ((end - start) % foldWordBytes);
  copyRange(bytes, start, start + foldRemainderBytes, foldWindow, 0);
  // Move the initial state into the input, so that the dropped words leave the state at zero.
  for (let i = 0; i < 4; i++) foldWindow[i] ^= ~seed >> (8 * i);
  for (let offset = start + foldRemainderBytes; offset < wordsEnd; offset += maxFoldStepBytes) {
    const size = Math.min(wordsEnd - offset, maxFoldStepBytes);
    copyRange(bytes, offset, offset + size, foldWindow, foldRemainderBytes);
    module.fold(chunkOffset, chunkOffset + size);
    foldWindow.copyWithin(0, size, size + foldRemainderBytes);
  }
  return computeCrc32(bytes, wordsEnd, end, module.crc32(chunkOffset, chunkOffset + foldRemainderBytes, ~0));
}

function computeCrc32(bytes: Uint8Array, start: number, end: number, seed: number): number {
  let c = ~seed;
  let i = start;
  for (; i + 8 <= end; i += 8) {
    c ^= bytes[i] | (bytes[i + 1] << 8) | (bytes[i + 2] << 16) | (bytes[i + 3] << 24);
    const partialCrc = crc7[c & 0xff] ^ crc6[(c >>> 8) & 0xff] ^ crc5[(c >>> 16) & 0xff] ^ crc4[c >>> 24];
    c = partialCrc ^ crc3[bytes[i + 4]] ^ crc2[bytes[i + 5]] ^ crc1[bytes[i + 6]] ^ crc0[bytes[i + 7]];
  }
  for (; i < end; i++) c = crc0[(c ^ bytes[i]) & 0xff] ^ (c >>> 8);
  return ~c;
}

/**
 * Returns the CRC-32 of the in-memory bytes of words[start, end), about 1.5 times as fast as `signedCrc32`.
 * `words` must span its entire buffer.
 */
export function computeWordsCrc32(words: Int32Array, start: number, end: number, seed: number): number {
  if (!isLittleEndian) return signedCrc32(new Uint8Array(words.buffer), start * 4, end * 4, seed);
  let c = ~seed;
  let i = start;
  for (; i + 2 <= end; i += 2) {
    c ^= words[i];
    const nextWord = words[i + 1];
    const partialCrc = crc7[c & 0xff] ^ crc6[(c >>> 8) & 0xff] ^ crc5[(c >>> 16) & 0xff] ^ crc4[c >>> 24];
    c =
      partialCrc ^
      crc3[nextWord & 0xff] ^
      crc2[(nextWord >>> 8) & 0xff] ^
      crc1[(nextWord >>> 16) & 0xff] ^
      crc0[nextWord >>> 24];
  }
  if (i < end) {
    c ^= words[i];
    c = crc3[c & 0xff] ^ crc2[(c >>> 8) & 0xff] ^ crc1[(c >>> 16) & 0xff] ^ crc0[c >>> 24];
  }
  return ~c;
}

let scratchBytes = allocateBytes(1024);
let scratchView = new DataView(scratchBytes.buffer);

/** Returns the signed CRC-32 of a string's wire encoding. */
export function computeStringCrc32(text: string): number {
  if (text.length * 3 > scratchBytes.length) {
    scratchBytes = allocateBytes(text.length * 3);
    scratchView = new DataView(scratchBytes.buffer);
  }
  return signedCrc32(scratchBytes, 0, writeCachedString(scratchBytes, scratchView, text, 0));
}
