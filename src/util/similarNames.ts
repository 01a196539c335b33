import { distance } from "fastest-levenshtein";

/** Lowercases a name and removes its punctuation and whitespace. */
export function normalizeName(name: string): string {
  return name.toLowerCase().replace(/[._\-\s]/g, "");
}

/** Returns true if at most `maxEdits` inserted, removed or replaced characters turn `a` into `b`. */
export function isWithinEdits(a: string, b: string, maxEdits: number): boolean {
  return Math.abs(a.length - b.length) <= maxEdits && distance(a, b) <= maxEdits;
}

export function sortLetters(text: string): string {
  return text.split("").sort().join("");
}

/**
 * Returns the name that the normalized `input` most likely misspells, out of a map from normalized names. A
 * suggestion with another meaning is worse than none, so a short name tolerates only swapped letters (`ssl`
 * is not `sasl`), and the start must match (`batch` is not `watch`, and `minSize` is not `maxSize`).
 */
export function findMisspelledName<Name>(input: string, names: ReadonlyMap<string, Name>): Name | undefined {
  let secondChoice: Name | undefined;
  if (names.has(input)) return names.get(input);
  for (const [candidate, name] of names) {
    if (candidate[0] !== input[0] || !isWithinEdits(input, candidate, 2)) continue;
    if (input.length >= 5 && isWithinEdits(input, candidate, 1)) return name;
    if ((input.length >= 8 && candidate[1] === input[1]) || sortLetters(input) === sortLetters(candidate))
      secondChoice ??= name;
  }
  return secondChoice;
}

/** Option names of other tools and libraries, normalized, and the names that they have here. */
const synonyms: ReadonlyMap<string, string> = new Map([
  ["pass", "password"],
  ["permission", "perms"],
  ["permissions", "perms"],
  ["ssl", "tls"],
  ["timeout", "sessiontimeoutms"],
  ["user", "username"],
  ["ver", "version"],
]);

/** Returns the option or command that `input` misspells or translates, or that only adds a unit to it. */
export function findSimilarName(input: string, names: readonly string[]): string | undefined {
  const nameByKey = new Map(names.map((name) => [normalizeName(name), name]));
  const key = normalizeName(input);
  return (
    findMisspelledName(key, nameByKey) ?? nameByKey.get(`${key}ms`) ?? nameByKey.get(synonyms.get(key) ?? key)
  );
}
