import type { QuorumServer } from "../../core/zab/quorum/quorumServer.ts";

/**
 * The highest server ID that is compatible with TTL nodes. Session IDs from server 255 look like the
 * ephemeralOwner values of TTL nodes.
 */
const maxServerId = 254n;

/**
 * Chooses the observer's ID: the highest unused ID up to 254. The ID must be higher than every voter's, or a
 * voter would drop the election connection and try to dial back. If no such ID is free, returns the highest
 * member ID plus one.
 */
export function chooseObserverId(members: readonly QuorumServer[]): bigint {
  const getHighestId = (servers: readonly QuorumServer[]): bigint =>
    servers.reduce((max, { sid }) => (sid > max ? sid : max), 0n);
  const usedIds = new Set(members.map(({ sid }) => sid));
  const highestVoterId = getHighestId(members.filter(({ isParticipant }) => isParticipant));
  for (let id = maxServerId; id > highestVoterId; id--) if (!usedIds.has(id)) return id;
  return getHighestId(members) + 1n;
}
