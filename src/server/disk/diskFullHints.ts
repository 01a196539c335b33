import { existsSync, readdirSync, realpathSync, statfsSync, statSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { formatMegabytes } from "../../util/byteSizes.ts";
import { isCausedBy, isVolumeFull } from "../../util/errorInspection.ts";
import type { DiskConfig } from "../config/serverConfig.ts";

/** Unit of `Stats.blocks`. */
const blockBytes = 512;

/** Returns the bytes available on a directory's volume, or Infinity if unknown. */
export async function getFreeBytes(dir: string): Promise<number> {
  try {
    const { bavail, bsize } = await statfs(dir);
    return bavail * bsize;
  } catch {
    return Infinity;
  }
}

/**
 * For a disk-full error, explains what is filling the volume and how to free space. Returns an empty string
 * for other errors. Reads the data directories.
 */
export function getDiskFullHint(error: unknown, config: DiskConfig): string {
  if (isCausedBy(error, "EDQUOT"))
    return (
      ". The user that runs the server has exceeded its disk quota: check the quota with quota -s, " +
      "then raise it or delete other files that the user owns"
    );
  return isVolumeFull(error) ? describeFullVolume(config) : "";
}

export function formatPurgeCommand(
  { dataDir, dataLogDir }: Pick<DiskConfig, "dataDir" | "dataLogDir">,
  retainCount: number,
): string {
  return `zabra purge ${[...new Set([dataLogDir, dataDir])].map(quoteShellArg).join(" ")} -n ${retainCount}`;
}

/** Explains what is filling a volume that is known to be full, and how to free space. */
export function describeFullVolume(config: DiskConfig): string {
  const {
    dataDir,
    dataLogDir,
    autopurgePurgeIntervalHours: purgeIntervalHours,
    autopurgeSnapRetainCount: retainCount,
  } = config;
  const snapshotUsage = measureDiskUsage(dataDir, "snapshot");
  const logUsage = measureDiskUsage(dataLogDir, "log");
  const summary = `The volume is full: ${snapshotUsage.description}, and ${logUsage.description}`;
  const otherFilesHint = describeOtherFiles(config, snapshotUsage.sizeBytes, logUsage.sizeBytes);
  if (otherFilesHint !== null)
    return (
      `. ${summary}. ${otherFilesHint}, then enlarge the volume or move some of those files to another ` +
      "volume"
    );
  if (purgeIntervalHours > 0)
    return (
      `. ${summary}. The server purges old snapshots and logs at startup; if that does not free enough ` +
      "space, enlarge the volume or move other files to another volume"
    );
  return (
    `. ${summary}. Set autopurge.purgeInterval=1 to purge unneeded files at the next startup, or run: ` +
    formatPurgeCommand(config, retainCount)
  );
}

/** Minimum fraction of a full volume that the server's data must occupy for a purge to be worthwhile. */
const minDataFraction = 0.1;

/**
 * Returns a hint for finding unrelated files that are filling the volume. Returns null if the server's own
 * data is the cause or the usage is unknown.
 */
function describeOtherFiles(
  { dataDir, dataLogDir }: DiskConfig,
  snapshotBytes: number,
  logBytes: number,
): string | null {
  try {
    const isSameVolume = statSync(dataDir).dev === statSync(dataLogDir).dev;
    const volumes = [
      { dir: dataDir, dataBytes: snapshotBytes + (isSameVolume ? logBytes : 0) },
      { dir: dataLogDir, dataBytes: logBytes + (isSameVolume ? snapshotBytes : 0) },
    ].map((volume) => ({ ...volume, ...getVolumeUsage(volume.dir) }));
    const fullestVolume = volumes.reduce((a, b) => (b.freeBytes < a.freeBytes ? b : a));
    const { dir, dataBytes, usedBytes } = fullestVolume;
    if (dataBytes >= usedBytes * minDataFraction) return null;
    return `Other files use ${formatMegabytes(usedBytes - dataBytes)} on that volume: find them with ${formatDuCommand(dir)}`;
  } catch {
    return null;
  }
}

function getVolumeUsage(dir: string): { freeBytes: number; usedBytes: number } {
  const { blocks, bfree, bavail, bsize } = statfsSync(dir);
  return { freeBytes: bavail * bsize, usedBytes: (blocks - bfree) * bsize };
}

/**
 * Returns a shell command that lists the largest directories on a directory's volume, by size or by file
 * count.
 */
export function formatDuCommand(dir: string, byFileCount = false): string {
  let mountPoint = dir;
  while (!existsSync(mountPoint)) mountPoint = dirname(mountPoint);
  mountPoint = realpathSync(mountPoint);
  const { dev } = statSync(mountPoint);
  while (dirname(mountPoint) !== mountPoint && statSync(dirname(mountPoint)).dev === dev)
    mountPoint = dirname(mountPoint);
  // The container image has no sudo.
  const sudoPrefix = process.env["ZABRA_STATEFULSET"] ? "" : "sudo ";
  return `${sudoPrefix}du -xh${byFileCount ? " --inodes" : " -a"} ${quoteShellArg(mountPoint)} | sort -h | tail`;
}

/** Measures the disk usage of snapshots or logs. Sparse files use less space than their length. */
function measureDiskUsage(dir: string, kind: "snapshot" | "log"): { sizeBytes: number; description: string } {
  const versionDir = join(dir, "version-2");
  try {
    const names = readdirSync(versionDir).filter((name) => name.startsWith(`${kind}.`));
    const blockCount = names.reduce((sum, name) => {
      return sum + (statSync(join(versionDir, name), { throwIfNoEntry: false })?.blocks ?? 0);
    }, 0);
    const sizeBytes = blockCount * blockBytes;
    const subject = names.length === 1 ? `1 ${kind} uses` : `${names.length} ${kind}s use`;
    return { sizeBytes, description: `${subject} ${formatMegabytes(sizeBytes)} in ${versionDir}` };
  } catch {
    return { sizeBytes: 0, description: `${kind}s are stored in ${versionDir}` };
  }
}
