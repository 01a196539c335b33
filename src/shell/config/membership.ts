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

/** What the lines server.N and the file myid tell a server about itself. */
export interface Membership {
  /** Content of the file myid in dataDir, or null without one. */
  readonly myid: bigint | null;
  /** Client part of this server's own line. */
  readonly clientAddress: ListenAddress | null;
  /** Secure client part of this server's own line. */
  readonly secureClientAddress: ListenAddress | null;
  /** Null for a standalone server. */
  readonly ensemble: EnsembleConfig | null;
  /** Whether a list in dataDir replaces the one of zoo.cfg, which then may have an older clientPort, too. */
  readonly isReplaced: boolean;
}

interface ServerLine {
  readonly sid: bigint;
  readonly observer: boolean;
  readonly clientAddress: ListenAddress | null;
  readonly secureClientAddress: ListenAddress | null;
}

/**
 * Reads myid, and server.N from zoo.cfg or the dynamic file. A single voter runs as a standalone server and
 * warns, unless standaloneEnabled=false. Without a `dataDir` (memory only) there is no
 * myid. Source: `QuorumPeerConfig.parseDynamicConfig`.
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
  // Alone, a server that is not in the list would go on with a copy of the ensemble's data.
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
 * Returns this server's own line if the list of a reconfiguration lacks it. It then follows without a vote.
 * Null for a member, and for a server that has no such line.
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
 * Returns the list in dataDir if it is newer than the one that zoo.cfg has or names. Warns in every case,
 * because somebody who reads zoo.cfg would not expect it.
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
  // Where the members follow a number, nobody changes them in zoo.cfg.
  if (settings.environment["ZABRA_MEMBER_ADDRESS"] || namesMembersOf(settings, kept.file)) return kept;
  if (kept.isUnrelated) rejectForeignList(settings, configFile, kept.file);
  const isInForce = (namedVersion > 0n || kept.isInForce) && !isWrittenBack(settings, configFile, kept);
  if (isInForce && settings.boolean("reconfigEnabled")) {
    const own = `server.${readMyid(settings, dataDir, false)}`;
    // A server that is about to join has a longer list, and keeps it.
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
 * Throws if a stored list has no address in common with the configured one. The data directory was then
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

/** Whether zoo.cfg, or the file that it names, has the same members as the given file. */
function namesMembersOf(settings: Settings, file: string): boolean {
  try {
    return (
      configOf(memberEntries(settings)).fileText === configOf(readDynamicFile(settings, file, file)).fileText
    );
  } catch {
    // Only the list that counts has to be right.
    return false;
  }
}

/**
 * Whether somebody has written an older list into zoo.cfg by hand: the server's own file is still beside it.
 * This only counts without reconfigEnabled, where lists are changed by hand.
 */
function isWrittenBack(settings: Settings, configFile: string, { version }: KeptMembers): boolean {
  return !settings.boolean("reconfigEnabled") && existsSync(dynamicFileOf(configFile, version));
}

function memberEntries(settings: Settings): ConfigEntry[] {
  const entries = writtenMembers(settings);
  for (const { key, value, origin } of entries) {
    // Apache refuses group1. It ignores server1 as an unknown key, so that member would be missing.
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
  // Without its members, this server would run standalone on the data of its ensemble.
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

/** Returns whether the lines form an ensemble. Throws if their number makes no sense. */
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
    // Members that follow a number pass through the even ones.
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

/** Warns about an empty host, which Apache accepts. A template with an unset variable produces it. */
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
