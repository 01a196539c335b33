import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve, sep } from "node:path";
import { logZxid, snapshotZxid } from "../../core/storage/fileNames.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { Notice } from "../../core/zabraError.ts";
import type { ServerConfig } from "../config/serverConfig.ts";

/** The operating system's mount tables. */
export interface MountTables {
  /** Contents of /proc/self/mountinfo. Empty if the file does not exist. */
  readonly mounted: string;
  /** Contents of /etc/fstab. */
  readonly planned: string;
}

/** Directories that the operating system clears automatically, at boot or after a few days. */
const temporaryFolders = ["/tmp", "/var/tmp", "/private/tmp", "/private/var/tmp"];

/**
 * Checks that the data directories in zoo.cfg are on persistent storage and are the ones that the server used
 * before. Returns notices for the operator. Throws ZabraError if the data appears to be on a disk that is not
 * mounted.
 *
 * Directories given on the command line are not checked. Neither are directories stored together with their
 * zoo.cfg, since a user who creates both for a test knows their lifetime.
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

/**
 * Describes when a directory will lose its contents and what to do about it. Returns null if the directory is
 * persistent or is stored together with its zoo.cfg.
 */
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

/**
 * Returns the top-level entry of the temporary directory that contains a path, or null if the path is not in
 * one.
 */
function temporaryEntry(path: string): string | null {
  const base = [...temporaryFolders, "/dev/shm"].find((each) => isBelow(path, each));
  return base === undefined ? null : path.split("/", base.split("/").length + 1).join("/");
}

/** Returns the mount point of an unmounted disk that should contain the directory. */
function missingMount(
  folder: string,
  mounts: readonly Mount[],
  planned: readonly string[],
): string | undefined {
  return planned.find((point) => isBelow(folder, point) && !mounts.some((mount) => mount.point === point));
}

/**
 * DIFFERS: ZooKeeper creates an empty database under the mount point of a missing disk, which hides the
 * database on that disk.
 */
function missingNotice(where: string, missing: string, isEmpty: boolean): Notice {
  const text = `${where} is below ${missing}, where /etc/fstab has a disk that is not mounted`;
  if (!isEmpty) return new Notice("warn", `${text}: if the data is on it, stop the server and mount it`);
  throw new ZabraError(`${text}, and has no data: mount it, or remove its line from /etc/fstab`, "", {
    code: "DATA_FOLDER",
  });
}

/**
 * Reports that there is no data. Warns if a relative `dataDir` has data when resolved against a different
 * directory.
 */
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

/** Resolves symlinks in the part of the path that exists. */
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
  /** The mount point. */
  readonly point: string;
  /** The directory within the file system that is mounted; `/` for the entire file system. */
  readonly root: string;
  readonly type: string;
  /** Per-superblock mount options. */
  readonly options: string;
}

/** Parses /proc/self/mountinfo (proc(5)). Later mounts shadow earlier ones. */
function parseMounts(text: string): readonly Mount[] {
  return text.split("\n").flatMap((line) => {
    const [before, after = ""] = line.split(" - ");
    const [, , , root, point] = before.split(" ");
    const [type, , options = ""] = after.split(" ");
    return point === undefined ? [] : [{ point: unescaped(point), root: unescaped(root), type, options }];
  });
}

/** Parses the mount points in /etc/fstab (fstab(5)). */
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

/** Checks whether a path is the directory itself or is inside it. */
function isBelow(path: string, folder: string): boolean {
  return folder === "/" || path === folder || path.startsWith(`${folder}/`);
}

/** Both files escape whitespace and backslashes as octal sequences. */
function unescaped(word: string): string {
  return word.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(parseInt(digits, 8)));
}
