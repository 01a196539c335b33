import { existsSync } from "node:fs";
import { join } from "node:path";
import { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import { parseQuorumServer } from "../../core/quorum/quorumServer.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { buildEnsemble, type EnsembleConfig } from "./ensembleConfig.ts";
import type { ConfigEntry } from "./applyKeys.ts";
import { findKeptMembers, haveCommonAddress, type KeptMembers } from "./membersInDataDir.ts";
import { listenHost, type ListenAddress } from "./listenAddress.ts";
import { readMyid } from "./myid.ts";
import { readPropertiesFile } from "./zooCfg.ts";
import { dynamicFileOf, versionOfFile } from "./dynamicFileNames.ts";
import { findOwnLine } from "./ownLine.ts";
import { describe, type Settings } from "./typedValues.ts";

/** A server's own identity and addresses, derived from the server.N lines and the myid file. */
export interface Membership {
  /** The ID from the myid file in dataDir, or null if there is none. */
  readonly myid: bigint | null;
  /** The client address from this server's server.N line. */
  readonly clientAddress: ListenAddress | null;
  /** The secure client address from this server's server.N line. */
  readonly secureClientAddress: ListenAddress | null;
  /** Null for a standalone server. */
  readonly ensemble: EnsembleConfig | null;
  /**
   * Whether a member list in dataDir supersedes the list in zoo.cfg. If so, the clientPort in zoo.cfg may
   * also be stale.
   */
  readonly isReplaced: boolean;
}

interface ServerLine {
  readonly sid: bigint;
  readonly observer: boolean;
  readonly clientAddress: ListenAddress | null;
  readonly secureClientAddress: ListenAddress | null;
}

/**
 * Reads myid, and the server.N lines from zoo.cfg or the dynamic file. A single voter runs in standalone mode
 * with a warning unless standaloneEnabled=false. There is no myid without a `dataDir` (memory-only mode).
 * Source: `QuorumPeerConfig.parseDynamicConfig`.
 *
 * @param member See `ConfigInput.member`.
 */
export function readMembership(
  settings: Settings,
  dataDir: string | null,
  baseFile: string | null,
  member: bigint | null = null,
): Membership {
  const kept = keptMembers(settings, dataDir, baseFile);
  const entries = kept === null ? memberEntries(settings) : readDynamicFile(settings, kept.file, kept.file);
  const isReplaced = kept !== null;
  const dynamicFile = kept?.file ?? settings.text("dynamicConfigFile") ?? null;
  const lines = entries.filter(({ key }) => key.startsWith("server.")).map(parseServerLine);
  const origin = entries.at(0)?.origin ?? "configuration";
  const outside =
    baseFile !== null && dataDir !== null && versionOfFile(dynamicFile ?? "") !== null
      ? lineOutside(settings, baseFile, dataDir, lines, kept !== null, dynamicFile ?? "")
      : null;
  for (const entry of entries) {
    settings.note(entry.key, entry.value, entry.origin);
    warnOfEmptyHosts(settings, entry);
  }
  // A server that is not in the list must not run standalone, or it would continue serving a copy of the
  // ensemble's data.
  const isEnsemble = outside !== null || checkCounts(settings, lines, origin);
  const myid = dataDir === null ? member : readMyid(settings, dataDir, isEnsemble);
  const own = outside === null ? lines.find(({ sid }) => sid === myid) : parseServerLine(outside);
  const clientAddress = own?.clientAddress ?? null;
  const secureClientAddress = own?.secureClientAddress ?? null;
  if (!isEnsemble) return { myid, clientAddress, secureClientAddress, ensemble: null, isReplaced };
  if (dataDir === null && member === null)
    throw new ZabraError(
      `${origin}: several servers need a disk, so that a restart does not forget their votes`,
      "set dataDir and remove --memory",
    );
  if (myid === null || own === undefined)
    throw new ZabraError(
      `${origin}: no line server.${myid}, the number in ${join(dataDir ?? "", "myid")}`,
      "correct one of them",
      { code: "MEMBERS" },
    );
  const files = { configFile: baseFile, dynamicFile, dataDir: dataDir ?? "" };
  return {
    myid,
    clientAddress,
    secureClientAddress,
    ensemble: buildEnsemble(settings, myid, entries, files, outside),
    isReplaced,
  };
}

/**
 * Returns this server's own server.N line if the reconfigured member list does not include it. The server
 * then joins as a non-voting follower. Returns null if the server is a member or has no such line.
 */
function lineOutside(
  settings: Settings,
  configFile: string,
  dataDir: string,
  lines: readonly ServerLine[],
  isReplaced: boolean,
  listFile: string,
): ConfigEntry | null {
  const myid = settings.boolean("reconfigEnabled") ? readMyid(settings, dataDir, false) : null;
  if (myid === null || lines.some(({ sid }) => sid === myid)) return null;
  const line = findOwnLine(settings, configFile, myid, isReplaced ? writtenMembers(settings) : []);
  if (line === null) return null;
  settings.note(line.key, line.value, line.origin);
  settings.notices.info(
    `the ensemble's list of members in ${listFile} lacks ${line.key}: this server follows without a vote until a ` +
      "reconfiguration adds it",
  );
  return line;
}

/**
 * Returns the member list in dataDir if it is newer than the list that zoo.cfg contains or references. Warns
 * about a conflict whichever list wins, because an operator reading zoo.cfg would not expect a second list.
 */
function keptMembers(
  settings: Settings,
  dataDir: string | null,
  configFile: string | null,
): KeptMembers | null {
  if (dataDir === null || configFile === null) return null;
  const kept = findKeptMembers(configFile, dataDir);
  const namedVersion = versionOfFile(settings.text("dynamicConfigFile", "")) ?? 0n;
  if (kept === null || kept.version <= namedVersion) return null;
  // With automatic scaling, the members are never edited in zoo.cfg.
  if (settings.environment["ZABRA_MEMBER_ADDRESS"] || namesMembersOf(settings, kept.file)) return kept;
  if (kept.isUnrelated) rejectForeignList(settings, configFile, kept.file);
  const isInForce = (namedVersion > 0n || kept.isInForce) && !isWrittenBack(settings, configFile, kept);
  if (isInForce && settings.boolean("reconfigEnabled")) {
    const own = `server.${readMyid(settings, dataDir, false)}`;
    // A server that is about to join is configured with a longer list and keeps it, so no warning is needed.
    if (!readDynamicFile(settings, kept.file, kept.file).some(({ key }) => key === own)) return kept;
  }
  settings.notices.warn(
    isInForce
      ? `${kept.file} has the members since the last reconfiguration, and counts instead of the older list of ` +
          `${configFile}; write the same members there, or remove the first file if the older list is meant`
      : `${configFile} has other members than before the last reconfiguration, and counts; remove ${kept.file}`,
  );
  return isInForce ? kept : null;
}

/**
 * Throws if a stored list shares no address with the configured list. In that case, the data directory was
 * copied from another ensemble, which this server must not join.
 */
function rejectForeignList(settings: Settings, configFile: string, file: string): void {
  if (haveCommonAddress(configOf(memberEntries(settings)), configOf(readDynamicFile(settings, file, file))))
    return;
  throw new ZabraError(
    `${file} lists the members of another ensemble: it has no address in common with the members of ${configFile}`,
    `if this data is a copy, delete ${file.replace(/\w+$/, "*")} on all servers of the copy. Otherwise, configure the members of that file`,
    { code: "MEMBERS" },
  );
}

function configOf(entries: readonly ConfigEntry[]): QuorumConfig {
  return QuorumConfig.fromEntries(entries.map(({ key, value }) => [key, value]));
}

/** Returns true if zoo.cfg or its dynamic file lists the same members as the given file. */
function namesMembersOf(settings: Settings, file: string): boolean {
  try {
    return (
      configOf(memberEntries(settings)).fileText === configOf(readDynamicFile(settings, file, file)).fileText
    );
  } catch {
    // Only the list that takes effect needs to be valid.
    return false;
  }
}

/**
 * Returns true if an operator has manually restored an older list in zoo.cfg, which is detected by the
 * server-written dynamic file still being next to it. Applies only without reconfigEnabled, when membership
 * is changed manually.
 */
function isWrittenBack(settings: Settings, configFile: string, { version }: KeptMembers): boolean {
  return !settings.boolean("reconfigEnabled") && existsSync(dynamicFileOf(configFile, version));
}

function memberEntries(settings: Settings): ConfigEntry[] {
  const entries = writtenMembers(settings);
  for (const { key, value, origin } of entries) {
    // ZooKeeper rejects group1 but ignores server1 as an unknown setting, which would silently drop that
    // member.
    if (!/^(server|group|weight)\./.test(key))
      throw new ZabraError(
        `${origin}: ${key} lacks its dot`,
        `write ${key.replace(/^(server|group|weight)\D*/, "$1.")}=${value}`,
      );
  }
  return entries.map((entry) =>
    entry.key.startsWith("group.") ? { ...entry, value: entry.value.replace(/(?<!:):+$/, "") } : entry,
  );
}

function writtenMembers(settings: Settings): readonly ConfigEntry[] {
  const entries: ConfigEntry[] = [];
  for (const [key, { value, origin }] of settings.byName) {
    if (/^(server\.|group|weight)/.test(key)) entries.push({ key, value, origin });
  }
  for (const [property, { value, origin }] of settings.properties) {
    if (/^zookeeper\.server[-_]?\d+$/.test(property))
      entries.push({ key: property.slice(10), value, origin });
  }
  const dynamicFile = settings.text("dynamicConfigFile");
  if (dynamicFile === undefined) return entries;
  if (dynamicFile === "")
    throw settings.refusal(
      "dynamicConfigFile",
      "is empty",
      "write the file that has the lines server.N, or remove the line",
    );
  if (entries.length > 0) {
    throw new ZabraError(
      `${entries[0].origin}: ${entries[0].key} must stand in the file of dynamicConfigFile (${dynamicFile})`,
      "",
      { code: "MEMBERS" },
    );
  }
  return readDynamicFile(
    settings,
    dynamicFile,
    describe("dynamicConfigFile", settings.find("dynamicConfigFile")),
  );
}

function readDynamicFile(settings: Settings, file: string, title: string): readonly ConfigEntry[] {
  const { entries, warnings } = readPropertiesFile(file, settings.environment, title);
  for (const warning of warnings) settings.notices.warn(...warning);
  // With an empty member list, this server would run standalone on its ensemble's data.
  if (entries.length === 0)
    throw new ZabraError(
      `${title}: this file names no server`,
      "write the lines server.N into it, or remove the key",
    );
  for (const { key, origin, remark, problem } of entries) {
    if (!/^(server\.|server[-_]?\d+$|group|weight)/.test(key)) {
      throw new ZabraError(
        `${origin}: ${key} may not stand in a dynamic file`,
        "it takes server.N, group.N and weight.N",
      );
    }
    if (problem !== undefined) throw new ZabraError(`${origin}: ${problem[0]}`, problem[1]);
    if (remark !== undefined) settings.notices.warn(`${origin}: ${remark[0]}`, remark[1]);
  }
  return entries;
}

/** Returns true if the lines define an ensemble. Throws if the number of voters or observers is invalid. */
function checkCounts(settings: Settings, lines: readonly ServerLine[], origin: string): boolean {
  const observers = lines.filter(({ observer }) => observer).length;
  const voters = lines.length - observers;
  const standaloneEnabled = settings.boolean("standaloneEnabled");
  if (voters === 0 && !standaloneEnabled) {
    throw settings.refusal(
      "standaloneEnabled",
      "needs at least one server.N that votes",
      "add them or remove the key",
    );
  }
  if (voters > 1 || (voters === 1 && !standaloneEnabled)) {
    if (voters <= 2)
      settings.notices.warn(
        `${origin}: ` +
          `${voters === 1 ? "there is one voter, which must not fail" : "there are two voters, and neither may fail"}`,
        "with three voters, one may fail",
      );
    // With automatic scaling, the ensemble temporarily passes through even sizes.
    else if (voters % 2 === 0 && !settings.environment["ZABRA_MEMBER_ADDRESS"])
      settings.notices.warn(
        `${origin}: there are ${voters} voters, and no more of them may fail than of ${voters - 1}`,
      );
    return true;
  }
  if (observers > 0) throw new ZabraError(`${origin}: observers need at least two server.N that vote`);
  if (voters === 1) {
    settings.notices.warn(`${origin}: only one server is named, so it is ignored and the server runs alone`);
  }
  return false;
}

/**
 * Warns about an empty host, which ZooKeeper accepts. This typically comes from a template with an unset
 * variable.
 */
function warnOfEmptyHosts(settings: Settings, { key, value, origin }: ConfigEntry): void {
  if (!key.startsWith("server.") || !/(^|[|;]):/.test(value)) return;
  settings.notices.warn(
    `${origin}: ${key}=${value} has an empty host, which is the loopback: other machines cannot ` + "connect",
    "write the host",
  );
}

const FORM =
  "it must be host:port:electionPort[:participant|observer][;[host:]clientPort][;[host:]secureClientPort]";

function parseServerLine({ key, value, origin }: ConfigEntry): ServerLine {
  const sid = key.slice("server.".length);
  if (!/^[+-]?\d{1,19}$/.test(sid))
    throw new ZabraError(`${origin}: ${key}=${value}: the name must end in the number of a server`);
  try {
    const server = parseQuorumServer(BigInt(sid.replace("+", "")), value);
    const [clientAddress, secureClientAddress] = [server.clientAddress, server.secureClientAddress].map(
      (address) => (address ? { host: listenHost(address.host), port: address.port } : null),
    );
    return {
      sid: server.sid,
      observer: !server.isParticipant,
      clientAddress,
      secureClientAddress,
    };
  } catch (error) {
    if (error instanceof ZabraError)
      throw new ZabraError(`${origin}: ${error.reason}`, FORM, { code: "MEMBERS" });
    throw error;
  }
}
