import { assert } from "../../util/assert.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { readExistingTextFile, readTextFile, replaceTextFile } from "./atomicFile.ts";
import { findInitializeDirs } from "./dbAutocreate.ts";
import { writeEpoch } from "./epochFiles.ts";
import {
  directoryIdFileName,
  expectedDirectoryIdFileName,
  newestLogFileName,
  parseLogName,
  parseSnapshotName,
} from "./fileNames.ts";
import { wrapDiskErrors, type FileSystem } from "./fileSystem.ts";
import { isInNewestLog, readShutdown, type Shutdown } from "./finalSnapshot.ts";
import {
  findDataFiles,
  isFileListed,
  listExistingDir,
  type LogFile,
  type StorageDirs,
  type StorageFiles,
} from "./findDataFiles.ts";
import {
  decideLogTrust,
  isRecordedLogMissing,
  noFacts,
  unknownId,
  type LogFacts,
  type LogVerdict,
  type MarkerWrite,
  type ShutdownFacts,
} from "./logTrust.ts";

/** Replaces the record of a deleted log, whose name a new log could take before the data is complete. */
const lostLogRecord = "lost";

/** Makes the next start distrust the log directory, whatever its ID. */
export async function markLogsLost(fileSystem: FileSystem, { snapshots }: StorageDirs): Promise<void> {
  await replaceTextFile(fileSystem, snapshots, expectedDirectoryIdFileName, "lost");
}

/** An empty file is no ID, because a cleanup can empty files instead of deleting them. */
async function readDirectoryId(fileSystem: FileSystem, logDir: string): Promise<string | null> {
  const id = await readTextFile(fileSystem, logDir, directoryIdFileName);
  return id === "" ? null : id;
}

/** Returns the name that dataDir records as the newest log. */
export function readRecordedLog(fileSystem: FileSystem, snapshotDir: string): Promise<string | null> {
  return readTextFile(fileSystem, snapshotDir, newestLogFileName);
}

/** Reads the facts that `LogVerdict.canBackUp` depends on, without changing the directories. */
export async function readBackupFacts(fileSystem: FileSystem, dirs: StorageDirs): Promise<LogFacts> {
  const expectedId = await readTextFile(fileSystem, dirs.snapshots, expectedDirectoryIdFileName);
  if (expectedId === null) return noFacts;
  const blank = { id: null, trustedId: null, newestLog: null, recordedLog: null };
  if ((await fileSystem.list(dirs.logs, false)) === null) return { ...noFacts, expectedId, directory: blank };
  const id = await readDirectoryId(fileSystem, dirs.logs);
  if (id !== null) return { ...noFacts, expectedId, directory: { ...blank, id } };
  const newestLog = (await findDataFiles(fileSystem, dirs, false)).logs.at(-1)?.name ?? null;
  const recordedLog = await readRecordedLog(fileSystem, dirs.snapshots);
  return { ...noFacts, expectedId, directory: { ...blank, newestLog, recordedLog } };
}

/**
 * Returns whether a server has written these snapshots, and thus had a place for logs. A restored backup
 * without logs has one snapshot, which is not the empty first one.
 */
function areSnapshotsOfServer(zxids: readonly bigint[]): boolean {
  return zxids.length > 1 || zxids[0] === 0n;
}

/**
 * Detects when a server has lost its dataLogDir but kept its dataDir. It has then lost acknowledged writes.
 * A member must vote as if it had no data until it has synced, and a standalone server must not start.
 *
 * A separate log directory is assigned a random ID, and dataDir records the expected ID. A volume that is
 * mounted late still has the expected ID, so its logs are accepted. Once the member has synced into a new
 * directory, the old volume's ID no longer matches.
 *
 * Operators move logs without the ID, and delete it with other old files. dataDir therefore also records the
 * name of the newest log, which identifies a directory that has no ID. In any layout, that record also
 * reveals logs that were deleted while the server was not running.
 *
 * Recovery calls `findFiles`, `findShutdown` and `onRecovered` in that order. Each adds facts, and makes the
 * writes that `decideLogTrust` returns for them.
 *
 * DIFFERS: Apache ZooKeeper does not detect the loss and votes based on its last snapshot.
 */
export class LogDirectory {
  readonly #disk: FileSystem;
  readonly #dirs: StorageDirs;
  readonly #random: () => number;
  /** The log directory's ID, as read during the last recovery. Null if the directory does not need an ID. */
  #id: string | null = null;
  /** Whether no transaction is missing. */
  #isComplete = false;
  /** The content of `newestLog` once `#pendingWrite` has completed. */
  #newestLog: string | null = null;
  #pendingWrite: Promise<void> = Promise.resolve();
  /** What the last recovery has read. */
  #facts = noFacts;
  #verdict = decideLogTrust(noFacts);

  constructor(disk: FileSystem, dirs: StorageDirs, random: () => number) {
    this.#disk = disk;
    this.#dirs = dirs;
    this.#random = random;
  }

  /** Whether this is a separate log directory, and no transaction is missing. */
  get isComplete(): boolean {
    return this.#isComplete && this.#id !== null;
  }

  /** The verdict on what the last recovery has read. Its writes have been made. */
  get verdict(): LogVerdict {
    return this.#verdict;
  }

  /** Resolves when no write is in progress. */
  get drained(): Promise<void> {
    return this.#pendingWrite;
  }

  /** Lists the data files and reads the marker files. */
  async findFiles(datadirAutocreate: boolean, isMember: boolean): Promise<StorageFiles> {
    const fileSystem = wrapDiskErrors(this.#disk, "DISK_FAULT");
    const { snapshots, logs } = this.#dirs;
    const readExpectedId = (): Promise<string | null> =>
      readTextFile(fileSystem, snapshots, expectedDirectoryIdFileName);
    await this.#pendingWrite;
    this.#facts = noFacts;
    this.#verdict = decideLogTrust(noFacts);
    const files = await findDataFiles(this.#disk, this.#dirs, datadirAutocreate, async (names) => {
      const zxids = names.flatMap((name) => parseSnapshotName(name)?.zxid ?? []);
      const hasLogs = names.some((name) => parseLogName(name) !== null);
      if (isMember ? names.includes("currentEpoch") : !hasLogs && areSnapshotsOfServer(zxids))
        await this.#addFacts({ wasDirectoryMissing: true, expectedId: await readExpectedId() });
    });
    // The facts describe the disk before the writes.
    const expectedId = this.#verdict.writes.includes("expectUnknownId") ? null : await readExpectedId();
    const hasSynced = await (isMember ? this.#hasEpoch(fileSystem) : this.#canHaveLogged(fileSystem, files));
    this.#newestLog = await readRecordedLog(fileSystem, snapshots);
    const recordedZxid = parseLogName(this.#newestLog ?? "") ?? -1n;
    const zxids = files.snapshots.map(({ zxid }) => zxid);
    // Older logs without the recorded one are a restored backup.
    const hasOnlySnapshots = files.logs.length === 0 && areSnapshotsOfServer(zxids);
    await this.#addFacts({
      expectedId,
      hasSynced,
      hasDataFiles: files.snapshots.length + files.logs.length > 0,
      areLogsDeleted: this.#newestLog === lostLogRecord || (hasOnlySnapshots && zxids[0] < recordedZxid),
    });
    if (expectedId === null && logs === snapshots) {
      this.#isComplete = !this.#verdict.hasLostLogs;
      return files;
    }

    const trustedId = this.#isComplete ? this.#id : null;
    this.#id = await readDirectoryId(fileSystem, logs);
    const newestLog = files.logs.at(-1)?.name ?? null;
    // A standalone ZooKeeper can have added logs. Its zxids are consecutive, so the replay detects a gap.
    const isContinued =
      !isMember && newestLog !== null && !isRecordedLogMissing(this.#newestLog ?? "", [newestLog]);
    const recordedLog = isContinued ? newestLog : this.#newestLog;
    await this.#addFacts({ directory: { id: this.#id, trustedId, newestLog, recordedLog } });
    assert(this.#id !== null, "a checked log directory must have an ID");
    this.#isComplete = !this.#verdict.hasLostLogs;
    return files;
  }

  async #hasEpoch(fileSystem: FileSystem): Promise<boolean> {
    const epoch = await readTextFile(fileSystem, this.#dirs.snapshots, "currentEpoch");
    return epoch !== null && !/^(0|-1)\s*$/.test(epoch);
  }

  async #canHaveLogged(fileSystem: FileSystem, { snapshots }: StorageFiles): Promise<boolean> {
    return snapshots.length > 0 && (await readRecordedLog(fileSystem, this.#dirs.snapshots)) !== "none";
  }

  /** Reads what a graceful shutdown has left, and the facts that decide whether to load its snapshot. */
  async findShutdown(files: StorageFiles, maxJuteLength: number): Promise<Shutdown | null> {
    const fileSystem = wrapDiskErrors(this.#disk, "DISK_FAULT");
    const dirs = this.#dirs;
    const record = await readShutdown(fileSystem, dirs, files);
    if (record === null) return null;
    await this.#addFacts({ shutdown: { zxid: record.zxid, hasFinalSnapshot: record.snapshot !== null } });
    if (this.#verdict.finalSnapshot === "checkInitializeFile")
      await this.#addShutdownFacts({
        hasInitializeFile: (await findInitializeDirs(fileSystem, dirs)).length > 0,
      });
    if (this.#verdict.finalSnapshot === "checkNewestLog")
      await this.#addShutdownFacts({
        isInNewestLog: await isInNewestLog(fileSystem, dirs, files, maxJuteLength, record.zxid),
      });
    return record;
  }

  /** Completes the verdict with the zxid that the data reaches. Call this only if there was a shutdown. */
  async onRecovered(recoveredZxid: bigint): Promise<void> {
    await this.#addShutdownFacts({ recoveredZxid });
    this.#isComplete ||= this.#verdict.endsAtShutdown;
  }

  #addShutdownFacts(facts: Partial<ShutdownFacts>): Promise<void> {
    const { shutdown } = this.#facts;
    assert(shutdown !== null, "the shutdown record must be read first");
    return this.#addFacts({ shutdown: { ...shutdown, ...facts } });
  }

  /** Updates the verdict, and makes the writes that it has gained. */
  async #addFacts(facts: Partial<LogFacts>): Promise<void> {
    const madeWrites = this.#verdict.writes;
    this.#facts = { ...this.#facts, ...facts };
    this.#verdict = decideLogTrust(this.#facts);
    const { writes } = this.#verdict;
    assert(
      madeWrites.every((write, i) => write === writes[i]),
      "later facts must not revoke a write",
    );
    for (const write of writes.slice(madeWrites.length)) await this.#write(write);
  }

  #write(write: MarkerWrite): Promise<void> {
    const fileSystem = wrapDiskErrors(this.#disk, "DISK_FAULT");
    switch (write) {
      case "expectUnknownId":
        return replaceTextFile(fileSystem, this.#dirs.snapshots, expectedDirectoryIdFileName, unknownId);
      case "resetEpoch":
        return writeEpoch(this.#disk, this.#dirs.snapshots, "current", 0);
      case "recordNewestLog":
        this.#recordNewestLog(this.#facts.directory?.newestLog ?? "none");
        return this.#pendingWrite;
      case "assignId":
        return this.#assignId(fileSystem, false);
      case "assignExpectedId":
        return this.#assignId(fileSystem, true);
      case "expectId":
        return this.#expectId(fileSystem);
      case "markLost":
        this.#isComplete = false;
        return markLogsLost(fileSystem, this.#dirs);
    }
  }

  /**
   * Rejects if the directory is gone or has another ID, so that the logs never span two volumes. A directory
   * with neither an ID nor the newest log may be a blank volume, so the old volume must be distrusted if it
   * returns.
   */
  async checkNotReplaced(): Promise<void> {
    if (!this.#isComplete && this.#facts.areLogsDeleted) await this.#replaceRecord(lostLogRecord);
    if (this.#id === null) return;
    const path = `${this.#dirs.logs}/${directoryIdFileName}`;
    const id = await readExistingTextFile(this.#disk, path).catch(() => null);
    if (id === this.#id) return;
    const entries = id === null ? await this.#disk.list(this.#dirs.logs, false).catch(() => undefined) : null;
    if (entries === null) throw this.#createReplacedError();
    const isBlank = entries?.every(({ name }) => name !== directoryIdFileName && name !== this.#newestLog);
    if (isBlank === true) await markLogsLost(this.#disk, this.#dirs);
  }

  onLogCreated(name: string): void {
    if (this.#isComplete) this.#recordNewestLog(name);
  }

  /** Call this before removing the logs that start after `zxid`, so that a restart does not miss them. */
  async beforeRemovingLogs(zxid: bigint): Promise<void> {
    if (!this.#isComplete || this.#newestLog === null) return;
    const retainedLog = await this.#findNewestLog(wrapDiskErrors(this.#disk, "FAILED_DISK"), zxid);
    if (retainedLog === undefined) await this.#replaceRecord("none");
  }

  /**
   * Unlike `#recordNewestLog`, waits for the write, and rejects if it fails. It also writes an unchanged
   * record, which a crashed process may not have synced.
   */
  async #replaceRecord(record: string): Promise<void> {
    this.#newestLog = record;
    const fileSystem = wrapDiskErrors(this.#disk, "FAILED_DISK");
    const write = this.#pendingWrite.then(() =>
      replaceTextFile(fileSystem, this.#dirs.snapshots, newestLogFileName, record),
    );
    this.#pendingWrite = write.catch(() => undefined);
    await write;
  }

  /** Gives the directory a new ID if its ID was deleted at runtime, but its newest log was not. */
  async restoreId(): Promise<void> {
    if (!this.isComplete) return;
    const fileSystem = wrapDiskErrors(this.#disk, "FAILED_DISK");
    if ((await readDirectoryId(fileSystem, this.#dirs.logs)) !== null) return;
    const record = this.#newestLog;
    if (record !== null && (await isFileListed(fileSystem, this.#dirs.logs, record)))
      await this.#assignId(fileSystem, true);
  }

  /**
   * Records the log directory's ID as the expected ID. Call this once the member has its whole history on
   * disk. Throws ZabraError if the directory was replaced at runtime, because the logs would then be split
   * across two directories.
   *
   * @param needsNoLogs Whether a snapshot holds the whole history, so that the directory may be empty.
   */
  async markComplete(needsNoLogs = false): Promise<void> {
    const fileSystem = wrapDiskErrors(this.#disk, "FAILED_DISK");
    if (this.#id !== null) await this.#expectDirectory(fileSystem, needsNoLogs);
    this.#isComplete = true;
    const record = this.#newestLog;
    const newestLog = (await this.#findNewestLog(fileSystem)) ?? "none";
    // A log that was created during the listing has already been recorded.
    if (this.#newestLog !== record) return;
    const isStale = record === lostLogRecord || isRecordedLogMissing(record ?? "", [newestLog]);
    if (isStale) await this.#replaceRecord(newestLog);
    else this.#recordNewestLog(newestLog);
  }

  async #expectDirectory(fileSystem: FileSystem, needsNoLogs: boolean): Promise<void> {
    const { logs } = this.#dirs;
    const hasId = async (): Promise<boolean> => (await readDirectoryId(fileSystem, logs)) === this.#id;
    if (!(await hasId())) {
      await this.restoreId();
      const isEmptied = async (): Promise<boolean> =>
        (await readDirectoryId(fileSystem, logs)) === null &&
        (await this.#findNewestLog(fileSystem)) === undefined;
      if (needsNoLogs && (await isEmptied())) await this.#assignId(fileSystem, true);
      if (!(await hasId())) throw this.#createReplacedError();
    }
    await this.#expectId(fileSystem);
  }

  #createReplacedError(): ZabraError {
    return new ZabraError(
      `the log directory ${this.#dirs.logs} was replaced while the server was running, for example by mounting ` +
        "a volume over it or by deleting its newest log",
      "restart the server",
      { code: "LOST_FOLDER" },
    );
  }

  async #findNewestLog(fileSystem: FileSystem, maxZxid?: bigint): Promise<string | undefined> {
    let newestLog: LogFile | undefined;
    for (const { name } of await listExistingDir(fileSystem, this.#dirs.logs)) {
      const zxid = parseLogName(name) ?? -1n;
      if (zxid > (newestLog?.zxid ?? -1n) && zxid <= (maxZxid ?? zxid)) newestLog = { name, zxid };
    }
    return newestLog?.name;
  }

  /**
   * Writes the record in the background, so that the log never waits for the disk of dataDir. If the write
   * fails, only the ID identifies the directory.
   */
  #recordNewestLog(record: string): void {
    if (record === this.#newestLog) return;
    this.#newestLog = record;
    this.#pendingWrite = this.#pendingWrite
      .then(() => replaceTextFile(this.#disk, this.#dirs.snapshots, newestLogFileName, record))
      .catch(() => undefined);
  }

  /**
   * Assigns a new ID. An ID is never reused, because the directory that the logs came from may still have it.
   * The directory gets its ID last, so that its newest log still identifies it after a crash.
   */
  async #assignId(fileSystem: FileSystem, isExpected: boolean): Promise<void> {
    this.#id = String(Math.floor(this.#random() * Number.MAX_SAFE_INTEGER));
    if (isExpected) await this.#expectId(fileSystem);
    await replaceTextFile(fileSystem, this.#dirs.logs, directoryIdFileName, this.#id);
  }

  async #expectId(fileSystem: FileSystem): Promise<void> {
    const { snapshots } = this.#dirs;
    const expectedId = await readTextFile(fileSystem, snapshots, expectedDirectoryIdFileName);
    if (this.#id !== null && expectedId !== this.#id)
      await replaceTextFile(fileSystem, snapshots, expectedDirectoryIdFileName, this.#id);
  }
}
