import { isContinued, parseJavaProperties } from "../config/propertiesSyntax.ts";

/** What answers show instead of a secret, as Apache's LogRedactor does. */
const redacted = "***";

/** Names of settings whose values are secret, also of unknown and misspelt ones. */
const secretName =
  /(pass(word|wd|phrase)?|superDigest|secret|token|credentials?|private.?key)$|^(zookeeper\.)?sasl\.user\./i;

/** Returns the value of a setting for display. */
export function shownValue(name: string, value: string): string {
  return secretName.test(name) && value !== "" ? redacted : value;
}

/** Returns the text of a zoo.cfg without its secrets. Those in comments are replaced, too. */
export function withoutSecrets(text: string): string {
  const shown: string[] = [];
  let logical: string[] = [];
  for (const line of text.split("\n")) {
    logical.push(line);
    const isComment = logical.length === 1 && /^\s*[#!]/.test(line);
    if (!isComment && isContinued(line.replace(/\r$/, ""))) continue;
    shown.push(shownLine(logical.join("\n")));
    logical = [];
  }
  if (logical.length > 0) shown.push(shownLine(logical.join("\n")));
  return shown.join("\n");
}

/** @param line A logical line, which may have several physical ones. */
function shownLine(line: string): string {
  if (/^\s*[#!]/.test(line)) return shownComment(line);
  const key = parseJavaProperties(line).at(0)?.key;
  return key !== undefined && secretName.test(key) ? `${key}=${redacted}` : line;
}

/** A comment often has a line that was in force once. */
function shownComment(line: string): string {
  for (const { index, 0: head, 1: name } of line.matchAll(
    /(?<![\w.-])([\w.-]+)(?:[ \t]*[=:][ \t]*|[ \t]+)(?=\S)/g,
  ))
    if (secretName.test(name)) return `${line.slice(0, index + head.length)}${redacted}`;
  return line;
}
