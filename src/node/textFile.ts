import { readFileSync } from "node:fs";
import { errorCode, errorText } from "../core/thrown.ts";
import { ZabraError, type ProblemCode } from "../core/zabraError.ts";

/**
 * Reads an entire text file and decodes it with {@link decodeText}. Throws a `ZabraError` with code
 * UNREADABLE_FILE. The error message is meant to follow the file name, and never includes the file's
 * contents.
 */
export function readTextFile(file: string, readFile: (file: string) => Uint8Array = readFileSync): string {
  let bytes: Uint8Array;
  try {
    bytes = readFile(file);
  } catch (error) {
    throw fileError("cannot be read", error);
  }
  return decodeText(bytes);
}

/**
 * Creates the error for a failed file system call.
 *
 * @param what Describes the failure, for example "zoo.cfg cannot be read".
 */
export function fileError(what: string, error: unknown, code: ProblemCode = "UNREADABLE_FILE"): ZabraError {
  const system = errorCode(error);
  if (system === "EACCES" || system === "EPERM") {
    const uid = process.getuid?.();
    const who = uid === undefined ? "" : ` (uid ${uid})`;
    return new ZabraError(
      `${what} (${system}): the user of this process${who} has no permission`,
      "correct the rights there and of the folders above",
      { code, cause: error },
    );
  }
  const reason = REASONS[system];
  const why = reason === undefined ? `: ${errorText(error)}` : ` (${system}): ${reason}`;
  return new ZabraError(`${what}${why}`, "", { code, cause: error });
}

const REASONS: Readonly<Record<string, string | undefined>> = {
  ENOENT: "there is no such file",
  EISDIR: "it is a folder, not a file",
  ENOTDIR: "a part of its path is a file, not a folder",
  EROFS: "the file system is read-only",
  ELOOP: "its links lead in a circle",
  ENAMETOOLONG: "its name is too long",
};

/**
 * Decodes a text file saved by any editor, shell or spreadsheet. Supports UTF-8, UTF-16 with or without a
 * byte order mark, and the 8-bit encodings used by Windows and by Java properties files. Normalizes line
 * endings to \n. Removes byte order marks and zero-width characters, as well as NUL and ^Z padding at the end
 * of the file or of a line. Throws {@link ZabraError} for any other content.
 */
export function decodeText(bytes: Uint8Array): string {
  const text = charactersOf(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength))
    .replace(/[\u200b\u200e\u200f\u2060\ufeff]/g, "")
    .replace(/(?<![\0\x1a])[\0\x1a]+$/, "") // oxlint-disable-line no-control-regex
    .replace(/\r\n?|\u2028|\u2029/g, "\n")
    .replace(/^\0+|(?<!\0)\0+$/gm, "");
  const nul = text.indexOf("\0");
  if (nul === -1) return text;
  const line = text.slice(0, nul).split("\n").length;
  throw new ZabraError(
    `line ${line} has a NUL byte, so it is no text or damaged`,
    "write it again as UTF-8",
    { code: "UNREADABLE_FILE" },
  );
}

function charactersOf(bytes: Buffer): string {
  if (startsWith(bytes, [0xff, 0xfe, 0, 0]) || startsWith(bytes, [0, 0, 0xfe, 0xff]))
    throw new ZabraError("is UTF-32", "save it as UTF-8", { code: "UNREADABLE_FILE" });
  const isMixed = bytes.includes(0) && SINGLE_BYTES.test(bytes.toString("latin1"));
  if (isMixed) return singleBytes(withoutUtf16(bytes));
  const order = utf16Order(bytes);
  if (order !== null) {
    if (bytes.length % 2 === 1)
      throw new ZabraError("is UTF-16 and cut short", "save it as UTF-8", { code: "UNREADABLE_FILE" });
    return order === "little" ? bytes.toString("utf16le") : Buffer.from(bytes).swap16().toString("utf16le");
  }
  return singleBytes(bytes);
}

function singleBytes(bytes: Buffer): string {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return bytes
      .toString("latin1")
      .replace(/[\x80-\x9f]/g, (char) => WINDOWS_1252[char.charCodeAt(0) - 0x80]);
  }
}

/** Matches a `key=` line in a single-byte encoding. */
const SINGLE_BYTES = /(?:^|[\n\0])[A-Za-z][\w.]{3,}[ \t]*=/;

/**
 * Converts a file with mixed encodings to a single-byte encoding. PowerShell appends UTF-16 to single-byte
 * files, and other shells append single-byte text to UTF-16 files.
 */
function withoutUtf16(bytes: Buffer): Buffer {
  const text = bytes.toString("latin1").replace(/^(?:\xff\xfe|\xfe\xff)/, "");
  const single = text.replace(/(?:[^\0]\0){2,}|(?:\0[^\0]){2,}/g, (pairs) => pairs.replaceAll("\0", ""));
  return Buffer.from(single, "latin1");
}

/**
 * Returns the byte order of UTF-16 text, or null for any other encoding. Without a byte order mark, UTF-16 is
 * detected from Latin characters: NUL bytes occur only at even offsets or only at odd offsets.
 */
function utf16Order(bytes: Buffer): "little" | "big" | null {
  if (startsWith(bytes, [0xff, 0xfe])) return "little";
  if (startsWith(bytes, [0xfe, 0xff])) return "big";
  const nuls = [0, 0];
  for (const [index, byte] of bytes.entries()) if (byte === 0) nuls[index % 2] += 1;
  const [even, odd] = nuls;
  const most = Math.max(1, bytes.length / 4);
  if (even === 0 && odd >= most && bytes[0] !== 0) return "little";
  return odd === 0 && even >= most && bytes[1] !== 0 ? "big" : null;
}

function startsWith(bytes: Uint8Array, beginning: readonly number[]): boolean {
  return beginning.every((byte, index) => bytes[index] === byte);
}

/** Windows-1252 characters for the bytes 0x80 to 0x9f. Latin-1 has only control characters there. */
const WINDOWS_1252 = "€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ";

/** Regular expression character class for whitespace and invisible characters, such as zero-width spaces. */
export const blankClass =
  "[\\s\\0\\u00ad\\u180e\\u200b-\\u200f\\u202a-\\u202e\\u2060-\\u2069\\u2800\\u3164\\ufeff]";
const EDGES = new RegExp(`^${blankClass}+|(?<!${blankClass})${blankClass}+$`, "g");

/** Trims whitespace and invisible characters from both ends. `trim` removes only some of these characters. */
export function trimBlanks(text: string): string {
  return text.replace(EDGES, "");
}
