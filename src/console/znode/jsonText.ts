/** A piece of a JSON text, as it is written: a number may have any precision. */
export interface JsonToken {
  readonly kind: "key" | "text" | "number" | "word" | "sign";
  readonly text: string;
}

/** Whether a text is a JSON object or list. */
export function isJson(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Returns the pieces of a JSON text without the space between them. */
export function jsonTokens(text: string): JsonToken[] {
  const tokens: JsonToken[] = [];
  for (let at = skipSpace(text, 0); at < text.length;) {
    const end = endOfPiece(text, at);
    const next = skipSpace(text, end);
    const piece = text.slice(at, end);
    tokens.push({ kind: kindOf(piece, text[next]), text: piece });
    at = next;
  }
  return tokens;
}

function kindOf(piece: string, next: string | undefined): JsonToken["kind"] {
  if (piece.startsWith('"')) return next === ":" ? "key" : "text";
  if (/^[-\d]/.test(piece)) return "number";
  return /^[a-z]/.test(piece) ? "word" : "sign";
}

/**
 * Ways to write a JSON text, by the space after a comma and a colon, and by whether each value has a line.
 */
const layouts = {
  /** For people. */
  lines: { comma: "", colon: " ", hasLines: true },
  /** As most libraries write it. */
  dense: { comma: "", colon: "", hasLines: false },
  /** As Python writes it. */
  spaced: { comma: " ", colon: " ", hasLines: false },
} as const;

export type JsonLayout = keyof typeof layouts;

/** Values further inside share a line: each line costs its indentation. */
const indentMax = 100;

/** Writes a JSON text with other space between its pieces. */
export function writeJson(text: string, layout: JsonLayout): string {
  const { comma, colon, hasLines } = layouts[layout];
  let depth = 0;
  let out = "";
  let before = "";
  const indents: string[] = [];
  const line = (): string =>
    hasLines && depth <= indentMax ? (indents[depth] ??= `\n${"  ".repeat(depth)}`) : "";
  for (let at = skipSpace(text, 0); at < text.length;) {
    const end = endOfPiece(text, at);
    const piece = text.slice(at, end);
    const isEnd = piece === "}" || piece === "]";
    if (before === "{" || before === "[") {
      if (!isEnd) {
        depth += 1;
        out += line();
      }
    } else if (isEnd) {
      depth -= 1;
      out += line();
    } else if (before === ",") out += hasLines ? line() || " " : comma;
    else if (before === ":") out += colon;
    out += piece;
    before = piece;
    at = skipSpace(text, end);
  }
  return out;
}

/** Returns in which single line a JSON text is written, or null if it has a form of its own. */
export function lineLayoutOf(text: string): "dense" | "spaced" | null {
  return (["dense", "spaced"] as const).find((layout) => writeJson(text, layout) === text) ?? null;
}

function skipSpace(text: string, start: number): number {
  let at = start;
  while (text.charCodeAt(at) <= 0x20) at += 1;
  return at;
}

/** Returns where the piece ends that begins at a place. */
function endOfPiece(text: string, start: number): number {
  const first = text[start];
  if (first === "," || first === ":" || first === "{" || first === "}" || first === "[" || first === "]")
    return start + 1;
  let at = start + 1;
  if (first === '"') {
    for (; at < text.length && text[at] !== '"'; at++) if (text[at] === "\\") at += 1;
    return at + 1;
  }
  while (at < text.length && !' \n\r\t{}[],:"'.includes(text[at])) at += 1;
  return at;
}
