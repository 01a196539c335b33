import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { formatSharedDirHint } from "../../core/storage/errors.ts";
import { finalSnapshotPrefix, parseLogName, parseSnapshotName } from "../../core/storage/fileNames.ts";
import type { DirectoryEntry, FileHandle, FileSystem } from "../../core/storage/fileSystem.ts";
import type { StorageDirs } from "../../core/storage/findDataFiles.ts";
import { compareStorageDirs } from "../../node/sameDirectory.ts";
import { recover } from "../../core/storage/startupRecovery.ts";
import type { StartupWarning } from "../../core/storage/types.ts";
import { createFileError } from "../../node/textFile.ts";
import { createGzipInflater } from "../../server/disk/gzip.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { setProgress } from "../terminal/progress.ts";
import {
  checkTargetIsCovered,
  formatRecoveryTarget,
  PointInTimeLoader,
  resolveZxidAtTime,
  SnapshotTooNewError,
  TargetReachedError,
  type LoadListener,
  type RecoveryTarget,
} from "./pointInTime.ts";
import { maxRecordBytes, StateLoader, type StoredState } from "./snapshotLoader.ts";

const noop = async (): Promise<void> => undefined;

/** No-op implementations of the file handle methods that modify a file. */
export const noopWriteMethods: Omit<FileHandle, "read" | "size" | "close"> = {
  write: (_bytes, _position, callback) => callback(null),
  datasync: (callback) => callback(null),
  isSlow: false,
  truncate: noop,
};

/**
 * Returns a filtered, read-only view of the local file system that silently discards all writes. Running
 * recovery on it leaves the data unchanged, so a server can use the directories concurrently.
 */
export function createReadOnlyFileSystem(isVisible: (entry: DirectoryEntry) => boolean): FileSystem {
  const createdDirs = new Set<string>();
  return {
    async open(path, mode) {
      if (mode === "w" || mode === "wx")
        return { ...noopWriteMethods, read: async () => 0, size: async () => 0, close: noop };
      const file = await nodeFileSystem.open(path, "r");
      return {
        ...noopWriteMethods,
        read: (target, length, position) => file.read(target, length, position),
        size: () => file.size(),
        close: () => file.close(),
      };
    },
    list: async (directory) =>
      (await nodeFileSystem.list(directory))?.filter(isVisible) ?? (createdDirs.has(directory) ? [] : null),
    makeDirectory: async (directory) => void createdDirs.add(directory),
    rename: noop,
    remove: noop,
    syncDirectory: noop,
  };
}

/** A listener for noninteractive callers: `onSuspect()` throws, and warnings are ignored. */
export const strictListener: LoadListener = {
  onWarning: () => undefined,
  onSuspect(message) {
    throw new ZabraError(message, "", { code: "FAILED" });
  },
};

/** Returns whether a directory contains transaction logs. */
export async function hasLogs(dir: string): Promise<boolean> {
  return (await readdir(dir)).some((name) => parseLogName(name) !== null);
}

/** Returns the directories to read, given the value of `--logs`. */
export async function findStorageDirs(
  snapshots: string,
  logsOption: string | undefined,
): Promise<StorageDirs> {
  const logs = logsOption === undefined ? snapshots : ((await findDataDir(logsOption)) ?? logsOption);
  const relation = compareStorageDirs(snapshots, logs);
  if (relation === "ambiguous")
    throw new ZabraError(
      `${snapshots} and ${logs} are the same directory, which has snapshots but no log`,
      formatSharedDirHint("pass the path of the data directory to --logs"),
      { code: "FAILED" },
    );
  return { snapshots, logs: relation === "shared" ? snapshots : logs };
}

/**
 * Returns the directory that contains the snapshots and logs: either the `version-2` subdirectory of a
 * dataDir, or the given directory itself. Returns null if there is no server data.
 */
export async function findDataDir(path: string): Promise<string | null> {
  const names = await listNames(path);
  if (!names.includes("version-2"))
    return names.some((name) => (parseSnapshotName(name) ?? parseLogName(name)) !== null) ? path : null;
  const dir = join(path, "version-2");
  // A dangling symlink must not pass for an empty directory.
  await listNames(dir);
  return dir;
}

function listNames(dir: string): Promise<string[]> {
  return readdir(dir).catch((error: unknown) => {
    throw createFileError(`cannot read ${dir}`, error);
  });
}

/**
 * Loads the state from a server's directories as startup would, optionally up to a point in time, without
 * modifying any files. Rejects with a `ZabraError` if the data is corrupt or does not cover `target`.
 */
export async function loadDataDir(
  dirs: StorageDirs,
  target: RecoveryTarget | undefined,
  listener = strictListener,
): Promise<StoredState> {
  try {
    if (target === undefined) return await loadUpToZxid(dirs, null, [], listener);
    const zxid = "zxid" in target ? target.zxid : await resolveZxidAtTime(dirs, target.timeMs, listener);
    await checkTargetIsCovered(dirs, target, zxid);
    // A ZooKeeper snapshot may contain transactions newer than the zxid in its name. If so, retry with an
    // older snapshot.
    for (const skippedSnapshotNames: string[] = []; ;)
      try {
        const state = await loadUpToZxid(dirs, zxid, skippedSnapshotNames, listener);
        if (state.zxid < zxid)
          throw new ZabraError(
            `the logs in ${dirs.logs} end at ${formatHex(state.zxid)}, so the state at ` +
              `${formatRecoveryTarget(target)} is not available`,
            "",
            { code: "FAILED" },
          );
        return state;
      } catch (error) {
        if (!(error instanceof SnapshotTooNewError)) throw error;
      }
  } catch (error) {
    // Rethrow unexpected errors, and `FAILED` errors, whose messages are already complete.
    if (!(error instanceof ZabraError) || error.code === "FAILED") throw error;
    if (error.code === "NO_DATABASE") throw createNoDataError(dirs, target);
    const prefix = target === undefined ? "" : `cannot load the state at ${formatRecoveryTarget(target)}: `;
    throw new ZabraError(`${prefix}${error.message}`, "", { code: "FAILED", cause: error });
  }
}

/**
 * Loads the state up to `targetZxid`, or the latest state if it is null.
 *
 * @param skippedSnapshotNames Snapshots to skip. If the loaded snapshot is too new, its name is added and the
 * promise rejects with `SnapshotTooNewError`.
 */
async function loadUpToZxid(
  dirs: StorageDirs,
  targetZxid: bigint | null,
  skippedSnapshotNames: string[],
  listener: LoadListener,
): Promise<StoredState> {
  const loader = targetZxid === null ? new StateLoader() : new PointInTimeLoader(targetZxid);
  const fileSystem = createReadOnlyFileSystem(({ name }) => {
    const zxid = parseSnapshotName(name)?.zxid ?? parseLogName(name);
    // The other files can show that the newest state is incomplete.
    if (zxid === null)
      return targetZxid === null && (name.startsWith(finalSnapshotPrefix) || name.startsWith("currentEpoch"));
    return (targetZxid === null || zxid <= targetZxid) && !skippedSnapshotNames.includes(name);
  });
  let currentSnapshotName = "";
  loader.onSnapshotLoaded = () => {
    if (targetZxid === null || loader.newestZxid <= targetZxid) return;
    skippedSnapshotNames.push(currentSnapshotName);
    throw new SnapshotTooNewError();
  };
  const recoveryListener = {
    warn(message: string, details?: StartupWarning) {
      if (details?.code === "MISSING_DATA") listener.onSuspect(message);
      else listener.onWarning(message, details);
    },
    onProgress(message: string, snapshotName = currentSnapshotName) {
      currentSnapshotName = snapshotName;
      setProgress(message);
    },
  };
  const options = {
    maxJuteLength: maxRecordBytes,
    trustEmptySnapshot: true,
    datadirAutocreate: false,
    dbAutocreate: false,
    ignoresMarkerFiles: true,
  };
  try {
    await recover(fileSystem, dirs, options, loader, loader, recoveryListener, createGzipInflater);
  } catch (error) {
    // A gap after the target does not affect the state at the target.
    const isLaterGap =
      error instanceof ZabraError &&
      error.code === "GAP" &&
      targetZxid !== null &&
      (error.zxid ?? 0n) > targetZxid;
    if (!isLaterGap && !(error instanceof TargetReachedError)) throw error;
    if (isLaterGap && loader.lastZxid < targetZxid)
      throw new ZabraError(
        `cannot load the state at ${formatHex(targetZxid)}: ${error.reason}`,
        "a member has such a gap after it has received a snapshot. Choose a zxid outside the gap, or use " +
          "the data or a backup of another member",
        { code: "FAILED", cause: error },
      );
  }
  return loader.finish();
}

function createNoDataError({ snapshots, logs }: StorageDirs, target: RecoveryTarget | undefined): ZabraError {
  const location = logs === snapshots ? snapshots : `${snapshots} and ${logs}`;
  const missingDataDescription =
    target === undefined
      ? "no snapshots or transaction logs"
      : `no data that covers ${formatRecoveryTarget(target)}`;
  return new ZabraError(`found ${missingDataDescription} in ${location}`, "", { code: "FAILED" });
}
