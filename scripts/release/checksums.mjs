// @ts-check
// Writes and verifies SHA256SUMS, in the format of sha256sum.
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { UserError } from "../commands.mjs";

/**
 * @param {string} path
 * @returns {string}
 */
export function hashFile(path) {
  return createHash("sha256").update(readFileSync(path)).digest("hex");
}

/**
 * @param {string} directory
 * @param {readonly string[]} names
 */
export function writeChecksums(directory, names) {
  const lines = names.map((name) => `${hashFile(join(directory, name))}  ${name}\n`);
  writeFileSync(join(directory, "SHA256SUMS"), lines.join(""));
}

/**
 * Returns the names of the files in SHA256SUMS. Throws if a file is missing or has another checksum.
 *
 * @param {string} directory
 * @returns {string[]}
 */
export function verifyChecksums(directory) {
  const listPath = join(directory, "SHA256SUMS");
  if (!existsSync(listPath)) throw new UserError(`${listPath} is missing; build the release again`);
  return readFileSync(listPath, "utf8")
    .trimEnd()
    .split("\n")
    .map((line, index) => {
      const [, sha256, name] = /^([0-9a-f]{64}) {2}(\w[\w.+-]*)$/.exec(line) ?? [];
      if (name === undefined)
        throw new UserError(`${listPath}:${index + 1}: expected a checksum and a plain file name`);
      const path = join(directory, name);
      if (!existsSync(path) || hashFile(path) !== sha256)
        throw new UserError(`${path} is missing or does not match SHA256SUMS; build the release again`);
      return name;
    });
}
