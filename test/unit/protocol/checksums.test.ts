import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import * as zlib from "node:zlib";
import { expect } from "chai";
import fc from "fast-check";
import { adler32, computeWordsCrc32, crc32, signedCrc32 } from "../../../protocol/checksums.ts";
import { checksumsWasmBase64 } from "../../../protocol/checksumsWasm.ts";
import { assemble } from "../../../scripts/assemble.mjs";

/** Reference implementation from RFC 1950, section 8.2, which applies the modulus after every byte. */
function naiveAdler32(bytes: Uint8Array, seed = 1): number {
  let [a, b] = [seed & 0xffff, seed >>> 16];
  for (const byte of bytes) {
    a = (a + byte) % 65521;
    b = (b + a) % 65521;
  }
  return b * 65536 + a;
}

/** Bit-by-bit reference implementation from RFC 1952, section 8. */
function naiveCrc32(bytes: Uint8Array, seed = 0): number {
  let crc = ~seed;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
  }
  return ~crc >>> 0;
}

const checkInput = new TextEncoder().encode("123456789");

/** Input lengths at and around multiples of the checksum loops' unroll factor and block size. */
const boundaryLengths = [
  0, 1, 2, 3, 4, 5, 7, 8, 9, 47, 48, 49, 3800, 3801, 5551, 5552, 5553, 9599, 9600, 11_104, 65_521, 100_003,
];

for (const [name, checksum, referenceChecksum, checkValue] of [
  ["adler32", adler32, naiveAdler32, 0x091e01de],
  ["crc32", crc32, naiveCrc32, 0xcbf43926],
] as const) {
  describe(name, () => {
    it("returns the standard check value for 123456789", () => {
      expect(checksum(checkInput, 0, checkInput.length)).to.equal(checkValue);
    });

    it("matches the reference implementation for repeated bytes at boundary lengths", () => {
      for (const length of boundaryLengths) {
        for (const fillByte of [0, 0x5a, 0xff]) {
          const bytes = new Uint8Array(length).fill(fillByte);
          expect(checksum(bytes, 0, length), `${length} bytes of value ${fillByte}`).to.equal(
            referenceChecksum(bytes),
          );
        }
      }
    });

    it("matches the reference implementation on long ranges that continue a checksum", () => {
      const bytes = randomBytes(100_000);
      const expected = referenceChecksum(bytes);
      fc.assert(
        fc.property(fc.nat(bytes.length), (split) => {
          expect(checksum(bytes, split, bytes.length, checksum(bytes, 0, split))).to.equal(expected);
        }),
      );
    });

    it("matches the reference implementation on any range of any input", () => {
      fc.assert(
        fc.property(
          fc.uint8Array({ maxLength: 300, size: "max" }),
          fc.nat(300),
          fc.nat(300),
          (bytes, from, size) => {
            const start = Math.min(from, bytes.length);
            const end = Math.min(start + size, bytes.length);
            expect(checksum(bytes, start, end)).to.equal(referenceChecksum(bytes.subarray(start, end)));
          },
        ),
      );
    });

    it("can be computed incrementally by passing the previous checksum as the seed", () => {
      fc.assert(
        fc.property(fc.uint8Array({ maxLength: 600, size: "max" }), fc.nat(600), (bytes, offset) => {
          const splitOffset = Math.min(offset, bytes.length);
          const prefixChecksum = checksum(bytes, 0, splitOffset);
          expect(checksum(bytes, splitOffset, bytes.length, prefixChecksum)).to.equal(
            checksum(bytes, 0, bytes.length),
          );
        }),
      );
    });
  });
}

describe("crc32", () => {
  it("returns the same checksum for an Int32Array range as for its bytes", () => {
    const bytes = Uint8Array.from({ length: 256 }, (_, i) => i * 37);
    const words = new Int32Array(bytes.buffer);
    for (let from = 0; from < 4; from++)
      for (let to = from; to <= words.length; to++)
        expect(computeWordsCrc32(words, from, to, 5), `words ${from}..${to}`).to.equal(
          signedCrc32(bytes, from * 4, to * 4, 5),
        );
  });

  it("matches zlib's crc32", function () {
    // `zlib.crc32` was added in Node 20.15.
    if (zlib.crc32 === undefined) {
      process.stdout.write("skipped: this Node version has no zlib.crc32\n");
      this.skip();
    }
    fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 5000 }),
        (bytes) => crc32(bytes, 0, bytes.length) === zlib.crc32(bytes),
      ),
    );
  });
});

describe("adler32", () => {
  it("does not overflow if both sums start at their maximum and every byte is 255", () => {
    const seed = ((65520 << 16) | 65520) >>> 0;
    for (const length of [3792, 3799, 3800, 3801, 7600, 20_000]) {
      const bytes = new Uint8Array(length).fill(0xff);
      expect(adler32(bytes, 0, length, seed), `${length} bytes`).to.equal(naiveAdler32(bytes, seed));
    }
  });

  it("matches the reference implementation on long ranges that are not word-aligned", () => {
    fc.assert(
      fc.property(
        fc.infiniteStream(fc.nat(255)),
        fc.nat(0xffff),
        fc.nat(9),
        (stream, extraLength, offset) => {
          const bytes = Uint8Array.from(
            { length: 5000 + extraLength },
            () => stream.next().value ?? 0,
          ).subarray(offset % 4);
          const [start, end] = [offset, bytes.length - (extraLength % 5)];
          const seed = adler32(bytes, 0, start);
          expect(adler32(bytes, start, end, seed)).to.equal(naiveAdler32(bytes.subarray(0, end)));
        },
      ),
      { numRuns: 30 },
    );
  });

  it("matches the checksum that zlib appends to a deflated stream", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 20_000, size: "max" }), (bytes) => {
        const stream = zlib.deflateSync(bytes, { level: 0 });
        expect(adler32(bytes, 0, bytes.length)).to.equal(stream.readUInt32BE(stream.length - 4));
      }),
      { numRuns: 30 },
    );
  });
});

describe("checksums.wat", () => {
  const readProtocolFile = (name: string): string =>
    readFileSync(new URL(`../../../protocol/${name}`, import.meta.url), "utf8");

  it("assembles to the binary in protocol/checksumsWasm.ts (npm run assemble)", async () => {
    expect(await assemble(readProtocolFile("checksums.wat"))).to.equal(checksumsWasmBase64);
  });

  it("produces the same results as the JavaScript fallback", async () => {
    const { WebAssembly: originalWebAssembly } = globalThis as { WebAssembly?: unknown };
    let fallback: typeof import("../../../protocol/checksums.ts");
    try {
      Reflect.set(globalThis, "WebAssembly", undefined);
      fallback = (await import(
        `${new URL("../../../protocol/checksums.ts", import.meta.url).href}?plain`
      )) as typeof fallback;
    } finally {
      Reflect.set(globalThis, "WebAssembly", originalWebAssembly);
    }
    const bytes = Uint8Array.from({ length: 20_000 }, (_, i) => i * 37);
    expect(fallback.adler32).to.not.equal(adler32);
    expect(fallback.adler32(bytes, 3, 19_998)).to.equal(adler32(bytes, 3, 19_998));
    expect(fallback.crc32(bytes, 3, 19_998)).to.equal(crc32(bytes, 3, 19_998));
  });
});
