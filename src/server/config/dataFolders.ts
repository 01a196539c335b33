import { accessSync, constants, existsSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { errorCode } from "../../core/thrown.ts";
import { expectedDirectoryIdName } from "../../core/storage/fileNames.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { fileError } from "../../node/textFile.ts";
import type { ServerConfig } from "./serverConfig.ts";
import type { Settings } from "./typedValues.ts";

/**
 * Validates the data directories before anything is written. Failures exit with code 3, like ZooKeeper's
 * DatadirException.
 */
export function checkDataFolders(config: ServerConfig, settings: Settings): void {
  const { dataDir, dataLogDir } = config.disk;
  const logKey = settings.find("dataLogDir") === undefined ? "dataDir" : "dataLogDir";
  checkFolder(config, settings, logKey, dataLogDir);
  if (dataDir !== dataLogDir) checkFolder(config, settings, "dataDir", dataDir);
}

/**
 * Rejects a dataDir that this process has no permission to access. Otherwise, the error would misleadingly
 * report a missing file.
 */
export function checkReach(settings: Settings, dataDir: string, stat = statSync): void {
  try {
    stat(join(dataDir, "myid"), { throwIfNoEntry: false });
  } catch (error) {
    if (isForbidden(error))
      throw fileError(`${place(settings, "dataDir", dataDir)} cannot be used`, error, "DATA_FOLDER");
  }
}

/**
 * Returns advice for a missing data directory. If no directory ID has been recorded, the missing directory is
 * the only evidence that the logs are lost, and creating it would hide that.
 */
function adviseOnMissing({ ensemble, disk }: ServerConfig): string {
  const snapshots = join(disk.dataDir, "version-2");
  if (ensemble === null || !existsSync(join(snapshots, "currentEpoch"))) return "create it";
  if (existsSync(join(snapshots, expectedDirectoryIdName)))
    return "mount its volume. If the logs are lost, create the directory, and a leader sends the data";
  return (
    `mount its volume. If the logs are lost, move the files out of ${snapshots} before you create the ` +
    "directory. Otherwise this member votes without its logs, and the ensemble can lose acknowledged writes"
  );
}

function checkFolder(config: ServerConfig, settings: Settings, key: string, folder: string): void {
  const where = place(settings, key, folder);
  for (const path of [folder, join(folder, "version-2")]) {
    const kind = kindOf(path, where);
    if (kind === "other")
      throw unusable(`${where}: ${path} is not a folder`, `name another folder for ${key}`);
    if (kind === "missing" && !config.disk.datadirAutocreate) {
      throw unusable(`${where}: ${path} is missing and datadir.autocreate is false`, adviseOnMissing(config));
    }
  }
  const relative =
    !/^(\/|\.\/|\.\.\/)/.test(folder) && !(process.platform === "win32" && /^[A-Za-z]:/.test(folder));
  if (relative && config.source.file !== null) {
    settings.notices.warn(
      `${where} is relative to the folder that the server is started from`,
      `write ./${folder} to show that it is meant`,
    );
  }
}

function place(settings: Settings, key: string, folder: string): string {
  return `${settings.find(key)?.origin ?? key}: ${key}=${folder}`;
}

function kindOf(path: string, where: string): "folder" | "missing" | "other" {
  try {
    // Since Node 22, `throwIfNoEntry: false` would also hide ENOTDIR.
    return statSync(path).isDirectory() ? "folder" : "other";
  } catch (error) {
    if (errorCode(error) === "ENOENT") return "missing";
    throw fileError(`${where}: ${path} cannot be used`, error, "DATA_FOLDER");
  }
}

/**
 * Rejects data directories that the server cannot create or write to. Only checks permissions and does not
 * write anything.
 */
export function checkWriteAccess({ disk, source }: ServerConfig, access = accessSync): void {
  if (disk.memoryOnly) return;
  for (const [key, folder] of [
    ["dataDir", disk.dataDir] as const,
    ["dataLogDir", disk.dataLogDir] as const,
  ]) {
    if (key === "dataLogDir" && folder === disk.dataDir) continue;
    const where = `${source.effective.get(key)?.origin ?? key}: ${key}=${folder}`;
    const wanted = resolve(folder, "version-2");
    let path = wanted;
    // On Windows, even the root can be missing if the drive letter is not assigned.
    while (statSync(path, { throwIfNoEntry: false }) === undefined && dirname(path) !== path)
      path = dirname(path);
    try {
      access(path, constants.R_OK | constants.W_OK | constants.X_OK);
    } catch (error) {
      const purpose = path === wanted ? "" : `, so that ${wanted} cannot be made`;
      throw fileError(`${where}: ${path} cannot be written to${purpose}`, error, "DATA_FOLDER");
    }
  }
}

function isForbidden(error: unknown): boolean {
  return ["EACCES", "EPERM"].includes(errorCode(error));
}

function unusable(reason: string, advice: string): ZabraError {
  return new ZabraError(reason, advice, { code: "DATA_FOLDER" });
}
