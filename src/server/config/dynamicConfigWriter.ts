import { closeSync, fsyncSync, openSync, readFileSync, renameSync, rmSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { sortInPropertiesOrder } from "../../core/jvm/propertiesOrder.ts";
import type { ConfigFiles } from "../../core/zab/peer/configStore.ts";
import { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import type { QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import {
  fsyncDirectorySync,
  writeFully,
  type WarningHandler,
  type WriteFunction,
} from "../../node/durableWrites.ts";
import { readTextFile, trimBlanks } from "../../node/textFile.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { Log } from "../log/logger.ts";
import {
  formatAncestors,
  getDynamicFilePath,
  getProposedConfigPath,
  getStoredBasePath,
  getSupersededMarker,
  isConfigInDataDir,
  removeOlderStoredLists,
} from "./dynamicConfigLookup.ts";
import { escapePath, normalizeLines } from "./lenientParser.ts";
import { parseJavaProperties } from "./propertiesFileParser.ts";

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
export class DynamicConfigFiles implements ConfigFiles {
  readonly #configFile: string | null;
  readonly #sid: bigint;
  readonly #log: Log;
  readonly #rewrittenValues: ReadonlyMap<string, string>;
  readonly #dataDir: string | null;

  /**
   * @param rewrittenValues Replacement values for zoo.cfg settings that must not be copied verbatim.
   * @param dataDir Directory that receives copies of the files, or null for no copies.
   */
  constructor(
    configFile: string | null,
    sid: bigint,
    log: Log,
    rewrittenValues: ReadonlyMap<string, string> = new Map(),
    dataDir: string | null = null,
  ) {
    this.#dataDir = dataDir;
    this.#rewrittenValues = rewrittenValues;
    this.#configFile = configFile === null ? null : resolve(configFile);
    this.#sid = sid;
    this.#log = log;
  }

  saveProposed(config: QuorumConfig): void {
    const lines = `${config.fileText}\nversion=${config.version.toString(16)}`.split("\n").sort();
    const write = (basePath: string): void =>
      this.#replaceFile(getProposedConfigPath(basePath), lines.join("\n"));
    this.#save(write, write);
  }

  saveCommitted(config: QuorumConfig, isLastSeen: boolean): void {
    const localServer = config.servers.get(this.#sid);
    const write = (basePath: string, header = ""): string => {
      const file = getDynamicFilePath(basePath, config.version);
      this.#replaceFile(file, `${header}${config.fileText}`);
      if (isLastSeen) rmSync(getProposedConfigPath(basePath), { force: true });
      return file;
    };
    this.#save(
      (configFile) => {
        const text = buildStaticConfig(configFile, write(configFile), localServer, this.#rewrittenValues);
        this.#replaceFile(configFile, text);
      },
      (basePath, configFile, dataDir) => {
        write(
          basePath,
          `${getSupersededMarker(configFile, dataDir)}\n${formatAncestors(configFile, dataDir)}\n`,
        );
        removeOlderStoredLists(configFile, dataDir, config.version);
      },
      localServer === undefined,
    );
  }

  #replaceFile(file: string, content: string): void {
    replaceFile(file, Buffer.from(content, "utf8"), (message) => this.#log.warn(message));
  }

  /**
   * Stores a configuration in dataDir and then next to zoo.cfg. Throws if both writes fail. DIFFERS:
   * ZooKeeper acknowledges the configuration anyway and then loses it on restart, which can cause split
   * brain.
   *
   * @param isDataDirOnly Whether to leave the member list in zoo.cfg unchanged.
   */
  #save(
    write: (configFile: string) => void,
    writeCopy: (basePath: string, configFile: string, dataDir: string) => void,
    isDataDirOnly = false,
  ): void {
    const [configFile, dataDir] = [this.#configFile, this.#dataDir];
    if (configFile === null) return;
    const shouldCopy = dataDir !== null && (isDataDirOnly || !isConfigInDataDir(configFile, dataDir));
    const copyError = shouldCopy
      ? captureError(() => writeCopy(getStoredBasePath(configFile, dataDir), configFile, dataDir))
      : null;
    if (shouldCopy && isDataDirOnly && copyError === null) return;
    const saveError = captureError(() => write(configFile));
    if (saveError === null) {
      if (copyError !== null)
        this.#log.warn(
          `cannot store the member list in ${dataDir} (${String(copyError)}), so it is stored only ` +
            "next to zoo.cfg",
        );
      return;
    }
    const reason = `the list of members cannot be kept beside ${configFile} (${String(saveError)})`;
    if (shouldCopy && copyError === null)
      return this.#log.warn(
        `${reason}, so it is stored in ${dataDir} and will be loaded from there on restart`,
      );
    throw new ZabraError(
      `${reason}${shouldCopy ? ` or in ${dataDir} (${String(copyError)})` : ""}`,
      "free disk space or make the directory writable, then restart the server",
      { code: "FAILED_DISK" },
    );
  }
}

/** Runs the function and returns the error that it throws, or null. */
function captureError(fn: () => void): unknown {
  try {
    fn();
    return null;
  } catch (error) {
    return error;
  }
}

/**
 * Copies zoo.cfg to `.bak` before the server modifies it for the first time. DIFFERS: ZooKeeper fails to
 * start if the backup cannot be written. Zabra leaves zoo.cfg unchanged instead; see {@link
 * DynamicConfigFiles}.
 */
export function backUpConfig(configFile: string, log: Pick<Log, "warn">): void {
  try {
    replaceFile(`${configFile}.bak`, readFileSync(configFile));
  } catch (error) {
    log.warn(
      `cannot write ${configFile}.bak (${String(error)}), so reconfigurations will be stored in ` +
        "dataDir instead",
    );
  }
}

/**
 * Returns the new contents of zoo.cfg. Only the settings local to this server are retained, in ZooKeeper's
 * hash table order. Comments are dropped. Escapes are preserved so that values parse the same way.
 */
function buildStaticConfig(
  configFile: string,
  dynamicFile: string,
  localServer: QuorumServer | undefined,
  rewrittenValues: ReadonlyMap<string, string>,
): string {
  const dynamicPrefixes = ["server.", "group", "weight", "dynamicConfigFile", "peerType"];
  if (localServer?.clientAddress) dynamicPrefixes.push("clientPort");
  if (localServer?.secureClientAddress) dynamicPrefixes.push("secureClientPort");
  const valueByKey = new Map([
    ...parseJavaProperties(normalizeLines(readTextFile(configFile)).text).map(
      ({ key, rawValue }) => [trimBlanks(key), trimBlanks(rawValue)] as const,
    ),
    ...rewrittenValues,
  ]);
  const lines = sortInPropertiesOrder(valueByKey.keys())
    .filter((key) => !dynamicPrefixes.some((prefix) => key.startsWith(prefix)))
    .map((key) => `${key}=${valueByKey.get(key)}\n`);
  return `${lines.join("")}dynamicConfigFile=${escapePath(dynamicFile)}\n`;
}

/**
 * Atomically replaces a file's contents: writes a temporary file, syncs and renames it, and then syncs the
 * directory. If a step fails, the old file remains and the temporary file is removed. The call blocks for a
 * few milliseconds, which is acceptable because it is rare.
 */
export function replaceFile(
  file: string,
  bytes: Uint8Array,
  warn?: WarningHandler,
  write?: WriteFunction,
): void {
  const tempFile = `${file}.tmp`;
  try {
    const fd = openSync(tempFile, "w");
    try {
      writeFully(fd, bytes, 0, write);
      fsyncSync(fd);
    } finally {
      closeSync(fd);
    }
    renameSync(tempFile, file);
  } catch (error) {
    removeTempFile(tempFile);
    throw error;
  }
  fsyncDirectorySync(dirname(file), warn);
}

/** Removes the temporary file, ignoring errors so that they do not mask the failure of the write. */
function removeTempFile(tempFile: string): void {
  try {
    rmSync(tempFile, { force: true });
  } catch {
    // The temporary file is never read, and the next write overwrites it.
  }
}
