import { formatHex } from "../../../protocol/longs.ts";
import type { RecoveryEvents, TxnSink } from "./storageInterfaces.ts";
import { datasync, datasyncMeanwhile } from "./awaitDatasync.ts";
import type { FileHandle, FileSystem } from "./fileSystem.ts";
import { describeEnd } from "./txnLogFormat.ts";
import { missingBeforeLog, readPreviousZxid } from "./logChain.ts";
import { readLog, type LogScan } from "./logReader.ts";
import type { LogFile, StorageFolders } from "./findFiles.ts";
import { ZabraError } from "../zabraError.ts";
import { judgeTail } from "./tailDamage.ts";
import { ZxidOrder } from "./zxidOrder.ts";

/** Replay progress is logged for logs larger than this many bytes. */
const largeLogBytes = 64 * 1024 * 1024;

export interface ReplayOptions {
  readonly juteLengthMax: number;
  /** True for an ensemble member, which can fetch its data from a leader. */
  readonly mayBeFilled?: boolean;
}

/**
 * Passes every transaction after zxid `snapshot` to the sink, in order. Truncates a torn write at the end of
 * the newest log and syncs that log. Throws ZabraError if acknowledged transactions are corrupt.
 */
export async function replayLogs(
  fileSystem: FileSystem,
  folders: StorageFolders,
  { juteLengthMax, mayBeFilled = false }: ReplayOptions,
  logs: readonly LogFile[],
  snapshot: bigint,
  sink: TxnSink,
  events: RecoveryEvents,
): Promise<{ lastZxid: bigint; txnCount: number }> {
  // The first transaction after the snapshot is in the last log that starts at or before that transaction's
  // zxid.
  let first = 0;
  while (first + 1 < logs.length && logs[first + 1].zxid <= snapshot + 1n) first++;
  const needed = logs.slice(first);
  const order = new ZxidOrder(snapshot, events.warn.bind(events));
  let isAfterTornLog = false;
  for (const [i, log] of needed.entries()) {
    const path = `${folders.logs}/${log.name}`;
    const newest = i === needed.length - 1;
    if (needed.length > 1 || log.size > largeLogBytes) events.progress(`replaying log ${log.name}`);
    const file = await fileSystem.open(path, newest ? "r+" : "r");
    // Sync the newest log concurrently with the replay. Each older log was synced before the next one was
    // started.
    const safe = newest ? datasyncMeanwhile(file) : Promise.resolve();
    let scan: LogScan;
    try {
      const previousZxid = await readPreviousZxid(file, log);
      if (previousZxid !== null && previousZxid > order.last)
        throw missingBeforeLog(path, log, previousZxid, order.last);
      if (isAfterTornLog && previousZxid === null && log.zxid > order.last + 1n) sink.onPossibleGap?.();
      scan = await readLog(file, juteLengthMax, (bytes, start, end, offset) => {
        if (order.isNew(bytes, start, end, path, offset)) sink.txn(bytes, start, end);
      });
      if (scan.tail.hasWrongLength && (mayBeFilled || !newest)) throw damaged(path, scan, order.last);
      judge(scan, path, newest, order.last, events);
      isAfterTornLog = scan.end.kind !== "end";
      await safe;
      if (newest) await cutTornEnd(file, scan);
    } finally {
      await safe.catch(() => undefined);
      await file.close();
    }
    if (newest && neverWritten(scan)) await fileSystem.remove(path);
  }
  order.reportIgnored();
  return { lastZxid: order.last, txnCount: order.count };
}

/**
 * Returns whether not even the log's header reached the disk. The caller removes such a log, and the
 * directory is synced at the end of recovery.
 */
function neverWritten(scan: LogScan): boolean {
  return scan.end.kind === "empty" || scan.end.kind === "lostHeader";
}

async function cutTornEnd(file: FileHandle, scan: LogScan): Promise<void> {
  if (neverWritten(scan) || scan.end.kind === "end") return;
  await file.truncate(scan.goodEnd);
  await datasync(file);
}

/** Throws unless the log ends cleanly or in a torn write that cannot contain acknowledged transactions. */
function judge(scan: LogScan, path: string, newest: boolean, lastZxid: bigint, events: RecoveryEvents): void {
  const verdict = judgeTail(scan.end, scan.tail);
  if (verdict === "clean") return;
  // ZooKeeper leaves a torn write in place and continues in a new log. Any missing transactions in between
  // are detected from the next zxid or the next log's header. If ZooKeeper started a new epoch in that log,
  // only digests can reveal the gap.
  const older = !newest && neverWritten(scan);
  if (verdict === "damaged" || older) throw damaged(path, scan, lastZxid);
  const bytes = scan.fileBytes - scan.goodEnd;
  const cut = newest ? `${bytes} bytes that were never acknowledged are cut off` : "its end is left out";
  const where = describeLocation(path, scan);
  events.warn(`${where}, after transaction ${formatHex(lastZxid)}: torn by a crash, ${cut}`, {
    code: "TORN_LOG",
  });
}

function describeLocation(path: string, { goodEnd, end }: LogScan): string {
  return `log ${path} at offset ${goodEnd} ${describeEnd(end)}`;
}

function damaged(path: string, scan: LogScan, lastZxid: bigint): ZabraError {
  const { recordsBehind, firstZxidBehind, lastZxidBehind } = scan.tail;
  const behind =
    recordsBehind === 0
      ? ""
      : `, among them ${formatHex(firstZxidBehind)} to ${formatHex(lastZxidBehind)}, which are whole`;
  return new ZabraError(
    describeLocation(path, scan),
    `the transactions after ${formatHex(lastZxid)} are at risk${behind}. Restore the file from a backup or ` +
      `another server, or look at it with: zabra txnlog ${path}`,
    { code: "DAMAGED_LOG", file: path, offset: scan.goodEnd, zxid: lastZxid },
  );
}
