import { maskText } from "../../test/support/maskText.ts";

/** Commands whose output is identical in every run, given the same server state. */
const unmaskedWords: ReadonlySet<string> = new Set(["crst", "gtmk", "isro", "ruok", "srst", "stmk", "wchs"]);

/** The first line at which two texts differ. A missing line is null. */
export interface LineDifference {
  readonly line: number;
  readonly expected: string | null;
  readonly actual: string | null;
}

/**
 * Compares a command's response with the recorded response line by line, after masking numbers, addresses and
 * times.
 */
export function firstDifference(
  word: string,
  expectedText: string,
  actualText: string,
): LineDifference | null {
  const expected = comparableLines(word, expectedText);
  const actual = comparableLines(word, actualText);
  for (let i = 0; i < Math.max(expected.length, actual.length); i++) {
    if (expected[i] !== actual[i])
      return { line: i + 1, expected: expected[i] ?? null, actual: actual[i] ?? null };
  }
  return null;
}

function comparableLines(word: string, text: string): string[] {
  if (unmaskedWords.has(word)) return text.split("\n");
  const lines = maskText(text).split("\n");
  if (word === "cons" || word === "stat") return withConnectionsSorted(lines);
  return word === "dump" ? withOneBucketEach(lines) : lines;
}

/** Sorts the connection lines, because ZooKeeper lists connections in arbitrary order. */
function withConnectionsSorted(lines: readonly string[]): string[] {
  const first = lines.findIndex((line) => line.startsWith(" /"));
  if (first < 0) return [...lines];
  const count = lines.slice(first).findIndex((line) => !line.startsWith(" /"));
  return [
    ...lines.slice(0, first),
    ...lines.slice(first, first + count).toSorted(),
    ...lines.slice(first + count),
  ];
}

/**
 * Keeps only the first expiry bucket of each section. Whether two entries expire in the same tick, and
 * whether an empty bucket is still listed, depends on timing.
 */
function withOneBucketEach(lines: readonly string[]): string[] {
  let seen = false;
  return lines.filter((line) => {
    if (line.includes(" Sets (")) seen = false;
    if (!line.includes(" expire at ")) return true;
    const isFirst = !seen;
    seen = true;
    return isFirst;
  });
}
