import { existsSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { isWritable } from "../../node/fileQueries.ts";
import { createFileError, isPresent, readUserFile } from "../../node/textFile.ts";
import { parseJavaProperties } from "../../server/config/propertiesFileParser.ts";
import { tryOr } from "../../util/tryOr.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { isRegenerable } from "./configDraft.ts";
import { listWurstmeisterDirs, type DataLocation } from "./dataLocation.ts";
import type { ContainerFiles } from "./mounts.ts";
import { securityKey, type ImageName } from "./settingTables.ts";
import { isOff } from "./variables.ts";

/** A zoo.cfg that the user supplied. */
export interface ConfigFile {
  /** The image that reads a file at this path. */
  readonly image: ImageName;
  readonly path: string;
  /** The contents, decoded as Latin-1 so that a copy has the same bytes. */
  readonly text: string;
  readonly valueByKey: ReadonlyMap<string, string>;
}

/** Returns the contents of a file as Latin-1, or null if there is no such file. */
export function readOptionalFile(path: string): string | null {
  try {
    return statSync(path, { throwIfNoEntry: false })?.isFile() === true
      ? readUserFile(path).toString("latin1")
      : null;
  } catch (error) {
    throw createFileError(`cannot read ${path}`, error);
  }
}

const bitnamiConfDir = "opt/bitnami/zookeeper/conf";

/**
 * Returns the directory for the generated files. Bitnami's chart makes the root file system read-only, and
 * mounts a volume at that image's directory. src/bin/env.sh and deploy/image-commands.sh also look there.
 */
export function selectConfDir(
  { root, mountPoints }: ContainerFiles,
  requestedDir: string | undefined,
): string {
  const [defaultDir, bitnamiDir] = [join(root, "conf"), join(root, bitnamiConfDir)];
  if (requestedDir !== undefined && requestedDir !== defaultDir) return requestedDir;
  const needsBitnamiDir =
    mountPoints.includes(bitnamiDir) &&
    isWritable(bitnamiDir) &&
    !isWritable(defaultDir) &&
    readOptionalFile(join(defaultDir, "zoo.cfg")) === null;
  return needsBitnamiDir ? bitnamiDir : defaultDir;
}

/** Returns true if the entry point may write the file. */
export function canOverwrite(path: string): boolean {
  const text = readOptionalFile(path);
  return text === null || isRegenerable(text);
}

export function parseValues(text: string): Map<string, string> {
  // The server corrects or reports a syntax error.
  const entries = tryOr(() => parseJavaProperties(text), []);
  return new Map(entries.map(({ key, value }) => [key, value.trim()]));
}

/** A file that the user supplied in the configuration directory of an image. */
export type SuppliedFile = Omit<ConfigFile, "valueByKey">;

/** Returns the supplied files with the given name, starting with the one in `confDir`. */
function findSuppliedFiles(files: ContainerFiles, confDir: string, name: string): SuppliedFile[] {
  const dirs: (readonly [ImageName, string])[] = [
    ["official", confDir],
    ["Bitnami", join(files.root, bitnamiConfDir)],
    ...listWurstmeisterDirs(files).map((dir) => ["wurstmeister", join(files.root, dir, "conf")] as const),
  ];
  return dirs.flatMap(([image, dir]): SuppliedFile[] => {
    const path = join(dir, name);
    // Outside a container, a file that is not mounted belongs to a ZooKeeper that is installed on the host.
    const isVisible =
      image === "official" ||
      confDir === join(files.root, "conf") ||
      files.mountPoints.some((mountPoint) => mountPoint === path || mountPoint === dir);
    const text = isVisible ? readOptionalFile(path) : null;
    // Do not replace the file with a generated one, which would lack its security settings.
    if (isVisible && isPresent(path) && !existsSync(path))
      throw new ZabraError(`${path} is a link to a missing file`, "provide that file, or correct the link");
    return text === null || isRegenerable(text) ? [] : [{ image, path, text }];
  });
}

/** Returns a member or security setting of `ignored` that `chosen` lacks. */
function findDroppedKey(chosen: ConfigFile, ignored: ConfigFile): string | undefined {
  return [...ignored.valueByKey].find(([key, value]) => {
    const isMissing = isOff(chosen.valueByKey.get(key) ?? "off");
    if (/^(server\.|dynamicConfigFile$)/.test(key))
      return isMissing && !chosen.valueByKey.has("dynamicConfigFile");
    return securityKey.test(key) && isMissing && !isOff(value);
  })?.[0];
}

/** The settings in the zoo.cfg of wurstmeister's image, apart from `dataDir`. */
const wurstmeisterValues = new Map([
  ["tickTime", "2000"],
  ["initLimit", "10"],
  ["syncLimit", "5"],
  ["clientPort", "2181"],
  ["autopurge.snapRetainCount", "3"],
  ["autopurge.purgeInterval", "1"],
]);

/** Returns true for the unedited file that wurstmeister's image copies into its anonymous volume. */
function isImageDefault(
  { variantVolumes = [], mountPoints }: ContainerFiles,
  { image, path, valueByKey }: ConfigFile,
): boolean {
  if (image !== "wurstmeister" || !variantVolumes.includes(dirname(path)) || mountPoints.includes(path))
    return false;
  const defaults = [...wurstmeisterValues, ["dataDir", join(dirname(path), "../data")]];
  return (
    valueByKey.size === defaults.length && defaults.every(([key, value]) => valueByKey.get(key) === value)
  );
}

/** Returns the zoo.cfg that the user supplied, or null. The file in `confDir` takes precedence. */
export function findConfigFile(
  files: ContainerFiles,
  confDir: string,
  warnings: string[],
): ConfigFile | null {
  const [chosen = null, ...others] = findSuppliedFiles(files, confDir, "zoo.cfg")
    .map((file): ConfigFile => ({ ...file, valueByKey: parseValues(file.text) }))
    .filter((file) => !isImageDefault(files, file));
  for (const other of others) {
    const { path, text } = other;
    if (chosen === null || path === chosen.path || text === chosen.text) continue;
    if (chosen.image !== "official")
      throw new ZabraError(`found both ${chosen.path} and ${path}`, "mount only one of these files");
    const key = findDroppedKey(chosen, other);
    if (key !== undefined)
      throw new ZabraError(
        `${path} sets ${key}, but ${chosen.path} takes precedence and lacks that setting`,
        `an earlier start can have generated ${chosen.path}. Re-create the container with only one of the ` +
          `files mounted, or copy your settings to ${chosen.path}, for example with docker cp`,
      );
    warnings.push(`ignoring ${path}, because ${chosen.path} exists`);
  }
  return chosen;
}

/** Returns the start scripts in the other images' directories. Throws if security options would be lost. */
export function findScripts(files: ContainerFiles, confDir: string, warnings: string[]): SuppliedFile[] {
  return ["zookeeper-env.sh", "java.env"].flatMap((name) => {
    const scripts = findSuppliedFiles(files, confDir, name);
    const own = scripts.find(({ image }) => image === "official");
    if (own === undefined) return scripts;
    for (const { path, text } of scripts) {
      if (text === own.text || own.text.includes(path)) continue;
      if (/-D\S*(auth|sasl|ssl)/i.test(text))
        throw new ZabraError(
          `${path} sets security options, but ${own.path} takes precedence`,
          "merge the two files, and mount only one",
        );
      warnings.push(`ignoring ${path}, because ${own.path} exists`);
    }
    return [];
  });
}

/** Returns the directories in a file. As in the original images, they are relative to the installation. */
export function getConfiguredLocation({ image, path, valueByKey }: ConfigFile): DataLocation | null {
  const dataDir = valueByKey.get("dataDir");
  if (!dataDir) return null;
  const resolveDir = (dir: string): string => resolve(dirname(dirname(path)), dir);
  return {
    image,
    dataDir: resolveDir(dataDir),
    dataLogDir: resolveDir(valueByKey.get("dataLogDir") || dataDir),
  };
}
