import { existsSync } from "node:fs";
import { join } from "node:path";
import { ZabraError } from "../../util/zabraError.ts";
import { hasLogs, hasSnapshots, listDir, type ContainerFiles, type DataLocation } from "./dataLocation.ts";
import type { Variables } from "./variables.ts";

/** Throws if the user supplied the template from which Confluent's image generates its configuration. */
export function assertNoTemplate({ root }: ContainerFiles): void {
  const path = join(root, "etc/confluent/docker/zookeeper.properties.template");
  if (existsSync(path))
    throw new ZabraError(
      `${path} is mounted or edited, but this image cannot apply templates`,
      "list the settings that you added in ZOO_CFG_EXTRA, and remove the mount or the command that edits the file",
    );
}

/**
 * Throws if Confluent's logs stayed behind in an anonymous volume. Returns the marker files to create. A
 * server that had no clients also leaves a snapshot without logs, so only version-2 in a separate log
 * directory, or else the marker, shows that the logs were never stored anywhere else.
 */
export function checkConfluentLogs(
  { image, dataDir, dataLogDir }: DataLocation,
  variables: Variables,
): string[] {
  // Confluent's image does not read ZOO_DATA_DIR, so that variable was set for Zabra.
  if (image !== "Confluent" || variables.peek("ZOO_DATA_DIR") === dataDir) return [];
  const hasLogDir = dataDir !== dataLogDir;
  if (hasLogDir && existsSync(join(dataLogDir, "version-2"))) return [];
  const marker = join(dataDir, "logsInDataDir");
  if (existsSync(marker)) return [];
  if (hasSnapshots(dataDir) && !hasLogs(dataDir) && variables.getFlag("ZABRA_ACCEPT_MISSING_LOGS") !== true)
    throw new ZabraError(
      `${dataDir} contains snapshots but no transaction logs, so all writes after the last snapshot would be lost`,
      "Confluent's image stores the logs in an anonymous volume. Copy them with " +
        "`docker cp <old container>:/var/lib/zookeeper/log zookeeper-log`, and mount the copy at " +
        "/var/lib/zookeeper/log. If the old container was removed, find its volume with " +
        "`docker volume ls --filter dangling=true`, and mount that volume there. To start without those " +
        "writes, set ZABRA_ACCEPT_MISSING_LOGS=true",
    );
  return hasLogDir ? [] : [marker];
}

/** Warns if a volume contains nothing but the mount points of Confluent's anonymous volumes. */
export function warnAboutAnonymousVolumes({ root, mountPoints }: ContainerFiles, warnings: string[]): void {
  const baseDir = join(root, "var/lib/zookeeper");
  const names = listDir(baseDir).filter((name) => name !== "lost+found");
  const isEmptyMountPoint = (dir: string): boolean => !mountPoints.includes(dir) && listDir(dir).length === 0;
  if (
    mountPoints.includes(baseDir) &&
    names.toSorted().join() === "data,log" &&
    names.every((name) => isEmptyMountPoint(join(baseDir, name)))
  )
    warnings.push(
      `${baseDir} contains only the empty directories data and log. If Confluent's image used this volume, ` +
        "the old data is in the anonymous volumes that it mounted there. To keep that data, stop this " +
        "container, find the volumes with `docker volume ls --filter dangling=true`, and mount them at " +
        `${baseDir}/data and ${baseDir}/log`,
    );
}
