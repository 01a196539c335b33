import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import type { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import { hasQuorumAddressesOf } from "../../core/quorum/quorumServer.ts";
import { readTextFile, trimBlanks } from "../../node/textFile.ts";
import { parseJavaProperties } from "./propertiesSyntax.ts";
import { plainLines } from "./correctedLines.ts";
import { readPropertiesFile } from "./zooCfg.ts";

/*
 * Stores the member list in dataDir. Membership belongs with the data: a zoo.cfg that is generated from a
 * template or recreated for each container still lists the members from before the last reconfiguration. The
 * first line of the stored file identifies the zoo.cfg member list that it supersedes. If an operator changes
 * the list in zoo.cfg, that list takes effect again.
 */

const markStart = "# instead of the list ";
const ancestorsStart = "# replaces";
const ancestorsMax = 100;

/** Returns the base path for the copies in dataDir, to which `.dynamic.<version>` is appended. */
export function keptBase(configFile: string, dataDir: string): string {
  return join(dataDir, basename(configFile));
}

/**
 * Returns true if zoo.cfg is in dataDir, in which case its dynamic files have the same paths as the dataDir
 * copies.
 */
export function isBeside(configFile: string, dataDir: string): boolean {
  return resolve(configFile) === resolve(keptBase(configFile, dataDir));
}

/**
 * Returns the first line of a stored list: a marker that identifies the zoo.cfg list it supersedes. After a
 * reconfiguration, zoo.cfg references a list written by the server. The marker continues to identify the
 * original list, which is what a template would restore.
 */
export function markFor(configFile: string, dataDir: string): string {
  const members = membersOf(configFile);
  if (!members.some((line) => /^dynamicConfigFile=.*\.[0-9a-f]{1,16}$/i.test(line))) return markOf(members);
  const backup = `${configFile}.bak`;
  return newestKept(configFile, dataDir)?.mark ?? markOf(existsSync(backup) ? membersOf(backup) : members);
}

/**
 * Returns the second line of a stored list: the checksums of the dynamic files that it supersedes. The first
 * line covers only the path of a dynamic file, and another ensemble may use the same path.
 */
export function formatAncestors(configFile: string, dataDir: string): string {
  const known = new Set([
    ...(newestKept(configFile, dataDir)?.ancestors ?? []),
    ...hashDynamicFile(configFile),
  ]);
  const [first = "", ...later] = known;
  return [ancestorsStart, first, ...later.slice(-ancestorsMax)].join(" ").trim();
}

/**
 * Returns the checksum of the dynamic file that zoo.cfg references, or an empty array if there is no such
 * file.
 */
function hashDynamicFile(configFile: string): string[] {
  const { entries } = readPropertiesFile(configFile, process.env);
  const file = entries.findLast(({ key }) => key === "dynamicConfigFile")?.value;
  return file !== undefined && existsSync(file) ? [markOf(membersOf(file)).slice(-16)] : [];
}

function membersOf(configFile: string): readonly string[] {
  return parseJavaProperties(plainLines(readTextFile(configFile)).text)
    .map(({ key, rawValue }) => `${trimBlanks(key)}=${trimBlanks(rawValue)}`)
    .filter((line) => /^(server\.|group|weight|dynamicConfigFile)/.test(line))
    .sort();
}

function markOf(members: readonly string[]): string {
  return markStart + createHash("sha256").update(members.join("\n")).digest("hex");
}

/**
 * Returns true if two member lists share an address. Lists that do not most likely belong to an ensemble and
 * a clone of it.
 */
export function haveCommonAddress(first: QuorumConfig, second: QuorumConfig): boolean {
  const others = [...second.servers.values()];
  return [...first.servers.values()].some((server) =>
    others.some((other) => hasQuorumAddressesOf(server, other)),
  );
}

/** A member list stored in dataDir. */
export interface KeptMembers {
  readonly file: string;
  readonly version: bigint;
  /** Whether zoo.cfg still contains the list that this list supersedes. */
  readonly isInForce: boolean;
  /**
   * Whether zoo.cfg references a dynamic file that this list never superseded. Always false for lists written
   * by earlier releases, which did not record this information.
   */
  readonly isUnrelated: boolean;
}

/** Returns the newest member list in dataDir, or null if there is none. */
export function findKeptMembers(configFile: string, dataDir: string): KeptMembers | null {
  const kept = newestKept(configFile, dataDir);
  if (kept === null) return null;
  const { file, version, mark, ancestors } = kept;
  const isUnrelated =
    ancestors !== null && hashDynamicFile(configFile).some((hash) => !ancestors.includes(hash));
  return { file, version, isInForce: mark === markOf(membersOf(configFile)), isUnrelated };
}

/** Deletes the member lists in dataDir that are older than `version`. */
export function removeOlderKept(configFile: string, dataDir: string, version: bigint): void {
  for (const each of keptFiles(configFile, dataDir))
    if (each.version < version && readHeader(each.file) !== null) rmSync(each.file, { force: true });
}

function newestKept(
  configFile: string,
  dataDir: string,
): ({ file: string; version: bigint } & Header) | null {
  const [newest] = keptFiles(configFile, dataDir);
  if (newest === undefined) return null;
  // If zoo.cfg is also in dataDir, its own dynamic files match the same names but have no header.
  const header = readHeader(newest.file);
  return header === null ? null : { ...newest, ...header };
}

/** Returns the files whose names match those of stored member lists, newest first. */
function keptFiles(configFile: string, dataDir: string): { file: string; version: bigint }[] {
  const start = `${basename(configFile)}.dynamic.`;
  return namesIn(dataDir)
    .filter((name) => name.startsWith(start) && /^[0-9a-f]{1,16}$/.test(name.slice(start.length)))
    .map((name) => ({ file: join(dataDir, name), version: BigInt(`0x${name.slice(start.length)}`) }))
    .sort((one, other) => (one.version < other.version ? 1 : -1));
}

interface Header {
  readonly mark: string;
  readonly ancestors: readonly string[] | null;
}

function readHeader(file: string): Header | null {
  const [mark, second = ""] = readFileSync(file, "utf8").split("\n", 2);
  const ancestors = second.startsWith(ancestorsStart) ? second.split(" ").slice(2) : null;
  return mark.startsWith(markStart) ? { mark, ancestors } : null;
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}
