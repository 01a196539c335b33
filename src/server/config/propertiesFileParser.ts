import { tmpdir } from "node:os";
import { getCurrentUser } from "../../node/currentUser.ts";
import { assertDecodable } from "../../node/textFile.ts";
import { ZabraError } from "../../util/zabraError.ts";

/** One logical line of a properties file. */
export interface PropertyEntry {
  readonly key: string;
  /** The unescaped value. As in Java, trailing whitespace is preserved; the zoo.cfg reader trims it. */
  readonly value: string;
  /** The key and the value as written in the file, with escapes intact. */
  readonly rawKey: string;
  readonly rawValue: string;
  /** One-based number of the physical line on which the entry starts. */
  readonly line: number;
  /** Line numbers of earlier entries with the same key, which this entry overrides. */
  readonly overriddenLines: readonly number[];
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
  const entries = new Map<string, PropertyEntry & { overriddenLines: number[] }>();
  for (const logicalLine of splitLogicalLines(text)) {
    const { key, value, rawKey, rawValue } = splitEntry(logicalLine);
    const previous = entries.get(key);
    const overriddenLines = previous?.overriddenLines ?? [];
    if (previous !== undefined) overriddenLines.push(previous.line);
    entries.set(key, { key, value, rawKey, rawValue, line: logicalLine.line, overriddenLines });
  }
  return [...entries.values()];
}

/** Parses the result of `decodeText`. Throws a {@link ZabraError} for undecodable bytes outside comments. */
export function parseDecodedProperties(text: string): PropertyEntry[] {
  const entries = parseJavaProperties(text);
  for (const { rawKey, rawValue, line } of entries) assertDecodable(rawKey + rawValue, line);
  return entries;
}

function splitLogicalLines(text: string): LogicalLine[] {
  const lines = text.split(/\r\n|\r|\n/);
  if (lines.at(-1) === "") lines.pop();
  const logicalLines: LogicalLine[] = [];
  let joinedText = "";
  let startLine = 0;
  let isContinuation = false;
  for (const [index, physicalLine] of lines.entries()) {
    const trimmedLine = trimLeadingWhitespace(physicalLine);
    // While the logical line is still empty, Java continues to skip comments and blank lines.
    if (joinedText === "") {
      if (trimmedLine === "" || trimmedLine.startsWith("#") || trimmedLine.startsWith("!")) {
        isContinuation = false;
        continue;
      }
      startLine = index + 1;
    }
    isContinuation = hasLineContinuation(trimmedLine);
    joinedText += isContinuation ? trimmedLine.slice(0, -1) : trimmedLine;
    if (isContinuation) continue;
    logicalLines.push({ text: joinedText, line: startLine });
    joinedText = "";
  }
  // As in Java, a continuation at the end of the file ends the logical line. An empty logical line still
  // produces an entry, unless the file ends in CR LF.
  if (isContinuation && (joinedText !== "" || !text.endsWith("\r\n")))
    logicalLines.push({ text: joinedText, line: startLine });
  return logicalLines;
}

/** Trims only space, tab and form feed, as Java's parser does. `trimStart` would remove more characters. */
function trimLeadingWhitespace(text: string): string {
  return text.replace(/^[ \t\f]+/, "");
}

/** Returns true if a line ends with an odd number of backslashes and therefore continues on the next line. */
export function hasLineContinuation(text: string): boolean {
  let backslashCount = 0;
  while (text[text.length - 1 - backslashCount] === "\\") backslashCount += 1;
  return backslashCount % 2 === 1;
}

function splitEntry({ text, line }: LogicalLine): Omit<PropertyEntry, "line" | "overriddenLines"> {
  let keyEnd = 0;
  while (keyEnd < text.length && !"=: \t\f".includes(text[keyEnd])) keyEnd += text[keyEnd] === "\\" ? 2 : 1;
  keyEnd = Math.min(keyEnd, text.length);
  const separator = /^[ \t\f]*[=:]?[ \t\f]*/.exec(text.slice(keyEnd))?.[0] ?? "";
  const rawValue = text.slice(keyEnd + separator.length);
  const rawKey = text.slice(0, keyEnd);
  return { key: unescape(rawKey, line), value: unescape(rawValue, line), rawKey, rawValue };
}

const ESCAPES: Readonly<Record<string, string>> = { t: "\t", n: "\n", r: "\r", f: "\f" };

/**
 * Decodes the escape sequences in a key or value. Throws {@link ZabraError} with the line number if a Unicode
 * escape is malformed.
 */
export function unescape(text: string, line: number): string {
  return text.replace(/\\(u.{0,4}|[\s\S]|$)/g, (_, escapeSequence: string) => {
    if (!escapeSequence.startsWith("u")) return ESCAPES[escapeSequence] ?? escapeSequence;
    if (!/^u[0-9A-Fa-f]{4}$/.test(escapeSequence)) {
      throw new ZabraError(
        "\\u must be followed by four hexadecimal digits",
        "use / as the path separator, or \\\\ for a literal backslash",
        { line },
      );
    }
    return String.fromCharCode(Number.parseInt(escapeSequence.slice(1), 16));
  });
}

/** Returns the names in the `${name}` and `${name:-default}` references of the texts. */
export function listPropertyReferences(texts: readonly string[]): string[] {
  return texts.flatMap((text) => Array.from(text.matchAll(/\$\{([^${}]+?)(?:\}|:-)/g), ([, name]) => name));
}

/**
 * Standard JVM properties that configuration files can reference as `${name}`, evaluated for this process.
 */
export const standardJvmProperties: ReadonlyMap<string, () => string> = new Map([
  ["user.name", () => getCurrentUser().name],
  ["user.home", () => getCurrentUser().home],
  ["user.dir", () => process.cwd()],
  ["java.io.tmpdir", tmpdir],
  ["file.separator", () => "/"],
]);
