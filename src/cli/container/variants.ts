import { existsSync } from "node:fs";
import { join } from "node:path";
import { tryReadDir } from "../../node/fileQueries.ts";
import { logsInLogDirMarker } from "./confluentChecks.ts";
import { findOtherLocations, wasUsed, type DataLocation } from "./dataLocation.ts";
import { isOnUserVolume, isWithin, type ContainerFiles } from "./mounts.ts";
import type { ImageName } from "./settingTables.ts";

/*
 * A variant of the image declares the volumes of another image, so that Compose reattaches them in a swap.
 * It stores new data in those volumes only if the user provides no other place for it.
 */

/** Returns the image that a value of ZABRA_IMAGE_VARIANT stands for. */
export function findReplacedImage(variant = ""): ImageName | undefined {
  if (variant === "confluent") return "Confluent";
  return variant.startsWith("wurstmeister") ? "wurstmeister" : undefined;
}

/** Removes a variant's new, empty volumes from the mount points, because the user did not ask for them. */
export function omitEmptyVariantVolumes(files: ContainerFiles, warnings: string[]): ContainerFiles {
  const { root, mountPoints, variantVolumes = [] } = files;
  // After `docker compose down`, a new log volume replaces the one that the data directory was used with.
  const usesLogDir = existsSync(join(root, "var/lib/zookeeper/data", logsInLogDirMarker));
  const emptyDirs = variantVolumes.filter(
    (dir) => tryReadDir(dir).length === 0 && !(usesLogDir && dir === join(root, "var/lib/zookeeper/log")),
  );
  for (const dir of variantVolumes) {
    const parent = mountPoints.find((path) => path !== root && path !== dir && isWithin(dir, path));
    if (parent !== undefined)
      warnings.push(
        `this variant of the image mounts an anonymous volume at ${dir}, which hides that directory of ` +
          `your volume at ${parent}. If the data that you want to serve is in your volume, use the ` +
          "default image",
      );
  }
  return { ...files, mountPoints: mountPoints.filter((path) => !emptyDirs.includes(path)) };
}

/**
 * Returns the location for a container that mounts no data directory of another image. A variant prefers its
 * own volumes to an unused anonymous /data, because the original image finds them after a rollback.
 */
export function selectDefaultLocation(files: ContainerFiles, official: DataLocation): DataLocation {
  const { root, variantVolumes = [] } = files;
  const { dataDir, dataLogDir } = official;
  if (dataDir !== join(root, "data") || dataLogDir !== join(root, "datalog")) return official;
  if ([dataDir, dataLogDir].some((dir) => isOnUserVolume(files, dir) || wasUsed(dir))) return official;
  return findOtherLocations({ ...files, mountPoints: variantVolumes }, [], official).at(0) ?? official;
}
