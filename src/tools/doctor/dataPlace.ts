import { existsSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import type { StorageFolders } from "../../core/storage/findFiles.ts";
import { loadConfig } from "../../shell/config/loadConfig.ts";
import type { ServerConfig } from "../../shell/config/serverConfig.ts";
import { shellWord } from "../../shell/shellWord.ts";
import { digestCommand, saveCommand, saveCommandUnknown } from "./saveCommand.ts";

/** The data of one server, and the rules by which it reads them. */
export interface DataPlace {
  readonly dataDir: string;
  readonly dataLogDir: string;
  /** The folders `version-2` in them. */
  readonly folders: StorageFolders;
  /** Whether the server belongs to an ensemble, so that it needs its epochs, and a leader may fill it. */
  readonly isMember: boolean;
  /** In bytes, with the extra size. */
  readonly juteLengthMax: number;
  /** jute.maxbuffer in bytes, and whether it comes from a configuration rather than being assumed. */
  readonly maxBuffer: { readonly bytes: number; readonly isKnown: boolean };
  readonly trustEmptySnapshot: boolean;
  readonly datadirAutocreate: boolean;
  readonly dbAutocreate: boolean;
  /** Bytes that a new log takes at once. */
  readonly preAllocBytes: number;
  /** What a user writes after `zabra doctor` to mean this data, and after `zabra` to start its server. */
  readonly words: string;
  readonly startWords: string;
  /** The command that saves what its server has in memory. */
  readonly saveCommand: string;
  /** The command that tells the digest of its running server. */
  readonly digestCommand: string;
}

/**
 * Returns the data of a server with this configuration.
 *
 * @param words What names the configuration on a command line: its zoo.cfg, and -D words.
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
 * Returns the data in a folder whose configuration is not known, for a server with default values. A file
 * that only members have tells that it belongs to an ensemble.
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

/** Returns the data folder that a user means, who may have named the folder `version-2` in it. */
function dataFolderOf(path: string): string {
  return basename(path) === "version-2" ? join(path, "..") : path;
}
