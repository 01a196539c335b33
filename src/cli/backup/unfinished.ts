import { closeSync, existsSync, openSync } from "node:fs";
import { mkdtemp, readdir, rm, stat } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import { hasCode } from "../../core/storage/fileSystem.ts";
import { errorText } from "../../core/thrown.ts";
import { delay, steadyMs } from "../../node/realTime.ts";
import { lockDescriptor, openLocked } from "../../server/disk/flock.ts";

const prefix = ".unfinished-";
/**
 * A directory that has not been modified for this long is considered abandoned, even where locks are not
 * effective.
 */
const idleMsMax = 24 * 60 * 60_000;

/** The temporary directory of a backup, before it is renamed into place. */
export interface UnfinishedFolder {
  readonly path: string;
  /** Releases the lock that prevents other backups from deleting the directory. */
  release(): void;
}

/**
 * Creates and locks the temporary directory for a new backup. The name has a random suffix, because processes
 * in different containers often have the same PID.
 */
export async function beginFolder(parent: string): Promise<UnfinishedFolder> {
  for (;;) {
    const path = await mkdtemp(join(parent, `${prefix}${hostname()}-${process.pid}-`));
    const lock = await lockFolder(path);
    const release = (): void => {
      if (typeof lock === "number") closeSync(lock);
    };
    // Another backup may have locked or deleted the directory before this process locked it.
    if (lock !== "taken" && existsSync(path)) return { path, release };
    release();
    await rm(path, { recursive: true, force: true });
  }
}

/** Maximum time to wait for the lock, so that a hung backup cannot block other backups indefinitely. */
const lockWaitMsMax = 60_000;

/**
 * Waits for other backups that are writing to `parent`, because overlapping backups cannot be compared with
 * each other. Resolves with a function that releases the lock.
 */
export async function lockParent(parent: string, signal: AbortSignal): Promise<() => void> {
  const untilMs = steadyMs() + lockWaitMsMax;
  let lock = await lockFolder(parent);
  while (lock === "taken" && steadyMs() < untilMs) {
    await delay(100, undefined, { signal });
    lock = await lockFolder(parent);
  }
  return () => {
    if (typeof lock === "number") closeSync(lock);
  };
}

/**
 * Locks a directory until the descriptor is closed or the process exits. Returns null if the system does not
 * support such locks.
 */
async function lockFolder(path: string): Promise<number | "taken" | null> {
  if (process.platform === "win32") return null;
  if (process.platform === "darwin") return openLocked(path);
  const descriptor = openSync(path, "r");
  const isLocked = await lockDescriptor(descriptor).catch(() => null);
  if (isLocked === true) return descriptor;
  closeSync(descriptor);
  return isLocked === null ? null : "taken";
}

/**
 * Deletes the directories left behind by killed backups, regardless of the machine or container that they ran
 * on. Never deletes a backup that is in progress. Resolves with a message for each directory that could not
 * be deleted.
 */
export async function removeUnfinished(parent: string, own: string): Promise<string[]> {
  const faults: string[] = [];
  // Take the current time from the volume, whose clock may differ from this machine's.
  const { mtimeMs: nowMs } = await stat(own);
  for (const name of await readdir(parent)) {
    const path = join(parent, name);
    if (!name.startsWith(prefix) || path === own) continue;
    try {
      const lock = await lockFolder(path);
      try {
        if (
          lock !== "taken" &&
          (isOfDeadProcess(name, lock !== null) || nowMs - (await changedMs(path)) > idleMsMax)
        )
          await rm(path, { recursive: true, force: true });
      } finally {
        if (typeof lock === "number") closeSync(lock);
      }
    } catch (error) {
      if (!hasCode(error, "ENOENT"))
        faults.push(
          `${path} was left by a backup that was killed, and cannot be removed: ${errorText(error)}`,
        );
    }
  }
  return faults;
}

/**
 * Whether a directory was left behind by a process on this machine that has exited. Another container may
 * have the same host name, in which case the PID is not conclusive. `isFree` is true if no other process
 * holds the directory's lock.
 */
function isOfDeadProcess(name: string, isFree: boolean): boolean {
  const own = `${prefix}${hostname()}-`;
  const pid = name.startsWith(own) ? /^\d+/.exec(name.slice(own.length))?.[0] : undefined;
  if (pid === undefined) return false;
  return Number(pid) === process.pid ? isFree : !isRunning(Number(pid));
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return hasCode(error, "EPERM");
  }
}

/** Returns the latest modification time of a directory or anything in it. */
async function changedMs(folder: string): Promise<number> {
  const names = await readdir(folder, { recursive: true });
  const times = await Promise.all(
    ["", ...names].map(async (name) => (await stat(join(folder, name))).mtimeMs),
  );
  return Math.max(...times);
}
