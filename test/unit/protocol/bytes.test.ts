import { expect } from "chai";
import fc from "fast-check";
import { copyPart, copyToWords } from "../../../protocol/bytes.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";

const room = 320;

describe("byte range copies", () => {
  const parts = fc.tuple(fc.uint8Array({ maxLength: 300, size: "max" }), fc.nat(300), fc.nat(300), fc.nat(4));

  it("contain exactly the bytes of the range, for any length and array type", () => {
    fc.assert(
      fc.property(parts, ([bytes, one, other, word]) => {
        const [start, end] = [Math.min(one, other), Math.max(one, other)].map((edge) =>
          Math.min(edge, bytes.length),
        );
        const expected = Buffer.alloc(room, 0xee);
        expected.set(bytes.subarray(start, end), word * 4);
        for (const source of [bytes, Buffer.concat([Buffer.alloc(3), bytes]).subarray(3)]) {
          const target = new Uint8Array(room).fill(0xee);
          copyPart(source, start, end, target, word * 4);
          expect(expected.equals(target), `${start} to ${end} of ${bytes.length}`).to.equal(true);
          const memory = { bytes: new Uint8Array(room).fill(0xee), words: new Int32Array(0) };
          memory.words = new Int32Array(memory.bytes.buffer);
          copyToWords(source, start, end, memory, word * 4);
          expect(expected.equals(memory.bytes), `${start} to ${end} in words`).to.equal(true);
        }
      }),
    );
  });
});

describe("JuteWriter", () => {
  it("writes 32-bit words as passed by programs that use the codec", () => {
    const writer = new JuteWriter(1);
    writer.writeWords(new Int32Array(Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12).buffer), 1, 7);
    expect([...writer.view()]).to.deep.equal([5, 6, 7, 8, 9, 10, 11]);
  });
});
