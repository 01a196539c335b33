import { readFileSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { createFileError } from "../../node/textFile.ts";
import { parseJavaProperties } from "../../server/config/propertiesFileParser.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { isRegenerable } from "./configDraft.ts";
import { listWurstmeisterDirs, type ContainerFiles, type DataLocation } from "./dataLocation.ts";
import type { ImageName } from "./settingTables.ts";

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
    return statSync(path, { throwIfNoEntry: false })?.isFile() === true ? readFileSync(path, "latin1") : null;
  } catch (error) {
    throw createFileError(`cannot read ${path}`, error);
  }
}

/** Returns true if the entry point may write the file. */
export function canOverwrite(path: string): boolean {
  const text = readOptionalFile(path);
  return text === null || isRegenerable(text);
}

function parseValues(text: string): Map<string, string> {
  try {
    return new Map(parseJavaProperties(text).map(({ key, value }) => [key, value.trim()]));
  } catch {
    // The server corrects or reports the syntax error.
    return new Map();
  }
}

/** Returns the zoo.cfg that the user supplied, or null. The file in `confDir` takes precedence. */
export function findConfigFile(
  files: ContainerFiles,
  confDir: string,
  warnings: string[],
): ConfigFile | null {
  const dirs: (readonly [ImageName, string])[] = [
    ["official", confDir],
    ["Bitnami", join(files.root, "opt/bitnami/zookeeper/conf")],
    ...listWurstmeisterDirs(files).map((dir) => ["wurstmeister", join(files.root, dir, "conf")] as const),
  ];
  const [chosen = null, ...others] = dirs.flatMap(([image, dir]): ConfigFile[] => {
    const path = join(dir, "zoo.cfg");
    // Outside a container, a file that is not mounted belongs to a ZooKeeper that is installed on the host.
    const isVisible =
      image === "official" ||
      confDir === join(files.root, "conf") ||
      files.mountPoints.some((mountPoint) => mountPoint === path || mountPoint === dir);
    const text = isVisible ? readOptionalFile(path) : null;
    return text === null || isRegenerable(text) ? [] : [{ image, path, text, valueByKey: parseValues(text) }];
  });
  for (const { path, text } of others)
    if (chosen !== null && path !== chosen.path && text !== chosen.text) {
      if (chosen.image !== "official")
        throw new ZabraError(`found both ${chosen.path} and ${path}`, "mount only one of these files");
      warnings.push(`ignoring ${path}, because ${chosen.path} exists`);
    }
  return chosen;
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
