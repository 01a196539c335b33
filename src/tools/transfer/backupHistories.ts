import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { basename } from "node:path";
import { formatHex } from "../../../protocol/longs.ts";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { shellWord } from "../../shell/shellWord.ts";
import { hasLostFiles, loadBackup, matchesChecksum } from "./backupIntegrity.ts";
import type { NamedBackup } from "./backupNames.ts";
import { hashFiles, measureFiles, type BackupRecord } from "./backupRecord.ts";
import { findEvidence, isEmptyTree, takeFingerprint } from "./fingerprint.ts";
import { countText, sayProgress } from "./progressLine.ts";
import type { StoredState } from "./storedState.ts";

export interface RecordedBackup extends NamedBackup {
  readonly record: BackupRecord;
}

/** Backups of which each continues the one before it, newest first. It has at least one. */
export type History = readonly RecordedBackup[];

/** The backups of a directory, newest first. */
export interface Catalog {
  readonly backups: readonly RecordedBackup[];
  readonly unreadable: readonly { readonly folder: string; readonly reason: string }[];
}

/** Groups backups into histories. The history of the newest backup comes first. */
export function groupHistories(lastFirst: readonly RecordedBackup[]): History[] {
  const groups: { ids: Set<string>; backups: RecordedBackup[] }[] = [];
  for (const backup of lastFirst) {
    const { history, continues } = backup.record;
    let group = groups.find(({ ids }) => ids.has(history));
    if (group === undefined) {
      group = { ids: new Set([history]), backups: [] };
      groups.push(group);
    }
    group.backups.push(backup);
    for (const id of continues) group.ids.add(id);
  }
  return groups.map(({ backups }) => orderByZxid(backups));
}

/**
 * Numbers restart in a new directory, so backups that are copied back into it can have higher numbers than
 * newer ones. The first backup links the others, and empty backups may be of any ensemble, so neither moves.
 */
function orderByZxid([last, ...earlier]: History): History {
  const withData = earlier
    .filter(({ record }) => !record.isEmpty)
    .toSorted((one, other) => Number(other.record.zxid - one.record.zxid));
  let next = 0;
  return [last, ...earlier.map((backup) => (backup.record.isEmpty ? backup : withData[next++]))];
}

export function hasData(history: History): boolean {
  return history.some(({ record }) => !record.isEmpty);
}

function createId(seed: readonly (string | number | bigint | undefined)[]): string {
  return createHash("sha256").update(seed.join(" ")).digest("hex").slice(0, 16);
}

/** A loaded backup that needs a record. */
export interface LoadedBackup {
  readonly state: StoredState;
  /** The state has every transaction up to this one. */
  readonly sureZxid: bigint;
  /** The directory with its snapshots and logs. */
  readonly data: string;
  readonly number: number;
  /** Makes the ID of a new history unique. */
  readonly name: string;
  /** Whether to reject a state that has already begun a history. */
  readonly rejectsStale?: boolean;
}

/** Creates the record of a backup, and finds out which of the histories of the older backups it continues. */
export async function createRecord(
  { state, sureZxid, data, number, name, rejectsStale = false }: LoadedBackup,
  older: readonly RecordedBackup[],
): Promise<BackupRecord> {
  const fingerprint = takeFingerprint(state, sureZxid);
  const isEmpty = isEmptyTree(state.tree);
  // A snapshot without a digest only knows the zxid of its newest znode.
  const current = { ...state, zxid: sureZxid > state.zxid ? sureZxid : state.zxid };
  let history: string | undefined;
  const continues: string[] = [];
  for (const group of groupHistories(older)) {
    const [newest] = group;
    const ids = group.map(({ record }) => record.history);
    const evidence = await findEvidence(newest.record, current, data);
    // After a rollback, both branches share old znodes, and new writes erase the contradictions over time.
    // So only the most recent history that matches is accepted on shared znodes alone.
    if (evidence === "lastWrite" || (evidence === "shared" && history === undefined)) {
      if (hasData(group)) history ??= newest.record.history;
      continues.push(...ids);
    }
    // A history without data has nothing to lose. Usually it is the beginning of this one.
    if (!hasData(group)) continues.push(...ids);
  }
  // Empty backups in a row share an ID, which keeps `continues` short.
  if (isEmpty) history ??= continues.at(0);
  const existing = new Set(older.map(({ record }) => record.history));
  if (history === undefined && rejectsStale && !isEmpty && hasData(older)) {
    // A stale source would begin another history after each backup of a current source, and fill the volume.
    history = createId([sureZxid, ...fingerprint.marks.flatMap(({ mzxid, mtimeMs }) => [mzxid, mtimeMs])]);
    if (existing.has(history))
      throw new ZabraError(
        `the data directory is stale: it is still at ${formatHex(sureZxid)}, and newer backups have later writes, so no backup was taken or deleted`,
        "start its server or back up another member, or omit --keep and --keep-days to copy the data as it is",
        { code: "FAILED" },
      );
  }
  // The ID must be reproducible, because the record of an earlier release's backup may not be writable.
  history ??= createId([name, number, sureZxid, fingerprint.marks.at(0)?.ctimeMs]);
  return {
    number,
    history,
    continues: [...new Set(continues)].filter((id) => id !== history && existing.has(id)),
    nodeCount: state.tree.nodeCount,
    isEmpty,
    isExact: state.isExact,
    bytes: await measureFiles(data),
    checksum: await hashFiles(data),
    ...fingerprint,
  };
}

/**
 * Gives every backup a record. Backups of earlier releases lack one, and are loaded one at a time.
 *
 * @param onCreated Can store a new record, so that the backup does not have to be loaded again.
 */
export async function readCatalog(
  lastFirst: readonly NamedBackup[],
  onCreated?: (folder: string, record: BackupRecord) => Promise<void>,
): Promise<Catalog> {
  const backups: RecordedBackup[] = [];
  const unreadable: { folder: string; reason: string }[] = [];
  for (const [index, backup] of [...lastFirst.entries()].toReversed()) {
    const { folder } = backup;
    let { record } = backup;
    if (record === null) {
      sayProgress(`reading ${folder}`);
      try {
        record = await rebuildRecord(backup, backups);
      } catch (error) {
        // A concurrent run may have deleted the backup.
        if (existsSync(folder)) unreadable.unshift({ folder, reason: errorText(error) });
        continue;
      }
      // Only the immediate successor counts, because a backup in between may be of an abandoned branch.
      if (index > 0) record = await rejoinHistory(record, lastFirst[index - 1], lastFirst);
      await onCreated?.(folder, record);
    }
    backups.unshift({ ...backup, record });
  }
  return { backups, unreadable };
}

async function rebuildRecord(
  { folder, number }: NamedBackup,
  older: readonly RecordedBackup[],
): Promise<BackupRecord> {
  const { state, data } = await loadBackup(folder);
  return createRecord({ state, sureZxid: state.zxid, data, number, name: basename(folder) }, older);
}

/** The oldest backup of a history loses the history's ID with its record. Its successor still has that ID. */
async function rejoinHistory(
  record: BackupRecord,
  successor: NamedBackup,
  all: readonly NamedBackup[],
): Promise<BackupRecord> {
  if (successor.record === null || record.isEmpty) return record;
  const { history, continues, zxid } = successor.record;
  const knownIds = [...continues, ...all.map((backup) => backup.record?.history)];
  if (knownIds.includes(record.history)) return record;
  // An unreadable successor is no evidence.
  const evidence = await loadBackup(successor.folder)
    .then(({ state, data }) => findEvidence(record, { ...state, zxid }, data))
    .catch(() => "none");
  return evidence === "none"
    ? record
    : { ...record, history, continues: [...record.continues, record.history] };
}

/** Returns one line about a backup. It begins with the argument that selects the backup. */
export async function describeBackup(
  { folder, timeMs, record }: RecordedBackup,
  options = "",
): Promise<string> {
  const { zxid, nodeCount, isEmpty, isExact } = record;
  const time = new Date(timeMs).toISOString().replace(".000", "");
  let fault = "";
  if (await hasLostFiles(folder, record)) fault = ", INCOMPLETE";
  else if (!(await matchesChecksum(folder, record))) fault = ", CORRUPT";
  const notes = `${fault}${isEmpty ? ", EMPTY" : ""}${isExact ? "" : ", digest mismatch"}`;
  return `${shellWord(folder)}${options}  taken ${time}, zxid ${formatHex(zxid)}, ${countText(nodeCount)} znodes${notes}`;
}
