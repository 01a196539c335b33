import { assert } from "../assert.ts";
import { datasync } from "./awaitDatasync.ts";
import { logZxid, snapshotZxid } from "./fileNames.ts";
import type { FileSystem } from "./fileSystem.ts";
import { logHeaderBytes } from "./txnLogFormat.ts";
import { readLog } from "./logReader.ts";
import { nameFaults } from "./diskErrors.ts";
import { listExisting, type StorageFolders } from "./findFiles.ts";
import { recordZxid } from "./zxidOrder.ts";

/**
 * Durably removes every transaction after `zxid`: later snapshots, later logs, and the tail of the log that
 * contains `zxid`. A later snapshot would otherwise restore the transactions at the next startup
 * (ZOOKEEPER-4837, unresolved in ZooKeeper).
 *
 * Returns false without changing anything if the remaining files would not reach `zxid`. Transactions in a
 * snapshot received from a leader are not in any local log, and that snapshot may be one of the replicas that
 * formed the quorum for their commit.
 */
export async function cutBehind(
  disk: FileSystem,
  folders: StorageFolders,
  juteLengthMax: number,
  zxid: bigint,
): Promise<boolean> {
  const fileSystem = nameFaults(disk, "FAILED_DISK");
  const snapshots: Named[] = [];
  for (const { name } of await listExisting(fileSystem, folders.snapshots)) {
    const parsed = snapshotZxid(name);
    if (parsed !== null) snapshots.push({ name, zxid: parsed.zxid });
  }
  const logs: Named[] = [];
  for (const { name } of await listExisting(fileSystem, folders.logs)) {
    const first = logZxid(name);
    if (first !== null) logs.push({ name, zxid: first });
  }
  const across = logs.filter((log) => log.zxid <= zxid).reduce<Named | null>(newer, null);
  const acrossPath = `${folders.logs}/${across?.name}`;
  const place = across === null ? nowhere : await findPlace(fileSystem, acrossPath, juteLengthMax, zxid);
  const isReached = place.isThere && snapshots.some((each) => each.zxid < zxid);
  if (!isReached && !snapshots.some((each) => each.zxid === zxid)) return false;
  for (const { name, zxid: at } of snapshots)
    if (at > zxid) await fileSystem.remove(`${folders.snapshots}/${name}`);
  for (const { name, zxid: first } of logs.sort((a, b) => (a.zxid < b.zxid ? 1 : -1)))
    if (first > zxid) await fileSystem.remove(`${folders.logs}/${name}`);
  if (place.cutAt !== null) await cutLog(fileSystem, acrossPath, place.cutAt);
  await fileSystem.syncDirectory(folders.snapshots);
  if (folders.logs !== folders.snapshots) await fileSystem.syncDirectory(folders.logs);
  return true;
}

interface Named {
  readonly name: string;
  readonly zxid: bigint;
}

function newer(one: Named | null, other: Named): Named {
  return one !== null && one.zxid > other.zxid ? one : other;
}

/** Whether a log contains a given transaction, and the offset of the next transaction (null if none). */
interface Place {
  readonly isThere: boolean;
  readonly cutAt: number | null;
}

const nowhere: Place = { isThere: false, cutAt: null };

async function findPlace(
  fileSystem: FileSystem,
  path: string,
  juteLengthMax: number,
  zxid: bigint,
): Promise<Place> {
  const file = await fileSystem.open(path, "r");
  try {
    let isThere = false;
    let cutAt: number | null = null;
    await readLog(file, juteLengthMax, (bytes, start, end, offset) => {
      const at = recordZxid(bytes, start, end);
      if (at === zxid) isThere = true;
      if (cutAt === null && at > zxid) cutAt = offset;
    });
    return { isThere, cutAt };
  } finally {
    await file.close();
  }
}

async function cutLog(fileSystem: FileSystem, path: string, cutAt: number): Promise<void> {
  assert(cutAt >= logHeaderBytes, "a log is cut inside its header");
  const file = await fileSystem.open(path, "r+");
  try {
    await file.truncate(cutAt);
    await datasync(file);
  } finally {
    await file.close();
  }
}
