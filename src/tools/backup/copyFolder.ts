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
import { nodeFileSystem } from "../../shell/disk/nodeFileSystem.ts";
import { sayProgress } from "../transfer/progressLine.ts";
import { recordBytesMax } from "../transfer/storedState.ts";
import { syncFile } from "../transfer/syncFile.ts";

/** Copies that are tried. A server may purge its oldest files meanwhile. */
const triesMax = 3;

export interface CopyOptions {
  /** Whether plain snapshots are compressed. */
  readonly gzip: boolean;
  readonly signal: AbortSignal;
}

/**
 * Copies the snapshots and logs of a server into one folder. The server may run: what it writes meanwhile is
 * left out, so the copy has its state at one moment. Rejects with a `ZabraError` if a log is damaged.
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
  // Both lists come first: the logs then have all that the snapshots need.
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
      // The copy has the rights of the server's file.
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

/** Copies the whole transactions of a log, without what a server writes behind them. */
async function copyLog(from: string, to: string): Promise<void> {
  const end = await goodEnd(from);
  if (end === 0) return;
  await pipeline(createReadStream(from, { end: end - 1 }), createWriteStream(to));
  await syncFile(to);
}

/** Returns where the whole transactions of a log end; 0 if it has none. */
async function goodEnd(path: string): Promise<number> {
  for (let before = -1; ;) {
    const scan = await scanLog(path, recordBytesMax, () => undefined);
    if (judgeTailStrictly(scan.end, scan.tail) !== "damaged") return scan.goodEnd;
    // A server that writes meanwhile looks like damage, but not twice at the same place.
    if (scan.goodEnd === before)
      throw new ZabraError(
        `${path} is damaged at offset ${scan.goodEnd}: inspect it with zabra txnlog, and back up another member`,
        "",
        { code: "FAILED" },
      );
    before = scan.goodEnd;
  }
}
