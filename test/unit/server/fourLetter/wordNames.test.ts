import { expect } from "chai";
import fc from "fast-check";
import { FOUR_LETTER_WORDS, parseWhitelist, wordOf } from "../../../../src/server/fourLetter/wordNames.ts";

describe("wordOf", () => {
  it("recognizes all 18 commands by the integer value of their bytes", () => {
    expect(FOUR_LETTER_WORDS).to.have.length(18);
    for (const word of FOUR_LETTER_WORDS) expect(wordOf(Buffer.from(word).readInt32BE())).to.equal(word);
  });

  it("recognizes the telnet interrupt, signed and unsigned", () => {
    expect(wordOf(0xfff4fffd)).to.equal("telnet close");
    expect(wordOf(0xfff4fffd | 0)).to.equal("telnet close");
  });

  it("does not recognize uppercase, reordered or truncated commands", () => {
    for (const text of ["RUOK", "kour", "ruo\n"])
      expect(wordOf(Buffer.from(text).readInt32BE()), text).to.equal(null);
    fc.assert(fc.property(fc.integer({ min: 0, max: 0xfffff }), (length) => wordOf(length) === null));
  });
});

describe("parseWhitelist", () => {
  const cases: [list: string | null, readOnly: boolean, enabled: string[]][] = [
    [null, false, ["srvr"]],
    ["", false, ["srvr"]],
    [" ruok , stat,", false, ["ruok", "srvr", "stat"]],
    ["ruok", true, ["isro", "ruok", "srvr"]],
    ["nope", false, ["nope", "srvr"]],
    ["ruok, *", false, [...FOUR_LETTER_WORDS, "telnet close"]],
  ];
  for (const [list, readOnly, enabled] of cases) {
    it(`${list === null ? "unset" : `"${list}"`}${readOnly ? " in read-only mode" : ""}`, () => {
      expect([...parseWhitelist(list, readOnly)]).to.have.members(enabled);
    });
  }
});
