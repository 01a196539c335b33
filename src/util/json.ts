/** A JSON token with its original text, so that numbers keep their full precision. */
export interface JsonToken {
  readonly kind: "key" | "text" | "number" | "word" | "sign";
  readonly text: string;
}

/** Returns whether the text is a JSON object or array. */
export function isJson(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * Matches a string, a punctuation mark, a number or a keyword. jsonc-parser 3.3.1 is not used because it is 7
 * KB gzipped, and the page is within 3 KB of its size limit.
 */
const tokenPattern = /("[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+)/g;

/** Splits JSON text into tokens, each including its leading whitespace. */
export function tokenizeJson(text: string): JsonToken[] {
  const parts = text.split(tokenPattern);
  return parts.flatMap((token, i) =>
    i % 2 === 0 ? [] : { kind: getTokenKind(token, parts[i + 2]), text: parts[i - 1] + token },
  );
}

function getTokenKind(token: string, nextToken: string | undefined): JsonToken["kind"] {
  if (token.startsWith('"')) return nextToken === ":" ? "key" : "text";
  if (/^[-\d]/.test(token)) return "number";
  return /^[a-z]/.test(token) ? "word" : "sign";
}

/**
 * JSON layouts, defined by the whitespace after commas and colons and by whether each value gets its own
 * line.
 */
const jsonLayouts = {
  /** Pretty-printed. */
  lines: { comma: "", colon: " ", isMultiline: true },
  /** The default output of most libraries. */
  dense: { comma: "", colon: "", isMultiline: false },
  /** The default output of Python's `json` module. */
  spaced: { comma: " ", colon: " ", isMultiline: false },
} as const;

export type JsonLayout = keyof typeof jsonLayouts;

/** Maximum indentation depth. More deeply nested values stay on one line, which bounds the output size. */
const maxIndentDepth = 100;

/** Reformats JSON text, changing only the whitespace between tokens. */
export function formatJson(text: string, layout: JsonLayout): string {
  return [...formatJsonInChunks(text, layout)].join("");
}

/** Number of tokens and separators in a chunk, which takes a few milliseconds to format. */
const partsPerChunk = 20_000;

/** Yields the result of `formatJson` in chunks, so that the caller can pause between them. */
export function* formatJsonInChunks(text: string, layout: JsonLayout): Generator<string, undefined> {
  const { comma, colon, isMultiline } = jsonLayouts[layout];
  let depth = 0;
  const parts: string[] = [];
  let previousToken = "";
  const indents: string[] = [];
  const getLineBreak = (): string =>
    isMultiline && depth <= maxIndentDepth ? (indents[depth] ??= `\n${"  ".repeat(depth)}`) : "";
  for (const [token] of text.matchAll(tokenPattern)) {
    const isClosingBracket = token === "}" || token === "]";
    // Break the line after an opening bracket or before a closing bracket, unless the pair is empty.
    if (isClosingBracket !== (previousToken === "{" || previousToken === "[")) {
      depth += isClosingBracket ? -1 : 1;
      parts.push(getLineBreak());
    } else if (previousToken === ",") parts.push(isMultiline ? getLineBreak() || " " : comma);
    else if (previousToken === ":") parts.push(colon);
    parts.push(token);
    if (parts.length >= partsPerChunk) yield parts.splice(0).join("");
    previousToken = token;
  }
  yield parts.join("");
}

/** Returns the single-line layout that JSON text uses, or null if it has custom formatting. */
export function detectSingleLineLayout(text: string): "dense" | "spaced" | null {
  return (["dense", "spaced"] as const).find((layout) => formatJson(text, layout) === text) ?? null;
}
