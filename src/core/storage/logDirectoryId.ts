import { ZabraError } from "../../util/zabraError.ts";
import { readTextFile, replaceTextFile } from "./atomicFile.ts";
import { writeEpoch } from "./epochFiles.ts";
import { directoryIdFileName, expectedDirectoryIdFileName } from "./fileNames.ts";
import { wrapDiskErrors, type FileSystem } from "./fileSystem.ts";
import { findDataFiles, type StorageDirs, type StorageFiles } from "./findDataFiles.ts";

/** Recorded as the expected ID if the log directory went missing before it was assigned an ID. */
const unknownId = "unknown";

/**
 * Detects when an ensemble member has lost its dataLogDir but kept its dataDir. The member has then lost
 * acknowledged writes, so it must vote as if it had no data until it has synced with a leader.
 *
 * A separate log directory is assigned a random ID, and dataDir records the expected ID. While the two IDs
 * differ, the logs are considered lost. A volume that is mounted late still has the expected ID, so its logs
 * are accepted. Once the member has synced into a new directory, the old volume's ID no longer matches.
 *
 * DIFFERS: Apache ZooKeeper does not detect the loss and votes based on its last snapshot.
 */
export class LogDirectory {
  readonly #disk: FileSystem;
  readonly #dirs: StorageDirs;
  readonly #random: () => number;
  /** The log directory's ID, as read during the last recovery. Null if the directory does not need an ID. */
  #id: string | null = null;

  constructor(disk: FileSystem, dirs: StorageDirs, random: () => number) {
    this.#disk = disk;
    this.#dirs = dirs;
    this.#random = random;
  }

  /** Lists the data files and checks that the log directory's ID matches the ID recorded in dataDir. */
  async findFiles(datadirAutocreate: boolean): Promise<StorageFiles> {
    const fileSystem = wrapDiskErrors(this.#disk, "DISK_FAULT");
    const { snapshots, logs } = this.#dirs;
    let expectedId: string | null = null;
    const readExpectedId = (): Promise<string | null> =>
      readTextFile(fileSystem, snapshots, expectedDirectoryIdFileName);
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

    this.#id = await readTextFile(fileSystem, logs, directoryIdFileName);
    if (this.#id === null) {
      // The original directory has reappeared. A replacement directory would have been assigned an ID before
      // its first log was written.
      if (expectedId === unknownId && files.logs.length > 0) {
        await fileSystem.remove(`${snapshots}/${expectedDirectoryIdFileName}`);
        await fileSystem.syncDirectory(snapshots);
        expectedId = null;
      }
      this.#id = String(Math.floor(this.#random() * Number.MAX_SAFE_INTEGER));
      await replaceTextFile(fileSystem, logs, directoryIdFileName, this.#id);
    }
    if (this.#id === expectedId) return files;
    if (expectedId !== null && hasSynced) return { ...files, hasLostLogs: true };
    await replaceTextFile(fileSystem, snapshots, expectedDirectoryIdFileName, this.#id);
    return files;
  }

  /**
   * Records the log directory's ID as the expected ID. Call this once the member has a leader's history on
   * disk. Throws ZabraError if the directory was replaced at runtime, because the logs would then be split
   * across two directories.
   */
  async markComplete(): Promise<void> {
    if (this.#id === null) return;
    const fileSystem = wrapDiskErrors(this.#disk, "FAILED_DISK");
    const { snapshots, logs } = this.#dirs;
    if ((await readTextFile(fileSystem, logs, directoryIdFileName)) !== this.#id)
      throw new ZabraError(
        `the log directory ${logs} was replaced while the server was running, for example by mounting ` +
          "a volume over it",
        "restart the server",
        { code: "LOST_FOLDER" },
      );
    if ((await readTextFile(fileSystem, snapshots, expectedDirectoryIdFileName)) !== this.#id)
      await replaceTextFile(fileSystem, snapshots, expectedDirectoryIdFileName, this.#id);
  }
}
