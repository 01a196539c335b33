import { PeerState } from "../../../protocol/records/election.ts";
import { formatHex, getCounter, getEpoch } from "../../../protocol/zxidAndHex.ts";
import { isReady, maxUnresponsiveTicks, type LookingConnectivity } from "../../core/metrics/healthChecks.ts";
import type { LearnerHandler } from "../../core/zab/leader/learnerHandler.ts";
import type { QuorumPeer } from "../../core/zab/peer/quorumPeer.ts";
import type { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import type { QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import { getReadiness, reconnectGracePeriodMs as gracePeriodMs } from "../../server/admin/status/health.ts";
import type { AdminContext } from "../../server/admin/http/context.ts";
import { isWildcardHost } from "../../server/config/hostNames.ts";
import type { ElectionStatus, MemberRole, MemberStatus, ServerEvent } from "../messages/feed.ts";

/**
 * Reports which other voters a member can reach during leader election. Returns null if the member has a
 * leader.
 */
export function getElectionStatus(context: AdminContext): ElectionStatus | null {
  const { peer } = context.stateMachines;
  const connectivity = peer?.getConnectivity();
  if (peer === null || connectivity?.state !== "looking") return null;
  const { config } = peer;
  const ownSid = context.config.ensemble?.sid;
  const unresponsiveVoters = Array.from(config.votingMembers).flatMap((sid) => {
    if (sid === ownSid) return [];
    const durationMs = getUnresponsiveMs(context, sid, connectivity);
    return durationMs === null ? [] : [{ sid, id: Number(sid), forMs: Math.round(durationMs) }];
  });
  const reachableSids = new Set(config.votingMembers);
  for (const { sid } of unresponsiveVoters) reachableSids.delete(sid);
  const sidsWithoutData = [...(connectivity.sidsWithoutData ?? [])].filter((sid) => reachableSids.has(sid));
  if (ownSid !== undefined && reachableSids.has(ownSid) && (connectivity.corruption ?? null) !== null)
    sidsWithoutData.push(ownSid);
  for (const sid of sidsWithoutData) reachableSids.delete(sid);
  const voterCount = config.votingMembers.size;
  return {
    forMs: Math.round(connectivity.durationMs),
    voters: voterCount,
    isQuorum: config.containsQuorum(reachableSids),
    ...(config.hierarchy === null ? { needed: Math.floor(voterCount / 2) + 1 } : {}),
    ...(sidsWithoutData.length === 0
      ? {}
      : { withoutData: sidsWithoutData.map(Number).sort((a, b) => a - b) }),
    silent: unresponsiveVoters
      .map(({ id, forMs: durationMs }) => ({ id, forMs: durationMs }))
      .sort((a, b) => a.id - b.id),
  };
}

/**
 * Returns how long a voter has been unresponsive, or null if it is responding. A voter in the LOOKING state
 * resends its vote, backing off to once every `maxNotificationIntervalMs`.
 */
function getUnresponsiveMs(
  { electionHistory, config }: AdminContext,
  sid: bigint,
  { durationMs, unresponsiveSids }: LookingConnectivity,
): number | null {
  const voteWaitMs = unresponsiveSids.includes(sid) ? durationMs : 0;
  const disconnectedMs = electionHistory.getMsSinceLoss(sid);
  if (disconnectedMs !== null && disconnectedMs > gracePeriodMs) return disconnectedMs;
  const idleMs = electionHistory.getMsSinceLastVote(sid);
  if (voteWaitMs > gracePeriodMs) {
    // Followers talk only to the leader, so measure from when the leader was lost rather than from the start
    // of the election.
    const roleEntry = electionHistory
      .getEntriesSince(0)
      .findLast((entry) => entry.kind === "role" && entry.leader !== null);
    return Math.max(
      voteWaitMs,
      Math.min(idleMs, electionHistory.getMsSinceLoss(roleEntry?.leader ?? sid) ?? 0),
    );
  }
  const resendIntervalMs = config.ensemble?.maxNotificationIntervalMs ?? Infinity;
  // Voters send no votes while they have a leader, so only the time since this election began counts.
  const missedVotesMs = Math.min(idleMs, durationMs);
  return missedVotesMs > 2 * resendIntervalMs + gracePeriodMs ? missedVotesMs : null;
}

/** Returns the status of another member as seen during leader election. */
function getMemberStatusInElection(
  { electionHistory }: AdminContext,
  sid: bigint,
  { silent: unresponsiveVoters }: ElectionStatus,
): Pick<MemberStatus, "role" | "silentMs"> {
  const unresponsiveVoter = unresponsiveVoters.find(({ id }) => id === Number(sid));
  if (unresponsiveVoter !== undefined) return { role: "gone", silentMs: unresponsiveVoter.forMs };
  const entries = electionHistory.getEntriesSince(0);
  const roleIndex = entries.findLastIndex(({ kind }) => kind === "role");
  const vote = entries.slice(roleIndex + 1).findLast((entry) => entry.kind === "vote" && entry.from === sid);
  return { role: vote?.kind === "vote" ? toMemberRole(vote.state) : "unknown" };
}

/** Converts a `PeerState` to a `MemberRole`. */
export function toMemberRole(state: number): MemberRole {
  if (state === PeerState.LEADING) return "leader";
  if (state === PeerState.FOLLOWING) return "follower";
  return state === PeerState.OBSERVING ? "observer" : "looking";
}

/** Health codes omitted from `concerns`, because other status fields already report them. */
const redundantHealthCodes: ReadonlySet<string> = new Set(["no_leader", "read_only"]);

/** Returns the current status of the ensemble and its members. */
export function getServerStatus(context: AdminContext, version: string): ServerEvent {
  const { config, stateMachines } = context;
  // As a side effect, `getReadiness` updates the clock.
  const { reasons, codes, warnings = [] } = getReadiness(context.getHealthSources());
  const view = context.getView();
  const electionStatus = getElectionStatus(context);
  const { ensemble } = config;
  const serverId = Number(ensemble?.sid ?? 0n);
  const role = view?.mode ?? (ensemble === null ? "standalone" : "looking");
  // A member knows its last zxid once its data is loaded, even without a leader.
  const zxid = stateMachines.core?.lastProcessedZxid ?? stateMachines.peer?.lastZxid;
  const clientPort = context.getHealthSources().clients.address.port;
  const zxidFields =
    zxid === undefined
      ? {}
      : { epoch: stateMachines.peer?.currentEpoch ?? getEpoch(zxid), zxid: formatHex(zxid) };
  const isStalled = !isReady(codes) || codes.includes("not_committed");
  const ownStatus = { id: serverId, role, ...zxidFields, ...(isStalled ? { isStalled } : {}) } as const;
  const standaloneMember: MemberStatus = {
    ...ownStatus,
    address: `${config.network.clientAddress?.host ?? "localhost"}:${clientPort}`,
  };
  return {
    kind: "server",
    at: context.clock.wallMs,
    id: serverId,
    role,
    version,
    clientPort: clientPort === -1 ? null : clientPort,
    ...zxidFields,
    members:
      ensemble === null
        ? [standaloneMember]
        : getMemberStatuses(
            context,
            stateMachines.peer?.config ?? ensemble.config,
            ownStatus,
            electionStatus,
          ),
    ...(electionStatus === null ? {} : { search: electionStatus }),
    ...(context.unlistedObserver === undefined ? {} : { guest: context.unlistedObserver.verification }),
    concerns: reasons
      .filter((_, i) => !redundantHealthCodes.has(codes[i]))
      // The member table already shows the missing voters.
      .concat(warnings.flatMap(({ code, text }) => (code === "voters_missing" ? [] : [text])))
      .concat(context.unlistedObserver?.verificationProblem ?? []),
  };
}

function getMemberStatuses(
  context: AdminContext,
  quorumConfig: QuorumConfig,
  ownStatus: Pick<MemberStatus, "id" | "role" | "epoch" | "zxid" | "isStalled">,
  electionStatus: ElectionStatus | null,
): MemberStatus[] {
  const servers = Array.from(quorumConfig.servers.values()).sort((a, b) => Number(a.sid - b.sid));
  const consoleUrls = context.config.admin?.consoleUrls ?? [];
  return servers.map((server, index) => {
    const [{ host, quorumPort }] = server.addresses;
    const clientAddress = getClientAddress(server);
    const consoleUrl = consoleUrls.length === servers.length ? consoleUrls[index] : undefined;
    return {
      id: Number(server.sid),
      address:
        context.unlistedObserver !== undefined && Number(server.sid) === ownStatus.id
          ? ""
          : `${host}:${quorumPort}`,
      ...(clientAddress === null ? {} : { clientAddress }),
      ...(consoleUrl === undefined ? {} : { consoleUrl }),
      ...(server.isParticipant ? {} : { isObserver: true }),
      ...(Number(server.sid) === ownStatus.id
        ? ownStatus
        : electionStatus === null
          ? getPeerStatus(context, server)
          : getMemberStatusInElection(context, server.sid, electionStatus)),
    };
  });
}

function getClientAddress(server: QuorumServer): string | null {
  const [{ host }] = server.addresses;
  const clientAddress = server.clientAddress ?? server.secureClientAddress;
  if (clientAddress === undefined) return null;
  return `${isWildcardHost(clientAddress.host) ? host : clientAddress.host}:${clientAddress.port}`;
}

type ObservedStatus = Pick<MemberStatus, "role" | "epoch" | "zxid" | "behindTxns" | "behindMs" | "silentMs">;

/**
 * Returns this server's view of another member. The leader knows the state of all its learners; other servers
 * know only who the leader is.
 */
function getPeerStatus(context: AdminContext, { sid, isParticipant }: QuorumServer): ObservedStatus {
  // An unlisted observer that is waiting for the snapshot rate limit does not read from the leader, so the
  // leader would wrongly appear unresponsive.
  if (context.unlistedObserver?.waitingReason) return { role: "unknown" };
  const { peer, core } = context.stateMachines;
  if (peer === null) return { role: "unknown" };
  if (peer.leader === null || core === null) return getMasterStatus(context, peer, sid);
  const learner = peer.leader.learners.get(sid);
  if (learner === undefined)
    return { role: "gone", ...toIdleFields(context.electionHistory.getMsSinceLoss(sid)) };
  const { monotonicMs } = core.clock;
  const zxid = core.lastProcessedZxid;
  const role = learner.phase !== "serving" ? "looking" : isParticipant ? "follower" : "observer";
  const idleFields = getIdleFields(context, monotonicMs - learner.lastReceivedMs);
  // An observer acknowledges no transactions, so the leader does not know its progress.
  if (role === "observer") return { role, ...idleFields, epoch: peer.currentEpoch };
  const ackedZxid = getPersistedZxid(learner, core.writePath.getAckedZxid(sid), zxid);
  if (ackedZxid === null) return { role, ...idleFields };
  const isServing = learner.phase === "serving";
  // A learner that is serving already has all transactions from earlier epochs.
  const effectiveZxid =
    isServing && getEpoch(ackedZxid) < getEpoch(zxid) ? BigInt(getEpoch(zxid)) << 32n : ackedZxid;
  const unackedSinceMs = learner.unackedSinceMs;
  return {
    role,
    ...idleFields,
    epoch: isServing ? peer.currentEpoch : getEpoch(ackedZxid),
    zxid: formatHex(ackedZxid),
    ...(getEpoch(effectiveZxid) === getEpoch(zxid) && effectiveZxid <= zxid
      ? { behindTxns: Number(zxid - effectiveZxid) }
      : {}),
    behindMs: unackedSinceMs === null ? 0 : Math.max(0, monotonicMs - unackedSinceMs),
  };
}

/**
 * Returns the last transaction that a learner is known to have, or null. A follower sends no ACK for the
 * transactions that it receives while it synchronizes, so `ackedZxid` can be from its previous connection.
 */
function getPersistedZxid(
  learner: LearnerHandler,
  ackedZxid: bigint | null,
  leaderZxid: bigint,
): bigint | null {
  const { peerZxid, phase, unackedSinceMs, unackedZxid } = learner;
  if (ackedZxid !== null && ackedZxid > peerZxid) return ackedZxid;
  // The synchronization covered everything before the first proposal on this connection.
  const syncedZxid = unackedSinceMs === null ? leaderZxid : unackedZxid - 1n;
  if (phase === "serving" && getCounter(syncedZxid) !== 0) return syncedZxid;
  return ackedZxid ?? (peerZxid > 0n ? peerZxid : null);
}

function getMasterStatus(context: AdminContext, peer: QuorumPeer, sid: bigint): ObservedStatus {
  const connectivity = peer.getConnectivity();
  if (connectivity.state === "looking" || connectivity.state === "leading" || peer.masterSid !== sid)
    return { role: "unknown" };
  // An observer may replicate from a follower.
  const role = peer.currentVote.leader === sid ? "leader" : "follower";
  return { role, ...getIdleFields(context, connectivity.masterIdleMs) };
}

/** Returns `silentMs` only if the member has been idle long enough to miss several pings. */
function getIdleFields({ config }: AdminContext, idleMs: number): Pick<MemberStatus, "silentMs"> {
  return toIdleFields(idleMs > maxUnresponsiveTicks * config.sessions.tickTimeMs ? idleMs : null);
}

function toIdleFields(idleMs: number | null): Pick<MemberStatus, "silentMs"> {
  return idleMs === null ? {} : { silentMs: Math.round(idleMs) };
}
