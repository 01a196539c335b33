import { basename, dirname, resolve } from "node:path";
import { ZabraError } from "../../core/zabraError.ts";
import { shellWord } from "../../shell/shellWord.ts";
import { fileError } from "../../shell/textFile.ts";
import {
  describeBackup,
  groupHistories,
  hasData,
  readCatalog,
  type Catalog,
} from "../transfer/backupHistories.ts";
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
  const lines = histories.flatMap((history, index) => [
    `History ${index + 1} of ${histories.length}, newest backup first:`,
    ...history.map((backup) => `  ${describeBackup(backup)}`),
  ]);
  for (const { folder, reason } of unreadable) lines.push(`Unreadable: ${shellWord(folder)}: ${reason}`);
  process.stdout.write(`${lines.join("\n")}\n`);
}

/**
 * `zabra backup --delete-history`.
 *
 * @param backup The name or path of any backup of the history.
 */
export async function deleteHistory(parent: string, backup: string): Promise<void> {
  const histories = groupHistories((await loadCatalog(parent)).backups, "certain");
  const isInParent = backup === basename(backup) || dirname(resolve(backup)) === resolve(parent);
  const history = histories.find((each) => each.some(({ folder }) => basename(folder) === basename(backup)));
  if (!isInParent || history === undefined)
    throw new ZabraError(
      `--delete-history ${backup} is not a readable backup in ${parent}`,
      `zabra backup ${shellWord(parent)} --list shows the backups`,
    );
  if (!histories.some((other) => other !== history && hasData(other)))
    throw new ZabraError(
      `no other history in ${parent} has data, so nothing was deleted`,
      "restore the data and take a new backup first",
      { code: "FAILED" },
    );
  // The newest backup links the others, so it goes last.
  for (const { folder } of history.toReversed()) {
    await removeBackup(folder);
    process.stderr.write(`removed ${folder}\n`);
  }
}
