import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { delay } from "../../node/realTime.ts";
import type { DiskConfig } from "../config/diskConfig.ts";
import { backUpConfig, DynamicFiles } from "../config/dynamicFiles.ts";
import { findKeptMembers } from "../config/membersInDataDir.ts";
import type { EnsembleConfig, ServerConfig } from "../config/serverConfig.ts";
import type { Log } from "../log/log.ts";
import { openTransport } from "../quorum/openTransport.ts";
import { askServers } from "./askServers.ts";
import type { Scaling } from "./scalingSettings.ts";
import { doubtOf, named, sidsUpTo, type Trouble, type TroubleNote } from "./troubleNote.ts";

/** The version of the list with which server 1 begins alone: above that of zoo.cfg, and below every zxid. */
export const foundingVersion = 1n;
const pauseMs = 500;

/**
 * Decides whether this server founds an ensemble, and prepares its folder for that. Only server 1 does, and
 * only if it is empty and every server that may have a volume says the same of itself. It waits until they
 * do, or until one knows of an ensemble. Resolves with the configuration to start with.
 */
export async function settleFounding(
  { disk }: ServerConfig,
  scaling: Scaling,
  log: Log,
  note: TroubleNote,
): Promise<EnsembleConfig> {
  const { ensemble, configFile, serverOf } = scaling;
  const isEmpty = [disk.dataDir, disk.dataLogDir].every(lacksData);
  if (ensemble.sid !== 1n || !isEmpty || ensemble.config.version > foundingVersion) return ensemble;
  const initialize = join(disk.dataDir, "initialize");
  const hosts: string[] = [];
  const transport = await openTransport(ensemble, log, () => hosts, disk);
  try {
    for (; ; await delay(pauseMs)) {
      const count = await countOf(scaling);
      const others = typeof count === "number" ? sidsUpTo(count).slice(1).map(serverOf) : [];
      hosts.splice(0, Infinity, ...others.flatMap(({ addresses }) => addresses.map(({ host }) => host)));
      const words = await askServers(ensemble, transport, others);
      if ([...words.values()].some(({ hasData, version }) => hasData || version > 0n)) return ensemble;
      const silent = others.map(({ sid }) => sid).filter((sid) => !words.has(sid));
      if (typeof count !== "number") note.set(count);
      else if (silent.length === 0 || existsSync(initialize)) break;
      else note.set(unheard(silent, initialize));
    }
  } finally {
    transport.close();
    note.set(null);
  }
  log.info("no server has data: this one founds the ensemble, and the others join it");
  // The list comes first. Data without it would count as that of all servers in zoo.cfg.
  const config = new QuorumConfig([serverOf(1n)], foundingVersion);
  mkdirSync(disk.dataDir, { recursive: true });
  if (ensemble.isStatic) backUpConfig(configFile, log);
  new DynamicFiles(configFile, 1n, log, ensemble.rewritten, disk.dataDir).saveCommitted(config, true);
  if (findKeptMembers(configFile, disk.dataDir)?.version !== foundingVersion)
    throw new ZabraError(
      `the list of members cannot be kept in ${disk.dataDir}`,
      "make the folder writable, and keep zoo.cfg in another one",
      { code: "DATA_FOLDER" },
    );
  writeFileSync(initialize, "");
  return { ...ensemble, config, lastSeenConfig: null, isStatic: false };
}

/**
 * Throws a ZabraError if a member has lost the volume of its logs alone. With its last snapshot it would
 * vote, although it has forgotten the writes that it has acknowledged since then.
 */
export function refuseLostLogs({ dataDir, dataLogDir }: DiskConfig): void {
  const logs = join(dataLogDir, "version-2");
  if (existsSync(logs) || lacksData(dataDir) || !existsSync(join(dataDir, "version-2", "currentEpoch")))
    return;
  throw new ZabraError(
    `${dataDir} has the snapshots of a member, and its logs in ${logs} are gone: its vote could cost acknowledged writes`,
    `mount their volume, or empty ${dataDir}, too, so that the leader fills it. If no member has more, create the folder ${logs}`,
    { code: "MISSING_FOLDER" },
  );
}

function lacksData(folder: string): boolean {
  const files = join(folder, "version-2");
  return (
    !existsSync(files) ||
    !readdirSync(files).some((name) => /^(snapshot|log)\.[0-9a-f]+(\.gz|\.snappy)?$/.test(name))
  );
}

/** Returns how many servers have to be heard. */
async function countOf({ source }: Scaling): Promise<number | Trouble> {
  try {
    const replicas = await source.replicas([]);
    if (replicas === 0) throw new ZabraError(`${source.name} asks for no server`, source.command(3n));
    return Math.max(replicas, await source.highestWithVolume());
  } catch (error) {
    return doubtOf(error, "this server is empty and founds no ensemble");
  }
}

function unheard(silent: readonly bigint[], initialize: string): Trouble {
  return {
    reason: `this server is empty and founds no ensemble while there is no answer from ${named(silent)}, where data may be`,
    advice: `start all of them, or delete their volumes. If you know that they have no data: touch ${initialize}`,
  };
}
