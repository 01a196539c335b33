import { formatHex, getCounter, getEpoch } from "../../../protocol/zxidAndHex.ts";
import type { CommittedProposal } from "./committedLog.ts";
import { getFileSize, wrapDiskErrors, type FileHandle, type FileSystem } from "./fileSystem.ts";
import { findDataFiles, type LogFile, type StorageDirs } from "./findDataFiles.ts";
import { isZeroFilled, logHeaderBytes, parseRecord } from "./logFormat.ts";
import { isNextZxid, readPreviousZxid, readRecordZxid } from "./logGapsAndDuplicates.ts";
import { findLastWrittenLog } from "./logReader.ts";

/** Limits on one read, which bound its memory and the time for which it occupies the event loop. */
const maxReadBytes = 4 * 1024 * 1024;
const targetReadTxns = 8192;
/** A learner hears nothing while its DIFF is checked, so the rest of a longer DIFF is only estimated. */
const maxCheckedBytes = 128 * 1024 * 1024;
/** Size of a TxnHeader. */
const minTxnBytes = 32;

interface CatchUpOptions {
  readonly dirs: StorageDirs;
  readonly maxJuteLength: number;
  readonly preAllocBytes: number;
}

/** A position between two records. */
interface LogPosition {
  readonly log: LogFile;
  offset: number;
  /** The highest zxid read so far, or -1. */
  lastZxid: bigint;
  /** Whether transactions may be missing after `lastZxid`. Zxids hide a gap at the end of an epoch. */
  hasPossibleGap: boolean;
  /** Whether the log's header names the last zxid of the previous log. */
  isLinked: boolean;
}

/**
 * Reads the transactions that a learner is missing from the logs, one batch at a time, while the server
 * appends to the logs and rolls them. Calls must not overlap.
 */
export class CatchUpReader {
  /** The reader may still need every transaction after this zxid. */
  neededZxid: bigint;
  readonly #fileSystem: FileSystem;
  readonly #options: CatchUpOptions;
  readonly #onClose: () => void;
  #position: LogPosition | null = null;
  #file: FileHandle | null = null;
  #fileBytes = 0;
  #readBytes = Math.min(maxReadBytes, targetReadTxns * minTxnBytes);
  #snapshotZxids: readonly bigint[] = [];

  constructor(disk: FileSystem, options: CatchUpOptions, neededZxid: bigint, onClose: () => void) {
    this.#fileSystem = wrapDiskErrors(disk, "FAILED_DISK");
    this.#options = options;
    this.neededZxid = neededZxid;
    this.#onClose = onClose;
  }

  /**
   * Returns whether the logs continue from `afterZxid` to `untilZxid`, with transactions that are no larger
   * than `sizeFactor` times the newest snapshot (zookeeper.snapshotSizeFactor). Call this before `read`.
   * DIFFERS: ZooKeeper counts whole files, including their padding.
   */
  async canServeDiff(afterZxid: bigint, untilZxid: bigint, sizeFactor: number): Promise<boolean> {
    if (sizeFactor < 0 || getCounter(untilZxid) === 0) return false;
    const { dirs, preAllocBytes } = this.#options;
    const { logs, snapshots } = await findDataFiles(this.#fileSystem, dirs, false);
    const firstLog = logs.findLast(({ zxid }) => zxid <= afterZxid);
    if (firstLog === undefined) return false;
    const getLogBytes = (log: LogFile): Promise<number> => getFileSize(this.#fileSystem, this.#getPath(log));
    const snapshotBytes =
      snapshots.length === 0
        ? 0
        : await getFileSize(this.#fileSystem, `${dirs.snapshots}/${snapshots[0].name}`);
    const maxBytes = sizeFactor === Infinity ? Infinity : sizeFactor * snapshotBytes;
    const isSameEpoch = getEpoch(afterZxid) === getEpoch(untilZxid);
    const minTxnCount = getCounter(untilZxid) - (isSameEpoch ? getCounter(afterZxid) : 0);
    if (minTxnCount * minTxnBytes > maxBytes) return false;
    // Searching a log for the learner's position must not cost more than sending the snapshot.
    if ((await getLogBytes(firstLog)) - preAllocBytes > Math.max(maxBytes, snapshotBytes)) return false;

    let start: LogPosition | null = null;
    let bytes = 0;
    let zxid = afterZxid;
    while (zxid < untilZxid && bytes <= maxBytes) {
      // Check earlier epochs to their end. Before a gap, they can hold uncommitted transactions.
      if (bytes > maxCheckedBytes && getEpoch(zxid) === getEpoch(untilZxid)) break;
      if (zxid === afterZxid && this.#position !== null) start = { ...this.#position };
      const txns = await this.#readBatch(zxid, untilZxid);
      if (txns === null) return false;
      for (const { data } of txns) bytes += data.length;
      zxid = txns.at(-1)?.zxid ?? zxid;
    }
    if (zxid < untilZxid && this.#position !== null) {
      const { log, offset } = this.#position;
      bytes += this.#fileBytes - offset;
      for (const laterLog of logs)
        if (laterLog.zxid > log.zxid && bytes <= maxBytes) bytes += await getLogBytes(laterLog);
    }
    await this.#moveTo(start);
    return bytes <= maxBytes;
  }

  /**
   * Returns the next transactions after `afterZxid`, up to `untilZxid`, which must be on disk. The result is
   * empty while the reader is still searching. Rejects if the logs lack the next transaction.
   */
  async read(afterZxid: bigint, untilZxid: bigint): Promise<CommittedProposal[]> {
    this.neededZxid = afterZxid;
    const txns = await this.#readBatch(afterZxid, untilZxid);
    if (txns !== null) return txns;
    throw new Error(`the logs in ${this.#options.dirs.logs} lack transactions after ${formatHex(afterZxid)}`);
  }

  async close(): Promise<void> {
    this.#onClose();
    await this.#moveTo(null);
  }

  /** Returns null at a gap. Nothing is buffered between calls, because the end of the log changes. */
  async #readBatch(afterZxid: bigint, untilZxid: bigint): Promise<CommittedProposal[] | null> {
    const position = this.#position;
    const file = this.#file;
    if (position === null || file === null) return (await this.#openFirstLog(afterZxid)) ? [] : null;
    if (position.offset + this.#readBytes > this.#fileBytes) this.#fileBytes = await file.size();
    const remainingBytes = Math.max(0, this.#fileBytes - position.offset);
    const bytes = new Uint8Array(Math.min(this.#readBytes, remainingBytes));
    if ((await file.read(bytes, bytes.length, position.offset)) < bytes.length) return null;
    const { maxJuteLength } = this.#options;
    const txns: CommittedProposal[] = [];
    for (let offset = 0, count = 0, sentZxid = afterZxid; sentZxid < untilZxid; count++) {
      const record = parseRecord(bytes, offset, bytes.length, remainingBytes - offset, maxJuteLength);
      if (record.kind === "more") {
        const targetBytes = Math.ceil(offset / Math.max(1, count)) * targetReadTxns;
        this.#readBytes = Math.max(record.bytes, Math.min(maxReadBytes, targetBytes));
        break;
      }
      if (record.kind !== "record") {
        // The record may only seem incomplete because the file has grown.
        const fileBytes = this.#fileBytes;
        this.#fileBytes = await file.size();
        if (offset > 0 || this.#fileBytes > fileBytes) break;
        return (await this.#openNextLog(position, !isZeroFilled(bytes, 0, bytes.length))) ? [] : null;
      }
      const zxid = readRecordZxid(bytes, record.start, record.end);
      if (zxid > sentZxid) {
        if (zxid > untilZxid || !this.#isSuccessor(position, sentZxid, zxid)) return null;
        txns.push({ zxid, data: bytes.subarray(record.start, record.end) });
        sentZxid = zxid;
      }
      if (zxid > position.lastZxid) {
        position.lastZxid = zxid;
        position.hasPossibleGap = false;
      }
      position.offset += record.next - offset;
      offset = record.next;
    }
    return txns;
  }

  /** Returns whether `zxid`, the record at `position`, directly follows `sentZxid` in the history. */
  #isSuccessor(
    { log, lastZxid, hasPossibleGap, isLinked }: LogPosition,
    sentZxid: bigint,
    zxid: bigint,
  ): boolean {
    if (zxid === sentZxid + 1n) return true;
    // A learner at the start of an epoch has every transaction of the earlier epochs.
    const isInHistory = lastZxid === sentZxid || (lastZxid !== -1n && getCounter(sentZxid) === 0);
    if (!isInHistory || hasPossibleGap || !isNextZxid(lastZxid, zxid)) return false;
    // A snapshot whose zxid is not in the logs came from a leader, so the logs have a gap before it.
    // If the header links the two logs, this server took any snapshot at the start of the epoch itself.
    const ownZxid = isLinked ? log.zxid - 1n : null;
    return !this.#snapshotZxids.some(
      (snapshotZxid) => snapshotZxid > sentZxid && snapshotZxid < zxid && snapshotZxid !== ownZxid,
    );
  }

  async #openFirstLog(afterZxid: bigint): Promise<boolean> {
    const logs = (await this.#listLogs()).filter(({ zxid }) => zxid <= afterZxid + 1n);
    if (logs.length === 0) return false;
    const paths = logs.map((log) => this.#getPath(log));
    const log = logs[await findLastWrittenLog(this.#fileSystem, paths, this.#options.maxJuteLength)];
    await this.#moveTo({
      log,
      offset: logHeaderBytes,
      lastZxid: -1n,
      hasPossibleGap: false,
      isLinked: false,
    });
    return true;
  }

  async #openNextLog(previous: LogPosition, isTorn: boolean): Promise<boolean> {
    const logs = await this.#listLogs();
    const index = logs.findIndex(({ zxid }) => zxid > previous.log.zxid);
    if (index < 0) return false;
    const position = { ...previous, log: logs[index], offset: logHeaderBytes };
    await this.#moveTo(position);
    const previousZxid = this.#file && (await readPreviousZxid(this.#file, position.log));
    // If another process has purged the previous log, it may also have purged logs in between.
    const isSuspect =
      isTorn ||
      logs[index - 1]?.zxid !== previous.log.zxid ||
      previous.hasPossibleGap ||
      previous.offset === logHeaderBytes;
    position.hasPossibleGap = previousZxid === null ? isSuspect : previousZxid > position.lastZxid;
    position.isLinked = previousZxid === position.lastZxid;
    return true;
  }

  async #listLogs(): Promise<readonly LogFile[]> {
    const { logs, snapshots } = await findDataFiles(this.#fileSystem, this.#options.dirs, false);
    this.#snapshotZxids = snapshots.map(({ zxid }) => zxid);
    return logs;
  }

  async #moveTo(position: LogPosition | null): Promise<void> {
    const file = this.#file;
    this.#file = null;
    this.#fileBytes = 0;
    this.#position = position;
    await file?.close();
    if (position !== null) this.#file = await this.#fileSystem.open(this.#getPath(position.log), "r");
  }

  #getPath({ name }: LogFile): string {
    return `${this.#options.dirs.logs}/${name}`;
  }
}
