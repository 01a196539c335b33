import { assert } from "../assert.ts";
import { logZxid, snapshotZxid } from "./fileNames.ts";
import { hasCode, type FileHandle, type FileSystem } from "./fileSystem.ts";
import { nameFaults } from "./diskErrors.ts";
import { lookAtSnapshot } from "./snapshotHeader.ts";
import { ZabraError } from "../zabraError.ts";
import { listExisting, type StorageFolders } from "./findFiles.ts";

/**
 * Selects the files to delete in order to retain the newest `retain` snapshots (PurgeTxnLog): older
 * snapshots, and logs that end before the oldest retained snapshot. The last log that starts at or before
 * that snapshot is retained because it may contain later transactions. Only snapshots that `whole` reports as
 * loadable count toward `retain`.
 */
export function planPurge(
  snapshotNames: readonly string[],
  logNames: readonly string[],
  retain: number,
  whole: (name: string) => boolean,
): { readonly snapshots: string[]; readonly logs: string[] } {
  const snapshots: { name: string; zxid: bigint }[] = [];
  for (const name of snapshotNames) {
    const parsed = snapshotZxid(name);
    if (parsed !== null) snapshots.push({ name, zxid: parsed.zxid });
  }
  snapshots.sort((a, b) => (a.zxid < b.zxid ? 1 : -1));
  const kept = snapshots.filter(({ name }) => whole(name)).slice(0, retain);
  const oldest = kept.at(-1);
  if (oldest === undefined) return { snapshots: [], logs: [] };

  let keptFrom: bigint | null = null;
  const logs: { name: string; zxid: bigint }[] = [];
  for (const name of logNames) {
    const zxid = logZxid(name);
    if (zxid === null) continue;
    logs.push({ name, zxid });
    if (zxid <= oldest.zxid && (keptFrom === null || zxid > keptFrom)) keptFrom = zxid;
  }
  const logBound = keptFrom ?? oldest.zxid;
  assert(logBound <= oldest.zxid, "a purge takes logs that the oldest snapshot needs");
  // Delete the oldest files first, so that a purge interrupted by a disk error leaves no gap.
  const byAge = (files: { name: string; zxid: bigint }[]): string[] =>
    files.sort((a, b) => (a.zxid < b.zxid ? -1 : 1)).map(({ name }) => name);
  return {
    snapshots: byAge(snapshots.filter(({ zxid }) => zxid < oldest.zxid)),
    logs: byAge(logs.filter(({ zxid }) => zxid < logBound)),
  };
}

/** A deleted file. */
export interface RemovedFile {
  readonly folder: string;
  readonly name: string;
}

/**
 * Deletes old snapshots and logs from the version-2 directories, retaining the newest `retain` complete
 * snapshots and the logs they need. Safe to run concurrently with a server or another purge. Throws
 * ZabraError.
 *
 * @param counts Returns whether the snapshot with the given zxid can count toward `retain`.
 */
export async function purgeFolders(
  disk: FileSystem,
  folders: StorageFolders,
  retain: number,
  counts: (zxid: bigint) => boolean,
): Promise<readonly RemovedFile[]> {
  const fileSystem = nameFaults(disk, "FAILED_DISK");
  const snapshots = (await listExisting(fileSystem, folders.snapshots)).map(({ name }) => name);
  const logs = (await listExisting(fileSystem, folders.logs)).map(({ name }) => name);
  const whole = new Set<string>();
  for (const name of snapshots) {
    const parsed = snapshotZxid(name);
    if (parsed === null || !counts(parsed.zxid)) continue;
    const file = await openExisting(fileSystem, `${folders.snapshots}/${name}`);
    if (file === null) continue;
    try {
      if ((await lookAtSnapshot(file)).fault === null) whole.add(name);
    } finally {
      await file.close();
    }
  }
  const plan = planPurge(snapshots, logs, retain, (name) => whole.has(name));
  // Delete the logs first. A snapshot is usable without its logs, but logs without their snapshot would make
  // startup fail.
  const removed = [
    ...plan.logs.map((name) => ({ folder: folders.logs, name })),
    ...plan.snapshots.map((name) => ({ folder: folders.snapshots, name })),
  ];
  for (const { folder, name } of removed) await fileSystem.remove(`${folder}/${name}`);
  return removed;
}

/** Returns null if another purge has deleted the file. */
async function openExisting(fileSystem: FileSystem, path: string): Promise<FileHandle | null> {
  try {
    return await fileSystem.open(path, "r");
  } catch (error) {
    if (error instanceof ZabraError && hasCode(error.cause, "ENOENT")) return null;
    throw error;
  }
}
