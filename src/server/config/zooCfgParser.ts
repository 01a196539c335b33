import { existsSync, readFileSync } from "node:fs";
import { hostname } from "node:os";
import { sep } from "node:path";
import { getCurrentUser, getHomeDirectory } from "../../node/currentUser.ts";
import { blankCharClass, readTextFile, trimBlanks } from "../../node/textFile.ts";
import { ZabraError, type MessageParts } from "../../util/zabraError.ts";
import {
  hasLineContinuation,
  parseJavaProperties,
  standardJvmProperties,
  unescape,
  type PropertyEntry,
} from "./propertiesFileParser.ts";
import type { ConfigEntry, Environment, Settings } from "./settingsStore.ts";
import { findSettingSpec, resolveAlias, type SettingName, type SettingSpec } from "./settingsTable.ts";
import { findSimilarName } from "./spellingSuggestions.ts";

/**
 * Returns the likely reason that a required setting is missing, such as a misspelled name or the wrong file
 * format. Returns null if the reason is unknown.
 */
export function explainMissingSetting(
  key: SettingName,
  settings: Settings,
  text: string | null,
): string | null {
  if (text !== null && detectUnsupportedFormat(text) !== null) return describeFormatProblem(text);
  for (const [property, { origin }] of settings.properties) {
    const name = property.replace(/^zookeeper\./, "");
    if (findSimilarName(name) === key) return `${origin} sets ${name}; rename it to ${key}`;
  }
  if (text === null) return null;
  const problem = describeFormatProblem(text);
  const lineIndex = text
    .split("\n")
    .findIndex((lineText) => lineText.toLowerCase().includes(key.toLowerCase()));
  return lineIndex === -1 || problem !== null
    ? problem
    : `line ${lineIndex + 1} has extra characters before the key; put ${key}=<value> on its own line`;
}

/**
 * File formats that cannot contain key=value lines, detected by their first characters. YAML can contain such
 * lines, so it is not listed here.
 */
const UNSUPPORTED_FORMATS: readonly (readonly [name: string, pattern: RegExp])[] = [
  ["RTF", /^\s*\{\\rtf/],
  ["JSON", /^\s*[{[]\s*(["{[\]}]|$)/],
  ["XML", /^\s*</],
];
const YAML_PATTERN = /^(---.*|[ \t]*-\s.*|[ \t]*[\w.-]+:\s*)$/m;

/** Returns the format name if the text is RTF, JSON or XML, or null otherwise. */
function detectUnsupportedFormat(text: string): string | null {
  return UNSUPPORTED_FORMATS.find(([, pattern]) => pattern.test(text))?.[0] ?? null;
}

/**
 * Returns a sentence fragment explaining why the text contains no usable settings, or null if its format is
 * valid.
 */
function describeFormatProblem(text: string): string | null {
  const lines = text.split("\n").map((line) => line.trim());
  const hint = "use key=value lines, including at least dataDir=<directory> and clientPort=2181";
  if (lines.every((line) => line === "")) return `the file is empty; ${hint}`;
  if (lines.every((line) => /^([#!]|$)/.test(line))) return `the file contains only comments; ${hint}`;
  const format = detectUnsupportedFormat(text) ?? (YAML_PATTERN.test(text) ? "YAML" : null);
  return format === null ? null : `the file is in ${format} format; ${hint}`;
}

/** The parsed contents of zoo.cfg or a dynamic configuration file. */
interface PropertiesFile {
  readonly text: string;
  readonly entries: readonly ConfigEntry[];
  /** Warnings about corrected lines and duplicate keys, each with its location. */
  readonly warnings: readonly MessageParts[];
  /**
   * The values as ZooKeeper would read them (decoded as ISO-8859-1). Empty if ZooKeeper would reject the
   * file.
   */
  readonly literalValues: ReadonlyMap<string, string>;
}

/** The data directory settings, whose ambiguous values are handled by `resolveDataDirs`. */
const dataDirKeys: ReadonlySet<string> = new Set(["dataDir", "dataLogDir"]);

/**
 * Reads a file of key=value lines, tolerating the encodings and syntax variants that editors produce. On a
 * syntax error, throws a {@link ZabraError} with the file and line. Read errors are prefixed with `label`.
 */
export function readPropertiesFile(file: string, env: Environment, label = file): PropertiesFile {
  let bytes: Uint8Array = new Uint8Array();
  let text: string;
  try {
    text = readTextFile(file, (name) => (bytes = readFileSync(name)));
  } catch (error) {
    if (error instanceof ZabraError) throw error.withPrefix(`${label} `);
    throw error;
  }
  const literalValues = parseLiteralValues(bytes);
  const format = detectUnsupportedFormat(text);
  if (format === "RTF") throw new ZabraError(`${label} is in RTF format`, "save it as plain text");
  const normalizedLines = format === null ? normalizeLines(text) : { text, warnings: [] };
  const warnings = normalizedLines.warnings.map(({ line, message: [reason, hint] }): MessageParts => [
    `${file} line ${line}: ${reason}`,
    hint,
  ]);
  const entries = parseEntries(file, normalizedLines.text).map((entry) => {
    const key = trimBlanks(entry.key);
    const origin = `${file} line ${entry.line}`;
    for (const line of entry.overriddenLines)
      warnings.push([`${origin}: ${key} overrides the value from line ${line}`]);
    return toConfigEntry(key, origin, entry, env, literalValues.get(key));
  });
  return { text, entries, warnings, literalValues };
}

function parseEntries(file: string, text: string): PropertyEntry[] {
  try {
    return parseJavaProperties(text);
  } catch (error) {
    if (error instanceof ZabraError) throw error.withPrefix(`${file} line ${error.line}: `);
    throw error;
  }
}

function parseLiteralValues(bytes: Uint8Array): ReadonlyMap<string, string> {
  try {
    return new Map(parseJavaProperties(bytes).map(({ key, value }) => [key.trim(), value.trim()]));
  } catch {
    return new Map();
  }
}

function toConfigEntry(
  key: string,
  origin: string,
  entry: PropertyEntry,
  env: Environment,
  literalValue: string | undefined,
): ConfigEntry {
  const spec = findSettingSpec(resolveAlias(key));
  if (spec === undefined) return { key, value: trimBlanks(entry.value), origin };
  const normalizedValue = normalizeValue(spec, entry, env);
  if (
    spec.type === "path" &&
    !dataDirKeys.has(key) &&
    literalValue !== undefined &&
    isOnlyLiteralPathPresent(literalValue, normalizedValue)
  )
    return { key, value: literalValue, origin };
  const displayedRawValue = spec.isSecret ? "…" : trimBlanks(entry.rawValue);
  const { value, reason, problem } = normalizedValue;
  if (problem !== null) {
    const [description, hint] = problem;
    const text = `${key}=${displayedRawValue}: ${description}`;
    if (!isOptionalSetting(spec)) return { key, value, origin, problem: [text, hint] };
    const warning = [text, `${hint}. Using the value as written`] as const;
    return { key, value: trimBlanks(entry.value), origin, warning };
  }
  if (reason === null) return { key, value, origin };
  const displayedValue = spec.isSecret ? "<value>" : value;
  const warning: MessageParts =
    value === trimBlanks(entry.value)
      ? [`${key}: ${reason}`]
      : [
          `interpreting ${key}=${displayedRawValue} as ${displayedValue}: ${reason}`,
          `use ${key}=${displayedValue}`,
        ];
  return { key, value, origin, warning };
}

/** Returns true if the server can run without this setting, so an invalid value should not abort startup. */
function isOptionalSetting({ name, support }: SettingSpec): boolean {
  return support === "ignored" || support === "unimplemented" || /^(ssl\.|oraclePath$)/.test(name);
}

/**
 * Returns true if the literal path, as ZooKeeper would read it, exists but the normalized path does not. Not
 * used for data directories; see `resolveDataDirs`.
 */
function isOnlyLiteralPathPresent(literalValue: string, { value, problem }: NormalizedValue): boolean {
  if (literalValue === value || literalValue === "") return false;
  return existsSync(literalValue) && (problem !== null || !existsSync(value));
}

/**
 * Characters that a backslash can escape, as in a shell. A backslash before a letter or digit is a path
 * separator.
 */
const ESCAPABLE_CHAR = /^[\s:=#!"'~$%(){}[\]<>@,;&*?|^]$/;
/**
 * Additional characters that users sometimes escape unnecessarily. Not used on Windows, where the backslash
 * in `\.data` may be a path separator.
 */
const POSIX_ESCAPABLE_CHAR = /^[-._/]$/;
const WINDOWS_PATH = /^[A-Za-z]\\?:(?=[\\/]|$)|^\\\\/;
/** Full-width variants of the characters that a path can start with: slash, tilde and dot. */
const FULL_WIDTH_PATH_START = /^[\uff0f\uff5e\uff0e]/;
/** Invisible characters to strip from paths. Excludes ZWJ and ZWNJ, which some writing systems require. */
const INVISIBLE_PATH_CHARS = /[\u00ad\u200b\u200e\u200f\u202a-\u202e\u2060-\u2069\ufeff]/g;

/**
 * Normalizes a configured path and resolves its escapes. Expands ~ to the home directory, treats backslashes
 * as path separators, and converts file URLs to paths. Each correction is appended to `reasons`.
 */
export function normalizePath(
  input: string,
  home: string,
  reasons: string[],
  isWindows = process.platform === "win32",
): NormalizedValue {
  const rawPath = FULL_WIDTH_PATH_START.test(input) ? input.normalize("NFKC") : input;
  if (rawPath !== input) reasons.push("the path contains non-ASCII look-alike characters");
  if (WINDOWS_PATH.test(rawPath) && !isWindows)
    return {
      value: rawPath,
      reason: null,
      problem: ["Windows paths are not valid on this platform", "use a local path with / as the separator"],
    };
  const userName = /(?<=^~)[^/\\]+/.exec(rawPath)?.[0];
  if (userName !== undefined)
    return { value: rawPath, reason: null, problem: [`cannot expand ~${userName}`, "use the full path"] };
  let path = rawPath.replace(/^file:(?:\/\/(?:localhost)?)?(?=\/)/, "");
  if (path !== rawPath) reasons.push("ZooKeeper does not accept a URL as a path");
  if (isWindows) path = path.replace(/^\/(?=[A-Za-z]:)/, "");
  if (/^~(?=[/\\]|$)/.test(path)) {
    reasons.push("ZooKeeper does not expand ~");
    path = `${home.replaceAll("\\", "\\\\")}/${path.slice(2)}`;
  }
  let separatorCount = 0;
  const value = path
    .replace(INVISIBLE_PATH_CHARS, "")
    .replace(/\u00a0/g, " ")
    .replace(/\\(u[0-9A-Fa-f]{4}|[^]|$)/g, (_, escapeSequence: string) => {
      if (/^u[0-9A-Fa-f]{4}$/.test(escapeSequence))
        return String.fromCharCode(Number.parseInt(escapeSequence.slice(1), 16));
      if (ESCAPABLE_CHAR.test(escapeSequence) || (!isWindows && POSIX_ESCAPABLE_CHAR.test(escapeSequence)))
        return escapeSequence;
      if (escapeSequence === "") return "";
      separatorCount += 1;
      return escapeSequence === "\\" ? "/" : `/${escapeSequence}`;
    });
  if (/(?<!\\)[^/\\]#/.test(path))
    reasons.push(
      "# is treated as part of the path; escape it as \\# to keep it, or move the comment to its own line",
    );
  const asciiPath = value.replace(typographicDashes, "-").replace(/[\u2018\u2019]/g, "'");
  const hasTypographicChars = asciiPath !== value && !existsSync(value);
  if (hasTypographicChars) reasons.push("the path contains typographic dashes or quotes");
  if (separatorCount > 0) reasons.push("a backslash is not a path separator");
  return {
    value: reasons.length === 0 ? value : (hasTypographicChars ? asciiPath : value).replace(/\/{2,}/g, "/"),
    reason: reasons.length === 0 ? null : reasons.join(", "),
    problem: null,
  };
}

/** Escapes a path for zoo.cfg so that both Zabra and ZooKeeper read it literally. */
export function escapePath(path: string): string {
  return path.replaceAll(sep, "/").replace(/[^A-Za-z0-9/._+-]/g, (char) => {
    const code = char.charCodeAt(0);
    return (code > 0x20 && code < 0x7f && char !== "\\") || char === " "
      ? `\\${char}`
      : `\\u${code.toString(16).padStart(4, "0")}`;
  });
}

/** The result of parsing a value that may not follow the Java properties syntax. */
export interface NormalizedValue {
  readonly value: string;
  /** Why the value was corrected or looks suspicious, or null if there is nothing to warn about. */
  readonly reason: string | null;
  /** The reason that the value is invalid, or null if it is valid. */
  readonly problem: MessageParts | null;
}

/* Characters that word processors, chat tools and non-US keyboards substitute for ASCII characters. */

export const doubleQuotes = '"“”„‟«»';
const singleQuotes = "'‘’‚";
/** Hyphens and dashes, except for the ASCII hyphen. */
export const typographicDashes = /[‐‑‒–—−]/g;
/** Full-width variants of = and :. */
const fullWidthSeparators = "＝：";

/** Describes a correction to a line, for use in a warning. Omits the value, which may be a password. */
interface LineWarning {
  /** One-based line number. */
  readonly line: number;
  readonly message: MessageParts;
}

/** The normalized text of a properties file, with the same number of lines as the original. */
interface NormalizedLines {
  readonly text: string;
  readonly warnings: readonly LineWarning[];
}

/**
 * Normalizes lines that set a known setting in a nonstandard syntax so that they parse as Java properties:
 * `export key=`, `"key"=`, a fully quoted line, `key,value` from a spreadsheet, or a full-width `=`. A
 * trailing backslash is removed if the next line defines a setting. All other lines are left unchanged.
 */
export function normalizeLines(text: string): NormalizedLines {
  const lines = text.split("\n");
  const warnings: LineWarning[] = [];
  let isContinuation = false;
  for (const [index, line] of lines.entries()) {
    if (isContinuation && matchKnownKey(line, STANDARD_SEPARATOR) !== null) {
      lines[index - 1] = lines[index - 1].slice(0, -1);
      warnings.push({
        line: index,
        message: [
          `ignoring the trailing backslash, which would append line ${index + 1} to this value`,
          "remove the backslash",
        ],
      });
      isContinuation = false;
    }
    if (!isContinuation) {
      const { text: normalizedLine, warning } = normalizeLine(line);
      lines[index] = normalizedLine;
      if (warning !== null) warnings.push({ line: index + 1, message: warning });
    }
    isContinuation =
      hasLineContinuation(lines[index]) && (isContinuation || !/^[ \t\f]*([#!]|$)/.test(lines[index]));
  }
  return { text: lines.join("\n"), warnings };
}

const LEADING_WHITESPACE = new RegExp(`^${blankCharClass}+`);
const WHITESPACE = new RegExp(blankCharClass, "g");
/** Matches the standard key-value separator: `=` or `:`, optionally preceded by whitespace. */
const STANDARD_SEPARATOR = /^[ \t]*[=:]/;
const QUOTES = `${doubleQuotes}${singleQuotes}`;
/** Matches prefixes left over from a shell script, command line or list, such as `export ` or `-D`. */
const KEY_PREFIX = /^(?:export\s+|set\s+|-D|-\s+|\$(?:env:)?)/i;
const QUOTED_LINE = new RegExp(`^[${QUOTES}](.*)[${QUOTES}][\\s,;]*$`);
const LENIENT_SEPARATOR = new RegExp(
  `^[${QUOTES}]?${blankCharClass}*[=:${fullWidthSeparators},;]|^${blankCharClass}+`,
);

const KEY_TOKEN = new RegExp(`^[^\\s=:${fullWidthSeparators},;${QUOTES}\\\\]+`);

function normalizeLine(line: string): { text: string; warning: MessageParts | null } {
  const text = line.replace(LEADING_WHITESPACE, "");
  if (/^[#!]|^$/.test(text)) return { text, warning: null };
  const quotedContent = QUOTED_LINE.exec(text)?.[1].replaceAll('""', '"');
  if (quotedContent !== undefined && /^\s*#/.test(quotedContent))
    return { text: quotedContent, warning: null };
  const content =
    quotedContent !== undefined && matchKnownKey(quotedContent, STANDARD_SEPARATOR) !== null
      ? quotedContent
      : text;
  const match = matchKnownKey(content.replace(KEY_PREFIX, ""), LENIENT_SEPARATOR);
  if (match === null) return { text, warning: null };
  const { key, separator, rest } = match;
  const isStandardSyntax =
    content === text && text.startsWith(key) && !/[^=:]/.test(separator.replace(WHITESPACE, ""));
  return {
    text: `${key}=${rest}`,
    warning: isStandardSyntax
      ? null
      : [
          `interpreting this line as ${key}=…; ZooKeeper does not support this syntax`,
          "use the key=value format",
        ],
  };
}

/**
 * Matches a known key, optionally quoted, at the start of the text. Returns null if there is no known key or
 * no separator.
 */
function matchKnownKey(
  text: string,
  separatorPattern: RegExp,
): { key: string; separator: string; rest: string } | null {
  const trimmed = text.replace(LEADING_WHITESPACE, "").replace(new RegExp(`^[${QUOTES}]`), "");
  const token = KEY_TOKEN.exec(trimmed)?.[0] ?? "";
  const key = token.normalize("NFKC").replace(WHITESPACE, "");
  const isKnownKey =
    findSettingSpec(resolveAlias(key)) !== undefined &&
    (!/^(group|weight)/.test(key) || /^\w+\.\d+$/.test(key));
  const separator = separatorPattern.exec(trimmed.slice(token.length))?.[0];
  if (!isKnownKey || separator === undefined) return null;
  return { key, separator, rest: trimmed.slice(token.length + separator.length) };
}

/**
 * Settings whose values can legitimately contain quotes, # and ;: passwords, user names, and name mapping
 * rules.
 */
const FREE_TEXT_SETTING_PATTERN =
  /password$|auth_to_local$|superUser|letAnySaslUserDoX|ensembleAuthName|^sasl\.user\./i;

/**
 * Maximum length of a value to which corrections apply. Longer values are read literally, as in ZooKeeper,
 * because searching for a trailing comment takes quadratic time.
 */
const maxCorrectableLength = 8192;

/**
 * Parses a value leniently, correcting common mistakes. Strips trailing comments, surrounding quotes and
 * trailing separators, expands environment variables, and replaces Unicode look-alikes with ASCII. Escaped
 * characters are preserved. Passwords and user names are not corrected, but a suspicious value produces a
 * warning in `reason`.
 */
export function normalizeValue(spec: SettingSpec, entry: PropertyEntry, env: Environment): NormalizedValue {
  if (entry.rawValue.length > maxCorrectableLength)
    return { value: trimBlanks(entry.value), reason: null, problem: null };
  const embeddedKey = findEmbeddedKey(entry.rawValue);
  if (embeddedKey !== null)
    return {
      value: trimBlanks(entry.value),
      reason: null,
      problem: [
        `found another setting (${embeddedKey}) on the same line`,
        "put each setting on its own line",
      ],
    };
  if (spec.isSecret || FREE_TEXT_SETTING_PATTERN.test(spec.name))
    return parseFreeText(entry, spec.isSecret, env);
  const reasons: string[] = [];
  const trimmed = trimBlanks(entry.rawValue);
  let text = stripCommentAndQuotes(spec.type === "path" ? trimmed : toAscii(trimmed, reasons), spec, reasons);
  if (spec.name !== "java.security.auth.login.config") {
    const expansion = expandVariables(text, spec, env, reasons);
    if (expansion.problem !== null) return { value: trimBlanks(entry.value), reason: null, ...expansion };
    text = expansion.text;
  }
  if (spec.type === "path") return normalizePath(text, getHomeDirectory(env), reasons);
  const value = spec.name === "server.N" ? stripWhitespace(text, reasons) : unescape(text, entry.line);
  return { value, reason: reasons.length === 0 ? null : reasons.join(", "), problem: null };
}

/**
 * Finds a known key embedded in a value, which happens when line breaks were lost or written as a literal \n.
 */
function findEmbeddedKey(rawValue: string): string | null {
  for (const [, name] of rawValue.matchAll(/(?:\s|\\[rn])([A-Za-z][\w.]*)\s*=/g))
    if (/[a-z][A-Z.]/.test(name) && findSettingSpec(name) !== undefined) return name;
  return null;
}

const QUOTED_VALUE = new RegExp(
  `^(?:[${doubleQuotes}]([^${doubleQuotes}]*)[${doubleQuotes}]|[${singleQuotes}]([^${singleQuotes}]*)[${singleQuotes}])(?:\\s*(?:[#;,]|//).*|\\s*)$`,
);

const UNMATCHED_QUOTE = new RegExp(
  `^[${doubleQuotes}${singleQuotes}]|(?<!\\\\)[${doubleQuotes}${singleQuotes}]$`,
  "g",
);

/** Strips quotes, a trailing comment and trailing separators. */
function stripCommentAndQuotes(text: string, spec: SettingSpec, reasons: string[]): string {
  const trimmed = text.replace(/^[=>][=>\s]*/, "");
  if (trimmed !== text && spec.name !== "java.security.auth.login.config") {
    reasons.push("the key and value must be separated by a single =");
    return stripCommentAndQuotes(trimmed, spec, reasons);
  }
  const [, doubleQuoted, singleQuoted] = QUOTED_VALUE.exec(text) ?? [];
  const quotedContent = doubleQuoted ?? singleQuoted;
  if (quotedContent !== undefined) {
    reasons.push("ZooKeeper treats quotes as part of the value");
    return trimBlanks(quotedContent);
  }
  const isMemberSetting = /^(server|group|weight)\./.test(spec.name);
  const isSingleToken = !["path", "list", "text", "class", "secret"].includes(spec.type);
  const commentIndex = /(?<!\\)\s+(?:#|\/[/*]|!\s)(?:\s.*|[^/]*)$/.exec(text)?.index;
  // In a server.N line, a semicolon may introduce the client port rather than a comment.
  const iniCommentIndex = (isMemberSetting ? /\s+;\s[^\d:]*$/ : /(?<!\\)\s+;\s.*$/).exec(text)?.index;
  const hashIndex = isSingleToken || isMemberSetting ? /(?<=.)#.*$/.exec(text)?.index : undefined;
  const end = Math.min(...[commentIndex, iniCommentIndex, hashIndex].map((index) => index ?? text.length));
  if (end < text.length) reasons.push("a comment must be on its own line");
  const value = trimBlanks(text.slice(0, end));
  const strippedValue = isMemberSetting ? value.replace(/,+$/, "") : value.replace(/(?<!\\)[;,]+$/, "");
  if (strippedValue !== value) reasons.push("a line must not end with a comma or semicolon");
  const unquotedValue = strippedValue.replace(UNMATCHED_QUOTE, "");
  if (unquotedValue !== strippedValue) reasons.push("ZooKeeper treats quotes as part of the value");
  return trimBlanks(unquotedValue);
}

const VARIABLE_REFERENCE = /(?<!\\)(?:\$\{([\w.]+)(?::?[-=:]([^{}]*))?\}|\$([A-Za-z_]\w*)|%([A-Za-z_]\w*)%)/g;
/** Matches unexpanded placeholders from shell scripts, templates and documentation. */
const PLACEHOLDER = /(?<!\\)(?:\$[{(]|`|\{\{|#\{|<[^<>]*>|@[A-Z_]+@|&(?:quot|amp|nbsp|lt|gt|#\w+)\b)/;

function expandVariables(
  text: string,
  spec: SettingSpec,
  env: Environment,
  reasons: string[],
): { text: string; problem: MessageParts | null } {
  // Do not treat the $ in a nested Java class name, such as `Outer$Inner`, as a variable.
  if (spec.type === "class" && !text.includes("${")) return { text, problem: null };
  let unsetVariable: string | null = null;
  const expandedText = text.replace(VARIABLE_REFERENCE, (match, ...groups: (string | undefined)[]) => {
    const [bracedName, fallback, bareName, windowsName] = groups;
    const name = bracedName ?? bareName ?? windowsName ?? "";
    const envValue = env[name] ?? "";
    const value = envValue === "" ? (VARIABLE_FALLBACKS.get(name)?.() ?? fallback) : envValue;
    if (value === undefined) unsetVariable ??= match;
    return value?.replaceAll("\\", "\\\\") ?? match;
  });
  const placeholder = unsetVariable ?? PLACEHOLDER.exec(expandedText)?.[0];
  if (placeholder !== undefined && placeholder !== null)
    return {
      text,
      problem: [
        `cannot expand ${placeholder}${unsetVariable === null ? "" : " because the variable is not set"}`,
        "use a literal value",
      ],
    };
  if (expandedText !== text) reasons.push("ZooKeeper does not expand variables");
  return { text: expandedText, problem: null };
}

/** Fallback values for variables that are not set in every environment. */
const VARIABLE_FALLBACKS: ReadonlyMap<string, () => string> = new Map([
  ...standardJvmProperties,
  ["HOME", () => getCurrentUser().home],
  ["HOSTNAME", hostname],
]);

const INVISIBLE_CHARS = new RegExp(`(?!\\s)${blankCharClass}`, "g");

/**
 * Replaces full-width digits and typographic dashes with ASCII, and removes invisible characters. Non-ASCII
 * letters are preserved because host names may contain them.
 */
function toAscii(text: string, reasons: string[]): string {
  const asciiText = text.replace(INVISIBLE_CHARS, "").normalize("NFKC").replace(typographicDashes, "-");
  if (asciiText !== text) reasons.push("the value contains non-ASCII look-alike characters");
  return asciiText;
}

/** Removes whitespace around the separators in a server.N value, in which whitespace is never significant. */
function stripWhitespace(text: string, reasons: string[]): string {
  const compactText = text.replace(/\s*([:;|])\s*/g, "$1");
  if (compactText !== text) reasons.push("ZooKeeper treats whitespace as part of the value");
  return compactText;
}

/**
 * Parses a free-text value such as a password, leaving quotes and `#` intact. Expands a value of the form
 * `${NAME}`.
 */
function parseFreeText(
  { value: rawValue }: PropertyEntry,
  isSecret: boolean,
  env: Environment,
): NormalizedValue {
  const value = trimBlanks(rawValue);
  const variable = /^\$\{(\w+)\}$/.exec(value)?.[1];
  if (variable !== undefined) {
    const envValue = env[variable];
    if (envValue === undefined || envValue === "")
      return {
        value,
        reason: null,
        problem: [
          `cannot expand \${${isSecret ? "…" : variable}} because the variable is not set`,
          "use a literal value",
        ],
      };
    return { value: envValue, reason: "ZooKeeper does not expand variables", problem: null };
  }
  const suspiciousPart = QUOTED_VALUE.test(value)
    ? "quotes"
    : /\s#/.exec(value) === null
      ? null
      : "the # and the text after it";
  return {
    value,
    reason:
      suspiciousPart === null
        ? null
        : `${suspiciousPart} are treated as part of the value; remove them if that is not intended`,
    problem: null,
  };
}
