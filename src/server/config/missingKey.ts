import { similarName } from "./similarName.ts";
import type { Settings } from "./typedValues.ts";

/**
 * Returns the likely reason that a required setting is missing, such as a misspelled name or the wrong file
 * format. Returns null if the reason is unknown.
 */
export function missingKey(key: string, settings: Settings, text: string | null): string | null {
  if (text !== null && foreignFormat(text) !== null) return formatProblem(text);
  for (const [property, { origin }] of settings.properties) {
    const name = property.replace(/^zookeeper\./, "");
    if (similarName(name) === key) return `${origin} has ${name}: write ${key}`;
  }
  if (text === null) return null;
  const problem = formatProblem(text);
  const line = text.split("\n").findIndex((words) => words.toLowerCase().includes(key.toLowerCase()));
  return line === -1 || problem !== null
    ? problem
    : `line ${line + 1} has other characters before it; write ${key}=<value> alone on a line`;
}

/**
 * File formats that have no key=value lines, detected by their first characters. YAML can contain such lines,
 * so it is checked last.
 */
const FORMATS: readonly (readonly [name: string, pattern: RegExp])[] = [
  ["RTF", /^\s*\{\\rtf/],
  ["JSON", /^\s*[{[]\s*(["{[\]}]|$)/],
  ["XML", /^\s*</],
];
const YAML = /^(---.*|[ \t]*-\s.*|[ \t]*[\w.-]+:\s*)$/m;

/** Returns the name of the text's format if that format cannot contain settings. Otherwise returns null. */
export function foreignFormat(text: string): string | null {
  return FORMATS.find(([, pattern]) => pattern.test(text))?.[0] ?? null;
}

/**
 * Returns a sentence fragment explaining why the text contains no usable settings, or null if its format is
 * valid.
 */
export function formatProblem(text: string): string | null {
  const lines = text.split("\n").map((line) => line.trim());
  const hint = "write lines key=value, dataDir=<folder> and clientPort=2181 at least";
  if (lines.every((line) => line === "")) return `the file is empty; ${hint}`;
  if (lines.every((line) => /^([#!]|$)/.test(line))) return `the file has nothing but comments; ${hint}`;
  const format = foreignFormat(text) ?? (YAML.test(text) ? "YAML" : null);
  return format === null ? null : `the file is ${format}; ${hint}`;
}
