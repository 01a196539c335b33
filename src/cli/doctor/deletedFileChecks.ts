import { existsSync } from "node:fs";
import type { ExpectedFiles } from "../../server/disk/directoryLock.ts";
import type { DataLocation } from "./dataLocation.ts";
import type { DryRunResult } from "./dryRunStartup.ts";
import type { Finding } from "./reportFormat.ts";

/**
 * Returns whether readable files lack something that the running server has written.
 *
 * @param expected What the server reported before the files were read.
 * @param queryAgain Confirms a difference, because the server may have truncated or purged a log meanwhile.
 */
export async function hasDeletedFiles(
  { dryRun, findings }: { readonly dryRun: DryRunResult | null; readonly findings: readonly Finding[] },
  expected: ExpectedFiles | null,
  queryAgain: () => Promise<ExpectedFiles | null>,
): Promise<boolean> {
  // Files that prevent a restart have their own finding.
  if (expected === null || findings.some(({ kind, weight }) => weight === "refused" && kind !== "volume"))
    return false;
  const reachedZxids = [0n, dryRun?.lastZxid ?? 0n, dryRun?.snapshotZxid ?? 0n];
  const isMissing = (storedZxid = "0"): boolean => reachedZxids.every((zxid) => zxid < BigInt(storedZxid));
  return isMissing(expected.storedZxid) && isMissing((await queryAgain())?.storedZxid);
}

export function findMissingDirs({ dirs }: DataLocation): string[] {
  return [...new Set([dirs.snapshots, dirs.logs])].filter((dir) => !existsSync(dir));
}

export function createDeletedFilesFinding(location: DataLocation): Finding {
  const missingDirs = findMissingDirs(location);
  const allDirs = [...new Set([location.dirs.snapshots, location.dirs.logs])];
  const dirs = missingDirs.length > 0 ? missingDirs.join(" and ") : allDirs.join(" or ");
  return {
    kind: "missing-log",
    weight: "todo",
    cause:
      `files that the running server needs are missing from ${dirs}: they were deleted` +
      (missingDirs.length > 0 ? ", or their volume is not mounted" : "") +
      (location.isLogDirAssumed === true ? ", or dataLogDir is another directory" : ""),
    loss:
      "none while the server is running, but " +
      (location.isMember
        ? "after a crash, only the other members would have the writes in deleted files"
        : "a restart would lose the writes in deleted files"),
    next: { type: "backUpAndRestart", location, missingDirs },
  };
}
