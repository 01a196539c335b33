import { hasLineContinuation, parseJavaProperties } from "../config/propertiesFileParser.ts";

/** Placeholder for secrets in responses, as in ZooKeeper's LogRedactor. */
const redactedPlaceholder = "***";

/** Matches the names of settings with secret values, including unknown and misspelled settings. */
const secretNamePattern =
  /(pass(word|wd|phrase)?|superDigest|secret|token|credentials?|private.?key)$|^(zookeeper\.)?sasl\.user\./i;

/** Returns a setting's value for display, redacted if it is a secret. */
export function redactValue(name: string, value: string): string {
  return secretNamePattern.test(name) && value !== "" ? redactedPlaceholder : value;
}

/** Returns the contents of a zoo.cfg file with secrets redacted, including secrets in comments. */
export function redactConfig(text: string): string {
  const outputLines: string[] = [];
  let logicalLineParts: string[] = [];
  for (const line of text.split("\n")) {
    logicalLineParts.push(line);
    const isComment = logicalLineParts.length === 1 && /^\s*[#!]/.test(line);
    if (!isComment && hasLineContinuation(line.replace(/\r$/, ""))) continue;
    outputLines.push(redactLine(logicalLineParts.join("\n")));
    logicalLineParts = [];
  }
  if (logicalLineParts.length > 0) outputLines.push(redactLine(logicalLineParts.join("\n")));
  return outputLines.join("\n");
}

/** Redacts secrets in one logical line, which may span multiple physical lines. */
function redactLine(line: string): string {
  if (/^\s*[#!]/.test(line)) return redactComment(line);
  const key = parseJavaProperties(line).at(0)?.key;
  return key !== undefined && secretNamePattern.test(key) ? `${key}=${redactedPlaceholder}` : line;
}

/** Redacts secrets in a comment, which is often a commented-out setting. */
function redactComment(line: string): string {
  for (const { index, 0: prefix, 1: name } of line.matchAll(
    /(?<![\w.-])([\w.-]+)(?:[ \t]*[=:][ \t]*|[ \t]+)(?=\S)/g,
  ))
    if (secretNamePattern.test(name)) return `${line.slice(0, index + prefix.length)}${redactedPlaceholder}`;
  return line;
}
