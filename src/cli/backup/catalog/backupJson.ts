import { createHash, randomUUID } from "node:crypto";
import { readdir, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { formatHex, parseHex } from "../../../../protocol/zxidAndHex.ts";
import { parseLogName, parseSnapshotName } from "../../../core/storage/fileNames.ts";
import { copyFileAccess, dataFileMode } from "../../../node/fileAccess.ts";
import { readTextFile } from "../../../node/textFile.ts";
import { rename } from "../../../server/disk/platformFileOps.ts";
import { isError } from "../../../util/errorInspection.ts";
import { findDataDir } from "../../storedData/dataDirLoader.ts";
import { readFileChunks } from "../../storedData/fileChunks.ts";
import type { StoredState } from "../../storedData/snapshotLoader.ts";
import { syncFile } from "../../storedData/syncFile.ts";

export interface BackupEntry {
  readonly dir: string;
  /** The timestamp in the directory name, according to the clock of the host that took the backup. */
  readonly timeMs: number;
  /** The backup's sequence number (see `BackupRecord`), or 0 if unknown. */
  readonly number: number;
  /** The contents of `backup.json`, or null for a backup from an earlier release. */
  readonly record: BackupRecord | null;
}

export interface RecordedBackup extends BackupEntry {
  readonly record: BackupRecord;
}

/** The stat of one sampled znode. */
export interface ZnodeSample {
  readonly path: string;
  readonly czxid: bigint;
  readonly ctimeMs: number;
  readonly mzxid: bigint;
  readonly mtimeMs: number;
  readonly pzxid: bigint;
  readonly version: number;
  /** The total number of children ever created. */
  readonly childrenCreated: number;
}

/**
 * A summary of a backup's state. It is enough to decide whether a later state descends from that state,
 * without reloading the backup.
 */
export interface Fingerprint {
  /** The state includes every transaction up to this zxid. A fuzzy snapshot also includes some later ones. */
  readonly zxid: bigint;
  readonly root: ZnodeSample;
  /**
   * Samples of the most recently changed znodes, and of persistent top-level znodes, which are rarely
   * deleted.
   */
  readonly marks: readonly ZnodeSample[];
  /** Every znode that changed after this zxid is in `marks`. */
  readonly completeAfter: bigint;
}

/**
 * The contents of `backup.json`, which is stored next to a backup's `version-2` directory. No field depends
 * on an accurate clock.
 */
export interface BackupRecord extends Fingerprint {
  /** A sequence number that increases with each new backup in the same parent directory. */
  readonly number: number;
  /**
   * The ID of the backup's history: the series of backups in which each state descends from the previous
   * state.
   */
  readonly history: string;
  /** The IDs of other histories that the backup descends from. */
  readonly continues: readonly string[];
  readonly nodeCount: number;
  /** Whether the backup contains no persistent znodes created by clients. */
  readonly isEmpty: boolean;
  /** Whether the backup's tree matches its digest. See `StoredState.isExact`. */
  readonly isExact: boolean;
  /** The total size of the backup's snapshots and logs. */
  readonly bytes: number;
  /** The SHA-256 hash of the backup's snapshots and logs. */
  readonly checksum: string;
}

export function getBackupRecordPath(dir: string): string {
  return join(dir, "backup.json");
}

async function listDataFiles(directory: string): Promise<string[]> {
  const names = (await readdir(directory)).filter(
    (name) => (parseSnapshotName(name) ?? parseLogName(name)) !== null,
  );
  return names.toSorted().map((name) => join(directory, name));
}

/** Returns the total size of the snapshots and logs in a directory. */
export async function getTotalFileSize(directory: string): Promise<number> {
  const sizes = (await listDataFiles(directory)).map(async (path) => (await stat(path)).size);
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
}

/** Returns the checksum of the snapshots and logs in a directory. */
export async function hashFiles(directory: string): Promise<string> {
  const hash = createHash("sha256");
  for (const path of await listDataFiles(directory))
    for await (const chunk of readFileChunks(path, "hashing")) hash.update(chunk);
  return hash.digest("hex");
}

/**
 * Writes `backup.json` atomically. The `number`, `zxid` and `marks` fields stay compatible with earlier
 * releases.
 */
export async function writeRecord(dir: string, record: BackupRecord): Promise<void> {
  const fields = { ...record, root: serializeSample(record.root), marks: record.marks.map(serializeSample) };
  const text = JSON.stringify(fields, (_, value: unknown) =>
    typeof value === "bigint" ? formatHex(value) : value,
  );
  const tempPath = `${getBackupRecordPath(dir)}.${randomUUID()}.tmp`;
  try {
    const access = await stat(getBackupRecordPath(dir)).catch(() => null);
    await writeFile(tempPath, `${text}\n`, { mode: dataFileMode });
    await syncFile(tempPath, async ({ fd }) => {
      if (access !== null) await copyFileAccess(fd, access);
    });
    await rename(tempPath, getBackupRecordPath(dir));
  } finally {
    await rm(tempPath, { force: true });
  }
}

function serializeSample({
  path,
  ctimeMs,
  czxid,
  mzxid,
  pzxid,
  mtimeMs,
  version,
  childrenCreated,
}: ZnodeSample): unknown[] {
  return [path, ctimeMs, czxid, mzxid, pzxid, mtimeMs, version, childrenCreated];
}

/**
 * Reads `backup.json`. Earlier releases wrote a partial record or no file at all. In that case, `record` is
 * null, and `number` and `zxid` are 0 if unknown.
 */
export function readRecord(dir: string): { number: number; zxid: bigint; record: BackupRecord | null } {
  let sequenceNumber = 0;
  let zxid = 0n;
  try {
    const fields: Record<string, unknown> = JSON.parse(readTextFile(getBackupRecordPath(dir)));
    sequenceNumber = parseInteger(fields["number"]);
    zxid = parseZxid(fields["zxid"]);
    return { number: sequenceNumber, zxid, record: parseRecord(fields, sequenceNumber) };
  } catch (error) {
    if (!isError(error)) throw error;
    return { number: sequenceNumber, zxid, record: null };
  }
}

function parseRecord(fields: Record<string, unknown>, sequenceNumber: number): BackupRecord | null {
  const { history, checksum } = fields;
  if (typeof history !== "string" || typeof checksum !== "string") return null;
  return {
    number: sequenceNumber,
    history,
    continues: parseArray(fields["continues"]).map(String),
    nodeCount: parseInteger(fields["nodeCount"]),
    isEmpty: fields["isEmpty"] === true,
    isExact: fields["isExact"] === true,
    bytes: parseInteger(fields["bytes"]),
    checksum,
    zxid: parseZxid(fields["zxid"]),
    root: parseSample(fields["root"]),
    marks: parseArray(fields["marks"]).map(parseSample),
    completeAfter: parseZxid(fields["completeAfter"]),
  };
}

function parseSample(value: unknown): ZnodeSample {
  const [path, ctimeMs, czxid, mzxid, pzxid, mtimeMs, version, childrenCreated] = parseArray(value);
  return {
    path: String(path),
    ctimeMs: Number(ctimeMs),
    czxid: parseZxid(czxid),
    mzxid: parseZxid(mzxid),
    pzxid: parseZxid(pzxid),
    mtimeMs: Number(mtimeMs),
    version: parseInteger(version),
    childrenCreated: parseInteger(childrenCreated),
  };
}

function parseArray(value: unknown): unknown[] {
  if (Array.isArray(value)) return value;
  throw new Error(`${String(value)} is not an array`);
}

function parseInteger(value: unknown): number {
  if (typeof value === "number" && Number.isSafeInteger(value)) return value;
  throw new Error(`${String(value)} is not an integer`);
}

function parseZxid(value: unknown): bigint {
  const parsedValue = parseHex(String(value));
  if (parsedValue === null) throw new Error(`${String(value)} is not a hexadecimal number`);
  return parsedValue;
}

/** Returns whether any of a backup's files are missing or truncated. Checks only the total size. */
export async function hasMissingFiles(dir: string, { bytes }: BackupRecord): Promise<boolean> {
  try {
    return (await getTotalFileSize((await findDataDir(dir)) ?? dir)) < bytes;
  } catch {
    return true;
  }
}

/** Returns whether a backup's files are readable and unchanged. */
export async function matchesChecksum(dir: string, { checksum }: BackupRecord): Promise<boolean> {
  try {
    return (await hashFiles((await findDataDir(dir)) ?? dir)) === checksum;
  } catch {
    return false;
  }
}

/**
 * Returns an error message if `state`, loaded from all of a backup's files, ends before the recorded zxid.
 */
export function checkCompleteness(dir: string, state: StoredState): string | null {
  const { zxid } = readRecord(dir);
  if (state.zxid >= zxid) return null;
  return `${dir} is incomplete: it was taken at ${formatHex(zxid)}, but its data ends at ${formatHex(state.zxid)}`;
}
