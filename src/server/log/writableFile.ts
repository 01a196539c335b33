import { accessSync, constants, existsSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";

/**
 * Returns the reason a file cannot be written or its directory cannot be created, or null if no problem is
 * found.
 */
export function whyUnwritable(file: string): string | null {
  const path = resolve(file);
  let there = path;
  while (!existsSync(there) && dirname(there) !== there) there = dirname(there);
  try {
    accessSync(there, constants.W_OK);
    if (statSync(there).isDirectory() === (there === path))
      return there === path ? "it is a folder" : `${there} is no folder`;
    return null;
  } catch (error) {
    return errorText(error);
  }
}

/** Throws a startup error if a file is not writable. `key` is the setting that specifies the file. */
export function checkWritable(key: string, file: string): void {
  const reason = whyUnwritable(file);
  if (reason !== null) throw unwritable(key, file, reason);
}

/** Opens a file during startup. Throws the same error as `checkWritable` if the file is not writable. */
export function openWritable<T>(key: string, file: string, open: (path: string) => T): T {
  checkWritable(key, file);
  try {
    return open(resolve(file));
  } catch (error) {
    throw unwritable(key, file, errorText(error));
  }
}

function unwritable(key: string, file: string, reason: string): ZabraError {
  const message = `${key} ${resolve(file)} cannot be written: ${reason}; correct the path or its rights`;
  return new ZabraError(message);
}
