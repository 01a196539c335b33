import { createHash, randomUUID } from "node:crypto";
import { createReadStream, readFileSync } from "node:fs";
import { readdir, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { formatHex, parseHex } from "../../../protocol/longs.ts";
import { logZxid, snapshotZxid } from "../../core/storage/fileNames.ts";
import { isError } from "../../core/thrown.ts";
import type { Fingerprint, Mark } from "./fingerprint.ts";
import { syncFile } from "./syncFile.ts";
import { rename } from "../../server/disk/windowsFileCalls.ts";

/**
 * The contents of `backup.json`, which is stored next to a backup's `version-2`. None of the fields depend on
 * a correct clock.
 */
export interface BackupRecord extends Fingerprint {
  /** A sequence number that increases with each backup taken into the directory. */
  readonly number: number;
  /** The ID of the history that the backup belongs to. */
  readonly history: string;
  /** The IDs of other histories that the backup continues. */
  readonly continues: readonly string[];
  readonly nodeCount: number;
  /** Whether the backup contains no persistent znodes created by clients. */
  readonly isEmpty: boolean;
  /** See `StoredState`. */
  readonly isExact: boolean;
  /** The total size of the backup's snapshots and logs. */
  readonly bytes: number;
  /** The SHA-256 hash of the backup's snapshots and logs. */
  readonly checksum: string;
}

export function recordPath(folder: string): string {
  return join(folder, "backup.json");
}

async function listDataFiles(directory: string): Promise<string[]> {
  const names = (await readdir(directory)).filter((name) => (snapshotZxid(name) ?? logZxid(name)) !== null);
  return names.toSorted().map((name) => join(directory, name));
}

/** Returns the total size of the snapshots and logs in a directory. */
export async function measureFiles(directory: string): Promise<number> {
  const sizes = (await listDataFiles(directory)).map(async (path) => (await stat(path)).size);
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
}

/** Returns the checksum of the snapshots and logs in a directory. */
export async function hashFiles(directory: string): Promise<string> {
  const hash = createHash("sha256");
  for (const path of await listDataFiles(directory))
    for await (const chunk of createReadStream(path)) hash.update(chunk);
  return hash.digest("hex");
}

/** Writes a record atomically. The number, zxid and marks remain readable by earlier releases. */
export async function writeRecord(folder: string, record: BackupRecord): Promise<void> {
  const fields = { ...record, root: formatMark(record.root), marks: record.marks.map(formatMark) };
  const text = JSON.stringify(fields, (_, value: unknown) =>
    typeof value === "bigint" ? formatHex(value) : value,
  );
  const temporary = `${recordPath(folder)}.${randomUUID()}.tmp`;
  try {
    await writeFile(temporary, `${text}\n`);
    await syncFile(temporary);
    await rename(temporary, recordPath(folder));
  } finally {
    await rm(temporary, { force: true });
  }
}

function formatMark({ path, ctimeMs, czxid, mzxid, pzxid, mtimeMs, version, created }: Mark): unknown[] {
  return [path, ctimeMs, czxid, mzxid, pzxid, mtimeMs, version, created];
}

/**
 * Reads `backup.json`. Earlier releases wrote a partial record or no file at all. In that case, `record` is
 * null, and `number` and `zxid` are 0 if unknown.
 */
export function readRecord(folder: string): { number: number; zxid: bigint; record: BackupRecord | null } {
  let number = 0;
  let zxid = 0n;
  try {
    const fields: Record<string, unknown> = JSON.parse(readFileSync(recordPath(folder), "utf8"));
    number = parseInteger(fields["number"]);
    zxid = parseLong(fields["zxid"]);
    return { number, zxid, record: parseRecord(fields, number) };
  } catch (error) {
    if (!isError(error)) throw error;
    return { number, zxid, record: null };
  }
}

function parseRecord(fields: Record<string, unknown>, number: number): BackupRecord | null {
  const { history, checksum } = fields;
  if (typeof history !== "string" || typeof checksum !== "string") return null;
  return {
    number,
    history,
    continues: parseList(fields["continues"]).map(String),
    nodeCount: parseInteger(fields["nodeCount"]),
    isEmpty: fields["isEmpty"] === true,
    isExact: fields["isExact"] === true,
    bytes: parseInteger(fields["bytes"]),
    checksum,
    zxid: parseLong(fields["zxid"]),
    root: parseMark(fields["root"]),
    marks: parseList(fields["marks"]).map(parseMark),
    completeAfter: parseLong(fields["completeAfter"]),
  };
}

function parseMark(value: unknown): Mark {
  const [path, ctimeMs, czxid, mzxid, pzxid, mtimeMs, version, created] = parseList(value);
  return {
    path: String(path),
    ctimeMs: Number(ctimeMs),
    czxid: parseLong(czxid),
    mzxid: parseLong(mzxid),
    pzxid: parseLong(pzxid),
    mtimeMs: Number(mtimeMs),
    version: parseInteger(version),
    created: parseInteger(created),
  };
}

function parseList(value: unknown): unknown[] {
  if (Array.isArray(value)) return value;
  throw new Error(`${String(value)} is not a list`);
}

function parseInteger(value: unknown): number {
  if (typeof value === "number" && Number.isSafeInteger(value)) return value;
  throw new Error(`${String(value)} is not an integer`);
}

function parseLong(value: unknown): bigint {
  const long = parseHex(String(value));
  if (long === null) throw new Error(`${String(value)} is not a hexadecimal number`);
  return long;
}
