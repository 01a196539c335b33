import type { Oracle } from "../quorum/oracle.ts";

/** The part of an ensemble's configuration that an election needs. */
export interface ElectionConfig {
  /** The zxid of the reconfiguration that created it, or 0 if it comes from the config file. */
  readonly version: bigint;
  readonly votingMembers: ReadonlySet<bigint>;
  /** The configuration in the text format that notifications carry. */
  readonly text: string;
  /** Returns the weight of a server: 1 with majority quorums, 0 if it must never lead. */
  weightOf(sid: bigint): number;
  containsQuorum(sids: ReadonlySet<bigint>): boolean;
  /** Returns true if both configurations have the same members, regardless of their versions. */
  hasMembersOf(other: ElectionConfig): boolean;
}

/** The committed configuration and the most recently proposed one. */
export interface ElectionConfigs {
  readonly committed: ElectionConfig;
  /** Null if none was proposed. Applies only if its version is higher than the committed one. */
  readonly lastSeen: ElectionConfig | null;
  /** Allows one of two voters to form a quorum alone. Null or absent if there is no oracle. */
  readonly oracle?: Oracle | null;
}

/** Returns the voters of both configurations. These servers are sent notifications, and their votes count. */
export function votersOf({ committed, lastSeen }: ElectionConfigs): ReadonlySet<bigint> {
  if (lastSeen === null) return committed.votingMembers;
  return new Set([...committed.votingMembers, ...lastSeen.votingMembers]);
}

/**
 * Returns true if these servers form a quorum in the committed configuration and in the newer proposed one,
 * if any.
 */
export function isQuorum(
  sids: ReadonlySet<bigint>,
  { committed, lastSeen, oracle = null }: ElectionConfigs,
): boolean {
  const decideIn = (config: ElectionConfig): boolean =>
    config.containsQuorum(sids) || (oracle !== null && oracle.allows(sids, config.votingMembers));
  if (!decideIn(committed)) return false;
  return lastSeen === null || lastSeen.version <= committed.version || decideIn(lastSeen);
}
