import { join } from "node:path";
import { DiskStorage, type ServerStorage } from "../../core/storage/diskStorage.ts";
import { loadEpochs } from "../../core/storage/epochFiles.ts";
import type { FileSystem } from "../../core/storage/fileSystem.ts";
import {
  checkRepairable,
  createUnrepairableError,
  readRepairTimes,
} from "../../core/storage/repairPolicy.ts";
import { maxLearnerQueueBytes } from "../../core/zab/leader/learnerHandler.ts";
import { PeerData } from "../../core/zab/peer/peerData.ts";
import { getElectionClaims } from "../config/configuredPorts.ts";
import { backUpConfig } from "../config/dynamicConfigFile.ts";
import type { EnsembleConfig } from "../config/serverConfig.ts";
import type { LoadedData } from "../disk/dataLoader.ts";
import type { ServerContext } from "../runtime/context.ts";
import { EnsembleMember } from "./ensembleMember.ts";
import type { MemberDeps } from "./memberDeps.ts";
import { checkStaleMembership } from "./staleMembership.ts";
import type { PeerTransport } from "./transport.ts";
import type { UnlistedObserver } from "./unlistedObserver.ts";

/** The server components needed to create a member. */
interface MemberComponents {
  readonly ensemble: EnsembleConfig;
  readonly transport: PeerTransport;
  readonly storage: ServerStorage;
  /** The file system that holds the epoch files. Null if all data is kept in memory. */
  readonly fileSystem: FileSystem | null;
  readonly loadedData: LoadedData;
  /** The hooks installed by `zabra observe`. Absent on a regular ensemble member. */
  readonly unlistedObserver?: UnlistedObserver | undefined;
}

/** Creates a member from the loaded data. Call `start` on the result. */
export async function createMember(
  context: ServerContext,
  { ensemble, transport, storage, fileSystem, loadedData, unlistedObserver }: MemberComponents,
  createDeps: (data: PeerData) => MemberDeps,
): Promise<EnsembleMember> {
  if (!(storage instanceof DiskStorage) || fileSystem === null)
    throw new Error("an ensemble member requires disk storage");
  const { config, descriptors, log } = context;
  const { disk, limits, sessions } = config;
  const { tree, timeouts, committedLog, loader, lastZxid, metrics, corruption } = loadedData;
  const dir = join(disk.dataDir, "version-2");
  if (corruption !== null && !hasQuorumWithoutSelf(ensemble))
    throw createUnrepairableError(corruption, "the other voters cannot form a quorum without this server");
  const epochs = await (corruption === null
    ? loadEpochs(fileSystem, dir, lastZxid)
    : checkRepairable(fileSystem, dir, corruption));
  const warning = unlistedObserver === undefined ? checkStaleMembership(ensemble, disk.dataDir, tree) : null;
  if (warning !== null) log.warn(warning);
  const data = new PeerData(tree, timeouts, committedLog, loader, epochs, lastZxid);
  data.repairTimesMs = await readRepairTimes(fileSystem, dir);
  data.hasOverride = loadedData.recovery?.hadInitializeFile ?? false;
  if (loadedData.recovery?.hasLostLogs === true) data.markLogsLost();
  data.unlistedObserver = unlistedObserver ?? null;
  if (corruption !== null) data.discard(corruption);
  // Like ZooKeeper, back up zoo.cfg, because reconfigurations rewrite it.
  if (ensemble.reconfigEnabled && ensemble.isStatic && ensemble.configFile !== null)
    backUpConfig(ensemble.configFile, log);
  const member = new EnsembleMember(
    {
      ensemble,
      electionPort: getElectionClaims(config)[0],
      transport,
      descriptors,
      tickTimeMs: sessions.tickTimeMs,
      maxJuteLength: limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes,
      maxOutboundBytes: maxLearnerQueueBytes,
      metrics,
      dir,
      snapshotSizeFactor: disk.snapshotSizeFactor,
      unlistedObserver,
    },
    data,
    { storage, fileSystem },
    createDeps(data),
  );
  unlistedObserver?.onOpen({ context, data, member });
  return member;
}

/**
 * Checks whether the other voters can elect a leader without this member. With an oracle, one of two voters
 * can lead alone.
 */
function hasQuorumWithoutSelf({ config, sid, oraclePath }: EnsembleConfig): boolean {
  const otherVoters = new Set([...config.votingMembers].filter((voter) => voter !== sid));
  return config.containsQuorum(otherVoters) || (oraclePath !== null && otherVoters.size === 1);
}
