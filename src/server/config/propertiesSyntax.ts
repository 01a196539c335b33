import { ZabraError } from "../../core/zabraError.ts";

/** One logical line of a properties file. */
export interface PropertyEntry {
  readonly key: string;
  /** The unescaped value. As in Java, trailing whitespace is preserved; the zoo.cfg reader trims it. */
  readonly value: string;
  /** The value as written in the file, with escapes intact. */
  readonly rawValue: string;
  /** One-based number of the physical line on which the entry starts. */
  readonly line: number;
  /** Earlier lines with the same key, which this entry overrides. */
  readonly replacedLines: readonly number[];
}

interface LogicalLine {
  readonly text: string;
  readonly line: number;
}

/**
 * Parses a Java properties file from a string, or from bytes decoded as ISO-8859-1. Source:
 * `java.util.Properties.load`.
 *
 * - Lines that start with # or ! are comments.
 * - A line that ends with an odd number of backslashes continues on the next line.
 * - The key and value are separated by =, : or whitespace.
 * - Each key produces one entry, in order of first appearance. The last value for a key wins.
 */
export function parseJavaProperties(source: string | Uint8Array): PropertyEntry[] {
  const text = typeof source === "string" ? source : Buffer.from(source).toString("latin1");
  const entries = new Map<string, PropertyEntry & { replacedLines: number[] }>();
  for (const logical of logicalLines(text)) {
    const { key, value, rawValue } = splitEntry(logical);
    const before = entries.get(key);
    const replacedLines = before?.replacedLines ?? [];
    if (before !== undefined) replacedLines.push(before.line);
    entries.set(key, { key, value, rawValue, line: logical.line, replacedLines });
  }
  return [...entries.values()];
}

function logicalLines(text: string): LogicalLine[] {
  const lines = text.split(/\r\n|\r|\n/);
  if (lines.at(-1) === "") lines.pop();
  const logical: LogicalLine[] = [];
  let joined = "";
  let line = 0;
  let continued = false;
  for (const [index, natural] of lines.entries()) {
    const rest = dropLeadingBlanks(natural);
    // While the logical line is still empty, Java continues to skip comments and blank lines.
    if (joined === "") {
      if (rest === "" || rest.startsWith("#") || rest.startsWith("!")) {
        continued = false;
        continue;
      }
      line = index + 1;
    }
    continued = isContinued(rest);
    joined += continued ? rest.slice(0, -1) : rest;
    if (continued) continue;
    logical.push({ text: joined, line });
    joined = "";
  }
  // A backslash at the end of the file also terminates the line. If that line is empty, it still produces an
  // entry unless the file ends in CR LF.
  if (continued && (joined !== "" || !text.endsWith("\r\n"))) logical.push({ text: joined, line });
  return logical;
}

/** Java skips only these three characters here. `trim` would remove more. */
function dropLeadingBlanks(text: string): string {
  return text.replace(/^[ \t\f]+/, "");
}

/** Returns true if a line ends with an odd number of backslashes and therefore continues on the next line. */
export function isContinued(text: string): boolean {
  let backslashes = 0;
  while (text[text.length - 1 - backslashes] === "\\") backslashes += 1;
  return backslashes % 2 === 1;
}

function splitEntry({ text, line }: LogicalLine): Pick<PropertyEntry, "key" | "value" | "rawValue"> {
  let end = 0;
  while (end < text.length && !"=: \t\f".includes(text[end])) end += text[end] === "\\" ? 2 : 1;
  end = Math.min(end, text.length);
  const separator = /^[ \t\f]*[=:]?[ \t\f]*/.exec(text.slice(end))?.[0] ?? "";
  const rawValue = text.slice(end + separator.length);
  return { key: unescape(text.slice(0, end), line), value: unescape(rawValue, line), rawValue };
}

const ESCAPES: Readonly<Record<string, string>> = { t: "\t", n: "\n", r: "\r", f: "\f" };

/** Resolves the escapes in a key or value. `line` is reported in a {@link ZabraError}. */
export function unescape(text: string, line: number): string {
  return text.replace(/\\(u.{0,4}|[\s\S]|$)/g, (_, escaped: string) => {
    if (!escaped.startsWith("u")) return ESCAPES[escaped] ?? escaped;
    if (!/^u[0-9A-Fa-f]{4}$/.test(escaped)) {
      throw new ZabraError(
        "\\u needs four hexadecimal digits after it",
        "between folders write /, for a backslash \\\\",
        { line },
      );
    }
    return String.fromCharCode(Number.parseInt(escaped.slice(1), 16));
  });
}
