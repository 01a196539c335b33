import { closeSync, fsyncSync, openSync, readFileSync, renameSync, rmSync } from "node:fs";
import { dirname, resolve } from "node:path";
import type { ConfigFiles } from "../../core/peer/storedConfigs.ts";
import { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import type { QuorumServer } from "../../core/quorum/quorumServer.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { Log } from "../log/log.ts";
import { inPropertiesOrder } from "../../core/java/propertiesOrder.ts";
import { syncFolderNow, type Warn } from "../../node/folderSync.ts";
import { writeWhole, type WriteSome } from "../../node/writeWhole.ts";
import { readTextFile, trimBlanks } from "../textFile.ts";
import { parseJavaProperties } from "./propertiesSyntax.ts";
import { formatAncestors, isBeside, keptBase, markFor, removeOlderKept } from "./membersInDataDir.ts";
import { dynamicFileOf, nextFileOf } from "./dynamicFileNames.ts";
import { plainLines } from "./correctedLines.ts";
import { escapedPath } from "./correctedPath.ts";

/**
 * Stores the configurations of a member beside its zoo.cfg, as Apache does
 * (spec/peer.md#dynamic-files).
 *
 * - A proposed configuration goes to `.dynamic.next`.
 * - A committed one goes to `.dynamic.<version>`. zoo.cfg then names that file instead of its own lines
 *   server.N.
 *
 * Each file is written under a temporary name, synced and renamed. Without a zoo.cfg nothing is stored, and
 * the next start uses the server's options again.
 *
 * DIFFERS: dataDir gets the same files, where the next start finds them if zoo.cfg is read-only, comes from a
 * template, or is written again for each container. Apache goes by the old members then. And zoo.cfg keeps
 * its list if this server is not in the new one: the list tells where the server listens. Apache replaces
 * it, and refuses the next start.
 */
export class DynamicFiles implements ConfigFiles {
  readonly #configFile: string | null;
  readonly #sid: bigint;
  readonly #log: Log;
  readonly #rewritten: ReadonlyMap<string, string>;
  readonly #dataDir: string | null;

  /**
   * @param rewritten Values for keys of zoo.cfg that must not be copied as they are.
   * @param dataDir Folder that gets the same files; null for none.
   */
  constructor(
    configFile: string | null,
    sid: bigint,
    log: Log,
    rewritten: ReadonlyMap<string, string> = new Map(),
    dataDir: string | null = null,
  ) {
    this.#dataDir = dataDir;
    this.#rewritten = rewritten;
    this.#configFile = configFile === null ? null : resolve(configFile);
    this.#sid = sid;
    this.#log = log;
  }

  saveProposed(config: QuorumConfig): void {
    const lines = `${config.fileText}\nversion=${config.version.toString(16)}`.split("\n").sort();
    const save = (base: string): void => this.#replace(nextFileOf(base), lines.join("\n"));
    this.#save(save, save);
  }

  saveCommitted(config: QuorumConfig, isLastSeen: boolean): void {
    const own = config.servers.get(this.#sid);
    const save = (base: string, header = ""): string => {
      const file = dynamicFileOf(base, config.version);
      this.#replace(file, `${header}${config.fileText}`);
      if (isLastSeen) rmSync(nextFileOf(base), { force: true });
      return file;
    };
    this.#save(
      (configFile) => {
        const text = pointingTo(configFile, save(configFile), own, this.#rewritten);
        this.#replace(configFile, text);
      },
      (base, configFile, dataDir) => {
        save(base, `${markFor(configFile, dataDir)}\n${formatAncestors(configFile, dataDir)}\n`);
        removeOlderKept(configFile, dataDir, config.version);
      },
      own === undefined,
    );
  }

  #replace(file: string, content: string): void {
    replaceFile(file, Buffer.from(content, "utf8"), (message) => this.#log.warn(message));
  }

  /**
   * Stores a configuration in dataDir, then beside zoo.cfg. Throws if both fail. DIFFERS: ZooKeeper
   * continues, acknowledges a configuration that it forgets at a restart, and may then help to split the
   * ensemble.
   *
   * @param isForDataOnly Whether zoo.cfg keeps its list.
   */
  #save(
    save: (configFile: string) => void,
    keep: (base: string, configFile: string, dataDir: string) => void,
    isForDataOnly = false,
  ): void {
    const [configFile, dataDir] = [this.#configFile, this.#dataDir];
    if (configFile === null) return;
    const isKept = dataDir !== null && (isForDataOnly || !isBeside(configFile, dataDir));
    const unkept = isKept ? errorOf(() => keep(keptBase(configFile, dataDir), configFile, dataDir)) : null;
    if (isKept && isForDataOnly && unkept === null) return;
    const unsaved = errorOf(() => save(configFile));
    if (unsaved === null) {
      if (unkept !== null)
        this.#log.warn(
          `the list of members cannot be kept in ${dataDir} (${String(unkept)}), only beside zoo.cfg`,
        );
      return;
    }
    const reason = `the list of members cannot be kept beside ${configFile} (${String(unsaved)})`;
    if (isKept && unkept === null)
      return this.#log.warn(`${reason}: it is in ${dataDir}, where the next start finds it`);
    throw new ZabraError(
      `${reason}${isKept ? `, nor in ${dataDir} (${String(unkept)})` : ""}`,
      "free disk space or make the directory writable, then restart the server",
      { code: "FAILED_DISK" },
    );
  }
}

/** Returns what the call throws, or null. */
function errorOf(run: () => void): unknown {
  try {
    run();
    return null;
  } catch (error) {
    return error;
  }
}

/**
 * Copies zoo.cfg to `.bak` before the server changes it for the first time. DIFFERS: Apache does not start if
 * it cannot. Here the file is not changed then, see {@link DynamicFiles}.
 */
export function backUpConfig(configFile: string, log: Pick<Log, "warn">): void {
  try {
    replaceFile(`${configFile}.bak`, readFileSync(configFile));
  } catch (error) {
    log.warn(`${configFile}.bak cannot be written (${String(error)}): reconfigurations are kept in dataDir`);
  }
}

/**
 * Returns the new text of zoo.cfg. It keeps the keys that concern this server alone, in the order of Apache's
 * hash table. Comments are lost. Values keep their escapes, so they are read as before.
 */
function pointingTo(
  configFile: string,
  dynamicFile: string,
  own: QuorumServer | undefined,
  rewritten: ReadonlyMap<string, string>,
): string {
  const moved = ["server.", "group", "weight", "dynamicConfigFile", "peerType"];
  if (own?.clientAddress) moved.push("clientPort");
  if (own?.secureClientAddress) moved.push("secureClientPort");
  const valueByKey = new Map([
    ...parseJavaProperties(plainLines(readTextFile(configFile)).text).map(
      ({ key, rawValue }) => [trimBlanks(key), trimBlanks(rawValue)] as const,
    ),
    ...rewritten,
  ]);
  const lines = inPropertiesOrder(valueByKey.keys())
    .filter((key) => !moved.some((prefix) => key.startsWith(prefix)))
    .map((key) => `${key}=${valueByKey.get(key)}\n`);
  return `${lines.join("")}dynamicConfigFile=${escapedPath(dynamicFile)}\n`;
}

/**
 * Replaces the content of a file as a whole or not at all. The new content is written under a temporary name,
 * synced and renamed; then the folder is synced. If a step fails, the old file stays and the temporary one is
 * removed. The call blocks for a few milliseconds, which is acceptable because it is rare.
 */
export function replaceFile(file: string, bytes: Uint8Array, warn?: Warn, write?: WriteSome): void {
  const temporary = `${file}.tmp`;
  try {
    const handle = openSync(temporary, "w");
    try {
      writeWhole(handle, bytes, 0, write);
      fsyncSync(handle);
    } finally {
      closeSync(handle);
    }
    renameSync(temporary, file);
  } catch (error) {
    removeRemains(temporary);
    throw error;
  }
  syncFolderNow(dirname(file), warn);
}

/** Removes the temporary file. Errors are ignored, because the original fault is the one to report. */
function removeRemains(temporary: string): void {
  try {
    rmSync(temporary, { force: true });
  } catch {
    // Nothing reads a file of this name, and the next write replaces it.
  }
}
