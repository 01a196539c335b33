import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import type { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import { hasQuorumAddressesOf } from "../../core/quorum/quorumServer.ts";
import { readTextFile, trimBlanks } from "../textFile.ts";
import { parseJavaProperties } from "./propertiesSyntax.ts";
import { plainLines } from "./correctedLines.ts";
import { readPropertiesFile } from "./zooCfg.ts";

/*
 * The list of members in dataDir. The members belong to the data: a zoo.cfg may come from a template, or be
 * written again for each container, and then has the members from before the last reconfiguration. The first
 * line of the file tells which list of zoo.cfg it replaces. Once somebody changes the list of zoo.cfg, that
 * one counts again.
 */

const markStart = "# instead of the list ";
const ancestorsStart = "# replaces";
const ancestorsMax = 100;

/** Returns the path in dataDir that stands for zoo.cfg, and to which `.dynamic.<version>` is added. */
export function keptBase(configFile: string, dataDir: string): string {
  return join(dataDir, basename(configFile));
}

/** Whether zoo.cfg is in dataDir, so that the files beside it have the names of those that are kept there. */
export function isBeside(configFile: string, dataDir: string): boolean {
  return resolve(configFile) === resolve(keptBase(configFile, dataDir));
}

/**
 * Returns the first line of a list that replaces the one of zoo.cfg. After a reconfiguration, zoo.cfg names a
 * list that the server has written. The mark stays that of the list before, which a template would bring
 * back.
 */
export function markFor(configFile: string, dataDir: string): string {
  const members = membersOf(configFile);
  if (!members.some((line) => /^dynamicConfigFile=.*\.[0-9a-f]{1,16}$/i.test(line))) return markOf(members);
  const backup = `${configFile}.bak`;
  return newestKept(configFile, dataDir)?.mark ?? markOf(existsSync(backup) ? membersOf(backup) : members);
}

/**
 * Returns the second line of a stored list: the checksums of the dynamic files that it has replaced. The
 * first line covers only the path of such a file, which another ensemble may use, too.
 */
export function formatAncestors(configFile: string, dataDir: string): string {
  const known = new Set([
    ...(newestKept(configFile, dataDir)?.ancestors ?? []),
    ...hashDynamicFile(configFile),
  ]);
  const [first = "", ...later] = known;
  return [ancestorsStart, first, ...later.slice(-ancestorsMax)].join(" ").trim();
}

/** Returns the checksum of the dynamic file that zoo.cfg names, or nothing if there is no such file. */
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

/** Lists without a common address most likely belong to an ensemble and its copy. */
export function haveCommonAddress(first: QuorumConfig, second: QuorumConfig): boolean {
  const others = [...second.servers.values()];
  return [...first.servers.values()].some((server) =>
    others.some((other) => hasQuorumAddressesOf(server, other)),
  );
}

/** A list of members in dataDir. */
export interface KeptMembers {
  readonly file: string;
  readonly version: bigint;
  /** Whether zoo.cfg still has the list that this one replaces. */
  readonly isInForce: boolean;
  /**
   * Whether zoo.cfg names a dynamic file that this list never replaced. Earlier releases did not record
   * that.
   */
  readonly isUnrelated: boolean;
}

/** Returns the newest list of members in dataDir, or null without one. */
export function findKeptMembers(configFile: string, dataDir: string): KeptMembers | null {
  const kept = newestKept(configFile, dataDir);
  if (kept === null) return null;
  const { file, version, mark, ancestors } = kept;
  const isUnrelated =
    ancestors !== null && hashDynamicFile(configFile).some((hash) => !ancestors.includes(hash));
  return { file, version, isInForce: mark === markOf(membersOf(configFile)), isUnrelated };
}

/** Removes the lists in dataDir that are older than `version`. */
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
  // If zoo.cfg is in dataDir, too, the files beside it have the same names.
  const header = readHeader(newest.file);
  return header === null ? null : { ...newest, ...header };
}

/** Returns the files with the names of kept lists, newest first. */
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
