/** Tests whether a code point belongs to a character class. */
export type CharTest = (code: number) => boolean;

export const isLineEnd: CharTest = (code) =>
  code === 0x0a || code === 0x0d || code === 0x85 || code === 0x2028 || code === 0x2029;

export function range(from: number, to: number): CharTest {
  return (code) => from <= code && code <= to;
}

export function not(test: CharTest): CharTest {
  return (code) => !test(code);
}

export function either(one: CharTest, other: CharTest): CharTest {
  return (code) => one(code) || other(code);
}

/** Makes a test case-insensitive for ASCII letters, like Java's `i` flag. */
export function ofAnyCase(test: CharTest): CharTest {
  return (code) => {
    const other = isAsciiLetter(code) ? code ^ 0x20 : code;
    return test(code) || test(other);
  };
}

const isAsciiLetter = oneOf("A-Za-z");

/**
 * The predefined classes `\d`, `\w` and so on. In Java they match only ASCII, except for the whitespace
 * classes `\h` and `\v`.
 */
export const escapedKinds: Readonly<Record<string, CharTest>> = {
  d: oneOf("0-9"),
  w: oneOf("A-Za-z0-9_"),
  s: oneOf(" \\t-\\r"),
  h: oneOf(" \\t\\xa0\\u1680\\u180e\\u2000-\\u200a\\u202f\\u205f\\u3000"),
  v: oneOf("\\n-\\r\\x85\\u2028\\u2029"),
};

/** Java's `\p{…}` classes that JavaScript lacks, written as JavaScript character classes. */
const kinds: Readonly<Record<string, string>> = {
  ASCII: "\\0-\\x7f",
  Alnum: "A-Za-z0-9",
  Alpha: "A-Za-z",
  Blank: " \\t",
  Cntrl: "\\0-\\x1f\\x7f",
  Digit: "0-9",
  Graph: "!-~",
  Lower: "a-z",
  Print: " -~",
  Punct: "!-\\/:-@\\[-`{-~",
  Space: " \\t-\\r",
  Upper: "A-Z",
  XDigit: "0-9A-Fa-f",
  L1: "\\0-\\xff",
  LC: "\\p{Lu}\\p{Ll}\\p{Lt}",
  LD: "\\p{L}\\p{Nd}",
  all: "\\0-\\u{10ffff}",
  javaAlphabetic: "\\p{Alphabetic}",
  javaDigit: "\\p{Nd}",
  javaLetter: "\\p{L}",
  javaLetterOrDigit: "\\p{L}\\p{Nd}",
  javaLowerCase: "\\p{Lowercase}",
  javaTitleCase: "\\p{Lt}",
  javaUpperCase: "\\p{Uppercase}",
};
/** Unicode general categories, which have the same names in both languages. */
const categories = /^(L[ultmo]?|M[nec]?|N[dlo]?|Z[slp]?|C[ncfos]?|P[dsecoif]?|S[mcko]?)$/;
const isProperties = /^(Alphabetic|Ideographic|Lowercase|Uppercase|White_Space)$/;

/** Returns the test for `\p{<name>}`, or null if the name is not supported. */
export function namedKind(name: string, anyCase: boolean): CharTest | null {
  // In case-insensitive mode, a class for one letter case matches letters of every case.
  if (anyCase && /^(Lower|Upper)$/.test(name)) return oneOf("A-Za-z");
  if (anyCase && /^(Is|gc=)?L[ult]$/.test(name)) return oneOf("\\p{Lu}\\p{Ll}\\p{Lt}");
  if (anyCase && /case$/i.test(name)) return null;
  const known = Object.hasOwn(kinds, name) ? kinds[name] : undefined;
  if (known !== undefined) return oneOf(known);
  const short = name.replace(/^(Is|gc=|general_category=)(?=.)/, "");
  if (categories.test(short) || (name.startsWith("Is") && isProperties.test(short)))
    return oneOf(`\\p{${short}}`);
  return /^(Is|sc=|script=)(Latin|Greek|Cyrillic|Han|Hebrew|Arabic|Hiragana|Katakana|Thai)$/.test(name)
    ? oneOf(`\\p{Script=${name.replace(/^(Is|sc=|script=)/, "")}}`)
    : null;
}

/** @param content The text between the brackets of a JavaScript character class. */
function oneOf(content: string): CharTest {
  const pattern = new RegExp(`^[${content}]$`, "u");
  return (code) => pattern.test(String.fromCodePoint(code));
}
