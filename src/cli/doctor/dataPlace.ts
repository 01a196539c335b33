import { existsSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import type { StorageFolders } from "../../core/storage/findFiles.ts";
import { loadConfig } from "../../server/config/loadConfig.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { shellWord } from "../../node/shellWord.ts";
import { digestCommand, saveCommand, saveCommandUnknown } from "./saveCommand.ts";

/** The data directories of a server, and the settings that control how it loads them. */
export interface DataPlace {
  readonly dataDir: string;
  readonly dataLogDir: string;
  /** The `version-2` subdirectories. */
  readonly folders: StorageFolders;
  /**
   * Whether the server is an ensemble member. A member needs its epoch files and can sync its data from a
   * leader.
   */
  readonly isMember: boolean;
  /** Maximum record length in bytes, including the extra size allowed beyond jute.maxbuffer. */
  readonly juteLengthMax: number;
  /** jute.maxbuffer in bytes, and whether it comes from a configuration rather than being assumed. */
  readonly maxBuffer: { readonly bytes: number; readonly isKnown: boolean };
  readonly trustEmptySnapshot: boolean;
  readonly datadirAutocreate: boolean;
  readonly dbAutocreate: boolean;
  /** Number of bytes preallocated for a new log. */
  readonly preAllocBytes: number;
  /**
   * The arguments that select this data for `zabra doctor`, and the arguments that start its server with
   * `zabra`.
   */
  readonly words: string;
  readonly startWords: string;
  /** The command that saves the running server's in-memory data. */
  readonly saveCommand: string;
  /** The command that prints the running server's digest. */
  readonly digestCommand: string;
}

/**
 * Returns the data directories and settings for a server configuration.
 *
 * @param words The command-line arguments that select the configuration: the zoo.cfg path and any -D options.
 */
export function placeOfConfig(config: ServerConfig, words: string): DataPlace {
  const { disk, ensemble, limits } = config;
  return {
    ...foldersOf(disk.dataDir, disk.dataLogDir),
    isMember: ensemble !== null,
    juteLengthMax: limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes,
    maxBuffer: { bytes: limits.juteMaxBufferBytes, isKnown: true },
    trustEmptySnapshot: disk.snapshotTrustEmpty,
    datadirAutocreate: disk.datadirAutocreate,
    dbAutocreate: disk.dbAutocreate,
    preAllocBytes: disk.preAllocSizeBytes,
    words,
    startWords: words,
    saveCommand: saveCommand(config),
    digestCommand: digestCommand(config),
  };
}

/**
 * Describes a data directory whose configuration is unknown, assuming default settings. The server is
 * considered an ensemble member if the directory contains an epoch file.
 */
export function placeOfFolder(path: string, logs: string | undefined): DataPlace {
  const dataDir = resolve(dataFolderOf(path));
  const dataLogDir = logs === undefined ? dataDir : resolve(dataFolderOf(logs));
  const { limits, disk } = loadConfig({ overrides: { memory: true } }).config;
  const named = logs === undefined ? "" : ` --logs ${shellWord(logs)}`;
  return {
    ...foldersOf(dataDir, dataLogDir),
    isMember: ["acceptedEpoch", "currentEpoch"].some((name) => existsSync(join(dataDir, "version-2", name))),
    juteLengthMax: limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes,
    maxBuffer: { bytes: limits.juteMaxBufferBytes, isKnown: false },
    trustEmptySnapshot: false,
    datadirAutocreate: true,
    dbAutocreate: true,
    preAllocBytes: disk.preAllocSizeBytes,
    words: `${shellWord(path)}${named}`,
    startWords: "<zoo.cfg>",
    saveCommand: saveCommandUnknown,
    digestCommand: "curl http://127.0.0.1:<admin.serverPort>/commands/hash",
  };
}

function foldersOf(
  dataDir: string,
  dataLogDir: string,
): Pick<DataPlace, "dataDir" | "dataLogDir" | "folders"> {
  const folders = { snapshots: join(dataDir, "version-2"), logs: join(dataLogDir, "version-2") };
  return { dataDir, dataLogDir, folders };
}

/** Returns the data directory for a path, which may point to its `version-2` subdirectory. */
function dataFolderOf(path: string): string {
  return basename(path) === "version-2" ? join(path, "..") : path;
}
