import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { readRecord, type BackupRecord } from "./backupRecord.ts";

/** A backup's directory is named after its timestamp, such as 2030-05-01T14-30-00Z. */
const pattern = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\dZ)$/;

export interface NamedBackup {
  readonly folder: string;
  /** The timestamp in the directory name, according to the clock of the host that took the backup. */
  readonly timeMs: number;
  /** See `BackupRecord`. 0 if unknown. */
  readonly number: number;
  /** Null for a backup from an earlier release. */
  readonly record: BackupRecord | null;
}

export function backupName(timeMs: number): string {
  return `${new Date(timeMs).toISOString().slice(0, 19).replaceAll(":", "-")}Z`;
}

/** Parses the timestamp in a backup name, in ms since 1970. Returns null if it is not a backup name. */
export function backupTime(name: string): number | null {
  const found = pattern.exec(name);
  const timeMs = found === null ? NaN : Date.parse(`${found[1]}:${found[2]}:${found[3]}`);
  return Number.isNaN(timeMs) ? null : timeMs;
}

/**
 * Lists the complete backups in a directory, most recently taken first, even if a clock was wrong. Backups
 * from releases that wrote no record are treated as the oldest and are ordered by name.
 */
export async function listBackups(parent: string): Promise<NamedBackup[]> {
  const entries = await readdir(parent, { withFileTypes: true });
  const backups = entries.flatMap((entry): NamedBackup[] => {
    const timeMs = entry.isDirectory() ? backupTime(entry.name) : null;
    if (timeMs === null) return [];
    const folder = join(parent, entry.name);
    const { number, record } = readRecord(folder);
    return [{ folder, timeMs, number, record }];
  });
  return backups
    .map((backup) => (backup.number === 0 && backup.record === null ? inferNumber(backup, backups) : backup))
    .toSorted((one, other) => other.number - one.number || other.timeMs - one.timeMs);
}

/**
 * Infers the number of a backup without a record. Every backup run fills in the records of older backups, so
 * a later backup without a record must have lost it.
 */
function inferNumber(backup: NamedBackup, all: readonly NamedBackup[]): NamedBackup {
  const earlier = all.filter(({ record, timeMs }) => record !== null && timeMs < backup.timeMs);
  return { ...backup, number: earlier.reduce((highest, { number }) => Math.max(highest, number), 0) };
}

/**
 * Tolerance for timestamps in the future. Backups taken within the same second are named after the following
 * seconds.
 */
const clockSlackMs = 60_000;

export function isToCome({ timeMs }: NamedBackup, nowMs: number): boolean {
  return timeMs > nowMs + clockSlackMs;
}

/**
 * Returns a message if a backup's name shows that a clock was wrong when it was taken, or null if all names
 * are consistent.
 */
export function clockFault(lastFirst: readonly NamedBackup[], nowMs: number): string | null {
  const toCome = lastFirst.find((backup) => isToCome(backup, nowMs));
  if (toCome !== undefined) return `${toCome.folder} is named after a time to come, so a clock was wrong`;
  const at = lastFirst.findIndex(({ timeMs }, i) => i > 0 && timeMs > lastFirst[i - 1].timeMs + clockSlackMs);
  if (at === -1) return null;
  return `${lastFirst[at].folder} is older than ${lastFirst[at - 1].folder}, and named after a later time, so a clock was wrong`;
}
