import { createHash } from "node:crypto";
import { basename, dirname, resolve } from "node:path";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { shellWord } from "../../node/shellWord.ts";
import { fileError } from "../../node/textFile.ts";
import {
  describeBackup,
  groupHistories,
  readCatalog,
  type Catalog,
  type History,
} from "../transfer/backupHistories.ts";
import { hasLostFiles, loadBackup, matchesChecksum } from "../transfer/backupIntegrity.ts";
import { listBackups } from "../transfer/backupNames.ts";
import { clientZnodes } from "../transfer/fingerprint.ts";
import { countText, withProgress } from "../transfer/progressLine.ts";
import { findExpendable, removeBackup } from "./removeOld.ts";

async function loadCatalog(parent: string): Promise<Catalog> {
  const all = await listBackups(parent).catch((error: unknown) => {
    throw fileError(`${parent} cannot be read`, error);
  });
  if (all.length === 0) throw new ZabraError(`${parent} has no backups`, "", { code: "FAILED" });
  return withProgress(`reading ${parent}`, () => readCatalog(all));
}

/** Implements `zabra backup --list`. */
export async function printBackups(parent: string): Promise<void> {
  const { backups, unreadable } = await loadCatalog(parent);
  const histories = groupHistories(backups);
  const lines: string[] = [];
  for (const [index, history] of histories.entries()) {
    lines.push(`History ${index + 1} of ${histories.length}, newest backup first:`);
    for (const backup of history) lines.push(`  ${await describeBackup(backup)}`);
  }
  for (const { folder, reason } of unreadable) lines.push(`Unreadable: ${shellWord(folder)}: ${reason}`);
  process.stdout.write(`${lines.join("\n")}\n`);
}

/**
 * Returns the command that deletes a backup. The chart's backup job sets the environment variable to a
 * `kubectl` command, in which `{}` is the placeholder for the backup.
 */
export function formatDeleteCommand(parent: string, folder: string): string {
  const template = process.env["ZABRA_DELETE_BACKUP_COMMAND"];
  if (template !== undefined) return template.split("{}").join(shellWord(folder));
  return `zabra backup ${shellWord(parent)} --delete-backup ${shellWord(folder)}`;
}

/** Returns the directory of the backup with the given name or path. */
function findFolder({ backups, unreadable }: Catalog, parent: string, backup: string): string {
  const isInParent = backup === basename(backup) || dirname(resolve(backup)) === resolve(parent);
  const found = [...backups, ...unreadable].find(({ folder }) => basename(folder) === basename(backup));
  if (isInParent && found !== undefined) return found.folder;
  throw new ZabraError(
    `${backup} is not a backup in ${parent}`,
    `zabra backup ${shellWord(parent)} --list shows the backups`,
  );
}

async function removeAndReport(folder: string): Promise<void> {
  await removeBackup(folder);
  process.stderr.write(`removed ${folder}\n`);
}

/** Implements `zabra backup --delete-backup`. */
export async function deleteBackup(parent: string, backup: string, isForced = false): Promise<void> {
  const catalog = await loadCatalog(parent);
  const folder = findFolder(catalog, parent, backup);
  const history = groupHistories(catalog.backups).find((all) => all.some((each) => each.folder === folder));
  if (!isForced) {
    if (history === undefined) await verifyNewest(catalog);
    else if (!(await findExpendable(history)).some((each) => each.folder === folder))
      throw new ZabraError(
        `${backup} is the last good backup of its history, so nothing was deleted`,
        "to delete it anyway, add --force",
        { code: "FAILED" },
      );
  }
  await removeAndReport(folder);
}

/**
 * Implements `zabra backup --delete-history`.
 *
 * @param backup The name or path of any backup in the history. If that backup is unreadable, no other backup
 *   is deleted.
 */
export async function deleteHistory(parent: string, backup: string, isForced = false): Promise<void> {
  const catalog = await loadCatalog(parent);
  const folder = findFolder(catalog, parent, backup);
  const histories = groupHistories(catalog.backups);
  const history = histories.find((all) => all.some((each) => each.folder === folder));
  if (history !== undefined && history === histories[0])
    throw new ZabraError(
      `${backup} belongs to the same history as the newest backup, so nothing was deleted`,
      "after a restore from files, this history continues, and retention deletes its old backups. " +
        "Otherwise restore the data and take a new backup first",
      { code: "FAILED" },
    );
  if (!isForced) {
    const znodes = await verifyNewest(catalog);
    if (history !== undefined) await withProgress("comparing backups", () => checkRestored(history, znodes));
  }
  // Delete the newest backup last, because it links the other backups into one history.
  for (const each of history?.toReversed() ?? [{ folder }]) await removeAndReport(each.folder);
}

/** Returns a hash of the path and data of each persistent znode in a backup. */
async function hashZnodes(folder: string): Promise<Set<string>> {
  const { tree } = (await loadBackup(folder)).state;
  const hashes = new Set<string>();
  for (const [path, ref] of clientZnodes(tree))
    if (tree.ownerKind(ref) !== "normal")
      hashes.add(
        createHash("sha256")
          .update(`${path}\0`)
          .update(tree.data(ref) ?? "")
          .digest("base64"),
      );
  return hashes;
}

/** Returns the znodes of the newest backup, as `hashZnodes` does. Rejects if that backup is unusable. */
async function verifyNewest({ backups }: Catalog): Promise<Set<string>> {
  const newest = backups.at(0);
  try {
    if (newest === undefined) throw new Error("no backup is readable");
    const { folder, record } = newest;
    if (record.isEmpty) throw new Error(`${folder} is empty`);
    if (!record.isExact) throw new Error(`${folder} has a digest mismatch`);
    if (await hasLostFiles(folder, record)) throw new Error(`${folder} is incomplete`);
    if (!(await matchesChecksum(folder, record))) throw new Error(`${folder} is corrupt`);
    return await withProgress("verifying the newest backup", () => hashZnodes(folder));
  } catch (error) {
    throw new ZabraError(
      `the newest backup is unusable, so nothing was deleted: ${errorText(error)}`,
      "restore the data if necessary, and take a new backup first",
      { code: "FAILED", cause: error },
    );
  }
}

/** Rejects unless `current` contains every persistent znode from the newest intact backup of a history. */
async function checkRestored(history: History, current: ReadonlySet<string>): Promise<void> {
  for (const { folder, record } of history) {
    if (record.isEmpty || !(await matchesChecksum(folder, record))) continue;
    const znodes = await hashZnodes(folder);
    const missing = [...znodes].filter((znode) => !current.has(znode)).length;
    if (missing === 0) return;
    throw new ZabraError(
      `${folder} may not have been restored, so nothing was deleted: ${countText(missing)} of its ` +
        `${countText(znodes.size)} persistent znodes are missing or different in the newest backup`,
      "restore it and take a new backup first. If you are sure that you no longer need its data, add --force",
      { code: "FAILED" },
    );
  }
  throw new ZabraError(
    `no backup of the history of ${history[0].folder} can be verified, so nothing was deleted`,
    "check the permissions of its files. If you are sure that you no longer need its data, add --force",
    { code: "FAILED" },
  );
}
