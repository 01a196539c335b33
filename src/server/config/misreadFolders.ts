import { existsSync, readdirSync, realpathSync } from "node:fs";
import { isAbsolute, join, resolve } from "node:path";
import { logZxid, snapshotZxid } from "../../core/storage/fileNames.ts";
import { errorCode } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { ConfigEntry } from "./applyKeys.ts";
import { escapedPath } from "./correctedPath.ts";
import type { Settings } from "./typedValues.ts";
import type { Written } from "./startArguments.ts";

/**
 * Resolves dataDir and dataLogDir when ZooKeeper and an earlier Zabra release would interpret them
 * differently than the operator intended. Both treat the comment in `/x # note` as part of the path, and
 * `~/x` as relative to a directory literally named `~`. If only the literal directory contains data, it is
 * used with a warning. Throws ZabraError if both directories contain data or if the value has no valid
 * interpretation.
 */
export function settleFolders(settings: Settings, { entries, literal }: Written): void {
  const written = (key: string): ConfigEntry | undefined =>
    entries.findLast((entry) => entry.key === key && entry.origin === settings.find(key)?.origin);
  const dataDir = written("dataDir");
  const literalDataDir = dataDir === undefined ? settings.find("dataDir")?.value : literal.get("dataDir");
  if (dataDir !== undefined) settle(settings, dataDir, literalDataDir, contentOfDataDir);
  const dataLogDir = written("dataLogDir");
  if (dataLogDir === undefined || (dataLogDir.value === "" && dataLogDir.problem === undefined)) return;
  // An earlier release did not recognize all of the syntax variants accepted for this setting. In those
  // cases, it wrote the logs to dataDir.
  const own = literal.get("dataLogDir");
  settle(settings, dataLogDir, own ?? literalDataDir, (folder) => contentOfLogDir(folder, own !== undefined));
}

/**
 * Evidence that a directory is in use, from weakest to strongest. An absolute path that exists may be
 * intended literally.
 */
const Content = { none: 0, folder: 1, myid: 2, data: 3, unknown: 4 } as const;
type Content = (typeof Content)[keyof typeof Content];

function settle(
  settings: Settings,
  { key, value, origin, remark, problem }: ConfigEntry,
  misread: string | undefined,
  contentOf: (folder: string) => Content,
): void {
  const right = problem === undefined ? value : null;
  const isOther = misread !== undefined && misread !== "" && (right === null || !isSame(misread, right));
  const ofMisread = isOther && misread !== right ? contentOf(misread) : Content.none;
  const ofRight = right === null ? Content.none : contentOf(right);
  if (!isOther || ofRight === Content.unknown || ofMisread <= Math.min(ofRight, Content.myid)) {
    if (problem !== undefined) throw new ZabraError(`${origin}: ${problem[0]}`, problem[1]);
    if (remark !== undefined) settings.notices.warn(`${origin}: ${remark[0]}`, remark[1]);
    return;
  }
  const place = resolve(misread);
  if (ofRight === Content.data)
    throw new ZabraError(
      `${origin}: ${key} means ${right}, but Apache and an earlier release take it for ${place}, and ` +
        "both folders hold data",
      `move away those that are not this server's, and write ${key}=<the folder of the others>`,
    );
  settings.notices.warn(
    `${origin}: ${key} is taken for ${place}, as by Apache and an earlier release, since that folder ` +
      `is there${ofMisread === Content.folder ? "" : " with the data"}`,
    `write ${key}=${escapedPath(place)}, or stop the server, rename the folder and write its new name`,
  );
  settings.byName.set(key, { value: misread, origin });
  settings.rewritten.set(key, escapedPath(place));
}

function contentOfDataDir(folder: string): Content {
  const files = namesIn(join(folder, "version-2"));
  if (files === null) return Content.unknown;
  if (files.some((name) => isSnapshot(name) || logZxid(name) !== null || name.endsWith("Epoch")))
    return Content.data;
  if (existsSync(join(folder, "myid"))) return Content.myid;
  return isAbsolute(folder) && existsSync(folder) ? Content.folder : Content.none;
}

function contentOfLogDir(folder: string, isNamed: boolean): Content {
  const files = namesIn(join(folder, "version-2"));
  if (files === null) return Content.unknown;
  if (files.some((name) => logZxid(name) !== null)) return Content.data;
  return isNamed && isAbsolute(folder) && existsSync(folder) ? Content.folder : Content.none;
}

/** Lists a directory. Returns an empty array if it does not exist, or null if it is unreadable. */
function namesIn(folder: string): readonly string[] | null {
  try {
    return readdirSync(folder);
  } catch (error) {
    const code = errorCode(error);
    return code === "ENOENT" || code === "ENOTDIR" ? [] : null;
  }
}

/**
 * Returns the transaction log directory. As in ZooKeeper, an empty dataLogDir is rejected. However, an
 * earlier release treated it as the working directory, so if the server's logs exist only there, they are
 * used with a warning.
 */
export function logFolder(settings: Settings, dataDir: string): string {
  const written = settings.text("dataLogDir", dataDir);
  if (written !== "") return written;
  const found = misreadFolder(settings, { key: "dataLogDir", misread: resolve("."), right: dataDir });
  if (found !== null) return found;
  const advice = "write the folder for the transaction logs, or remove the line to keep them in dataDir";
  if (!lacksLogs(dataDir)) throw settings.refusal("dataLogDir", "is empty", advice);
  throw settings.refusal(
    "dataLogDir",
    `is empty, and ${join(dataDir, "version-2")} has snapshots without logs: an earlier release put the logs into ` +
      "version-2 below the directory that it was started from; write dataLogDir=<that directory>",
  );
}

/** A value that an earlier release resolved to a different directory. */
interface Misreading {
  readonly key: string;
  /** The directory that the earlier release used. */
  readonly misread: string;
  /** The directory that contains the logs if the value is interpreted correctly. */
  readonly right: string;
}

/**
 * Returns the directory that the earlier release used if it is the only one with transaction logs, because
 * the server would otherwise start without them. Returns null if it has no logs. Throws ZabraError if both
 * directories contain logs.
 */
function misreadFolder(settings: Settings, { key, misread, right }: Misreading): string | null {
  const isOneFolder = isSame(misread, right);
  if (!holdsLogs(misread, isOneFolder)) return null;
  const place = join(misread, "version-2");
  if (!isOneFolder && holdsLogs(right, true))
    throw settings.refusal(
      key,
      `an earlier release took this for ${misread}, and both ${place} and ${join(right, "version-2")} ` +
        "hold transaction logs",
      `move those away that are not this server's, and write ${key}=<the folder of the others>`,
    );
  settings.notices.warn(
    `${settings.find(key)?.origin ?? key}: ${key}= is empty, and the logs that an earlier release ` +
      `put into ${place} are used`,
    `write ${key}=${escapedPath(misread)}, or the server is refused from another working directory`,
  );
  settings.note(key, misread);
  settings.rewritten.set(key, escapedPath(misread));
  return misread;
}

/**
 * Returns true if the directory's version-2 subdirectory contains transaction logs. A directory that also
 * contains snapshots is assumed to belong to another server and is ignored, unless it is this server's
 * dataDir. An unreadable dataDir is assumed to contain logs.
 */
function holdsLogs(folder: string, isDataDir: boolean): boolean {
  try {
    const names = readdirSync(join(folder, "version-2"));
    return names.some((name) => logZxid(name) !== null) && (isDataDir || !names.some(isSnapshot));
  } catch (error) {
    const isMissing = errorCode(error) === "ENOENT";
    return isMissing ? false : isDataDir;
  }
}

/**
 * Returns true if a data directory has snapshots but no logs, which means that its logs are elsewhere and
 * startup would miss them.
 */
function lacksLogs(dataDir: string): boolean {
  try {
    const names = readdirSync(join(dataDir, "version-2"));
    return names.some(isSnapshot) && !names.some((name) => logZxid(name) !== null);
  } catch {
    return false;
  }
}

function isSnapshot(name: string): boolean {
  return snapshotZxid(name) !== null;
}

function isSame(one: string, other: string): boolean {
  try {
    return realpathSync(one) === realpathSync(other);
  } catch {
    return false;
  }
}
