import { adler32 } from "../../../../protocol/checksums.ts";
import { logZxid, snapshotZxid } from "../../../../src/core/storage/fileNames.ts";
import type { StorageOptions } from "../../../../src/core/storage/storage.ts";
import { logHeaderBytes, recordHeadBytes } from "../../../../src/core/storage/txnLogFormat.ts";
import type { SeededRandom } from "../../random.ts";
import type { SimulatedDisk } from "../../simulatedDisk.ts";

const sectorBytes = 512;

interface DataFile {
  readonly directory: string;
  readonly name: string;
  readonly bytes: Uint8Array;
}

interface Corruption extends DataFile {
  /** The contents that replaced `bytes`, or null if the file was deleted. */
  readonly corrupt: Uint8Array | null;
}

/** Corrupts files on one server's disk and tracks them so that they can be restored. */
export class DiskCorruption {
  readonly #random: SeededRandom;
  readonly #folders: StorageOptions["folders"];
  readonly #corruptions: Corruption[] = [];

  constructor(random: SeededRandom, folders: StorageOptions["folders"]) {
    this.#random = random;
    this.#folders = folders;
  }

  get isEmpty(): boolean {
    return this.#corruptions.length === 0;
  }

  /** Flips one bit in every snapshot. Returns whether the next startup must detect the corruption. */
  inSnapshots(disk: SimulatedDisk): boolean {
    const snapshots = this.#snapshots(disk);
    for (const file of snapshots) {
      const { length } = file.bytes;
      this.#flip(disk, file, (length >> 2) + this.#random.below(length >> 1));
    }
    // Flipping some bits in compressed data has no effect.
    const isPlain =
      snapshots.length > 0 && snapshots.every(({ name }) => snapshotZxid(name)?.compression === "none");
    return isPlain && this.#logs(disk).some(({ bytes }) => recordStarts(bytes).length > 1);
  }

  /** Corrupts the newest snapshot in one of several ways that mimic disk failures and operator errors. */
  inNewestSnapshot(disk: SimulatedDisk): void {
    const random = this.#random;
    const file = this.#snapshots(disk).at(-1);
    if (file === undefined) return;
    const { bytes } = file;
    const anywhere = random.below(bytes.length);
    const ways = [
      () => this.#flip(disk, file, anywhere),
      () =>
        this.#flip(disk, file, random.chance(0.5) ? random.below(24) : bytes.length - 1 - random.below(24)),
      () => this.#zero(disk, file, random.chance(0.5) ? 0 : anywhere),
      () => this.#replace(disk, file, bytes.slice(0, random.chance(0.5) ? random.below(8) : anywhere)),
      () => this.#replace(disk, file, Buffer.concat([bytes, bytes.subarray(0, 40)])),
      () =>
        this.#replace(
          disk,
          file,
          random.chance(0.5) ? Buffer.from("<html>Not Found é") : (this.#logs(disk).at(0)?.bytes ?? null),
        ),
    ];
    ways[random.below(ways.length)]();
  }

  /**
   * Zeroes an epoch file so that it contains no number. A wrong number is outside the fault model, because
   * the file has no checksum.
   */
  inEpochFile(disk: SimulatedDisk): void {
    const files = filesOf(disk, this.#folders.snapshots, (name) => (name.endsWith("Epoch") ? 0n : null));
    const file = files.at(this.#random.below(2));
    if (file !== undefined) this.#zero(disk, file, 0);
  }

  /** Deletes or truncates a log file other than the newest. */
  loseOlderLog(disk: SimulatedDisk): void {
    const logs = this.#logs(disk).filter(({ bytes }) => recordStarts(bytes).length > 1);
    const file = logs.at(-2 - this.#random.below(2));
    if (file === undefined) return;
    const starts = recordStarts(file.bytes);
    const lengths = [
      null,
      this.#random.below(logHeaderBytes),
      starts[this.#random.below(starts.length - 1)],
      starts[starts.length - 1] - 3,
    ];
    const length = lengths[this.#random.below(lengths.length)];
    this.#replace(disk, file, length === null ? null : file.bytes.slice(0, length));
  }

  /**
   * Flips a bit or zeroes a sector in a log file, usually near a file or record boundary. Returns whether a
   * torn write could have produced the same bytes, in which case the server cannot know that it has lost
   * data.
   */
  inLog(disk: SimulatedDisk): boolean {
    const random = this.#random;
    const logs = this.#logs(disk).filter(({ bytes }) => recordStarts(bytes).length > 1);
    const file = logs.at(
      random.chance(0.8) ? -1 - random.below(Math.min(3, logs.length)) : random.below(logs.length),
    );
    if (file === undefined) return false;
    const starts = recordStarts(file.bytes);
    const count = starts.length - 1;
    const index = [0, count - 1, count - 1, random.below(count)][random.below(4)];
    const [start, end] = [starts[index], starts[index + 1]];
    const positions = [start + random.below(recordHeadBytes), start + random.below(end - start), end - 1];
    const position = random.chance(0.05)
      ? random.below(logHeaderBytes)
      : positions[random.below(positions.length)];
    const isSector = random.chance(0.2);
    if (isSector) this.#zero(disk, file, position - (position % sectorBytes));
    else this.#flip(disk, file, position);
    const isInLength = position >= start + 8 && position < start + recordHeadBytes;
    return file === logs.at(-1) && (isSector || isInLength || index === count - 1);
  }

  /** Restores each file that has not changed since it was corrupted. */
  restore(disk: SimulatedDisk): void {
    for (const { directory, name, bytes, corrupt } of this.#corruptions.splice(0).reverse()) {
      const now = disk.contents(directory).get(name);
      if (
        now !== undefined && corrupt !== null
          ? Buffer.compare(now, corrupt) === 0
          : now === undefined && corrupt === null
      )
        disk.put(`${directory}/${name}`, bytes);
    }
  }

  /** Discards the tracked corruptions after the server has replaced its files with the leader's data. */
  forget(): void {
    this.#corruptions.length = 0;
  }

  #logs(disk: SimulatedDisk): DataFile[] {
    return filesOf(disk, this.#folders.logs, logZxid);
  }

  #snapshots(disk: SimulatedDisk): DataFile[] {
    return filesOf(disk, this.#folders.snapshots, (name) => snapshotZxid(name)?.zxid ?? null);
  }

  #flip(disk: SimulatedDisk, file: DataFile, position: number): void {
    const corrupt = file.bytes.slice();
    corrupt[position] ^= 1 << this.#random.below(8);
    this.#replace(disk, file, corrupt);
  }

  #zero(disk: SimulatedDisk, file: DataFile, position: number): void {
    this.#replace(disk, file, file.bytes.slice().fill(0, position, position + sectorBytes));
  }

  #replace(disk: SimulatedDisk, file: DataFile, corrupt: Uint8Array | null): void {
    const path = `${file.directory}/${file.name}`;
    if (corrupt === null) disk.erase(path);
    else disk.put(path, corrupt);
    this.#corruptions.push({ ...file, corrupt });
  }
}

/** Returns the non-empty files that have a zxid, oldest first. */
function filesOf(
  disk: SimulatedDisk,
  directory: string,
  zxidOf: (name: string) => bigint | null,
): DataFile[] {
  return [...disk.contents(directory)]
    .filter(([name, { length }]) => zxidOf(name) !== null && length > 0)
    .sort(([one], [other]) => Number((zxidOf(one) ?? 0n) - (zxidOf(other) ?? 0n)))
    .map(([name, bytes]) => ({ directory, name, bytes: new Uint8Array(bytes) }));
}

/** Returns the offset of each valid record in a log, followed by the end offset of the last one. */
function recordStarts(log: Uint8Array): number[] {
  const view = new DataView(log.buffer, log.byteOffset, log.length);
  const starts = [logHeaderBytes];
  for (let at = logHeaderBytes; at + recordHeadBytes <= log.length; starts.push(at)) {
    const bodyAt = at + recordHeadBytes;
    const bodyEnd = bodyAt + view.getUint32(at + 8);
    const isWhole = bodyEnd > bodyAt && bodyEnd < log.length && log[bodyEnd] !== 0;
    if (!isWhole || adler32(log, bodyAt, bodyEnd) !== view.getUint32(at + 4)) break;
    at = bodyEnd + 1;
  }
  return starts;
}
