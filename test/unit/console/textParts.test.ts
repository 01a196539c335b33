import { expect } from "chai";
import { isLong, partsOf, shortParts } from "../../../src/console/znode/textParts.ts";

describe("a long text", () => {
  it("is split into parts with a fixed number of lines without losing content", () => {
    for (const text of ["", "a", "a\n", "a\nb", "a\nb\n", "\n\n\n\n\n"]) {
      const parts = partsOf(text, 2);
      expect(parts.join("")).to.equal(text);
      for (const part of parts.slice(0, -1)) expect(part.match(/\n/g)).to.have.lengthOf(2);
    }
  });

  it("is detected by its character count or line count", () => {
    expect(isLong("a\n".repeat(1500))).to.equal(false);
    expect(isLong("\n".repeat(5000))).to.equal(true);
    expect(isLong("a".repeat(60_000))).to.equal(true);
  });
});

describe("a part with very long lines", () => {
  it("is split losslessly, at a line break if possible and never inside a character", () => {
    const text = `first\nx${"😀".repeat(60_000)}`;
    const parts = shortParts(text);
    expect(parts.map((part) => part.length)).to.deep.equal([6, 50_001, 50_000, 20_000]);
    expect(parts.join("")).to.equal(text);
  });
});
