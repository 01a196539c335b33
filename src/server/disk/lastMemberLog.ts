import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { replaceTextFile } from "../../core/storage/atomicFile.ts";
import { parseLogName } from "../../core/storage/fileNames.ts";
import type { FileSystem } from "../../core/storage/fileSystem.ts";

/**
 * The file in dataDir that names the last log that an ensemble member created. The container's entry point
 * creates the file if a rollback would start a standalone server, whose logs it can then recognize.
 */
export const lastMemberLogFileName = "lastMemberLog";

/** Returns a file system that updates `lastMemberLog` before it creates a log, if that file exists now. */
export function recordMemberLogs(fileSystem: FileSystem, dataDir: string): FileSystem {
  if (!existsSync(join(dataDir, lastMemberLogFileName))) return fileSystem;
  return {
    ...fileSystem,
    open: async (path, mode) => {
      const name = basename(path);
      if (mode === "wx" && parseLogName(name) !== null)
        await replaceTextFile(fileSystem, dataDir, lastMemberLogFileName, name);
      return fileSystem.open(path, mode);
    },
  };
}
