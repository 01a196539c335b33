import { readFileSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { hasCode } from "../../core/storage/fileSystem.ts";
import { delay, steadyMs } from "../../node/realTime.ts";
import { userOfFolder } from "../../server/disk/folderLock.ts";

/** Files that `zabra observe` stores next to `version-2`. */
export const notesName = "observe.json";
export const heartbeatName = "observe.heartbeat";
/** How often an observer that is synchronized with a leader touches its heartbeat file. */
export const heartbeatMs = 500;
/** The watchdog kills an observer that hangs for this long. */
const heartbeatTimeoutMs = 10_000;

function readIfPresent(file: string): string | null {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    if (hasCode(error, "ENOENT") || hasCode(error, "ENOTDIR")) return null;
    throw error;
  }
}

/** Returns the contents of the myid file, or null if it does not exist. */
export function readMyid(directory: string): string | null {
  return readIfPresent(join(directory, "myid"))?.trim() ?? null;
}

/**
 * Returns the observer's data directory if `path` is that directory or its `version-2` subdirectory. Returns
 * null for any other path, including a directory that a member has taken over.
 */
export function findObserverDirectory(path: string): string | null {
  const absolute = resolve(path);
  const directory = basename(absolute) === "version-2" ? dirname(absolute) : absolute;
  const notes = readIfPresent(join(directory, notesName));
  if (notes === null) return null;
  const id = /"id":"(\d+)"/.exec(notes)?.[1];
  return id === undefined || id === (readMyid(directory) ?? id) ? directory : null;
}

/**
 * Returns the reason why the data in an observer's directory is stale, or null if it is current. Waits for a
 * heartbeat, which does not require synchronized clocks and also works from another container.
 */
export async function findStaleReason(directory: string, signal: AbortSignal): Promise<string | null> {
  const readHeartbeat = (): number | undefined =>
    statSync(join(directory, heartbeatName), { throwIfNoEntry: false })?.mtimeMs;
  const first = readHeartbeat();
  const user = await userOfFolder(directory);
  if (first === undefined && user === null) return "is not running";
  // No heartbeat is written by a member that took over the directory with the same ID, or by an earlier
  // release.
  const observerPid = /"pid":(\d+)/.exec(readIfPresent(join(directory, notesName)) ?? "")?.[1];
  if (user !== null && String(user.pid) !== observerPid) return null;
  for (const untilMs = steadyMs() + heartbeatTimeoutMs; steadyMs() < untilMs;) {
    await delay(heartbeatMs / 5, undefined, { signal });
    if ((readHeartbeat() ?? first) !== first) return null;
  }
  if (first === undefined) return "has not synchronized with a leader";
  return `is down or has had no leader since ${new Date(first).toISOString()}`;
}
