import { counterOf, epochOf, formatHex, zxidOf } from "../../../protocol/longs.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { readInt32, readInt64 } from "../znode/statLayout.ts";
import type { RecoveryEvents } from "./storageInterfaces.ts";
import { ZabraError } from "../zabraError.ts";

/** Field offsets in a TxnHeader. */
const zxidAt = 12;
const typeAt = 28;

/** Returns the zxid from a transaction header, or -1 if the record is too short. */
export function recordZxid(bytes: Uint8Array, start: number, end: number): bigint {
  if (end - start < typeAt + 4) return -1n;
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getBigInt64(start + zxidAt);
}

/**
 * Checks the order of replayed transactions to detect missing files or records. Within an epoch, zxids are
 * consecutive, and each epoch starts with counter 1.
 */
export class ZxidOrder {
  /** Number of transactions after the snapshot. */
  count = 0;
  #last: bigint;
  /** Epoch and counter of the newest transaction if it was also the last one read, otherwise -1 and NaN. */
  #epoch = -1;
  #counter = NaN;
  readonly #snapshot: bigint;
  readonly #warn: RecoveryEvents["warn"];
  #seen: bigint | null = null;
  /** Describes the first ignored transaction. */
  #firstLate = "";
  #lateCount = 0;

  constructor(snapshot: bigint, warn: RecoveryEvents["warn"]) {
    this.#snapshot = snapshot;
    this.#warn = warn;
    this.#last = snapshot;
  }

  /** The highest zxid so far, initially the snapshot's zxid. */
  get last(): bigint {
    return this.#epoch < 0 ? this.#last : zxidOf(this.#epoch, this.#counter);
  }

  /**
   * Returns whether the record is newer than all previous records. Throws ZabraError GAP if a preceding
   * transaction is missing.
   */
  isNew(bytes: Uint8Array, start: number, end: number, path: string, offset: number): boolean {
    if (end - start < typeAt + 4) {
      throw new ZabraError(`log ${path} at offset ${offset}: a record of ${end - start} bytes`, "", {
        code: "DAMAGED_LOG",
        file: path,
        offset,
      });
    }
    // Fast path: nearly all records are consecutive, which can be checked without a bigint.
    const epoch = readInt32(bytes, start + zxidAt);
    const counter = readInt32(bytes, start + zxidAt + 4) >>> 0;
    if (epoch === this.#epoch && counter === this.#counter + 1) {
      this.#counter = counter;
      this.count++;
      return true;
    }
    return this.#isNew(readInt64(bytes, start + zxidAt), readInt32(bytes, start + typeAt), path, offset);
  }

  #isNew(zxid: bigint, type: number, path: string, offset: number): boolean {
    if (this.#epoch >= 0) this.#seen = this.#last = this.last;
    this.#epoch = -1;
    this.#counter = NaN;
    const before = this.#seen ?? (zxid > this.#snapshot ? this.#snapshot : null);
    if (before !== null && zxid > before && !follows(before, zxid)) {
      throw new ZabraError(
        `log ${path} at offset ${offset}: transaction ${formatHex(zxid)} follows ${formatHex(before)}`,
        "those between are missing. Restore the missing log, or start from a backup or another server's folder",
        { code: "GAP", file: path, offset, zxid },
      );
    }
    if (before !== null && zxid <= before) this.#repeated(zxid, before, type, path, offset);
    if (this.#seen === null || zxid > this.#seen) this.#seen = zxid;
    if (zxid <= this.#last) return false;
    this.#last = zxid;
    if (zxid >= 0n) {
      this.#epoch = epochOf(zxid);
      this.#counter = counterOf(zxid);
    }
    this.count++;
    return true;
  }

  /**
   * Handles a duplicate or out-of-order zxid. When ZooKeeper cannot decode a request, it logs an error
   * transaction that reuses the last zxid. These records are ignored silently.
   */
  #repeated(zxid: bigint, before: bigint, type: number, path: string, offset: number): void {
    if (zxid === before && type === OpCode.error) return;
    if (this.#lateCount++ > 0) return;
    this.#firstLate = `log ${path} at offset ${offset}: transaction ${formatHex(zxid)} comes after ${formatHex(before)} and is ignored`;
  }

  /** Logs a single warning for all ignored transactions. Call this after replaying the last log. */
  reportIgnored(): void {
    if (this.#lateCount === 0) return;
    const others = this.#lateCount === 1 ? "" : `, like ${this.#lateCount - 1} more`;
    this.#warn(
      `${this.#firstLate}${others}. ZooKeeper 3.8.4 logs transactions twice after a NullPointerException in syncWithLeader`,
      { code: "LATE_TRANSACTION" },
    );
  }
}

/** Returns whether `zxid` can directly follow `before` in the transaction history. */
export function follows(before: bigint, zxid: bigint): boolean {
  if (zxid === before + 1n) return true;
  return epochOf(zxid) > epochOf(before) && counterOf(zxid) <= 1;
}
