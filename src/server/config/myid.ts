import { statSync } from "node:fs";
import { join } from "node:path";
import { decodeText, trimBlanks } from "../../node/textFile.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { readOptionalFile } from "./dynamicConfigFile.ts";
import type { Settings } from "./settingsStore.ts";

const myidErrorDetails = { code: "MEMBERS" } as const;

/**
 * Returns the server ID from the first nonblank, non-comment line of myid. For an ensemble member, throws
 * ZabraError if the file is missing or invalid. For a standalone server, returns null instead, and warns if
 * the file is invalid.
 */
export function readMyid(settings: Settings, dataDir: string, isMember: boolean): bigint | null {
  const file = join(dataDir, "myid");
  try {
    const text = readMyidText(file);
    if (text === null) {
      if (isMember)
        throw new ZabraError(
          `${file} ${describeMissingFile(file)}; create the file with this server's ID (the N in its ` +
            "server.N line)",
          "",
          myidErrorDetails,
        );
      return null;
    }
    const line =
      text
        .split("\n")
        .map(trimBlanks)
        .find((candidate) => candidate !== "" && !candidate.startsWith("#")) ?? "";
    const myid = parseMyidLine(line);
    if (myid !== null) {
      if (!/^[+-]?\d+$/.test(line))
        settings.notices.warn(
          `${file}: interpreting "${line}" as ${myid}`,
          "ZooKeeper requires the file to contain only the number",
        );
      return myid;
    }
    throw new ZabraError(
      `${file}: ${line === "" ? "the file is empty" : `"${line}" is not a number`}`,
      `write this server's ID to the file${isMember ? "" : ", or delete the file"}`,
      myidErrorDetails,
    );
  } catch (error) {
    if (isMember || !(error instanceof ZabraError)) throw error;
    settings.notices.warn(error.message, "A standalone server does not need myid, so the file is ignored");
    return null;
  }
}

function readMyidText(file: string): string | null {
  const bytes = readOptionalFile(file);
  try {
    return bytes === null ? null : decodeText(bytes);
  } catch (error) {
    if (error instanceof ZabraError)
      throw new ZabraError(`${file} ${error.reason}`, error.advice, myidErrorDetails);
    throw error;
  }
}

function describeMissingFile(file: string): string {
  const exists = statSync(file, { throwIfNoEntry: false }) !== undefined;
  return exists ? "is a directory and must be removed" : "is missing";
}

/**
 * Parses the server ID. Also accepts unambiguous variants produced by spreadsheets and templates, such as
 * `1.0`, `"1"` and `myid=1`.
 */
function parseMyidLine(line: string): bigint | null {
  const pattern = /^(?:(?:my)?id\s*[=:]\s*|server\.)?(["']?)([+-]?\d+)(?:\.0*)?\1[,;]*\s*(?:#.*)?$/i;
  return parseSid(pattern.exec(line.normalize("NFKC"))?.[2] ?? "");
}

/** Parses a server ID as a 64-bit integer, like `Long.parseLong`. Returns null if the text is invalid. */
function parseSid(text: string): bigint | null {
  if (!/^[+-]?[0-9]+$/.test(text)) return null;
  const sid = BigInt(text.replace("+", ""));
  return BigInt.asIntN(64, sid) === sid ? sid : null;
}
