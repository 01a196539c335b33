// Reads what a 64-bit, little-endian Linux executable needs from the system.

const SHT_DYNAMIC = 6;
const DT_NEEDED = 1n;

/**
 * Returns the names of the shared libraries, and the minor numbers of the required glibc symbol versions.
 * @param {Buffer} file
 * @returns {{ libraries: string[], glibcMinors: number[] }}
 */
export function readElfRequirements(file) {
  const readOffset = (/** @type {number} */ position) => Number(file.readBigUInt64LE(position));
  const readSection = (/** @type {number} */ header) =>
    file.subarray(readOffset(header + 24), readOffset(header + 24) + readOffset(header + 32));
  const headers = Array.from(
    { length: file.readUInt16LE(60) },
    (_, index) => readOffset(40) + index * file.readUInt16LE(58),
  );
  const dynamicHeader = headers.find((header) => file.readUInt32LE(header + 4) === SHT_DYNAMIC);
  if (dynamicHeader === undefined) return { libraries: [], glibcMinors: [] };
  // The section links to the string table that names the libraries and their symbol versions.
  const names = readSection(headers[file.readUInt32LE(dynamicHeader + 40)]).toString("latin1");
  const entries = readSection(dynamicHeader);
  const libraries = [];
  for (let position = 0; position < entries.length; position += 16)
    if (entries.readBigUInt64LE(position) === DT_NEEDED) {
      const start = Number(entries.readBigUInt64LE(position + 8));
      libraries.push(names.slice(start, names.indexOf("\0", start)));
    }
  const glibcMinors = Array.from(names.matchAll(/\0GLIBC_2\.(\d+)/g), ([, minor]) => Number(minor));
  return { libraries, glibcMinors };
}

/**
 * Returns true if the executable needs libatomic, as Node 26 does. Minimal systems lack that library.
 * @param {Buffer} file
 */
export const needsLibatomic = (file) => readElfRequirements(file).libraries.includes("libatomic.so.1");
