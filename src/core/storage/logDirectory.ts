import { ZabraError } from "../zabraError.ts";
import { nameFaults } from "./diskErrors.ts";
import { writeEpoch } from "./epochFiles.ts";
import { directoryIdName, expectedDirectoryIdName } from "./fileNames.ts";
import type { FileSystem } from "./fileSystem.ts";
import { findFiles, type StorageFiles, type StorageFolders } from "./findFiles.ts";
import { readText, replaceText } from "./replaceFile.ts";

/** Recorded as the expected ID if the log directory went missing before it was assigned an ID. */
const unknownId = "unknown";

/**
 * Detects that a member has lost its logs but kept its dataDir. That member has lost writes that it
 * acknowledged, so it must not count as a voter with data until it has synced with a leader.
 *
 * A separate log directory is assigned a random ID, and dataDir records the expected ID. As long as the two
 * differ, the logs are considered lost. A volume that is mounted late still has the expected ID, so nothing
 * is lost. Once the member has synced into a new directory, the old volume no longer matches.
 *
 * DIFFERS: Apache ZooKeeper votes based on its last snapshot.
 */
export class LogDirectory {
  readonly #disk: FileSystem;
  readonly #folders: StorageFolders;
  readonly #random: () => number;
  /** ID of the log directory read by the last recovery. Null if the directory does not need an ID. */
  #id: string | null = null;

  constructor(disk: FileSystem, folders: StorageFolders, random: () => number) {
    this.#disk = disk;
    this.#folders = folders;
    this.#random = random;
  }

  /** Lists a member's files, and checks that the log directory belongs to the dataDir. */
  async findFiles(datadirAutocreate: boolean): Promise<StorageFiles> {
    const fileSystem = nameFaults(this.#disk, "DISK_FAULT");
    const { snapshots, logs } = this.#folders;
    let expected: string | null = null;
    const readExpected = (): Promise<string | null> =>
      readText(fileSystem, snapshots, expectedDirectoryIdName);
    // If the dataDir was written by ZooKeeper or an earlier Zabra release, the missing directory is the only
    // evidence of the loss.
    const files = await findFiles(this.#disk, this.#folders, datadirAutocreate, async () => {
      if ((await readExpected()) !== null) return;
      expected = unknownId;
      await replaceText(fileSystem, snapshots, expectedDirectoryIdName, expected);
    });
    expected ??= await readExpected();
    const epoch = await readText(fileSystem, snapshots, "currentEpoch");
    const hasSynchronized = epoch !== null && !/^(0|-1)\s*$/.test(epoch);
    if (hasSynchronized && files.snapshots.length + files.logs.length === 0)
      await writeEpoch(this.#disk, snapshots, "current", 0);
    if (expected === null && logs === snapshots) return files;

    this.#id = await readText(fileSystem, logs, directoryIdName);
    if (this.#id === null) {
      // The missing directory has reappeared. It cannot be a replacement, which would have been assigned an
      // ID before its first log.
      if (expected === unknownId && files.logs.length > 0) {
        await fileSystem.remove(`${snapshots}/${expectedDirectoryIdName}`);
        await fileSystem.syncDirectory(snapshots);
        expected = null;
      }
      this.#id = String(Math.floor(this.#random() * Number.MAX_SAFE_INTEGER));
      await replaceText(fileSystem, logs, directoryIdName, this.#id);
    }
    if (this.#id === expected) return files;
    if (expected !== null && hasSynchronized) return { ...files, hasLostLogs: true };
    await replaceText(fileSystem, snapshots, expectedDirectoryIdName, this.#id);
    return files;
  }

  /**
   * Marks the log directory as complete. Call this once the member has a leader's history on disk. Throws
   * ZabraError if the directory has been replaced, because the logs would then be split across two
   * directories.
   */
  async accept(): Promise<void> {
    if (this.#id === null) return;
    const fileSystem = nameFaults(this.#disk, "FAILED_DISK");
    const { snapshots, logs } = this.#folders;
    if ((await readText(fileSystem, logs, directoryIdName)) !== this.#id)
      throw new ZabraError(
        `${logs} was replaced while this server was running, for example by a mount`,
        "start the server again",
        { code: "LOST_FOLDER" },
      );
    if ((await readText(fileSystem, snapshots, expectedDirectoryIdName)) !== this.#id)
      await replaceText(fileSystem, snapshots, expectedDirectoryIdName, this.#id);
  }
}
