import { join } from "node:path";
import { PeerData } from "../../core/peer/peerData.ts";
import { admitDamage, readRepairs, unrepaired } from "../../core/storage/damage.ts";
import { loadEpochs } from "../../core/storage/epochFiles.ts";
import type { FileSystem } from "../../core/storage/fileSystem.ts";
import { Storage, type ServerStorage } from "../../core/storage/storage.ts";
import { learnerQueueBytesMax } from "../../core/zab/leader/learnerQueue.ts";
import { backUpConfig } from "../config/dynamicFiles.ts";
import { electionClaims } from "../config/configuredPorts.ts";
import type { EnsembleConfig } from "../config/serverConfig.ts";
import type { LoadedData } from "../disk/loadData.ts";
import type { ServerContext } from "../runtime/serverContext.ts";
import type { Guest } from "./guest.ts";
import { Member } from "./member.ts";
import type { MemberHost } from "./memberHost.ts";
import { olderListWarning } from "./olderList.ts";
import type { PeerTransport } from "./peerTransport.ts";

/** The server components needed to create a member. */
export interface MemberParts {
  readonly ensemble: EnsembleConfig;
  readonly transport: PeerTransport;
  readonly storage: ServerStorage;
  /** The file system that holds the epoch files. Null if all data is kept in memory. */
  readonly fileSystem: FileSystem | null;
  readonly loaded: LoadedData;
  /** Present only for an unlisted observer. */
  readonly guest?: Guest | undefined;
}

/**
 * Creates a member from the loaded data. Call `start` on the result. `host` returns the member's callbacks.
 */
export async function openMember(
  context: ServerContext,
  { ensemble, transport, storage, fileSystem, loaded, guest }: MemberParts,
  host: (data: PeerData) => MemberHost,
): Promise<Member> {
  if (!(storage instanceof Storage) || fileSystem === null)
    throw new Error("a member of an ensemble needs a disk");
  const { config, files, log } = context;
  const { disk, limits, sessions } = config;
  const { tree, timeouts, committedLog, loader, lastZxid, metrics, damage } = loaded;
  const folder = join(disk.dataDir, "version-2");
  if (damage !== null && !hasQuorumOfOthers(ensemble))
    throw unrepaired(damage, "the other voters are no majority without it");
  const epochs = await (damage === null
    ? loadEpochs(fileSystem, folder, lastZxid)
    : admitDamage(fileSystem, folder, damage));
  const warning = guest === undefined ? olderListWarning(ensemble, disk.dataDir, tree) : null;
  if (warning !== null) log.warn(warning);
  const data = new PeerData(tree, timeouts, committedLog, loader, epochs, lastZxid);
  data.repairsMs = await readRepairs(fileSystem, folder);
  data.hasOverride = loaded.recovered?.hadInitializeFile ?? false;
  if (loaded.recovered?.hasLostLogs === true) data.loseLogs();
  data.guest = guest ?? null;
  if (damage !== null) data.lose(damage);
  // Like ZooKeeper, back up zoo.cfg, because reconfigurations rewrite it.
  if (ensemble.reconfigEnabled && ensemble.isStatic && ensemble.configFile !== null)
    backUpConfig(ensemble.configFile, log);
  const member = new Member(
    {
      ensemble,
      electionPort: electionClaims(config)[0],
      transport,
      files,
      tickTimeMs: sessions.tickTimeMs,
      juteLengthMax: limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes,
      outboundBytesMax: learnerQueueBytesMax,
      metrics,
      folder,
      snapshotSizeFactor: disk.snapshotSizeFactor,
      guest,
    },
    data,
    { storage, fileSystem },
    host(data),
  );
  guest?.opened({ context, data, member });
  return member;
}

/**
 * Checks whether the other voters can elect a leader without this member. With an oracle, one of two voters
 * can lead alone.
 */
function hasQuorumOfOthers({ config, sid, oraclePath }: EnsembleConfig): boolean {
  const others = new Set([...config.votingMembers].filter((voter) => voter !== sid));
  return config.containsQuorum(others) || (oraclePath !== null && others.size === 1);
}
