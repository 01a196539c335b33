import { ZabraError } from "../../util/zabraError.ts";
import type { Clock } from "../clock.ts";
import { readTextFile, replaceTextFile } from "./atomicFile.ts";
import { readValidEpochs } from "./epochFiles.ts";
import { wrapDiskErrors, type FileSystem } from "./fileSystem.ts";

/** Maximum number of repairs per data directory. A disk that needs more is assumed to be failing. */
export const maxRepairs = 3;
/** Minimum time between two repairs. */
export const repairCooldownMs = 3_600_000;

/**
 * Name of the repair history file, which is stored next to the epoch files and has one ISO 8601 timestamp per
 * repair.
 */
const repairsFileName = "repairs";

/** Returns the fatal error for unrepairable corruption, with `reason` prepended to its message. */
export function createUnrepairableError(corruption: ZabraError, reason: string): ZabraError {
  return corruption.withPrefix(`automatic repair is not possible because ${reason}: `);
}

/**
 * Checks that a member with corrupt data is eligible for repair, and returns its epochs. Both epoch files
 * must be intact, because they record which epochs the member has accepted. The member must also have had
 * fewer than `maxRepairs` repairs. Otherwise, throws the corruption error with the reason. Does not modify
 * any files.
 */
export async function checkRepairable(
  disk: FileSystem,
  dir: string,
  corruption: ZabraError,
): Promise<{ accepted: number; current: number }> {
  const epochs = await readValidEpochs(disk, dir);
  if (epochs === null)
    throw createUnrepairableError(
      corruption,
      `acceptedEpoch or currentEpoch in ${dir} is also missing or corrupt`,
    );
  const { length } = await readRepairTimes(disk, dir);
  if (length < maxRepairs) return epochs;
  throw new ZabraError(
    `the data is corrupt again after ${length} repairs, so the disk that holds ${dir} appears to be ` +
      `failing: ${corruption.reason}`,
    `Replace the disk, or delete ${dir}/${repairsFileName} to allow further repairs`,
    corruption.details,
  );
}

/**
 * Returns the times of previous repairs, oldest first, as Unix timestamps in ms. An invalid line yields NaN.
 */
export async function readRepairTimes(disk: FileSystem, dir: string): Promise<number[]> {
  return (await readRepairLines(disk, dir)).map((line) => Date.parse(line));
}

/** Appends the time of a repair to the repair history file and syncs the file. */
export async function recordRepair(disk: FileSystem, dir: string, wallMs: number): Promise<void> {
  const lines = [...(await readRepairLines(disk, dir)), new Date(wallMs).toISOString()];
  await replaceTextFile(wrapDiskErrors(disk, "FAILED_DISK"), dir, repairsFileName, `${lines.join("\n")}\n`);
}

async function readRepairLines(disk: FileSystem, dir: string): Promise<string[]> {
  const text = await readTextFile(wrapDiskErrors(disk, "DISK_FAULT"), dir, repairsFileName);
  return text?.match(/\S[^\r\n]*/g) ?? [];
}

const waitingForLeaderMessage =
  "waiting for the other servers to elect a leader to sync from, because voting now could cause " +
  "acknowledged writes to be lost";

interface RepairState {
  /** The corruption found in the logs or snapshots. Null if they are intact or have been repaired. */
  readonly corruption: ZabraError | null;
  readonly repairTimesMs: readonly number[];
}

/** Determines how long a peer must wait before it repairs corrupt data, and logs the reason for the wait. */
export class RepairCooldown {
  readonly #data: RepairState;
  readonly #logError: (message: string) => void;
  readonly #clock: Clock;
  /** The most recently logged corruption error, stored so that each error is logged only once. */
  #loggedError: ZabraError | null = null;
  /** Monotonic time at which the repair cooldown ends. */
  #cooldownEndMs = 0;

  constructor(data: RepairState, logError: (message: string) => void, clock: Clock) {
    this.#data = data;
    this.#logError = logError;
    this.#clock = clock;
  }

  /** The reason the peer is waiting, or null if its data is intact. */
  get waitReason(): string | null {
    if (this.#data.corruption === null) return null;
    const remainingMinutes = Math.ceil((this.#cooldownEndMs - this.#clock.monotonicMs) / 60_000);
    const reason =
      remainingMinutes > 0
        ? `the last automatic repair was less than an hour ago, so the next repair starts in ${remainingMinutes} min`
        : waitingForLeaderMessage;
    return `this server's data is corrupt, so it does not vote: ${reason}`;
  }

  /**
   * Returns the earliest monotonic time at which the peer may start an election. Called before each election.
   */
  getEarliestElectionMs(): number {
    const { corruption, repairTimesMs } = this.#data;
    if (corruption === null) return 0;
    if (corruption === this.#loggedError) return this.#cooldownEndMs;
    this.#loggedError = corruption;
    const { wallMs, monotonicMs } = this.#clock;
    const lastRepairMs = repairTimesMs.at(-1) ?? Number.NEGATIVE_INFINITY;
    // If the last repair time is in the future or unreadable, start the cooldown from the current time.
    const elapsedMs = lastRepairMs <= wallMs ? wallMs - lastRepairMs : 0;
    this.#cooldownEndMs = monotonicMs + Math.max(0, repairCooldownMs - elapsedMs);
    this.#logError(`${this.waitReason}. Cause: ${corruption.message}`);
    return this.#cooldownEndMs;
  }
}
