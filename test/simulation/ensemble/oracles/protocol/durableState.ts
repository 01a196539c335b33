import { parseLogName, parseSnapshotName } from "../../../../../src/core/storage/fileNames.ts";
import { logHeaderBytes, recordHeaderBytes } from "../../../../../src/core/storage/logFormat.ts";
import { readRecordZxid } from "../../../../../src/core/storage/logGapsAndDuplicates.ts";
import type { SimulatedDisk } from "../../../simulatedDisk.ts";
import { findRecordOffsets, readZxids } from "../../dataFiles.ts";
import type { Settings } from "../../settings.ts";

export type EpochFile = "acceptedEpoch" | "currentEpoch";

interface NamedFile {
  readonly name: string;
  readonly zxid: bigint;
}

/** Reads what a server's disk would hold after the worst possible power loss at this point. */
export class DurableState {
  readonly #disk: SimulatedDisk;
  readonly #options: Settings["storage"];
  /** The last record that was found, from which the next scan continues. */
  #tail: { readonly name: string; readonly offset: number; readonly zxid: bigint } | null = null;

  constructor(disk: SimulatedDisk, options: Settings["storage"]) {
    this.#disk = disk;
    this.#options = options;
  }

  /** Returns 0 if the file is missing or invalid. */
  readEpoch(name: EpochFile): number {
    return parseEpoch(this.#disk.getDurableFile(this.#options.dirs.snapshots, name));
  }

  /** Returns whether the logs or a snapshot reach `zxid`. Usually reads only the new records. */
  hasReached(zxid: bigint): boolean {
    const tail = this.#tail;
    if (tail !== null && (tail.zxid >= zxid || this.#scanLog(tail.name) >= zxid)) return true;
    return this.readLastZxid() >= zxid;
  }

  /** Returns the highest zxid in the logs and snapshots, or 0 if there is none. */
  readLastZxid(): bigint {
    const snapshotZxid = this.findNewestSnapshotZxid() ?? 0n;
    this.#tail = null;
    for (const { name } of this.#listLogs().reverse()) {
      const zxid = this.#scanLog(name);
      if (zxid > 0n) return zxid > snapshotZxid ? zxid : snapshotZxid;
    }
    return snapshotZxid;
  }

  /** Returns the zxid of the newest snapshot, or null, and the zxids of the later transactions. */
  readHistory(): { readonly snapshotZxid: bigint | null; readonly zxids: readonly bigint[] } {
    const snapshotZxid = this.findNewestSnapshotZxid();
    const baseZxid = snapshotZxid ?? 0n;
    const zxidsByLog: bigint[][] = [];
    for (const { name } of this.#listLogs().reverse()) {
      const zxids = readZxids({ bytes: this.#readLog(name) });
      zxidsByLog.unshift(zxids.filter((zxid) => zxid > baseZxid));
      if (zxids.length > 0 && zxids[0] <= baseZxid) break;
    }
    return { snapshotZxid, zxids: zxidsByLog.flat() };
  }

  /** Returns the zxid of the last record, or 0 if the log has none. */
  #scanLog(name: string): bigint {
    const bytes = this.#readLog(name);
    const startOffset = this.#tail?.name === name ? this.#tail.offset : logHeaderBytes;
    const offset = findRecordOffsets(bytes, startOffset).at(-2);
    if (offset === undefined) return 0n;
    this.#tail = { name, offset, zxid: readRecordZxid(bytes, offset + recordHeaderBytes, bytes.length) };
    return this.#tail.zxid;
  }

  #readLog(name: string): Uint8Array {
    const { dirs, forceSync } = this.#options;
    // With forceSync=no, a log only has to survive a process crash.
    const bytes = forceSync
      ? this.#disk.getDurableFile(dirs.logs, name)
      : this.#disk.getFile(dirs.logs, name);
    return bytes ?? new Uint8Array(0);
  }

  #listLogs(): NamedFile[] {
    return this.#list(this.#options.dirs.logs, parseLogName);
  }

  findNewestSnapshotZxid(): bigint | null {
    const { snapshots } = this.#options.dirs;
    const isDurable = ({ name }: NamedFile): boolean =>
      (this.#disk.getDurableFile(snapshots, name)?.length ?? 0) > 0;
    const files = this.#list(snapshots, (name) => parseSnapshotName(name)?.zxid ?? null);
    return files.findLast(isDurable)?.zxid ?? null;
  }

  /** Returns the files for which `parseZxid` returns a zxid, oldest first. */
  #list(directory: string, parseZxid: (name: string) => bigint | null): NamedFile[] {
    const files: NamedFile[] = [];
    for (const name of this.#disk.listNames(directory)) {
      const zxid = parseZxid(name);
      if (zxid !== null) files.push({ name, zxid });
    }
    return files.sort((a, b) => (a.zxid < b.zxid ? -1 : 1));
  }
}

/** Returns the number in an epoch file, or 0 if the file is missing or invalid. */
export function parseEpoch(bytes: Uint8Array | undefined): number {
  return Number(String.fromCharCode(...(bytes ?? []))) || 0;
}
