import { ZabraError } from "../../util/zabraError.ts";
import { readTextFile, replaceTextFile } from "./atomicFile.ts";
import { writeEpoch } from "./epochFiles.ts";
import {
  directoryIdFileName,
  expectedDirectoryIdFileName,
  newestLogFileName,
  parseLogName,
} from "./fileNames.ts";
import { wrapDiskErrors, type FileSystem } from "./fileSystem.ts";
import { findDataFiles, listExistingDir, type StorageDirs, type StorageFiles } from "./findDataFiles.ts";
import { findSavedLogs, removeSavedLogs, restoreSavedLogs, saveLogs } from "./savedLogs.ts";

/** Recorded as the expected ID if the log directory went missing before it was assigned an ID. */
const unknownId = "unknown";
/** Recorded as the newest log of a member without logs. */
const noLog = "none";

/**
 * Returns whether the log directory belongs to the snapshots. A directory with an ID must have the expected
 * ID. A directory without one, as after a cleanup or `mv log.*`, must have the newest log or a later one.
 * Names alone are not enough, because a synchronization can recreate a name with different content.
 */
export async function isExpectedLogDirectory(
  fileSystem: FileSystem,
  { snapshots, logs }: StorageDirs,
): Promise<boolean> {
  const expectedId = await readTextFile(fileSystem, snapshots, expectedDirectoryIdFileName);
  if (expectedId === null) return true;
  const id = await readTextFile(fileSystem, logs, directoryIdFileName);
  if (id !== null) return id === expectedId;
  // ZooKeeper and earlier releases do not record their newest log, so any log will do.
  const expectedLog = (await readTextFile(fileSystem, snapshots, newestLogFileName)) ?? "log.0";
  return isSameOrLaterLog(await findNewestLog(fileSystem, logs), expectedLog);
}

function isSameOrLaterLog(name: string, otherName: string): boolean {
  const [zxid, otherZxid] = [name, otherName].map(parseLogName);
  return zxid !== null && otherZxid !== null && zxid >= otherZxid;
}

async function findNewestLog(fileSystem: FileSystem, dir: string): Promise<string> {
  let newestName: string | null = null;
  for (const { name } of await listExistingDir(fileSystem, dir))
    if (isSameOrLaterLog(name, newestName ?? name)) newestName = name;
  return newestName ?? noLog;
}

/**
 * Detects when an ensemble member has lost its dataLogDir but kept its dataDir. Unless its last shutdown
 * saved the logs, the member has then lost acknowledged writes, so it must vote as if it had no data until it
 * has synced with a leader.
 *
 * The expected ID changes only when the member syncs. A volume that is mounted late is therefore accepted
 * before that point, and rejected as stale afterward.
 *
 * DIFFERS: Apache ZooKeeper does not detect the loss and votes based on its last snapshot.
 */
export class LogDirectory {
  readonly #disk: FileSystem;
  readonly #dirs: StorageDirs;
  readonly #random: () => number;
  /** The directory is untracked on a standalone server, and if the logs have always been in dataDir. */
  #state: "untracked" | "complete" | "lost" = "untracked";
  #id: string | null = null;
  #newestLog = noLog;
  #pendingRecord: Promise<void> = Promise.resolve();

  constructor(disk: FileSystem, dirs: StorageDirs, random: () => number) {
    this.#disk = disk;
    this.#dirs = dirs;
    this.#random = random;
  }

  /** Resolves when the name of the newest log has been written. */
  get drained(): Promise<void> {
    return this.#pendingRecord;
  }

  /** Lists the data files and checks that the log directory belongs to dataDir. */
  async findFiles(datadirAutocreate: boolean): Promise<StorageFiles> {
    const fileSystem = wrapDiskErrors(this.#disk, "DISK_FAULT");
    const { snapshots, logs } = this.#dirs;
    const hasExpectedId = async (): Promise<boolean> =>
      (await readTextFile(fileSystem, snapshots, expectedDirectoryIdFileName)) !== null;
    // A dataDir written by ZooKeeper or an earlier Zabra release has no expected ID. The missing log
    // directory is then the only evidence of the loss, so record the loss before recreating the directory.
    const files = await findDataFiles(this.#disk, this.#dirs, datadirAutocreate, async () => {
      if (!(await hasExpectedId()))
        await replaceTextFile(fileSystem, snapshots, expectedDirectoryIdFileName, unknownId);
    });
    const epoch = await readTextFile(fileSystem, snapshots, "currentEpoch");
    const hasSynced = epoch !== null && !/^(0|-1)\s*$/.test(epoch);
    if (hasSynced && files.snapshots.length + files.logs.length === 0)
      await writeEpoch(this.#disk, snapshots, "current", 0);
    const isTracked = await hasExpectedId();
    if (!isTracked && logs === snapshots) return files;

    this.#id = await readTextFile(fileSystem, logs, directoryIdFileName);
    this.#newestLog = files.logs.at(-1)?.name ?? noLog;
    this.#state = "complete";
    if (hasSynced && (files.hasNewLogDir || !(await isExpectedLogDirectory(fileSystem, this.#dirs))))
      return this.#handleMissingLogs(fileSystem, files);
    if (!hasSynced || !isTracked) await this.#adopt(fileSystem);
    return files;
  }

  async #handleMissingLogs(fileSystem: FileSystem, files: StorageFiles): Promise<StorageFiles> {
    const { logs } = this.#dirs;
    const savedLogs = await findSavedLogs(fileSystem, this.#dirs, files);
    // With an ID of its own, the directory cannot pass for the original while it is being filled.
    if (this.#id === null) {
      this.#id = this.#createId();
      await replaceTextFile(fileSystem, logs, directoryIdFileName, this.#id);
    }
    if (savedLogs === null) {
      this.#state = "lost";
      return { ...files, hasLostLogs: true };
    }
    await restoreSavedLogs(fileSystem, this.#dirs, files, savedLogs);
    await fileSystem.remove(`${logs}/${directoryIdFileName}`);
    this.#id = null;
    await this.refresh();
    return { ...files, logs: savedLogs, hasNewLogDir: false, hasSavedLogs: true };
  }

  #createId(): string {
    return String(Math.floor(this.#random() * Number.MAX_SAFE_INTEGER));
  }

  /** Makes the directory the expected one. A new ID is written last, so that a crash leaves no mismatch. */
  async #adopt(fileSystem: FileSystem): Promise<void> {
    const { snapshots, logs } = this.#dirs;
    this.#state = "complete";
    await this.refresh();
    this.#id ??= this.#createId();
    await updateTextFile(fileSystem, snapshots, expectedDirectoryIdFileName, this.#id);
    await updateTextFile(fileSystem, logs, directoryIdFileName, this.#id);
  }

  /** Records the newest log in the background, so that no write waits for the disk of dataDir. */
  setNewestLog(name: string): void {
    this.#newestLog = name;
    if (this.#state !== "complete") return;
    // A full dataDir must not stop the server. The ID still identifies the directory.
    this.#pendingRecord = this.#pendingRecord
      .then(() => updateTextFile(this.#disk, this.#dirs.snapshots, newestLogFileName, this.#newestLog))
      .catch(() => undefined);
  }

  /** Looks up and records the newest log. Call this after logs may have been deleted. */
  async refresh(): Promise<void> {
    if (this.#state === "untracked") return;
    this.setNewestLog(await findNewestLog(wrapDiskErrors(this.#disk, "DISK_FAULT"), this.#dirs.logs));
    await this.#pendingRecord;
  }

  /** Throws ZabraError if the directory was replaced at runtime, which splits the logs across directories. */
  async #verify(fileSystem: FileSystem): Promise<void> {
    const { logs } = this.#dirs;
    const id = await readTextFile(fileSystem, logs, directoryIdFileName);
    const isSameDirectory =
      id === null
        ? this.#state === "complete" && (await findNewestLog(fileSystem, logs)) === this.#newestLog
        : id === this.#id;
    if (!isSameDirectory)
      throw new ZabraError(
        `the log directory ${logs} was replaced while the server was running, for example by mounting ` +
          "a volume over it",
        "restart the server",
        { code: "LOST_FOLDER" },
      );
    this.#id = id;
  }

  /** Call this before deleting the newest log, which then can no longer identify the directory. */
  async prepareDeletion(): Promise<void> {
    if (this.#state === "complete") await this.markComplete();
  }

  /** Makes the log directory the expected one. Call this once the member has a leader's history on disk. */
  async markComplete(): Promise<void> {
    if (this.#state === "untracked") return;
    const fileSystem = wrapDiskErrors(this.#disk, "FAILED_DISK");
    await this.#verify(fileSystem);
    await this.#adopt(fileSystem);
    await removeSavedLogs(fileSystem, this.#dirs);
  }

  /** Copies the recent logs from a separate directory to dataDir; see `savedLogs.ts`. */
  async save(snapshotZxid: bigint, maxJuteLength: number): Promise<void> {
    if (this.#state !== "complete" || this.#dirs.logs === this.#dirs.snapshots) return;
    await this.#verify(this.#disk);
    const files = await findDataFiles(this.#disk, this.#dirs, false);
    if ((await findSavedLogs(this.#disk, this.#dirs, files)) === null)
      await saveLogs(this.#disk, this.#dirs, files, snapshotZxid, maxJuteLength);
  }
}

async function updateTextFile(
  fileSystem: FileSystem,
  dir: string,
  name: string,
  text: string,
): Promise<void> {
  if ((await readTextFile(fileSystem, dir, name)) !== text)
    await replaceTextFile(fileSystem, dir, name, text);
}
