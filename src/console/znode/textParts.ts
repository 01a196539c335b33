/** A text with more characters or lines has one colour, and only its part on the screen is laid out. */
const charactersMax = 50_000;
const linesMax = 2000;

/** Whether a text would hold the page if all of it was laid out. */
export function isLong(text: string): boolean {
  return text.length > charactersMax || hasMoreLines(text, linesMax);
}

export const hasMoreLines = (text: string, count: number): boolean => partsOf(text, count).length > 1;

/** Cuts a text after each `count` lines. The ends of lines stay in the parts. */
export function partsOf(text: string, count: number): string[] {
  const parts: string[] = [];
  let start = 0;
  let at = 0;
  for (let lines = 1; ; lines++) {
    at = text.indexOf("\n", at) + 1;
    if (at === 0) break;
    if (lines % count !== 0) continue;
    parts.push(text.slice(start, at));
    start = at;
  }
  return [...parts, text.slice(start)];
}

/** Cuts a part that has more characters than a browser lays out in a moment, but no character in halves. */
export function shortParts(part: string): string[] {
  const parts: string[] = [];
  for (let at = 0; at < part.length;) {
    let end = at + charactersMax;
    if (end < part.length) {
      const afterLine = part.slice(at, end).lastIndexOf("\n") + 1;
      if (afterLine > 0) end = at + afterLine;
      else if (/[\udc00-\udfff]/.test(part[end])) end++;
    }
    parts.push(part.slice(at, end));
    at = end;
  }
  return parts;
}
