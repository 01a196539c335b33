// Creates reproducible ZIP archives, which include wheels and JAR files.
import { writeFileSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { ZipFile } from "yazl";

/** @typedef {{ name: string, data: Buffer | string, isExecutable?: boolean }} Entry */

/** ZIP stores local time, so this timestamp gives the same bytes in every time zone. */
const mtime = new Date(2000, 0, 1);

/**
 * @param {readonly Entry[]} entries
 * @returns {Promise<Buffer>}
 */
export function createZip(entries) {
  const zip = new ZipFile();
  for (const { name, data, isExecutable } of entries)
    zip.addBuffer(typeof data === "string" ? Buffer.from(data) : data, name, {
      mtime,
      forceDosTimestamp: true,
      mode: isExecutable ? 0o100755 : 0o100644,
      compress: !name.endsWith(".jar"),
    });
  zip.end();
  return buffer(zip.outputStream);
}

/**
 * Writes an archive and returns its path.
 * @param {string} path
 * @param {readonly Entry[]} entries
 */
export async function writeZip(path, entries) {
  writeFileSync(path, await createZip(entries));
  return path;
}
