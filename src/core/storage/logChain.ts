import { counterOf, epochOf, formatHex, zxidOf } from "../../../protocol/longs.ts";
import { readInt64 } from "../znode/statLayout.ts";
import type { ReadableFile } from "./fileSystem.ts";
import { logHeaderBytes, previousZxidOffset } from "./txnLogFormat.ts";
import type { LogFile } from "./findFiles.ts";
import { ZabraError } from "../zabraError.ts";

/** Largest difference between two epochs that the header can record. */
const epochDistanceMax = 0xffff;

/**
 * Returns the dbid for a new log's header: the last zxid before the log if the log starts a new epoch,
 * otherwise 0. Within an epoch, zxids are consecutive, so gaps are detectable. The first zxid of an epoch
 * does not indicate where the previous epoch ended.
 *
 * The field holds a checksum (16 bits), the distance to the log's epoch (16 bits) and the counter (32 bits).
 * Without the checksum, a flipped bit would cause transactions that never existed to be reported as missing.
 *
 * DIFFERS: ZooKeeper writes 0 to this field and never checks it.
 */
export function previousZxidForHeader(lastZxid: bigint, firstZxid: bigint): bigint {
  // A snapshot named after the first zxid of an epoch also hides where the previous epoch ended.
  const isConsecutive = lastZxid + 1n >= firstZxid && counterOf(lastZxid) !== 0;
  const startsEpoch = lastZxid > 0n && lastZxid < firstZxid && !isConsecutive && counterOf(firstZxid) <= 1;
  const distance = epochOf(firstZxid) - epochOf(lastZxid);
  return startsEpoch && distance <= epochDistanceMax ? encodeField(distance, counterOf(lastZxid)) : 0n;
}

function encodeField(epochDistance: number, counter: number): bigint {
  const checksum = (0x5a5a ^ epochDistance ^ (counter >>> 16) ^ counter) & 0xffff;
  return BigInt.asIntN(64, (BigInt(checksum) << 48n) | (BigInt(epochDistance) << 32n) | BigInt(counter));
}

/** Reads the zxid that precedes a log from its header. Returns null if the field is absent or corrupt. */
export async function readPreviousZxid(file: ReadableFile, log: LogFile): Promise<bigint | null> {
  if (counterOf(log.zxid) > 1) return null;
  const header = new Uint8Array(logHeaderBytes);
  if ((await file.read(header, logHeaderBytes, 0)) < logHeaderBytes) return null;
  const field = readInt64(header, previousZxidOffset);
  const distance = epochOf(field) & epochDistanceMax;
  const counter = counterOf(field);
  return field === encodeField(distance, counter) ? zxidOf(epochOf(log.zxid) - distance, counter) : null;
}

/**
 * Returns the error for a log that continues from `previousZxid` although the older files end at `lastZxid`.
 */
export function missingBeforeLog(
  path: string,
  log: LogFile,
  previousZxid: bigint,
  lastZxid: bigint,
): ZabraError {
  return new ZabraError(
    `log ${path} continues after transaction ${formatHex(previousZxid)}, but the older files end at ${formatHex(lastZxid)}`,
    "the transactions in between are missing. Restore the previous log, or start from a backup or another server's data directory",
    { code: "GAP", file: path, offset: logHeaderBytes, zxid: log.zxid },
  );
}
