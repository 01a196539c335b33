import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { basename } from "node:path";
import { formatHex } from "../../../protocol/longs.ts";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { shellWord } from "../../node/shellWord.ts";
import { hasLostFiles, loadBackup, matchesChecksum } from "./backupIntegrity.ts";
import type { NamedBackup } from "./backupNames.ts";
import { hashFiles, measureFiles, type BackupRecord } from "./backupRecord.ts";
import { findEvidence, isEmptyTree, takeFingerprint } from "./fingerprint.ts";
import { countText, sayProgress } from "./progressLine.ts";
import type { StoredState } from "./storedState.ts";

export interface RecordedBackup extends NamedBackup {
  readonly record: BackupRecord;
}

/** A nonempty chain of backups, newest first, in which each backup continues the next older one. */
export type History = readonly RecordedBackup[];

/** The backups in a directory, newest first. */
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
 * Sorts a history by zxid. Backup numbers restart in a new directory, so old backups that are copied into it
 * can have higher numbers than newer ones. The first entry stays in place because it links the others, and so
 * do empty backups, which may belong to any ensemble.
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
  /** The state is guaranteed to include every transaction up to this zxid. */
  readonly sureZxid: bigint;
  /** The directory that contains the backup's snapshots and logs. */
  readonly data: string;
  readonly number: number;
  /** Makes the ID of a new history unique. */
  readonly name: string;
  /** Whether to reject a state that has already started a history. */
  readonly rejectsStale?: boolean;
}

/** Creates the record for a backup, and determines which histories of the older backups it continues. */
export async function createRecord(
  { state, sureZxid, data, number, name, rejectsStale = false }: LoadedBackup,
  older: readonly RecordedBackup[],
): Promise<BackupRecord> {
  const fingerprint = takeFingerprint(state, sureZxid);
  const isEmpty = isEmptyTree(state.tree);
  // For a snapshot without a digest, only the zxid of the newest znode is known.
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
    // Merging a history without data loses nothing, and it is usually the beginning of this history anyway.
    if (!hasData(group)) continues.push(...ids);
  }
  // Consecutive empty backups share an ID, which keeps `continues` short.
  if (isEmpty) history ??= continues.at(0);
  const existing = new Set(older.map(({ record }) => record.history));
  if (history === undefined && rejectsStale && !isEmpty && hasData(older)) {
    // Otherwise, a stale source would start a new history after each backup of a current source, and fill the
    // volume.
    history = createId([sureZxid, ...fingerprint.marks.flatMap(({ mzxid, mtimeMs }) => [mzxid, mtimeMs])]);
    if (existing.has(history))
      throw new ZabraError(
        `the data directory is stale: it is still at ${formatHex(sureZxid)}, and newer backups have later writes, so no backup was taken or deleted`,
        "start its server or back up another member, or omit --keep and --keep-days to copy the data as it is",
        { code: "FAILED" },
      );
  }
  // The ID must be deterministic, because it may not be possible to write the record for a backup from an
  // earlier release.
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
 * Returns a record for every backup. Backups from earlier releases have none, so they are loaded one at a
 * time to create it.
 *
 * @param onCreated Called with each new record. Storing the record avoids loading the backup again.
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
      // Check only the immediate successor, because an intervening backup may belong to an abandoned branch.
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

/**
 * Recovers the history ID from a backup's successor. The ID is lost if the oldest backup in a history loses
 * its record.
 */
async function rejoinHistory(
  record: BackupRecord,
  successor: NamedBackup,
  all: readonly NamedBackup[],
): Promise<BackupRecord> {
  if (successor.record === null || record.isEmpty) return record;
  const { history, continues, zxid } = successor.record;
  const knownIds = [...continues, ...all.map((backup) => backup.record?.history)];
  if (knownIds.includes(record.history)) return record;
  // An unreadable successor provides no evidence.
  const evidence = await loadBackup(successor.folder)
    .then(({ state, data }) => findEvidence(record, { ...state, zxid }, data))
    .catch(() => "none");
  return evidence === "none"
    ? record
    : { ...record, history, continues: [...record.continues, record.history] };
}

/** Returns a one-line description of a backup, starting with the argument that selects it. */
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
