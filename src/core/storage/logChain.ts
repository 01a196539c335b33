import { counterOf, formatHex } from "../../../protocol/longs.ts";
import { readInt64 } from "../znode/statLayout.ts";
import type { ReadableFile } from "./fileSystem.ts";
import { logHeaderBytes, previousZxidOffset } from "./txnLogFormat.ts";
import type { LogFile } from "./findFiles.ts";
import { ZabraError } from "../zabraError.ts";

/**
 * Returns the value for the header of a new log: the last zxid before it if the log starts an epoch, else 0.
 * Within an epoch, zxids are consecutive and reveal a gap. The first zxid of an epoch does not tell where the
 * previous epoch ended.
 *
 * DIFFERS: Apache writes 0 into this field (dbid) and never checks it.
 */
export function previousZxidForHeader(lastZxid: bigint, firstZxid: bigint): bigint {
  return lastZxid > 0n && lastZxid + 1n < firstZxid && counterOf(firstZxid) <= 1 ? lastZxid : 0n;
}

/** Reads the last zxid before a log from its header. Returns null if the header does not record one. */
export async function readPreviousZxid(file: ReadableFile, log: LogFile): Promise<bigint | null> {
  if (counterOf(log.zxid) > 1) return null;
  const header = new Uint8Array(logHeaderBytes);
  if ((await file.read(header, logHeaderBytes, 0)) < logHeaderBytes) return null;
  const zxid = readInt64(header, previousZxidOffset);
  return zxid > 0n && zxid < log.zxid ? zxid : null;
}

/** Returns the error for a log that continues after `previousZxid`, while older files end at `lastZxid`. */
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
