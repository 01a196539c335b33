import { accessSync, constants, existsSync, readdirSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseLogName, parseSnapshotName } from "../../core/storage/fileNames.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { findVolume, isOnUserVolume, isWithin, type ContainerFiles } from "./mounts.ts";
import type { ImageName } from "./settingTables.ts";

export interface DataLocation {
  /** The image that stores its data there. */
  readonly image: ImageName;
  readonly dataDir: string;
  readonly dataLogDir: string;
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

function listDir(dir: string): string[] {
  try {
    return readdirSync(dir);
  } catch {
    return [];
  }
}

export function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Returns the installation directories of wurstmeister's image, whose names depend on the tag. */
export function listWurstmeisterDirs({ root }: ContainerFiles): string[] {
  return listDir(join(root, "opt"))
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

/** Returns the default data and log directories of the other images. */
export function listImageDirs(files: ContainerFiles): { image: ImageName; dir: string }[] {
  return listImagePaths(files).flatMap(({ image, dataDir, dataLogDir = dataDir }) =>
    [dataDir, dataLogDir].map((dir) => ({ image, dir: join(files.root, dir) })),
  );
}

const isOnVolume = (files: ContainerFiles, dir: string): boolean => findVolume(files, dir) !== undefined;

/** Returns true if the user mounted anything in a versioned directory of wurstmeister's image. */
export function hasWurstmeisterMount({ root, mountPoints }: ContainerFiles): boolean {
  return mountPoints.some((path) => path.startsWith(join(root, "opt/zookeeper-3.4.")));
}

/** Returns the part of a location that is on a volume or already in use, or null if there is none. */
export function restrictToVolumes(files: ContainerFiles, location: DataLocation): DataLocation | null {
  const { image, dataDir, dataLogDir } = location;
  if (!isOnVolume(files, dataDir) && !hasData(dataDir))
    return hasLogs(dataLogDir) ? { image, dataDir: dataLogDir, dataLogDir } : null;
  return isOnVolume(files, dataLogDir) || hasLogs(dataLogDir)
    ? location
    : { ...location, dataLogDir: dataDir };
}

/** Returns the image that uses a data directory by default, or null. */
export function findImageOfDataDir(files: ContainerFiles, dir: string): ImageName | null {
  return (
    listImagePaths(files).find(({ dataDir }) => join(files.root, dataDir) === resolve(dir))?.image ?? null
  );
}

const listDataFiles = (dir: string): string[] => listDir(join(dir, "version-2"));
const listLogZxids = (dir: string): bigint[] =>
  listDataFiles(dir).flatMap((name) => parseLogName(name) ?? []);
export const hasLogs = (dir: string): boolean => listLogZxids(dir).length > 0;
export const hasSnapshots = (dir: string): boolean =>
  listDataFiles(dir).some((name) => parseSnapshotName(name) !== null);
export const hasEpoch = (dir: string): boolean => listDataFiles(dir).includes("currentEpoch");
export const hasData = (dir: string): boolean => hasSnapshots(dir) || hasLogs(dir) || hasEpoch(dir);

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
 *
 * @param official The location from ZOO_DATA_DIR and ZOO_DATA_LOG_DIR.
 */
export function findOtherLocations(
  allFiles: ContainerFiles,
  images: readonly ImageName[],
  official: DataLocation,
): DataLocation[] {
  return listImagePaths(allFiles).flatMap((paths): DataLocation[] => {
    const { image } = paths;
    const baseDir = join(allFiles.root, paths.baseDir);
    const files = {
      ...allFiles,
      mountPoints: allFiles.mountPoints.filter((path) => isWithin(path, baseDir)),
    };
    const dirs = [paths.dataDir, paths.dataLogDir ?? paths.dataDir].map((dir) => join(files.root, dir));
    const usedDirs = dirs.filter((dir) =>
      isOnVolume(files, dir)
        ? isOnUserVolume(files, dir) || existsSync(join(dir, "version-2"))
        : images.includes(image) && hasData(dir),
    );
    // An empty log volume alone does not show that the container was written for this image.
    const isUsed = usedDirs[0] === dirs[0] || images.includes(image) || usedDirs.some(hasData);
    // If only one of two directories is in use, it stores both the snapshots and the logs.
    const selectedDirs = usedDirs.length > 0 ? usedDirs : dirs.filter((dir) => isOnVolume(files, dir));
    const locations: DataLocation[] = [];
    if (selectedDirs.length > 0 && (isUsed || usedDirs.length === 0)) {
      const [dataDir, imageLogDir = dataDir] = selectedDirs;
      // Bitnami also reads ZOO_DATA_LOG_DIR, which Zabra's image always sets.
      const usesLogVariable =
        image === "Bitnami" &&
        (official.dataLogDir !== join(files.root, "datalog") || hasLogs(official.dataLogDir));
      const logDir = usesLogVariable ? official.dataLogDir : imageLogDir;
      const hasLogsInDataDir = hasLogs(dataDir) && (usesLogVariable || !hasLogs(logDir));
      locations.push({ image, dataDir, dataLogDir: hasLogsInDataDir ? dataDir : logDir });
    }
    // An anonymous volume covers the usual directory in the user's volume, so use a directory next to it.
    const nextDir = join(baseDir, "zabra-data");
    const isCovered = files.mountPoints.includes(baseDir) && files.anonymousVolumes.includes(dirs[0]);
    if (hasData(nextDir) || (isCovered && isWritable(baseDir)))
      locations.push({ image, dataDir: nextDir, dataLogDir: nextDir });
    return locations;
  });
}

/**
 * Sorts the candidates for a first start. The user's volumes and an explicit ZOO_DATA_DIR come first. Within
 * each group, the directories of `preferredImages` come first, so that a rollback finds the data.
 */
export function sortLocations(
  files: ContainerFiles,
  candidates: readonly DataLocation[],
  preferredImages: readonly ImageName[],
): DataLocation[] {
  const order: readonly ImageName[] = [
    ...preferredImages,
    "official",
    "Confluent",
    "Bitnami",
    "wurstmeister",
  ];
  const isChosenByUser = ({ image, dataDir }: DataLocation): boolean =>
    isOnUserVolume(files, dataDir) || (image === "official" && dataDir !== join(files.root, "data"));
  return candidates.toSorted(
    (a, b) =>
      Number(isChosenByUser(b)) - Number(isChosenByUser(a)) ||
      order.indexOf(a.image) - order.indexOf(b.image),
  );
}

function formatLastWrite(locations: readonly DataLocation[]): string {
  const timesMs = locations
    .flatMap(({ dataDir, dataLogDir }) => [dataDir, dataLogDir])
    .flatMap((dir) => listDataFiles(dir).map((name) => join(dir, "version-2", name)))
    .map((path) => {
      try {
        return statSync(path).mtimeMs;
      } catch {
        return 0;
      }
    });
  const lastMs = timesMs.reduce((a, b) => Math.max(a, b), 0);
  return lastMs === 0 ? "an unknown time" : new Date(lastMs).toISOString();
}

/**
 * Returns the candidate that contains data, or the first candidate if all are empty. Throws if several
 * contain data.
 */
export function selectLocation(
  files: ContainerFiles,
  candidates: readonly DataLocation[],
  warnings: string[],
): DataLocation {
  // The variables or a zoo.cfg can use another image's data directory for the logs.
  const isLogDir = (dir: string): boolean =>
    candidates.some(({ dataDir, dataLogDir }) => dataDir !== dir && dataLogDir === dir && hasData(dataDir));
  // ZooKeeper 3.4 has only logs until it takes its first snapshot.
  const getUsedDir = ({ dataDir, dataLogDir }: DataLocation): string =>
    resolve(hasData(dataDir) ? dataDir : dataLogDir);
  const withData = candidates.filter((each) => hasData(getUsedDir(each)) && !isLogDir(getUsedDir(each)));
  const dirsWithData = [...new Set(withData.map(getUsedDir))];
  if (dirsWithData.length > 1) {
    const lastWrites = dirsWithData.map(
      (dir) =>
        `${dir} was last written at ${formatLastWrite(withData.filter((each) => getUsedDir(each) === dir))}`,
    );
    throw new ZabraError(
      `found ZooKeeper data in ${dirsWithData.join(" and in ")}, and cannot tell which data to serve`,
      `${lastWrites.join(", and ")}. Zabra 0.1.0 wrote to /data and /datalog, even if another ` +
        "image's volume was mounted. Back up all of these directories first, for example with docker cp. " +
        "Then rename the version-2 directories of the obsolete data, or remove its volumes from this container",
    );
  }
  // Candidates can share a data directory and differ in the log directory.
  const finalists = withData.length > 0 ? withData : candidates;
  const location = finalists.find(({ dataLogDir }) => hasLogs(dataLogDir)) ?? finalists[0];
  const usedDirs = [location.dataDir, location.dataLogDir].map((dir) => resolve(dir));
  for (const { dataDir } of candidates)
    if (isOnUserVolume(files, dataDir) && !hasData(dataDir) && !usedDirs.includes(resolve(dataDir)))
      warnings.push(`${dataDir} is empty and remains unused, because the server uses ${location.dataDir}`);
  if (location.image === "Confluent" && hasSnapshots(location.dataDir) && !hasLogs(location.dataLogDir))
    warnings.push(
      `${location.dataDir} contains snapshots but no transaction logs. If a removed container stored the logs ` +
        "in an anonymous volume, its writes after the last snapshot are missing",
    );
  return location;
}
