import { expect } from "chai";
import { changedText, fieldText, firstLineEnd } from "../../../src/console/znode/lineEnds.ts";

describe("line endings", () => {
  it("are preserved around an edit", () => {
    const mixed = "one\r\ntwo\nthree\r\n";
    const change = (from: string, to: string): string => {
      const field = fieldText(mixed).replace(from, () => to);
      const text = changedText(mixed, field, "\r\n");
      expect(fieldText(text)).to.equal(field);
      return text;
    };
    expect(change("", "")).to.equal(mixed);
    expect(change("two", "2")).to.equal("one\r\n2\nthree\r\n");
    expect(change("one\n", "")).to.equal("two\nthree\r\n");
    expect(change("two\n", "two\nand\n")).to.equal("one\r\ntwo\nand\r\nthree\r\n");
    expect(change("one\ntwo\nthree\n", "")).to.equal("");
    expect(change("three\n", "three\n\n\n")).to.equal(`${mixed}\r\n\r\n`);
  });

  it("stay consistent with the edited text after any change", () => {
    const pieces = ["a", "\r\n", "\n"];
    const texts = [
      "",
      ...pieces,
      ...pieces.flatMap((one) => pieces.flatMap((two) => pieces.map((b) => one + two + b))),
    ];
    for (const before of texts)
      for (const after of texts)
        for (const end of ["\n", "\r\n"] as const)
          expect(fieldText(changedText(before, fieldText(after), end))).to.equal(fieldText(after));
  });

  it("of new lines match the first line", () => {
    const end = (text: string): string => firstLineEnd(new TextEncoder().encode(text));
    expect(["a\r\nb\n", "a\nb\r\n", "a", "", "\n"].map(end)).to.deep.equal(["\r\n", "\n", "\n", "\n", "\n"]);
  });
});
