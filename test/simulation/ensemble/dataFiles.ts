import { adler32 } from "../../../protocol/checksums.ts";
import { parseLogName, parseSnapshotName } from "../../../src/core/storage/fileNames.ts";
import type { StorageDirs } from "../../../src/core/storage/findDataFiles.ts";
import { logHeaderBytes, recordHeaderBytes } from "../../../src/core/storage/logFormat.ts";
import { readRecordZxid } from "../../../src/core/storage/logGapsAndDuplicates.ts";
import type { SimulatedDisk } from "../simulatedDisk.ts";

/** A file on a simulated disk, as fault injectors and oracles see it. */
export interface DataFile {
  readonly directory: string;
  readonly name: string;
  /** The zxid in the file's name. */
  readonly zxid: bigint;
  /** Valid until the file is next modified. */
  readonly bytes: Uint8Array;
}

/** Returns the non-empty files for which `parseZxid` returns a zxid, oldest first. */
export function listDataFiles(
  disk: SimulatedDisk,
  directory: string,
  parseZxid: (name: string) => bigint | null,
): DataFile[] {
  return [...disk.getFiles(directory)]
    .flatMap(([name, bytes]) => {
      const zxid = parseZxid(name);
      return zxid === null || bytes.length === 0 ? [] : [{ directory, name, zxid, bytes }];
    })
    .sort((a, b) => Number(a.zxid - b.zxid));
}

export function listLogs(disk: SimulatedDisk, dirs: StorageDirs): DataFile[] {
  return listDataFiles(disk, dirs.logs, parseLogName);
}

export function listSnapshots(disk: SimulatedDisk, dirs: StorageDirs): DataFile[] {
  return listDataFiles(disk, dirs.snapshots, (name) => parseSnapshotName(name)?.zxid ?? null);
}

/** Returns the offset of each valid record in a log, followed by the end offset of the last one. */
export function findRecordOffsets(log: Uint8Array, startOffset = logHeaderBytes): number[] {
  const view = new DataView(log.buffer, log.byteOffset, log.length);
  const offsets = [startOffset];
  for (let offset = startOffset; offset + recordHeaderBytes <= log.length; offsets.push(offset)) {
    const bodyStart = offset + recordHeaderBytes;
    const bodyEnd = bodyStart + view.getUint32(offset + 8);
    const isComplete = bodyEnd > bodyStart && bodyEnd < log.length && log[bodyEnd] !== 0;
    if (!isComplete || adler32(log, bodyStart, bodyEnd) !== view.getUint32(offset + 4)) break;
    offset = bodyEnd + 1;
  }
  return offsets;
}

/** Returns the zxid of each valid record in a log. */
export function readZxids({ bytes }: Pick<DataFile, "bytes">): bigint[] {
  return findRecordOffsets(bytes)
    .slice(0, -1)
    .map((offset) => readRecordZxid(bytes, offset + recordHeaderBytes, bytes.length));
}
