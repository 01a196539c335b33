import { keep } from "../copyBytes.ts";
import type { CommittedProposal } from "./committedLog.ts";
import { heldBytesOf } from "./diskHistories.ts";
import { snapshotZxid } from "./fileNames.ts";
import type { FileSystem } from "./fileSystem.ts";
import { readPreviousZxid } from "./logChain.ts";
import { readLog } from "./logReader.ts";
import { nameFaults } from "./diskErrors.ts";
import { findFiles, listExisting, type StorageFolders } from "./findFiles.ts";
import { follows, recordZxid } from "./zxidOrder.ts";

/** Thrown to stop reading once all required transactions have been found. */
class Enough extends Error {}

/** Thrown to stop reading when transactions are missing or exceed the limit. A snapshot is sent instead. */
class Useless extends Error {}

/**
 * Reads transactions from the logs for a learner that is too far behind to sync from the committed log. The
 * result starts with the last transaction at or before `zxid` and ends at `untilZxid`.
 *
 * Returns null if the logs do not reach back that far, or if a snapshot is cheaper. A snapshot is considered
 * cheaper if the logs are larger than `sizeFactor` times the latest snapshot (zookeeper.snapshotSizeFactor),
 * or if the transactions exceed `bytesMax`.
 */
export async function readHistory(
  disk: FileSystem,
  folders: StorageFolders,
  juteLengthMax: number,
  sizeFactor: number,
  zxid: bigint,
  untilZxid: bigint,
  bytesMax: number,
): Promise<CommittedProposal[] | null> {
  if (sizeFactor < 0) return null;
  const fileSystem = nameFaults(disk, "FAILED_DISK");
  const { logs, snapshots } = await findFiles(disk, folders, false);
  let first = logs.length - 1;
  while (first > 0 && logs[first].zxid > zxid) first--;
  const needed = logs.slice(Math.max(first, 0));
  if (needed.length === 0 || needed[0].zxid > zxid) return null;
  const bytes = needed.reduce((sum, { size }) => sum + size, 0);
  if (bytes > sizeFactor * (await newestSnapshotBytes(fileSystem, folders))) return null;
  const unlogged = new Set(snapshots.map((each) => each.zxid).filter((at) => at > zxid && at <= untilZxid));
  const history: CommittedProposal[] = [];
  let bytesHeld = 0;
  let isAfterBadEnd = false;
  for (const log of needed) {
    const file = await fileSystem.open(`${folders.logs}/${log.name}`, "r");
    try {
      // A log may have become corrupt since recovery, and the first zxid of an epoch would hide the gap.
      const reached = history.at(-1)?.zxid ?? log.zxid;
      const previousZxid = (await readPreviousZxid(file, log)) ?? (isAfterBadEnd ? log.zxid - 1n : reached);
      if (previousZxid > reached) return null;
      const scan = await readLog(file, juteLengthMax, (record, start, end) => {
        const at = recordZxid(record, start, end);
        if (at > untilZxid) throw new Enough();
        const last = history.at(-1)?.zxid ?? -1n;
        if (at <= last) return;
        if (last !== -1n && !follows(last, at)) throw new Useless();
        unlogged.delete(at);
        // Keep only the last transaction that the learner already has, which is needed to find its position.
        if (at <= zxid) bytesHeld = history.length = 0;
        bytesHeld += heldBytesOf(end - start);
        if (bytesHeld > bytesMax) throw new Useless();
        history.push({ zxid: at, data: keep(record.subarray(start, end)) });
      });
      isAfterBadEnd = scan.end.kind !== "end";
    } catch (error) {
      if (error instanceof Enough) break;
      if (error instanceof Useless) return null;
      throw error;
    } finally {
      await file.close();
    }
  }
  // A snapshot received from a leader leaves a gap in the logs before it. If an epoch starts within that gap,
  // the zxids alone do not reveal it.
  if (unlogged.size > 0) return null;
  return history.length === 0 || history[0].zxid > zxid ? null : history;
}

async function newestSnapshotBytes(fileSystem: FileSystem, folders: StorageFolders): Promise<number> {
  let newest = -1n;
  let bytes = 0;
  for (const { name, size } of await listExisting(fileSystem, folders.snapshots)) {
    const parsed = snapshotZxid(name);
    if (parsed === null || parsed.zxid <= newest) continue;
    newest = parsed.zxid;
    bytes = size;
  }
  return bytes;
}
