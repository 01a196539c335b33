import { existsSync } from "node:fs";
import { join } from "node:path";
import { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import { parseQuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import { ZabraError } from "../../util/zabraError.ts";
import {
  findStoredMemberList,
  getDynamicFilePath,
  haveCommonAddress,
  parseFileVersion,
  type StoredMemberList,
} from "./dynamicConfigFile.ts";
import { buildEnsembleConfig, type EnsembleConfig } from "./ensembleConfig.ts";
import { toListenHost, type ListenAddress } from "./hostNames.ts";
import { readMyid } from "./myid.ts";
import { describeSetting, type ConfigEntry, type Settings } from "./settingsStore.ts";
import { isSettingName } from "./settingsTable.ts";
import { readPropertiesFile } from "./zooCfgParser.ts";

/**
 * Finds the server.N line of a joining or removed server, which is not in the current member list but still
 * needs its listen addresses. Searches `supersededEntries`, then the zoo.cfg backup made before the
 * reconfiguration. Returns null if there is no such line.
 *
 * @param supersededEntries The lines of the superseded member list.
 */
function findLocalServerEntry(
  settings: Settings,
  configFile: string,
  myid: bigint,
  supersededEntries: readonly ConfigEntry[],
): ConfigEntry | null {
  const isLocalServer = ({ key }: ConfigEntry): boolean => key === `server.${myid}`;
  const entry = supersededEntries.find(isLocalServer);
  const backupFile = `${configFile}.bak`;
  if (entry !== undefined || !existsSync(backupFile)) return entry ?? null;
  return readPropertiesFile(backupFile, settings.environment).entries.find(isLocalServer) ?? null;
}

/** A server's own identity and addresses, derived from the server.N lines and the myid file. */
export interface Membership {
  /** The ID from the myid file in dataDir, or null if there is none. */
  readonly myid: bigint | null;
  /** The client address from this server's server.N line. */
  readonly clientAddress: ListenAddress | null;
  /** The secure client address from this server's server.N line. */
  readonly secureClientAddress: ListenAddress | null;
  /** The ensemble configuration, or null for a standalone server. */
  readonly ensemble: EnsembleConfig | null;
  /**
   * Whether a member list in dataDir supersedes the list in zoo.cfg. If so, the clientPort in zoo.cfg may
   * also be stale.
   */
  readonly isSuperseded: boolean;
}

interface ServerLine {
  readonly sid: bigint;
  readonly isObserver: boolean;
  readonly clientAddress: ListenAddress | null;
  readonly secureClientAddress: ListenAddress | null;
}

/**
 * Reads myid and the server.N lines from zoo.cfg or the dynamic file. A single voter runs in standalone mode
 * with a warning unless standaloneEnabled=false. In memory-only mode, `dataDir` is null and myid is not read.
 * Source: `QuorumPeerConfig.parseDynamicConfig`.
 *
 * @param memberId See `ConfigInput.memberId`.
 */
export function readMembership(
  settings: Settings,
  dataDir: string | null,
  configFile: string | null,
  memberId: bigint | null = null,
): Membership {
  const storedList = selectStoredMemberList(settings, dataDir, configFile);
  const entries =
    storedList === null
      ? readMemberEntries(settings)
      : readDynamicFile(settings, storedList.file, storedList.file);
  const isSuperseded = storedList !== null;
  const dynamicFile = storedList?.file ?? settings.getString("dynamicConfigFile") ?? null;
  const serverLines = entries.filter(({ key }) => key.startsWith("server.")).map(parseServerLine);
  const origin = entries.at(0)?.origin ?? "configuration";
  const nonMemberEntry =
    configFile !== null && dataDir !== null && parseFileVersion(dynamicFile ?? "") !== null
      ? findNonMemberEntry(settings, configFile, dataDir, serverLines, storedList !== null, dynamicFile ?? "")
      : null;
  for (const entry of entries) {
    if (isSettingName(entry.key)) settings.recordEffective(entry.key, entry.value, entry.origin);
    warnAboutEmptyHost(settings, entry);
  }
  // A server that is not in the list must not run standalone, or it would continue serving a copy of the
  // ensemble's data.
  const isEnsemble = nonMemberEntry !== null || checkMemberCounts(settings, serverLines, origin);
  const myid = dataDir === null ? memberId : readMyid(settings, dataDir, isEnsemble);
  const localLine =
    nonMemberEntry === null ? serverLines.find(({ sid }) => sid === myid) : parseServerLine(nonMemberEntry);
  const clientAddress = localLine?.clientAddress ?? null;
  const secureClientAddress = localLine?.secureClientAddress ?? null;
  if (!isEnsemble) return { myid, clientAddress, secureClientAddress, ensemble: null, isSuperseded };
  if (dataDir === null && memberId === null)
    throw new ZabraError(
      `${origin}: an ensemble requires a data directory to persist its epochs and transaction log`,
      "set dataDir and remove --memory",
    );
  if (myid === null || localLine === undefined)
    throw new ZabraError(
      `${origin}: no server.${myid} line matches the ID in ${join(dataDir ?? "", "myid")}`,
      "correct the myid file or the server.N lines",
      { code: "MEMBERS" },
    );
  const files = { configFile, dynamicFile, dataDir: dataDir ?? "" };
  return {
    myid,
    clientAddress,
    secureClientAddress,
    ensemble: buildEnsembleConfig(settings, myid, entries, files, nonMemberEntry),
    isSuperseded,
  };
}

/**
 * Returns this server's server.N line if the server is not in the reconfigured member list, in which case it
 * joins as a non-voting follower. Returns null if the server is a member or has no such line.
 */
function findNonMemberEntry(
  settings: Settings,
  configFile: string,
  dataDir: string,
  lines: readonly ServerLine[],
  isSuperseded: boolean,
  listFile: string,
): ConfigEntry | null {
  const myid = settings.getBoolean("reconfigEnabled") ? readMyid(settings, dataDir, false) : null;
  if (myid === null || lines.some(({ sid }) => sid === myid)) return null;
  const entry = findLocalServerEntry(
    settings,
    configFile,
    myid,
    isSuperseded ? readRawMemberEntries(settings) : [],
  );
  if (entry === null) return null;
  if (isSettingName(entry.key)) settings.recordEffective(entry.key, entry.value, entry.origin);
  settings.notices.info(
    `the member list in ${listFile} does not include ${entry.key}, so this server runs as a non-voting ` +
      "follower until a reconfiguration adds it",
  );
  return entry;
}

/**
 * Returns the member list stored in dataDir if it overrides the older list from zoo.cfg, or null otherwise.
 * Warns about conflicting lists regardless of which takes effect, because an operator reading zoo.cfg would
 * not expect a second list.
 */
function selectStoredMemberList(
  settings: Settings,
  dataDir: string | null,
  configFile: string | null,
): StoredMemberList | null {
  if (dataDir === null || configFile === null) return null;
  const storedList = findStoredMemberList(configFile, dataDir);
  const configuredVersion = parseFileVersion(settings.getString("dynamicConfigFile", "")) ?? 0n;
  if (storedList === null || storedList.version <= configuredVersion) return null;
  // With automatic scaling, operators never edit the members in zoo.cfg, so the stored list always applies.
  if (settings.environment["ZABRA_MEMBER_ADDRESS"] || hasSameMembers(settings, storedList.file))
    return storedList;
  if (storedList.isUnrelated) rejectForeignMemberList(settings, configFile, storedList.file);
  const isActive =
    (configuredVersion > 0n || storedList.isActive) && !isManuallyRestored(settings, configFile, storedList);
  if (isActive && settings.getBoolean("reconfigEnabled")) {
    const localKey = `server.${readMyid(settings, dataDir, false)}`;
    // A joining server's zoo.cfg is expected to differ from the stored list, so no warning is needed.
    if (!readDynamicFile(settings, storedList.file, storedList.file).some(({ key }) => key === localKey))
      return storedList;
  }
  settings.notices.warn(
    isActive
      ? `${storedList.file} contains the members from the last reconfiguration and counts instead of the ` +
          `older list in ${configFile}; update that list to match`
      : `${configFile} has other members than before the last reconfiguration, so its list takes ` +
          `precedence; if that list is correct and all servers have it, delete ${storedList.file}. ` +
          "Otherwise, two leaders could be elected, so configure the members listed in that file and restart",
  );
  return isActive ? storedList : null;
}

/**
 * Throws if a stored list shares no address with the configured list. In that case, the data directory was
 * copied from another ensemble, which this server must not join.
 */
function rejectForeignMemberList(settings: Settings, configFile: string, file: string): void {
  if (
    haveCommonAddress(
      toQuorumConfig(readMemberEntries(settings)),
      toQuorumConfig(readDynamicFile(settings, file, file)),
    )
  )
    return;
  throw new ZabraError(
    `${file} lists the members of another ensemble: it shares no addresses with the members configured ` +
      `in ${configFile}`,
    `if this data is a copy, delete ${file.replace(/\w+$/, "*")} on all servers that use the copy. ` +
      "Otherwise, configure the members listed in that file",
    { code: "MEMBERS" },
  );
}

function toQuorumConfig(entries: readonly ConfigEntry[]): QuorumConfig {
  return QuorumConfig.fromEntries(entries.map(({ key, value }) => [key, value]));
}

/** Returns true if zoo.cfg or its dynamic file lists the same members as the given file. */
function hasSameMembers(settings: Settings, file: string): boolean {
  try {
    return (
      toQuorumConfig(readMemberEntries(settings)).fileText ===
      toQuorumConfig(readDynamicFile(settings, file, file)).fileText
    );
  } catch {
    // Ignore the error, because only the list that takes effect needs to be valid.
    return false;
  }
}

/**
 * Returns true if an operator has manually reverted the member list in zoo.cfg. This is assumed if the newer
 * dynamic file that the server wrote still exists next to zoo.cfg. Always false with reconfigEnabled, because
 * membership is then not edited by hand.
 */
function isManuallyRestored(settings: Settings, configFile: string, { version }: StoredMemberList): boolean {
  return !settings.getBoolean("reconfigEnabled") && existsSync(getDynamicFilePath(configFile, version));
}

function readMemberEntries(settings: Settings): ConfigEntry[] {
  const entries = readRawMemberEntries(settings);
  for (const { key, value, origin } of entries) {
    // Reject keys without a dot. ZooKeeper rejects `group1` but ignores `server1`, silently dropping that
    // member.
    if (!/^(server|group|weight)\./.test(key))
      throw new ZabraError(
        `${origin}: ${key} is missing a dot`,
        `use ${key.replace(/^(server|group|weight)\D*/, "$1.")}=${value}`,
      );
  }
  return entries.map((entry) =>
    entry.key.startsWith("group.") ? { ...entry, value: entry.value.replace(/(?<!:):+$/, "") } : entry,
  );
}

function readRawMemberEntries(settings: Settings): readonly ConfigEntry[] {
  const entries: ConfigEntry[] = [];
  for (const [key, { value, origin }] of settings.byName) {
    if (/^(server\.|group|weight)/.test(key)) entries.push({ key, value, origin });
  }
  for (const [property, { value, origin }] of settings.properties) {
    if (/^zookeeper\.server[-_]?\d+$/.test(property))
      entries.push({ key: property.slice(10), value, origin });
  }
  const dynamicFile = settings.getString("dynamicConfigFile");
  if (dynamicFile === undefined) return entries;
  if (dynamicFile === "")
    throw settings.createError(
      "dynamicConfigFile",
      "must not be empty",
      "specify the file that contains the server.N lines, or remove the setting",
    );
  if (entries.length > 0) {
    throw new ZabraError(
      `${entries[0].origin}: ${entries[0].key} must be defined in dynamicConfigFile (${dynamicFile})`,
      "",
      { code: "MEMBERS" },
    );
  }
  return readDynamicFile(
    settings,
    dynamicFile,
    describeSetting("dynamicConfigFile", settings.find("dynamicConfigFile")),
  );
}

function readDynamicFile(settings: Settings, file: string, label: string): readonly ConfigEntry[] {
  const { entries, warnings } = readPropertiesFile(file, settings.environment, label);
  for (const warning of warnings) settings.notices.warn(...warning);
  // Reject an empty member list, which would make this server run standalone on its ensemble's data.
  if (entries.length === 0)
    throw new ZabraError(
      `${label}: the file lists no servers`,
      "add server.N lines to the file, or remove the setting",
    );
  for (const { key, origin, warning, problem } of entries) {
    if (!/^(server\.|server[-_]?\d+$|group|weight)/.test(key)) {
      throw new ZabraError(
        `${origin}: ${key} is not allowed in a dynamic configuration file`,
        "only server.N, group.N and weight.N are allowed",
      );
    }
    if (problem !== undefined) throw new ZabraError(`${origin}: ${problem[0]}`, problem[1]);
    if (warning !== undefined) settings.notices.warn(`${origin}: ${warning[0]}`, warning[1]);
  }
  return entries;
}

/** Returns true if the lines define an ensemble. Throws if the number of voters or observers is invalid. */
function checkMemberCounts(settings: Settings, lines: readonly ServerLine[], origin: string): boolean {
  const observerCount = lines.filter(({ isObserver }) => isObserver).length;
  const voterCount = lines.length - observerCount;
  const standaloneEnabled = settings.getBoolean("standaloneEnabled");
  if (voterCount === 0 && !standaloneEnabled) {
    throw settings.createError(
      "standaloneEnabled",
      "requires at least one voting server.N",
      "add a voter or remove the setting",
    );
  }
  if (voterCount > 1 || (voterCount === 1 && !standaloneEnabled)) {
    if (voterCount <= 2)
      settings.notices.warn(
        `${origin}: ` +
          `${voterCount === 1 ? "an ensemble with one voter cannot tolerate any failure" : "an ensemble with two voters cannot tolerate any failure"}`,
        "with three voters, the ensemble tolerates one failure",
        "FEW_VOTERS",
      );
    // Automatic scaling temporarily passes through even sizes, so do not warn in that case.
    else if (voterCount % 2 === 0 && !settings.environment["ZABRA_MEMBER_ADDRESS"])
      settings.notices.warn(
        `${origin}: an ensemble with ${voterCount} voters tolerates no more failures than one with ` +
          `${voterCount - 1}`,
      );
    return true;
  }
  if (observerCount > 0)
    throw new ZabraError(`${origin}: observers require at least two voting server.N entries`);
  // The official image writes this line for every standalone server.
  const isImageDefault =
    settings.byName.get(`server.${lines.at(0)?.sid}`)?.value === "localhost:2888:3888;2181";
  if (voterCount === 1 && !isImageDefault) {
    settings.notices.warn(
      `${origin}: only one server is listed, so the list is ignored and the server runs in standalone mode`,
    );
  }
  return false;
}

/**
 * Warns about an empty host, which ZooKeeper accepts. This typically comes from a template with an unset
 * variable.
 */
function warnAboutEmptyHost(settings: Settings, { key, value, origin }: ConfigEntry): void {
  if (!key.startsWith("server.") || !/(^|[|;]):/.test(value)) return;
  settings.notices.warn(
    `${origin}: ${key}=${value} has an empty host, which defaults to loopback, so other machines ` +
      "cannot connect",
    "specify the host",
  );
}

const SERVER_LINE_HINT =
  "the format is host:port:electionPort[:participant|observer][;[host:]clientPort][;[host:]secureClientPort]";

function parseServerLine({ key, value, origin }: ConfigEntry): ServerLine {
  const sidText = key.slice("server.".length);
  if (!/^[+-]?\d{1,19}$/.test(sidText))
    throw new ZabraError(`${origin}: ${key}=${value}: the key must end with a numeric server ID`);
  try {
    const server = parseQuorumServer(BigInt(sidText.replace("+", "")), value);
    const [clientAddress, secureClientAddress] = [server.clientAddress, server.secureClientAddress].map(
      (address) => (address ? { host: toListenHost(address.host), port: address.port } : null),
    );
    return {
      sid: server.sid,
      isObserver: !server.isParticipant,
      clientAddress,
      secureClientAddress,
    };
  } catch (error) {
    if (error instanceof ZabraError)
      throw new ZabraError(`${origin}: ${error.reason}`, SERVER_LINE_HINT, { code: "MEMBERS" });
    throw error;
  }
}
