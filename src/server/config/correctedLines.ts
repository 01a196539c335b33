import type { Words } from "../../core/zabraError.ts";
import { blankClass } from "../../node/textFile.ts";
import { isContinued } from "./propertiesSyntax.ts";
import { workingName, findKey } from "./findKey.ts";
import { doubleQuotes, singleQuotes, wideSeparators } from "./correctedPath.ts";

/** Describes a correction to a line, for use in a warning. Omits the value, which may be a password. */
export interface LineRemark {
  /** One-based line number. */
  readonly line: number;
  readonly words: Words;
}

/** The normalized text of a properties file, with the same number of lines as the original. */
export interface PlainLines {
  readonly text: string;
  readonly remarks: readonly LineRemark[];
}

/**
 * Normalizes lines that set a known setting in a nonstandard syntax so that they parse as Java properties:
 * `export key=`, `"key"=`, a fully quoted line, `key,value` from a spreadsheet, or a full-width `=`. A
 * trailing backslash is removed if the next line defines a setting. All other lines are left unchanged.
 */
export function plainLines(text: string): PlainLines {
  const lines = text.split("\n");
  const remarks: LineRemark[] = [];
  let continued = false;
  for (const [index, line] of lines.entries()) {
    if (continued && namedKey(line, DIRECT) !== null) {
      lines[index - 1] = lines[index - 1].slice(0, -1);
      remarks.push({
        line: index,
        words: [
          `the backslash at its end would make line ${index + 1} a part of its value, and is left out`,
          "remove it",
        ],
      });
      continued = false;
    }
    if (!continued) {
      const { text: plain, found } = plainLine(line);
      lines[index] = plain;
      if (found !== null) remarks.push({ line: index + 1, words: found });
    }
    continued = isContinued(lines[index]) && (continued || !/^[ \t\f]*([#!]|$)/.test(lines[index]));
  }
  return { text: lines.join("\n"), remarks };
}

const LEADING_BLANKS = new RegExp(`^${blankClass}+`);
const BLANK = new RegExp(blankClass, "g");
/** The standard key-value separator, used in almost all files. */
const DIRECT = /^[ \t]*[=:]/;
const QUOTES = `${doubleQuotes}${singleQuotes}`;
/** Prefixes that precede a key in a shell script, on a command line or in a list. */
const PREFIX = /^(?:export\s+|set\s+|-D|-\s+|\$(?:env:)?)/i;
const WHOLE_IN_QUOTES = new RegExp(`^[${QUOTES}](.*)[${QUOTES}][\\s,;]*$`);
const SEPARATOR = new RegExp(`^[${QUOTES}]?${blankClass}*[=:${wideSeparators},;]|^${blankClass}+`);

const WORD = new RegExp(`^[^\\s=:${wideSeparators},;${QUOTES}\\\\]+`);

function plainLine(line: string): { text: string; found: Words | null } {
  const text = line.replace(LEADING_BLANKS, "");
  if (/^[#!]|^$/.test(text)) return { text, found: null };
  const quoted = WHOLE_IN_QUOTES.exec(text)?.[1].replaceAll('""', '"');
  if (quoted !== undefined && /^\s*#/.test(quoted)) return { text: quoted, found: null };
  const inner = quoted !== undefined && namedKey(quoted, DIRECT) !== null ? quoted : text;
  const named = namedKey(inner.replace(PREFIX, ""), SEPARATOR);
  if (named === null) return { text, found: null };
  const { key, separator, rest } = named;
  const isPlain = inner === text && text.startsWith(key) && !/[^=:]/.test(separator.replace(BLANK, ""));
  return {
    text: `${key}=${rest}`,
    found: isPlain ? null : [`this is read as ${key}=…, which Apache does not do`, "write it so"],
  };
}

/**
 * Matches a known key, optionally quoted, at the start of the text. Returns null if there is no known key or
 * no separator.
 */
function namedKey(text: string, separators: RegExp): { key: string; separator: string; rest: string } | null {
  const start = text.replace(LEADING_BLANKS, "").replace(new RegExp(`^[${QUOTES}]`), "");
  const word = WORD.exec(start)?.[0] ?? "";
  const key = word.normalize("NFKC").replace(BLANK, "");
  const isOurs =
    findKey(workingName(key)) !== undefined && (!/^(group|weight)/.test(key) || /^\w+\.\d+$/.test(key));
  const separator = separators.exec(start.slice(word.length))?.[0];
  if (!isOurs || separator === undefined) return null;
  return { key, separator, rest: start.slice(word.length + separator.length) };
}
