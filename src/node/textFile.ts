import { lstatSync, readFileSync } from "node:fs";
import { getErrorCode, getErrorMessage } from "../util/errorInspection.ts";
import { ZabraError, type ZabraErrorCode } from "../util/zabraError.ts";

/**
 * Reads an entire text file and decodes it with {@link decodeText}. Throws a `ZabraError` with code
 * UNREADABLE_FILE, whose message the caller should prefix with the file name. The message never includes the
 * file's contents.
 */
export function readTextFile(file: string, readFile: (file: string) => Uint8Array = readFileSync): string {
  let bytes: Uint8Array;
  try {
    bytes = readFile(file);
  } catch (error) {
    throw createFileError("cannot be read", error);
  }
  return decodeText(bytes);
}

/** Returns true if the path exists. Unlike `existsSync`, this includes a link whose target is missing. */
export function isPresent(path: string): boolean {
  try {
    lstatSync(path);
    return true;
  } catch {
    return false;
  }
}

/**
 * Creates the error for a failed file system call.
 *
 * @param description Describes the failure, for example "zoo.cfg cannot be read".
 */
export function createFileError(
  description: string,
  error: unknown,
  code: ZabraErrorCode = "UNREADABLE_FILE",
): ZabraError {
  const systemCode = getErrorCode(error);
  if (systemCode === "EACCES" || systemCode === "EPERM") {
    const uid = process.getuid?.();
    const uidText = uid === undefined ? "" : ` (uid ${uid})`;
    return new ZabraError(
      `${description} (${systemCode}): permission denied for the current user${uidText}`,
      "check the permissions of the path and its parent directories",
      { code, cause: error },
    );
  }
  const reason = reasonByErrorCode[systemCode];
  const detail = reason === undefined ? `: ${getErrorMessage(error)}` : ` (${systemCode}): ${reason}`;
  return new ZabraError(`${description}${detail}`, "", { code, cause: error });
}

const reasonByErrorCode: Readonly<Record<string, string | undefined>> = {
  ENOENT: "no such file or directory",
  EISDIR: "is a directory",
  ENOTDIR: "a path component is not a directory",
  EROFS: "read-only file system",
  ELOOP: "too many levels of symbolic links",
  ENAMETOOLONG: "file name too long",
};

/**
 * Decodes a text file, detecting its encoding: UTF-8, UTF-16 with or without a byte order mark, or
 * Windows-1252 (which covers Latin-1 Java properties files). Normalizes line endings to LF. Removes byte
 * order marks and zero-width characters, as well as NUL and ^Z padding at the end of the file or of a line.
 * Throws {@link ZabraError} for binary data, UTF-32 or truncated UTF-16.
 */
export function decodeText(bytes: Uint8Array): string {
  const text = decodeWithDetectedEncoding(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength))
    .replace(/[\u200b\u200e\u200f\u2060\ufeff]/g, "")
    .replace(/(?<![\0\x1a])[\0\x1a]+$/, "") // oxlint-disable-line no-control-regex
    .replace(/\r\n?|\u2028|\u2029/g, "\n")
    .replace(/^\0+|(?<!\0)\0+$/gm, "");
  const nulIndex = text.indexOf("\0");
  if (nulIndex === -1) return text;
  const lineNumber = text.slice(0, nulIndex).split("\n").length;
  throw new ZabraError(
    `line ${lineNumber} contains a NUL byte, so the file is binary or corrupt`,
    "recreate the file as UTF-8 text",
    { code: "UNREADABLE_FILE" },
  );
}

function decodeWithDetectedEncoding(bytes: Buffer): string {
  if (startsWith(bytes, [0xff, 0xfe, 0, 0]) || startsWith(bytes, [0, 0, 0xfe, 0xff]))
    throw new ZabraError("is encoded as UTF-32, which is not supported", "save it as UTF-8", {
      code: "UNREADABLE_FILE",
    });
  const hasMixedEncodings = bytes.includes(0) && singleByteSettingPattern.test(bytes.toString("latin1"));
  if (hasMixedEncodings) return decodeUtf8OrWindows1252(convertUtf16RunsToLatin1(bytes));
  const byteOrder = detectUtf16ByteOrder(bytes);
  if (byteOrder !== null) {
    if (bytes.length % 2 === 1)
      throw new ZabraError("contains truncated UTF-16 text", "save it as UTF-8", { code: "UNREADABLE_FILE" });
    return byteOrder === "little"
      ? bytes.toString("utf16le")
      : Buffer.from(bytes).swap16().toString("utf16le");
  }
  return decodeUtf8OrWindows1252(bytes);
}

function decodeUtf8OrWindows1252(bytes: Buffer): string {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return bytes
      .toString("latin1")
      .replace(/[\x80-\x9f]/g, (char) => windows1252Chars[char.charCodeAt(0) - 0x80]);
  }
}

/** Matches a `key=` line in a single-byte encoding. */
const singleByteSettingPattern = /(?:^|[\n\0])[A-Za-z][\w.]{3,}[ \t]*=/;

/**
 * Converts a file with mixed encodings to a single-byte encoding. PowerShell appends UTF-16 to single-byte
 * files, and other shells append single-byte text to UTF-16 files.
 */
function convertUtf16RunsToLatin1(bytes: Buffer): Buffer {
  const text = bytes.toString("latin1").replace(/^(?:\xff\xfe|\xfe\xff)/, "");
  const narrowedText = text.replace(/(?:[^\0]\0){2,}|(?:\0[^\0]){2,}/g, (pairs) =>
    pairs.replaceAll("\0", ""),
  );
  return Buffer.from(narrowedText, "latin1");
}

/**
 * Returns the byte order of UTF-16 text, or null for any other encoding. Without a byte order mark, UTF-16 is
 * detected from Latin characters: NUL bytes occur only at even offsets or only at odd offsets.
 */
function detectUtf16ByteOrder(bytes: Buffer): "little" | "big" | null {
  if (startsWith(bytes, [0xff, 0xfe])) return "little";
  if (startsWith(bytes, [0xfe, 0xff])) return "big";
  const nulCounts = [0, 0];
  for (const [index, byte] of bytes.entries()) if (byte === 0) nulCounts[index % 2] += 1;
  const [evenNulCount, oddNulCount] = nulCounts;
  const threshold = Math.max(1, bytes.length / 4);
  if (evenNulCount === 0 && oddNulCount >= threshold && bytes[0] !== 0) return "little";
  return oddNulCount === 0 && evenNulCount >= threshold && bytes[1] !== 0 ? "big" : null;
}

function startsWith(bytes: Uint8Array, prefix: readonly number[]): boolean {
  return prefix.every((byte, index) => bytes[index] === byte);
}

/** Windows-1252 characters for the bytes 0x80 to 0x9f. Latin-1 has only control characters there. */
const windows1252Chars = "€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ";

/** Regular expression character class for whitespace and invisible characters, such as zero-width spaces. */
export const blankCharClass =
  "[\\s\\0\\u00ad\\u180e\\u200b-\\u200f\\u202a-\\u202e\\u2060-\\u2069\\u2800\\u3164\\ufeff]";
const surroundingBlanksPattern = new RegExp(
  `^${blankCharClass}+|(?<!${blankCharClass})${blankCharClass}+$`,
  "g",
);

/** Trims whitespace and invisible characters from both ends. `trim` removes only some of these characters. */
export function trimBlanks(text: string): string {
  return text.replace(surroundingBlanksPattern, "");
}
