import type { StorageFolders } from "../../core/storage/findFiles.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { wallMs } from "../../node/realTime.ts";
import { shellWord } from "../../node/shellWord.ts";
import { describeBackup, groupHistories, readCatalog, type History } from "./backupHistories.ts";
import { clockFault, listBackups, type NamedBackup } from "./backupNames.ts";
import { findTime } from "./findTime.ts";
import { dataFolderIn, hasLogs, type LoadEvents } from "./loadFolder.ts";
import { momentText, type Moment } from "./toolWords.ts";

/** A backup, and how far to replay its logs. */
export interface Choice<Backup = NamedBackup> {
  readonly backup: Backup;
  readonly until: Moment | undefined;
}

/**
 * Chooses the newest backup of a directory, or the one for a point in time. Rejects with a `ZabraError` that
 * lists the candidates if the backups belong to more than one history.
 */
export async function chooseBackup(
  parent: string,
  until: Moment | undefined,
  events: LoadEvents,
): Promise<Choice> {
  const listed = await listBackups(parent);
  if (listed.length === 0) throw failure(`${parent} has no data of a server, and no backup`);
  const all = listed.length > 1 ? await findOnlyHistory(parent, listed, until, events) : listed;
  const choice = await chooseInHistory(all, until);
  if (choice === null)
    throw failure(
      `${parent} has no backup that leads to ${momentText(until ?? { zxid: 0n })}`,
      `choose a later time; zabra backup ${shellWord(parent)} --list shows the backups`,
    );
  const { folder } = choice.backup;
  const fault = clockFault(all, wallMs());
  if (fault !== null) events.warn(`${fault}; backups count in the order in which they were taken`);
  if (until === undefined || choice.until !== undefined) events.warn(`taking ${folder}`);
  // Backup names have a resolution of one second.
  else if (choice.backup !== all[0] || ("timeMs" in until && until.timeMs <= choice.backup.timeMs + 1000))
    events.warn(`no logs lead to ${momentText(until)}; taking the last backup before, ${folder}`);
  else
    events.doubt(
      `${momentText(until)} is later than the newest backup, ${folder}, which lacks the writes in between; omit --time to use it`,
    );
  return choice;
}

/** Returns the backups to choose from, newest first. Rejects if they belong to several histories. */
async function findOnlyHistory(
  parent: string,
  all: readonly NamedBackup[],
  until: Moment | undefined,
  events: LoadEvents,
): Promise<readonly NamedBackup[]> {
  const { backups, unreadable } = await readCatalog(all);
  const histories = groupHistories(backups);
  if (histories.length === 1 && unreadable.length === 0) return histories[0];
  for (const { folder, reason } of unreadable) events.warn(`${folder} is unreadable: ${reason}`);
  if (histories.length === 0) return all;
  const lines = await Promise.all(histories.map((history) => describeCandidate(history, until)));
  // Print the list separately, because error messages are limited to one line.
  events.warn(["The candidates, one for each history, newest first:", ...lines].join("\n"));
  const advice = `pass one of the candidates above instead of ${shellWord(parent)}`;
  if (histories.length > 1)
    throw failure(
      `${parent} has backups of ${histories.length} histories, as after a data loss or a rollback, so the newest backup may be the wrong one`,
      `${advice}; zabra backup ${shellWord(parent)} --list shows all backups`,
    );
  events.doubt(
    `an unreadable backup may belong to a lost history, so the newest backup may be the wrong one; ${advice}`,
  );
  return all;
}

async function describeCandidate(history: History, until: Moment | undefined): Promise<string> {
  const choice = await chooseInHistory(history, until);
  if (choice === null) return `  ${await describeBackup(history[0])} (this history begins after that time)`;
  const moment = choice.until;
  const option = moment === undefined ? "" : ` --${"zxid" in moment ? "zxid" : "time"} ${momentText(moment)}`;
  return `  ${await describeBackup(choice.backup, option)}`;
}

/**
 * Chooses the backup for a point in time. Prefers a later backup whose logs can be replayed up to that time,
 * and falls back to the last backup before it. Returns null if there is neither.
 */
async function chooseInHistory<Backup extends NamedBackup>(
  lastFirst: readonly Backup[],
  until: Moment | undefined,
): Promise<Choice<Backup> | null> {
  if (until === undefined || "zxid" in until) return { backup: lastFirst[0], until };
  const { timeMs } = until;
  // If a clock was wrong, ignore the names and use the first backup that has a transaction after the target
  // time.
  const areNamesRight = clockFault(lastFirst, wallMs()) === null;
  // Backup names omit milliseconds, so a backup from the same second may also be later than the target time.
  const later = lastFirst.filter((each) => each.timeMs >= timeMs).toReversed();
  const sameSecond = lastFirst.filter((each) => each.timeMs < timeMs && timeMs - each.timeMs < 1000);
  for (const backup of areNamesRight ? [...later, ...sameSecond] : lastFirst.toReversed()) {
    const folders = await findBackupFolders(backup.folder);
    if (!(await hasLogs(folders.logs))) continue;
    if (areNamesRight || (await findTime(folders, timeMs)).isPassed) return { backup, until };
  }
  const before = lastFirst.find((each) => each.timeMs <= timeMs);
  return before === undefined ? null : { backup: before, until: undefined };
}

export async function findBackupFolders(folder: string): Promise<StorageFolders> {
  const found = (await dataFolderIn(folder)) ?? folder;
  return { snapshots: found, logs: found };
}

function failure(reason: string, advice = ""): ZabraError {
  return new ZabraError(reason, advice, { code: "FAILED" });
}
