import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { formatHostPort } from "../../server/runtime/serverAddress.ts";
import { checkHealth } from "../health/healthcheckCommand.ts";
import type { DataLocation } from "./dataLocation.ts";
import { queryMemberStatus } from "./memberStatus.ts";
import { hasRemedyType } from "./remedy.ts";
import type { Finding, MemberRow } from "./reportFormat.ts";

/*
 * Compares a member with its peers. While a peer has a leader, the ensemble has all acknowledged writes, so
 * the doctor must advise neither the `initialize` file nor a repair, which both accept a loss.
 */

const wildcardHosts = ["0.0.0.0", "::", "0:0:0:0:0:0:0:0"];

export function hasLeader({ role }: MemberRow): boolean {
  return role === "leader" || role === "follower" || role === "observer";
}

/**
 * Returns a server that has a leader and the ID of `row`, which has no leader. The same ID alone proves
 * nothing, because one server can have several addresses.
 */
export function findDuplicate(
  { id }: Pick<MemberRow, "id">,
  rows: readonly MemberRow[],
): MemberRow | undefined {
  return rows.find((row) => id !== null && row.id === id && hasLeader(row));
}

export function createDuplicateIdFinding(server: string, { id, address }: MemberRow): Finding {
  return {
    kind: "member",
    weight: "refused",
    cause: `two servers have the same myid: ${server} has no leader, because ${address} is also server ${id}`,
    loss: "none detected, because the ensemble has a leader",
    next: {
      type: "joinLeader",
      hint:
        "find the server whose myid differs from the N of its own server.N line, write that N to its myid " +
        "file, and restart it. A server without a line of its own must be added to the ensemble under a new ID",
    },
  };
}

export function createJoinFinding(server: string, { address, role }: MemberRow): Finding {
  return {
    kind: "server",
    weight: "refused",
    cause: `${server} is running without a leader, although ${address} ${role === "leader" ? "is the leader" : "has one"}`,
    loss: "none detected, but the clients of this server cannot write",
    next: {
      type: "joinLeader",
      hint:
        "the cause is unknown, so read the logs of this server and of the leader. Check the network on the " +
        "quorum and election ports in both directions, and that all members have the same server.N lines " +
        "and quorum.auth.* settings and a unique myid",
    },
  };
}

/**
 * Queries the members on their plaintext client ports. If a server.N line has no client port, assumes that
 * the member uses the same port as this server, unless both are on one host.
 *
 * @param includesOwnLine Whether to query the address in this server's own line, which leads to another
 *   server if myid is wrong.
 */
async function queryPeers(
  { ensemble, network }: ServerConfig,
  includesOwnLine: boolean,
): Promise<MemberRow[]> {
  if (ensemble === null) return [];
  const { servers } = ensemble.config;
  const ownHost = servers.get(ensemble.sid)?.addresses[0].host;
  const addresses = [...servers.values()].flatMap(({ sid, addresses: [{ host }], clientAddress }) => {
    const isOwnLine = sid === ensemble.sid;
    const port = (clientAddress ?? (isOwnLine || host !== ownHost ? network.clientAddress : null))?.port ?? 0;
    const clientHost =
      clientAddress === null || wildcardHosts.includes(clientAddress.host) ? host : clientAddress.host;
    if (port === 0 || wildcardHosts.includes(clientHost) || (isOwnLine && !includesOwnLine)) return [];
    return [formatHostPort(clientHost, port)];
  });
  const statuses = await Promise.all(addresses.map((address) => queryMemberStatus(address, false, true)));
  return statuses.map(({ row }) => row);
}

/** Explains why a running member has no leader if a peer has one. Otherwise, resolves with null. */
export async function explainLeaderlessMember(config: ServerConfig): Promise<Finding | null> {
  const rows = await queryPeers(config, true);
  const duplicate = findDuplicate({ id: Number(config.ensemble?.sid) }, rows);
  // This server may have joined the leader in the meantime, and then be the one that responded.
  if (duplicate !== undefined && (await checkHealth(config)).leaderless !== undefined)
    return createDuplicateIdFinding("this server", duplicate);
  const peer = rows.find(({ role }) => role === "leader") ?? rows.find(hasLeader);
  return peer === undefined ? null : createJoinFinding("this server", peer);
}

/** Replaces each remedy that gives up writes with a sync from the leader, if a peer reports a leader. */
export async function preferResync(findings: readonly Finding[], config: ServerConfig): Promise<Finding[]> {
  const locations = findings.map(({ next }) => getRepairLocation(next));
  const peer = locations.some((location) => location !== null)
    ? (await queryPeers(config, false)).find(hasLeader)
    : undefined;
  return findings.map((finding, i) => {
    const location = locations[i];
    if (peer === undefined || location === null) return finding;
    const canSelfRepair = hasRemedyType(finding.next, "selfRepair", "backUpAndSelfRepair");
    return { ...finding, next: { type: "resync", location, address: peer.address, canSelfRepair } };
  });
}

function getRepairLocation(remedy: Finding["next"]): DataLocation | null {
  if (remedy === null || typeof remedy === "string" || !("location" in remedy)) return null;
  const isRepair = hasRemedyType(remedy, "repair", "selfRepair", "backUpAndSelfRepair", "trustEmptySnapshot");
  return isRepair ? remedy.location : null;
}
