import { statSync } from "node:fs";
import { join } from "node:path";
import { ZabraError } from "../../core/zabraError.ts";
import { decodeText, trimBlanks } from "../../node/textFile.ts";
import { readMemberFile } from "./optionalFile.ts";
import type { Settings } from "./typedValues.ts";

const about = { code: "MEMBERS" } as const;

/**
 * Returns the server ID from the first nonblank, non-comment line of myid, or null if the file does not
 * exist. An ensemble member requires an ID, so a missing or invalid file throws ZabraError. A standalone
 * server does not, so an invalid file only produces a warning.
 */
export function readMyid(settings: Settings, dataDir: string, isMember: boolean): bigint | null {
  const file = join(dataDir, "myid");
  try {
    const text = textOf(file);
    if (text === null) {
      if (isMember)
        throw new ZabraError(
          `${file} ${missing(file)}: write the number N of this server's line server.N into it`,
          "",
          about,
        );
      return null;
    }
    const line =
      text
        .split("\n")
        .map(trimBlanks)
        .find((words) => words !== "" && !words.startsWith("#")) ?? "";
    const myid = numberIn(line);
    if (myid !== null) {
      if (!/^[+-]?\d+$/.test(line))
        settings.notices.warn(
          `${file}: "${line}" is read as ${myid}`,
          "write the number alone, as Apache wants it",
        );
      return myid;
    }
    throw new ZabraError(
      `${file}: ${line === "" ? "it is empty" : `"${line}" is not a number`}`,
      `write the number of this server${isMember ? "" : " or remove it"}`,
      about,
    );
  } catch (error) {
    if (isMember || !(error instanceof ZabraError)) throw error;
    settings.notices.warn(error.message, "A server alone needs no myid; this one goes without");
    return null;
  }
}

function textOf(file: string): string | null {
  const bytes = readMemberFile(file);
  try {
    return bytes === null ? null : decodeText(bytes);
  } catch (error) {
    if (error instanceof ZabraError) throw new ZabraError(`${file} ${error.reason}`, error.advice, about);
    throw error;
  }
}

function missing(file: string): string {
  const isThere = statSync(file, { throwIfNoEntry: false }) !== undefined;
  return isThere ? "is a folder, not a file; remove it" : "is missing";
}

/**
 * Parses the server ID. Also accepts unambiguous variants produced by spreadsheets and templates, such as
 * `1.0`, `"1"` and `myid=1`.
 */
function numberIn(line: string): bigint | null {
  const form = /^(?:(?:my)?id\s*[=:]\s*|server\.)?(["']?)([+-]?\d+)(?:\.0*)?\1[,;]*\s*(?:#.*)?$/i;
  return parseSid(form.exec(line.normalize("NFKC"))?.[2] ?? "");
}

/** Parses a server ID as a 64-bit integer, like `Long.parseLong`. Returns null if the text is invalid. */
function parseSid(text: string): bigint | null {
  if (!/^[+-]?[0-9]+$/.test(text)) return null;
  const sid = BigInt(text.replace("+", ""));
  return BigInt.asIntN(64, sid) === sid ? sid : null;
}
