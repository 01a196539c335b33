import { formatHex, getCounter } from "../../../protocol/zxidAndHex.ts";
import { assert } from "../../util/assert.ts";
import { getReadLimitBytes } from "../../util/storedRecordLimit.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { canStartEmpty, consumeInitializeFile, findInitializeDirs } from "./dbAutocreate.ts";
import { formatRestoreHint, SnapshotError } from "./errors.ts";
import {
  directoryIdFileName,
  expectedDirectoryIdFileName,
  historyFileName,
  shutdownRecordFileName,
} from "./fileNames.ts";
import { datasync, getFileSize, startDatasync, wrapDiskErrors, type FileSystem } from "./fileSystem.ts";
import { consumeFinalSnapshot, readShutdown } from "./finalSnapshot.ts";
import {
  findDataFiles,
  getParentDir,
  type LogFile,
  type SnapshotFile,
  type StorageDirs,
  type StorageFiles,
} from "./findDataFiles.ts";
import { readHistoryRecord } from "./historyFile.ts";
import { LogDirectory } from "./logDirectoryId.ts";
import { describeLogEnd } from "./logFormat.ts";
import {
  checkPreviousZxid,
  readPreviousZxid,
  readRecordZxid,
  ZxidOrderChecker,
} from "./logGapsAndDuplicates.ts";
import { classifyTail, findLastWrittenLog, readLog, type LogScan } from "./logReader.ts";
import { checkMisnamedSnapshot, fixSnapshotSuffix } from "./misnamedSnapshots.ts";
import { inspectSnapshot } from "./snapshotFormat.ts";
import { readSnapshot, type Inflater } from "./snapshotReader.ts";
import type { RecoveryListener, RecoveryOptions, SnapshotSink, TxnSink } from "./types.ts";

/** Replay progress is logged for logs larger than this many bytes. */
const largeLogBytes = 64 * 1024 * 1024;

type LogRemover = (log: LogFile) => Promise<void>;

interface ReplayOptions {
  /** Replaces the plain removal of a log that has no transactions. */
  readonly removeLog?: LogRemover;
  readonly maxJuteLength: number;
  /** True for an ensemble member, which can fetch its data from a leader. */
  readonly canSyncFromLeader?: boolean;
}

/**
 * Passes every transaction after `snapshotZxid` to the sink, in order. Truncates a torn write at the end of
 * the newest log and syncs that log. Throws ZabraError if acknowledged transactions are corrupt.
 */
export async function replayLogs(
  fileSystem: FileSystem,
  dirs: StorageDirs,
  {
    maxJuteLength,
    canSyncFromLeader = false,
    removeLog = ({ name }) => fileSystem.remove(`${dirs.logs}/${name}`),
  }: ReplayOptions,
  logs: readonly LogFile[],
  loadedZxid: bigint | null,
  sink: TxnSink,
  listener: RecoveryListener,
): Promise<{ lastZxid: bigint; txnCount: number; txnBytes: number; replayedLogs: LogFile[] }> {
  const snapshotZxid = loadedZxid ?? 0n;
  // Start with the log that contains the first transaction after the snapshot, `snapshotZxid + 1`.
  const allPaths = logs.map(({ name }) => `${dirs.logs}/${name}`);
  const candidatePaths = allPaths.filter((_, i) => logs[i].zxid <= snapshotZxid + 1n);
  const firstIndex = await findLastWrittenLog(fileSystem, candidatePaths, maxJuteLength);
  const neededLogs = logs.slice(firstIndex);
  const orderChecker = new ZxidOrderChecker(snapshotZxid, listener.warn.bind(listener));
  const paths = allPaths.slice(firstIndex);
  const lastWrittenIndex = await findLastWrittenLog(fileSystem, paths, maxJuteLength);
  const unusedLogs: LogFile[] = [];
  let isAfterTornLog = false;
  let txnBytes = 0;
  const replayedLogs: LogFile[] = [];
  for (const [i, log] of neededLogs.entries()) {
    const path = paths[i];
    const isNewestLog = i === neededLogs.length - 1;
    const file = await fileSystem.open(path, "r");
    // Sync the newest log concurrently with the replay. Each older log was synced before the next one was
    // started.
    const syncPromise = isNewestLog ? startDatasync(file) : Promise.resolve();
    const previousTxnCount = orderChecker.count;
    let scan: LogScan;
    try {
      if (neededLogs.length > 1 || (await file.size()) > largeLogBytes)
        listener.onProgress(`replaying log ${log.name}`);
      const previousZxid = await readPreviousZxid(file, log);
      const gapError = checkPreviousZxid(path, log, previousZxid, orderChecker.lastZxid);
      // Digests do not cover sessions, so they excuse a gap only if the operator trusts a missing snapshot.
      if (gapError !== null && loadedZxid !== null) throw gapError;
      if (isAfterTornLog && previousZxid === null && log.zxid > orderChecker.lastZxid + 1n)
        sink.onPossibleGap?.();
      if (gapError !== null) sink.onPossibleGap?.();
      const onRecord = (bytes: Uint8Array, start: number, end: number, offset: number): void => {
        if (orderChecker.accept(bytes, start, end, path, offset)) {
          sink.applyTxn(bytes, start, end);
          txnBytes += end - start;
        }
        if (gapError !== null && sink.hasPossibleGap !== false) throw gapError;
      };
      scan = await readLog(file, maxJuteLength, onRecord, {
        isNewestLog: i >= lastWrittenIndex,
        firstZxid: log.zxid,
      });
      if (gapError !== null && scan.recordCount === 0) throw gapError;
      if (scan.tail.hasWrongLength && (canSyncFromLeader || !isNewestLog))
        throw createCorruptLogError(path, scan, orderChecker.lastZxid);
      checkLogTail(scan, path, isNewestLog, orderChecker.lastZxid, listener);
      isAfterTornLog = scan.end.kind !== "end";
      await syncPromise;
    } finally {
      await syncPromise.catch(() => undefined);
      await file.close();
    }
    if (isNewestLog && !isLogUnwritten(scan) && scan.end.kind !== "end")
      await truncateTornTail(fileSystem, path, scan);
    if (orderChecker.count > previousTxnCount) replayedLogs.push(log);
    if (isNewestLog && isLogUnwritten(scan)) await removeLog(log);
    else if (i >= lastWrittenIndex && scan.recordCount === 0 && log.zxid !== orderChecker.lastZxid + 1n)
      unusedLogs.push(log);
  }
  // Later transactions could go to a log that sorts before these logs, which a purge would consider obsolete.
  for (const log of unusedLogs) {
    listener.warn(
      `log ${dirs.logs}/${log.name} has no transactions, and its name does not follow the last transaction, ` +
        `${formatHex(orderChecker.lastZxid)}, so startup removes it. A crash can leave such a log, but so ` +
        "can a previous log that was truncated or deleted",
      { code: "UNUSED_LOG" },
    );
    await removeLog(log);
  }
  orderChecker.reportIgnoredTxns();
  return { lastZxid: orderChecker.lastZxid, txnCount: orderChecker.count, txnBytes, replayedLogs };
}

/**
 * Returns true if the log's header never reached the disk. The caller removes the log, and the directory is
 * synced at the end of recovery.
 */
function isLogUnwritten(scan: LogScan): boolean {
  return scan.end.kind === "empty" || scan.end.kind === "lostHeader";
}

/** Only this repair needs write access to the log, which another user may have written. */
async function truncateTornTail(fileSystem: FileSystem, path: string, scan: LogScan): Promise<void> {
  const file = await fileSystem.open(path, "r+");
  try {
    await file.truncate(scan.validEndOffset);
    await datasync(file);
  } finally {
    await file.close();
  }
}

/** Accepts a clean end, warns about a torn write, and throws if acknowledged transactions may be corrupt. */
function checkLogTail(
  scan: LogScan,
  path: string,
  isNewestLog: boolean,
  lastZxid: bigint,
  listener: RecoveryListener,
): void {
  const status = classifyTail(scan.end, scan.tail);
  if (status === "clean") return;
  // An older log can have a torn tail, because ZooKeeper leaves a torn write in place and continues in a new
  // log. Missing transactions are detected from the next zxid or the next log's header. If ZooKeeper started
  // a new epoch in the next log, only digests can reveal the gap.
  const isUnwrittenOlderLog = !isNewestLog && isLogUnwritten(scan);
  if (status === "damaged" || isUnwrittenOlderLog) throw createCorruptLogError(path, scan, lastZxid);
  const recoveryAction = isNewestLog ? "truncating the rest of the file" : "ignoring the rest of the file";
  const location = describeLocation(path, scan);
  listener.warn(`${location}, after transaction ${formatHex(lastZxid)}: torn by a crash, ${recoveryAction}`, {
    code: "TORN_LOG",
    file: path,
  });
}

function describeLocation(path: string, { validEndOffset, end }: LogScan): string {
  return `log ${path} at offset ${validEndOffset} ${describeLogEnd(end)}`;
}

function createCorruptLogError(path: string, scan: LogScan, lastZxid: bigint): ZabraError {
  const { trailingRecords, firstTrailingZxid, lastTrailingZxid } = scan.tail;
  const trailingSuffix =
    trailingRecords === 0 || lastTrailingZxid <= lastZxid
      ? ""
      : `, including the intact transactions ${formatHex(firstTrailingZxid)} to ${formatHex(lastTrailingZxid)}`;
  return new ZabraError(
    describeLocation(path, scan),
    `the transactions after ${formatHex(lastZxid)} are at risk${trailingSuffix}. ` +
      `${formatRestoreHint("the file")}. To inspect the file, run: zabra txnlog ${path}`,
    { code: "DAMAGED_LOG", file: path, offset: scan.validEndOffset, zxid: lastZxid },
  );
}

export interface RecoveryResult {
  /**
   * Zxid of the newest transaction, 0 for a new database, or -1 if the member has no data and must first sync
   * from a leader (see `RecoveryOptions.canSyncFromLeader`).
   */
  readonly lastZxid: bigint;
  /** The zxid in the name of the loaded snapshot; null if there was none. */
  readonly snapshotZxid: bigint | null;
  /** Number of transactions that were replayed after the snapshot. */
  readonly txnCount: number;
  /** Total size of those transactions. */
  readonly txnBytes: number;
  /** The logs that were replayed, oldest first. */
  readonly replayedLogs: readonly LogFile[];
  /** Number of snapshots and logs in the directories. */
  readonly fileCount: number;
  /** Whether the operator created the `initialize` file by hand. Recovery deletes the file. */
  readonly hasOverride: boolean;
  /** Whether this member lost its logs and has not synced with a leader since. See `logTrust.ts`. */
  readonly hasLostLogs: boolean;
}

/** Maximum number of snapshots to try, newest first (FileSnap). */
const maxSnapshotAttempts = 100;

/**
 * Restores the state from disk: loads the newest valid snapshot, then replays every later transaction
 * (spec/disk.md#recovery). Only the newest log may have a torn tail, which is truncated with a warning. Any
 * other corruption fails startup with a ZabraError because acknowledged transactions would be lost.
 *
 * On return, all loaded data is durable across a power failure, including data that a killed process wrote
 * but never synced.
 *
 * @param logDirectory Validates the logs. Read-only callers can omit it.
 */
export async function recover(
  disk: FileSystem,
  dirs: StorageDirs,
  options: RecoveryOptions,
  snapshotSink: SnapshotSink,
  txnSink: TxnSink,
  listener: RecoveryListener,
  createInflater: () => Inflater,
  logDirectory = new LogDirectory(disk, dirs, () => 0),
): Promise<RecoveryResult> {
  const { canSyncFromLeader: isMember = false, ignoresMarkerFiles = false } = options;
  const files = await (ignoresMarkerFiles
    ? findDataFiles(disk, dirs, options.datadirAutocreate)
    : logDirectory.findFiles(options.datadirAutocreate, isMember));
  const fileSystem = wrapDiskErrors(disk, "DISK_FAULT");
  if (files.hasHistoryFile && !ignoresMarkerFiles) await checkHistoryFile(fileSystem, dirs, files, options);
  for (const name of files.tempFiles) await fileSystem.remove(`${dirs.snapshots}/${name}`);
  const removeLog: LogRemover = async ({ name, zxid }) => {
    await logDirectory.beforeRemovingLogs(zxid - 1n);
    await fileSystem.remove(`${dirs.logs}/${name}`);
  };
  const logs = await removeEmptyNewestLog(fileSystem, dirs, files.logs, removeLog, listener);
  const fileCount = files.snapshots.length + logs.length;
  // Without a new epoch, nothing shows whether another server has continued or replaced the data since the
  // shutdown. A standalone server therefore does not rely on the record.
  const shutdown = await (isMember
    ? logDirectory.findShutdown({ ...files, logs }, options.maxJuteLength)
    : readShutdown(fileSystem, dirs, files));
  const finalSnapshot = shutdown?.snapshot ?? null;
  const verdictBeforeReplay = logDirectory.verdict;
  const snapshots = [...files.snapshots];
  if (verdictBeforeReplay.finalSnapshot === "load") {
    assert(finalSnapshot !== null, "only an existing final snapshot can be loaded");
    snapshots.unshift(finalSnapshot);
  }
  const { file, failedSnapshots, truncatedCount } = await loadNewestSnapshot(
    fileSystem,
    dirs,
    options,
    snapshots,
    snapshotSink,
    listener,
    createInflater,
  );
  const loadedZxid = file?.zxid ?? null;
  if (file !== null) {
    if (file.name !== finalSnapshot?.name)
      await fixSnapshotSuffix(fileSystem, dirs.snapshots, file, files.snapshots, listener);
  } else if (!isInterruptedFirstStart(files.snapshots, truncatedCount, logs))
    checkCanStartWithoutSnapshot(dirs, options, failedSnapshots, truncatedCount, logs);
  else
    listener.warn(
      `starting with an empty tree because ${dirs.snapshots} contains only an incomplete snapshot from ` +
        "an interrupted first startup",
      { code: "TORN_LOG" },
    );
  const hasMisnamedSnapshot =
    loadedZxid === null &&
    logs.length === 0 &&
    (await checkMisnamedSnapshot(fileSystem, dirs.snapshots, isMember, listener));
  const initializeFile = await consumeInitializeFile(fileSystem, dirs);
  const hasOverride = initializeFile === "override";
  if (loadedZxid === null) {
    const hasDatabase =
      logs.length > 0 ||
      hasOverride ||
      (!hasMisnamedSnapshot && (initializeFile !== null || canStartEmpty(dirs, options, listener)));
    snapshotSink.reset();
    snapshotSink.finishSnapshot(0n);
    if (!hasDatabase)
      return {
        lastZxid: -1n,
        snapshotZxid: null,
        txnCount: 0,
        txnBytes: 0,
        replayedLogs: [],
        fileCount,
        hasOverride,
        hasLostLogs: verdictBeforeReplay.hasLostLogs,
      };
  }
  const newerSnapshots = failedSnapshots.filter(
    ({ name, zxid }) => zxid !== loadedZxid && name !== finalSnapshot?.name,
  );
  const fallbackSink = new SnapshotFallbackSink(newerSnapshots, txnSink);
  const replayResult = await replayLogs(
    fileSystem,
    dirs,
    { ...options, removeLog },
    logs,
    loadedZxid,
    newerSnapshots.length === 0 ? txnSink : fallbackSink,
    listener,
  );
  if (newerSnapshots.length > 0) txnSink.verifyDeferredDigests?.();
  txnSink.finishReplay?.();
  fallbackSink.verify(dirs, replayResult.lastZxid);
  const { lastZxid } = replayResult;
  if (isMember && shutdown !== null) await logDirectory.onRecovered(lastZxid);
  const { hasLostLogs, endsAtShutdown } = logDirectory.verdict;
  if (hasLostLogs && !isMember && !hasOverride) throw createMissingLogsError(dirs, lastZxid);
  if (endsAtShutdown && verdictBeforeReplay.hasLostLogs) warnOfReplacedLogs(dirs, lastZxid, listener);
  if (!endsAtShutdown && loadedZxid !== null)
    warnIfLogsLost(dirs, files, { hasLostLogs, isMember }, loadedZxid, listener);
  assert(!hasLostLogs || !logDirectory.isComplete, "a directory with lost logs must not count as complete");
  const recovery = { loadedName: file?.name, lastZxid };
  await consumeFinalSnapshot(fileSystem, dirs.snapshots, files, finalSnapshot, recovery, listener);
  // A standalone server logs transactions without writing an epoch.
  if (shutdown !== null && !isMember) await fileSystem.remove(`${dirs.snapshots}/${shutdownRecordFileName}`);
  await fileSystem.syncDirectory(dirs.snapshots);
  if (dirs.logs !== dirs.snapshots) await fileSystem.syncDirectory(dirs.logs);
  return { ...replayResult, snapshotZxid: loadedZxid, fileCount, hasOverride, hasLostLogs };
}

/**
 * Removes the identity of data that is gone. Throws if a server that would serve alone finds data that was
 * last served with other voters, because they would never see its writes.
 *
 * DIFFERS: ZooKeeper starts, and acknowledges writes on its own.
 */
async function checkHistoryFile(
  fileSystem: FileSystem,
  dirs: StorageDirs,
  { snapshots, logs }: StorageFiles,
  { canSyncFromLeader = false, soleVoterConfigVersion = null }: RecoveryOptions,
): Promise<void> {
  const file = `${dirs.snapshots}/${historyFileName}`;
  if (snapshots.length + logs.length === 0) {
    await fileSystem.remove(file);
    return fileSystem.syncDirectory(dirs.snapshots);
  }
  if (canSyncFromLeader && soleVoterConfigVersion === null) return;
  const { sharedConfigVersion } = await readHistoryRecord(fileSystem, dirs.snapshots);
  // A later version is a reconfiguration that has removed the other voters.
  if (sharedConfigVersion === null || (soleVoterConfigVersion ?? 0n) > sharedConfigVersion) return;
  if (canSyncFromLeader && (await findInitializeDirs(fileSystem, dirs)).length > 0) return;
  throw new ZabraError(
    `the data in ${dirs.snapshots} has been served by a member of an ensemble, but this server is ` +
      `configured to run ${canSyncFromLeader ? "as the only voter" : "standalone"}, so the other members would never see its writes`,
    "if this server is still a member, add the ensemble's server.N lines to the configuration. If it has " +
      `run standalone since, or is to leave the ensemble, delete ${file}`,
    { code: "MEMBER_DATA", file },
  );
}

/** DIFFERS: ZooKeeper serves the last snapshot. */
function createMissingLogsError(dirs: StorageDirs, lastZxid: bigint): ZabraError {
  const findLogsHint =
    dirs.logs === dirs.snapshots
      ? "put the logs back, or set dataLogDir to their directory"
      : "mount the log volume, or correct dataLogDir. If you have moved all logs into that directory, delete " +
        `${dirs.logs}/${directoryIdFileName}. If the server last ran without that volume, unmount the volume instead`;
  return new ZabraError(
    `${dirs.logs} lacks the logs that this server last wrote, so the writes after ` +
      `${formatHex(lastZxid)} may be missing`,
    `${findLogsHint}. To start without those writes, create the file ${getParentDir(dirs.snapshots)}/initialize`,
    { code: "MISSING_LOGS" },
  );
}

/**
 * A sink used when recovery falls back to an older snapshot. It verifies that the logs cover everything in
 * the newer, unusable snapshots. They may not: a snapshot received from a leader follows a gap in the local
 * logs, and the zxids alone do not reveal a gap that spans an epoch boundary.
 *
 * The zxid in each snapshot's name must therefore be among the replayed transactions. However, a ZooKeeper
 * leader may name a snapshot after the start of an epoch, which is not a transaction. In that case, only the
 * digests can reveal missing transactions.
 */
class SnapshotFallbackSink implements TxnSink {
  readonly #failedSnapshots: readonly FailedSnapshot[];
  readonly #sink: TxnSink;
  readonly #missingZxids: Set<bigint>;

  constructor(failedSnapshots: readonly FailedSnapshot[], sink: TxnSink) {
    this.#failedSnapshots = failedSnapshots;
    this.#sink = sink;
    this.#missingZxids = new Set(failedSnapshots.map(({ zxid }) => zxid));
  }

  applyTxn(bytes: Uint8Array, start: number, end: number): void {
    this.#missingZxids.delete(readRecordZxid(bytes, start, end));
    this.#sink.applyTxn(bytes, start, end);
  }

  onPossibleGap(): void {
    this.#sink.onPossibleGap?.();
  }

  verify(dirs: StorageDirs, lastZxid: bigint): void {
    for (const { name, zxid } of this.#failedSnapshots) {
      const file = `${dirs.snapshots}/${name}`;
      if (zxid > lastZxid)
        throw createCorruptSnapshotError(
          file,
          `the older files end at ${formatHex(lastZxid)}, so transactions up to ${formatHex(zxid)} are ` +
            "at risk",
        );
      if (this.#missingZxids.has(zxid) && getCounter(zxid) !== 0)
        throw createCorruptSnapshotError(
          file,
          `the logs do not cover the transactions up to ${formatHex(zxid)}: either the snapshot came ` +
            "from a leader or a log is missing",
        );
      if ((this.#sink.mismatchCount ?? 0) > 0)
        throw createCorruptSnapshotError(
          file,
          "the state recovered from the older files does not match the digests in the logs",
        );
    }
  }
}

function createCorruptSnapshotError(file: string, detail: string): ZabraError {
  return new ZabraError(`snapshot ${file} cannot be used, and ${detail}`, formatRestoreHint("the snapshot"), {
    code: "DAMAGED_SNAPSHOT",
    file,
  });
}

/** Deletes the newest log if it is empty, meaning that it was created but never written to. */
async function removeEmptyNewestLog(
  fileSystem: FileSystem,
  dirs: StorageDirs,
  logs: readonly LogFile[],
  removeLog: LogRemover,
  listener: RecoveryListener,
): Promise<LogFile[]> {
  const remainingLogs = [...logs];
  for (
    let newestLog = remainingLogs.at(-1);
    newestLog !== undefined && (await getFileSize(fileSystem, `${dirs.logs}/${newestLog.name}`)) === 0;
    newestLog = remainingLogs.at(-1)
  ) {
    listener.warn(`removing empty log ${dirs.logs}/${newestLog.name}`, {
      code: "TORN_LOG",
      dryRunReason: `the server removes the empty log ${dirs.logs}/${newestLog.name} at startup`,
    });
    await removeLog(newestLog);
    await fileSystem.syncDirectory(dirs.logs);
    remainingLogs.pop();
  }
  return remainingLogs;
}

/**
 * Returns whether a crash interrupted the server's first startup. ZooKeeper writes snapshot.0 before anything
 * else. If that snapshot is incomplete and there is no log, nothing was ever acknowledged, so the server
 * starts with an empty tree, as ZooKeeper does.
 */
function isInterruptedFirstStart(
  snapshots: readonly SnapshotFile[],
  truncatedCount: number,
  logs: readonly LogFile[],
): boolean {
  const isTruncated = snapshots.length > 0 && truncatedCount === snapshots.length;
  return isTruncated && logs.length === 0 && snapshots.every(({ zxid }) => zxid === 0n);
}

/**
 * Warns if the log directory was missing or has been replaced. As in ZooKeeper, a missing directory is
 * recreated, but the server cannot tell whether the real cause is an unmounted volume.
 */
function warnIfLogsLost(
  dirs: StorageDirs,
  { hasNewLogDir }: StorageFiles,
  { hasLostLogs, isMember }: { readonly hasLostLogs: boolean; readonly isMember: boolean },
  loadedZxid: bigint,
  listener: RecoveryListener,
): void {
  if (!hasNewLogDir && !hasLostLogs) return;
  const describeMissingDir = (state: string): string =>
    `the log directory ${dirs.logs} ${state}, although a snapshot exists at ${formatHex(loadedZxid)}`;
  const reason = hasNewLogDir
    ? describeMissingDir("was missing and has been created")
    : `${dirs.logs} lacks the logs that this server last wrote, and the loaded snapshot ` +
      `ends at ${formatHex(loadedZxid)}`;
  const dryRunReason = hasNewLogDir ? describeMissingDir("is missing") : reason;
  const memberAdvice =
    ". If the server last ran without that volume, its logs are hidden under the mount point, so unmount " +
    "the volume. If you moved all of the logs to that directory, stop the server and delete " +
    `${dirs.snapshots}/${expectedDirectoryIdFileName}. If the logs are gone, start all members: this member ` +
    "votes as if it had no data until it has synced with a leader";
  const advice =
    dirs.logs === dirs.snapshots
      ? "if the logs still exist, stop the server and put them back, or set dataLogDir to their directory"
      : `stop the server and mount the log volume if it is not mounted${hasLostLogs && isMember ? memberAdvice : ""}`;
  listener.warn(`${reason}. The transactions logged after that snapshot are missing; ${advice}`, {
    code: "MISSING_DATA",
    reason,
    dryRunReason,
    advice,
  });
}

function warnOfReplacedLogs(dirs: StorageDirs, zxid: bigint, listener: RecoveryListener): void {
  const reason =
    `the logs in ${dirs.logs} were removed or replaced. No transaction is missing, ` +
    `because the data reaches ${formatHex(zxid)}, where the member shut down`;
  const advice =
    "if the log volume is not mounted, stop the server and mount it. After a crash, the member needs its logs";
  listener.warn(`${reason}; ${advice}`, { code: "REPLACED_LOGS", reason });
}

/** An unusable snapshot and the reason it failed to load. */
interface FailedSnapshot extends SnapshotFile {
  readonly reason: string;
}

/**
 * Loads the newest usable snapshot. Returns that snapshot, with the compression detected from its content,
 * and the newer snapshots that failed to load. `truncatedCount` is the number of failed snapshots that are
 * truncated.
 */
async function loadNewestSnapshot(
  fileSystem: FileSystem,
  dirs: StorageDirs,
  options: RecoveryOptions,
  snapshots: readonly SnapshotFile[],
  sink: SnapshotSink,
  listener: RecoveryListener,
  createInflater: () => Inflater,
): Promise<{
  file: SnapshotFile | null;
  failedSnapshots: readonly FailedSnapshot[];
  truncatedCount: number;
}> {
  const failedSnapshots: FailedSnapshot[] = [];
  let truncatedCount = 0;
  for (const snapshot of snapshots.slice(0, maxSnapshotAttempts)) {
    const path = `${dirs.snapshots}/${snapshot.name}`;
    const file = await fileSystem.open(path, "r");
    // Sync the file while reading it, in case the process that wrote it was killed before syncing.
    const syncPromise = startDatasync(file);
    try {
      const { problem, isTruncated, compression } = await inspectSnapshot(file);
      if (isTruncated) truncatedCount++;
      if (problem !== null) throw new SnapshotError(problem);
      listener.onProgress(`loading snapshot ${snapshot.name}`, snapshot.name);
      sink.reset();
      await readSnapshot(file, getReadLimitBytes(options.maxJuteLength), sink, createInflater);
      await syncPromise;
      sink.finishSnapshot(snapshot.zxid);
      return { file: { ...snapshot, compression }, failedSnapshots, truncatedCount };
    } catch (error) {
      // If the content is corrupt, fall back to an older snapshot. An I/O error must fail startup.
      if (!(error instanceof SnapshotError)) throw error;
      listener.warn(`snapshot ${path} cannot be used, the one before it is tried: ${error.message}`, {
        code: "DAMAGED_SNAPSHOT",
        file: path,
      });
      failedSnapshots.push({ ...snapshot, reason: error.message });
    } finally {
      await syncPromise.catch(() => undefined);
      await file.close();
    }
  }
  return { file: null, failedSnapshots, truncatedCount };
}

function checkCanStartWithoutSnapshot(
  dirs: StorageDirs,
  options: RecoveryOptions,
  failedSnapshots: readonly FailedSnapshot[],
  truncatedCount: number,
  logs: readonly LogFile[],
): void {
  // A standalone ZooKeeper 3.4 server that is killed during its first snapshot still has its whole history.
  // A snapshot of a later epoch can have come from a leader, with transactions that are in no log.
  const hasWholeHistory =
    truncatedCount === failedSnapshots.length &&
    logs.at(0)?.zxid === 1n &&
    failedSnapshots.every(({ zxid }) => zxid >> 32n === 0n);
  if (failedSnapshots.length > 0 && !(hasWholeHistory && options.trustEmptySnapshot)) {
    const [{ name, reason }] = failedSnapshots;
    throw new ZabraError(
      `none of the ${failedSnapshots.length} snapshots in ${dirs.snapshots} is usable (newest: ${name}: ` +
        `${reason})`,
      hasWholeHistory
        ? "replay all logs by starting once with snapshot.trust.empty=true"
        : formatRestoreHint("a snapshot"),
      { code: "DAMAGED_SNAPSHOT" },
    );
  }
  if (logs.length > 0 && !options.trustEmptySnapshot) {
    throw new ZabraError(
      `No snapshot found, but there are log entries (${logs[0].name} in ${dirs.logs})`,
      "restore the snapshot or, if no snapshot was ever written, start the server once with " +
        "snapshot.trust.empty=true",
      { code: "NO_SNAPSHOT" },
    );
  }
}
