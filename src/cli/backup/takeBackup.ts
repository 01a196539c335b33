import { closeSync, constants, existsSync, openSync } from "node:fs";
import { chmod, copyFile, mkdir, mkdtemp, readdir, rm, stat } from "node:fs/promises";
import { hostname } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { withAbort } from "../../client/abort.ts";
import {
  formatSnapshotName,
  isLogDirectoryExpected,
  parseSnapshotName,
} from "../../core/storage/fileNames.ts";
import { hasErrorCode, wrapDiskErrors } from "../../core/storage/fileSystem.ts";
import { readShutdownZxid } from "../../core/storage/finalSnapshot.ts";
import type { StorageDirs } from "../../core/storage/findDataFiles.ts";
import { readBackupFacts, readRecordedLog } from "../../core/storage/logDirectoryId.ts";
import { classifyTailStrictly, findLastWrittenLog } from "../../core/storage/logReader.ts";
import { decideLogTrust, isRecordedLogMissing } from "../../core/storage/logTrust.ts";
import { detectCompression, inspectSnapshot } from "../../core/storage/snapshotFormat.ts";
import { fsyncDirectory } from "../../node/durableWrites.ts";
import { delay, monotonicMs, wallMs } from "../../node/realTime.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { lockDescriptor, openWithLock } from "../../server/disk/directoryLock.ts";
import { createGzipDeflater } from "../../server/disk/gzip.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { rename } from "../../server/disk/platformFileOps.ts";
import { formatMegabytes } from "../../util/byteSizes.ts";
import { getErrorMessage, isError } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ConnectionArgs } from "../connection/options.ts";
import {
  findDataDir,
  findStorageDirs,
  hasLogs,
  loadDataDir,
  strictListener,
} from "../storedData/dataDirLoader.ts";
import {
  downloadSnapshot,
  isAdminUrl,
  redactSource,
  rejectMistypedUrl,
  type AdminSnapshot,
} from "../storedData/downloadSnapshot.ts";
import { readFileChunks, writeFileChunks } from "../storedData/fileChunks.ts";
import { findObserverDirectory } from "../storedData/observerStaleness.ts";
import { listLogs, scanLog } from "../storedData/pointInTime.ts";
import { maxRecordBytes, type StoredState } from "../storedData/snapshotLoader.ts";
import { syncFile } from "../storedData/syncFile.ts";
import { setProgress } from "../terminal/progress.ts";
import { loadSnapshotFile, rejectLogsOption } from "../transfer/loadAndVerifyBackup.ts";
import { writeRecord } from "./catalog/backupJson.ts";
import { createRecord } from "./catalog/histories.ts";
import { formatBackupName, listBackups, readCatalog, type BackupResult } from "./catalog/listBackups.ts";
import { completePendingDeletions, formatDeletionHint } from "./retentionAndDeletion.ts";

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
  else rejectMistypedUrl(source);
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
    const previousCatalog = await runInterruptibly(signal, async () =>
      readCatalog(await listBackups(backupsDir), async (oldDir, record) => {
        if (!signal.aborted) await writeRecord(oldDir, record).catch(() => undefined);
      }),
    );
    const dataDir = join(dir, "version-2");
    await mkdir(dataDir);
    const { state, completeZxid } = isAdminUrl(options.source)
      ? await captureFromAdminServer(options, dataDir, signal, onWarning)
      : await captureFromDataDir(options, dataDir, signal, onWarning);
    const sequenceNumber = 1 + ((await listBackups(backupsDir)).at(0)?.number ?? 0);
    const shouldRejectStale = options.hasRetention === true && !isAdminUrl(source);
    const record = await runInterruptibly(signal, () =>
      createRecord(
        { state, completeZxid, dataDir, number: sequenceNumber, name: basename(dir), shouldRejectStale },
        previousCatalog.backups,
      ),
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

/**
 * Runs a long step, but rejects at once on a stop signal. The step continues until the process exits, so it
 * must not write to the staging directory.
 */
function runInterruptibly<T>(signal: AbortSignal, step: () => Promise<T>): Promise<T> {
  signal.throwIfAborted();
  return withAbort(step(), signal);
}

/**
 * Creates the parent directory for backups if needed, and sets the umask. A backup exposes all data
 * regardless of ACLs, so it is never world-readable, and is group-readable only if the parent directory is.
 *
 * @param isPrivate Whether the source is readable only by its owner. If so, backups are not group-readable
 * when the parent directory is world-accessible (such as mode 755).
 */
async function prepareBackupsDir(backupsDir: string, isPrivate: boolean): Promise<void> {
  const newDirs: string[] = [];
  for (let dir = backupsDir; !existsSync(dir) && dirname(dir) !== dir; dir = dirname(dir)) newDirs.push(dir);
  await mkdir(backupsDir, { recursive: true, mode: 0o700 });
  for (const dir of newDirs) await fsyncDirectory(dirname(dir));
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
  const snapshotDir = await findDataDir(source);
  if (snapshotDir === null)
    throw new ZabraError(
      `no server data found in ${source}`,
      "specify the server's dataDir, or an AdminServer URL such as http://127.0.0.1:8080",
    );
  // Require transaction logs, except for an observer, which never has a separate dataLogDir and has no log
  // until the first write.
  if (logs === undefined && findObserverDirectory(source) === null && !(await hasLogs(snapshotDir)))
    throw new ZabraError(
      `${source} contains no transaction logs, so the backup would be missing the latest transactions; ` +
        "use --logs to specify the dataLogDir from zoo.cfg",
      `If the server has no dataLogDir, pass --logs ${quoteShellArg(source)} to continue`,
    );
  const sourceDirs = await findStorageDirs(snapshotDir, logs);
  const facts = await readBackupFacts(nodeFileSystem, sourceDirs);
  const hasId = isLogDirectoryExpected((name) => existsSync(join(snapshotDir, name)));
  // The ID identifies the log directory even if it is empty. A member's ID is checked with the copy.
  const isIdentified =
    hasId && (decideLogTrust(facts).canBackUp || existsSync(join(snapshotDir, "currentEpoch")));
  if (logs !== undefined && !isIdentified && !(await hasLogs(sourceDirs.logs))) {
    const problem = `${sourceDirs.logs} contains no transaction logs`;
    if (resolve(sourceDirs.logs) === resolve(snapshotDir))
      onWarning(`${problem}, so the backup lacks any writes since the last snapshot`);
    else
      throw new ZabraError(
        `${problem}, so the backup could be missing the latest transactions; mount the log volume, or ` +
          "correct --logs",
        hasId
          ? ""
          : `If no client has connected since the last snapshot, pass --logs ${quoteShellArg(source)} for this run only`,
      );
  }
  const newestLog = (await readRecordedLog(nodeFileSystem, snapshotDir)) ?? "";
  const zxid = await readShutdownZxid(wrapDiskErrors(nodeFileSystem, "DISK_FAULT"), snapshotDir);
  await copyDataDir(sourceDirs, dataDir, { gzip, signal, onWarning });
  const state = await runInterruptibly(signal, () => loadCopy(dataDir, sourceDirs, onWarning));
  if (zxid !== null && state.zxid < zxid) {
    const problem = `the logs in ${sourceDirs.logs} end before the member's shutdown at ${formatHex(zxid)}`;
    const fix = "mount the server's current dataLogDir volume, or back up another member if there is one";
    const shutdown = { zxid, hasFinalSnapshot: false, recoveredZxid: state.zxid };
    if (decideLogTrust({ ...facts, shutdown }).hasLostLogs)
      throw new ZabraError(`${problem}, so the backup would be missing writes`, fix, { code: "FAILED" });
    // The server trusts logs that have its ID, because a restore or a leader may have shortened them.
    onWarning(`${problem}, so the backup may be missing writes; if they are a stale copy, ${fix}`);
  }
  if (isRecordedLogMissing(newestLog, await readdir(sourceDirs.logs)))
    throw new ZabraError(
      `the server's newest log, ${newestLog}, is not in ${sourceDirs.logs}, so the backup could be missing writes`,
      "mount the server's current dataLogDir volume, or back up another member if there is one",
      { code: "FAILED" },
    );
  return { state, completeZxid: state.zxid };
}

/** Loads the temporary copy of a server's data. Errors and warnings name the server's directories. */
async function loadCopy(
  copyDir: string,
  sourceDirs: StorageDirs,
  onWarning: (message: string) => void,
): Promise<StoredState> {
  try {
    return await loadDataDir({ snapshots: copyDir, logs: copyDir }, undefined, {
      ...strictListener,
      onWarning(_message, details) {
        if (details?.code !== "DAMAGED_SNAPSHOT" || details.file === undefined) return;
        onWarning(
          `${basename(details.file, ".gz")} in ${sourceDirs.snapshots} is corrupt or still being written, so ` +
            "the backup relies on the older files; if this warning recurs, run zabra doctor on the server",
        );
      },
    });
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    const source = [...new Set([sourceDirs.snapshots, sourceDirs.logs])].join(" and ");
    throw new ZabraError(`cannot load the temporary copy of ${source}: ${error.message}`, "", {
      code: "FAILED",
      cause: error,
    });
  }
}

async function captureFromAdminServer(
  { source, connectionArgs, gzip }: BackupOptions,
  dataDir: string,
  signal: AbortSignal,
  onWarning: (message: string) => void,
): Promise<CapturedState> {
  const deadlineMs = monotonicMs() + snapshotRetryTimeoutMs;
  const partialPath = join(dataDir, "part");
  const saveAndLoad = async (snapshot: AdminSnapshot): Promise<CapturedState & { fileName: string }> => {
    const compression = await saveSnapshot(snapshot, partialPath, gzip, signal);
    const state = await runInterruptibly(signal, () =>
      loadSnapshotFile(partialPath, `the snapshot from ${snapshot.address}`),
    );
    return { state, completeZxid: snapshot.zxid, fileName: formatSnapshotName(snapshot.zxid, compression) };
  };
  let addresses = source;
  for (let attempt = 1; ; attempt++) {
    const download = await downloadSnapshot(addresses, connectionArgs, saveAndLoad, signal);
    for (const warning of download.warnings) onWarning(warning);
    addresses = download.reorderedAddresses;
    const { state, completeZxid, fileName } = download.result;
    if (!state.isExact && attempt < maxSnapshotAttempts && monotonicMs() < deadlineMs) {
      await delay(snapshotRetryDelayMs, undefined, { signal });
      continue;
    }
    await rename(partialPath, join(dataDir, fileName));
    return { state, completeZxid };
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
  await writeFileChunks(path, shouldCompress ? compress(readChunks()) : readChunks(), signal);
  return shouldCompress ? "gz" : compression;
}

async function* compress(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, undefined> {
  const deflater = createGzipDeflater();
  for await (const chunk of chunks) yield await deflater.push(chunk);
  yield await deflater.end();
}

const stagingPrefix = ".unfinished-";
/**
 * A staging directory that has not been modified for this long is considered abandoned. This is the fallback
 * for file systems without working locks.
 */
const abandonedDirTimeoutMs = 24 * 60 * 60_000;

/** The temporary directory of a backup, before it is renamed into place. */
interface StagingDir {
  readonly path: string;
  /** Releases the lock that prevents other backups from deleting the directory. */
  release(): void;
}

/**
 * Creates and locks the temporary directory for a new backup. The name has a random suffix, because processes
 * in different containers often have the same PID.
 */
export async function createStagingDir(backupsDir: string): Promise<StagingDir> {
  for (;;) {
    const path = await mkdtemp(join(backupsDir, `${stagingPrefix}${hostname()}-${process.pid}-`));
    const lock = await tryLockDir(path);
    const release = (): void => {
      if (typeof lock === "number") closeSync(lock);
    };
    // Retry if a concurrent backup run locked or deleted the directory before this process could lock it.
    if (lock !== "taken" && existsSync(path)) return { path, release };
    release();
    await rm(path, { recursive: true, force: true });
  }
}

/** Maximum time to wait for the lock, so that a hung backup cannot block other backups indefinitely. */
const lockTimeoutMs = 60_000;

/**
 * Locks `backupsDir`, waiting for other backup runs to finish, because backups taken concurrently cannot be
 * compared with each other. Resolves with a function that releases the lock.
 */
export async function lockBackupsDir(backupsDir: string, signal: AbortSignal): Promise<() => void> {
  const deadlineMs = monotonicMs() + lockTimeoutMs;
  let lock = await tryLockDir(backupsDir);
  while (lock === "taken" && monotonicMs() < deadlineMs) {
    await delay(100, undefined, { signal });
    lock = await tryLockDir(backupsDir);
  }
  return () => {
    if (typeof lock === "number") closeSync(lock);
  };
}

/**
 * Tries to lock a directory. Resolves with a descriptor that holds the lock until it is closed or the process
 * exits, "taken" if the lock is already held, or null if locking is unsupported.
 */
async function tryLockDir(path: string): Promise<number | "taken" | null> {
  if (process.platform === "win32") return null;
  if (process.platform === "darwin") return openWithLock(path);
  const fd = openSync(path, "r");
  const isLocked = await lockDescriptor(fd).catch(() => null);
  if (isLocked === true) return fd;
  closeSync(fd);
  return isLocked === null ? null : "taken";
}

/**
 * Deletes the staging directories left behind by killed backup processes on any machine or container. Never
 * deletes a backup that is in progress. Resolves with a warning for each directory that could not be deleted.
 */
export async function removeAbandonedStagingDirs(backupsDir: string, activeDir: string): Promise<string[]> {
  const warnings: string[] = [];
  // Take the current time from the volume, whose clock may differ from this machine's.
  const { mtimeMs: nowMs } = await stat(activeDir);
  for (const name of await readdir(backupsDir)) {
    const path = join(backupsDir, name);
    if (!name.startsWith(stagingPrefix) || path === activeDir) continue;
    try {
      const lock = await tryLockDir(path);
      try {
        if (
          lock !== "taken" &&
          (isOwnerDead(name, lock !== null) || nowMs - (await getLatestMtimeMs(path)) > abandonedDirTimeoutMs)
        )
          await rm(path, { recursive: true, force: true });
      } finally {
        if (typeof lock === "number") closeSync(lock);
      }
    } catch (error) {
      if (!hasErrorCode(error, "ENOENT"))
        warnings.push(
          `cannot remove ${path}, which was left behind by an interrupted backup: ${getErrorMessage(error)}`,
        );
    }
  }
  return warnings;
}

/**
 * Whether the process that created a staging directory ran on this host and has exited. If the creator had
 * the same PID as this process, it may be in another container with the same host name. The result is then
 * `isUnlocked`, which is true if no process holds the directory's lock.
 */
function isOwnerDead(name: string, isUnlocked: boolean): boolean {
  const hostPrefix = `${stagingPrefix}${hostname()}-`;
  const pid = name.startsWith(hostPrefix) ? /^\d+/.exec(name.slice(hostPrefix.length))?.[0] : undefined;
  if (pid === undefined) return false;
  return Number(pid) === process.pid ? isUnlocked : !isProcessRunning(Number(pid));
}

function isProcessRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return hasErrorCode(error, "EPERM");
  }
}

/** Returns the latest modification time of a directory or anything in it. */
async function getLatestMtimeMs(dir: string): Promise<number> {
  const names = await readdir(dir, { recursive: true });
  const mtimes = await Promise.all(["", ...names].map(async (name) => (await stat(join(dir, name))).mtimeMs));
  return Math.max(...mtimes);
}

/** Maximum number of copy attempts. A running server may purge its oldest files during the copy. */
const maxCopyAttempts = 3;

interface CopyOptions {
  /** Whether to gzip uncompressed snapshots. */
  readonly gzip: boolean;
  readonly signal: AbortSignal;
  readonly onWarning: (message: string) => void;
}

/**
 * Copies a server's snapshots and transaction logs into one directory. The server may be running: anything
 * that it writes during the copy is excluded, so the copy represents a single point in time. Rejects with a
 * `ZabraError` if the newest log is corrupt.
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

/** Rejects if the log directory does not belong to the snapshots. */
async function checkLogDirectory({ snapshots, logs }: StorageDirs): Promise<void> {
  if (decideLogTrust(await readBackupFacts(nodeFileSystem, { snapshots, logs })).canBackUp) return;
  throw new ZabraError(
    `log directory ${logs} does not match the snapshots in ${snapshots}, so the backup could be ` +
      "missing writes",
    "mount the server's dataLogDir volume and specify that directory, or back up another member if there is one",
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
    const shouldCompress = gzip && /^snapshot\.[\da-f]+$/.test(name) && !(await isTruncated(sourcePath));
    const targetPath = join(targetDir, shouldCompress ? `${name}.gz` : name);
    if (!shouldCompress && (await tryCloneFile(sourcePath, targetPath))) continue;
    const chunks = readFileChunks(sourcePath, "copying");
    await writeFileChunks(targetPath, shouldCompress ? compress(chunks) : chunks, signal);
  }
  const logPaths = logs.map(({ path }) => path);
  const lastWrittenIndex = await findLastWrittenLog(nodeFileSystem, logPaths, maxRecordBytes);
  for (const [index, { name, path }] of logs.entries()) {
    signal.throwIfAborted();
    setProgress(`copying ${name}`);
    await copyLog(path, join(targetDir, name), index >= lastWrittenIndex, options);
  }
}

/** Recovery recognizes an incomplete snapshot only if it is not compressed. */
async function isTruncated(path: string): Promise<boolean> {
  const file = await nodeFileSystem.open(path, "r");
  try {
    return (await inspectSnapshot(file)).isTruncated;
  } finally {
    await file.close();
  }
}

/** Clones a file if the file system supports it. An ordinary `copyFile` cannot be interrupted. */
async function tryCloneFile(sourcePath: string, targetPath: string): Promise<boolean> {
  try {
    await copyFile(sourcePath, targetPath, constants.COPYFILE_FICLONE_FORCE);
  } catch {
    return false;
  }
  // Reset the permissions, which `copyFile` copies from the server's file.
  await chmod(targetPath, 0o666 & ~process.umask());
  await syncFile(targetPath);
  return true;
}

/**
 * Copies a log up to its last complete transaction, omitting any record that the server is still writing. A
 * corrupt older log is copied in full, so that loading the copy fails exactly if that log is needed.
 */
async function copyLog(
  sourcePath: string,
  targetPath: string,
  isNewestLog: boolean,
  { signal, onWarning }: CopyOptions,
): Promise<void> {
  const { validEndOffset, isCorrupt } = await runInterruptibly(signal, () =>
    findLogEnd(sourcePath, isNewestLog),
  );
  if (isCorrupt) {
    const reason = `${sourcePath} is corrupt at offset ${validEndOffset}`;
    if (isNewestLog)
      throw new ZabraError(reason, "inspect the file with zabra txnlog, and back up another member", {
        code: "FAILED",
      });
    onWarning(`${reason}, so the backup cannot restore a point in time that needs the rest of this log`);
  } else if (validEndOffset === 0) return;
  const chunks = readFileChunks(sourcePath, "copying", isCorrupt ? Infinity : validEndOffset);
  await writeFileChunks(targetPath, chunks, signal);
}

/** Finds the end offset of the last complete transaction in a log, which is 0 if there is none. */
async function findLogEnd(
  path: string,
  isNewestLog: boolean,
): Promise<{ validEndOffset: number; isCorrupt: boolean }> {
  for (let previousOffset = -1; ;) {
    const { validEndOffset, end, tail } = await scanLog(path, maxRecordBytes, () => undefined, isNewestLog);
    const isCorrupt = classifyTailStrictly(end, tail) === "damaged";
    // A record that the server is still writing can look corrupt, so two scans must stop at the same offset.
    if (!isCorrupt || validEndOffset === previousOffset) return { validEndOffset, isCorrupt };
    previousOffset = validEndOffset;
  }
}
