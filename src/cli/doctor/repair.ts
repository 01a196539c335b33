import { constants, existsSync } from "node:fs";
import { copyFile, mkdir, readFile, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { getEpoch } from "../../../protocol/zxidAndHex.ts";
import { replaceTextFile } from "../../core/storage/atomicFile.ts";
import { newestLogFileName, parseLogName, parseSnapshotName } from "../../core/storage/fileNames.ts";
import { logHeaderBytes } from "../../core/storage/logFormat.ts";
import { formatQuarantineDirName } from "../../core/storage/quarantineCorruptData.ts";
import { fsyncDirectory } from "../../node/durableWrites.ts";
import { copyFileAccess, dataDirMode } from "../../node/fileAccess.ts";
import { setDataDirAccess } from "../../server/disk/dataFileAccess.ts";
import { DirectoryLock } from "../../server/disk/directoryLock.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { rename } from "../../server/disk/platformFileOps.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { syncFile } from "../storedData/syncFile.ts";
import type { DataLocation } from "./dataLocation.ts";
import { dryRunStartup, type DryRunResult, type RepairStep } from "./dryRunStartup.ts";

/**
 * Maximum number of planning rounds. Each round removes the cause of one startup failure and performs a dry
 * run.
 */
const maxPlanningRounds = 20;

/** The steps that allow a server to start, and the resulting state. */
export interface RepairPlan {
  readonly steps: readonly RepairStep[];
  /**
   * Whether the first startup after the repair needs snapshot.trust.empty=true, because no snapshot remains.
   */
  readonly needsTrustEmpty: boolean;
  readonly result: DryRunResult;
}

/**
 * Finds the minimal repair that allows a server to start. Each round removes the cause of the current startup
 * failure, and then another dry run checks the remaining data. Resolves with null if no available step helps.
 */
export async function planRepair(
  location: DataLocation,
  initialResult: DryRunResult,
): Promise<RepairPlan | null> {
  const steps: RepairStep[] = [];
  let needsTrustEmpty = false;
  let result = initialResult;
  for (let round = 0; result.error !== null; round++) {
    const { error, lastZxid } = result;
    if (round === maxPlanningRounds || !(error instanceof ZabraError)) return null;
    if (error.code === "NO_SNAPSHOT" && !needsTrustEmpty) needsTrustEmpty = true;
    else {
      const nextSteps = await planStepsForError(location, error, lastZxid);
      const plannedStepKeys = new Set(steps.map((step) => JSON.stringify(step)));
      if (nextSteps.every((step) => plannedStepKeys.has(JSON.stringify(step)))) return null;
      for (const step of nextSteps) {
        const existingIndex = steps.findIndex(({ path }) => path === step.path);
        if (existingIndex !== -1) steps.splice(existingIndex, 1);
        steps.push(step);
      }
    }
    const effectiveLocation = needsTrustEmpty ? { ...location, trustEmptySnapshot: true } : location;
    result = await dryRunStartup(effectiveLocation, steps);
  }
  return { steps, needsTrustEmpty, result };
}

/** Returns the steps that remove the cause of a startup failure. */
async function planStepsForError(
  { dirs }: DataLocation,
  { code, file, offset }: ZabraError,
  lastZxid: bigint,
): Promise<RepairStep[]> {
  if (file !== undefined && offset !== undefined) return planLogTruncation(dirs, file, offset);
  if (code === "DAMAGED_SNAPSHOT") {
    if (file !== undefined) return [{ kind: "away", path: file }];
    const names = ((await nodeFileSystem.list(dirs.snapshots)) ?? []).map(({ name }) => name);
    return names
      .filter((name) => parseSnapshotName(name) !== null)
      .map((name) => ({ kind: "away", path: `${dirs.snapshots}/${name}` }));
  }
  if (file !== undefined && /\/(accepted|current)Epoch$/.test(file))
    return planEpochRepair(dirs.snapshots, lastZxid);
  return [];
}

/**
 * Returns the steps that truncate the history at an offset in a log. Later logs are moved aside, because they
 * would leave a gap.
 */
async function planLogTruncation(
  { logs: dir, snapshots }: DataLocation["dirs"],
  path: string,
  length: number,
): Promise<RepairStep[]> {
  const zxid = parseLogName(path.slice(dir.length + 1)) ?? 0n;
  const laterLogs = ((await nodeFileSystem.list(dir)) ?? []).filter(
    ({ name }) => (parseLogName(name) ?? -1n) > zxid,
  );
  // The record would make the server miss the logs that are moved.
  const recordPath = `${snapshots}/${newestLogFileName}`;
  const movesRecordedLog = (laterLogs.length > 0 || length <= logHeaderBytes) && existsSync(recordPath);
  return [
    length <= logHeaderBytes ? { kind: "away", path } : { kind: "cut", path, length },
    ...laterLogs.map(({ name }): RepairStep => ({ kind: "away", path: `${dir}/${name}` })),
    ...(movesRecordedLog ? [{ kind: "away", path: recordPath } as const] : []),
  ];
}

/**
 * Returns the steps that rewrite the epoch files. currentEpoch is set to the epoch of the latest transaction,
 * because a higher value could get this member elected over peers with more data. acceptedEpoch is set to the
 * highest known epoch, so that the member still rejects older leaders.
 */
async function planEpochRepair(dir: string, lastZxid: bigint): Promise<RepairStep[]> {
  const acceptedPath = `${dir}/acceptedEpoch`;
  const currentPath = `${dir}/currentEpoch`;
  const currentEpoch = lastZxid < 0n ? 0 : getEpoch(lastZxid);
  const acceptedEpoch = Math.max(currentEpoch, await readEpoch(acceptedPath), await readEpoch(currentPath));
  return [
    { kind: "write", path: acceptedPath, text: String(acceptedEpoch) },
    { kind: "write", path: currentPath, text: String(currentEpoch) },
  ];
}

/** Reads an epoch file. Resolves with 0 if the file is missing or invalid. */
async function readEpoch(path: string): Promise<number> {
  const text = (await readFile(path, "utf8").catch(() => "")).trim();
  return /^\d{1,10}$/.test(text) ? Number(text) : 0;
}

/**
 * Applies the repair steps while holding the lock on the data directories. Each file is first backed up
 * durably to a new directory next to `version-2`. Resolves with the backup directories. If a step fails,
 * rejects with a `ZabraError` that lists those directories.
 */
export async function applyRepair(
  { dataDir, dataLogDir }: DataLocation,
  steps: readonly RepairStep[],
  nowMs: number,
): Promise<string[]> {
  const getBackupDir = (path: string, timeMs: number): string =>
    join(dirname(dirname(path)), formatQuarantineDirName(timeMs));
  // Find an unused directory name, because an earlier repair may have the same timestamp if the clock was set
  // back.
  let timeMs = nowMs;
  while (steps.some(({ path }) => existsSync(getBackupDir(path, timeMs)))) timeMs += 1000;
  const backupDirs = new Set<string>();
  const lock = await DirectoryLock.acquire([dataDir, dataLogDir], () => undefined).catch((error: unknown) => {
    throw new ZabraError(getErrorMessage(error), "", { code: "FAILED", cause: error });
  });
  try {
    for (const step of steps) {
      const backupDir = await createBackupDir(getBackupDir(step.path, timeMs));
      backupDirs.add(backupDir);
      await applyStep(step, join(backupDir, basename(step.path)));
      await fsyncDirectory(dirname(step.path));
    }
  } catch (error) {
    const dirList = [...backupDirs].join(" and ");
    throw new ZabraError(
      `the repair failed partway through: ${getErrorMessage(error)}`,
      `the original files are backed up in ${dirList}`,
      { code: "FAILED", cause: error },
    );
  } finally {
    lock.release();
  }
  return [...backupDirs];
}

async function createBackupDir(path: string): Promise<string> {
  await mkdir(path, { recursive: true, mode: dataDirMode });
  // Repairs often run as root, but the server runs as the owner of the directory.
  await setDataDirAccess(path);
  await fsyncDirectory(dirname(path));
  return path;
}

async function applyStep(step: RepairStep, backupPath: string): Promise<void> {
  const { path } = step;
  if (existsSync(backupPath)) throw new Error(`${backupPath} already exists`);
  if (step.kind === "away") {
    await rename(path, backupPath);
    return fsyncDirectory(dirname(backupPath));
  }
  if (existsSync(path)) {
    const { mode, uid, gid } = await stat(path);
    await copyFile(path, backupPath, constants.COPYFILE_FICLONE | constants.COPYFILE_EXCL);
    await syncFile(backupPath, ({ fd }) => copyFileAccess(fd, { mode: mode & 0o770, uid, gid }));
    await fsyncDirectory(dirname(backupPath));
  }
  if (step.kind === "cut") return syncFile(path, (file) => file.truncate(step.length));
  await replaceTextFile(nodeFileSystem, dirname(path), basename(path), step.text);
}
