import type { QuorumConfig } from "../../../../src/core/quorum/quorumConfig.ts";
import type { StoredConfigs } from "../storedConfigs.ts";

/**
 * Searches for two disjoint sets of servers that could each elect a leader and acknowledge writes, based on
 * the configurations on their disks. Returns a description of the sets, or null. This detects a potential
 * split brain without waiting for a partition to trigger it.
 */
export function findSplitBrain(stored: ReadonlyMap<bigint, StoredConfigs>): string | null {
  const sids = [...stored.keys()];
  const quorums: number[] = [];
  const membersOf = (mask: number): bigint[] => sids.filter((_, index) => (mask & (1 << index)) !== 0);
  for (let mask = 1; mask < 1 << sids.length; mask++) {
    if (!canDecide(membersOf(mask), stored)) continue;
    const other = quorums.find((known) => (known & mask) === 0);
    if (other !== undefined)
      return `servers ${membersOf(other).join(", ")} and servers ${membersOf(mask).join(", ")}`;
    quorums.push(mask);
  }
  return null;
}

/**
 * Returns whether the servers form a quorum. Connected servers adopt the newest committed configuration, and
 * also need a quorum in every newer proposed configuration.
 */
function canDecide(sids: readonly bigint[], stored: ReadonlyMap<bigint, StoredConfigs>): boolean {
  const files = sids.flatMap((sid) => stored.get(sid) ?? []);
  const version = files.reduce(
    (newest, { committed }) => (committed.version > newest ? committed.version : newest),
    0n,
  );
  const binding = files.flatMap(({ committed, lastSeen }): QuorumConfig[] => [
    committed,
    lastSeen ?? committed,
  ]);
  return binding.every((config) => config.version < version || config.containsQuorum(new Set(sids)));
}
