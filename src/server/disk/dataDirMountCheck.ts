import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve, sep } from "node:path";
import { parseLogName, parseSnapshotName } from "../../core/storage/fileNames.ts";
import { readSystemFile, tryReadDir } from "../../node/fileQueries.ts";
import { Notice, ZabraError } from "../../util/zabraError.ts";
import type { ServerConfig } from "../config/serverConfig.ts";

/** The operating system's mount tables. */
export interface MountTables {
  /** Contents of /proc/self/mountinfo. Empty if the file does not exist. */
  readonly mountinfo: string;
  /** Contents of /etc/fstab. */
  readonly fstab: string;
}

/** Directories that the operating system clears automatically, at boot or after a few days. */
const tempDirs = ["/tmp", "/var/tmp", "/private/tmp", "/private/var/tmp"];

const volumeNameBySetting = { dataDir: "zookeeper-data", dataLogDir: "zookeeper-datalog" } as const;

/**
 * Checks that the data directories in zoo.cfg are on persistent storage and are not unexpectedly empty.
 * Returns notices for the operator. Throws ZabraError if the data appears to be on a disk that is not
 * mounted.
 *
 * Skips directories given on the command line. Also skips directories located next to their zoo.cfg, which
 * indicates a deliberately temporary test setup.
 */
export function checkDataDirPersistence(
  { disk, source }: ServerConfig,
  mountTables: MountTables = readMountTables(),
): readonly Notice[] {
  const { file } = source;
  if (file === null || disk.memoryOnly) return [];
  const [mounts, fstabMountPoints] = [parseMounts(mountTables.mountinfo), parseFstab(mountTables.fstab)];
  const notices: Notice[] = [];
  const hasNoData = !hasData(disk.dataDir) && !hasData(disk.dataLogDir);
  const settingNames =
    disk.dataDir === disk.dataLogDir ? (["dataDir"] as const) : (["dataDir", "dataLogDir"] as const);
  const volumeNameByMountPoint = new Map<string, string>();
  for (const settingName of settingNames) {
    const origin = source.effective.get(settingName)?.origin ?? "";
    if (!origin.startsWith(file)) continue;
    const location = `${origin}: ${settingName}=${disk[settingName]}`;
    const dir = resolveRealPath(disk[settingName]);
    const missingMountPoint =
      mounts.length === 0 ? undefined : findMissingMount(dir, mounts, fstabMountPoints);
    if (missingMountPoint !== undefined)
      notices.push(createMissingMountNotice(location, missingMountPoint, hasNoData));
    const mount = findMount(dir, mounts);
    const configFile = resolveRealPath(file);
    if (getTempEntry(dir) !== null && getTempEntry(dir) === getTempEntry(configFile)) continue;
    if (mount !== null && /\/[0-9a-f]{64}\/_data\b/.test(mount.root)) {
      if (!volumeNameByMountPoint.has(mount.mountPoint))
        volumeNameByMountPoint.set(mount.mountPoint, volumeNameBySetting[settingName]);
      continue;
    }
    const lossWarning = describeDataLoss(dir, configFile, mount);
    if (lossWarning !== null) notices.push(new Notice("warn", `${location} ${lossWarning}`));
  }
  if (volumeNameByMountPoint.size > 0) notices.push(createAnonymousVolumeNotice(volumeNameByMountPoint));
  if (hasNoData) notices.push(createNoDataNotice(disk.dataDir, file));
  return notices;
}

/**
 * Records the volumes that hold `dirs`. The returned function finds a mount point among them that has been
 * unmounted since, which would otherwise look like an emptied directory. It finds none except on Linux.
 */
export function watchMounts(
  dirs: readonly string[],
  readTables: () => MountTables = readMountTables,
): () => string | undefined {
  const mounts = parseMounts(readTables().mountinfo);
  const mountPoints = dirs.flatMap((dir) => findMount(resolveRealPath(dir), mounts)?.mountPoint ?? []);
  return () => {
    const currentMounts = parseMounts(readTables().mountinfo);
    return mountPoints.find((path) => !currentMounts.some(({ mountPoint }) => mountPoint === path));
  };
}

/**
 * Returns a warning that explains when a directory will lose its contents and how to prevent that. Returns
 * null if the directory is persistent or is located next to its zoo.cfg.
 */
function describeDataLoss(dir: string, configFile: string, mount: Mount | null): string | null {
  return (
    describeContainerDataLoss(mount) ??
    (isWithin(dir, dirname(configFile)) ? null : describeHostDataLoss(dir, mount))
  );
}

/** Most containers without volumes are meant to be temporary, so they get one line for all directories. */
function createAnonymousVolumeNotice(volumeNameByMountPoint: ReadonlyMap<string, string>): Notice {
  const options = Array.from(volumeNameByMountPoint, ([mountPoint, name]) => `-v ${name}:${mountPoint}`);
  return new Notice(
    "warn",
    "the data is in anonymous volumes. To keep it, stop this container and copy the data to volumes of its " +
      `own (${options.join(" ")}); see docs/reference/containers.md#anonymous-volumes`,
  );
}

function describeContainerDataLoss(mount: Mount | null): string | null {
  const { root, type, options } = mount ?? { root: "", type: "", options: "" };
  if (/\/kubernetes\.io~empty-dir\//.test(root))
    return `is an emptyDir, which is deleted with its pod: ${formatBackupSteps("switch to a PersistentVolumeClaim")}`;
  return type === "overlay" && /\bupperdir=[^,]*\/(docker|containerd|containers)\//.test(options)
    ? `will be deleted with this container: ${formatBackupSteps("mount a volume at that path")}`
    : null;
}

/** Returns the steps for a directory whose contents may not outlast the server's process. */
function formatBackupSteps(change: string): string {
  return `stop the clients, take a backup before you stop the server, ${change}, and restore the backup`;
}

function describeHostDataLoss(dir: string, mount: Mount | null): string | null {
  if (/\/systemd-private-[^/]+\/tmp\b/.test(mount?.root ?? ""))
    return (
      "will be deleted when the service stops, because systemd gives the service a private /tmp: " +
      formatBackupSteps("use a persistent directory such as /var/lib/zookeeper")
    );
  if (mount?.type === "tmpfs" || mount?.type === "ramfs")
    return (
      `is in memory (${mount.mountPoint} is a ${mount.type}) and will be lost on reboot, or when a container ` +
      `stops: ${formatBackupSteps("use a persistent directory")}`
    );
  const tempDir = tempDirs.find((candidate) => isWithin(dir, candidate));
  return tempDir === undefined
    ? null
    : `is under ${tempDir}, which the system may clear at boot or after a few days: ${relocationHint}`;
}

const relocationHint = "stop the server, move the directory to persistent storage, and update the setting";

/**
 * For a path in a temporary directory, returns its top-level entry, such as `/tmp/a` for `/tmp/a/b`.
 * Otherwise returns null.
 */
function getTempEntry(path: string): string | null {
  const tempDir = [...tempDirs, "/dev/shm"].find((candidate) => isWithin(path, candidate));
  return tempDir === undefined ? null : path.split("/", tempDir.split("/").length + 1).join("/");
}

/** Returns the /etc/fstab mount point that contains the directory but is not mounted, if any. */
function findMissingMount(
  dir: string,
  mounts: readonly Mount[],
  fstabMountPoints: readonly string[],
): string | undefined {
  return fstabMountPoints.find(
    (mountPoint) => isWithin(dir, mountPoint) && !mounts.some((mount) => mount.mountPoint === mountPoint),
  );
}

/**
 * DIFFERS: if the disk is not mounted, ZooKeeper silently creates an empty database under the mount point
 * instead of using the real one.
 */
function createMissingMountNotice(location: string, missingMountPoint: string, hasNoData: boolean): Notice {
  const message = `${location} is under ${missingMountPoint}, which is listed in /etc/fstab but not mounted`;
  if (!hasNoData)
    return new Notice("warn", `${message}: if the data is on that disk, stop the server and mount the disk`);
  throw new ZabraError(
    `${message}, and the directory has no data: mount the disk, or remove its entry from /etc/fstab`,
    "",
    {
      code: "DATA_FOLDER",
    },
  );
}

/**
 * Returns a notice that the server is starting with an empty tree. The notice is a warning if a relative
 * `dataDir` contains data when resolved against the zoo.cfg directory or its parent.
 */
function createNoDataNotice(dataDir: string, configFile: string): Notice {
  const dir = resolve(dataDir);
  const message = `no data in ${dir}: starting with an empty tree`;
  if (isAbsolute(dataDir)) return new Notice("info", message);
  const configDir = dirname(resolve(configFile));
  const dirWithData = [configDir, dirname(configDir)]
    .map((baseDir) => resolve(baseDir, dataDir))
    .find((candidate) => candidate !== dir && hasData(candidate));
  const cause = `dataDir=${dataDir} is relative to the server's working directory`;
  if (dirWithData === undefined) return new Notice("info", `${message}. ${cause}`);
  return new Notice(
    "warn",
    `${message}, but ${dirWithData} contains data. ${cause}: set dataDir=${dirWithData.replaceAll(sep, "/")} to use ` +
      "that data",
  );
}

function hasData(dir: string): boolean {
  const names = tryReadDir(join(dir, "version-2"));
  return names.some((name) => parseSnapshotName(name) !== null || parseLogName(name) !== null);
}

/** Resolves symlinks in the part of the path that exists. */
function resolveRealPath(path: string): string {
  const absolutePath = resolve(path);
  if (existsSync(absolutePath) || dirname(absolutePath) === absolutePath)
    return existsSync(absolutePath) ? realpathSync(absolutePath) : absolutePath;
  return join(resolveRealPath(dirname(absolutePath)), basename(absolutePath));
}

function readMountTables(): MountTables {
  return { mountinfo: readSystemFile("/proc/self/mountinfo"), fstab: readSystemFile("/etc/fstab") };
}

/** A mounted file system, as this process sees it. */
interface Mount {
  /** Absolute path at which the file system is mounted. */
  readonly mountPoint: string;
  /** The directory within the file system that is mounted; `/` for the entire file system. */
  readonly root: string;
  readonly type: string;
  /** Per-superblock mount options. */
  readonly options: string;
}

/** Parses /proc/self/mountinfo (proc(5)). Later mounts shadow earlier ones. */
function parseMounts(text: string): readonly Mount[] {
  return text.split("\n").flatMap((line) => {
    const [mountFields, fileSystemFields = ""] = line.split(" - ");
    const [, , , root, mountPoint] = mountFields.split(" ");
    const [type, , options = ""] = fileSystemFields.split(" ");
    return mountPoint === undefined
      ? []
      : [{ mountPoint: unescapeOctal(mountPoint), root: unescapeOctal(root), type, options }];
  });
}

/** Parses the mount points in /etc/fstab (fstab(5)). */
function parseFstab(text: string): readonly string[] {
  return text
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => !line.startsWith("#"))
    .map((line) => unescapeOctal(line.split(/\s+/).at(1) ?? ""))
    .filter((mountPoint) => mountPoint.startsWith("/"))
    .map((mountPoint) => (mountPoint === "/" ? mountPoint : mountPoint.replace(/(?<!\/)\/+$/, "")));
}

/** Returns the mount that a path belongs to, or null. */
function findMount(path: string, mounts: readonly Mount[]): Mount | null {
  let bestMatch: Mount | null = null;
  for (const mount of mounts)
    if (isWithin(path, mount.mountPoint) && mount.mountPoint.length >= (bestMatch?.mountPoint.length ?? 0))
      bestMatch = mount;
  return bestMatch;
}

/** Checks whether a path is the directory itself or is inside it. */
function isWithin(path: string, dir: string): boolean {
  return dir === "/" || path === dir || path.startsWith(`${dir}/`);
}

/** Decodes the octal escapes that mountinfo and fstab use for whitespace and backslashes. */
function unescapeOctal(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(parseInt(digits, 8)));
}
