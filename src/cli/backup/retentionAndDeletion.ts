import { createHash, randomUUID } from "node:crypto";
import { readdir, rm } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { hasErrorCode } from "../../core/storage/fileSystem.ts";
import { wallMs } from "../../node/realTime.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { rename } from "../../server/disk/platformFileOps.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { formatCount, withProgress } from "../terminal/progress.ts";
import {
  hasMissingFiles,
  matchesChecksum,
  type BackupEntry,
  type RecordedBackup,
} from "./catalog/backupJson.ts";
import { groupHistories, hasData, visitClientZnodes, type BackupHistory } from "./catalog/histories.ts";
import {
  detectClockError,
  isInFuture,
  listBackups,
  loadBackup,
  loadCatalog,
  parseBackupTime,
  readCatalog,
  type BackupCatalog,
  type BackupResult,
} from "./catalog/listBackups.ts";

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

/**
 * Returns the command that deletes a backup. The Helm chart's backup job overrides it with a `kubectl`
 * command in ZABRA_DELETE_BACKUP_COMMAND, where `{}` stands for the backup's path.
 */
export function formatDeleteCommand(backupsDir: string, dir: string): string {
  const commandTemplate = process.env["ZABRA_DELETE_BACKUP_COMMAND"];
  if (commandTemplate !== undefined) return commandTemplate.split("{}").join(quoteShellArg(dir));
  return `zabra backup ${quoteShellArg(backupsDir)} --delete-backup ${quoteShellArg(dir)}`;
}

/** Returns the directory of the backup with the given name or path. */
function findBackupDir(
  { backups, unreadable: unreadableBackups }: BackupCatalog,
  backupsDir: string,
  nameOrPath: string,
): string {
  const isInBackupsDir =
    nameOrPath === basename(nameOrPath) || dirname(resolve(nameOrPath)) === resolve(backupsDir);
  const match = [...backups, ...unreadableBackups].find(({ dir }) => basename(dir) === basename(nameOrPath));
  if (isInBackupsDir && match !== undefined) return match.dir;
  throw new ZabraError(
    `${nameOrPath} is not a backup in ${backupsDir}`,
    `run zabra backup ${quoteShellArg(backupsDir)} --list to list the backups`,
  );
}

async function removeAndReport(dir: string): Promise<void> {
  await removeBackup(dir);
  process.stderr.write(`removed ${dir}\n`);
}

/** Implements `zabra backup --delete-backup`. */
export async function deleteBackup(backupsDir: string, nameOrPath: string, isForced = false): Promise<void> {
  const catalog = await loadCatalog(backupsDir);
  const dir = findBackupDir(catalog, backupsDir, nameOrPath);
  const history = groupHistories(catalog.backups).find((candidate) =>
    candidate.some((entry) => entry.dir === dir),
  );
  if (!isForced) {
    if (history === undefined) await verifyNewestBackup(catalog);
    else if (!(await findDeletableBackups(history)).some((entry) => entry.dir === dir))
      throw new ZabraError(
        `${nameOrPath} is the last valid backup in its history, so nothing was deleted`,
        "to delete it anyway, add --force",
        { code: "FAILED" },
      );
  }
  await removeAndReport(dir);
}

/**
 * Implements `zabra backup --delete-history`.
 *
 * @param nameOrPath The name or path of any backup in the history. If that backup is unreadable, its history
 * is unknown, so only that backup is deleted.
 */
export async function deleteHistory(backupsDir: string, nameOrPath: string, isForced = false): Promise<void> {
  const catalog = await loadCatalog(backupsDir);
  const dir = findBackupDir(catalog, backupsDir, nameOrPath);
  const histories = groupHistories(catalog.backups);
  const history = histories.find((candidate) => candidate.some((entry) => entry.dir === dir));
  if (history !== undefined && history === histories[0])
    throw new ZabraError(
      `${nameOrPath} belongs to the same history as the newest backup, so nothing was deleted`,
      "if you restored by copying files, the history is still active and retention will prune its old " +
        "backups. If the ensemble has lost its data, restore the data and take a new backup first",
      { code: "FAILED" },
    );
  if (!isForced) {
    const znodeHashes = await verifyNewestBackup(catalog);
    if (history !== undefined)
      await withProgress("comparing backups", () => checkHistoryRestored(history, znodeHashes));
  }
  // Delete the newest backup last, because it links the other backups into one history.
  for (const entry of history?.toReversed() ?? [{ dir }]) await removeAndReport(entry.dir);
}

/** Returns a hash of the path and data of each persistent znode in a backup. */
async function hashZnodes(dir: string): Promise<Set<string>> {
  const { tree } = (await loadBackup(dir)).state;
  const hashes = new Set<string>();
  await visitClientZnodes(tree, (path, ref) => {
    if (tree.getOwnerKind(ref) !== "normal")
      hashes.add(
        createHash("sha256")
          .update(`${path}\0`)
          .update(tree.getData(ref) ?? "")
          .digest("base64"),
      );
  });
  return hashes;
}

/** Verifies the newest backup and returns its znode hashes. Rejects if the backup is unusable. */
export async function verifyNewestBackup({ backups }: BackupCatalog): Promise<Set<string>> {
  const newestBackup = backups.at(0);
  try {
    if (newestBackup === undefined) throw new Error("no readable backups found");
    const { dir, record } = newestBackup;
    if (record.isEmpty) throw new Error(`${dir} is empty`);
    if (!record.isExact) throw new Error(`${dir} has a digest mismatch`);
    if (await hasMissingFiles(dir, record)) throw new Error(`${dir} is incomplete`);
    if (!(await matchesChecksum(dir, record))) throw new Error(`${dir} is corrupt`);
    return await withProgress("verifying the newest backup", () => hashZnodes(dir));
  } catch (error) {
    throw new ZabraError(
      `the newest backup is unusable, so nothing was deleted: ${getErrorMessage(error)}`,
      "restore the data if necessary, and take a new backup first",
      { code: "FAILED", cause: error },
    );
  }
}

/**
 * Rejects unless `currentZnodeHashes` contains every persistent znode from the newest intact backup of a
 * history.
 */
export async function checkHistoryRestored(
  history: BackupHistory,
  currentZnodeHashes: ReadonlySet<string>,
): Promise<void> {
  for (const { dir, record } of history) {
    if (record.isEmpty || !(await matchesChecksum(dir, record))) continue;
    const znodeHashes = await hashZnodes(dir);
    const missingCount = [...znodeHashes].filter((hash) => !currentZnodeHashes.has(hash)).length;
    if (missingCount === 0) return;
    throw new ZabraError(
      `${dir} may not have been restored, so nothing was deleted: ${formatCount(missingCount)} of its ` +
        `${formatCount(znodeHashes.size)} persistent znodes are missing or different in the newest backup`,
      "if you need its data, restore this backup and take a new backup first. A restore discards all later " +
        "writes, unless you limit it with --path. If you are sure that you no longer need its data, " +
        "add --force",
      { code: "FAILED" },
    );
  }
  throw new ZabraError(
    `cannot verify any backup in the same history as ${history[0].dir}, so nothing was deleted`,
    "check the permissions of the backup files. If you are sure that you no longer need the data, add " +
      "--force",
    { code: "FAILED" },
  );
}

/** Returns a hint that names a backup that is safe to delete, or "" if there is none. */
export async function formatDeletionHint(backupsDir: string): Promise<string> {
  const { backups } = await readCatalog(await listBackups(backupsDir).catch(() => []));
  const deletableBackup = (await findDeletableBackups(backups)).at(0);
  return deletableBackup === undefined
    ? ""
    : `, or delete an old backup: ${formatDeleteCommand(backupsDir, deletableBackup.dir)}`;
}

interface RetentionOptions {
  readonly backupsDir: string;
  readonly retention: RetentionPolicy;
  /** Whether to print only warnings. */
  readonly isQuiet: boolean;
  readonly printMessage: (line: string) => void;
}

/** Deletes old backups, and reports which backups were deleted and which were retained. */
export async function applyRetention(
  newBackup: BackupResult,
  { backupsDir, retention, isQuiet, printMessage }: RetentionOptions,
): Promise<void> {
  const { dir, record, previousCatalog } = newBackup;
  const printInfo = isQuiet ? () => undefined : printMessage;
  const timeMs = parseBackupTime(basename(dir)) ?? 0;
  const allBackups = [{ dir, timeMs, number: record.number, record }, ...previousCatalog.backups];
  const [currentHistory, ...otherHistories] = groupHistories(allBackups);
  const clockWarning = detectClockError(currentHistory, wallMs());
  if (clockWarning !== null)
    printMessage(`${clockWarning}. Backups are ordered by sequence number, not by name`);
  // The first backup of a new history may indicate data loss, so report it even with --quiet.
  const print = currentHistory.length === 1 ? printMessage : printInfo;
  if (otherHistories.length > 0) {
    const [[newestBackup, ...olderBackups], ...olderHistories] = otherHistories;
    const olderHistoriesNote =
      olderHistories.length === 0 ? "" : `. Additional older histories retained: ${olderHistories.length}`;
    print(
      `kept ${newestBackup.dir}${olderBackups.length === 0 ? "" : ` and ${olderBackups.length} more`} ` +
        "from a different history (another ensemble, or this ensemble before data loss, a rollback or " +
        "the deletion of all znodes). That history's newest backup has " +
        `${formatCount(newestBackup.record.nodeCount)} znodes, and the new backup has ` +
        `${formatCount(record.nodeCount)}. To restore or delete that history, see "Disaster recovery" in ` +
        `the manual${olderHistoriesNote}`,
    );
  }
  if (retention.count === undefined && retention.days === undefined) return;
  for (const oldBackup of previousCatalog.unreadable)
    printMessage(
      `kept ${oldBackup.dir}, which is unreadable: ${oldBackup.reason}. To delete it, run: ${formatDeleteCommand(backupsDir, oldBackup.dir)}`,
    );
  const { removedDirs, failures } = await withProgress(
    "removing old backups",
    () => pruneBackups(currentHistory, retention, wallMs()),
    isQuiet,
  );
  for (const oldBackup of removedDirs) printInfo(`removed ${oldBackup}`);
  if (failures.length > 0)
    throw new ZabraError(
      `the backup succeeded, but old backups could not be removed: ${failures.join("; ")}`,
      "",
      {
        code: "FAILED",
      },
    );
}
