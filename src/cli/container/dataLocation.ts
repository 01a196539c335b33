import { existsSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseLogName, parseSnapshotName } from "../../core/storage/fileNames.ts";
import { tryReadDir, tryStat } from "../../node/fileQueries.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { isOnTmpfs, isOnUserVolume, isOnVolume, isWithin, type ContainerFiles } from "./mounts.ts";
import type { ImageName } from "./settingTables.ts";

export interface DataLocation {
  /** The image that stores its data there. */
  readonly image: ImageName;
  readonly dataDir: string;
  readonly dataLogDir: string;
  /** See `storesLogsInDataDir`. */
  readonly hasOneVolume?: boolean;
}

/** Where an image stores its data. */
interface ImagePaths {
  readonly image: ImageName;
  /** The highest directory at which users mount a volume for the data. */
  readonly baseDir: string;
  readonly dataDir: string;
  readonly dataLogDir?: string;
}

const imagePaths: readonly ImagePaths[] = [
  {
    image: "Confluent",
    baseDir: "var/lib/zookeeper",
    dataDir: "var/lib/zookeeper/data",
    dataLogDir: "var/lib/zookeeper/log",
  },
  { image: "Bitnami", baseDir: "bitnami", dataDir: "bitnami/zookeeper/data" },
  // The first tags of wurstmeister's image kept the directory from ZooKeeper's sample configuration.
  { image: "wurstmeister", baseDir: "tmp/zookeeper", dataDir: "tmp/zookeeper" },
];

/** The file in a data directory that shows that Zabra stores the logs there too. */
export const logsInDataDirMarker = "logsInDataDir";

/** Returns the installation directories of wurstmeister's image, whose names depend on the tag. */
export function listWurstmeisterDirs({ root }: ContainerFiles): string[] {
  return tryReadDir(join(root, "opt"))
    .filter((name) => /^zookeeper(-[\d.]+)?$/.test(name))
    .map((name) => `opt/${name}`);
}

function listImagePaths(files: ContainerFiles): ImagePaths[] {
  return [
    ...imagePaths,
    ...listWurstmeisterDirs(files).map((baseDir): ImagePaths => ({
      image: "wurstmeister",
      baseDir,
      dataDir: `${baseDir}/data`,
    })),
  ];
}

/** Returns true if anything is mounted in a versioned installation directory of wurstmeister's image. */
export function hasWurstmeisterMount({ root, mountPoints }: ContainerFiles): boolean {
  return mountPoints.some((path) => path.startsWith(join(root, "opt/zookeeper-3.4.")));
}

/** Returns the part of a location that is on a volume or already in use, or null if there is none. */
export function restrictToVolumes(files: ContainerFiles, location: DataLocation): DataLocation | null {
  const { image, dataDir, dataLogDir } = location;
  if (!isOnVolume(files, dataDir) && !hasData(dataDir))
    return hasLogs(dataLogDir) || (isOnUserVolume(files, dataLogDir) && !isOnTmpfs(files, dataLogDir))
      ? { image, dataDir: dataLogDir, dataLogDir }
      : null;
  return isOnVolume(files, dataLogDir) || hasLogs(dataLogDir)
    ? location
    : { ...location, dataLogDir: dataDir };
}

/**
 * Returns whether the logs belong in the official image's /data, because only that directory was mounted when
 * the data was created. A new container would lose the logs in an anonymous /datalog.
 */
export function storesLogsInDataDir(files: ContainerFiles, { dataDir, dataLogDir }: DataLocation): boolean {
  if (dataDir !== join(files.root, "data") || dataLogDir !== join(files.root, "datalog")) return false;
  if (existsSync(join(dataDir, logsInDataDirMarker))) return !hasLogs(dataLogDir);
  // A restored backup has its logs next to its snapshots, or is one snapshot that no server has used yet.
  const [firstName = "", ...otherNames] = listDataFiles(dataDir);
  const isSnapshotBackup = otherNames.length === 0 && (parseSnapshotName(firstName)?.zxid ?? 0n) > 0n;
  const isNew = (!wasUsed(dataDir) || hasLogs(dataDir) || isSnapshotBackup) && !wasUsed(dataLogDir);
  return isNew && isOnUserVolume(files, dataDir) && !isOnUserVolume(files, dataLogDir);
}

/** Returns the image that uses a data directory by default, or null. */
export function findImageOfDataDir(files: ContainerFiles, dir: string): ImageName | null {
  return (
    listImagePaths(files).find(({ dataDir }) => join(files.root, dataDir) === resolve(dir))?.image ?? null
  );
}

const listDataFiles = (dir: string): string[] => tryReadDir(join(dir, "version-2"));
const listLogZxids = (dir: string): bigint[] =>
  listDataFiles(dir).flatMap((name) => parseLogName(name) ?? []);
export const hasLogs = (dir: string): boolean => listLogZxids(dir).length > 0;
export const findLastLogZxid = (dir: string): bigint =>
  listLogZxids(dir).reduce((a, b) => (a > b ? a : b), 0n);
export const hasSnapshots = (dir: string): boolean =>
  listDataFiles(dir).some((name) => parseSnapshotName(name) !== null);
export const hasEpoch = (dir: string): boolean => listDataFiles(dir).includes("currentEpoch");
export const hasData = (dir: string): boolean => hasSnapshots(dir) || hasLogs(dir) || hasEpoch(dir);

/**
 * Returns true if a server has run in `dir`. ZooKeeper 3.4 without clients leaves only an empty version-2.
 */
export const wasUsed = (dir: string): boolean => existsSync(join(dir, "version-2"));

/** Returns true if both paths lead to the same directory, for example because a volume is mounted twice. */
export function isSameDir(a: string, b: string): boolean {
  if (resolve(a) === resolve(b)) return true;
  try {
    const [statA, statB] = [statSync(a, { bigint: true }), statSync(b, { bigint: true })];
    return statA.dev === statB.dev && statA.ino === statB.ino;
  } catch {
    return false;
  }
}

/**
 * Returns true if the logs contain the entire history, but there is no snapshot. ZooKeeper 3.4 leaves its
 * data in this state until it takes its first snapshot.
 */
export function hasOnlyCompleteLogs({ dataDir, dataLogDir }: DataLocation): boolean {
  const firstZxid = hasEpoch(dataDir) ? 0x1_0000_0001n : 1n;
  return !hasSnapshots(dataDir) && listLogZxids(dataLogDir).includes(firstZxid);
}

/**
 * Returns the locations of other images that are mounted, or that contain data and belong to one of `images`.
 * The locations of `images` come first.
 *
 * @param official The location from ZOO_DATA_DIR and ZOO_DATA_LOG_DIR.
 */
export function findOtherLocations(
  files: ContainerFiles,
  images: readonly ImageName[],
  official: DataLocation,
): DataLocation[] {
  const locations = listImagePaths(files).flatMap((paths): DataLocation[] => {
    const { image } = paths;
    const mountPoints = files.mountPoints.filter((path) => isWithin(path, join(files.root, paths.baseDir)));
    const usedDirs = [paths.dataDir, paths.dataLogDir ?? paths.dataDir]
      .map((dir) => join(files.root, dir))
      .filter(
        (dir) => isOnUserVolume({ ...files, mountPoints }, dir) || (images.includes(image) && hasData(dir)),
      );
    if (usedDirs.length === 0) return [];
    // An empty log volume alone does not show that the container was written for this image. A tmpfs would
    // lose the snapshots too.
    const hasOnlyLogDir = usedDirs[0] !== join(files.root, paths.dataDir);
    const canStoreData = images.includes(image) && !isOnTmpfs(files, usedDirs[0]);
    if (hasOnlyLogDir && !canStoreData && !hasData(usedDirs[0])) return [];
    // If only one of two directories is a volume, it stores both the snapshots and the logs.
    const [dataDir, imageLogDir = dataDir] = usedDirs;
    // A second mount of the official data directory adds nothing unless it comes with logs or variables.
    const isSecondMount = resolve(official.dataDir) !== dataDir && isSameDir(official.dataDir, dataDir);
    if (isSecondMount && !images.includes(image) && !usedDirs.some(hasLogs)) return [];
    // Bitnami also reads ZOO_DATA_LOG_DIR, which Zabra's image always sets.
    const usesLogVariable =
      image === "Bitnami" &&
      (official.dataLogDir !== join(files.root, "datalog") || hasLogs(official.dataLogDir));
    const logDir = usesLogVariable ? official.dataLogDir : imageLogDir;
    const storesLogs =
      hasLogs(dataDir) || (isOnTmpfs(files, logDir) && existsSync(join(dataDir, logsInDataDirMarker)));
    const hasLogsInDataDir = storesLogs && (usesLogVariable || !hasLogs(logDir));
    return [{ image, dataDir, dataLogDir: hasLogsInDataDir ? dataDir : logDir }];
  });
  const getRank = ({ image }: DataLocation): number => Number(!images.includes(image));
  return locations.toSorted((a, b) => getRank(a) - getRank(b));
}

function formatLastWrite(locations: readonly DataLocation[]): string {
  const timesMs = locations
    .flatMap(({ dataDir, dataLogDir }) => [dataDir, dataLogDir])
    .flatMap((dir) => listDataFiles(dir).map((name) => join(dir, "version-2", name)))
    .map((path) => tryStat(path)?.mtimeMs ?? 0);
  const lastMs = timesMs.reduce((a, b) => Math.max(a, b), 0);
  return lastMs === 0 ? "an unknown time" : new Date(lastMs).toISOString();
}

/**
 * Returns the candidate that contains data, or the first candidate if all are empty. Throws if several
 * contain data.
 */
export function selectLocation(candidates: readonly DataLocation[], warnings: string[]): DataLocation {
  // The variables or a zoo.cfg can use another image's data directory for the logs.
  const isLogDir = (dir: string): boolean =>
    candidates.some(({ dataDir, dataLogDir }) => dataDir !== dir && dataLogDir === dir && hasData(dataDir));
  const withData = candidates.filter(({ dataDir }) => hasData(dataDir) && !isLogDir(dataDir));
  const dirsWithData = withData
    .map(({ dataDir }) => resolve(dataDir))
    .filter((dir, i, dirs) => dirs.findIndex((other) => isSameDir(other, dir)) === i);
  if (dirsWithData.length > 1) {
    const lastWrites = dirsWithData.map(
      (dir) =>
        `${dir} was last written at ${formatLastWrite(withData.filter(({ dataDir }) => resolve(dataDir) === dir))}`,
    );
    throw new ZabraError(
      `found ZooKeeper data in ${dirsWithData.join(" and in ")}, and cannot tell which data to serve`,
      `${lastWrites.join(", and ")}. The default image wrote to /data and /datalog if no other volume was ` +
        "mounted. Back up all of these directories first, for example with docker cp. " +
        "Then rename the version-2 directories of the data that you do not want to serve, or remove its " +
        "volumes from this container. " +
        "If the data and the logs that you keep are not on anonymous volumes, `docker compose up -d " +
        "--renew-anon-volumes` with the name of this service removes those for you",
    );
  }
  // Candidates can share a data directory and differ in the log directory.
  const finalists = withData.length > 0 ? withData : candidates;
  const withLogs = finalists.filter(({ dataLogDir }) => hasLogs(dataLogDir));
  const location = withLogs.at(0) ?? finalists[0];
  const rival = withLogs.find(
    ({ dataDir, dataLogDir }) =>
      withData.length > 0 &&
      resolve(dataDir) !== resolve(location.dataDir) &&
      !isSameDir(dataLogDir, location.dataLogDir),
  );
  if (rival !== undefined)
    throw new ZabraError(
      `${location.dataDir} and ${rival.dataDir} are the same directory, but both ${location.dataLogDir} and ` +
        `${rival.dataLogDir} contain transaction logs`,
      "back up both, and then rename version-2 in the log directory of the image that did not run last, or " +
        "remove that image's mounts",
    );
  for (const { image, dataDir } of candidates)
    if (image !== "official" && !hasData(dataDir) && resolve(dataDir) !== resolve(location.dataDir))
      warnings.push(`${dataDir} is empty and remains unused, because the server uses ${location.dataDir}`);
  return location;
}
