import { existsSync, readFileSync } from "node:fs";
import { readTextFile, trimBlanks } from "../../node/textFile.ts";
import { ZabraError, type MessageParts } from "../../util/zabraError.ts";
import { normalizeLines, normalizeValue, type Environment, type NormalizedValue } from "./lenientParser.ts";
import { parseJavaProperties, type PropertyEntry } from "./propertiesFileParser.ts";
import type { ConfigEntry, Settings } from "./settingsStore.ts";
import { findSettingSpec, resolveAlias, type SettingSpec } from "./settingsTable.ts";
import { findSimilarName } from "./spellingSuggestions.ts";

/**
 * Returns the likely reason that a required setting is missing, such as a misspelled name or the wrong file
 * format. Returns null if the reason is unknown.
 */
export function explainMissingSetting(key: string, settings: Settings, text: string | null): string | null {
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
    spec.valueKind === "path" &&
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
function isOptionalSetting({ name, settingClass }: SettingSpec): boolean {
  return settingClass === "N" || settingClass === "W" || /^(ssl\.|oraclePath$)/.test(name);
}

/**
 * Returns true if the literal path, as ZooKeeper would read it, exists but the normalized path does not. Not
 * used for data directories; see `resolveDataDirs`.
 */
function isOnlyLiteralPathPresent(literalValue: string, { value, problem }: NormalizedValue): boolean {
  if (literalValue === value || literalValue === "") return false;
  return existsSync(literalValue) && (problem !== null || !existsSync(value));
}
