import { getCounter } from "../../../../protocol/zxidAndHex.ts";
import { directoryIdFileName, isDataFile } from "../../../../src/core/storage/fileNames.ts";
import type { StorageDirs } from "../../../../src/core/storage/findDataFiles.ts";
import { recordHeaderBytes } from "../../../../src/core/storage/logFormat.ts";
import type { SeededRandom } from "../../random.ts";
import { createDiskError, type SimulatedDisk } from "../../simulatedDisk.ts";
import { findRecordOffsets, listLogs, listSnapshots, readZxids, type DataFile } from "../dataFiles.ts";
import type { Expectation } from "./startupCheck.ts";
import { findPath, type TxnGraph } from "./txnGraph.ts";

const sectorBytes = 512;

/** A copy of the disk of an idle member whose files are complete. */
export interface FaultTarget {
  readonly disk: SimulatedDisk;
  readonly dirs: StorageDirs;
  readonly graph: TxnGraph;
  readonly expected: Expectation;
  readonly random: SeededRandom;
}

/** How a fault changes what startup must find. */
export interface FaultEffect extends Partial<Expectation> {
  /** The zxid of a snapshot that startup must not load. */
  readonly corruptSnapshotZxid?: bigint;
}

/** Changes the files. Returns null, without a change, if the disk has no suitable file. */
export type FileFault = (target: FaultTarget) => FaultEffect | null;

function listWrittenLogs({ disk, dirs }: FaultTarget): DataFile[] {
  return listLogs(disk, dirs).filter((log) => readZxids(log).length > 0);
}

/** Prefers the last items. */
function pickRecent<T>(items: readonly T[], random: SeededRandom): T | undefined {
  return items.at(-1 - random.nextInt(random.chance(0.5) ? 1 : Math.min(3, items.length)));
}

function replace({ disk }: FaultTarget, { directory, name }: DataFile, bytes: Uint8Array | null): void {
  if (bytes === null) disk.eraseFile(`${directory}/${name}`);
  else disk.putFile(`${directory}/${name}`, bytes);
}

function flipBit(target: FaultTarget, file: DataFile, position: number): void {
  const bytes = new Uint8Array(file.bytes);
  bytes[position] ^= 1 << target.random.nextInt(8);
  replace(target, file, bytes);
}

/** Returns the offsets of a record, often the first or the last. */
function pickRecord(log: DataFile, random: SeededRandom): { start: number; end: number; isLast: boolean } {
  const offsets = findRecordOffsets(log.bytes);
  const count = offsets.length - 1;
  const index = [0, count - 1, random.nextInt(count)][random.nextInt(3)];
  return { start: offsets[index], end: offsets[index + 1], isLast: index === count - 1 };
}

/** Returns the effect of losing the end of a log from `offset` on, which looks like a torn write. */
function allowTornTail(target: FaultTarget, log: DataFile, offset: number): FaultEffect {
  const { graph, expected } = target;
  const lostIndex = findRecordOffsets(log.bytes).findLastIndex((start) => start <= offset);
  const lastIntact = graph.get(readZxids(log)[Math.max(0, lostIndex)])?.parent ?? graph.root;
  // The next log reveals a loss in an older log. A log that a snapshot has superseded holds nothing of value.
  const isNewest = listWrittenLogs(target).every(({ zxid }) => zxid <= log.zxid);
  const canLoseTail = isNewest && findPath(lastIntact, expected.acked) !== null;
  return { canBeCorrupt: true, acked: canLoseTail ? lastIntact : expected.acked };
}

/** Returns whether the previous snapshot and the logs lead to the newest snapshot and beyond. */
function canFallBack(target: FaultTarget): boolean {
  const { disk, dirs, graph, expected } = target;
  const snapshots = listSnapshots(disk, dirs);
  const base = graph.get(snapshots.at(-2)?.zxid ?? -1n);
  if (base === undefined || getCounter(snapshots[snapshots.length - 1].zxid) === 0) return false;
  const loggedZxids = listLogs(disk, dirs).flatMap((log) => readZxids(log).filter((z) => z > base.zxid));
  const path = findPath(base, expected.acked);
  return path?.map(({ zxid }) => zxid).join() === loggedZxids.join();
}

export function corruptSnapshot(target: FaultTarget): FaultEffect | null {
  const { disk, dirs, random } = target;
  const file = listSnapshots(disk, dirs).at(-1);
  if (file === undefined || file.zxid === 0n) return null;
  const effect = { canBeCorrupt: !canFallBack(target) };
  const { length } = file.bytes;
  const position = random.chance(0.3) ? length - 1 - random.nextInt(70) : random.nextInt(length);
  if (random.chance(0.25)) {
    // The sections after the first checksum are optional, so a truncated snapshot can be valid.
    replace(target, file, file.bytes.subarray(0, Math.max(1, position)));
    return effect;
  }
  flipBit(target, file, position);
  // A bit flip in compressed data may have no effect.
  return /\.(gz|snappy)$/.test(file.name) ? effect : { ...effect, corruptSnapshotZxid: file.zxid };
}

/** Faults of the log volume. They need a separate log directory. */
export const volumeFaults: Readonly<Record<string, FileFault>> = {
  "a missing log volume": ({ disk, dirs }) => {
    disk.unmount(dirs.logs);
    return { canLoseLogs: true };
  },
  "a blank log volume": ({ disk, dirs }) => {
    disk.unmount(dirs.logs);
    void disk.makeDirectory(dirs.logs);
    return { canLoseLogs: true };
  },
  "a deleted directory ID": (target) => {
    if (listLogs(target.disk, target.dirs).length === 0) return null;
    target.disk.eraseFile(`${target.dirs.logs}/${directoryIdFileName}`);
    return {};
  },
  "a move of all logs but the newest": (target) => {
    const log = listLogs(target.disk, target.dirs).at(-1);
    if (log === undefined) return null;
    replace(target, log, null);
    target.disk.eraseFile(`${target.dirs.logs}/${directoryIdFileName}`);
    return { canLoseLogs: true };
  },
};

export const fileFaults: Readonly<Record<string, FileFault>> = {
  "a bit flip in a log": (target) => {
    const { random } = target;
    const log = pickRecent(listWrittenLogs(target), random);
    if (log === undefined) return null;
    const { start, end } = pickRecord(log, random);
    const positions = [
      start + random.nextInt(recordHeaderBytes),
      start + random.nextInt(end - start),
      end - 1,
    ];
    flipBit(target, log, random.chance(0.1) ? random.nextInt(16) : positions[random.nextInt(3)]);
    return { canBeCorrupt: true };
  },
  "overwritten bytes in a log": (target) => {
    const { random } = target;
    const log = pickRecent(listWrittenLogs(target), random);
    if (log === undefined) return null;
    const { start, end, isLast } = pickRecord(log, random);
    const bytes = new Uint8Array(log.bytes);
    const part = ["length", "body", "end marker"][random.nextInt(3)];
    if (part === "length") new DataView(bytes.buffer).setInt32(start + 8, random.nextInt(100_000));
    else bytes.fill(0xa5, start + recordHeaderBytes, part === "body" ? end - 1 : end);
    replace(target, log, bytes);
    // A torn write leaves zeros up to a sector boundary, or a last record without an end marker.
    const startsWithZeros = bytes
      .subarray(start, start + sectorBytes - (start % sectorBytes))
      .every((b) => b === 0);
    const canBeTorn = startsWithZeros || (isLast && part === "end marker");
    return canBeTorn ? allowTornTail(target, log, start) : { canBeCorrupt: true };
  },
  "a zeroed sector in a log": (target) => {
    const log = pickRecent(listWrittenLogs(target), target.random);
    if (log === undefined) return null;
    const { start } = pickRecord(log, target.random);
    const offset = start - (start % sectorBytes);
    replace(target, log, new Uint8Array(log.bytes).fill(0, offset, offset + sectorBytes));
    return allowTornTail(target, log, offset);
  },
  "the loss of an older log or its end": (target) => {
    const { random } = target;
    const log = pickRecent(listWrittenLogs(target).slice(0, -1), random);
    if (log === undefined) return null;
    const { start, end } = pickRecord(log, random);
    const length = [null, start, start + random.nextInt(end - start), random.nextInt(16)][random.nextInt(4)];
    replace(target, log, length === null ? null : log.bytes.subarray(0, length));
    return { canBeCorrupt: true };
  },
  "a corrupt snapshot": corruptSnapshot,
  "the loss of the newest snapshots": (target) => {
    const snapshots = listSnapshots(target.disk, target.dirs);
    // Only a later log can reveal the loss.
    if ((listWrittenLogs(target).at(-1)?.zxid ?? 0n) <= (snapshots.at(-1)?.zxid ?? 0n)) return null;
    for (const file of snapshots.slice(-1 - target.random.nextInt(3))) replace(target, file, null);
    return { canBeCorrupt: true };
  },
  "the loss of all logs and snapshots": (target) => {
    const { disk, dirs } = target;
    for (const file of [...listLogs(disk, dirs), ...listSnapshots(disk, dirs)]) replace(target, file, null);
    return { canLoseLogs: true, canBeCorrupt: true };
  },
};

/** Makes one attempt to read the disk fail. Startup must then fail, or lose nothing. */
export function injectReadError(disk: SimulatedDisk, random: SeededRandom): void {
  const operation = ["read", "list", "find", "size"][random.nextInt(4)];
  const code = random.chance(0.5) ? "EIO" : "ENOENT";
  let skipCount = random.nextInt(8);
  disk.faultInjector = ({ name, path }) =>
    name === operation &&
    (name === "list" || isDataFile(path.slice(path.lastIndexOf("/") + 1))) &&
    skipCount-- === 0
      ? createDiskError(code, path)
      : null;
}
