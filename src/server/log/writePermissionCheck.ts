import { accessSync, constants, existsSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";

/**
 * Returns the reason a file cannot be written or its directory cannot be created, or null if no problem is
 * found.
 */
export function findWriteProblem(file: string): string | null {
  const path = resolve(file);
  let existingPath = path;
  while (!existsSync(existingPath) && dirname(existingPath) !== existingPath)
    existingPath = dirname(existingPath);
  try {
    accessSync(existingPath, constants.W_OK);
    if (statSync(existingPath).isDirectory() === (existingPath === path))
      return existingPath === path ? "it is a directory" : `${existingPath} is not a directory`;
    return null;
  } catch (error) {
    return getErrorMessage(error);
  }
}

/** Throws a startup error if a file is not writable. `settingName` is the setting that specifies the file. */
export function checkWritable(settingName: string, file: string): void {
  const reason = findWriteProblem(file);
  if (reason !== null) throw createUnwritableError(settingName, file, reason);
}

/** Opens a file during startup. Throws the same error as `checkWritable` if the file is not writable. */
export function openWritable<T>(settingName: string, file: string, open: (path: string) => T): T {
  checkWritable(settingName, file);
  try {
    return open(resolve(file));
  } catch (error) {
    throw createUnwritableError(settingName, file, getErrorMessage(error));
  }
}

function createUnwritableError(settingName: string, file: string, reason: string): ZabraError {
  const message = `${settingName} ${resolve(file)} is not writable: ${reason}; correct the path or its permissions`;
  return new ZabraError(message);
}
