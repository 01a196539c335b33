import { existsSync, readdirSync, realpathSync } from "node:fs";
import { isAbsolute, join, resolve } from "node:path";
import { parseLogName, parseSnapshotName } from "../../core/storage/fileNames.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import { compareStorageDirs } from "../../node/sameDirectory.ts";
import { tryOr } from "../../util/tryOr.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ExplicitConfig } from "./defaultsAndOverrides.ts";
import type { ConfigEntry, Settings } from "./settingsStore.ts";
import type { SettingName } from "./settingsTable.ts";
import { escapePath } from "./zooCfgParser.ts";

/**
 * Resolves ambiguous dataDir and dataLogDir values such as `/x # note` or `~/x`. Zabra corrects such values,
 * but ZooKeeper reads them literally. If only the literal directory contains data, that directory is used
 * with a warning. Throws ZabraError if both the literal and corrected directories contain data, or if the
 * value is invalid.
 */
export function resolveDataDirs(settings: Settings, { entries, literalValues }: ExplicitConfig): void {
  const findEntry = (key: SettingName): ConfigEntry | undefined =>
    entries.findLast((entry) => entry.key === key && entry.origin === settings.find(key)?.origin);
  const dataDir = findEntry("dataDir");
  const literalDataDir =
    dataDir === undefined ? settings.find("dataDir")?.value : literalValues.get("dataDir");
  if (dataDir !== undefined) resolveAmbiguousDir(settings, dataDir, literalDataDir, getDataDirUsage);
  rejectLookAlikeDir(settings, "dataDir", getDataDirUsage);
  rejectLookAlikeDir(settings, "dataLogDir", (dir) => getLogDirUsage(dir, true));
  const dataLogDir = findEntry("dataLogDir");
  if (dataLogDir === undefined || (dataLogDir.value === "" && dataLogDir.problem === undefined)) return;
  // If dataLogDir uses a nonstandard syntax, ZooKeeper ignores it and writes the logs to dataDir.
  const literalLogDir = literalValues.get("dataLogDir");
  const isIgnored = literalLogDir === undefined;
  const getUsage = (dir: string): DirUsage => getLogDirUsage(dir, !isIgnored);
  resolveAmbiguousDir(settings, dataLogDir, literalLogDir ?? literalDataDir, getUsage, isIgnored);
}

/**
 * Evidence that a directory is in use, from weakest to strongest. `exists` applies only to absolute paths,
 * because an absolute path that exists may be intended literally.
 */
const DirUsage = { none: 0, exists: 1, myid: 2, data: 3, unknown: 4 } as const;
type DirUsage = (typeof DirUsage)[keyof typeof DirUsage];

/** Releases up to 0.3.0 stored the data under a path's ASCII spelling, so the server would start empty. */
function rejectLookAlikeDir(
  settings: Settings,
  key: "dataDir" | "dataLogDir",
  getUsage: (dir: string) => DirUsage,
): void {
  const dir = settings.find(key)?.value ?? "";
  const asciiDir = dir
    .replace(/\p{Cf}/gu, "")
    .replace(/[\p{Pd}\u2212]/gu, "-")
    .replace(/[\u2018\u2019]/g, "'")
    .replaceAll("\u00a0", " ")
    .trim();
  if (asciiDir === dir || getUsage(asciiDir) !== DirUsage.data || getUsage(dir) === DirUsage.data) return;
  throw settings.createError(
    key,
    `has no data, but its ASCII spelling ${asciiDir} has`,
    `set ${key}=${escapePath(asciiDir)}`,
  );
}

/** @param isDataDir Whether `literalDir` is dataDir, which ZooKeeper uses instead. */
function resolveAmbiguousDir(
  settings: Settings,
  { key, value, origin, warning, problem }: ConfigEntry,
  literalDir: string | undefined,
  getUsage: (dir: string) => DirUsage,
  isDataDir = false,
): void {
  const intendedDir = problem === undefined ? value : null;
  const isAmbiguous =
    literalDir !== undefined &&
    literalDir !== "" &&
    (intendedDir === null || !isSamePath(literalDir, intendedDir));
  const literalUsage = isAmbiguous && literalDir !== intendedDir ? getUsage(literalDir) : DirUsage.none;
  const intendedUsage = intendedDir === null ? DirUsage.none : getUsage(intendedDir);
  if (
    !isAmbiguous ||
    intendedUsage === DirUsage.unknown ||
    literalUsage <= Math.min(intendedUsage, DirUsage.myid)
  ) {
    if (problem !== undefined) throw new ZabraError(`${origin}: ${problem[0]}`, problem[1]);
    if (warning !== undefined) settings.notices.warn(`${origin}: ${warning[0]}`, warning[1]);
    return;
  }
  const literalPath = resolve(literalDir);
  if (intendedUsage === DirUsage.data)
    throw new ZabraError(
      `${origin}: ${key} resolves to ${intendedDir}, but to ${literalPath} in ZooKeeper, and ` +
        "both directories contain data",
      `move the data that does not belong to this server elsewhere, and set ${key} to the remaining ` +
        "directory",
    );
  settings.notices.warn(
    `${origin}: ${key} resolves to ${literalPath}, as in ZooKeeper, because ` +
      `that directory ${literalUsage === DirUsage.exists ? "exists" : "contains the data"}`,
    `set ${key}=${escapePath(literalPath)}` +
      (isDataDir ? "" : ", or stop the server, rename the directory and update the setting"),
  );
  settings.byName.set(key, { value: literalDir, origin });
  settings.rewrittenValues.set(key, escapePath(literalPath));
}

function getDataDirUsage(dir: string): DirUsage {
  const files = listDirectory(join(dir, "version-2"));
  if (files === null) return DirUsage.unknown;
  if (files.some((name) => isSnapshotName(name) || parseLogName(name) !== null || name.endsWith("Epoch")))
    return DirUsage.data;
  if (existsSync(join(dir, "myid"))) return DirUsage.myid;
  return isAbsolute(dir) && existsSync(dir) ? DirUsage.exists : DirUsage.none;
}

function getLogDirUsage(dir: string, isExplicit: boolean): DirUsage {
  const files = listDirectory(join(dir, "version-2"));
  if (files === null) return DirUsage.unknown;
  if (files.some((name) => parseLogName(name) !== null)) return DirUsage.data;
  return isExplicit && isAbsolute(dir) && existsSync(dir) ? DirUsage.exists : DirUsage.none;
}

/** Lists a directory. Returns an empty array if it does not exist, or null if it is unreadable. */
function listDirectory(dir: string): readonly string[] | null {
  try {
    return readdirSync(dir);
  } catch (error) {
    const code = getErrorCode(error);
    return code === "ENOENT" || code === "ENOTDIR" ? [] : null;
  }
}

/** Returns the transaction log directory. As in ZooKeeper, an empty dataLogDir is rejected. */
export function resolveLogDir(settings: Settings, dataDir: string): string {
  const configuredDir = settings.getString("dataLogDir", dataDir);
  if (configuredDir !== "") return resolveSharedDir(settings, dataDir, configuredDir);
  throw settings.createError(
    "dataLogDir",
    "must not be empty",
    "set it to the directory that has this server's transaction logs in version-2. If the server has run with " +
      "the empty value, that is the working directory that it had then. A new server needs no dataLogDir",
  );
}

/**
 * Returns `dataDir` if `logDir` is another path of the same directory, and otherwise `logDir`. Recovery
 * rejects an ambiguous directory, because a health check must still load a running server's configuration.
 * DIFFERS: ZooKeeper compares only the paths, so its second start rejects the logs of the first.
 */
function resolveSharedDir(settings: Settings, dataDir: string, logDir: string): string {
  if (resolve(dataDir) === resolve(logDir)) return logDir;
  if (compareStorageDirs(join(dataDir, "version-2"), join(logDir, "version-2")) !== "shared") return logDir;
  settings.notices.warn(
    `${dataDir} and ${logDir} are the same directory, which ZooKeeper does not support. Zabra ` +
      "also does not start while that directory has a snapshot but no log, as before the first write",
    `to prevent that, and before a rollback, set dataLogDir=${escapePath(dataDir)}`,
  );
  return dataDir;
}

function isSnapshotName(name: string): boolean {
  return parseSnapshotName(name) !== null;
}

function isSamePath(a: string, b: string): boolean {
  return tryOr(() => realpathSync(a) === realpathSync(b), false);
}
