import { nameFaults } from "./diskErrors.ts";
import { readWholeEpochs } from "./epochFiles.ts";
import type { FileSystem } from "./fileSystem.ts";
import { readText, replaceText } from "./replaceFile.ts";
import { ZabraError, type ProblemCode } from "../zabraError.ts";

/** Most repairs of one folder. A disk that needs more fails. */
export const repairsMax = 3;
/** Minimum time between two repairs. */
export const repairPauseMs = 3_600_000;

/** The file beside the epochs with one line for each repair: its time, in the form of ISO 8601. */
const recordName = "repairs";

const repairable: ReadonlySet<ProblemCode> = new Set([
  "DAMAGED_LOG",
  "DAMAGED_SNAPSHOT",
  "NO_SNAPSHOT",
  "GAP",
]);

/** Whether an error of recovery tells of logs or snapshots that the other members can replace. */
export function isDamage(error: unknown): error is ZabraError {
  return error instanceof ZabraError && repairable.has(error.code);
}

/** Returns the damage as the error that ends a member which does not repair it, and says why. */
export function unrepaired(damage: ZabraError, why: string): ZabraError {
  return damage.after(`this member does not repair itself, because ${why}: `);
}

/**
 * Decides whether a member with damaged data may wait for its repair, and returns its epochs. It may if they
 * are whole, since they are its promises to the leaders, and if it has had fewer than `repairsMax` repairs.
 * Else this throws the damage with the reason. It changes no file.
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

/** Returns the times of the repairs so far, oldest first, in ms since 1970. NaN for a line that is none. */
export async function readRepairs(disk: FileSystem, folder: string): Promise<number[]> {
  return (await readLines(disk, folder)).map((line) => Date.parse(line));
}

/** Adds a repair to the record, durably. */
export async function addRepair(disk: FileSystem, folder: string, wallMs: number): Promise<void> {
  const lines = [...(await readLines(disk, folder)), new Date(wallMs).toISOString()];
  await replaceText(nameFaults(disk, "FAILED_DISK"), folder, recordName, `${lines.join("\n")}\n`);
}

async function readLines(disk: FileSystem, folder: string): Promise<string[]> {
  const text = await readText(nameFaults(disk, "DISK_FAULT"), folder, recordName);
  return text?.match(/\S[^\r\n]*/g) ?? [];
}
