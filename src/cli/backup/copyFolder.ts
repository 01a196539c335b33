import { logsIn, scanLog } from "../transfer/scanLog.ts";
import { constants, createReadStream, createWriteStream } from "node:fs";
import { chmod, copyFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { directoryIdName, expectedDirectoryIdName, snapshotZxid } from "../../core/storage/fileNames.ts";
import { hasCode } from "../../core/storage/fileSystem.ts";
import type { StorageFolders } from "../../core/storage/findFiles.ts";
import { judgeTailStrictly } from "../../core/storage/tailDamage.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { sayProgress } from "../transfer/progressLine.ts";
import { recordBytesMax } from "../transfer/storedState.ts";
import { syncFile } from "../transfer/syncFile.ts";

/** Maximum number of copy attempts. A running server may purge its oldest files during the copy. */
const triesMax = 3;

export interface CopyOptions {
  /** Whether to gzip uncompressed snapshots. */
  readonly gzip: boolean;
  readonly signal: AbortSignal;
}

/**
 * Copies a server's snapshots and transaction logs into one directory. The server may be running: anything
 * that it writes during the copy is excluded, so the copy represents a single point in time. Rejects with a
 * `ZabraError` if a log is corrupt.
 */
export async function copyFolder(
  folders: StorageFolders,
  target: string,
  options: CopyOptions,
): Promise<void> {
  await rejectLostLogs(folders);
  for (let tries = 1; ; tries++)
    try {
      return await copyOnce(folders, target, options);
    } catch (error) {
      if (!hasCode(error, "ENOENT") || tries === triesMax) throw error;
    }
}

/** Rejects if a member's log directory is not the one that it last wrote to (`LogDirectory`). */
async function rejectLostLogs({ snapshots, logs }: StorageFolders): Promise<void> {
  const readId = (path: string): Promise<string | null> =>
    readFile(path, "utf8").catch((error: unknown) => {
      if (hasCode(error, "ENOENT")) return null;
      throw error;
    });
  const expected = await readId(join(snapshots, expectedDirectoryIdName));
  if (expected === null || expected === (await readId(join(logs, directoryIdName)))) return;
  throw new ZabraError(
    `${logs} is not the log directory of the member with the snapshots in ${snapshots}, so the backup could lack writes`,
    "name its dataLogDir and mount that volume, or back up another member",
    { code: "FAILED" },
  );
}

async function copyOnce(folders: StorageFolders, target: string, options: CopyOptions): Promise<void> {
  const { gzip, signal } = options;
  // List the snapshots and logs before copying, so that the copied logs contain everything that the snapshots
  // need.
  const snapshots = ((await nodeFileSystem.list(folders.snapshots)) ?? []).filter(
    ({ name }) => (snapshotZxid(name)?.zxid ?? -1n) >= 0n,
  );
  const logs = await logsIn(folders.logs);
  for (const { name } of snapshots) {
    signal.throwIfAborted();
    sayProgress(`copying ${name}`);
    const from = join(folders.snapshots, name);
    const isPacked = gzip && /^snapshot\.[\da-f]+$/.test(name);
    const copy = join(target, isPacked ? `${name}.gz` : name);
    if (isPacked) await pipeline(createReadStream(from), createGzip(), createWriteStream(copy), { signal });
    else {
      await copyFile(from, copy, constants.COPYFILE_FICLONE);
      // Reset the permissions, which `copyFile` copies from the server's file.
      await chmod(copy, 0o666 & ~process.umask());
    }
    await syncFile(copy);
  }
  for (const { name, path } of logs) {
    signal.throwIfAborted();
    sayProgress(`copying ${name}`);
    await copyLog(path, join(target, name));
  }
}

/**
 * Copies the complete transactions of a log, omitting anything that the server is still writing after them.
 */
async function copyLog(from: string, to: string): Promise<void> {
  const end = await goodEnd(from);
  if (end === 0) return;
  await pipeline(createReadStream(from, { end: end - 1 }), createWriteStream(to));
  await syncFile(to);
}

/** Returns the end offset of the last complete transaction in a log, or 0 if there is none. */
async function goodEnd(path: string): Promise<number> {
  for (let before = -1; ;) {
    const scan = await scanLog(path, recordBytesMax, () => undefined);
    if (judgeTailStrictly(scan.end, scan.tail) !== "damaged") return scan.goodEnd;
    // A concurrent write by the server can look like corruption, but not twice at the same offset.
    if (scan.goodEnd === before)
      throw new ZabraError(
        `${path} is damaged at offset ${scan.goodEnd}: inspect it with zabra txnlog, and back up another member`,
        "",
        { code: "FAILED" },
      );
    before = scan.goodEnd;
  }
}
