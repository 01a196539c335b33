import { expect } from "chai";
import fc from "fast-check";
import { browserBuffer } from "../../../../protocol/jute/browserBytes.ts";
import {
  allocateBytes,
  asBytes,
  decodeString,
  getMaxEncodedLength,
  encodeString,
} from "../../../../protocol/jute/strings.ts";

describe("the Jute string codec in a browser", () => {
  const toBrowserBuffer = ({ buffer, byteOffset, byteLength }: Uint8Array) =>
    browserBuffer.from(buffer, byteOffset, byteLength);

  it("decodes strings the same way as in Node", () => {
    const utf8Arbitrary = fc.string({ unit: "binary" }).map((text) => Buffer.from(text));
    fc.assert(
      fc.property(fc.oneof(utf8Arbitrary, fc.uint8Array({ maxLength: 40 })), (bytes) => {
        const expected = decodeString(asBytes(bytes), 0, bytes.length);
        expect(decodeString(toBrowserBuffer(bytes), 0, bytes.length)).to.equal(expected);
      }),
    );
  });

  it("decodes long strings the same way as in Node", () => {
    const patterns = ["abc", "\ufeffé😀", Buffer.of(0x61, 0xed, 0xa0, 0x80, 0x9f, 0xff)];
    for (const pattern of patterns)
      for (const length of [1023, 1024, 1025, 2048, 2049, 180_000]) {
        const bytes = Buffer.concat([Buffer.from("<"), Buffer.alloc(length, pattern), Buffer.from(">")]);
        const browserBytes = toBrowserBuffer(bytes);
        const end = 1 + length;
        expect(decodeString(browserBytes, 1, end)).to.equal(decodeString(asBytes(bytes), 1, end));
        expect(browserBytes.latin1Slice(1, end)).to.equal(bytes.toString("latin1", 1, end));
      }
  });

  it("encodes strings the same way as in Node", () => {
    const codeUnitsArbitrary = fc.array(fc.integer({ min: 0, max: 0xffff }), { maxLength: 40 });
    fc.assert(
      fc.property(
        fc.oneof(
          fc.string(),
          codeUnitsArbitrary.map((codeUnits) => String.fromCharCode(...codeUnits)),
        ),
        (text) => {
          const expected = allocateBytes(getMaxEncodedLength(text));
          const actual = browserBuffer.allocUnsafeSlow(expected.length);
          expect(encodeString(actual, text, 0)).to.equal(encodeString(expected, text, 0));
          expect([...actual]).to.deep.equal([...expected]);
        },
      ),
    );
  });
});
