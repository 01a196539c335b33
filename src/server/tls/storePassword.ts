import { readTextFile } from "../../node/textFile.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { StoreSettings } from "./settingTypes.ts";
import { StorePasswordError, type ReadFile } from "./storeContent.ts";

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

export function getPasswordHint(
  { passwordPath }: StoreSettings,
  password: string,
  settingName: string,
): string {
  if (password !== "") return `check ${settingName}.password or ${settingName}.passwordPath`;
  return passwordPath === undefined || passwordPath === ""
    ? `set ${settingName}.password or ${settingName}.passwordPath`
    : `${settingName}.passwordPath=${passwordPath} is empty; write the password to that file`;
}

/**
 * Opens a store with the exact password, then retries with surrounding whitespace trimmed. Editors and shells
 * often add whitespace, but it may also be part of the password.
 */
export function openWithTrimmedFallback<T>(
  open: (password: string) => T,
  password: string,
  trimmedPassword: string,
): T {
  try {
    return open(password);
  } catch (error) {
    if (!(error instanceof StorePasswordError) || trimmedPassword === password) throw error;
    return open(trimmedPassword);
  }
}
