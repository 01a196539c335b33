import { isContinued, parseJavaProperties } from "../config/propertiesSyntax.ts";

/** Placeholder for secrets in responses, as in ZooKeeper's LogRedactor. */
const redacted = "***";

/** Matches the names of settings with secret values, including unknown and misspelled settings. */
const secretName =
  /(pass(word|wd|phrase)?|superDigest|secret|token|credentials?|private.?key)$|^(zookeeper\.)?sasl\.user\./i;

/** Returns a setting's value for display, redacted if it is a secret. */
export function shownValue(name: string, value: string): string {
  return secretName.test(name) && value !== "" ? redacted : value;
}

/** Returns the contents of a zoo.cfg file with secrets redacted, including secrets in comments. */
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

/** @param line A logical line, which may span multiple physical lines. */
function shownLine(line: string): string {
  if (/^\s*[#!]/.test(line)) return shownComment(line);
  const key = parseJavaProperties(line).at(0)?.key;
  return key !== undefined && secretName.test(key) ? `${key}=${redacted}` : line;
}

/** Redacts secrets in a comment, which is often a commented-out setting. */
function shownComment(line: string): string {
  for (const { index, 0: head, 1: name } of line.matchAll(
    /(?<![\w.-])([\w.-]+)(?:[ \t]*[=:][ \t]*|[ \t]+)(?=\S)/g,
  ))
    if (secretName.test(name)) return `${line.slice(0, index + head.length)}${redacted}`;
  return line;
}
