import { constants, createReadStream, createWriteStream } from "node:fs";
import { chmod, copyFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import {
  directoryIdFileName,
  expectedDirectoryIdFileName,
  parseSnapshotName,
} from "../../core/storage/fileNames.ts";
import { hasErrorCode } from "../../core/storage/fileSystem.ts";
import type { StorageDirs } from "../../core/storage/findDataFiles.ts";
import { classifyTailStrictly } from "../../core/storage/logReader.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { listLogs, scanLog } from "../storedData/pointInTime.ts";
import { maxRecordBytes } from "../storedData/snapshotLoader.ts";
import { syncFile } from "../storedData/syncFile.ts";
import { setProgress } from "../terminal/progress.ts";

/** Maximum number of copy attempts. A running server may purge its oldest files during the copy. */
const maxCopyAttempts = 3;

interface CopyOptions {
  /** Whether to gzip uncompressed snapshots. */
  readonly gzip: boolean;
  readonly signal: AbortSignal;
}

/**
 * Copies a server's snapshots and transaction logs into one directory. The server may be running: anything
 * that it writes during the copy is excluded, so the copy represents a single point in time. Rejects with a
 * `ZabraError` if a log is corrupt.
 */
export async function copyDataDir(dirs: StorageDirs, targetDir: string, options: CopyOptions): Promise<void> {
  await checkLogDirectory(dirs);
  for (let attempt = 1; ; attempt++)
    try {
      return await copyDataFiles(dirs, targetDir, options);
    } catch (error) {
      if (!hasErrorCode(error, "ENOENT") || attempt === maxCopyAttempts) throw error;
    }
}

/**
 * Rejects if the log directory's ID differs from the ID recorded next to the snapshots. See `LogDirectory`.
 */
async function checkLogDirectory({ snapshots, logs }: StorageDirs): Promise<void> {
  const readId = (path: string): Promise<string | null> =>
    readFile(path, "utf8").catch((error: unknown) => {
      if (hasErrorCode(error, "ENOENT")) return null;
      throw error;
    });
  const expectedId = await readId(join(snapshots, expectedDirectoryIdFileName));
  if (expectedId === null || expectedId === (await readId(join(logs, directoryIdFileName)))) return;
  throw new ZabraError(
    `log directory ${logs} does not match the snapshots in ${snapshots}, so the backup could be ` +
      "missing writes",
    "mount the member's dataLogDir volume and specify that directory, or back up another member",
    { code: "FAILED" },
  );
}

async function copyDataFiles(dirs: StorageDirs, targetDir: string, options: CopyOptions): Promise<void> {
  const { gzip, signal } = options;
  // List the snapshots and logs before copying, so that the copied logs contain everything that the snapshots
  // need.
  const snapshots = ((await nodeFileSystem.list(dirs.snapshots)) ?? []).filter(
    ({ name }) => (parseSnapshotName(name)?.zxid ?? -1n) >= 0n,
  );
  const logs = await listLogs(dirs.logs);
  for (const { name } of snapshots) {
    signal.throwIfAborted();
    setProgress(`copying ${name}`);
    const sourcePath = join(dirs.snapshots, name);
    const shouldCompress = gzip && /^snapshot\.[\da-f]+$/.test(name);
    const targetPath = join(targetDir, shouldCompress ? `${name}.gz` : name);
    if (shouldCompress)
      await pipeline(createReadStream(sourcePath), createGzip(), createWriteStream(targetPath), { signal });
    else {
      await copyFile(sourcePath, targetPath, constants.COPYFILE_FICLONE);
      // Reset the permissions, which `copyFile` copies from the server's file.
      await chmod(targetPath, 0o666 & ~process.umask());
    }
    await syncFile(targetPath);
  }
  for (const { name, path } of logs) {
    signal.throwIfAborted();
    setProgress(`copying ${name}`);
    await copyLog(path, join(targetDir, name));
  }
}

/** Copies a log up to its last complete transaction, omitting any record that the server is still writing. */
async function copyLog(sourcePath: string, targetPath: string): Promise<void> {
  const endOffset = await findValidEndOffset(sourcePath);
  if (endOffset === 0) return;
  await pipeline(createReadStream(sourcePath, { end: endOffset - 1 }), createWriteStream(targetPath));
  await syncFile(targetPath);
}

/** Returns the end offset of the last complete transaction in a log, or 0 if there is none. */
async function findValidEndOffset(path: string): Promise<number> {
  for (let previousOffset = -1; ;) {
    const scan = await scanLog(path, maxRecordBytes, () => undefined);
    if (classifyTailStrictly(scan.end, scan.tail) !== "damaged") return scan.validEndOffset;
    // A record that the server is still writing can look corrupt, so fail only if two scans stop at the same
    // offset.
    if (scan.validEndOffset === previousOffset)
      throw new ZabraError(
        `${path} is corrupt at offset ${scan.validEndOffset}; inspect the file with zabra txnlog, and ` +
          "back up another member",
        "",
        { code: "FAILED" },
      );
    previousOffset = scan.validEndOffset;
  }
}
