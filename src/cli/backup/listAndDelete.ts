import { basename, dirname, resolve } from "node:path";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { createFileError } from "../../node/textFile.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { withProgress } from "../terminal/progress.ts";
import {
  describeBackup,
  groupHistories,
  listBackups,
  readCatalog,
  type BackupCatalog,
} from "./catalog/catalog.ts";
import { findDeletableBackups, removeBackup } from "./retention.ts";
import { verifyNewestBackup, checkHistoryRestored } from "./verifyBackup.ts";

async function loadCatalog(backupsDir: string): Promise<BackupCatalog> {
  const backups = await listBackups(backupsDir).catch((error: unknown) => {
    throw createFileError(`cannot read ${backupsDir}`, error);
  });
  if (backups.length === 0) throw new ZabraError(`no backups found in ${backupsDir}`, "", { code: "FAILED" });
  return withProgress(`reading ${backupsDir}`, () => readCatalog(backups));
}

/** Implements `zabra backup --list`. */
export async function printBackups(backupsDir: string): Promise<void> {
  const { backups, unreadable: unreadableBackups } = await loadCatalog(backupsDir);
  const histories = groupHistories(backups);
  const lines: string[] = [];
  for (const [index, history] of histories.entries()) {
    lines.push(`History ${index + 1} of ${histories.length}, newest backup first:`);
    for (const backup of history) lines.push(`  ${await describeBackup(backup)}`);
  }
  for (const { dir, reason } of unreadableBackups) lines.push(`Unreadable: ${quoteShellArg(dir)}: ${reason}`);
  process.stdout.write(`${lines.join("\n")}\n`);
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
        "backups. Otherwise, restore the data and take a new backup first",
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
