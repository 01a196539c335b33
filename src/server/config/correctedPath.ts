import { existsSync } from "node:fs";
import { sep } from "node:path";
import type { Words } from "../../core/zabraError.ts";

/**
 * Characters that a backslash escapes, as in a shell. Before a letter or digit, a backslash is a path
 * separator.
 */
const KEPT = /^[\s:=#!"'~$%(){}[\]<>@,;&*?|^]$/;
/**
 * Characters that are sometimes escaped unnecessarily. On Windows, the backslash is a path separator instead,
 * because a directory name can start with one of these characters.
 */
const KEPT_ELSEWHERE = /^[-._/]$/;
const WINDOWS = /^[A-Za-z]\\?:(?=[\\/]|$)|^\\\\/;
/** Full-width variants of the characters that a path can start with: slash, tilde and dot. */
const WIDE_BEGINNING = /^[\uff0f\uff5e\uff0e]/;
/** Invisible characters, except for the two zero-width joining controls that some writing systems require. */
const INVISIBLE = /[\u00ad\u200b\u200e\u200f\u202a-\u202e\u2060-\u2069\ufeff]/g;

/**
 * Normalizes a configured path and resolves its escapes. Expands ~ to the home directory, treats backslashes
 * as path separators, and converts file URLs to paths. Each correction is appended to `reasons`.
 */
export function plainPath(
  written: string,
  home: string,
  reasons: string[],
  isWindows = process.platform === "win32",
): PlainValue {
  const raw = WIDE_BEGINNING.test(written) ? written.normalize("NFKC") : written;
  if (raw !== written) reasons.push("it has characters that only look like others");
  if (WINDOWS.test(raw) && !isWindows)
    return {
      value: raw,
      reason: null,
      problem: ["this is a path of Windows", "write one of this machine, with / between the folders"],
    };
  const other = /(?<=^~)[^/\\]+/.exec(raw)?.[0];
  if (other !== undefined)
    return { value: raw, reason: null, problem: [`~${other} is not replaced here`, "write the whole path"] };
  let path = raw.replace(/^file:(?:\/\/(?:localhost)?)?(?=\/)/, "");
  if (path !== raw) reasons.push("Apache takes no URL here");
  if (isWindows) path = path.replace(/^\/(?=[A-Za-z]:)/, "");
  if (/^~(?=[/\\]|$)/.test(path)) {
    reasons.push("Apache does not replace ~");
    path = `${home.replaceAll("\\", "\\\\")}/${path.slice(2)}`;
  }
  let separators = 0;
  const value = path
    .replace(INVISIBLE, "")
    .replace(/\u00a0/g, " ")
    .replace(/\\(u[0-9A-Fa-f]{4}|[^]|$)/g, (_, escaped: string) => {
      if (/^u[0-9A-Fa-f]{4}$/.test(escaped))
        return String.fromCharCode(Number.parseInt(escaped.slice(1), 16));
      if (KEPT.test(escaped) || (!isWindows && KEPT_ELSEWHERE.test(escaped))) return escaped;
      if (escaped === "") return "";
      separators += 1;
      return escaped === "\\" ? "/" : `/${escaped}`;
    });
  if (/(?<!\\)[^/\\]#/.test(path))
    reasons.push(
      "the # counts as a part of the name; write \\# if it is meant, or the note on a line of its own",
    );
  const ascii = value.replace(dashes, "-").replace(/[\u2018\u2019]/g, "'");
  const isTypeset = ascii !== value && !existsSync(value);
  if (isTypeset) reasons.push("it has dashes or quotes of a word processor");
  if (separators > 0) reasons.push("a backslash does not separate folders");
  return {
    value: reasons.length === 0 ? value : (isTypeset ? ascii : value).replace(/\/{2,}/g, "/"),
    reason: reasons.length === 0 ? null : reasons.join(", "),
    problem: null,
  };
}

/** Escapes a path for zoo.cfg so that both Zabra and ZooKeeper read it literally. */
export function escapedPath(path: string): string {
  return path.replaceAll(sep, "/").replace(/[^A-Za-z0-9/._+-]/g, (char) => {
    const code = char.charCodeAt(0);
    return (code > 0x20 && code < 0x7f && char !== "\\") || char === " "
      ? `\\${char}`
      : `\\u${code.toString(16).padStart(4, "0")}`;
  });
}

/** The result of parsing a value that may not follow the Java properties syntax. */
export interface PlainValue {
  readonly value: string;
  /** What was removed or replaced, and why. Null if the value is used as written. */
  readonly reason: string | null;
  /** The reason that the value is invalid, or null if it is valid. */
  readonly problem: Words | null;
}

/* Characters that word processors, chat tools and non-US keyboards substitute for ASCII characters. */

export const doubleQuotes = '"“”„‟«»';
export const singleQuotes = "'‘’‚";
/** Hyphens and dashes, except for the ASCII hyphen. */
export const dashes = /[‐‑‒–—−]/g;
/** Full-width variants of = and :. */
export const wideSeparators = "＝：";
