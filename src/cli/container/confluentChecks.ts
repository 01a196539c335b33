import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { expectedDirectoryIdFileName } from "../../core/storage/fileNames.ts";
import { tryReadDir } from "../../node/fileQueries.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { hasLogs, hasSnapshots, logsInDataDirMarker, wasUsed, type DataLocation } from "./dataLocation.ts";
import type { ContainerFiles } from "./mounts.ts";
import type { Variables } from "./variables.ts";

/** Returns the steps that bring back the anonymous volumes of Confluent's image. */
function formatReattachHint({ variantImage }: ContainerFiles): string {
  const recovery =
    "find its volumes with `docker volume ls --filter dangling=true`, mount them at /var/lib/zookeeper/data " +
    "and /var/lib/zookeeper/log, and recreate this container with " +
    "`docker compose up -d --renew-anon-volumes` and the name of its service";
  if (variantImage === "Confluent") return `If the old container had anonymous volumes, ${recovery}`;
  return (
    "Compose reattaches the anonymous volumes of Confluent's image only if the old container still exists, and " +
    "the new image is the variant zabra:confluent or the same edit adds " +
    "`volumes: [/var/lib/zookeeper/data, /var/lib/zookeeper/log]`, apart from paths that you already " +
    `mount. If the old container is already removed or replaced, ${recovery}`
  );
}

/** The file in Confluent's data directory that shows that Zabra has used the separate log directory. */
export const logsInLogDirMarker = "logsInLogDir";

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
 * directory, or else a marker, shows that the swap is complete.
 */
export function checkConfluentLogs(
  files: ContainerFiles,
  { image, dataDir, dataLogDir }: DataLocation,
  variables: Variables,
): string[] {
  // Confluent's image does not read ZOO_DATA_DIR, so that variable was set for Zabra.
  if (image !== "Confluent" || variables.peek("ZOO_DATA_DIR") === dataDir) return [];
  const hasLogDir = dataDir !== dataLogDir;
  const marker = join(dataDir, hasLogDir ? logsInLogDirMarker : logsInDataDirMarker);
  if (existsSync(marker)) {
    // The server itself detects the loss if it expects a log directory.
    const isDetected = existsSync(join(dataDir, "version-2", expectedDirectoryIdFileName));
    if (!hasLogDir || wasUsed(dataLogDir) || isDetected) return [];
  }
  if (hasLogDir && wasUsed(dataLogDir)) return [marker];
  // ZooKeeper 3.4 leaves version-2 in the data directory empty until it takes its first snapshot.
  const hadServer = hasSnapshots(dataDir) || (basename(dataDir) === "data" && wasUsed(dataDir));
  if (hadServer && !hasLogs(dataDir) && variables.getFlag("ZABRA_ACCEPT_MISSING_LOGS") !== true)
    throw new ZabraError(
      `${dataDir}/version-2 exists but has no transaction logs, so all writes that are in no snapshot would be lost`,
      `${formatReattachHint(files)}. To start without those writes, set ZABRA_ACCEPT_MISSING_LOGS=true`,
    );
  return [marker];
}

/** Warns on a first start if a volume shows that Confluent's image kept the data in anonymous volumes. */
export function warnAboutAnonymousVolumes(files: ContainerFiles, warnings: string[]): void {
  const { root, mountPoints, variantVolumes = [] } = files;
  const baseDir = join(root, "var/lib/zookeeper");
  const names = tryReadDir(baseDir).filter((name) => name !== "lost+found");
  const isEmptyMountPoint = (dir: string): boolean =>
    ![...mountPoints, ...variantVolumes].includes(dir) && tryReadDir(dir).length === 0;
  if (
    mountPoints.includes(baseDir) &&
    names.toSorted().join() === "data,log" &&
    names.every((name) => isEmptyMountPoint(join(baseDir, name)))
  )
    warnings.push(
      `${baseDir} contains only the empty directories data and log. If Confluent's image used this volume, ` +
        `the old data is in the anonymous volumes that it mounted there. ${formatReattachHint(files)}`,
    );
}
