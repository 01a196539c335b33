import { expect } from "chai";
import { visibleText } from "../../../src/core/visibleText.ts";

describe("visibleText", () => {
  for (const [what, text, expected] of [
    ["ordinary text of any language", "/data/é ü 数据 данные 😀", "/data/é ü 数据 данные 😀"],
    ["line ends and tabs", "a\r\n\tb", String.raw`a\r\n\tb`],
    [
      "control characters, also of the second kind",
      "\u0000\u001b[2J\u007f\u0085\u009b",
      String.raw`\u0000\u001b[2J\u007f\u0085\u009b`,
    ],
    ["line separators", "\u2028\u2029", String.raw`\u2028\u2029`],
    ["marks of direction", "\u202e\u2066\u2069\u200f\u061c", String.raw`\u202e\u2066\u2069\u200f\u061c`],
    ["marks without a width", "\u200b\u2060\ufeff\u00ad\u3164", String.raw`\u200b\u2060\ufeff\u00ad\u3164`],
    ["what lies beyond 16 bits", "\u{e0041}", String.raw`\udb40\udc41`],
    ["half of a pair", "\ud800", String.raw`\ud800`],
  ] as const) {
    it(`renders ${what}`, () => expect(visibleText(text)).to.equal(expected));
  }

  it("leaves the characters that the caller exempts unescaped", () =>
    expect(visibleText("a\tb\u202e\n", "\t\n")).to.equal("a\tb\\u202e\n"));
});
