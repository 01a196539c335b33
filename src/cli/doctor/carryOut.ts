import { syncFile } from "../transfer/syncFile.ts";
import { constants, existsSync } from "node:fs";
import { chown, copyFile, mkdir, stat, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { keptFolderName } from "../../core/storage/keepDamaged.ts";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { FolderLock } from "../../server/disk/folderLock.ts";
import { syncFolder } from "../../node/folderSync.ts";
import type { DataPlace } from "./dataPlace.ts";
import type { RepairStep } from "./rehearseStart.ts";
import { rename } from "../../server/disk/windowsFileCalls.ts";

/**
 * Applies the repair steps while holding the lock on the data directories. Before a file is changed, it is
 * backed up to a new directory next to its `version-2`, and the backup is synced to disk. Resolves with the
 * backup directories. If a step fails, rejects with a `ZabraError` that lists them.
 */
export async function carryOut(
  { dataDir, dataLogDir }: DataPlace,
  steps: readonly RepairStep[],
  nowMs: number,
): Promise<string[]> {
  const folderOf = (path: string, timeMs: number): string =>
    join(dirname(dirname(path)), keptFolderName(timeMs));
  // An earlier repair may have used the same timestamp, for example if the clock was set back.
  let timeMs = nowMs;
  while (steps.some(({ path }) => existsSync(folderOf(path, timeMs)))) timeMs += 1000;
  const kept = new Set<string>();
  const lock = await FolderLock.take([dataDir, dataLogDir], () => undefined).catch((error: unknown) => {
    throw new ZabraError(errorText(error), "", { code: "FAILED", cause: error });
  });
  try {
    for (const step of steps) {
      const folder = await folderFor(folderOf(step.path, timeMs));
      kept.add(folder);
      await take(step, join(folder, basename(step.path)));
      await syncFolder(dirname(step.path));
    }
  } catch (error) {
    const where = [...kept].join(" and ");
    throw new ZabraError(
      `the repair has stopped in the middle: ${errorText(error)}`,
      `what has changed is kept in ${where}`,
      { code: "FAILED", cause: error },
    );
  } finally {
    lock.release();
  }
  return [...kept];
}

async function folderFor(path: string): Promise<string> {
  await mkdir(path, { recursive: true });
  await syncFolder(dirname(path));
  return path;
}

async function take(step: RepairStep, copy: string): Promise<void> {
  const { path } = step;
  if (existsSync(copy)) throw new Error(`${copy} exists already`);
  if (step.kind === "away") {
    await rename(path, copy);
    return syncFolder(dirname(copy));
  }
  if (existsSync(path)) {
    await copyFile(path, copy, constants.COPYFILE_FICLONE);
    await syncFile(copy);
    await syncFolder(dirname(copy));
  }
  if (step.kind === "cut") return syncFile(path, (file) => file.truncate(step.length));
  const temporary = `${path}.tmp`;
  await writeFile(temporary, step.text);
  // Repairs often run as root, but the server runs as the owner of the directory.
  const { uid, gid } = await stat(dirname(path));
  if (process.getuid?.() === 0) await chown(temporary, uid, gid);
  await syncFile(temporary);
  await rename(temporary, path);
}
