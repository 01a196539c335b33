import { readdirSync, statSync } from "node:fs";
import { dirname } from "node:path";

/** Returns the device and inode of a path, or null if they are unknown. */
function findId(path: string): string | null {
  try {
    const { dev, ino } = statSync(path, { bigint: true });
    return ino === 0n ? null : `${dev}-${ino}`;
  } catch {
    return null;
  }
}

/**
 * Returns true if two `version-2` paths lead to one directory, or will once it is created. That happens if a
 * volume is mounted twice, and with symlinks.
 */
export function isSameStorageDir(snapshotDir: string, logDir: string): boolean {
  const [snapshotId, logId] = [findId(snapshotDir), findId(logDir)];
  if (snapshotId === null && logId === null) {
    const parentId = findId(dirname(snapshotDir));
    return parentId !== null && parentId === findId(dirname(logDir));
  }
  if (snapshotId !== logId) return false;
  // Some network file systems repeat inode numbers, and a wrong result would hide the logs.
  try {
    const logNames = readdirSync(logDir).filter((name) => name.startsWith("log."));
    const names = new Set(readdirSync(snapshotDir));
    return logNames.every((name) => names.has(name));
  } catch {
    return false;
  }
}
