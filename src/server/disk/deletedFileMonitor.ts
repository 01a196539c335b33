import { access } from "node:fs/promises";
import { join } from "node:path";
import { clearTimeout, delay, monotonicMs, setTimeout } from "../../node/realTime.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import type { Log } from "../log/logger.ts";
import { watchMounts } from "./dataDirMountCheck.ts";
import { nodeFileSystem } from "./nodeFileSystem.ts";

const minIntervalMs = 1000;
const maxIntervalMs = 10_000;
/** A directory with many files is listed less often, so that the listing takes at most 1% of the time. */
const intervalsPerListing = 100;
const retryDelayMs = 10;
/** How long a shutdown waits for the logged transactions to commit. */
const maxFinalWaitMs = 2000;

/** Calls `DiskStorage.replaceDeletedFiles` while the server runs, and once more when it stops. */
export class DeletedFileMonitor {
  readonly #replace: () => Promise<boolean>;
  readonly #dirs: readonly string[];
  readonly #isStandalone: boolean;
  readonly #log: Log;
  #findUnmountedVolume: (() => string | undefined) | null = null;
  #timer: NodeJS.Timeout | undefined;
  #pendingCheck: Promise<boolean> = Promise.resolve(true);
  /** The durations of the last ten checks. */
  #durationsMs: readonly number[] = Array.from({ length: 10 }, () => 0);
  #isStopped = false;
  #hasLoggedFailure = false;
  #unmountedVolume: string | undefined;

  /**
   * @param isStandalone If so, version-2 in `dirs` is created again if it is deleted. A member's directory
   *   also held its epochs, and the other members have its data.
   */
  constructor(replace: () => Promise<boolean>, dirs: readonly string[], isStandalone: boolean, log: Log) {
    this.#dirs = [...new Set(dirs)];
    this.#isStandalone = isStandalone;
    this.#replace = replace;
    this.#log = log;
  }

  start(delayMs = minIntervalMs, findUnmountedVolume?: () => string | undefined): void {
    if (this.#isStopped) return;
    this.#findUnmountedVolume ??= findUnmountedVolume ?? watchMounts(this.#dirs);
    this.#timer = setTimeout(() => void this.#checkAndRestart(), delayMs).unref();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  /**
   * Makes the last check, and resolves to false if deleted files cannot be replaced. Call this after `stop`,
   * while the server can still commit.
   */
  async checkAtShutdown(): Promise<boolean> {
    await this.#pendingCheck;
    const deadlineMs = monotonicMs() + maxFinalWaitMs;
    while (!(await this.#check()) && monotonicMs() < deadlineMs) await delay(retryDelayMs);
    return !this.#hasLoggedFailure;
  }

  async #checkAndRestart(): Promise<void> {
    const startMs = monotonicMs();
    const isDone = await (this.#pendingCheck = this.#check());
    // A repair or a stall makes single checks slow, but only many files make all of them slow.
    this.#durationsMs = [...this.#durationsMs.slice(1), monotonicMs() - startMs];
    const intervalMs = Math.min(maxIntervalMs, Math.min(...this.#durationsMs) * intervalsPerListing);
    this.start(isDone ? Math.max(minIntervalMs, intervalMs) : retryDelayMs);
  }

  /** Such a volume still has its files, and would hide new ones when it returns. */
  #hasUnmountedVolume(): boolean {
    const volume = this.#findUnmountedVolume?.();
    if (volume !== undefined && volume !== this.#unmountedVolume)
      this.#log.error(
        `the volume at ${volume} has been unmounted, but this server needs it for its next file`,
      );
    this.#unmountedVolume = volume;
    return volume !== undefined;
  }

  /** Whether a later check creates a deleted directory again, and writes the data to it. */
  get canRecreateDirs(): boolean {
    const isRunning = this.#timer !== undefined && !this.#isStopped;
    return this.#isStandalone && isRunning && !this.#hasUnmountedVolume();
  }

  async findMissingDirs(): Promise<string[]> {
    const missingDirs: string[] = [];
    for (const dir of this.#dirs.map((parent) => join(parent, "version-2")))
      await access(dir).catch((error: unknown) => {
        if (getErrorCode(error) === "ENOENT") missingDirs.push(dir);
      });
    return missingDirs;
  }

  async #check(): Promise<boolean> {
    try {
      if (this.#hasUnmountedVolume()) return true;
      if (this.#isStandalone)
        for (const dir of await this.findMissingDirs()) await nodeFileSystem.makeDirectory(dir);
      const isDone = await this.#replace();
      this.#hasLoggedFailure &&= !isDone;
      return isDone;
    } catch (error) {
      if (!this.#hasLoggedFailure)
        this.#log.error(
          `cannot replace the deleted files: ${getErrorMessage(error)}. ` +
            (this.#isStandalone
              ? "Only this process has the data, so do not stop it. Writes and new sessions wait until the " +
                "directory exists and has free space"
              : "This member stores no writes until the directory exists and has free space, so the ensemble " +
                "depends on the others. Stop it only while they are healthy"),
        );
      this.#hasLoggedFailure = true;
      return true;
    }
  }
}
