import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { basename, join } from "node:path";
import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import type { StorageDirs } from "../../../core/storage/findDataFiles.ts";
import { quoteShellArg } from "../../../node/shellQuote.ts";
import { createFileError } from "../../../node/textFile.ts";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import { ZabraError } from "../../../util/zabraError.ts";
import { findDataDir, loadDataDir } from "../../storedData/dataDirLoader.ts";
import type { StoredState } from "../../storedData/snapshotLoader.ts";
import { formatCount, setProgress, withProgress } from "../../terminal/progress.ts";
import {
  checkCompleteness,
  hasMissingFiles,
  matchesChecksum,
  readRecord,
  type BackupEntry,
  type BackupRecord,
  type RecordedBackup,
} from "./backupJson.ts";
import { createRecord, findLineageEvidence, groupHistories } from "./histories.ts";

/** Loads a backup. Rejects if the backup is corrupt or ends before the recorded zxid. */
export async function loadBackup(dir: string): Promise<{ state: StoredState; dataDir: string }> {
  const dataDir = (await findDataDir(dir)) ?? dir;
  const state = await loadDataDir({ snapshots: dataDir, logs: dataDir }, undefined);
  const problem = checkCompleteness(dir, state);
  if (problem !== null) throw new ZabraError(problem, "", { code: "FAILED" });
  return { state, dataDir };
}

/** Matches a backup's directory name, which is a timestamp such as 2030-05-01T14-30-00Z. */
const backupNamePattern = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\dZ)$/;

export function formatBackupName(timeMs: number): string {
  return `${new Date(timeMs).toISOString().slice(0, 19).replaceAll(":", "-")}Z`;
}

/**
 * Parses the timestamp in a backup name and returns it in Unix milliseconds. Returns null if `name` is not a
 * backup name.
 */
export function parseBackupTime(name: string): number | null {
  const match = backupNamePattern.exec(name);
  const timeMs = match === null ? NaN : Date.parse(`${match[1]}:${match[2]}:${match[3]}`);
  return Number.isNaN(timeMs) ? null : timeMs;
}

/**
 * Lists the complete backups in a directory, newest first. They are ordered by sequence number, so clock skew
 * has no effect. Backups from releases that wrote no `backup.json` are treated as the oldest and are ordered
 * by name.
 */
export async function listBackups(backupsDir: string): Promise<BackupEntry[]> {
  const entries = await readdir(backupsDir, { withFileTypes: true });
  const backups = entries.flatMap((entry): BackupEntry[] => {
    const timeMs = entry.isDirectory() ? parseBackupTime(entry.name) : null;
    if (timeMs === null) return [];
    const dir = join(backupsDir, entry.name);
    const { number: sequenceNumber, record } = readRecord(dir);
    return [{ dir, timeMs, number: sequenceNumber, record }];
  });
  return backups
    .map((backup) =>
      backup.number === 0 && backup.record === null ? inferSequenceNumber(backup, backups) : backup,
    )
    .toSorted((a, b) => b.number - a.number || b.timeMs - a.timeMs);
}

/**
 * Infers the sequence number of a backup that has no `backup.json` from the older backups' records. Every run
 * recreates missing records, so if an older backup has a record, this backup's record must have been lost.
 */
function inferSequenceNumber(backup: BackupEntry, allBackups: readonly BackupEntry[]): BackupEntry {
  const olderBackups = allBackups.filter(({ record, timeMs }) => record !== null && timeMs < backup.timeMs);
  return {
    ...backup,
    number: olderBackups.reduce((max, { number: sequenceNumber }) => Math.max(max, sequenceNumber), 0),
  };
}

/**
 * Tolerance for timestamps in the future. If several backups are taken within one second, the later ones get
 * future timestamps to keep their names unique.
 */
const clockToleranceMs = 60_000;

export function isInFuture({ timeMs }: BackupEntry, nowMs: number): boolean {
  return timeMs > nowMs + clockToleranceMs;
}

/**
 * Returns a warning if the timestamp in a backup's name indicates clock skew, or null if all timestamps are
 * consistent.
 */
export function detectClockError(backupsNewestFirst: readonly BackupEntry[], nowMs: number): string | null {
  const futureBackup = backupsNewestFirst.find((backup) => isInFuture(backup, nowMs));
  if (futureBackup !== undefined)
    return `${futureBackup.dir} has a timestamp in the future, which indicates clock skew`;
  const index = backupsNewestFirst.findIndex(
    ({ timeMs }, i) => i > 0 && timeMs > backupsNewestFirst[i - 1].timeMs + clockToleranceMs,
  );
  if (index === -1) return null;
  return (
    `${backupsNewestFirst[index].dir} was taken before ${backupsNewestFirst[index - 1].dir} but has a later ` +
    "timestamp, which indicates clock skew"
  );
}

/** The backups in a directory, newest first. */
export interface BackupCatalog {
  readonly backups: readonly RecordedBackup[];
  readonly unreadable: readonly { readonly dir: string; readonly reason: string }[];
}

/**
 * Returns a record for every backup. Backups from earlier releases have no record, so each of them is loaded
 * in turn to create one.
 *
 * @param onCreated Called with each new record. Storing the record avoids loading the backup again.
 */
export async function readCatalog(
  backupsNewestFirst: readonly BackupEntry[],
  onCreated?: (dir: string, record: BackupRecord) => Promise<void>,
): Promise<BackupCatalog> {
  const backups: RecordedBackup[] = [];
  const unreadableBackups: { dir: string; reason: string }[] = [];
  for (const [index, backup] of [...backupsNewestFirst.entries()].toReversed()) {
    const { dir } = backup;
    let { record } = backup;
    if (record === null) {
      setProgress(`reading ${dir}`);
      try {
        record = await rebuildRecord(backup, backups);
      } catch (error) {
        // A concurrent run may have deleted the backup.
        if (existsSync(dir)) unreadableBackups.unshift({ dir, reason: getErrorMessage(error) });
        continue;
      }
      // Compare only with the immediate successor. Comparing with later backups is unreliable, because an
      // intermediate backup may belong to a branch that was rolled back.
      if (index > 0)
        record = await recoverHistoryId(record, backupsNewestFirst[index - 1], backupsNewestFirst);
      await onCreated?.(dir, record);
    }
    backups.unshift({ ...backup, record });
  }
  return { backups, unreadable: unreadableBackups };
}

async function rebuildRecord(
  { dir, number: sequenceNumber }: BackupEntry,
  olderBackups: readonly RecordedBackup[],
): Promise<BackupRecord> {
  const { state, dataDir } = await loadBackup(dir);
  return createRecord(
    { state, completeZxid: state.zxid, dataDir, number: sequenceNumber, name: basename(dir) },
    olderBackups,
  );
}

/**
 * Recovers a backup's history ID from its immediate successor. This is needed if the oldest backup in a
 * history has lost its record.
 */
async function recoverHistoryId(
  record: BackupRecord,
  successor: BackupEntry,
  allBackups: readonly BackupEntry[],
): Promise<BackupRecord> {
  if (successor.record === null || record.isEmpty) return record;
  const { history: historyId, continues: continuedIds, zxid } = successor.record;
  const knownIds = [...continuedIds, ...allBackups.map((backup) => backup.record?.history)];
  if (knownIds.includes(record.history)) return record;
  // An unreadable successor provides no evidence.
  const evidence = await loadBackup(successor.dir)
    .then(({ state, dataDir }) => findLineageEvidence(record, { ...state, zxid }, dataDir))
    .catch(() => "none");
  return evidence === "none"
    ? record
    : { ...record, history: historyId, continues: [...record.continues, record.history] };
}

/** Returns a one-line description of a backup, starting with the `zabra restore` arguments that select it. */
export async function describeBackup(
  { dir, timeMs, record }: RecordedBackup,
  optionsText = "",
): Promise<string> {
  const { zxid, nodeCount, isEmpty, isExact } = record;
  const time = new Date(timeMs).toISOString().replace(".000", "");
  let integrityNote = "";
  if (await hasMissingFiles(dir, record)) integrityNote = ", INCOMPLETE";
  else if (!(await matchesChecksum(dir, record))) integrityNote = ", CORRUPT";
  const notes = `${integrityNote}${isEmpty ? ", EMPTY" : ""}${isExact ? "" : ", digest mismatch"}`;
  return `${quoteShellArg(dir)}${optionsText}  taken ${time}, zxid ${formatHex(zxid)}, ${formatCount(nodeCount)} znodes${notes}`;
}

export async function findBackupDirs(dir: string): Promise<StorageDirs> {
  const dataDir = (await findDataDir(dir)) ?? dir;
  return { snapshots: dataDir, logs: dataDir };
}

export function createFailure(reason: string, hint = ""): ZabraError {
  return new ZabraError(reason, hint, { code: "FAILED" });
}

export async function loadCatalog(backupsDir: string): Promise<BackupCatalog> {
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

export interface BackupResult {
  readonly dir: string;
  readonly record: BackupRecord;
  /** The zxid of the last transaction included in the backup. */
  readonly zxid: bigint;
  /** The backups that existed before this one. */
  readonly previousCatalog: BackupCatalog;
}
