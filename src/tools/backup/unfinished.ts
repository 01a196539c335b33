import { closeSync, existsSync, openSync } from "node:fs";
import { mkdtemp, readdir, rm, stat } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import { hasCode } from "../../core/storage/fileSystem.ts";
import { errorText } from "../../core/thrown.ts";
import { delay, steadyMs } from "../../node/realTime.ts";
import { lockDescriptor, openLocked } from "../../shell/disk/flock.ts";

const prefix = ".unfinished-";
/** Nobody writes any more to what has not changed for so long, also where locks do not reach. */
const idleMsMax = 24 * 60 * 60_000;

/** The folder of a backup until it has its name. */
export interface UnfinishedFolder {
  readonly path: string;
  /** Ends the lock that keeps others from removing it. */
  release(): void;
}

/** Makes the folder of a new backup. In containers, many processes have the same number. */
export async function beginFolder(parent: string): Promise<UnfinishedFolder> {
  for (;;) {
    const path = await mkdtemp(join(parent, `${prefix}${hostname()}-${process.pid}-`));
    const lock = await lockFolder(path);
    const release = (): void => {
      if (typeof lock === "number") closeSync(lock);
    };
    // Another backup may look at it, or have removed it, before it was locked.
    if (lock !== "taken" && existsSync(path)) return { path, release };
    release();
    await rm(path, { recursive: true, force: true });
  }
}

/** A backup that hangs must not block the others for longer. */
const lockWaitMsMax = 60_000;

/**
 * Waits for other backups into `parent`, because overlapping backups cannot be compared with each other.
 * Resolves with a function that releases the lock.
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

/** Locks a folder until its process ends. Null where the system has no locks for that. */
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
 * Removes what killed backups have left, whatever machine or container they ran on, and never one that is
 * being written. Resolves with a line for each one that cannot be removed.
 */
export async function removeUnfinished(parent: string, own: string): Promise<string[]> {
  const faults: string[] = [];
  // The volume may have another clock than this machine.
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
 * Whether a process of this machine has left a folder. Another container may have the same name, and there
 * the process number says nothing. `isFree`: nobody has locked the folder.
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

/** When a folder or something in it was last written. */
async function changedMs(folder: string): Promise<number> {
  const names = await readdir(folder, { recursive: true });
  const times = await Promise.all(
    ["", ...names].map(async (name) => (await stat(join(folder, name))).mtimeMs),
  );
  return Math.max(...times);
}
