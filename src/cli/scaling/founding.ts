import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { delay, steadyMs } from "../../node/realTime.ts";
import type { DiskConfig } from "../../server/config/diskConfig.ts";
import { backUpConfig, DynamicFiles } from "../../server/config/dynamicFiles.ts";
import { findKeptMembers } from "../../server/config/membersInDataDir.ts";
import type { EnsembleConfig, ServerConfig } from "../../server/config/serverConfig.ts";
import type { Log } from "../../server/log/log.ts";
import { openTransport } from "../../server/peers/openTransport.ts";
import { askServers, type ServerWord } from "./askServers.ts";
import type { Scaling } from "./scalingSettings.ts";
import { named, sidsUpTo, type Trouble, type TroubleNote } from "./troubleNote.ts";

/**
 * Version of the bootstrap member list, which contains only server 1. It is higher than the version of the
 * list in zoo.cfg and lower than any zxid.
 */
export const foundingVersion = 1n;
const pauseMs = 500;
/** If the size source is unavailable, servers up to this ID are probed in case the ensemble has grown. */
const probedSidMax = 9;

/**
 * Decides whether this server bootstraps a new ensemble, and prepares its data directory if so. Only server 1
 * can bootstrap, and only if it has no data. Resolves with the configuration to start with.
 */
export async function settleFounding(
  serverConfig: ServerConfig,
  scaling: Scaling,
  log: Log,
  note: TroubleNote,
): Promise<EnsembleConfig> {
  const { disk } = serverConfig;
  const { ensemble, configFile, serverOf } = scaling;
  const isEmpty = [disk.dataDir, disk.dataLogDir].every(lacksData);
  if (ensemble.sid !== 1n || !isEmpty || ensemble.config.version > foundingVersion) return ensemble;
  const hosts = new Set<string>();
  const transport = await openTransport(ensemble, log, () => [...hosts], disk);
  const query: Query = (sids) => {
    const servers = sids.filter((sid) => sid !== 1n).map(serverOf);
    for (const { addresses } of servers) for (const { host } of addresses) hosts.add(host);
    return askServers(ensemble, transport, servers);
  };
  try {
    if (!(await isNewEnsemble(serverConfig, scaling, query, note))) return ensemble;
  } finally {
    transport.close();
    note.set(null);
  }
  log.info("no server has data: this one founds the ensemble, and the others join it");
  // Write the member list first. Without it, the data would be treated as belonging to an ensemble of all
  // servers in zoo.cfg.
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
  writeFileSync(join(disk.dataDir, "initialize"), "");
  return { ...ensemble, config, lastSeenConfig: null, isStatic: false };
}

/**
 * Throws a ZabraError if a member has lost its transaction log volume but still has its snapshots. The member
 * would otherwise vote based on its last snapshot, even though it has lost the writes that it acknowledged
 * after that snapshot.
 */
export function refuseLostLogs({ dataDir, dataLogDir }: Pick<DiskConfig, "dataDir" | "dataLogDir">): void {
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

type Query = (sids: readonly bigint[]) => Promise<ReadonlyMap<bigint, ServerWord>>;

/**
 * Waits until every server that may have a volume reports that it is empty (true), or until any server
 * reports an existing ensemble (false). If the size source is unavailable, the set of servers to query is an
 * estimate. The estimate is trusted only after `initLimit` ticks, and only if no server with a higher ID
 * reports an ensemble either.
 */
async function isNewEnsemble(
  { disk, sessions }: ServerConfig,
  scaling: Scaling,
  query: Query,
  note: TroubleNote,
): Promise<boolean> {
  const { ensemble, source } = scaling;
  const knowsEnsemble = (replies: ReadonlyMap<bigint, ServerWord>): boolean =>
    [...replies.values()].some(({ hasData, version }) => hasData || version > 0n);
  const graceMs = ensemble.initLimit * sessions.tickTimeMs;
  let sourceAnsweredMs = steadyMs();
  let scope = findScope(scaling);
  // An unresponsive size source must not delay rejoining a running ensemble.
  const early = query([...ensemble.config.servers.keys()]).then(knowsEnsemble);
  if (await Promise.race([early, scope.then(({ isEstimate }) => isEstimate && early)])) return false;
  for (; ; await delay(pauseMs), scope = findScope(scaling)) {
    const { count, isEstimate } = await scope;
    if (!isEstimate) sourceAnsweredMs = steadyMs();
    const replies = await query(sidsUpTo(count));
    if (knowsEnsemble(replies)) return false;
    if (isEstimate && knowsEnsemble(await query(sidsUpTo(probedSidMax).slice(count)))) return false;
    const silent = sidsUpTo(count).filter((sid) => sid !== 1n && !replies.has(sid));
    if (count === 0)
      note.set({
        reason: `this server is empty and founds no ensemble, because ${source.name} asks for no server`,
        advice: `to start three servers, ${source.steps.scale(3n)}`,
      });
    else if (existsSync(join(disk.dataDir, "initialize"))) return true;
    else if (silent.length > 0) note.set(describeSilence(silent, scaling, disk.dataDir));
    else if (!isEstimate || steadyMs() - sourceAnsweredMs >= graceMs) return true;
  }
}

/** Returns how many servers must report that they are empty, or 0 if the ensemble is scaled to zero. */
async function findScope({ source, serverOf }: Scaling): Promise<{ count: number; isEstimate: boolean }> {
  let replicas = 1;
  try {
    replicas = await source.replicas([]);
    const count = replicas === 0 ? 0 : Math.max(replicas, await source.highestWithVolume());
    return { count, isEstimate: false };
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    const estimate = await source.estimateHighestWithVolume(serverOf(1n).addresses[0].host);
    return { count: Math.max(replicas, estimate), isEstimate: true };
  }
}

function describeSilence(silent: readonly bigint[], { source }: Scaling, dataDir: string): Trouble {
  return {
    reason: `this server is empty and founds no ensemble while there is no answer from ${named(silent)}, where data may be`,
    advice: `start all of them. If you are sure that none of them has data, ${source.steps.initialize([1n], dataDir)}`,
    loss: "nothing if the ensemble is new; otherwise not known until the other servers answer",
  };
}
