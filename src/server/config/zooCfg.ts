import { existsSync, readFileSync } from "node:fs";
import { ZabraError, type Words } from "../../core/zabraError.ts";
import { readTextFile, trimBlanks } from "../../node/textFile.ts";
import type { ConfigEntry } from "./applyKeys.ts";
import { foreignFormat } from "./missingKey.ts";
import { parseJavaProperties, type PropertyEntry } from "./propertiesSyntax.ts";
import { workingName, findKey, type KeySpec } from "./findKey.ts";
import { plainLines } from "./correctedLines.ts";
import type { PlainValue } from "./correctedPath.ts";
import { plainValue, type Environment } from "./correctedValue.ts";

/** The parsed contents of zoo.cfg or a dynamic configuration file. */
export interface PropertiesFile {
  readonly text: string;
  readonly entries: readonly ConfigEntry[];
  /** Warnings about corrected lines and duplicate keys, each with its location. */
  readonly warnings: readonly Words[];
  /**
   * The values as ZooKeeper would read them, with one character per byte. Empty if ZooKeeper would reject the
   * file.
   */
  readonly literal: ReadonlyMap<string, string>;
}

/** Settings that are resolved based on the directories' contents; see `misreadFolders.ts`. */
const folderKeys: ReadonlySet<string> = new Set(["dataDir", "dataLogDir"]);

/**
 * Reads a file of key=value lines, regardless of which editor saved it. Throws a {@link ZabraError} that
 * includes the file and line, or `title` if the file cannot be read.
 */
export function readPropertiesFile(file: string, env: Environment, title = file): PropertiesFile {
  let bytes: Uint8Array = new Uint8Array();
  let text: string;
  try {
    text = readTextFile(file, (name) => (bytes = readFileSync(name)));
  } catch (error) {
    if (error instanceof ZabraError) throw error.after(`${title} `);
    throw error;
  }
  const literal = literalValues(bytes);
  const format = foreignFormat(text);
  if (format === "RTF")
    throw new ZabraError(`${title} is RTF, with the marks of a word processor`, "save it as plain text");
  const plain = format === null ? plainLines(text) : { text, remarks: [] };
  const warnings = plain.remarks.map(({ line, words: [reason, advice] }): Words => [
    `${file} line ${line}: ${reason}`,
    advice,
  ]);
  const entries = parsed(file, plain.text).map((entry) => {
    const key = trimBlanks(entry.key);
    const origin = `${file} line ${entry.line}`;
    for (const line of entry.replacedLines)
      warnings.push([`${origin}: ${key} replaces the value of line ${line}`]);
    return configEntry(key, origin, entry, env, literal.get(key));
  });
  return { text, entries, warnings, literal };
}

function parsed(file: string, text: string): PropertyEntry[] {
  try {
    return parseJavaProperties(text);
  } catch (error) {
    if (error instanceof ZabraError) throw error.after(`${file} line ${error.line}: `);
    throw error;
  }
}

function literalValues(bytes: Uint8Array): ReadonlyMap<string, string> {
  try {
    return new Map(parseJavaProperties(bytes).map(({ key, value }) => [key.trim(), value.trim()]));
  } catch {
    return new Map();
  }
}

function configEntry(
  key: string,
  origin: string,
  entry: PropertyEntry,
  env: Environment,
  literal: string | undefined,
): ConfigEntry {
  const spec = findKey(workingName(key));
  if (spec === undefined) return { key, value: trimBlanks(entry.value), origin };
  const plain = plainValue(spec, entry, env);
  if (spec.value === "path" && !folderKeys.has(key) && literal !== undefined && isFileOf(literal, plain))
    return { key, value: literal, origin };
  const written = spec.secret ? "…" : trimBlanks(entry.rawValue);
  const { value, reason, problem } = plain;
  if (problem !== null) {
    const [what, advice] = problem;
    const text = `${key}=${written}: ${what}`;
    if (!mayBeIdle(spec)) return { key, value, origin, problem: [text, advice] };
    const remark = [text, `${advice}. It is taken letter by letter`] as const;
    return { key, value: trimBlanks(entry.value), origin, remark };
  }
  if (reason === null) return { key, value, origin };
  const shown = spec.secret ? "<the value>" : value;
  const remark: Words =
    value === trimBlanks(entry.value)
      ? [`${key}: ${reason}`]
      : [`${key}=${written} is read as ${shown}, since ${reason}`, `write ${key}=${shown}`];
  return { key, value, origin, remark };
}

/** Returns true if the server can run without this setting, so an invalid value should not abort startup. */
function mayBeIdle({ name, keyClass }: KeySpec): boolean {
  return keyClass === "N" || keyClass === "W" || /^(ssl\.|oraclePath$)/.test(name);
}

/**
 * Returns true if the path exists only when interpreted literally. Data directories are resolved by their
 * contents instead.
 */
function isFileOf(literal: string, { value, problem }: PlainValue): boolean {
  if (literal === value || literal === "") return false;
  return existsSync(literal) && (problem !== null || !existsSync(value));
}
