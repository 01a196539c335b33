import { readFileSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { hasErrorCode } from "../../core/storage/fileSystem.ts";
import { delay, monotonicMs } from "../../node/realTime.ts";
import { findDirectoryOwner } from "../../server/disk/directoryLock.ts";

/** Files that `zabra observe` stores next to `version-2`. */
export const observerStateFileName = "observe.json";
export const heartbeatFileName = "observe.heartbeat";
/** How often an observer that is synchronized with a leader touches its heartbeat file. */
export const heartbeatIntervalMs = 500;
/** How long to wait for a heartbeat. The watchdog kills an observer that hangs for this long. */
const heartbeatTimeoutMs = 10_000;

function readFileIfExists(file: string): string | null {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    if (hasErrorCode(error, "ENOENT") || hasErrorCode(error, "ENOTDIR")) return null;
    throw error;
  }
}

/** Returns the contents of the myid file, or null if it does not exist. */
export function readMyid(directory: string): string | null {
  return readFileIfExists(join(directory, "myid"))?.trim() ?? null;
}

/**
 * Returns the observer's data directory if `path` is that directory or its `version-2` subdirectory. Returns
 * null for any other path, including a directory that a member has taken over.
 */
export function findObserverDirectory(path: string): string | null {
  const absolutePath = resolve(path);
  const directory = basename(absolutePath) === "version-2" ? dirname(absolutePath) : absolutePath;
  const stateJson = readFileIfExists(join(directory, observerStateFileName));
  if (stateJson === null) return null;
  const id = /"id":"(\d+)"/.exec(stateJson)?.[1];
  return id === undefined || id === (readMyid(directory) ?? id) ? directory : null;
}

/**
 * Returns the reason why the data in an observer's directory is stale, or null if it is up to date. Waits for
 * the heartbeat file to change, which needs no synchronized clocks and also works from another container.
 */
export async function findStaleReason(directory: string, signal: AbortSignal): Promise<string | null> {
  const readHeartbeatMtimeMs = (): number | undefined =>
    statSync(join(directory, heartbeatFileName), { throwIfNoEntry: false })?.mtimeMs;
  const initialMtimeMs = readHeartbeatMtimeMs();
  const lockOwner = await findDirectoryOwner(directory);
  if (initialMtimeMs === undefined && lockOwner === null) return "is not running";
  // There is no heartbeat to wait for if the lock is held by a member that reuses the observer's directory
  // and ID.
  const observerPid = /"pid":(\d+)/.exec(readFileIfExists(join(directory, observerStateFileName)) ?? "")?.[1];
  if (lockOwner !== null && String(lockOwner.pid) !== observerPid) return null;
  for (const deadlineMs = monotonicMs() + heartbeatTimeoutMs; monotonicMs() < deadlineMs;) {
    await delay(heartbeatIntervalMs / 5, undefined, { signal });
    if ((readHeartbeatMtimeMs() ?? initialMtimeMs) !== initialMtimeMs) return null;
  }
  if (initialMtimeMs === undefined) return "has not synchronized with a leader";
  return `has been down or without a leader since ${new Date(initialMtimeMs).toISOString()}`;
}
