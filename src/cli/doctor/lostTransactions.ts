import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { formatHex } from "../../../protocol/longs.ts";
import type { ReadableFile } from "../../core/storage/fileSystem.ts";
import { readLog } from "../../core/storage/logReader.ts";
import { viewRecord } from "../../core/storage/txnLogFormat.ts";
import { recordZxid } from "../../core/storage/zxidOrder.ts";
import { readTxn, txnPaths } from "../../core/writes/txnOp.ts";
import type { SurveyedLog } from "./surveyLogs.ts";

const pathsShownMax = 5;
/** Maximum number of transactions and of paths to count. */
const countedMax = 100_000;
/** Size of the buffer for scanning past a corrupt region. Must exceed the largest record. */
const windowBytes = 80 * 1024 * 1024;
/** Maximum number of leading zero bytes in a record header, assuming a nonzero checksum. */
const zerosInHead = 7;

type TakeRecord = (bytes: Uint8Array, start: number, end: number) => void;

/** Logged transactions that are missing from the recovered state. */
export interface LostTransactions {
  /** Number of readable transactions. There may be additional unreadable ones. */
  readonly readableCount: number;
  readonly lastZxid: bigint;
  readonly paths: readonly string[];
}

/** Finds the transactions after `zxid`, including those that follow a corrupt region. */
export async function findLost(
  logs: readonly SurveyedLog[],
  zxid: bigint,
  juteLengthMax: number,
): Promise<LostTransactions> {
  const paths = new Set<string>();
  const zxids = new Set<bigint>();
  const reader = new JuteReader(new Uint8Array(0));
  reader.lengthMax = juteLengthMax;
  let lastZxid = zxid;
  const take: TakeRecord = (bytes, start, end) => {
    const found = recordZxid(bytes, start, end);
    if (found <= zxid || zxids.size >= countedMax) return;
    zxids.add(found);
    if (found > lastZxid) lastZxid = found;
    reader.reset(bytes, start, end);
    try {
      for (const path of txnPaths(readTxn(reader).op)) if (paths.size < countedMax) paths.add(path);
    } catch {
      // The record cannot be decoded, so only its zxid is known.
    }
  };
  for (const { path, lastZxid: last, scan, verdict } of logs) {
    if (verdict !== "damaged" && (last ?? 0n) <= zxid) continue;
    const file = await nodeFileSystem.open(path, "r");
    try {
      await readLog(file, juteLengthMax, take);
      if (verdict !== "damaged") continue;
      await takeBehind(file, scan.goodEnd, scan.fileBytes, juteLengthMax, take);
    } finally {
      await file.close();
    }
  }
  return { readableCount: zxids.size, lastZxid, paths: [...paths] };
}

/** Calls `take` for each intact record after the corruption at `from`, trying every byte offset. */
async function takeBehind(
  file: ReadableFile,
  from: number,
  fileBytes: number,
  bodyBytesMax: number,
  take: TakeRecord,
): Promise<void> {
  const bytes = new Uint8Array(Math.min(fileBytes - from, windowBytes));
  for (let position = from; position < fileBytes;) {
    const read = await file.read(bytes, bytes.length, position);
    if (read === 0) return;
    position += takeWhole(bytes.subarray(0, read), fileBytes - position, bodyBytesMax, take);
  }
}

/**
 * Scans one buffer. Returns the number of bytes consumed; the remaining bytes may be the start of a record.
 */
function takeWhole(bytes: Uint8Array, fileLeft: number, bodyBytesMax: number, take: TakeRecord): number {
  for (let at = 0; at < bytes.length;) {
    // The upper half of every checksum is zero, so most offsets can be skipped quickly.
    at = bytes.indexOf(0, at);
    if (at === -1) break;
    const view = viewRecord(bytes, at, bytes.length, fileLeft - at, bodyBytesMax);
    if (view.kind === "record") {
      take(bytes, view.start, view.end);
      at = view.next;
    } else if (view.kind === "more" && at > 0) return at;
    else if (view.kind === "end") at = Math.max(at + 1, endOfZeros(bytes, at) - zerosInHead);
    else at++;
  }
  return bytes.length;
}

function endOfZeros(bytes: Uint8Array, from: number): number {
  let at = from;
  while (at < bytes.length && bytes[at] === 0) at++;
  return at;
}

/**
 * Describes the transactions lost after `keptZxid`. `namedZxid` is the highest zxid in the file name of a
 * corrupt snapshot.
 */
export function lossText(lost: LostTransactions, keptZxid: bigint, namedZxid: bigint): string {
  const last = lost.lastZxid > namedZxid ? lost.lastZxid : namedZxid;
  if (last <= keptZxid) return `what follows transaction ${formatHex(keptZxid)}, as far as there was more`;
  const span = `transactions ${formatHex(keptZxid + 1n)} to ${formatHex(last)} at least`;
  const { readableCount, paths } = lost;
  if (readableCount === 0) return `${span}; none of them can be read`;
  const more = paths.length - pathsShownMax;
  const orMore = paths.length < countedMax ? "" : "at least ";
  const shown = paths.slice(0, pathsShownMax).join(", ") + (more > 0 ? ` and ${orMore}${more} more` : "");
  return `${span}; ${readableCount} can be read${shown === "" ? "" : `: of ${shown}`}`;
}
