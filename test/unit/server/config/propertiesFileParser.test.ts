import { expect } from "chai";
import fc from "fast-check";
import { parseJavaProperties } from "../../../../src/server/config/propertiesFileParser.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";

function parseEntries(text: string): [string, string, number][] {
  return parseJavaProperties(Buffer.from(text, "latin1")).map(({ key, value, line }) => [key, value, line]);
}

describe("parseJavaProperties", () => {
  const cases: [string, string, [string, string, number][]][] = [
    ["parses a simple entry", "a=b\n", [["a", "b", 1]]],
    ["parses a last line without a line ending", "a=b", [["a", "b", 1]]],
    [
      "accepts =, : and whitespace as separators",
      "a:b\nc d\ne\t=\tf\ng  :  h\ni",
      [
        ["a", "b", 1],
        ["c", "d", 2],
        ["e", "f", 3],
        ["g", "h", 4],
        ["i", "", 5],
      ],
    ],
    [
      "treats a second separator as part of the value",
      "a==b\nc : = d\ne = :f",
      [
        ["a", "=b", 1],
        ["c", "= d", 2],
        ["e", ":f", 3],
      ],
    ],
    [
      "skips comments and empty lines",
      "# x=y\n  ! z\n\n \t\n a = b # no comment here",
      [["a", "b # no comment here", 5]],
    ],
    [
      "accepts CR, CRLF and LF line endings",
      "a=1\rb=2\r\nc=3\n",
      [
        ["a", "1", 1],
        ["b", "2", 2],
        ["c", "3", 3],
      ],
    ],
    [
      "joins continued lines",
      "a=b\\\n   c\\\r\n\td\ne=f",
      [
        ["a", "bcd", 1],
        ["e", "f", 4],
      ],
    ],
    [
      "does not continue a line that ends in an even number of backslashes",
      "a=b\\\\\nc=d",
      [
        ["a", "b\\", 1],
        ["c", "d", 2],
      ],
    ],
    [
      "ends a continuation at an empty line",
      "a=b\\\n\nc=d",
      [
        ["a", "b", 1],
        ["c", "d", 3],
      ],
    ],
    ["does not treat a continuation line that starts with # as a comment", "a=b\\\n#c", [["a", "b#c", 1]]],
    ["ignores a trailing backslash in a comment", "#a\\\nb=c", [["b", "c", 2]]],
    ["ignores a continuation at the end of the file", "a=b\\", [["a", "b", 1]]],
    ["skips a comment after a line with only a backslash", "\\\n#c\na=b", [["a", "b", 3]]],
    ["parses a file that contains only a backslash", "\\", [["", "", 1]]],
    ["allows a continuation inside a key", "a\\\nb=c", [["ab", "c", 1]]],
    ["decodes escape sequences", "a\\=b\\ c=\\t\\n\\r\\f\\\\\\q\\:", [["a=b c", "\t\n\r\f\\q:", 1]]],
    ["decodes Unicode escapes", "\\u0061\\u00e4=\\u20AC", [["aä", "€", 1]]],
    ["decodes bytes as Latin-1", "a=\xe4", [["a", "ä", 1]]],
    ["preserves trailing whitespace", "a=b  ", [["a", "b  ", 1]]],
    ["accepts an empty key", "=b", [["", "b", 1]]],
    [
      "keeps the first position and the last value of a duplicate key",
      "a=1\nb=2\na=3",
      [
        ["a", "3", 3],
        ["b", "2", 2],
      ],
    ],
  ];
  for (const [name, text, expected] of cases) {
    it(name, () => expect(parseEntries(text)).to.deep.equal(expected));
  }

  it("reports the lines that a duplicate key overrides", () => {
    const [entry] = parseJavaProperties(Buffer.from("a=1\na=2\na=3"));
    expect(entry.overriddenLines).to.deep.equal([1, 2]);
  });

  for (const text of ["b=c\na=\\u12", "b=c\na=\\u12x4", "b=c\na\\u=1"]) {
    it(`rejects ${JSON.stringify(text)}`, () => {
      expect(() => parseEntries(text))
        .to.throw(ZabraError)
        .with.property("line", 2);
    });
  }

  it("omits the value from error messages because it may be a password", () => {
    expect(() => parseEntries("password=open\\usesame")).to.throw(ZabraError, /^(?!.*sesa)/);
  });

  it("round-trips any escaped key and value", () => {
    const escape = (text: string) =>
      text.replace(/[^a-z]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
    fc.assert(
      fc.property(fc.string({ unit: "binary" }), fc.string({ unit: "binary" }), (key, value) => {
        const text = `${escape(key)}=${escape(value)}`;
        expect(parseEntries(text)).to.deep.equal([[key, value, 1]]);
      }),
    );
  });
});
