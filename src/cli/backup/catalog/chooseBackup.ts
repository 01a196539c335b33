import { wallMs } from "../../../node/realTime.ts";
import { quoteShellArg } from "../../../node/shellQuote.ts";
import { hasLogs } from "../../storedData/dataDirLoader.ts";
import {
  findZxidAtTime,
  formatRecoveryTarget,
  type LoadListener,
  type RecoveryTarget,
} from "../../storedData/pointInTime.ts";
import type { BackupEntry } from "./backupJson.ts";
import { groupHistories, type BackupHistory } from "./histories.ts";
import {
  createFailure,
  describeBackup,
  detectClockError,
  findBackupDirs,
  listBackups,
  readCatalog,
} from "./listBackups.ts";

/** A selected backup and the target up to which its logs are replayed. */
interface BackupChoice<Backup = BackupEntry> {
  readonly backup: Backup;
  readonly until: RecoveryTarget | undefined;
}

/**
 * Chooses the backup that covers `target`, or the newest backup if there is no target. If the backups belong
 * to more than one history, prints the candidates and rejects with a `ZabraError`.
 */
export async function chooseBackup(
  backupsDir: string,
  target: RecoveryTarget | undefined,
  listener: LoadListener,
): Promise<BackupChoice> {
  const allBackups = await listBackups(backupsDir);
  if (allBackups.length === 0) throw createFailure(`no server data or backups found in ${backupsDir}`);
  const candidates =
    allBackups.length > 1 ? await requireSingleHistory(backupsDir, allBackups, target, listener) : allBackups;
  const choice = await chooseBackupInHistory(candidates, target);
  if (choice === null)
    throw createFailure(
      `no backup in ${backupsDir} covers ${formatRecoveryTarget(target ?? { zxid: 0n })}`,
      `choose a later time, or run zabra backup ${quoteShellArg(backupsDir)} --list to list the backups`,
    );
  const { dir } = choice.backup;
  const clockWarning = detectClockError(candidates, wallMs());
  if (clockWarning !== null)
    listener.onWarning(`${clockWarning}; backups are ordered by sequence number, not by name`);
  listener.onWarning(`using ${dir}`);
  if (target === undefined || choice.until !== undefined) return choice;
  const time = formatRecoveryTarget(target);
  // Backup names have a resolution of one second.
  const isAfterNewest = "timeMs" in target && target.timeMs >= candidates[0].timeMs + 1000;
  listener.onSuspect(
    (isAfterNewest
      ? `${time} is later than the newest backup, so any writes in between would be missing`
      : `no transaction logs cover ${time}, so this backup may not have the state at that time`) +
      "; if a server still has those logs, back up its data directory first",
  );
  return choice;
}

/** Returns the backups to choose from, newest first. Rejects if they belong to several histories. */
async function requireSingleHistory(
  backupsDir: string,
  candidates: readonly BackupEntry[],
  target: RecoveryTarget | undefined,
  listener: LoadListener,
): Promise<readonly BackupEntry[]> {
  const { backups, unreadable: unreadableBackups } = await readCatalog(candidates);
  const histories = groupHistories(backups);
  if (histories.length === 1 && unreadableBackups.length === 0) return histories[0];
  for (const { dir, reason } of unreadableBackups) listener.onWarning(`${dir} is unreadable: ${reason}`);
  if (histories.length === 0) return candidates;
  const lines = await Promise.all(histories.map((history) => describeCandidate(history, target)));
  // Print the list separately, because error messages are limited to one line.
  listener.onWarning(["Candidates (one per history, newest first):", ...lines].join("\n"));
  const hint = `pass one of the candidates above instead of ${quoteShellArg(backupsDir)}`;
  if (histories.length > 1)
    throw createFailure(
      `${backupsDir} contains backups from ${histories.length} ensemble histories (for example, after ` +
        "data loss or a rollback), so the newest backup may not be the one you want",
      `${hint}, or run zabra backup ${quoteShellArg(backupsDir)} --list to list all backups`,
    );
  listener.onSuspect(
    "an unreadable backup may belong to a different ensemble history, so the newest backup may not be " +
      `the one you want; ${hint}`,
  );
  return candidates;
}

async function describeCandidate(
  history: BackupHistory,
  target: RecoveryTarget | undefined,
): Promise<string> {
  const choice = await chooseBackupInHistory(history, target);
  if (choice === null)
    return `  ${await describeBackup(history[0])} (taken after the requested time, and has no logs to go back to it)`;
  const replayTarget = choice.until;
  const option =
    replayTarget === undefined
      ? ""
      : ` --${"zxid" in replayTarget ? "zxid" : "time"} ${formatRecoveryTarget(replayTarget)}`;
  return `  ${await describeBackup(choice.backup, option)}`;
}

/**
 * Chooses the backup for a point in time. Prefers the oldest backup whose logs continue past that time, then
 * the newest later backup with logs, and then the last backup before that time. Otherwise returns null.
 */
async function chooseBackupInHistory<Backup extends BackupEntry>(
  backupsNewestFirst: readonly Backup[],
  target: RecoveryTarget | undefined,
): Promise<BackupChoice<Backup> | null> {
  if (target === undefined || "zxid" in target) return { backup: backupsNewestFirst[0], until: target };
  const { timeMs } = target;
  // The names only narrow the search, and only without clock skew. They omit milliseconds.
  const areTimestampsReliable = detectClockError(backupsNewestFirst, wallMs()) === null;
  const candidates = backupsNewestFirst.filter(
    (entry) => !areTimestampsReliable || entry.timeMs + 1000 > timeMs,
  );
  let newestWithLogs: Backup | undefined;
  for (const backup of candidates.toReversed()) {
    const dirs = await findBackupDirs(backup.dir);
    if (!(await hasLogs(dirs.logs))) continue;
    // If the logs are unreadable or begin too late, loading the backup reports that.
    const position = await findZxidAtTime(dirs, timeMs).catch(() => null);
    if (position?.hasLaterTxn !== false) return { backup, until: target };
    newestWithLogs = backup;
  }
  if (newestWithLogs !== undefined) return { backup: newestWithLogs, until: target };
  const previousBackup = backupsNewestFirst.find((entry) => entry.timeMs <= timeMs);
  return previousBackup === undefined ? null : { backup: previousBackup, until: undefined };
}
