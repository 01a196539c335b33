import { copyToSlab } from "../../util/slabAllocator.ts";
import type { CommittedProposal } from "./committedLog.ts";
import { parseSnapshotName } from "./fileNames.ts";
import { wrapDiskErrors, type FileSystem } from "./fileSystem.ts";
import { findDataFiles, listExistingDir, type StorageDirs } from "./findDataFiles.ts";
import { isNextZxid, readPreviousZxid, readRecordZxid } from "./logGapsAndDuplicates.ts";
import { readLog } from "./logReader.ts";

/** Estimated object overhead per transaction, in bytes. This is often larger than the transaction's data. */
const txnOverheadBytes = 200;

/** Returns the estimated memory use of a transaction with `length` bytes of data. */
export function estimateTxnBytes(length: number): number {
  return length + txnOverheadBytes;
}

/** Receives the transactions read from disk, or null if the learner needs a snapshot instead. */
export type HistoryCallback = (history: readonly CommittedProposal[] | null) => void;

/** Thrown to stop reading once all required transactions have been found. */
class HistoryCompleteSignal extends Error {}

/** Thrown to stop reading when transactions are missing or exceed the limit. A snapshot is sent instead. */
class HistoryUnavailableSignal extends Error {}

/**
 * Reads transactions from the logs for a learner that is too far behind to sync from the committed log. The
 * result starts with the last transaction at or before `zxid` and ends at `untilZxid`.
 *
 * Returns null if the logs do not reach back that far, or if a snapshot is cheaper. A snapshot is considered
 * cheaper if the logs are larger than `snapshotSizeFactor` times the latest snapshot
 * (zookeeper.snapshotSizeFactor), or if the transactions exceed `maxBytes`.
 */
export async function readHistory(
  disk: FileSystem,
  dirs: StorageDirs,
  maxJuteLength: number,
  snapshotSizeFactor: number,
  zxid: bigint,
  untilZxid: bigint,
  maxBytes: number,
): Promise<CommittedProposal[] | null> {
  if (snapshotSizeFactor < 0) return null;
  const fileSystem = wrapDiskErrors(disk, "FAILED_DISK");
  const { logs, snapshots } = await findDataFiles(disk, dirs, false);
  let firstIndex = logs.length - 1;
  while (firstIndex > 0 && logs[firstIndex].zxid > zxid) firstIndex--;
  const neededLogs = logs.slice(Math.max(firstIndex, 0));
  if (neededLogs.length === 0 || neededLogs[0].zxid > zxid) return null;
  const bytes = neededLogs.reduce((sum, { size }) => sum + size, 0);
  if (bytes > snapshotSizeFactor * (await getNewestSnapshotSize(fileSystem, dirs))) return null;
  const unloggedZxids = new Set(
    snapshots.map((snapshot) => snapshot.zxid).filter((fileZxid) => fileZxid > zxid && fileZxid <= untilZxid),
  );
  const history: CommittedProposal[] = [];
  let bufferedBytes = 0;
  let isAfterTornLog = false;
  for (const log of neededLogs) {
    const file = await fileSystem.open(`${dirs.logs}/${log.name}`, "r");
    try {
      // Check for a gap before this log. The previous log may have become corrupt since recovery, and the
      // zxids alone do not reveal a gap at an epoch boundary.
      const lastReadZxid = history.at(-1)?.zxid ?? log.zxid;
      const previousZxid =
        (await readPreviousZxid(file, log)) ?? (isAfterTornLog ? log.zxid - 1n : lastReadZxid);
      if (previousZxid > lastReadZxid) return null;
      const scan = await readLog(file, maxJuteLength, (record, start, end) => {
        const txnZxid = readRecordZxid(record, start, end);
        if (txnZxid > untilZxid) throw new HistoryCompleteSignal();
        const lastZxid = history.at(-1)?.zxid ?? -1n;
        if (txnZxid <= lastZxid) return;
        if (lastZxid !== -1n && !isNextZxid(lastZxid, txnZxid)) throw new HistoryUnavailableSignal();
        unloggedZxids.delete(txnZxid);
        // Of the transactions that the learner already has, keep only the last, which marks the learner's
        // position.
        if (txnZxid <= zxid) bufferedBytes = history.length = 0;
        bufferedBytes += estimateTxnBytes(end - start);
        if (bufferedBytes > maxBytes) throw new HistoryUnavailableSignal();
        history.push({ zxid: txnZxid, data: copyToSlab(record.subarray(start, end)) });
      });
      isAfterTornLog = scan.end.kind !== "end";
    } catch (error) {
      if (error instanceof HistoryCompleteSignal) break;
      if (error instanceof HistoryUnavailableSignal) return null;
      throw error;
    } finally {
      await file.close();
    }
  }
  // A snapshot whose zxid is not in the logs came from a leader, so the logs have a gap before it. The zxids
  // alone do not reveal that gap if it spans an epoch boundary.
  if (unloggedZxids.size > 0) return null;
  return history.length === 0 || history[0].zxid > zxid ? null : history;
}

async function getNewestSnapshotSize(fileSystem: FileSystem, dirs: StorageDirs): Promise<number> {
  let newestZxid = -1n;
  let bytes = 0;
  for (const { name, size } of await listExistingDir(fileSystem, dirs.snapshots)) {
    const parsedName = parseSnapshotName(name);
    if (parsedName === null || parsedName.zxid <= newestZxid) continue;
    newestZxid = parsedName.zxid;
    bytes = size;
  }
  return bytes;
}
