import { OpCode } from "../../../protocol/opcodes.ts";
import { formatHex, getCounter, getEpoch, makeZxid } from "../../../protocol/zxidAndHex.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { readInt32, readInt64 } from "../tree/znode/statLayout.ts";
import { formatRestoreHint } from "./errors.ts";
import type { ReadableFile } from "./fileSystem.ts";
import type { LogFile } from "./findDataFiles.ts";
import { logHeaderBytes, previousZxidOffset } from "./logFormat.ts";
import type { RecoveryListener } from "./types.ts";

/** Maximum epoch difference that fits in a log header's dbid field. */
const maxEpochDistance = 0xffff;

/**
 * Returns the dbid for a new log's header: the last zxid before the log if the log starts a new epoch,
 * otherwise 0. Within an epoch, zxids are consecutive, so gaps are detectable. The first zxid of an epoch,
 * however, does not show where the previous epoch ended.
 *
 * The field holds a checksum (16 bits), the difference between the two epochs (16 bits) and the counter (32
 * bits). The checksum prevents a flipped bit from being reported as missing transactions.
 *
 * DIFFERS: ZooKeeper writes 0 to this field and never checks it.
 */
export function encodePreviousZxid(lastZxid: bigint, firstZxid: bigint): bigint {
  // A zxid with counter 0 comes from a snapshot taken at the start of an epoch. It does not show where the
  // previous epoch ended.
  const isConsecutive = lastZxid + 1n >= firstZxid && getCounter(lastZxid) !== 0;
  const isEpochStart = lastZxid > 0n && lastZxid < firstZxid && !isConsecutive && getCounter(firstZxid) <= 1;
  const epochDistance = getEpoch(firstZxid) - getEpoch(lastZxid);
  return isEpochStart && epochDistance <= maxEpochDistance
    ? encodeDbid(epochDistance, getCounter(lastZxid))
    : 0n;
}

function encodeDbid(epochDistance: number, counter: number): bigint {
  const checksum = (0x5a5a ^ epochDistance ^ (counter >>> 16) ^ counter) & 0xffff;
  return BigInt.asIntN(64, (BigInt(checksum) << 48n) | (BigInt(epochDistance) << 32n) | BigInt(counter));
}

/** Reads the zxid that precedes a log from its header. Returns null if the field is absent or corrupt. */
export async function readPreviousZxid(file: ReadableFile, log: LogFile): Promise<bigint | null> {
  if (getCounter(log.zxid) > 1) return null;
  const header = new Uint8Array(logHeaderBytes);
  if ((await file.read(header, logHeaderBytes, 0)) < logHeaderBytes) return null;
  const dbid = readInt64(header, previousZxidOffset);
  const epochDistance = getEpoch(dbid) & maxEpochDistance;
  const counter = getCounter(dbid);
  return dbid === encodeDbid(epochDistance, counter)
    ? makeZxid(getEpoch(log.zxid) - epochDistance, counter)
    : null;
}

/**
 * Throws ZabraError GAP if `log` continues from `previousZxid`, but the older files end before it.
 *
 * The start of an epoch is not a transaction. If nothing precedes the log, the snapshot with that zxid may
 * have held an empty tree. The error is then returned instead, and applies unless the digest of the log's
 * first transaction matches.
 */
export function checkPreviousZxid(
  path: string,
  log: LogFile,
  previousZxid: bigint | null,
  lastZxid: bigint,
): ZabraError | null {
  if (previousZxid === null || previousZxid <= lastZxid) return null;
  const error = new ZabraError(
    `log ${path} continues after transaction ${formatHex(previousZxid)}, but the older files end at ${formatHex(lastZxid)}`,
    `the transactions in between are missing. ${formatRestoreHint("the previous log")}`,
    { code: "GAP", file: path, offset: logHeaderBytes, zxid: log.zxid },
  );
  if (lastZxid === 0n && getCounter(previousZxid) === 0) return error;
  throw error;
}

/** Field offsets in a TxnHeader. */
const zxidOffset = 12;
const typeOffset = 28;

/** Returns the zxid from a transaction header, or -1 if the record is too short. */
export function readRecordZxid(bytes: Uint8Array, start: number, end: number): bigint {
  if (end - start < typeOffset + 4) return -1n;
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getBigInt64(start + zxidOffset);
}

/**
 * Checks the order of replayed transactions to detect missing files or records. Within an epoch, zxids are
 * consecutive, and each epoch starts with counter 1.
 */
export class ZxidOrderChecker {
  /** Number of transactions after the snapshot. */
  count = 0;
  #lastZxid: bigint;
  /**
   * Epoch and counter of the last record read, cached for the fast path. Set to -1 and NaN if that record did
   * not have the highest zxid so far.
   */
  #epoch = -1;
  #counter = NaN;
  readonly #warn: RecoveryListener["warn"];
  #maxSeenZxid: bigint | null = null;
  /** Warning text for the first ignored transaction. */
  #firstIgnoredMessage = "";
  #ignoredCount = 0;

  constructor(snapshotZxid: bigint, warn: RecoveryListener["warn"]) {
    this.#warn = warn;
    this.#lastZxid = snapshotZxid;
  }

  /** The highest zxid so far, initially the snapshot's zxid. */
  get lastZxid(): bigint {
    return this.#epoch < 0 ? this.#lastZxid : makeZxid(this.#epoch, this.#counter);
  }

  /**
   * Returns whether the record is newer than all previous records. Throws ZabraError GAP if a preceding
   * transaction is missing.
   */
  accept(bytes: Uint8Array, start: number, end: number, path: string, offset: number): boolean {
    if (end - start < typeOffset + 4) {
      throw new ZabraError(
        `log ${path} at offset ${offset}: record of ${end - start} bytes is too short`,
        "",
        {
          code: "DAMAGED_LOG",
          file: path,
          offset,
        },
      );
    }
    // Fast path: nearly all records are consecutive, which can be checked without a bigint.
    const epoch = readInt32(bytes, start + zxidOffset);
    const counter = readInt32(bytes, start + zxidOffset + 4) >>> 0;
    if (epoch === this.#epoch && counter === this.#counter + 1) {
      this.#counter = counter;
      this.count++;
      return true;
    }
    return this.#acceptSlowPath(
      readInt64(bytes, start + zxidOffset),
      readInt32(bytes, start + typeOffset),
      path,
      offset,
    );
  }

  #acceptSlowPath(zxid: bigint, type: number, path: string, offset: number): boolean {
    if (this.#epoch >= 0) this.#maxSeenZxid = this.#lastZxid = this.lastZxid;
    this.#epoch = -1;
    this.#counter = NaN;
    // A jump that the snapshot covers is no gap. A ZooKeeper follower keeps appending to its open log after
    // it has received a snapshot.
    if (zxid > this.#lastZxid && !isNextZxid(this.#lastZxid, zxid)) {
      throw new ZabraError(
        `log ${path} at offset ${offset}: transaction ${formatHex(zxid)} follows ${formatHex(this.#lastZxid)}`,
        `the transactions in between are missing. ${formatRestoreHint("the missing log")}`,
        { code: "GAP", file: path, offset, zxid },
      );
    }
    if (this.#maxSeenZxid === null || zxid > this.#maxSeenZxid) this.#maxSeenZxid = zxid;
    else this.#handleOutOfOrder(zxid, this.#maxSeenZxid, type, path, offset);
    if (zxid <= this.#lastZxid) return false;
    this.#lastZxid = zxid;
    if (zxid >= 0n) {
      this.#epoch = getEpoch(zxid);
      this.#counter = getCounter(zxid);
    }
    this.count++;
    return true;
  }

  /**
   * Handles a duplicate or out-of-order zxid. When ZooKeeper cannot decode a request, it logs an error
   * transaction that reuses the last zxid. Such error transactions are skipped without a warning.
   */
  #handleOutOfOrder(zxid: bigint, previousZxid: bigint, type: number, path: string, offset: number): void {
    if (zxid === previousZxid && type === OpCode.error) return;
    if (this.#ignoredCount++ > 0) return;
    this.#firstIgnoredMessage = `log ${path} at offset ${offset}: transaction ${formatHex(zxid)} comes after ${formatHex(previousZxid)} and is ignored`;
  }

  /** Logs a single warning for all ignored transactions. Call this after replaying the last log. */
  reportIgnoredTxns(): void {
    if (this.#ignoredCount === 0) return;
    const countSuffix = this.#ignoredCount === 1 ? "" : `, along with ${this.#ignoredCount - 1} more`;
    this.#warn(
      `${this.#firstIgnoredMessage}${countSuffix}. A known cause is that ZooKeeper 3.8.4 logs ` +
        "transactions twice after a NullPointerException in syncWithLeader",
      { code: "LATE_TRANSACTION" },
    );
  }
}

/** Returns whether `zxid` can directly follow `previousZxid` in the transaction history. */
export function isNextZxid(previousZxid: bigint, zxid: bigint): boolean {
  if (zxid === previousZxid + 1n) return true;
  return getEpoch(zxid) > getEpoch(previousZxid) && getCounter(zxid) <= 1;
}
