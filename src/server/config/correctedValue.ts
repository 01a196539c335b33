import { hostname } from "node:os";
import type { Words } from "../../core/zabraError.ts";
import { homeFolder, ownUser } from "../../node/ownUser.ts";
import { blankClass, trimBlanks } from "../../node/textFile.ts";
import { javaProperties } from "./javaProperties.ts";
import { unescape, type PropertyEntry } from "./propertiesSyntax.ts";
import { findKey, type KeySpec } from "./findKey.ts";
import {
  dashes,
  doubleQuotes as DOUBLE,
  singleQuotes as SINGLE,
  plainPath,
  type PlainValue,
} from "./correctedPath.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Settings whose values can legitimately contain quotes, # and ;: passwords, user names, and name mapping
 * rules.
 */
const FREE = /password$|auth_to_local$|superUser|letAnySaslUserDoX|ensembleAuthName|^sasl\.user\./i;

/**
 * Longer values are read literally, as ZooKeeper reads them, because searching for a trailing comment takes
 * quadratic time.
 */
const correctedCharsMax = 8192;

/**
 * Parses a value leniently, correcting common mistakes. Strips trailing comments, surrounding quotes and
 * trailing separators, expands environment variables, and replaces ASCII look-alike characters. Escaped
 * characters are preserved. Passwords and user names are not corrected, but a suspicious value produces a
 * warning in `reason`.
 */
export function plainValue(spec: KeySpec, entry: PropertyEntry, env: Environment): PlainValue {
  if (entry.rawValue.length > correctedCharsMax)
    return { value: trimBlanks(entry.value), reason: null, problem: null };
  const next = nextKey(entry.rawValue);
  if (next !== null)
    return {
      value: trimBlanks(entry.value),
      reason: null,
      problem: [`${next} begins on the same line`, "write each key on a line of its own"],
    };
  if (spec.secret || FREE.test(spec.name)) return freeText(entry, spec.secret, env);
  const reasons: string[] = [];
  const written = trimBlanks(entry.rawValue);
  let text = withoutComment(spec.value === "path" ? written : inAscii(written, reasons), spec, reasons);
  if (spec.name !== "java.security.auth.login.config") {
    const replaced = withVariables(text, spec, env, reasons);
    if (replaced.problem !== null) return { value: trimBlanks(entry.value), reason: null, ...replaced };
    text = replaced.text;
  }
  if (spec.value === "path") return plainPath(text, homeFolder(env), reasons);
  const value = spec.name === "server.N" ? withoutBlanks(text, reasons) : unescape(text, entry.line);
  return { value, reason: reasons.length === 0 ? null : reasons.join(", "), problem: null };
}

/**
 * Finds a known key embedded in a value, which happens when line breaks were lost or written as a literal \n.
 */
function nextKey(rawValue: string): string | null {
  for (const [, name] of rawValue.matchAll(/(?:\s|\\[rn])([A-Za-z][\w.]*)\s*=/g))
    if (/[a-z][A-Z.]/.test(name) && findKey(name) !== undefined) return name;
  return null;
}

const QUOTED = new RegExp(
  `^(?:[${DOUBLE}]([^${DOUBLE}]*)[${DOUBLE}]|[${SINGLE}]([^${SINGLE}]*)[${SINGLE}])(?:\\s*(?:[#;,]|//).*|\\s*)$`,
);

const HALF_QUOTED = new RegExp(`^[${DOUBLE}${SINGLE}]|(?<!\\\\)[${DOUBLE}${SINGLE}]$`, "g");

/** Strips quotes, a trailing comment and trailing separators. */
function withoutComment(text: string, spec: KeySpec, reasons: string[]): string {
  const begun = text.replace(/^[=>][=>\s]*/, "");
  if (begun !== text && spec.name !== "java.security.auth.login.config") {
    reasons.push("only one = belongs between key and value");
    return withoutComment(begun, spec, reasons);
  }
  const [, double, single] = QUOTED.exec(text) ?? [];
  const quoted = double ?? single;
  if (quoted !== undefined) {
    reasons.push("quotes are a part of the value for Apache");
    return trimBlanks(quoted);
  }
  const isMember = /^(server|group|weight)\./.test(spec.name);
  const hasOneWord = !["path", "list", "text", "class", "secret"].includes(spec.value);
  const comment = /(?<!\\)\s+(?:#|\/[/*]|!\s)(?:\s.*|[^/]*)$/.exec(text)?.index;
  // In a server.N line, a semicolon also introduces the client port.
  const ini = (isMember ? /\s+;\s[^\d:]*$/ : /(?<!\\)\s+;\s.*$/).exec(text)?.index;
  const close = hasOneWord || isMember ? /(?<=.)#.*$/.exec(text)?.index : undefined;
  const end = Math.min(...[comment, ini, close].map((index) => index ?? text.length));
  if (end < text.length) reasons.push("a comment needs a line of its own");
  const value = trimBlanks(text.slice(0, end));
  const bare = isMember ? value.replace(/,+$/, "") : value.replace(/(?<!\\)[;,]+$/, "");
  if (bare !== value) reasons.push("nothing separates lines");
  const open = bare.replace(HALF_QUOTED, "");
  if (open !== bare) reasons.push("quotes are a part of the value for Apache");
  return trimBlanks(open);
}

const VARIABLE = /(?<!\\)(?:\$\{([\w.]+)(?::?[-=:]([^{}]*))?\}|\$([A-Za-z_]\w*)|%([A-Za-z_]\w*)%)/g;
/** Matches unexpanded placeholders from shell scripts, templates and documentation. */
const PLACEHOLDER = /(?<!\\)(?:\$[{(]|`|\{\{|#\{|<[^<>]*>|@[A-Z_]+@|&(?:quot|amp|nbsp|lt|gt|#\w+)\b)/;

function withVariables(
  text: string,
  spec: KeySpec,
  env: Environment,
  reasons: string[],
): { text: string; problem: Words | null } {
  // The name of a nested Java class contains a $.
  if (spec.value === "class" && !text.includes("${")) return { text, problem: null };
  let missing: string | null = null;
  const replaced = text.replace(VARIABLE, (all, ...groups: (string | undefined)[]) => {
    const [braced, fallback, bare, windows] = groups;
    const name = braced ?? bare ?? windows ?? "";
    const known = env[name] ?? "";
    const value = known === "" ? (OTHERS.get(name)?.() ?? fallback) : known;
    if (value === undefined) missing ??= all;
    return value?.replaceAll("\\", "\\\\") ?? all;
  });
  const placeholder = missing ?? PLACEHOLDER.exec(replaced)?.[0];
  if (placeholder !== undefined && placeholder !== null)
    return {
      text,
      problem: [
        `nothing replaces ${placeholder} here${missing === null ? "" : ", as no variable of that name is set"}`,
        "write the value itself",
      ],
    };
  if (replaced !== text) reasons.push("Apache does not replace variables");
  return { text: replaced, problem: null };
}

/** Fallback values for variables that are not set in every environment. */
const OTHERS: ReadonlyMap<string, () => string> = new Map([
  ...javaProperties,
  ["HOME", () => ownUser().home],
  ["HOSTNAME", hostname],
]);

const INVISIBLE = new RegExp(`(?!\\s)${blankClass}`, "g");

/**
 * Replaces full-width digits and typographic dashes, and removes invisible characters. Only host names may
 * contain non-ASCII letters.
 */
function inAscii(text: string, reasons: string[]): string {
  const ascii = text.replace(INVISIBLE, "").normalize("NFKC").replace(dashes, "-");
  if (ascii !== text) reasons.push("it has characters that only look like others");
  return ascii;
}

/** Removes whitespace around separators. No component of a server.N line contains whitespace. */
function withoutBlanks(text: string, reasons: string[]): string {
  const close = text.replace(/\s*([:;|])\s*/g, "$1");
  if (close !== text) reasons.push("blanks are a part of the value for Apache");
  return close;
}

/** Parses a value that can legitimately contain quotes and similar characters. */
function freeText({ value: written }: PropertyEntry, isSecret: boolean, env: Environment): PlainValue {
  const value = trimBlanks(written);
  const variable = /^\$\{(\w+)\}$/.exec(value)?.[1];
  if (variable !== undefined) {
    const found = env[variable];
    if (found === undefined || found === "")
      return {
        value,
        reason: null,
        problem: [
          `nothing replaces \${${isSecret ? "…" : variable}} here, as no variable of that name is set`,
          "write the value itself",
        ],
      };
    return { value: found, reason: "Apache does not replace variables", problem: null };
  }
  const odd = QUOTED.test(value) ? "quotes" : /\s#/.exec(value) === null ? null : "the # and what follows it";
  return {
    value,
    reason: odd === null ? null : `${odd} count as a part of the value; remove them if they are not meant`,
    problem: null,
  };
}
