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
import { readTextFile, trimBlanks } from "../../node/textFile.ts";
import { parseJavaProperties } from "./propertiesSyntax.ts";
import { formatAncestors, isBeside, keptBase, markFor, removeOlderKept } from "./membersInDataDir.ts";
import { dynamicFileOf, nextFileOf } from "./dynamicFileNames.ts";
import { plainLines } from "./correctedLines.ts";
import { escapedPath } from "./correctedPath.ts";

/**
 * Stores a member's dynamic configurations next to its zoo.cfg, as ZooKeeper does
 * (spec/peer.md#dynamic-files).
 *
 * - A proposed configuration is written to `.dynamic.next`.
 * - A committed configuration is written to `.dynamic.<version>`. zoo.cfg is then rewritten to reference that
 *   file instead of containing server.N lines.
 *
 * Each file is written under a temporary name, synced, and renamed. Without a zoo.cfg, nothing is stored, and
 * the next startup uses the server's options again.
 *
 * DIFFERS: The files are also copied to dataDir, so that the next startup finds them even if zoo.cfg is
 * read-only, generated from a template, or recreated for each container. In those cases, ZooKeeper reverts to
 * the old membership. In addition, zoo.cfg keeps its member list if this server is not in the new
 * configuration, because that list specifies the server's listen addresses. ZooKeeper replaces the list and
 * then fails to restart.
 */
export class DynamicFiles implements ConfigFiles {
  readonly #configFile: string | null;
  readonly #sid: bigint;
  readonly #log: Log;
  readonly #rewritten: ReadonlyMap<string, string>;
  readonly #dataDir: string | null;

  /**
   * @param rewritten Replacement values for zoo.cfg settings that must not be copied verbatim.
   * @param dataDir Directory that receives copies of the files, or null for no copies.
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
   * Stores a configuration in dataDir and then next to zoo.cfg. Throws if both writes fail. DIFFERS:
   * ZooKeeper continues and acknowledges a configuration that it loses on restart, which can lead to split
   * brain.
   *
   * @param isForDataOnly Whether to leave the member list in zoo.cfg unchanged.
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

/** Runs the function and returns the error that it throws, or null. */
function errorOf(run: () => void): unknown {
  try {
    run();
    return null;
  } catch (error) {
    return error;
  }
}

/**
 * Copies zoo.cfg to `.bak` before the server modifies it for the first time. DIFFERS: ZooKeeper fails to
 * start if the backup cannot be written. Zabra leaves zoo.cfg unchanged instead; see {@link DynamicFiles}.
 */
export function backUpConfig(configFile: string, log: Pick<Log, "warn">): void {
  try {
    replaceFile(`${configFile}.bak`, readFileSync(configFile));
  } catch (error) {
    log.warn(`${configFile}.bak cannot be written (${String(error)}): reconfigurations are kept in dataDir`);
  }
}

/**
 * Returns the new contents of zoo.cfg. Only the settings local to this server are retained, in ZooKeeper's
 * hash table order. Comments are dropped. Escapes are preserved so that values parse the same way.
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
 * Atomically replaces a file's contents: writes a temporary file, syncs and renames it, and then syncs the
 * directory. If a step fails, the old file remains and the temporary file is removed. The call blocks for a
 * few milliseconds, which is acceptable because it is rare.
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

/** Removes the temporary file. Errors are ignored so that they do not mask the original error. */
function removeRemains(temporary: string): void {
  try {
    rmSync(temporary, { force: true });
  } catch {
    // The temporary file is never read, and the next write overwrites it.
  }
}
