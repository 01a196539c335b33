import { adler32 } from "../../../protocol/checksums.ts";
import { logZxid, snapshotZxid } from "../../../src/core/storage/fileNames.ts";
import { logHeaderBytes, recordHeadBytes } from "../../../src/core/storage/txnLogFormat.ts";
import type { SeededRandom } from "../random.ts";
import type { SimulatedDisk } from "../simulatedDisk.ts";

/** Where a server keeps its logs, snapshots and epochs. */
export const dataFolder = "/data/version-2";

interface Flip {
  readonly name: string;
  readonly mask: number;
  /** The file up to the flipped byte, with it. Another file may have the same name later. */
  readonly front: Uint8Array;
}

/** The flipped bits on one server's disk. They can be flipped back. */
export class FlippedBits {
  readonly #random: SeededRandom;
  readonly #flips: Flip[] = [];

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  get isEmpty(): boolean {
    return this.#flips.length === 0;
  }

  /** Any bit of any log or snapshot. The server may take it for the torn end of a write, and start with less. */
  anywhere(disk: SimulatedDisk): void {
    const files = [...filesOf(disk, logZxid), ...filesOf(disk, snapshotZxid)];
    if (files.length === 0) return;
    const [name, { length }] = files[this.#random.below(files.length)];
    this.#flip(disk, name, this.#random.below(length));
  }

  /** A bit of each snapshot. Returns whether the next start must notice it. */
  inSnapshots(disk: SimulatedDisk): boolean {
    const snapshots = filesOf(disk, snapshotZxid);
    for (const [name, { length }] of snapshots)
      this.#flip(disk, name, (length >> 2) + this.#random.below(length >> 1));
    return (
      snapshots.length > 0 && filesOf(disk, logZxid).some(([, bytes]) => recordEnd(bytes, logHeaderBytes) > 0)
    );
  }

  /** A bit of the first record of the two newest logs, if a good record follows it. No torn write looks like that. */
  inLogs(disk: SimulatedDisk): void {
    const bodyAt = logHeaderBytes + recordHeadBytes;
    const logs = filesOf(disk, logZxid).sort(([one], [other]) =>
      Number((logZxid(one) ?? 0n) - (logZxid(other) ?? 0n)),
    );
    for (const [name, bytes] of logs.slice(-2)) {
      const end = recordEnd(bytes, logHeaderBytes);
      if (end > 0 && recordEnd(bytes, end) > 0)
        this.#flip(disk, name, bodyAt + this.#random.below(end - 1 - bodyAt));
    }
  }

  #flip(disk: SimulatedDisk, name: string, position: number): void {
    const mask = 1 << this.#random.below(8);
    disk.flip(`${dataFolder}/${name}`, position, mask);
    const front = disk
      .contents(dataFolder)
      .get(name)
      ?.slice(0, position + 1);
    if (front !== undefined) this.#flips.push({ name, mask, front });
  }

  /** The files that are still in their place are whole again. */
  flipBack(disk: SimulatedDisk): void {
    for (const { name, mask, front } of this.#flips.splice(0).reverse()) {
      const now = disk.contents(dataFolder).get(name)?.subarray(0, front.length);
      if (now !== undefined && Buffer.compare(now, front) === 0)
        disk.flip(`${dataFolder}/${name}`, front.length - 1, mask);
    }
  }
}

function filesOf(disk: SimulatedDisk, zxidOf: (name: string) => unknown): [string, Uint8Array][] {
  return [...disk.contents(dataFolder)].filter(([name, { length }]) => zxidOf(name) !== null && length > 0);
}

/** Returns the end of the good record that begins at `at` in a log, or -1. */
function recordEnd(log: Uint8Array, at: number): number {
  const bodyAt = at + recordHeadBytes;
  if (bodyAt > log.length) return -1;
  const view = new DataView(log.buffer, log.byteOffset, log.length);
  const bodyEnd = bodyAt + view.getUint32(at + 8);
  const isWhole = bodyEnd > bodyAt && bodyEnd < log.length && log[bodyEnd] !== 0;
  return isWhole && adler32(log, bodyAt, bodyEnd) === view.getUint32(at + 4) ? bodyEnd + 1 : -1;
}
