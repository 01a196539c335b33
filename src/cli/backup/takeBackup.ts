import { createWriteStream, existsSync } from "node:fs";
import { chmod, mkdir, rm, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { formatSnapshotName } from "../../core/storage/fileNames.ts";
import { hasErrorCode } from "../../core/storage/fileSystem.ts";
import { detectCompression } from "../../core/storage/snapshotFormat.ts";
import { fsyncDirectory } from "../../node/durableWrites.ts";
import { delay, monotonicMs, wallMs } from "../../node/realTime.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { rename } from "../../server/disk/windowsFileRetry.ts";
import { formatMegabytes } from "../../util/byteSizes.ts";
import { isError } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ConnectionArgs } from "../connection/options.ts";
import { findDataDir, hasLogs, loadDataDir, strictListener } from "../storedData/dataDirLoader.ts";
import {
  isAdminUrl,
  redactSource,
  requestSnapshot,
  type AdminSnapshot,
} from "../storedData/downloadSnapshot.ts";
import { findObserverDirectory } from "../storedData/observerStaleness.ts";
import type { StoredState } from "../storedData/snapshotLoader.ts";
import { syncFile } from "../storedData/syncFile.ts";
import { setProgress } from "../terminal/progress.ts";
import { loadSnapshotFile, rejectLogsOption } from "../transfer/loadSource.ts";
import { writeRecord, type BackupRecord } from "./catalog/backupJson.ts";
import {
  createRecord,
  formatBackupName,
  listBackups,
  readCatalog,
  type BackupCatalog,
} from "./catalog/catalog.ts";
import { copyDataDir } from "./copyDataDir.ts";
import { formatDeleteCommand } from "./listAndDelete.ts";
import { completePendingDeletions, findDeletableBackups } from "./retention.ts";
import { createStagingDir, lockBackupsDir, removeAbandonedStagingDirs } from "./stagingAndLocking.ts";

export interface BackupOptions {
  /** The parent directory, which gets one subdirectory per backup. */
  readonly backupsDir: string;
  /** AdminServer addresses, or a server's dataDir. */
  readonly source: string;
  /** The server's dataLogDir, if it is separate from dataDir. */
  readonly logs: string | undefined;
  /** Whether to gzip uncompressed snapshots. */
  readonly gzip: boolean;
  readonly connectionArgs: ConnectionArgs;
  /** Whether old backups are deleted afterward. */
  readonly hasRetention?: boolean;
}

export interface BackupResult {
  readonly dir: string;
  readonly record: BackupRecord;
  /** The zxid of the last transaction included in the backup. */
  readonly zxid: bigint;
  /** The backups that existed before this one. */
  readonly previousCatalog: BackupCatalog;
}

/**
 * Limits on retries for getting a consistent snapshot. ZooKeeper takes snapshots while clients keep writing,
 * and each attempt leaves a snapshot on the server. Retrying a large snapshot rarely helps.
 */
const maxSnapshotAttempts = 8;
const snapshotRetryTimeoutMs = 20_000;
/**
 * Delay between attempts. ZooKeeper rejects a snapshot request that arrives within 300 ms of the previous
 * request.
 */
const snapshotRetryDelayMs = 400;

/** The data loaded from a new backup, and the zxid up to which it is known to be complete. */
interface CapturedState {
  readonly state: StoredState;
  readonly completeZxid: bigint;
}

/**
 * Takes a backup, and verifies it by reading it back before renaming it into place. A failed backup leaves no
 * files behind. Like a server's dataDir, a backup directory contains `version-2`, so a server can start from
 * a copy of it.
 */
export async function takeBackup(
  options: BackupOptions,
  signal: AbortSignal,
  onWarning: (message: string) => void,
): Promise<BackupResult> {
  try {
    return await writeBackup(options, signal, onWarning);
  } catch (error) {
    throw await describeBackupError(error, options);
  }
}

/** Adds the affected directories to a file system error, and a fix if the volume is full. */
async function describeBackupError(error: unknown, { backupsDir, source }: BackupOptions): Promise<unknown> {
  const createError = (reason: string): ZabraError =>
    new ZabraError(reason, "", { code: "FAILED", cause: error });
  if (hasErrorCode(error, "ENOSPC") || hasErrorCode(error, "EDQUOT"))
    return createError(
      `not enough space for the backup in ${backupsDir}; free up space on the volume${await formatDeletionHint(backupsDir)}`,
    );
  // Node's errors include no path if the system call used a file descriptor.
  if (!isError(error) || !("syscall" in error) || "path" in error) return error;
  return createError(
    error.syscall === "read"
      ? `cannot read a file while backing up ${redactSource(source)} to ${backupsDir}: ${error.message}`
      : `cannot write the backup in ${backupsDir}: ${error.message}`,
  );
}

async function writeBackup(
  options: BackupOptions,
  signal: AbortSignal,
  onWarning: (message: string) => void,
): Promise<BackupResult> {
  const { backupsDir, source, logs } = options;
  if (isAdminUrl(source)) rejectLogsOption(source, logs);
  await prepareBackupsDir(backupsDir, !isAdminUrl(source) && findObserverDirectory(source) !== null);
  await completePendingDeletions(backupsDir);
  const stagingDir = await createStagingDir(backupsDir);
  const dir = stagingDir.path;
  let unlock: (() => void) | undefined;
  try {
    for (const warning of await removeAbandonedStagingDirs(backupsDir, dir)) onWarning(warning);
    unlock = await lockBackupsDir(backupsDir, signal);
    // Read the existing backups first, so that only one tree is in memory at a time. Ignore write errors,
    // because a missing backup.json can be rebuilt.
    const previousCatalog = await readCatalog(await listBackups(backupsDir), (oldDir, record) =>
      writeRecord(oldDir, record).catch(() => undefined),
    );
    const dataDir = join(dir, "version-2");
    await mkdir(dataDir);
    const { state, completeZxid } = isAdminUrl(options.source)
      ? await captureFromAdminServer(options, dataDir, signal)
      : await captureFromDataDir(options, dataDir, signal, onWarning);
    signal.throwIfAborted();
    const sequenceNumber = 1 + ((await listBackups(backupsDir)).at(0)?.number ?? 0);
    const shouldRejectStale = options.hasRetention === true && !isAdminUrl(source);
    const record = await createRecord(
      { state, completeZxid, dataDir, number: sequenceNumber, name: basename(dir), shouldRejectStale },
      previousCatalog.backups,
    );
    await writeRecord(dir, record);
    await fsyncDirectory(dataDir);
    await fsyncDirectory(dir);
    return { dir: await renameIntoPlace(dir, backupsDir), record, zxid: state.zxid, previousCatalog };
  } catch (error) {
    await rm(dir, { recursive: true, force: true });
    throw error;
  } finally {
    unlock?.();
    stagingDir.release();
  }
}

/** Returns a hint that names a backup that is safe to delete, or "" if there is none. */
async function formatDeletionHint(backupsDir: string): Promise<string> {
  const { backups } = await readCatalog(await listBackups(backupsDir).catch(() => []));
  const deletableBackup = (await findDeletableBackups(backups)).at(0);
  return deletableBackup === undefined
    ? ""
    : `, or delete an old backup: ${formatDeleteCommand(backupsDir, deletableBackup.dir)}`;
}

/**
 * Creates the parent directory for backups if needed, and sets the umask. A backup exposes all data
 * regardless of ACLs, so it is never world-readable, and is group-readable only if the parent directory is.
 *
 * @param isPrivate Whether the source is readable only by its owner. If so, backups are not group-readable
 * when the parent directory is world-accessible (such as mode 755).
 */
async function prepareBackupsDir(backupsDir: string, isPrivate: boolean): Promise<void> {
  await mkdir(backupsDir, { recursive: true, mode: 0o700 });
  const { mode } = await stat(backupsDir);
  const groupMask = isPrivate && (mode & 0o007) !== 0 ? 0o070 : ~mode & 0o070;
  process.umask(process.umask() | groupMask | 0o007);
}

/**
 * Renames a directory to its final, timestamped name. If that name is taken, increments the timestamp by one
 * second and retries.
 */
async function renameIntoPlace(dir: string, backupsDir: string): Promise<string> {
  // Apply the final permissions, because the staging directory was accessible only to its owner.
  await chmod(dir, 0o777 & ~process.umask());
  for (let timeMs = wallMs(); ; timeMs += 1000) {
    const finalPath = join(backupsDir, formatBackupName(timeMs));
    if (existsSync(finalPath)) continue;
    try {
      await rename(dir, finalPath);
    } catch (error) {
      // A concurrent backup took the name first.
      if (existsSync(finalPath)) continue;
      throw error;
    }
    await fsyncDirectory(backupsDir);
    return finalPath;
  }
}

async function captureFromDataDir(
  { source, logs, gzip }: BackupOptions,
  dataDir: string,
  signal: AbortSignal,
  onWarning: (message: string) => void,
): Promise<CapturedState> {
  const resolveDataDir = async (path: string): Promise<string> => {
    const dir = await findDataDir(path);
    if (dir !== null) return dir;
    throw new ZabraError(
      `no server data found in ${path}`,
      "specify the server's dataDir, or an AdminServer URL such as http://127.0.0.1:8080",
    );
  };
  const snapshotDir = await resolveDataDir(source);
  // Require transaction logs, except for an observer, which never has a separate dataLogDir and has no log
  // until the first write.
  if (logs === undefined && findObserverDirectory(source) === null && !(await hasLogs(snapshotDir)))
    throw new ZabraError(
      `${source} contains no transaction logs, so the backup would be missing the latest transactions; ` +
        "use --logs to specify the dataLogDir from zoo.cfg",
      `If the server has no dataLogDir, pass --logs ${quoteShellArg(source)} to continue`,
    );
  await copyDataDir(
    { snapshots: snapshotDir, logs: logs === undefined ? snapshotDir : await resolveDataDir(logs) },
    dataDir,
    {
      gzip,
      signal,
    },
  );
  const state = await loadDataDir({ snapshots: dataDir, logs: dataDir }, undefined, {
    ...strictListener,
    onWarning(_message, details) {
      // The message names the temporary copy, which the user cannot inspect.
      if (details?.code === "DAMAGED_SNAPSHOT")
        onWarning(
          `a snapshot in ${snapshotDir} is corrupt or still being written, so the backup needs an older ` +
            "snapshot and the transaction logs; if this warning recurs, run zabra doctor on the server",
        );
    },
  });
  return { state, completeZxid: state.zxid };
}

async function captureFromAdminServer(
  { source, connectionArgs, gzip }: BackupOptions,
  dataDir: string,
  signal: AbortSignal,
): Promise<CapturedState> {
  const deadlineMs = monotonicMs() + snapshotRetryTimeoutMs;
  for (let attempt = 1; ; attempt++) {
    setProgress(`waiting for ${redactSource(source)} to write a snapshot`);
    const snapshot = await requestSnapshot(source, connectionArgs, signal);
    const partialPath = join(dataDir, "part");
    const compression = await saveSnapshot(snapshot, partialPath, gzip, signal);
    const state = await loadSnapshotFile(partialPath, `the snapshot from ${snapshot.address}`);
    if (!state.isExact && attempt < maxSnapshotAttempts && monotonicMs() < deadlineMs) {
      await delay(snapshotRetryDelayMs, undefined, { signal });
      continue;
    }
    await rename(partialPath, join(dataDir, formatSnapshotName(snapshot.zxid, compression)));
    return { state, completeZxid: snapshot.zxid };
  }
}

/** Writes a snapshot to a file and syncs it. Resolves with its compression format. */
async function saveSnapshot(
  { address, chunks, totalBytes }: AdminSnapshot,
  path: string,
  gzip: boolean,
  signal: AbortSignal,
): Promise<"none" | "gz" | "snappy"> {
  const iterator = chunks[Symbol.asyncIterator]();
  const firstChunk = (await iterator.next()).value ?? new Uint8Array(0);
  const compression = detectCompression(firstChunk);
  const shouldCompress = gzip && compression === "none";
  let receivedBytes = 0;
  async function* readChunks(): AsyncGenerator<Uint8Array, undefined> {
    for (let chunk: Uint8Array | undefined = firstChunk; chunk !== undefined;) {
      receivedBytes += chunk.length;
      setProgress(
        `${address}: received ${formatMegabytes(receivedBytes)} of ${totalBytes === 0 ? "?" : formatMegabytes(totalBytes)}`,
      );
      yield chunk;
      chunk = (await iterator.next()).value;
    }
  }
  const output = createWriteStream(path);
  const input = Readable.from(readChunks(), { objectMode: false });
  await (shouldCompress
    ? pipeline(input, createGzip(), output, { signal })
    : pipeline(input, output, { signal }));
  await syncFile(path);
  return shouldCompress ? "gz" : compression;
}
