import { ZabraError } from "../../util/zabraError.ts";
import { readExistingTextFile, readTextFile, replaceTextFile } from "./atomicFile.ts";
import { writeEpoch } from "./epochFiles.ts";
import {
  directoryIdFileName,
  expectedDirectoryIdFileName,
  newestLogFileName,
  parseLogName,
} from "./fileNames.ts";
import { wrapDiskErrors, type FileSystem } from "./fileSystem.ts";
import {
  findDataFiles,
  isFileListed,
  listExistingDir,
  type LogFile,
  type StorageDirs,
  type StorageFiles,
} from "./findDataFiles.ts";

/** Recorded as the expected ID if the log directory went missing before it was assigned an ID. */
const unknownId = "unknown";

/** Makes the next start distrust the log directory, whatever its ID. */
export async function markLogsLost(fileSystem: FileSystem, { snapshots }: StorageDirs): Promise<void> {
  await replaceTextFile(fileSystem, snapshots, expectedDirectoryIdFileName, "lost");
}

/** Checks whether a member's directories hold all of its transactions, without changing them. */
export async function hasCompleteLogs(fileSystem: FileSystem, dirs: StorageDirs): Promise<boolean> {
  const expectedId = await readTextFile(fileSystem, dirs.snapshots, expectedDirectoryIdFileName);
  if (expectedId === null) return true;
  if ((await fileSystem.list(dirs.logs, false)) === null) return false;
  const id = await readTextFile(fileSystem, dirs.logs, directoryIdFileName);
  if (id !== null) return id === expectedId;
  const { logs } = await findDataFiles(fileSystem, dirs, false);
  return (await readTextFile(fileSystem, dirs.snapshots, newestLogFileName)) === logs.at(-1)?.name;
}

/**
 * Detects when an ensemble member has lost its dataLogDir but kept its dataDir. The member has then lost
 * acknowledged writes, so it must vote as if it had no data until it has synced with a leader.
 *
 * A separate log directory is assigned a random ID, and dataDir records the expected ID. A volume that is
 * mounted late still has the expected ID, so its logs are accepted. Once the member has synced into a new
 * directory, the old volume's ID no longer matches.
 *
 * Operators move logs without the ID, and delete it with other old files. dataDir therefore also records the
 * name of the newest log, which identifies a directory that has no ID.
 *
 * DIFFERS: Apache ZooKeeper does not detect the loss and votes based on its last snapshot.
 */
export class LogDirectory {
  readonly #disk: FileSystem;
  readonly #dirs: StorageDirs;
  readonly #random: () => number;
  /** The log directory's ID, as read during the last recovery. Null if the directory does not need an ID. */
  #id: string | null = null;
  #isComplete = false;
  /** The content of `newestLog` once `#pendingWrite` has completed. */
  #newestLog: string | null = null;
  #pendingWrite: Promise<void> = Promise.resolve();

  constructor(disk: FileSystem, dirs: StorageDirs, random: () => number) {
    this.#disk = disk;
    this.#dirs = dirs;
    this.#random = random;
  }

  /** Whether this is a member's separate log directory, and no transaction is missing. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** Resolves when no write is in progress. */
  get drained(): Promise<void> {
    return this.#pendingWrite;
  }

  /** Lists the data files and checks that the log directory is the one that dataDir expects. */
  async findFiles(datadirAutocreate: boolean): Promise<StorageFiles> {
    const fileSystem = wrapDiskErrors(this.#disk, "DISK_FAULT");
    const { snapshots, logs } = this.#dirs;
    let expectedId: string | null = null;
    const readExpectedId = (): Promise<string | null> =>
      readTextFile(fileSystem, snapshots, expectedDirectoryIdFileName);
    await this.#pendingWrite;
    // A dataDir written by ZooKeeper or an earlier Zabra release has no expected ID. The missing log
    // directory is then the only evidence of the loss, so record the loss before recreating the directory.
    const files = await findDataFiles(this.#disk, this.#dirs, datadirAutocreate, async () => {
      if ((await readExpectedId()) !== null) return;
      expectedId = unknownId;
      await replaceTextFile(fileSystem, snapshots, expectedDirectoryIdFileName, expectedId);
    });
    expectedId ??= await readExpectedId();
    const epoch = await readTextFile(fileSystem, snapshots, "currentEpoch");
    const hasSynced = epoch !== null && !/^(0|-1)\s*$/.test(epoch);
    if (hasSynced && files.snapshots.length + files.logs.length === 0)
      await writeEpoch(this.#disk, snapshots, "current", 0);
    if (expectedId === null && logs === snapshots) return files;

    const acceptedId = this.#isComplete ? this.#id : null;
    this.#newestLog = await readTextFile(fileSystem, snapshots, newestLogFileName);
    this.#id = await readTextFile(fileSystem, logs, directoryIdFileName);
    if (this.#id !== null && this.#id === acceptedId) return files;
    const hasUnexpectedId = expectedId !== null && this.#id !== expectedId;
    if (this.#id === null) {
      // A replacement directory would have been assigned an ID before its first log was written.
      const newestLog = files.logs.at(-1)?.name;
      if (expectedId === unknownId && newestLog !== undefined) this.#recordNewestLog(newestLog);
      await this.#pendingWrite;
      const isOriginal = this.#newestLog === newestLog;
      await this.#assignId(fileSystem, isOriginal);
      if (isOriginal) expectedId = this.#id;
    }
    this.#isComplete = this.#id === expectedId || expectedId === null || !hasSynced;
    if (!this.#isComplete) return { ...files, hasUnexpectedId, hasLostLogs: true };
    if (this.#id !== expectedId) await this.#expectId(fileSystem);
    return { ...files, hasUnexpectedId };
  }

  /**
   * Accepts the directory because no transaction is missing. The original directory stays the expected
   * one until the member has synchronized, in case its volume is only mounted late.
   */
  accept(): void {
    this.#isComplete = this.#id !== null;
  }

  /** Rejects a directory that was recognized by the name of its newest log, but lacks transactions. */
  async reject(): Promise<void> {
    if (!this.#isComplete) return;
    this.#isComplete = false;
    const fileSystem = wrapDiskErrors(this.#disk, "DISK_FAULT");
    await markLogsLost(fileSystem, this.#dirs);
  }

  /**
   * Rejects if the directory is gone or has another ID, so that the logs never span two volumes. A directory
   * with neither an ID nor the newest log may be a blank volume, so the old volume must be distrusted if it
   * returns.
   */
  async checkNotReplaced(): Promise<void> {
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

  /** Gives the directory a new ID if its ID was deleted at runtime, but its newest log was not. */
  async restoreId(): Promise<void> {
    if (!this.#isComplete) return;
    const fileSystem = wrapDiskErrors(this.#disk, "FAILED_DISK");
    if ((await readTextFile(fileSystem, this.#dirs.logs, directoryIdFileName)) !== null) return;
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
    if (this.#id === null) return;
    const fileSystem = wrapDiskErrors(this.#disk, "FAILED_DISK");
    const { logs } = this.#dirs;
    const hasId = async (): Promise<boolean> =>
      (await readTextFile(fileSystem, logs, directoryIdFileName)) === this.#id;
    if (!(await hasId())) {
      await this.restoreId();
      const isEmptied = async (): Promise<boolean> =>
        (await readTextFile(fileSystem, logs, directoryIdFileName)) === null &&
        (await this.#findNewestLog(fileSystem)) === undefined;
      if (needsNoLogs && (await isEmptied())) await this.#assignId(fileSystem, true);
      if (!(await hasId())) throw this.#createReplacedError();
    }
    await this.#expectId(fileSystem);
    this.#isComplete = true;
    const record = this.#newestLog;
    const newestLog = await this.#findNewestLog(fileSystem);
    // A log that was created during the listing has already been recorded.
    if (this.#newestLog === record) this.#recordNewestLog(newestLog ?? "none");
  }

  #createReplacedError(): ZabraError {
    return new ZabraError(
      `the log directory ${this.#dirs.logs} was replaced while the server was running, for example by mounting ` +
        "a volume over it or by deleting its newest log",
      "restart the server",
      { code: "LOST_FOLDER" },
    );
  }

  async #findNewestLog(fileSystem: FileSystem): Promise<string | undefined> {
    let newestLog: LogFile | undefined;
    for (const { name } of await listExistingDir(fileSystem, this.#dirs.logs)) {
      const zxid = parseLogName(name) ?? -1n;
      if (zxid > (newestLog?.zxid ?? -1n)) newestLog = { name, zxid };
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
