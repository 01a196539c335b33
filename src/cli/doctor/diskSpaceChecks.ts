import { fdatasync } from "node:fs";
import { constants, open, statfs } from "node:fs/promises";
import { promisify } from "node:util";
import { parseSnapshotName } from "../../core/storage/fileNames.ts";
import type { DirectoryEntry } from "../../core/storage/fileSystem.ts";
import { planPurge } from "../../core/storage/purge.ts";
import { formatDuCommand, formatPurgeCommand } from "../../server/disk/diskFullHints.ts";
import { formatMegabytes } from "../../util/byteSizes.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import type { DataLocation } from "./dataLocation.ts";
import type { Finding } from "./reportFormat.ts";

/** The free space on a volume. */
interface FreeSpace {
  readonly bytes: number;
  /** Number of files that can still be created, or Infinity if the file system has no such limit. */
  readonly inodes: number;
}

/**
 * Minimum number of free inodes. A server creates a few files at a time: a log, a snapshot and temporary
 * files.
 */
const minFreeInodes = 10;
const snapshotRetainCount = 3;
/** Minimum free space needed to log the first transactions. */
const minFreeBytes = 64 * 1024;
/** Minimum fraction of the disk space shortfall that a purge must free in order to be recommended. */
const minPurgeFraction = 0.1;

/** Resolves with the free space on a directory's volume, or with null if it cannot be determined. */
async function getFreeSpace(dir: string): Promise<FreeSpace | null> {
  try {
    const { bavail, bsize, files, ffree } = await statfs(dir);
    return { bytes: bavail * bsize, inodes: files === 0 ? Infinity : ffree };
  } catch {
    return null;
  }
}

/**
 * Checks whether there is enough disk space for the next log and the next snapshot.
 *
 * @param snapshotEntries The files in the snapshot directory.
 *
 * @param logEntries The files in the log directory.
 */
export async function checkDiskSpace(
  location: DataLocation,
  snapshotEntries: readonly DirectoryEntry[],
  logEntries: readonly DirectoryEntry[] = snapshotEntries,
  readFreeSpace: (dir: string) => Promise<FreeSpace | null> = getFreeSpace,
): Promise<Finding[]> {
  const { dirs, preAllocBytes } = location;
  const snapshots = snapshotEntries.filter(({ name }) => parseSnapshotName(name) !== null);
  const snapshotBytes = Math.max(0, ...snapshots.map(({ size }) => size));
  const [oldSnapshots, oldLogs] = findPurgeableFiles(snapshotEntries, logEntries);
  const findings: Finding[] = [];
  for (const dir of new Set([dirs.snapshots, dirs.logs])) {
    const freeSpace = await readFreeSpace(dir);
    if (freeSpace === null) continue;
    const requiredBytes =
      (dir === dirs.logs ? preAllocBytes : 0) + (dir === dirs.snapshots ? snapshotBytes : 0);
    const isOutOfInodes = freeSpace.inodes < minFreeInodes;
    const shortageDescription = isOutOfInodes
      ? `is running out of inodes: only ${freeSpace.inodes} more files can be created`
      : freeSpace.bytes < requiredBytes
        ? `has ${formatMegabytes(freeSpace.bytes)} free, but the next log and snapshot need ` +
          `${formatMegabytes(requiredBytes)}`
        : null;
    if (shortageDescription === null) continue;
    const purgeableFiles = [
      ...(dir === dirs.snapshots ? oldSnapshots : []),
      ...(dir === dirs.logs ? oldLogs : []),
    ];
    const purgeableBytes = purgeableFiles.reduce((sum, { size }) => sum + size, 0);
    const isPurgeWorthwhile = isOutOfInodes
      ? purgeableFiles.length >= minFreeInodes
      : purgeableBytes >= (requiredBytes - freeSpace.bytes) * minPurgeFraction;
    findings.push({
      kind: "volume",
      weight: freeSpace.inodes === 0 || freeSpace.bytes < minFreeBytes ? "refused" : "todo",
      cause: `the volume containing ${dir} ${shortageDescription}`,
      loss:
        "no acknowledged writes are lost, but the server cannot serve while the volume is full" +
        (location.isMember
          ? ". A member whose process is still running rejoins on its own once there is space"
          : ""),
      next: isPurgeWorthwhile
        ? {
            type: "shell",
            command: formatPurgeCommand(location, snapshotRetainCount),
          }
        : {
            type: "shell",
            intro:
              "other files are using the space; expand the volume or move those files. To find them, run: ",
            command: formatDuCommand(dir, isOutOfInodes),
          },
    });
  }
  return findings;
}

/** Linux's O_TMPFILE, which Node does not define. It creates a file without a directory entry. */
const unnamedFileFlag = 0o20_000_000 | constants.O_DIRECTORY;

/** Reports volumes on which a synced write fails with an I/O error. Leaves the directories unchanged. */
export async function checkDiskWrites({ dirs }: DataLocation): Promise<Finding[]> {
  if (process.platform !== "linux") return [];
  const findings: Finding[] = [];
  for (const dir of new Set([dirs.snapshots, dirs.logs]))
    try {
      const file = await open(dir, unnamedFileFlag | constants.O_WRONLY, 0o600);
      try {
        await file.write("probe");
        await promisify(fdatasync)(file.fd);
      } finally {
        await file.close();
      }
    } catch (error) {
      if (getErrorCode(error) === "EDQUOT")
        findings.push({
          kind: "volume",
          weight: "refused",
          cause: `the disk quota for ${dir} is exceeded`,
          loss: "no acknowledged writes are lost, but the server cannot serve while it cannot write",
          next: "raise the quota, or delete old files with zabra purge",
        });
      // Other checks report missing space and permissions, and some file systems lack O_TMPFILE.
      if (getErrorCode(error) !== "EIO") continue;
      findings.push({
        kind: "disk",
        weight: "refused",
        cause: `the volume containing ${dir} does not accept writes: ${getErrorMessage(error)}`,
        loss: "none detected, but the server cannot serve until the disk is repaired or replaced",
        next: { type: "checkDisk" },
      });
    }
  return findings;
}

/** Returns the files that a purge would delete from the snapshot directory and from the log directory. */
function findPurgeableFiles(
  snapshots: readonly DirectoryEntry[],
  logs: readonly DirectoryEntry[],
): DirectoryEntry[][] {
  const getNames = (entries: readonly DirectoryEntry[]): string[] => entries.map(({ name }) => name);
  const plan = planPurge(getNames(snapshots), getNames(logs), snapshotRetainCount, () => true);
  return [
    snapshots.filter(({ name }) => plan.snapshots.includes(name)),
    logs.filter(({ name }) => plan.logs.includes(name)),
  ];
}
