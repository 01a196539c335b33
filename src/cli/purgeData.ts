import { statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { purgeFolders } from "../core/storage/purge.ts";
import { errorText } from "../core/thrown.ts";
import { nodeFileSystem } from "../server/disk/nodeFileSystem.ts";
import { ExitCode, exitCodeOf } from "../node/exitCodes.ts";

export interface PurgeOptions {
  /** Same as in zoo.cfg. The files are in its `version-2` subdirectory. */
  readonly dataLogDir: string;
  readonly dataDir: string;
  /** Number of snapshots to keep. */
  readonly retain: number;
}

/**
 * Implements `zabra purge`: deletes old snapshots and transaction logs, and prints each deleted path. It is
 * safe to run while a server is using the directories. Resolves with the exit code.
 */
export async function runPurge(
  { dataLogDir, dataDir, retain }: PurgeOptions,
  out: NodeJS.WritableStream,
  errors: NodeJS.WritableStream,
): Promise<ExitCode> {
  const folders = { snapshots: join(dataDir, "version-2"), logs: join(dataLogDir, "version-2") };
  for (const folder of [dataLogDir, dataDir]) {
    const problem = problemOf(folder);
    if (problem === null) continue;
    errors.write(`zabra: ${problem}, then dataDir, as in zoo.cfg\n`);
    return ExitCode.UNEXPECTED_ERROR;
  }
  try {
    const removed = await purgeFolders(nodeFileSystem, folders, retain, () => true);
    for (const { folder, name } of removed) out.write(`removed ${join(folder, name)}\n`);
    return ExitCode.EXECUTION_FINISHED;
  } catch (error) {
    errors.write(`zabra: ${errorText(error)}\n`);
    return exitCodeOf(error, ExitCode.UNEXPECTED_ERROR);
  }
}

/**
 * Returns an error message if the directory cannot be an existing server's dataDir or dataLogDir. Otherwise
 * returns null.
 */
function problemOf(folder: string): string | null {
  const isFolder = (path: string): boolean | undefined =>
    statSync(path, { throwIfNoEntry: false })?.isDirectory();
  const remedy = "name dataLogDir";
  if (isFolder(folder) === undefined) return `there is no folder ${folder}; ${remedy}`;
  if (isFolder(folder) === false) return `${folder} is a file; ${remedy}`;
  if (isFolder(join(folder, "version-2")) === true) return null;
  const path = resolve(folder);
  if (basename(path) === "version-2") return `${folder} is a part of dataLogDir; name ${dirname(path)}`;
  return `${folder} has no folder version-2, so no server keeps its data there; ${remedy}`;
}
