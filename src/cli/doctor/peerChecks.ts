import { formatHex, getEpoch, makeZxid } from "../../../protocol/zxidAndHex.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { formatHostPort } from "../../server/runtime/serverAddress.ts";
import { checkHealth } from "../health/healthcheckCommand.ts";
import type { DataDiagnosis } from "./dataChecks.ts";
import type { DataLocation } from "./dataLocation.ts";
import { queryMemberStatus, type MemberStatus } from "./memberStatus.ts";
import type { ConditionCodes } from "./healthChecks.ts";
import { hasRemedyType } from "./remedy.ts";
import type { Finding, MemberRow } from "./reportFormat.ts";
import { findHighestZxid } from "./txnLogChecks.ts";

/*
 * Compares a member with its peers. While the peers serve without this member, they have all acknowledged
 * writes, so the doctor must advise neither the `initialize` file nor a repair, which both accept a loss.
 */

export const wildcardHosts = ["0.0.0.0", "::", "0:0:0:0:0:0:0:0"];

const notServingCodes: ConditionCodes = [
  "starting",
  "loading",
  "damaged",
  "no_leader",
  "synchronising",
  "no_quorum",
  "leader_silent",
  "stopping",
  "ended",
];

/**
 * Returns whether a member is in sync with a leader and reports no corruption. The role in `hlth` is not
 * enough, because a member has it as soon as it tries to lead or follow. `srvr` has a role only after that.
 */
function isServing({ row: { role }, conditions }: MemberStatus): boolean {
  return (
    (role === "leader" || role === "follower" || role === "observer") &&
    !(conditions ?? []).some(({ code }) => notServingCodes.includes(code))
  );
}

/** Returns a serving member with an ID other than `id`, preferably the leader. */
export function findServingPeer(id: number | null, statuses: readonly MemberStatus[]): MemberRow | undefined {
  const rows = statuses
    .filter(isServing)
    .map(({ row }) => row)
    .filter((row) => id === null || row.id !== id);
  return rows.find(({ role }) => role === "leader") ?? rows.at(0);
}

/**
 * Returns a serving member with the ID of a server that has no leader. One server can have several addresses
 * and change its state between two queries, so both must keep their states in alternating queries.
 */
export async function findDuplicate(
  id: number | null,
  statuses: readonly MemberStatus[],
  query: (address: string) => Promise<MemberStatus>,
  isStillLeaderless: () => Promise<boolean>,
): Promise<MemberRow | undefined> {
  const isCandidate = (status: MemberStatus): boolean =>
    id !== null && status.row.id === id && isServing(status);
  const row = statuses.find(isCandidate)?.row;
  if (row === undefined) return undefined;
  for (let round = 0; round < 2; round++)
    if (!(await isStillLeaderless()) || !isCandidate(await query(row.address))) return undefined;
  return row;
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

function queryPeer(address: string): Promise<MemberStatus> {
  return queryMemberStatus(address, false, true);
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
): Promise<(MemberStatus & { readonly sid: bigint })[]> {
  if (ensemble === null) return [];
  const { servers } = ensemble.config;
  const ownHost = servers.get(ensemble.sid)?.addresses[0].host;
  const peers = [...servers.values()].flatMap(({ sid, addresses: [{ host }], clientAddress }) => {
    const isOwnLine = sid === ensemble.sid;
    const port = (clientAddress ?? (isOwnLine || host !== ownHost ? network.clientAddress : null))?.port ?? 0;
    const clientHost =
      clientAddress === null || wildcardHosts.includes(clientAddress.host) ? host : clientAddress.host;
    if (port === 0 || wildcardHosts.includes(clientHost) || (isOwnLine && !includesOwnLine)) return [];
    return [{ sid, address: formatHostPort(clientHost, port) }];
  });
  return Promise.all(peers.map(async ({ sid, address }) => ({ ...(await queryPeer(address)), sid })));
}

/** Explains why a running member has no leader if a peer is serving. Otherwise, resolves with null. */
export async function explainLeaderlessMember(config: ServerConfig): Promise<Finding | null> {
  const id = Number(config.ensemble?.sid);
  const statuses = await queryPeers(config, true);
  const isLeaderless = async (): Promise<boolean> => (await checkHealth(config)).leaderless !== undefined;
  const duplicate = await findDuplicate(id, statuses, queryPeer, isLeaderless);
  if (duplicate !== undefined) return createDuplicateIdFinding("this server", duplicate);
  const peer = findServingPeer(id, statuses);
  return peer === undefined ? null : createJoinFinding("this server", peer);
}

/** Returns the other serving voters if they form a quorum, which has a leader or can elect one. */
export async function findQuorumWithoutSelf(config: ServerConfig): Promise<readonly MemberStatus[] | null> {
  if (config.ensemble === null) return null;
  const members = config.ensemble.config;
  const voters = (await queryPeers(config, false)).filter(
    (peer) =>
      isServing(peer) &&
      peer.row.role !== "observer" &&
      members.votingMembers.has(peer.sid) &&
      // An assumed client port can lead to another member, or to this server.
      (peer.row.id === null || peer.row.id === Number(peer.sid)),
  );
  const sidByAddress = new Map(voters.map(({ row, sid }) => [row.address, sid]));
  return members.containsQuorum(new Set(sidByAddress.values())) ? voters : null;
}

/**
 * Adjusts the findings for other voters that serve without this server. If they are behind it, advises
 * saving its data. Otherwise, replaces each remedy that gives up writes with a sync from the leader.
 */
export async function compareWithQuorum(
  findings: readonly Finding[],
  quorum: readonly MemberStatus[],
  location: DataLocation,
  diagnosis: DataDiagnosis,
): Promise<Finding[]> {
  // A follower reports the zxid of a new epoch only after the first write.
  const leaderZxid = quorum.find(({ row }) => row.role === "leader")?.zxid;
  const ownZxid = await findOwnZxid(location, diagnosis);
  if (leaderZxid !== undefined && leaderZxid < ownZxid) return adviseRescue(findings, location, ownZxid);
  return findings.map((finding) => {
    if (!isRepair(finding.next)) return finding;
    const isRunning = hasRemedyType(finding.next, "backUpAndSelfRepair");
    const canSelfRepair = isRunning || hasRemedyType(finding.next, "selfRepair");
    return { ...finding, next: { type: "resync", location, isRunning, canSelfRepair } };
  });
}

/** Returns a zxid that a leader with this server's history has reached, or -1. */
async function findOwnZxid(
  location: DataLocation,
  { dryRun, repair, lockOwner }: DataDiagnosis,
): Promise<bigint> {
  const zxid =
    repair !== null
      ? await findHighestZxid(location, repair.result.lastZxid)
      : dryRun?.error === null
        ? dryRun.lastZxid
        : -1n;
  // A running member logs transactions before the leader has applied them, so only its epoch counts.
  return lockOwner === null || zxid < 0n ? zxid : makeZxid(getEpoch(zxid), 0);
}

/** A member without a leader serves no backup, but it wins an election against empty members. */
const rescueFromMemoryHint =
  "keep this server running, because its memory may hold the only complete copy. The next step discards " +
  "the serving members' data, so stop their clients, and run: zabra export --server <a serving member> -o " +
  "newer.jsonl. Then stop them, and move version-2 out of their dataDir and dataLogDir. Start them again, so " +
  "that this server leads, and rerun zabra doctor. Afterward, zabra import can add the lines that you need " +
  "from newer.jsonl";

/** Makes the rescue the only advice to start, join or repair this server. */
function adviseRescue(findings: readonly Finding[], location: DataLocation, ownZxid: bigint): Finding[] {
  const isOnlyInMemory = findings.some(({ next }) => hasRemedyType(next, "backUpAndSelfRepair"));
  const rescueFinding: Finding = {
    kind: "member",
    weight: "todo",
    cause: `the leader has not reached ${formatHex(ownZxid)}, which is in this server's files`,
    loss:
      "the serving members may have lost data. If this server runs with its files, the writes that only it " +
      "has, or only they have, can be erased",
    next: isOnlyInMemory ? rescueFromMemoryHint : { type: "rescue", location },
  };
  const otherFindings = findings
    .filter(({ next }) => !hasRemedyType(next, "joinLeader"))
    .map((finding) =>
      finding.kind === "server" || isRepair(finding.next) || hasRemedyType(finding.next, "rewriteSnapshot")
        ? { ...finding, next: null }
        : finding,
    );
  return [rescueFinding, ...otherFindings];
}

function isRepair(remedy: Finding["next"]): boolean {
  return hasRemedyType(remedy, "repair", "selfRepair", "backUpAndSelfRepair", "trustEmptySnapshot");
}
