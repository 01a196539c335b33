import { readTextFile } from "../../node/textFile.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { StoreSettings } from "./settings.ts";
import type { ReadFile } from "./storeContent.ts";

/**
 * Returns the password of a store. Strips the trailing newline from a password file. Throws {@link
 * ZabraError}.
 */
export function readPassword(settings: StoreSettings, readFile: ReadFile, settingName: string): string {
  const { passwordPath, password } = settings;
  if (passwordPath === undefined || passwordPath === "") return password ?? "";
  try {
    return readTextFile(passwordPath, readFile).replace(/\n$/, "");
  } catch (error) {
    throw new ZabraError(`${settingName}.passwordPath=${passwordPath} ${getErrorMessage(error)}`, "", {
      code: "ERR_TLS_FILE",
      cause: error,
    });
  }
}
