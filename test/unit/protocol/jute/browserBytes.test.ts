import { expect } from "chai";
import fc from "fast-check";
import { browserBuffer } from "../../../../protocol/jute/browserBytes.ts";
import {
  allocateBytes,
  asBytes,
  decodeString,
  encodedLengthMax,
  encodeString,
} from "../../../../protocol/jute/strings.ts";

describe("jute: strings in a browser", () => {
  const inBrowser = ({ buffer, byteOffset, byteLength }: Uint8Array) =>
    browserBuffer.from(buffer, byteOffset, byteLength);

  it("are decoded the same way as in Node", () => {
    const texts = fc.string({ unit: "binary" }).map((text) => Buffer.from(text));
    fc.assert(
      fc.property(fc.oneof(texts, fc.uint8Array({ maxLength: 40 })), (bytes) => {
        const expected = decodeString(asBytes(bytes), 0, bytes.length);
        expect(decodeString(inBrowser(bytes), 0, bytes.length)).to.equal(expected);
      }),
    );
  });

  it("are encoded the same way as in Node", () => {
    const units = fc.array(fc.integer({ min: 0, max: 0xffff }), { maxLength: 40 });
    fc.assert(
      fc.property(
        fc.oneof(
          fc.string(),
          units.map((all) => String.fromCharCode(...all)),
        ),
        (text) => {
          const expected = allocateBytes(encodedLengthMax(text));
          const written = browserBuffer.allocUnsafeSlow(expected.length);
          expect(encodeString(written, text, 0)).to.equal(encodeString(expected, text, 0));
          expect([...written]).to.deep.equal([...expected]);
        },
      ),
    );
  });
});
