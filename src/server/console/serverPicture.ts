import { epochOf, formatHex } from "../../../protocol/longs.ts";
import type { LeaderSearch, Member, ServerEvent } from "../../core/stats/feedForm.ts";
import type { QuorumPeer } from "../../core/peer/quorumPeer.ts";
import type { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import type { QuorumServer } from "../../core/quorum/quorumServer.ts";
import { isWildcard } from "../config/listenAddress.ts";
import { isReady, silentTicksMax } from "../../core/stats/healthReasons.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import { readiness } from "../views/healthAnswer.ts";
import { searchedMember, searchPicture } from "./searchPicture.ts";

/** Codes of health concerns that other fields of the status already convey. */
const toldElsewhere: ReadonlySet<string> = new Set(["no_leader", "read_only"]);

/** Returns the current status of the ensemble and its members. */
export function serverPicture(source: OperationsSource, version: string): ServerEvent {
  const { config, machines } = source;
  // This also updates the clock.
  const { reasons, codes } = readiness(source.health());
  const view = source.view();
  const search = searchPicture(source);
  const { ensemble } = config;
  const id = Number(ensemble?.sid ?? 0n);
  const role = view?.mode ?? (ensemble === null ? "standalone" : "looking");
  // A member knows its last zxid even without a leader, but not until its data is loaded.
  const zxid = machines.core?.lastProcessedZxid ?? machines.peer?.lastZxid;
  const clientPort = source.health().clients.address.port;
  const common =
    zxid === undefined ? {} : { epoch: machines.peer?.currentEpoch ?? epochOf(zxid), zxid: formatHex(zxid) };
  const isStalled = !isReady(codes) || codes.includes("not_committed");
  const own = { id, role, ...common, ...(isStalled ? { isStalled } : {}) } as const;
  const alone: Member = {
    ...own,
    address: `${config.network.clientAddress?.host ?? "localhost"}:${clientPort}`,
  };
  return {
    kind: "server",
    at: source.clock.wallMs,
    id,
    role,
    version,
    clientPort: clientPort === -1 ? null : clientPort,
    ...common,
    members:
      ensemble === null ? [alone] : membersOf(source, machines.peer?.config ?? ensemble.config, own, search),
    ...(search === null ? {} : { search }),
    ...(source.guest === undefined ? {} : { guest: source.guest.proof }),
    concerns: reasons.filter((_, i) => !toldElsewhere.has(codes[i])).concat(source.guest?.proofConcern ?? []),
  };
}

function membersOf(
  source: OperationsSource,
  members: QuorumConfig,
  own: Pick<Member, "id" | "role" | "epoch" | "zxid" | "isStalled">,
  search: LeaderSearch | null,
): Member[] {
  const servers = Array.from(members.servers.values()).sort((a, b) => Number(a.sid - b.sid));
  const urls = source.config.admin?.consoles ?? [];
  return servers.map((server, index) => {
    const [{ host, quorumPort }] = server.addresses;
    const clientAddress = clientPlace(server);
    const consoleUrl = urls.length === servers.length ? urls[index] : undefined;
    return {
      id: Number(server.sid),
      address: source.guest !== undefined && Number(server.sid) === own.id ? "" : `${host}:${quorumPort}`,
      ...(clientAddress === null ? {} : { clientAddress }),
      ...(consoleUrl === undefined ? {} : { consoleUrl }),
      ...(server.isParticipant ? {} : { isObserver: true }),
      ...(Number(server.sid) === own.id
        ? own
        : search === null
          ? otherMember(source, server)
          : searchedMember(source, server.sid, search)),
    };
  });
}

function clientPlace(server: QuorumServer): string | null {
  const [{ host }] = server.addresses;
  const clientAddress = server.clientAddress ?? server.secureClientAddress;
  if (clientAddress === undefined) return null;
  return `${isWildcard(clientAddress.host) ? host : clientAddress.host}:${clientAddress.port}`;
}

type Known = Pick<Member, "role" | "epoch" | "zxid" | "behindTxns" | "behindMs" | "silentMs">;

/**
 * Returns this server's view of another member. The leader knows the state of all its learners; other servers
 * know only who the leader is.
 */
function otherMember(source: OperationsSource, { sid, isParticipant }: QuorumServer): Known {
  // A waiting observer does not read from the leader, so the leader would wrongly appear unresponsive.
  if (source.guest?.waitingReason) return { role: "unknown" };
  const { peer, core } = source.machines;
  if (peer === null) return { role: "unknown" };
  if (peer.leader === null || core === null) return masterOrUnknown(source, peer, sid);
  const learner = peer.leader.learners.of(sid);
  if (learner === undefined) return { role: "gone", ...lasting(source.memberLog.lostForMs(sid)) };
  const { monotonicMs } = core.clock;
  const zxid = core.lastProcessedZxid;
  const role = learner.phase !== "serving" ? "looking" : isParticipant ? "follower" : "observer";
  const acked = core.writePath.ackedZxidOf(sid) ?? (learner.peerZxid > 0n ? learner.peerZxid : null);
  const silence = silenceOf(source, monotonicMs - learner.heardMs);
  if (acked === null) return { role, ...silence };
  const isServing = learner.phase === "serving";
  // A learner that is serving already has all transactions from earlier epochs.
  const known = isServing && epochOf(acked) < epochOf(zxid) ? BigInt(epochOf(zxid)) << 32n : acked;
  const waitsSinceMs = learner.unackedSinceMs;
  return {
    role,
    ...silence,
    epoch: isServing ? peer.currentEpoch : epochOf(acked),
    zxid: formatHex(acked),
    ...(epochOf(known) === epochOf(zxid) && known <= zxid ? { behindTxns: Number(zxid - known) } : {}),
    behindMs: waitsSinceMs === null ? 0 : Math.max(0, monotonicMs - waitsSinceMs),
  };
}

function masterOrUnknown(source: OperationsSource, peer: QuorumPeer, sid: bigint): Known {
  const contact = peer.contact();
  if (contact.state === "looking" || contact.state === "leading" || peer.masterSid !== sid)
    return { role: "unknown" };
  // An observer may replicate from a follower.
  const role = peer.currentVote.leader === sid ? "leader" : "follower";
  return { role, ...silenceOf(source, contact.masterSilentMs) };
}

/** A server is considered unresponsive after it misses several pings. */
function silenceOf({ config }: OperationsSource, ms: number): Pick<Member, "silentMs"> {
  return lasting(ms > silentTicksMax * config.sessions.tickTimeMs ? ms : null);
}

function lasting(ms: number | null): Pick<Member, "silentMs"> {
  return ms === null ? {} : { silentMs: Math.round(ms) };
}
