import { readableBytesMax } from "../readableBytes.ts";
import { counterOf, formatHex } from "../../../protocol/longs.ts";
import type { RecoveryEvents, SnapshotSink, TxnSink } from "./storageInterfaces.ts";
import { datasyncMeanwhile } from "./awaitDatasync.ts";
import { expectedDirectoryIdName } from "./fileNames.ts";
import type { FileSystem } from "./fileSystem.ts";
import { replayLogs } from "./logReplay.ts";
import { LogDirectory } from "./logDirectory.ts";
import { nameByContent, warnOfUnnamedSnapshot } from "./misnamedSnapshots.ts";
import { nameFaults } from "./diskErrors.ts";
import { SnapshotError } from "./snapshotError.ts";
import { readSnapshot } from "./snapshotReader.ts";
import { lookAtSnapshot } from "./snapshotHeader.ts";
import {
  findFiles,
  parentOf,
  type LogFile,
  type SnapshotFile,
  type StorageFiles,
  type StorageFolders,
} from "./findFiles.ts";
import { ZabraError } from "../zabraError.ts";
import type { Inflater } from "./unpackSnapshot.ts";
import { recordZxid } from "./zxidOrder.ts";

export interface RecoveryOptions {
  readonly juteLengthMax: number;
  /** snapshot.trust.empty: logs without a snapshot are applied to an empty tree. */
  readonly trustEmptySnapshot: boolean;
  readonly datadirAutocreate: boolean;
  /** db.autocreate: empty data directories are treated as a new database. Defaults to true. */
  readonly dbAutocreate?: boolean;
  /**
   * Applies to ensemble members with db.autocreate=false. The member can start with empty data directories
   * and sync from a leader, but must not lead until it has done so. `lastZxid` is then -1, and the member's
   * vote does not count.
   */
  readonly mayBeFilled?: boolean;
  /**
   * Whether starting empty is expected, because new servers join without data and one server bootstraps the
   * ensemble automatically.
   */
  readonly joinsEmpty?: boolean;
}

export interface Recovered {
  /**
   * Zxid of the newest transaction, or 0 for an empty directory. For -1, see `RecoveryOptions.mayBeFilled`.
   */
  readonly lastZxid: bigint;
  /** The zxid in the name of the loaded snapshot; null if there was none. */
  readonly snapshotZxid: bigint | null;
  /** Number of transactions that were replayed after the snapshot. */
  readonly txnCount: number;
  /** Whether the operator created the `initialize` file. Recovery deletes the file. */
  readonly hadInitializeFile: boolean;
  /** Whether this member lost its logs and has not synced with a leader since. See `logDirectory.ts`. */
  readonly hasLostLogs: boolean;
}

/** Maximum number of snapshots to try, newest first (FileSnap). */
const snapshotsTriedMax = 100;

/**
 * Restores the state from disk: loads the newest valid snapshot, then replays every later transaction
 * (spec/disk.md#recovery). Only the newest log may have a torn tail, which is truncated with a warning. Any
 * other corruption fails startup with a ZabraError because acknowledged transactions would be lost.
 *
 * On return, all loaded data is durable across a power failure, including data that a killed process wrote
 * but never synced.
 *
 * @param logDirectory Validates an ensemble member's logs. Read-only callers can omit it.
 */
export async function recover(
  disk: FileSystem,
  folders: StorageFolders,
  options: RecoveryOptions,
  snapshotSink: SnapshotSink,
  txnSink: TxnSink,
  events: RecoveryEvents,
  inflater: () => Inflater,
  logDirectory = new LogDirectory(disk, folders, () => 0),
): Promise<Recovered> {
  const files = await (options.mayBeFilled === true
    ? logDirectory.findFiles(options.datadirAutocreate)
    : findFiles(disk, folders, options.datadirAutocreate));
  const { hasLostLogs = false } = files;
  const fileSystem = nameFaults(disk, "DISK_FAULT");
  for (const name of files.unfinished) await fileSystem.remove(`${folders.snapshots}/${name}`);
  const logs = await dropEmptyNewestLog(fileSystem, folders, files.logs, events);
  const { file, failed, cutCount } = await loadNewest(
    fileSystem,
    folders,
    options,
    files.snapshots,
    snapshotSink,
    events,
    inflater,
  );
  const loaded = file?.zxid ?? null;
  if (file !== null) await nameByContent(fileSystem, folders.snapshots, file, files.snapshots, events);
  else if (!isCutAtFirstStart(files.snapshots, cutCount, logs))
    refuseWithoutSnapshot(folders, options, failed, logs);
  else
    events.warn(
      `${folders.snapshots} has only a snapshot that was cut short during the first start: the server begins with an empty tree`,
      { code: "TORN_LOG" },
    );
  if (loaded !== null) warnOfLostLogs(folders, files, loaded, events);
  const hadInitializeFile = await takeInitializeFile(fileSystem, folders);
  if (loaded === null) {
    const isDatabase = logs.length > 0 || hadInitializeFile || mayBeginEmpty(folders, options, events);
    snapshotSink.reset();
    snapshotSink.snapshotLoaded(0n);
    if (logs.length === 0) await warnOfUnnamedSnapshot(fileSystem, folders.snapshots, events);
    if (!isDatabase)
      return { lastZxid: -1n, snapshotZxid: null, txnCount: 0, hadInitializeFile, hasLostLogs };
  }
  const newer = failed.filter(({ zxid }) => zxid !== loaded);
  const fallback = new Fallback(newer, txnSink);
  const replayed = await replayLogs(
    fileSystem,
    folders,
    options,
    logs,
    loaded ?? 0n,
    newer.length === 0 ? txnSink : fallback,
    events,
  );
  if (newer.length > 0) txnSink.sumLate?.();
  txnSink.logsReplayed?.();
  fallback.check(folders, replayed.lastZxid);
  await fileSystem.syncDirectory(folders.snapshots);
  if (folders.logs !== folders.snapshots) await fileSystem.syncDirectory(folders.logs);
  return { ...replayed, snapshotZxid: loaded, hadInitializeFile, hasLostLogs };
}

/**
 * Replays the logs when newer snapshots are unusable, and verifies that the logs cover everything in those
 * snapshots. A snapshot received from a leader follows a gap in the local logs. If a new epoch starts within
 * the gap, the gap cannot be detected from the zxids alone.
 *
 * A snapshot is named after a transaction, so that transaction must be among those replayed. However, a
 * ZooKeeper leader may name a snapshot after the start of an epoch, which is not a transaction. In that case,
 * only the digests can reveal missing transactions.
 */
class Fallback implements TxnSink {
  readonly #failed: readonly FailedSnapshot[];
  readonly #sink: TxnSink;
  readonly #missing: Set<bigint>;

  constructor(failed: readonly FailedSnapshot[], sink: TxnSink) {
    this.#failed = failed;
    this.#sink = sink;
    this.#missing = new Set(failed.map(({ zxid }) => zxid));
  }

  txn(bytes: Uint8Array, start: number, end: number): void {
    this.#missing.delete(recordZxid(bytes, start, end));
    this.#sink.txn(bytes, start, end);
  }

  onPossibleGap(): void {
    this.#sink.onPossibleGap?.();
  }

  check(folders: StorageFolders, lastZxid: bigint): void {
    for (const { name, zxid } of this.#failed) {
      const file = `${folders.snapshots}/${name}`;
      if (zxid > lastZxid)
        throw damagedSnapshot(
          file,
          `older files reach only to ${formatHex(lastZxid)}: transactions up to ${formatHex(zxid)} are at risk`,
        );
      if (this.#missing.has(zxid) && counterOf(zxid) !== 0)
        throw damagedSnapshot(
          file,
          `transactions up to ${formatHex(zxid)} are in no log: a leader has sent the snapshot, or a log is missing`,
        );
      if ((this.#sink.mismatchCount ?? 0) > 0)
        throw damagedSnapshot(file, "the state from older files does not fit the digests in the logs");
    }
  }
}

function damagedSnapshot(file: string, why: string): ZabraError {
  return new ZabraError(
    `snapshot ${file} cannot be used, and ${why}`,
    "Restore it from a backup or another server, or move it away to start from the older state",
    { code: "DAMAGED_SNAPSHOT", file },
  );
}

/** Deletes the newest log if it is empty, meaning that it was created but never written to. */
async function dropEmptyNewestLog(
  fileSystem: FileSystem,
  folders: StorageFolders,
  logs: readonly LogFile[],
  events: RecoveryEvents,
): Promise<LogFile[]> {
  const kept = [...logs];
  for (let newest = kept.at(-1); newest !== undefined && newest.size === 0; newest = kept.at(-1)) {
    events.warn(`log ${folders.logs}/${newest.name} is empty and is removed`, { code: "TORN_LOG" });
    await fileSystem.remove(`${folders.logs}/${newest.name}`);
    await fileSystem.syncDirectory(folders.logs);
    kept.pop();
  }
  return kept;
}

/**
 * Returns whether a crash interrupted the server's first startup. ZooKeeper writes snapshot.0 before anything
 * else. If that snapshot is incomplete and there is no log, nothing was ever acknowledged, so the server
 * starts with an empty tree, as ZooKeeper does.
 */
function isCutAtFirstStart(
  snapshots: readonly SnapshotFile[],
  cutCount: number,
  logs: readonly LogFile[],
): boolean {
  const isCut = snapshots.length > 0 && cutCount === snapshots.length;
  return isCut && logs.length === 0 && snapshots.every(({ zxid }) => zxid === 0n);
}

/**
 * Warns if the log directory was missing or has been replaced. As in ZooKeeper, a missing directory is
 * created, but it may be missing only because its volume is not mounted. The server cannot tell the
 * difference.
 */
function warnOfLostLogs(
  folders: StorageFolders,
  { hasNewLogFolder, hasLostLogs = false }: StorageFiles,
  loaded: bigint,
  events: RecoveryEvents,
): void {
  if (!hasNewLogFolder && !hasLostLogs) return;
  const reason = hasNewLogFolder
    ? `the folder of the logs, ${folders.logs}, was missing and is made, though there is a snapshot up to ${formatHex(loaded)}`
    : `${folders.logs} is not the log directory that this member last wrote to, and its snapshot ends at ${formatHex(loaded)}`;
  const consequence = hasLostLogs
    ? `. This member votes like an empty one until it has synchronized. If you have moved all its logs there, stop it and delete ${folders.snapshots}/${expectedDirectoryIdName}`
    : "";
  events.warn(
    `${reason}. If its disk is not mounted, stop this server and mount it: what was logged after that snapshot is missing${consequence}`,
    { code: "MISSING_DATA", reason },
  );
}

/** An unusable snapshot and the reason it failed to load. */
interface FailedSnapshot extends SnapshotFile {
  readonly reason: string;
}

/**
 * Loads the newest usable snapshot. Returns that snapshot, with the compression detected from its content,
 * and the newer snapshots that failed to load. `cutCount` is the number of failed snapshots that are
 * truncated.
 */
async function loadNewest(
  fileSystem: FileSystem,
  folders: StorageFolders,
  options: RecoveryOptions,
  snapshots: readonly SnapshotFile[],
  sink: SnapshotSink,
  events: RecoveryEvents,
  inflater: () => Inflater,
): Promise<{ file: SnapshotFile | null; failed: readonly FailedSnapshot[]; cutCount: number }> {
  const failed: FailedSnapshot[] = [];
  let cutCount = 0;
  for (const snapshot of snapshots.slice(0, snapshotsTriedMax)) {
    const path = `${folders.snapshots}/${snapshot.name}`;
    const file = await fileSystem.open(path, "r");
    // Sync the file while reading it, in case it was never synced.
    const safe = datasyncMeanwhile(file);
    try {
      const { fault, isCut, compression } = await lookAtSnapshot(file);
      if (isCut) cutCount++;
      if (fault !== null) throw new SnapshotError(fault);
      events.progress(`loading snapshot ${snapshot.name}`, snapshot.name);
      sink.reset();
      await readSnapshot(file, readableBytesMax(options.juteLengthMax), sink, inflater);
      await safe;
      sink.snapshotLoaded(snapshot.zxid);
      return { file: { ...snapshot, compression }, failed, cutCount };
    } catch (error) {
      // If the content is corrupt, fall back to an older snapshot. An I/O error must fail startup.
      if (!(error instanceof SnapshotError)) throw error;
      events.warn(`snapshot ${path} cannot be used, the one before it is tried: ${error.message}`, {
        code: "DAMAGED_SNAPSHOT",
        file: path,
      });
      failed.push({ ...snapshot, reason: error.message });
    } finally {
      await safe.catch(() => undefined);
      await file.close();
    }
  }
  return { file: null, failed, cutCount };
}

function refuseWithoutSnapshot(
  folders: StorageFolders,
  options: RecoveryOptions,
  failed: readonly FailedSnapshot[],
  logs: readonly LogFile[],
): void {
  if (failed.length > 0) {
    const [{ name, reason }] = failed;
    throw new ZabraError(
      `none of the ${failed.length} snapshots in ${folders.snapshots} can be used (newest: ${name}: ${reason})`,
      "restore one from a backup or another server",
      { code: "DAMAGED_SNAPSHOT" },
    );
  }
  if (logs.length > 0 && !options.trustEmptySnapshot) {
    throw new ZabraError(
      `No snapshot found, but there are log entries (${logs[0].name} in ${folders.logs})`,
      "restore the snapshot, or set snapshot.trust.empty=true once if there never was one",
      { code: "NO_SNAPSHOT" },
    );
  }
}

/**
 * Deletes the `initialize` file next to version-2 and returns whether it existed. With db.autocreate=false,
 * this file is required to create a new database (spec/disk.md#empty-data). DIFFERS: ZooKeeper checks only
 * dataLogDir, even though zkServer-initialize.sh creates the file in dataDir.
 */
async function takeInitializeFile(fileSystem: FileSystem, folders: StorageFolders): Promise<boolean> {
  let isFound = false;
  for (const parent of new Set([parentOf(folders.snapshots), parentOf(folders.logs)])) {
    if ((await fileSystem.list(parent))?.some(({ name }) => name === "initialize") !== true) continue;
    await fileSystem.remove(`${parent}/initialize`);
    isFound = true;
  }
  return isFound;
}

/**
 * Returns whether empty directories can become a new database. If false, the data must come from a leader.
 */
function mayBeginEmpty(
  folders: StorageFolders,
  { dbAutocreate = true, mayBeFilled = false, joinsEmpty = false }: RecoveryOptions,
  events: RecoveryEvents,
): boolean {
  if (dbAutocreate) return true;
  const file = `${parentOf(folders.snapshots)}/initialize`;
  const what = `no database in ${folders.snapshots}, and db.autocreate is false`;
  if (!mayBeFilled)
    throw new ZabraError(
      what,
      `if this server is to start empty, create the file ${file} or set db.autocreate=true`,
      { code: "NO_DATABASE" },
    );
  const reason = `${what}: this server has no vote until a leader has filled it`;
  if (joinsEmpty) events.progress(reason);
  else
    events.warn(
      `${reason}. If the ensemble is a new one, stop its servers, create the file ${file} on each, and start them again`,
      { code: "MISSING_DATA", reason },
    );
  return false;
}
