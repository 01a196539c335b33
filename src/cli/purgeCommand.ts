import { statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { SnapshotError } from "../core/storage/errors.ts";
import { parseSnapshotName } from "../core/storage/fileNames.ts";
import { hasErrorCode } from "../core/storage/fileSystem.ts";
import { purgeDataDirs } from "../core/storage/purge.ts";
import { readSnapshot } from "../core/storage/snapshotReader.ts";
import type { SnapshotSink } from "../core/storage/types.ts";
import { quoteShellArg } from "../node/shellQuote.ts";
import { createGzipInflater } from "../server/disk/gzip.ts";
import { nodeFileSystem } from "../server/disk/nodeFileSystem.ts";
import { getErrorMessage } from "../util/errorInspection.ts";
import { ExitCode, getExitCode } from "../util/exitCodes.ts";

export interface PurgeOptions {
  /** The dataLogDir from zoo.cfg. The transaction logs are in its `version-2` subdirectory. */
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
  stdout: NodeJS.WritableStream,
  stderr: NodeJS.WritableStream,
): Promise<ExitCode> {
  const dirs = { snapshots: join(dataDir, "version-2"), logs: join(dataLogDir, "version-2") };
  for (const dir of [dataLogDir, dataDir]) {
    const errorMessage = validateDataDir(dir);
    if (errorMessage === null) continue;
    stderr.write(`zabra: ${errorMessage}\n`);
    return ExitCode.UNEXPECTED_ERROR;
  }
  try {
    const snapshots = await listSnapshots(dirs.snapshots);
    const usableZxid = await findNewestUsableZxid(snapshots);
    if (usableZxid === null && snapshots.length > 0) {
      const logsOption = dataLogDir === dataDir ? "" : ` --logs ${quoteShellArg(dataLogDir)}`;
      stderr.write(
        `zabra: no snapshot in ${dirs.snapshots} is intact, so nothing was deleted; run zabra doctor ` +
          `${quoteShellArg(dataDir)}${logsOption}\n`,
      );
      return ExitCode.UNEXPECTED_ERROR;
    }
    // Newer snapshots are corrupt or were written just now, so they must not displace the usable snapshot.
    const isRetainable = (zxid: bigint): boolean => usableZxid !== null && zxid <= usableZxid;
    const removedFiles = await purgeDataDirs(nodeFileSystem, dirs, retain, isRetainable);
    for (const { dir, name } of removedFiles) stdout.write(`removed ${join(dir, name)}\n`);
    return ExitCode.EXECUTION_FINISHED;
  } catch (error) {
    stderr.write(`zabra: ${getErrorMessage(error)}\n`);
    return getExitCode(error, ExitCode.UNEXPECTED_ERROR);
  }
}

interface SnapshotPath {
  readonly path: string;
  readonly zxid: bigint;
}

/** Lists the snapshots in a directory, newest first. */
async function listSnapshots(dir: string): Promise<SnapshotPath[]> {
  const snapshots = ((await nodeFileSystem.list(dir)) ?? []).flatMap(({ name }) => {
    const parsedName = parseSnapshotName(name);
    return parsedName === null ? [] : [{ path: join(dir, name), zxid: parsedName.zxid }];
  });
  return snapshots.toSorted((a, b) => (a.zxid < b.zxid ? 1 : -1));
}

/** Accepts records of any size that a server could have written, because jute.maxbuffer is not known here. */
const maxRecordBytes = 1 << 30;

const discardingSink: SnapshotSink = {
  reset: () => {},
  addSession: () => {},
  addAcl: () => {},
  addNode: () => {},
  setDigest: () => {},
  setLastProcessedZxid: () => {},
  finishSnapshot: () => {},
};

/** Returns the zxid of the first snapshot that can be read in full with valid checksums, or null. */
async function findNewestUsableZxid(snapshots: readonly SnapshotPath[]): Promise<bigint | null> {
  for (const { path, zxid } of snapshots)
    try {
      const file = await nodeFileSystem.open(path, "r");
      try {
        await readSnapshot(file, maxRecordBytes, discardingSink, createGzipInflater);
      } finally {
        await file.close();
      }
      return zxid;
    } catch (error) {
      // A concurrent purge may have deleted the file.
      if (!(error instanceof SnapshotError) && !hasErrorCode(error, "ENOENT")) throw error;
    }
  return null;
}

/** Returns an error message unless `dir` is a directory with a `version-2` subdirectory. */
function validateDataDir(dir: string): string | null {
  const isDirectory = (path: string): boolean | undefined =>
    statSync(path, { throwIfNoEntry: false })?.isDirectory();
  const hint = "specify dataLogDir first and then dataDir, as in zoo.cfg";
  if (isDirectory(dir) === undefined) return `directory ${dir} does not exist; ${hint}`;
  if (isDirectory(dir) === false) return `${dir} is not a directory; ${hint}`;
  if (isDirectory(join(dir, "version-2")) === true) return null;
  const path = resolve(dir);
  if (basename(path) === "version-2")
    return (
      `${dir} is a subdirectory of dataLogDir; specify ${dirname(path)} first and then dataDir, as in ` +
      "zoo.cfg"
    );
  return `${dir} is not a data directory because it has no version-2 subdirectory; ${hint}`;
}
