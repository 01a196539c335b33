import { randomUUID } from "node:crypto";
import { readdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { hasCode } from "../../core/storage/fileSystem.ts";
import { errorText } from "../../core/thrown.ts";
import { groupHistories, hasData, type History, type RecordedBackup } from "../transfer/backupHistories.ts";
import { matchesChecksum } from "../transfer/backupIntegrity.ts";
import { isToCome, type NamedBackup } from "../transfer/backupNames.ts";
import { rename } from "../../server/disk/windowsFileCalls.ts";

/**
 * The retention policy. A backup is retained if either rule covers it. If neither rule is set, all backups
 * are retained.
 */
export interface Retention {
  /** Number of most recent backups to retain. */
  readonly count: number | undefined;
  readonly days: number | undefined;
}

/** The result of deleting the backups that the retention policy does not cover. */
export interface Removal {
  readonly removed: readonly string[];
  /** The backups that could not be deleted, each with the reason. */
  readonly failed: readonly string[];
}

const leavingPrefix = ".removed-";
const dayMs = 24 * 60 * 60_000;

/**
 * Returns the backups in a history that the retention policy does not cover. The first backup, which was just
 * taken, is always retained. Backups are ranked by creation order rather than by name, because the clock may
 * have been wrong when a backup was named.
 *
 * @param isGood Only good backups can displace a good backup, so at most twice `count` backups are retained.
 */
export function oldBackups<Backup extends NamedBackup>(
  lastFirst: readonly Backup[],
  { count, days }: Retention,
  nowMs: number,
  isGood: (backup: Backup) => boolean,
): Backup[] {
  if (count === undefined && days === undefined) return [];
  const times = skipTimeJump(likelyTimes(lastFirst, nowMs));
  let goodCount = 0;
  return lastFirst.filter((backup, index) => {
    const newerCount = isGood(backup) ? goodCount++ : index;
    return newerCount >= (count ?? 1) && (days === undefined || times[index] < nowMs - days * dayMs);
  });
}

/**
 * Returns the backups that can be deleted without losing the last intact copy of a history. Corrupt and empty
 * backups come first, then the oldest.
 */
export async function findExpendable(lastFirst: readonly RecordedBackup[]): Promise<RecordedBackup[]> {
  const usable = new Set<RecordedBackup>();
  for (const backup of lastFirst)
    if (!backup.record.isEmpty && (await matchesChecksum(backup.folder, backup.record))) usable.add(backup);
  const retained = groupHistories(lastFirst).flatMap((history) => {
    const intact = history.filter((backup) => usable.has(backup));
    return [
      intact.at(0) ?? history.find(({ record }) => !record.isEmpty),
      intact.find(({ record }) => record.isExact),
    ];
  });
  return lastFirst
    .filter((backup) => !retained.includes(backup))
    .toReversed()
    .toSorted((one, other) => Number(usable.has(one)) - Number(usable.has(other)));
}

/**
 * Shortens the longest interval between two backups to the second longest if it is more than twice as long.
 * This prevents a forward clock jump or a paused schedule from aging the earlier backups.
 */
function skipTimeJump(times: readonly number[]): readonly number[] {
  const intervals = times.slice(1).map((timeMs, index) => times[index] - timeMs);
  const [longest = 0, second = 0] = intervals.toSorted((one, other) => other - one);
  if (longest <= 2 * second) return times;
  const jump = intervals.indexOf(longest);
  return times.map((timeMs, index) => (index > jump ? timeMs + longest - second : timeMs));
}

/**
 * Estimates the latest possible creation time of each backup, consistent with their creation order. A
 * timestamp in the future is replaced with that of the next newer backup, and no backup is dated earlier than
 * an older backup.
 */
function likelyTimes(lastFirst: readonly NamedBackup[], nowMs: number): number[] {
  let nextMs = nowMs;
  const times = lastFirst.map((backup) => (nextMs = isToCome(backup, nowMs) ? nextMs : backup.timeMs));
  let olderMs = -Infinity;
  return times
    .toReversed()
    .map((timeMs) => (olderMs = Math.max(olderMs, timeMs)))
    .toReversed();
}

/** Completes deletions that were interrupted. */
export async function finishRemovals(parent: string): Promise<void> {
  for (const name of await readdir(parent))
    if (name.startsWith(leavingPrefix))
      await rm(join(parent, name), { recursive: true, force: true }).catch(() => undefined);
}

/** Deletes the backups in one history that the retention policy does not cover. */
export async function removeOld(history: History, retention: Retention, nowMs: number): Promise<Removal> {
  const good = await findGoodBackups(history, retention.count ?? 1);
  const removed: string[] = [];
  const failed: string[] = [];
  for (const { folder } of oldBackups(history, retention, nowMs, (backup) => good.has(backup)))
    await removeBackup(folder).then(
      () => removed.push(folder),
      (error: unknown) => {
        // A concurrent backup may have deleted it.
        if (!hasCode(error, "ENOENT")) failed.push(`${folder}: ${errorText(error)}`);
      },
    );
  return { removed, failed };
}

/** Returns the newest `count` backups that matched their digest, are unchanged and are not empty. */
async function findGoodBackups(history: History, count: number): Promise<Set<RecordedBackup>> {
  const good = new Set<RecordedBackup>();
  const candidates = hasData(history) ? history.filter(({ record }) => !record.isEmpty) : history;
  for (const backup of candidates) {
    if (good.size === count) break;
    if (backup.record.isExact && (await matchesChecksum(backup.folder, backup.record))) good.add(backup);
  }
  return good;
}

export async function removeBackup(folder: string): Promise<void> {
  // Rename the directory first, so that a partially deleted backup is never mistaken for a complete one.
  const leaving = join(dirname(folder), `${leavingPrefix}${randomUUID()}`);
  await rename(folder, leaving);
  await rm(leaving, { recursive: true, force: true });
}
