import { maskText } from "../../../test/harness/maskText.ts";

/** Commands whose output is identical in every run, given the same server state. */
const unmaskedCommands: ReadonlySet<string> = new Set([
  "crst",
  "gtmk",
  "isro",
  "ruok",
  "srst",
  "stmk",
  "wchs",
]);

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
export function findFirstDifference(
  command: string,
  expectedText: string,
  actualText: string,
): LineDifference | null {
  const expected = normalizeLines(command, expectedText);
  const actual = normalizeLines(command, actualText);
  for (let i = 0; i < Math.max(expected.length, actual.length); i++) {
    if (expected[i] !== actual[i])
      return { line: i + 1, expected: expected[i] ?? null, actual: actual[i] ?? null };
  }
  return null;
}

function normalizeLines(command: string, text: string): string[] {
  if (unmaskedCommands.has(command)) return text.split("\n");
  const lines = maskText(text).split("\n");
  if (command === "cons" || command === "stat") return sortConnectionLines(lines);
  return command === "dump" ? keepFirstExpiryBuckets(lines) : lines;
}

/** Sorts the connection lines, because ZooKeeper lists connections in arbitrary order. */
function sortConnectionLines(lines: readonly string[]): string[] {
  const start = lines.findIndex((line) => line.startsWith(" /"));
  if (start < 0) return [...lines];
  const count = lines.slice(start).findIndex((line) => !line.startsWith(" /"));
  return [
    ...lines.slice(0, start),
    ...lines.slice(start, start + count).toSorted(),
    ...lines.slice(start + count),
  ];
}

/**
 * Keeps only the first expiry bucket of each section, because the number of buckets depends on timing: two
 * entries may expire in the same tick, and an empty bucket may still be listed.
 */
function keepFirstExpiryBuckets(lines: readonly string[]): string[] {
  let hasSeenBucket = false;
  return lines.filter((line) => {
    if (line.includes(" Sets (")) hasSeenBucket = false;
    if (!line.includes(" expire at ")) return true;
    const isFirst = !hasSeenBucket;
    hasSeenBucket = true;
    return isFirst;
  });
}
