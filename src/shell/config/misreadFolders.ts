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
 * Decides which folders dataDir and dataLogDir mean if Apache and an earlier release read them differently
 * from what the author meant. For them, `/x # note` includes the comment, and `~/x` is below a folder named
 * `~`. If only the misread folder holds data, it is used with a warning. Throws ZabraError if both folders
 * hold data, or if the value has no usable meaning.
 */
export function settleFolders(settings: Settings, { entries, literal }: Written): void {
  const written = (key: string): ConfigEntry | undefined =>
    entries.findLast((entry) => entry.key === key && entry.origin === settings.find(key)?.origin);
  const dataDir = written("dataDir");
  const literalDataDir = dataDir === undefined ? settings.find("dataDir")?.value : literal.get("dataDir");
  if (dataDir !== undefined) settle(settings, dataDir, literalDataDir, contentOfDataDir);
  const dataLogDir = written("dataLogDir");
  if (dataLogDir === undefined || (dataLogDir.value === "" && dataLogDir.problem === undefined)) return;
  // An earlier release did not recognise the key in every form that is accepted here. It then wrote the logs
  // into dataDir.
  const own = literal.get("dataLogDir");
  settle(settings, dataLogDir, own ?? literalDataDir, (folder) => contentOfLogDir(folder, own !== undefined));
}

/** Evidence for a folder, from weak to strong. An existing absolute folder may be meant as written. */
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

/** Lists a folder. Returns no names for a missing folder, and null for an unreadable one. */
function namesIn(folder: string): readonly string[] | null {
  try {
    return readdirSync(folder);
  } catch (error) {
    const code = errorCode(error);
    return code === "ENOENT" || code === "ENOTDIR" ? [] : null;
  }
}

/**
 * Returns the folder for the transaction logs. An empty dataLogDir is refused, as in Apache. An earlier
 * release used the working directory for it. If that server's logs are there and nowhere else, they are used
 * with a warning.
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

/** A value that an earlier release read as another folder. */
interface Misreading {
  readonly key: string;
  /** The folder that the earlier release used. */
  readonly misread: string;
  /** The folder that contains the logs if the value is read correctly. */
  readonly right: string;
}

/**
 * Returns the misread folder if it alone contains transaction logs, because the server would otherwise start
 * without them. Returns null if it contains none. Throws ZabraError if both folders contain logs.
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
 * Whether a folder has logs in its version-2. If it also has snapshots, it is another server's data folder
 * and does not count, unless it is this server's dataDir. A dataDir that cannot be read counts as having
 * logs.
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

/** Whether a data folder has snapshots and no logs. Its logs are elsewhere, and a start would miss them. */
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
