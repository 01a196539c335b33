import { join } from "node:path";
import type { ImageName } from "./settingTables.ts";

/** The container's file system. */
export interface ContainerFiles {
  /** The directory in which the other images' paths are resolved: `/`, except in tests. */
  readonly root: string;
  /** The paths at which the user mounted something. */
  readonly mountPoints: readonly string[];
  /** The paths of the anonymous volumes that the runtime created for the image's VOLUME instruction. */
  readonly anonymousVolumes: readonly string[];
  /** The `mountPoints` whose contents a restart discards. */
  readonly tmpfsMounts?: readonly string[];
  /** In a variant of the image, the `mountPoints` that are anonymous volumes. */
  readonly variantVolumes?: readonly string[];
  /** In a variant of the image, the image that it replaces. */
  readonly variantImage?: ImageName | undefined;
}

/** The volumes that deploy/Dockerfile declares for the default image. */
const imageVolumes = new Set(["/data", "/datalog", "/logs"]);

/**
 * Matches the source of an anonymous volume, whose name is a random ID: `volumes/<ID>/_data` in Docker and
 * Podman, `volumes/<ID>` in containerd, and `mounts/<ID>` in CRI-O.
 */
const anonymousSource = /\/[0-9a-f]{64}\/_data$|\/(volumes|mounts)\/[0-9a-f]{64}$/;

/** Parses /proc/self/mountinfo. Later mounts hide earlier mounts at the same path. */
export function parseMountInfo(text: string, variantImage?: ImageName): ContainerFiles {
  const mountByPath = new Map(
    text.split("\n").flatMap((line) => {
      const fields = line.split(" ");
      const type = fields[fields.indexOf("-") + 1];
      return fields.length > 4 ? [[fields[4], { source: fields[3], type }] as const] : [];
    }),
  );
  const listPaths = (isAnonymous: boolean): string[] =>
    [...mountByPath].flatMap(([path, { source }]) =>
      (imageVolumes.has(path) && anonymousSource.test(source)) === isAnonymous ? [path] : [],
    );
  const mountPoints = listPaths(false);
  const variantVolumes = mountPoints.filter(
    (path) => variantImage !== undefined && anonymousSource.test(mountByPath.get(path)?.source ?? ""),
  );
  // A directory within the host's tmpfs outlives a restart.
  const tmpfsMounts = [...mountByPath].flatMap(([path, { source, type }]) =>
    type === "tmpfs" && source === "/" ? [path] : [],
  );
  const anonymousVolumes = listPaths(true);
  return { root: "/", mountPoints, anonymousVolumes, tmpfsMounts, variantVolumes, variantImage };
}

export const isWithin = (path: string, dir: string): boolean => `${path}/`.startsWith(`${dir}/`);

/** Returns true if the data in `dir` is on a volume that the user mounted. A mounted myid is no volume. */
export function isOnUserVolume({ root, mountPoints }: ContainerFiles, dir: string): boolean {
  return mountPoints.some((path) => path !== root && isWithin(join(dir, "version-2"), path));
}

/** Returns true if the innermost mount that contains the data in `dir` is a tmpfs. */
export function isOnTmpfs({ mountPoints, tmpfsMounts = [] }: ContainerFiles, dir: string): boolean {
  const mounts = mountPoints.filter((path) => isWithin(join(dir, "version-2"), path));
  return tmpfsMounts.includes(mounts.toSorted((a, b) => b.length - a.length).at(0) ?? "");
}

/** Returns true if the data in `dir` outlives the container. */
export function isOnVolume(files: ContainerFiles, dir: string): boolean {
  return isOnUserVolume({ ...files, mountPoints: [...files.mountPoints, ...files.anonymousVolumes] }, dir);
}
