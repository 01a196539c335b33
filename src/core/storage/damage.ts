import { nameFaults } from "./diskErrors.ts";
import { readWholeEpochs } from "./epochFiles.ts";
import type { FileSystem } from "./fileSystem.ts";
import { readText, replaceText } from "./replaceFile.ts";
import { ZabraError, type ProblemCode } from "../zabraError.ts";

/** Maximum number of repairs per data directory. A disk that needs more is assumed to be failing. */
export const repairsMax = 3;
/** Minimum time between two repairs. */
export const repairPauseMs = 3_600_000;

/**
 * Name of the file, stored next to the epoch files, that has one ISO 8601 timestamp per line for each repair.
 */
const recordName = "repairs";

const repairable: ReadonlySet<ProblemCode> = new Set([
  "DAMAGED_LOG",
  "DAMAGED_SNAPSHOT",
  "NO_SNAPSHOT",
  "GAP",
]);

/**
 * Returns whether a recovery error indicates corrupt logs or snapshots that can be replaced from other
 * members.
 */
export function isDamage(error: unknown): error is ZabraError {
  return error instanceof ZabraError && repairable.has(error.code);
}

/** Returns the fatal error for corruption that the member will not repair, prefixed with the reason. */
export function unrepaired(damage: ZabraError, why: string): ZabraError {
  return damage.after(`this member does not repair itself, because ${why}: `);
}

/**
 * Checks whether a member with corrupt data may wait to be repaired, and returns its epochs. Both epoch files
 * must be intact, because they record its promises to leaders, and it must have had fewer than `repairsMax`
 * repairs. Otherwise throws the corruption error along with the reason. Does not modify any files.
 */
export async function admitDamage(
  disk: FileSystem,
  folder: string,
  damage: ZabraError,
): Promise<{ accepted: number; current: number }> {
  const epochs = await readWholeEpochs(disk, folder);
  if (epochs === null)
    throw unrepaired(damage, `acceptedEpoch or currentEpoch in ${folder} is missing or damaged, too`);
  const { length } = await readRepairs(disk, folder);
  if (length < repairsMax) return epochs;
  throw new ZabraError(
    `the disk of ${folder} fails: its data is damaged again after ${length} repairs: ${damage.reason}`,
    `Replace the disk, or delete ${folder}/${recordName} to allow further repairs`,
    damage.about,
  );
}

/** Returns the times of previous repairs, oldest first, in ms since 1970. An invalid line yields NaN. */
export async function readRepairs(disk: FileSystem, folder: string): Promise<number[]> {
  return (await readLines(disk, folder)).map((line) => Date.parse(line));
}

/** Durably appends a repair to the repair history. */
export async function addRepair(disk: FileSystem, folder: string, wallMs: number): Promise<void> {
  const lines = [...(await readLines(disk, folder)), new Date(wallMs).toISOString()];
  await replaceText(nameFaults(disk, "FAILED_DISK"), folder, recordName, `${lines.join("\n")}\n`);
}

async function readLines(disk: FileSystem, folder: string): Promise<string[]> {
  const text = await readText(nameFaults(disk, "DISK_FAULT"), folder, recordName);
  return text?.match(/\S[^\r\n]*/g) ?? [];
}
