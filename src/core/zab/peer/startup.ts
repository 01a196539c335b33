import type { StartupData } from "../../requests/maintenance/startupData.ts";
import type { SessionPasswords } from "../../requests/sessions/sessionPasswords.ts";
import { checkRepairable, createUnrepairableError, readRepairTimes } from "../../storage/automaticRepair.ts";
import { loadEpochs } from "../../storage/epochFiles.ts";
import type { FileSystem } from "../../storage/fileSystem.ts";
import { noHistoryRecord, readHistoryRecord } from "../../storage/historyFile.ts";
import { readSessionSecret } from "../../storage/sessionSecretFile.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import { PeerData } from "./peerData.ts";

interface PeerStartupOptions {
  readonly sid: bigint;
  readonly config: QuorumConfig;
  readonly hasOracle: boolean;
  /** The directory that holds the snapshots and epoch files. */
  readonly dir: string;
  /** Receives the stored secret. See `PeerData.sessionPasswords`. */
  readonly sessionPasswords?: SessionPasswords | null;
}

/**
 * Reads a member's epochs, identity and repairs, and decides how far its data can be trusted. Rejects with
 * ZabraError if the data is corrupt and cannot be repaired automatically.
 */
export async function loadPeerData(
  options: PeerStartupOptions,
  fileSystem: FileSystem,
  { tree, timeouts, committedLog, loader, lastZxid, recovery, corruption }: StartupData,
): Promise<PeerData> {
  const { dir } = options;
  if (corruption !== null && !hasQuorumWithoutSelf(options))
    throw createUnrepairableError(corruption, "the other voters cannot form a quorum without this server");
  const epochs = await (corruption === null
    ? loadEpochs(fileSystem, dir, lastZxid)
    : checkRepairable(fileSystem, dir, corruption));
  const data = new PeerData(tree, timeouts, committedLog, loader, epochs, lastZxid);
  data.repairTimesMs = await readRepairTimes(fileSystem, dir);
  const record = await readHistoryRecord(fileSystem, dir);
  const { sharedConfigVersion } = record;
  data.historyRecord = epochs.current <= record.epoch ? record : { ...noHistoryRecord, sharedConfigVersion };
  data.sessionPasswords = options.sessionPasswords ?? null;
  if (data.sessionPasswords !== null) data.sessionPasswords.secret = await readSessionSecret(fileSystem, dir);
  data.hasOverride = recovery?.hasOverride ?? false;
  if (recovery?.hasLostLogs === true) data.markLogsLost();
  if (corruption !== null) data.discard(corruption);
  return data;
}

/**
 * Checks whether the other voters can elect a leader without this member. With an oracle, one of two voters
 * can lead alone.
 */
function hasQuorumWithoutSelf({ config, sid, hasOracle }: PeerStartupOptions): boolean {
  const otherVoters = new Set([...config.votingMembers].filter((voter) => voter !== sid));
  return config.containsQuorum(otherVoters) || (hasOracle && otherVoters.size === 1);
}
