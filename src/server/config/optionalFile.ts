import { lstatSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname } from "node:path";
import { errorCode } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { fileError } from "../../node/textFile.ts";

/**
 * Returns the contents of an optional file such as myid, or null if it does not exist. A file is considered
 * missing only if it is also absent from the directory listing. Throws ZabraError if the file exists but
 * cannot be read, because the server would otherwise run with a different configuration.
 */
export function readMemberFile(file: string): Buffer | null {
  try {
    return readFileSync(file);
  } catch (error) {
    const code = errorCode(error);
    // ZooKeeper also treats the file as missing if the path is a directory or has a regular file as a parent.
    if (code === "EISDIR" || code === "ENOTDIR" || (code === "ENOENT" && !isNamed(file))) return null;
    const what = `${file} is there and cannot be read`;
    if (code !== "ENOENT") throw fileError(what, error, "MEMBERS");
    throw new ZabraError(
      `${what} (ENOENT): it is a link to nothing`,
      "restore what it leads to, or remove it",
      { code: "MEMBERS" },
    );
  }
}

function isNamed(file: string): boolean {
  try {
    return readdirSync(dirname(file)).includes(basename(file));
  } catch {
    // Some directories cannot be listed.
    return lstatSync(file, { throwIfNoEntry: false }) !== undefined;
  }
}
