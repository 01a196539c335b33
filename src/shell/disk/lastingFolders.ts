import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve, sep } from "node:path";
import { logZxid, snapshotZxid } from "../../core/storage/fileNames.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { Notice } from "../../core/zabraError.ts";
import type { ServerConfig } from "../config/serverConfig.ts";

/** What the system says of its file systems. */
export interface MountTables {
  /** Content of /proc/self/mountinfo. Empty where there is none. */
  readonly mounted: string;
  /** Content of /etc/fstab. */
  readonly planned: string;
}

/** Folders that systems empty by themselves, at a start or after some days. */
const temporaryFolders = ["/tmp", "/var/tmp", "/private/tmp", "/private/var/tmp"];

/**
 * Checks whether the data folders that a zoo.cfg names keep their content, and whether they are those that
 * the server has used before. Returns what an operator should know. Throws ZabraError if the data must be on
 * a disk that is not mounted.
 *
 * Folders that were typed are taken as they are. So are folders that go with their zoo.cfg: whoever makes
 * both for a test knows how long they last.
 */
export function checkLastingFolders(
  { disk, source }: ServerConfig,
  tables: MountTables = readMountTables(),
): readonly Notice[] {
  const { file } = source;
  if (file === null || disk.memoryOnly) return [];
  const [mounts, planned] = [parseMounts(tables.mounted), parsePlannedMounts(tables.planned)];
  const notices: Notice[] = [];
  const isEmpty = !hasData(disk.dataDir) && !hasData(disk.dataLogDir);
  const keys =
    disk.dataDir === disk.dataLogDir ? (["dataDir"] as const) : (["dataDir", "dataLogDir"] as const);
  for (const key of keys) {
    const origin = source.effective.get(key)?.origin ?? "";
    if (!origin.startsWith(file)) continue;
    const where = `${origin}: ${key}=${disk[key]}`;
    const folder = realFolder(disk[key]);
    const missing = mounts.length === 0 ? undefined : missingMount(folder, mounts, planned);
    if (missing !== undefined) notices.push(missingNotice(where, missing, isEmpty));
    const end = endOf(folder, realFolder(file), mountOf(folder, mounts));
    if (end !== null) notices.push(new Notice("warn", `${where} ${end}`));
  }
  if (isEmpty) notices.push(emptyNotice(disk.dataDir, file));
  return notices;
}

/** Tells when a folder loses its content, and what to do. Null if it lasts, or goes with its zoo.cfg. */
function endOf(folder: string, configFile: string, mount: Mount | null): string | null {
  const [one, other] = [folder, configFile].map(temporaryEntry);
  if (one !== null && one === other) return null;
  return endInContainer(mount) ?? (isBelow(folder, dirname(configFile)) ? null : endOnMachine(folder, mount));
}

function endInContainer(mount: Mount | null): string | null {
  const { root, point, type, options } = mount ?? { root: "", point: "", type: "", options: "" };
  if (/\/kubernetes\.io~empty-dir\//.test(root))
    return "is an emptyDir, which is deleted with its pod: use a PersistentVolumeClaim, after a backup";
  if (/\/volumes\/[0-9a-f]{64}\/_data\b/.test(root))
    return `is a volume without a name, which a new container does not find: name one, as by -v zookeeper:${point}`;
  return type === "overlay" && /\bupperdir=[^,]*\/(docker|containerd|containers)\//.test(options)
    ? "is deleted with this container: mount a volume there, after a backup"
    : null;
}

function endOnMachine(folder: string, mount: Mount | null): string | null {
  if (/\/systemd-private-[^/]+\/tmp\b/.test(mount?.root ?? ""))
    return (
      "is deleted when the service stops, because systemd gives it a folder /tmp of its own: write a folder that lasts, " +
      "such as /var/lib/zookeeper. If it has data by now, take a backup before you stop the server"
    );
  if (mount?.type === "tmpfs" || mount?.type === "ramfs")
    return `is in memory (${mount.point} is a ${mount.type}), and lost when the machine starts again: ${advice}`;
  const temporary = temporaryFolders.find((each) => isBelow(folder, each));
  return temporary === undefined
    ? null
    : `is below ${temporary}, which systems empty when they start, or after some days: ${advice}`;
}

const advice = "stop the server, move the folder to a disk where it lasts, and write its new name there";

/** Returns the folder or file right below a temporary folder that a path belongs to, or null. */
function temporaryEntry(path: string): string | null {
  const base = [...temporaryFolders, "/dev/shm"].find((each) => isBelow(path, each));
  return base === undefined ? null : path.split("/", base.split("/").length + 1).join("/");
}

/** Returns where a disk is missing that the folder would be on. */
function missingMount(
  folder: string,
  mounts: readonly Mount[],
  planned: readonly string[],
): string | undefined {
  return planned.find((point) => isBelow(folder, point) && !mounts.some((mount) => mount.point === point));
}

/** DIFFERS: Apache begins an empty database in the place of a disk, which hides the one that is on it. */
function missingNotice(where: string, missing: string, isEmpty: boolean): Notice {
  const text = `${where} is below ${missing}, where /etc/fstab has a disk that is not mounted`;
  if (!isEmpty) return new Notice("warn", `${text}: if the data is on it, stop the server and mount it`);
  throw new ZabraError(`${text}, and has no data: mount it, or remove its line from /etc/fstab`, "", {
    code: "DATA_FOLDER",
  });
}

/** Says that there is no data, and warns if a relative folder has it elsewhere. */
function emptyNotice(dataDir: string, configFile: string): Notice {
  const folder = resolve(dataDir);
  const text = `no data in ${folder}: this server begins with an empty tree`;
  if (isAbsolute(dataDir)) return new Notice("info", text);
  const conf = dirname(resolve(configFile));
  const other = [conf, dirname(conf)]
    .map((base) => resolve(base, dataDir))
    .find((each) => each !== folder && hasData(each));
  const cause = `dataDir=${dataDir} depends on the folder that the server is started from`;
  if (other === undefined) return new Notice("info", `${text}. ${cause}`);
  return new Notice(
    "warn",
    `${text}, but ${other} has data. ${cause}: write dataDir=${other.replaceAll(sep, "/")} for that data`,
  );
}

function hasData(folder: string): boolean {
  try {
    return readdirSync(join(folder, "version-2")).some(
      (name) => snapshotZxid(name) !== null || logZxid(name) !== null,
    );
  } catch {
    return false;
  }
}

/** Follows links as far as the path exists. */
function realFolder(path: string): string {
  const whole = resolve(path);
  if (existsSync(whole) || dirname(whole) === whole) return existsSync(whole) ? realpathSync(whole) : whole;
  return join(realFolder(dirname(whole)), basename(whole));
}

function readMountTables(): MountTables {
  return { mounted: textOf("/proc/self/mountinfo"), planned: textOf("/etc/fstab") };
}

function textOf(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}

/** A mounted file system, as this process sees it. */
interface Mount {
  /** Where it is mounted. */
  readonly point: string;
  /** The folder of the file system that is mounted there; `/` for the whole. */
  readonly root: string;
  readonly type: string;
  /** Options of the file system itself. */
  readonly options: string;
}

/** Reads /proc/self/mountinfo (proc(5)). Later lines cover earlier ones. */
function parseMounts(text: string): readonly Mount[] {
  return text.split("\n").flatMap((line) => {
    const [before, after = ""] = line.split(" - ");
    const [, , , root, point] = before.split(" ");
    const [type, , options = ""] = after.split(" ");
    return point === undefined ? [] : [{ point: unescaped(point), root: unescaped(root), type, options }];
  });
}

/** Reads the places in /etc/fstab where file systems are to be mounted (fstab(5)). */
function parsePlannedMounts(text: string): readonly string[] {
  return text
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => !line.startsWith("#"))
    .map((line) => unescaped(line.split(/\s+/).at(1) ?? ""))
    .filter((point) => point.startsWith("/"))
    .map((point) => (point === "/" ? point : point.replace(/(?<!\/)\/+$/, "")));
}

/** Returns the mount that a path belongs to, or null. */
function mountOf(path: string, mounts: readonly Mount[]): Mount | null {
  let found: Mount | null = null;
  for (const mount of mounts)
    if (isBelow(path, mount.point) && mount.point.length >= (found?.point.length ?? 0)) found = mount;
  return found;
}

/** Whether a path is the folder or something in it. */
function isBelow(path: string, folder: string): boolean {
  return folder === "/" || path === folder || path.startsWith(`${folder}/`);
}

/** Both files write blanks and backslashes as octal numbers. */
function unescaped(word: string): string {
  return word.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(parseInt(digits, 8)));
}
