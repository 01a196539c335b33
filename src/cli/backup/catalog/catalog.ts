import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { basename, join } from "node:path";
import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import type { StorageDirs } from "../../../core/storage/findDataFiles.ts";
import { quoteShellArg } from "../../../node/shellQuote.ts";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import { ZabraError } from "../../../util/zabraError.ts";
import { findDataDir, loadDataDir } from "../../storedData/dataDirLoader.ts";
import type { StoredState } from "../../storedData/snapshotLoader.ts";
import { formatCount, setProgress } from "../../terminal/progress.ts";
import {
  getTotalFileSize,
  hashFiles,
  hasMissingFiles,
  matchesChecksum,
  readRecord,
  type BackupRecord,
} from "./backupJson.ts";
import { computeFingerprint, findLineageEvidence, isEmptyTree } from "./historyFingerprint.ts";

/**
 * Returns an error message if `state`, loaded from all of a backup's files, ends before the recorded zxid.
 */
export function checkCompleteness(dir: string, state: StoredState): string | null {
  const { zxid } = readRecord(dir);
  if (state.zxid >= zxid) return null;
  return `${dir} is incomplete: it was taken at ${formatHex(zxid)}, but its data ends at ${formatHex(state.zxid)}`;
}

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

export interface BackupEntry {
  readonly dir: string;
  /** The timestamp in the directory name, according to the clock of the host that took the backup. */
  readonly timeMs: number;
  /** The backup's sequence number (see `BackupRecord`), or 0 if unknown. */
  readonly number: number;
  /** The contents of `backup.json`, or null for a backup from an earlier release. */
  readonly record: BackupRecord | null;
}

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

export interface RecordedBackup extends BackupEntry {
  readonly record: BackupRecord;
}

/**
 * A nonempty list of backups, newest first, in which each backup descends from the next older backup.
 */
export type BackupHistory = readonly RecordedBackup[];

/** The backups in a directory, newest first. */
export interface BackupCatalog {
  readonly backups: readonly RecordedBackup[];
  readonly unreadable: readonly { readonly dir: string; readonly reason: string }[];
}

/** Groups backups into histories. The history of the newest backup comes first. */
export function groupHistories(backupsNewestFirst: readonly RecordedBackup[]): BackupHistory[] {
  const historyGroups: { ids: Set<string>; backups: RecordedBackup[] }[] = [];
  for (const backup of backupsNewestFirst) {
    const { history: historyId, continues: continuedIds } = backup.record;
    let historyGroup = historyGroups.find(({ ids }) => ids.has(historyId));
    if (historyGroup === undefined) {
      historyGroup = { ids: new Set([historyId]), backups: [] };
      historyGroups.push(historyGroup);
    }
    historyGroup.backups.push(backup);
    for (const id of continuedIds) historyGroup.ids.add(id);
  }
  return historyGroups.map(({ backups }) => orderByZxid(backups));
}

/**
 * Sorts a history by zxid, because sequence numbers are unreliable for backups copied from another directory.
 * The newest backup stays first because its record links the older backups into one history. Empty backups
 * are not moved, because they may belong to any ensemble.
 */
function orderByZxid([newestBackup, ...olderBackups]: BackupHistory): BackupHistory {
  const nonEmptyBackups = olderBackups
    .filter(({ record }) => !record.isEmpty)
    .toSorted((a, b) => Number(b.record.zxid - a.record.zxid));
  let nextIndex = 0;
  return [
    newestBackup,
    ...olderBackups.map((backup) => (backup.record.isEmpty ? backup : nonEmptyBackups[nextIndex++])),
  ];
}

export function hasData(history: BackupHistory): boolean {
  return history.some(({ record }) => !record.isEmpty);
}

function createHistoryId(seed: readonly (string | number | bigint | undefined)[]): string {
  return createHash("sha256").update(seed.join(" ")).digest("hex").slice(0, 16);
}

/** The input to `createRecord`. */
interface LoadedBackup {
  readonly state: StoredState;
  /** The state is guaranteed to include every transaction up to this zxid. */
  readonly completeZxid: bigint;
  /** The directory that contains the backup's snapshots and logs. */
  readonly dataDir: string;
  readonly number: number;
  /** The backup's directory name, used to make the ID of a new history unique. */
  readonly name: string;
  /**
   * Whether to reject the backup if its source is stale and an identical state has already been backed up.
   */
  readonly shouldRejectStale?: boolean;
}

/** Creates the record for a backup, and determines which existing histories the backup descends from. */
export async function createRecord(
  { state, completeZxid, dataDir, number: sequenceNumber, name, shouldRejectStale = false }: LoadedBackup,
  olderBackups: readonly RecordedBackup[],
): Promise<BackupRecord> {
  const fingerprint = computeFingerprint(state, completeZxid);
  const isEmpty = isEmptyTree(state.tree);
  // For a snapshot without a digest, only the zxid of the newest znode is known.
  const currentState = { ...state, zxid: completeZxid > state.zxid ? completeZxid : state.zxid };
  let historyId: string | undefined;
  const continuedIds: string[] = [];
  for (const historyGroup of groupHistories(olderBackups)) {
    const [newestBackup] = historyGroup;
    const historyIds = historyGroup.map(({ record }) => record.history);
    const evidence = await findLineageEvidence(newestBackup.record, currentState, dataDir);
    // After a rollback, both branches share old znodes, and new writes gradually erase the differences.
    // Therefore, accept `shared` evidence only for the most recent matching history.
    if (evidence === "lastWrite" || (evidence === "shared" && historyId === undefined)) {
      if (hasData(historyGroup)) historyId ??= newestBackup.record.history;
      continuedIds.push(...historyIds);
    }
    // Always merge a history of empty backups: no data can be lost, and such backups usually precede the
    // first write to the same ensemble.
    if (!hasData(historyGroup)) continuedIds.push(...historyIds);
  }
  // Consecutive empty backups share an ID, which keeps `continuedIds` short.
  if (isEmpty) historyId ??= continuedIds.at(0);
  const existingIds = new Set(olderBackups.map(({ record }) => record.history));
  if (historyId === undefined && shouldRejectStale && !isEmpty && hasData(olderBackups)) {
    // Derive the ID from the state alone, so that a repeated backup of a stale source can be detected.
    // Otherwise, alternating between a stale and an up-to-date source would keep starting new histories and
    // fill the volume.
    historyId = createHistoryId([
      completeZxid,
      ...fingerprint.marks.flatMap(({ mzxid, mtimeMs }) => [mzxid, mtimeMs]),
    ]);
    if (existingIds.has(historyId))
      throw new ZabraError(
        `the data directory is stale: it is still at ${formatHex(completeZxid)}, but existing backups ` +
          "contain later writes; no backup was taken or deleted",
        "start the server that owns the directory, back up another member, or omit --keep and " +
          "--keep-days to back up the data anyway",
        { code: "FAILED" },
      );
  }
  // The ID must be deterministic: if the record for a backup from an earlier release cannot be written, the
  // record is rebuilt on every run.
  historyId ??= createHistoryId([name, sequenceNumber, completeZxid, fingerprint.marks.at(0)?.ctimeMs]);
  return {
    number: sequenceNumber,
    history: historyId,
    continues: [...new Set(continuedIds)].filter((id) => id !== historyId && existingIds.has(id)),
    nodeCount: state.tree.nodeCount,
    isEmpty,
    isExact: state.isExact,
    bytes: await getTotalFileSize(dataDir),
    checksum: await hashFiles(dataDir),
    ...fingerprint,
  };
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
