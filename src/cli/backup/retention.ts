import { randomUUID } from "node:crypto";
import { readdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { hasErrorCode } from "../../core/storage/fileSystem.ts";
import { rename } from "../../server/disk/windowsFileRetry.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { matchesChecksum } from "./catalog/backupJson.ts";
import {
  groupHistories,
  hasData,
  isInFuture,
  type BackupEntry,
  type BackupHistory,
  type RecordedBackup,
} from "./catalog/catalog.ts";

/**
 * The retention policy. A backup is retained if it satisfies either `count` or `days`. If neither is set, all
 * backups are retained.
 */
export interface RetentionPolicy {
  /** Number of most recent backups to retain. */
  readonly count: number | undefined;
  readonly days: number | undefined;
}

/** The result of deleting expired backups. */
export interface PruneResult {
  readonly removedDirs: readonly string[];
  /** The backups that could not be deleted, each with the reason. */
  readonly failures: readonly string[];
}

const tombstonePrefix = ".removed-";
const msPerDay = 24 * 60 * 60_000;

/**
 * Returns the backups in a history that have expired under the retention policy. The newest backup is always
 * retained. Backups are ranked by creation order rather than by name, because the clock may have been wrong
 * when a backup was named.
 *
 * @param isValid Whether a backup is valid. Only valid backups count toward the expiration of a valid backup,
 * so up to `2 * count` backups may be retained.
 */
export function findExpiredBackups<Backup extends BackupEntry>(
  backupsNewestFirst: readonly Backup[],
  { count, days }: RetentionPolicy,
  nowMs: number,
  isValid: (backup: Backup) => boolean,
): Backup[] {
  if (count === undefined && days === undefined) return [];
  const creationTimesMs = compensateForTimeJump(estimateCreationTimes(backupsNewestFirst, nowMs));
  let validCount = 0;
  return backupsNewestFirst.filter((backup, index) => {
    const newerCount = isValid(backup) ? validCount++ : index;
    return (
      newerCount >= (count ?? 1) && (days === undefined || creationTimesMs[index] < nowMs - days * msPerDay)
    );
  });
}

/**
 * Returns the backups that can be deleted without losing the last intact backup of any history. Corrupt and
 * empty backups are listed first, followed by the intact backups, oldest first.
 */
export async function findDeletableBackups(
  backupsNewestFirst: readonly RecordedBackup[],
): Promise<RecordedBackup[]> {
  const usableBackups = new Set<RecordedBackup>();
  for (const backup of backupsNewestFirst)
    if (!backup.record.isEmpty && (await matchesChecksum(backup.dir, backup.record)))
      usableBackups.add(backup);
  const retainedBackups = groupHistories(backupsNewestFirst).flatMap((history) => {
    const intactBackups = history.filter((backup) => usableBackups.has(backup));
    return [
      intactBackups.at(0) ?? history.find(({ record }) => !record.isEmpty),
      intactBackups.find(({ record }) => record.isExact),
    ];
  });
  return backupsNewestFirst
    .filter((backup) => !retainedBackups.includes(backup))
    .toReversed()
    .toSorted((a, b) => Number(usableBackups.has(a)) - Number(usableBackups.has(b)));
}

/**
 * Shortens the longest gap between backups to the length of the second-longest gap if it is more than twice
 * as long. Otherwise, a forward clock jump or a paused schedule would make all earlier backups expire.
 */
function compensateForTimeJump(creationTimesMs: readonly number[]): readonly number[] {
  const gapsMs = creationTimesMs.slice(1).map((timeMs, index) => creationTimesMs[index] - timeMs);
  const [longestGapMs = 0, secondLongestGapMs = 0] = gapsMs.toSorted((a, b) => b - a);
  if (longestGapMs <= 2 * secondLongestGapMs) return creationTimesMs;
  const jumpIndex = gapsMs.indexOf(longestGapMs);
  return creationTimesMs.map((timeMs, index) =>
    index > jumpIndex ? timeMs + longestGapMs - secondLongestGapMs : timeMs,
  );
}

/**
 * Returns an upper bound for each backup's creation time. A timestamp in the future is replaced with that of
 * the next newer backup, and no backup is dated earlier than its predecessor.
 */
function estimateCreationTimes(backupsNewestFirst: readonly BackupEntry[], nowMs: number): number[] {
  let newerTimeMs = nowMs;
  const creationTimesMs = backupsNewestFirst.map(
    (backup) => (newerTimeMs = isInFuture(backup, nowMs) ? newerTimeMs : backup.timeMs),
  );
  let olderTimeMs = -Infinity;
  return creationTimesMs
    .toReversed()
    .map((timeMs) => (olderTimeMs = Math.max(olderTimeMs, timeMs)))
    .toReversed();
}

/** Removes the tombstone directories left by interrupted deletions. */
export async function completePendingDeletions(backupsDir: string): Promise<void> {
  for (const name of await readdir(backupsDir))
    if (name.startsWith(tombstonePrefix))
      await rm(join(backupsDir, name), { recursive: true, force: true }).catch(() => undefined);
}

/** Deletes the backups in one history that have expired under the retention policy. */
export async function pruneBackups(
  history: BackupHistory,
  retention: RetentionPolicy,
  nowMs: number,
): Promise<PruneResult> {
  const validBackups = await findValidBackups(history, retention.count ?? 1);
  const removedDirs: string[] = [];
  const failures: string[] = [];
  for (const { dir } of findExpiredBackups(history, retention, nowMs, (backup) => validBackups.has(backup)))
    await removeBackup(dir).then(
      () => removedDirs.push(dir),
      (error: unknown) => {
        // A concurrent run may have already deleted this backup.
        if (!hasErrorCode(error, "ENOENT")) failures.push(`${dir}: ${getErrorMessage(error)}`);
      },
    );
  return { removedDirs, failures };
}

/** Returns the newest `count` nonempty backups that pass both the digest check and the checksum check. */
async function findValidBackups(history: BackupHistory, count: number): Promise<Set<RecordedBackup>> {
  const validBackups = new Set<RecordedBackup>();
  const candidates = hasData(history) ? history.filter(({ record }) => !record.isEmpty) : history;
  for (const backup of candidates) {
    if (validBackups.size === count) break;
    if (backup.record.isExact && (await matchesChecksum(backup.dir, backup.record))) validBackups.add(backup);
  }
  return validBackups;
}

export async function removeBackup(dir: string): Promise<void> {
  // Rename the directory first, so that a partially deleted backup is never mistaken for a complete one.
  const tombstonePath = join(dirname(dir), `${tombstonePrefix}${randomUUID()}`);
  await rename(dir, tombstonePath);
  await rm(tombstonePath, { recursive: true, force: true });
}
