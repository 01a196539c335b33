import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import { dataDirMode, dataFileMode } from "../../node/fileAccess.ts";
import { delay, monotonicMs } from "../../node/realTime.ts";
import {
  backUpConfig,
  DynamicConfigFiles,
  findStoredMemberList,
} from "../../server/config/dynamicConfigFile.ts";
import type { EnsembleConfig, ServerConfig } from "../../server/config/serverConfig.ts";
import type { DiskConfig } from "../../server/config/storageConfig.ts";
import type { Log } from "../../server/log/logger.ts";
import { createTransport } from "../../server/peers/transport.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { queryPeers, type PeerStatus } from "./peerQuery.ts";
import {
  formatServerIds,
  getSidsUpTo,
  type ProblemReporter,
  type ScalingProblem,
} from "./problemReporter.ts";
import type { ScalingSettings } from "./settings.ts";

/**
 * Version of the bootstrap member list, which contains only server 1. This version is higher than that of the
 * list in zoo.cfg and lower than any zxid.
 */
export const bootstrapVersion = 1n;
const retryDelayMs = 500;
/** Highest server ID to probe when the desired size is unknown, in case the ensemble has grown. */
const maxProbedSid = 9;

/**
 * Decides whether this server bootstraps a new ensemble, and prepares its data directory if so. Only server 1
 * can bootstrap, and only if it has no data. Resolves with the configuration to start with.
 */
export async function bootstrapIfNeeded(
  serverConfig: ServerConfig,
  scalingSettings: ScalingSettings,
  log: Log,
  reporter: ProblemReporter,
): Promise<EnsembleConfig> {
  const { disk } = serverConfig;
  const { ensemble, configFile, getServer } = scalingSettings;
  const isEmpty = [disk.dataDir, disk.dataLogDir].every(isEmptyDataDir);
  if (ensemble.sid !== 1n || !isEmpty || ensemble.config.version > bootstrapVersion) return ensemble;
  const hosts = new Set<string>();
  const transport = await createTransport(ensemble, log, () => [...hosts], disk);
  const queryPeersBySid: PeerQuery = (sids) => {
    const servers = sids.filter((sid) => sid !== 1n).map(getServer);
    for (const { addresses } of servers) for (const { host } of addresses) hosts.add(host);
    return queryPeers(ensemble, transport, servers);
  };
  try {
    if (!(await isNewEnsemble(serverConfig, scalingSettings, queryPeersBySid, reporter))) return ensemble;
  } finally {
    transport.close();
    reporter.update(null);
  }
  log.info(
    "no server has data, so this server is bootstrapping a new ensemble for the other servers to join",
  );
  // Write the member list first. Without it, the new data would be treated as belonging to an ensemble that
  // consists of all servers in zoo.cfg.
  const config = new QuorumConfig([getServer(1n)], bootstrapVersion);
  mkdirSync(disk.dataDir, { recursive: true, mode: dataDirMode });
  if (ensemble.isStatic) backUpConfig(configFile, log);
  new DynamicConfigFiles(configFile, 1n, log, ensemble.rewrittenValues, disk.dataDir).saveCommitted(
    config,
    true,
  );
  if (findStoredMemberList(configFile, disk.dataDir)?.version !== bootstrapVersion)
    throw new ZabraError(
      `cannot store the member list in ${disk.dataDir}`,
      "make the directory writable, and keep zoo.cfg in a different directory",
      { code: "DATA_FOLDER" },
    );
  writeFileSync(join(disk.dataDir, "initialize"), "", { mode: dataFileMode });
  return { ...ensemble, config, lastSeenConfig: null, isStatic: false };
}

/**
 * Throws a ZabraError if a member has lost its transaction log volume but still has its snapshots. The member
 * would otherwise vote based on its last snapshot, even though it has lost the writes that it acknowledged
 * after that snapshot.
 */
export function assertLogsPresent({ dataDir, dataLogDir }: Pick<DiskConfig, "dataDir" | "dataLogDir">): void {
  const logDir = join(dataLogDir, "version-2");
  if (
    existsSync(logDir) ||
    isEmptyDataDir(dataDir) ||
    !existsSync(join(dataDir, "version-2", "currentEpoch"))
  )
    return;
  throw new ZabraError(
    `${dataDir} contains a member's snapshots, but its logs in ${logDir} are missing, so allowing this ` +
      "server to vote could lose acknowledged writes",
    `mount the log volume, or clear ${dataDir} as well so that the server syncs from the leader. If no ` +
      `member has more recent data, create the directory ${logDir}`,
    { code: "MISSING_FOLDER" },
  );
}

function isEmptyDataDir(dir: string): boolean {
  const versionDir = join(dir, "version-2");
  return (
    !existsSync(versionDir) ||
    !readdirSync(versionDir).some((name) => /^(snapshot|log)\.[0-9a-f]+(\.gz|\.snappy)?$/.test(name))
  );
}

type PeerQuery = (sids: readonly bigint[]) => Promise<ReadonlyMap<bigint, PeerStatus>>;

/**
 * Resolves with true once every server that may have a volume reports that it has no data, or with false once
 * any server reports an existing ensemble. If the `SizeSource` is unavailable, the number of servers is
 * estimated. The estimate is trusted only after `initLimit` ticks, and only if no server with a higher ID
 * reports an ensemble.
 */
async function isNewEnsemble(
  { disk, sessions }: ServerConfig,
  scalingSettings: ScalingSettings,
  queryPeersBySid: PeerQuery,
  reporter: ProblemReporter,
): Promise<boolean> {
  const { ensemble, source } = scalingSettings;
  const hasExistingEnsemble = (replies: ReadonlyMap<bigint, PeerStatus>): boolean =>
    [...replies.values()].some(({ hasData, version }) => hasData || version > 0n);
  const gracePeriodMs = ensemble.initLimit * sessions.tickTimeMs;
  let lastSourceReplyMs = monotonicMs();
  let scopePromise = getQueryScope(scalingSettings);
  // Query the configured peers concurrently, so that an unresponsive `SizeSource` cannot delay rejoining a
  // running ensemble.
  const initialCheckPromise = queryPeersBySid([...ensemble.config.servers.keys()]).then(hasExistingEnsemble);
  if (
    await Promise.race([
      initialCheckPromise,
      scopePromise.then(({ isEstimate }) => isEstimate && initialCheckPromise),
    ])
  )
    return false;
  for (; ; await delay(retryDelayMs), scopePromise = getQueryScope(scalingSettings)) {
    const { count, isEstimate } = await scopePromise;
    if (!isEstimate) lastSourceReplyMs = monotonicMs();
    const replies = await queryPeersBySid(getSidsUpTo(count));
    if (hasExistingEnsemble(replies)) return false;
    if (isEstimate && hasExistingEnsemble(await queryPeersBySid(getSidsUpTo(maxProbedSid).slice(count))))
      return false;
    const unresponsiveSids = getSidsUpTo(count).filter((sid) => sid !== 1n && !replies.has(sid));
    if (count === 0)
      reporter.update({
        reason:
          `this server has no data and will not bootstrap an ensemble, because ${source.name} ` +
          "specifies 0 servers",
        hint: `to start three servers, ${source.instructions.scale(3n)}`,
      });
    else if (existsSync(join(disk.dataDir, "initialize"))) return true;
    else if (unresponsiveSids.length > 0)
      reporter.update(createUnresponsiveServersProblem(unresponsiveSids, scalingSettings, disk.dataDir));
    else if (!isEstimate || monotonicMs() - lastSourceReplyMs >= gracePeriodMs) return true;
  }
}

/**
 * Returns how many servers must report that they have no data before bootstrapping. The count is 0 if the
 * ensemble is scaled to zero.
 */
async function getQueryScope({
  source,
  getServer,
}: ScalingSettings): Promise<{ count: number; isEstimate: boolean }> {
  let replicas = 1;
  try {
    replicas = await source.getReplicas([]);
    const count = replicas === 0 ? 0 : Math.max(replicas, await source.getHighestSidWithVolume());
    return { count, isEstimate: false };
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    const estimatedHighestSid = await source.estimateHighestSidWithVolume(getServer(1n).addresses[0].host);
    return { count: Math.max(replicas, estimatedHighestSid), isEstimate: true };
  }
}

function createUnresponsiveServersProblem(
  unresponsiveSids: readonly bigint[],
  { source }: ScalingSettings,
  dataDir: string,
): ScalingProblem {
  return {
    reason:
      "this server has no data but will not bootstrap an ensemble, because there is no response from " +
      `${formatServerIds(unresponsiveSids)}, which may have data`,
    hint:
      "start all servers. If you are sure that none of them has data, " +
      `${source.instructions.initialize([1n], dataDir)}`,
    loss: "none if the ensemble is new; otherwise unknown until the other servers respond",
  };
}
