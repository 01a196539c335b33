import { basename, dirname, resolve } from "node:path";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { shellWord } from "../../shell/shellWord.ts";
import { fileError } from "../../shell/textFile.ts";
import {
  describeBackup,
  groupHistories,
  readCatalog,
  type Catalog,
  type RecordedBackup,
} from "../transfer/backupHistories.ts";
import { hasLostFiles, loadBackup } from "../transfer/backupIntegrity.ts";
import { listBackups } from "../transfer/backupNames.ts";
import { withProgress } from "../transfer/progressLine.ts";
import { removeBackup } from "./removeOld.ts";

async function loadCatalog(parent: string): Promise<Catalog> {
  const all = await listBackups(parent).catch((error: unknown) => {
    throw fileError(`${parent} cannot be read`, error);
  });
  if (all.length === 0) throw new ZabraError(`${parent} has no backups`, "", { code: "FAILED" });
  return withProgress(`reading ${parent}`, () => readCatalog(all));
}

/** `zabra backup --list`. */
export async function printBackups(parent: string): Promise<void> {
  const { backups, unreadable } = await loadCatalog(parent);
  const histories = groupHistories(backups, "certain");
  const lines: string[] = [];
  for (const [index, history] of histories.entries()) {
    lines.push(`History ${index + 1} of ${histories.length}, newest backup first:`);
    for (const backup of history) lines.push(`  ${await describeBackup(backup)}`);
  }
  for (const { folder, reason } of unreadable) lines.push(`Unreadable: ${shellWord(folder)}: ${reason}`);
  process.stdout.write(`${lines.join("\n")}\n`);
}

/**
 * `zabra backup --delete-history`.
 *
 * @param backup The name or path of any backup of the history. An unreadable backup is deleted alone.
 */
export async function deleteHistory(parent: string, backup: string): Promise<void> {
  const { backups, unreadable } = await loadCatalog(parent);
  const histories = [...groupHistories(backups, "certain"), ...unreadable.map((each) => [each])];
  const isInParent = backup === basename(backup) || dirname(resolve(backup)) === resolve(parent);
  const history = histories.find((each) => each.some(({ folder }) => basename(folder) === basename(backup)));
  if (!isInParent || history === undefined)
    throw new ZabraError(
      `--delete-history ${backup} is not a backup in ${parent}`,
      `zabra backup ${shellWord(parent)} --list shows the backups`,
    );
  const newest = backups.at(0);
  if (history.some((each) => each === newest))
    throw new ZabraError(
      `${backup} belongs to the same history as the newest backup, so nothing was deleted`,
      "after a restore from files, this history continues, and retention deletes its old backups. " +
        "Otherwise restore the data and take a new backup first",
      { code: "FAILED" },
    );
  const problem = await withProgress("verifying the newest backup", () => findProblem(newest));
  if (problem !== null)
    throw new ZabraError(
      `the newest backup is unusable, so nothing was deleted: ${problem}`,
      "restore the data if necessary, and take a new backup first",
      { code: "FAILED" },
    );
  // The newest backup links the others, so it goes last.
  for (const { folder } of history.toReversed()) {
    await removeBackup(folder);
    process.stderr.write(`removed ${folder}\n`);
  }
}

/** Returns the reason why a backup could not restore any data, or null. */
async function findProblem(backup: RecordedBackup | undefined): Promise<string | null> {
  if (backup === undefined) return "no backup is readable";
  const { folder, record } = backup;
  if (record.isEmpty) return `${folder} is empty`;
  if (await hasLostFiles(folder, record)) return `${folder} is incomplete`;
  return loadBackup(folder).then(() => null, errorText);
}
