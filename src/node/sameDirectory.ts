import { existsSync, readdirSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { tryOr } from "../util/tryOr.ts";

/** Returns the device and inode of a path, or null if they are unknown. */
function findId(path: string): string | null {
  const stats = tryOr(() => statSync(path, { bigint: true }), null);
  return stats === null || stats.ino === 0n ? null : `${stats.dev}-${stats.ino}`;
}

/**
 * Returns how two `version-2` paths relate. One directory with snapshots but no log is `ambiguous`, because
 * the data volume may be mounted in place of the log volume, and its snapshots would then be stale.
 */
export function compareStorageDirs(snapshotDir: string, logDir: string): "separate" | "shared" | "ambiguous" {
  if (resolve(snapshotDir) === resolve(logDir)) return "shared";
  if (!isSameDir(snapshotDir, logDir)) return "separate";
  const names = existsSync(logDir) ? readdirSync(logDir) : [];
  const has = (prefix: string): boolean => names.some((name) => name.startsWith(prefix));
  return has("log.") || !has("snapshot.") ? "shared" : "ambiguous";
}

/**
 * Returns true if two `version-2` paths lead to one directory, or will once it is created. That happens if a
 * volume is mounted twice, and with symlinks.
 */
function isSameDir(snapshotDir: string, logDir: string): boolean {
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
