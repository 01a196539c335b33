import { expect } from "chai";
import fc from "fast-check";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { allocateBytes, asBytes, decodeString, encodeString } from "../../../../protocol/jute/strings.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { toHex } from "../roundTrip.ts";

/**
 * Strings that differ in only a few positions, so that most of them collide in the cache. Some are not ASCII.
 */
const text = fc
  .tuple(
    fc.constantFrom("", "/", "/a/very/long/path/that/is/not/remembered".repeat(4), "/path/of/a/znode"),
    fc.constantFrom("", "b", "bc", "ü", "x€", "\ufffd", "bcd"),
    fc.constantFrom("", "/locks/n-0000000012", "012345678", "/", "é"),
  )
  .map((parts) => parts.join(""));

describe("cached strings", () => {
  it("are encoded and decoded like uncached strings, regardless of what preceded them", () => {
    fc.assert(
      fc.property(fc.array(fc.tuple(text, fc.nat(3)), { maxLength: 40 }), (texts) => {
        for (const [each, start] of texts) {
          const bytes = allocateBytes(each.length * 3);
          const expected = toHex(bytes.subarray(0, encodeString(bytes, each, 0)));

          const writer = new JuteWriter(16);
          writer.writeBytes(new Uint8Array(start));
          writer.writeString(each);
          expect(toHex(writer.view(start + 4))).to.equal(expected);

          const reader = new JuteReader(writer.view(), start);
          expect(reader.readString()).to.equal(each);
          expect(reader.remaining).to.equal(0);
        }
      }),
    );
  });

  it("never mask malformed bytes", () => {
    fc.assert(
      fc.property(
        fc.array(fc.constantFrom(0x2f, 0x61, 0x80, 0xef, 0xbf, 0xbd), { maxLength: 12 }),
        (units) => {
          const bytes = asBytes(Uint8Array.from([...units, ...units]));
          const half = decodeString(bytes, 0, units.length);
          const reader = new JuteReader(bytes);
          expect([reader.readText(units.length), reader.readText(units.length)]).to.deep.equal([half, half]);
          const writer = new JuteWriter();
          writer.writeString(half);
          expect(new JuteReader(writer.view()).readString()).to.equal(half);
        },
      ),
    );
  });
});
