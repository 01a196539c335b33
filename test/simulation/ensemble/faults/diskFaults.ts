import type { StorageOptions } from "../../../../src/core/storage/diskStorage.ts";
import { parseSnapshotName } from "../../../../src/core/storage/fileNames.ts";
import { logHeaderBytes, recordHeaderBytes } from "../../../../src/core/storage/logFormat.ts";
import type { SeededRandom } from "../../random.ts";
import { createDiskError, type DiskOperation, type SimulatedDisk } from "../../simulatedDisk.ts";
import { findRecordOffsets, listDataFiles, listLogs, listSnapshots, type DataFile } from "../dataFiles.ts";

const sectorBytes = 512;

interface Corruption extends DataFile {
  /** The contents that replaced `bytes`, or null if the file was deleted. */
  readonly corruptBytes: Uint8Array | null;
}

/** Corrupts files on one server's disk and tracks them so that they can be restored. */
export class DiskCorruptor {
  readonly #random: SeededRandom;
  readonly #dirs: StorageOptions["dirs"];
  readonly #corruptions: Corruption[] = [];

  constructor(random: SeededRandom, dirs: StorageOptions["dirs"]) {
    this.#random = random;
    this.#dirs = dirs;
  }

  get isEmpty(): boolean {
    return this.#corruptions.length === 0;
  }

  /**
   * Flips one bit in every snapshot. Returns true if the next startup is guaranteed to detect the corruption.
   */
  corruptAllSnapshots(disk: SimulatedDisk): boolean {
    const snapshots = listSnapshots(disk, this.#dirs);
    for (const file of snapshots) {
      const { length } = file.bytes;
      this.#flipBit(disk, file, (length >> 2) + this.#random.nextInt(length >> 1));
    }
    // A bit flip in compressed data may have no effect, so detection is guaranteed only for uncompressed
    // snapshots.
    const isUncompressed =
      snapshots.length > 0 && snapshots.every(({ name }) => parseSnapshotName(name)?.compression === "none");
    return (
      isUncompressed && listLogs(disk, this.#dirs).some(({ bytes }) => findRecordOffsets(bytes).length > 1)
    );
  }

  /** Corrupts the newest snapshot in one of several ways that mimic disk failures and operator errors. */
  corruptNewestSnapshot(disk: SimulatedDisk): void {
    const random = this.#random;
    const file = listSnapshots(disk, this.#dirs).at(-1);
    if (file === undefined) return;
    const { bytes } = file;
    const randomOffset = random.nextInt(bytes.length);
    const strategies = [
      () => this.#flipBit(disk, file, randomOffset),
      () =>
        this.#flipBit(
          disk,
          file,
          random.chance(0.5) ? random.nextInt(24) : bytes.length - 1 - random.nextInt(24),
        ),
      () => this.#zeroSector(disk, file, random.chance(0.5) ? 0 : randomOffset),
      () =>
        this.#replaceFile(disk, file, bytes.slice(0, random.chance(0.5) ? random.nextInt(8) : randomOffset)),
      () => this.#replaceFile(disk, file, Buffer.concat([bytes, bytes.subarray(0, 40)])),
      () =>
        this.#replaceFile(
          disk,
          file,
          random.chance(0.5)
            ? Buffer.from("<html>Not Found é")
            : (listLogs(disk, this.#dirs).at(0)?.bytes ?? null),
        ),
    ];
    strategies[random.nextInt(strategies.length)]();
  }

  /**
   * Zeroes an epoch file so that it cannot be parsed. Writing a different valid number would be outside the
   * fault model, because epoch files have no checksum and the change would be undetectable.
   */
  corruptEpochFile(disk: SimulatedDisk): void {
    const files = listDataFiles(disk, this.#dirs.snapshots, (name) => (name.endsWith("Epoch") ? 0n : null));
    const file = files.at(this.#random.nextInt(2));
    if (file !== undefined) this.#zeroSector(disk, file, 0);
  }

  /** Deletes or truncates a log file other than the newest. */
  loseOlderLog(disk: SimulatedDisk): void {
    const logs = listLogs(disk, this.#dirs).filter(({ bytes }) => findRecordOffsets(bytes).length > 1);
    const file = logs.at(-2 - this.#random.nextInt(2));
    if (file === undefined) return;
    const offsets = findRecordOffsets(file.bytes);
    const lengths = [
      null,
      this.#random.nextInt(logHeaderBytes),
      offsets[this.#random.nextInt(offsets.length - 1)],
      offsets[offsets.length - 1] - 3,
    ];
    const length = lengths[this.#random.nextInt(lengths.length)];
    this.#replaceFile(disk, file, length === null ? null : file.bytes.slice(0, length));
  }

  /** Deletes the newest log, or every log. */
  deleteLogs(disk: SimulatedDisk): void {
    const logs = listLogs(disk, this.#dirs);
    for (const file of this.#random.chance(0.5) ? logs : logs.slice(-1)) this.#replaceFile(disk, file, null);
  }

  /**
   * Flips a bit or zeroes a sector in a log file, usually near a file or record boundary. Returns true if the
   * corruption is indistinguishable from a torn write, so that the server cannot detect the data loss.
   */
  corruptLog(disk: SimulatedDisk): boolean {
    const random = this.#random;
    const logs = listLogs(disk, this.#dirs).filter(({ bytes }) => findRecordOffsets(bytes).length > 1);
    const file = logs.at(
      random.chance(0.8) ? -1 - random.nextInt(Math.min(3, logs.length)) : random.nextInt(logs.length),
    );
    if (file === undefined) return false;
    const offsets = findRecordOffsets(file.bytes);
    const recordCount = offsets.length - 1;
    const index = [0, recordCount - 1, recordCount - 1, random.nextInt(recordCount)][random.nextInt(4)];
    const [start, end] = [offsets[index], offsets[index + 1]];
    const positions = [
      start + random.nextInt(recordHeaderBytes),
      start + random.nextInt(end - start),
      end - 1,
    ];
    const position = random.chance(0.05)
      ? random.nextInt(logHeaderBytes)
      : positions[random.nextInt(positions.length)];
    const shouldZeroSector = random.chance(0.2);
    if (shouldZeroSector) this.#zeroSector(disk, file, position - (position % sectorBytes));
    else this.#flipBit(disk, file, position);
    const isInLengthField = position >= start + 8 && position < start + recordHeaderBytes;
    return file === logs.at(-1) && (shouldZeroSector || isInLengthField || index === recordCount - 1);
  }

  /** Restores the original contents of each corrupted file, unless the server has modified the file since. */
  restore(disk: SimulatedDisk): void {
    for (const { directory, name, bytes, corruptBytes } of this.#corruptions.splice(0).reverse()) {
      const currentBytes = disk.getFiles(directory).get(name);
      if (
        currentBytes !== undefined && corruptBytes !== null
          ? Buffer.compare(currentBytes, corruptBytes) === 0
          : currentBytes === undefined && corruptBytes === null
      )
        disk.putFile(`${directory}/${name}`, bytes);
    }
  }

  /** Discards the tracked corruptions after the server has replaced its files with the leader's data. */
  clear(): void {
    this.#corruptions.length = 0;
  }

  #flipBit(disk: SimulatedDisk, file: DataFile, position: number): void {
    const corruptBytes = file.bytes.slice();
    corruptBytes[position] ^= 1 << this.#random.nextInt(8);
    this.#replaceFile(disk, file, corruptBytes);
  }

  #zeroSector(disk: SimulatedDisk, file: DataFile, position: number): void {
    this.#replaceFile(disk, file, file.bytes.slice().fill(0, position, position + sectorBytes));
  }

  #replaceFile(disk: SimulatedDisk, file: DataFile, corruptBytes: Uint8Array | null): void {
    const path = `${file.directory}/${file.name}`;
    if (corruptBytes === null) disk.eraseFile(path);
    else disk.putFile(path, corruptBytes);
    this.#corruptions.push({ ...file, corruptBytes });
  }
}

/** Errors that a network file system or a not-yet-mounted volume can return for an existing file. */
const readErrorCodes = ["EIO", "ESTALE", "EACCES", "ENOENT"];
/** Operations that can fail: listing a directory, reading a file's metadata, or reading its contents. */
const readOperations: readonly DiskOperation["name"][] = ["list", "stat", "stat", "stat", "read"];

/** Makes reads of logs, snapshots or epoch files fail until the disk's `faultInjector` is cleared. */
export function injectReadErrors(disk: SimulatedDisk, random: SeededRandom): void {
  const operation = readOperations[random.nextInt(readOperations.length)];
  const code = readErrorCodes[random.nextInt(readErrorCodes.length)];
  const filePattern = random.chance(0.6) ? /\/log\./ : random.chance(0.5) ? /\/snapshot\./ : /Epoch$/;
  disk.faultInjector = ({ name, path }) =>
    name === operation && (operation === "list" || filePattern.test(path))
      ? createDiskError(code, path)
      : null;
}

/** Makes an early write or sync of the next log fail, until the disk's `faultInjector` is cleared. */
export function injectErrorAfterRoll(disk: SimulatedDisk, random: SeededRandom): void {
  const operation = random.chance(0.75) ? "datasync" : "write";
  let skipCount = random.nextInt(3);
  let newLogPath: string | null = null;
  disk.faultInjector = ({ name, path }) => {
    if (name === "open" && path.includes("/log.")) newLogPath = path;
    return name === operation && path === newLogPath && skipCount-- <= 0
      ? createDiskError("EIO", path)
      : null;
  };
}
