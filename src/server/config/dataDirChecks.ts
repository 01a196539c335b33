import { accessSync, constants, existsSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { isLogDirectoryExpected } from "../../core/storage/fileNames.ts";
import { createFileError } from "../../node/textFile.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ServerConfig } from "./serverConfig.ts";
import type { Settings } from "./settingsStore.ts";
import type { SettingName } from "./settingsTable.ts";

/**
 * Validates the data directories before anything is written. Failures exit with code 3, like ZooKeeper's
 * DatadirException.
 *
 * @param isReadOnly True for commands such as `zabra status`, whose user needs no access to the data.
 */
export function checkDataDirs(config: ServerConfig, settings: Settings, isReadOnly = false): void {
  const { dataDir, dataLogDir } = config.disk;
  const logDirKey = settings.find("dataLogDir") === undefined ? "dataDir" : "dataLogDir";
  try {
    checkDirectory(config, settings, logDirKey, dataLogDir);
    if (dataDir !== dataLogDir) checkDirectory(config, settings, "dataDir", dataDir);
  } catch (error) {
    if (!(isReadOnly && error instanceof ZabraError && isPermissionError(error.cause))) throw error;
  }
}

/**
 * Throws if this process lacks permission to access dataDir. Without this check, startup would misleadingly
 * report a missing file.
 */
export function checkDataDirAccess(settings: Settings, dataDir: string, stat = statSync): void {
  try {
    stat(join(dataDir, "myid"), { throwIfNoEntry: false });
  } catch (error) {
    if (isPermissionError(error))
      throw createFileError(
        `${formatDirSetting(settings, "dataDir", dataDir)} is not accessible`,
        error,
        "DATA_FOLDER",
      );
  }
}

/**
 * Returns the hint for a missing data directory. For an ensemble member with no recorded directory ID, the
 * hint warns that the server could not detect lost transaction logs once the directory is recreated.
 */
function getMissingDirHint({ ensemble, disk }: ServerConfig): string {
  const snapshotDir = join(disk.dataDir, "version-2");
  if (ensemble === null || !existsSync(join(snapshotDir, "currentEpoch")))
    return (
      "if this server has run before, mount the directory's volume, because the server would otherwise " +
      "start without the data on it. For a new server, create the directory"
    );
  if (isLogDirectoryExpected((name) => existsSync(join(snapshotDir, name))))
    return (
      "mount the directory's volume. If the logs are lost, create the directory so that the server can " +
      "sync its data from the leader"
    );
  return (
    `mount the directory's volume. If the logs are lost, move the files out of ${snapshotDir} before ` +
    "you create the directory. Otherwise, this member will vote without its logs, and the ensemble can " +
    "lose acknowledged writes"
  );
}

function checkDirectory(config: ServerConfig, settings: Settings, key: SettingName, dir: string): void {
  const label = formatDirSetting(settings, key, dir);
  for (const path of [dir, join(dir, "version-2")]) {
    const kind = getPathKind(path, label);
    if (kind === "other")
      throw createDataDirError(`${label}: ${path} is not a directory`, `set ${key} to a directory`);
    if (kind === "missing" && !config.disk.datadirAutocreate) {
      throw createDataDirError(
        `${label}: ${path} is missing and datadir.autocreate is false`,
        getMissingDirHint(config),
      );
    }
  }
  const isRelative =
    !/^(\/|\.\/|\.\.\/)/.test(dir) && !(process.platform === "win32" && /^[A-Za-z]:/.test(dir));
  if (isRelative && config.source.file !== null) {
    settings.notices.warn(
      `${label} is relative to the server's working directory`,
      `use ./${dir} if that is intended`,
    );
  }
}

function formatDirSetting(settings: Settings, key: SettingName, dir: string): string {
  return `${settings.find(key)?.origin ?? key}: ${key}=${dir}`;
}

function getPathKind(path: string, label: string): "folder" | "missing" | "other" {
  try {
    // Since Node 22, `throwIfNoEntry: false` would also hide ENOTDIR.
    return statSync(path).isDirectory() ? "folder" : "other";
  } catch (error) {
    if (getErrorCode(error) === "ENOENT") return "missing";
    throw createFileError(`${label}: cannot access ${path}`, error, "DATA_FOLDER");
  }
}

/**
 * Throws if the server cannot create or write to a data directory. Checks permissions without writing
 * anything.
 */
export function checkWriteAccess({ disk, source }: ServerConfig, access = accessSync): void {
  if (disk.memoryOnly) return;
  for (const [key, dir] of [["dataDir", disk.dataDir] as const, ["dataLogDir", disk.dataLogDir] as const]) {
    if (key === "dataLogDir" && dir === disk.dataDir) continue;
    const label = `${source.effective.get(key)?.origin ?? key}: ${key}=${dir}`;
    const versionDir = resolve(dir, "version-2");
    let path = versionDir;
    // On Windows, even the root can be missing if the drive letter is not assigned.
    while (statSync(path, { throwIfNoEntry: false }) === undefined && dirname(path) !== path)
      path = dirname(path);
    try {
      access(path, constants.R_OK | constants.W_OK | constants.X_OK);
    } catch (error) {
      const consequence = path === versionDir ? "" : `, so ${versionDir} cannot be created`;
      throw createFileError(`${label}: ${path} is not writable${consequence}`, error, "DATA_FOLDER");
    }
  }
}

function isPermissionError(error: unknown): boolean {
  return ["EACCES", "EPERM"].includes(getErrorCode(error));
}

function createDataDirError(reason: string, hint: string): ZabraError {
  return new ZabraError(reason, hint, { code: "DATA_FOLDER" });
}
