import { createHash } from "node:crypto";
import { basename, dirname, resolve } from "node:path";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { createFileError } from "../../node/textFile.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { formatCount, withProgress } from "../terminal/progress.ts";
import { hasMissingFiles, matchesChecksum } from "./catalog/backupJson.ts";
import {
  describeBackup,
  groupHistories,
  listBackups,
  loadBackup,
  readCatalog,
  type BackupCatalog,
  type BackupHistory,
} from "./catalog/catalog.ts";
import { walkClientZnodes } from "./catalog/historyFingerprint.ts";
import { findDeletableBackups, removeBackup } from "./retention.ts";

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

/** Returns a hash of the path and data of each persistent znode in a backup. */
async function hashZnodes(dir: string): Promise<Set<string>> {
  const { tree } = (await loadBackup(dir)).state;
  const hashes = new Set<string>();
  for (const [path, ref] of walkClientZnodes(tree))
    if (tree.getOwnerKind(ref) !== "normal")
      hashes.add(
        createHash("sha256")
          .update(`${path}\0`)
          .update(tree.getData(ref) ?? "")
          .digest("base64"),
      );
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
      "restore this backup and take a new backup first. If you are sure that you no longer need its " +
        "data, add --force",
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
