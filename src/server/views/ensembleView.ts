import type { QuorumPeer } from "../../core/peer/quorumPeer.ts";
import type { ClientAddress, QuorumServer } from "../../core/quorum/quorumServer.ts";
import { inJavaMapOrder } from "../../core/java/javaMapOrder.ts";
import type { EnsembleView, ObserverView, ServerMode } from "../../core/stats/serverView.ts";
import type { ConnectedLearner } from "../../core/zab/leader/connectedLearner.ts";
import type { LearnerConnections } from "../../core/zab/leader/learnerConnections.ts";
import type { ServerClock } from "../time/serverClock.ts";

/** Returns the operator-facing view of the ensemble, as currently seen by member `sid`. */
export function ensembleView(
  peer: QuorumPeer,
  sid: bigint,
  mode: ServerMode,
  clientAddress: ClientAddress | null,
  clock: ServerClock,
): EnsembleView {
  const { servers, votingMembers } = peer.config;
  const serverOf = (one: bigint | null): QuorumServer | null =>
    one === null ? null : (servers.get(one) ?? null);
  const learners = learnersOf(peer, mode);
  return {
    sid,
    leader: serverOf(mode === "leader" ? sid : peer.masterSid),
    self: serverOf(sid),
    clientAddress,
    voters: inJavaMapOrder(votingMembers, "HashMap").flatMap((voter) => serverOf(voter) ?? []),
    observers: learners === null ? null : observersOf(learners).map((learner) => shown(learner, clock)),
    resetObserverStats: () => {
      if (learners !== null) for (const { traffic } of observersOf(learners)) traffic.reset();
    },
  };
}

function learnersOf({ leader, observerMaster }: QuorumPeer, mode: ServerMode): LearnerConnections | null {
  if (mode === "leader") return leader?.learners ?? null;
  return mode === "follower" ? (observerMaster?.learners ?? null) : null;
}

function observersOf(learners: LearnerConnections): ConnectedLearner[] {
  return Array.from(learners).filter(({ isForwarding, isParticipant }) => isForwarding && !isParticipant);
}

function shown(learner: ConnectedLearner, clock: ServerClock): ObserverView {
  const { remote, sid, flushing, out, streamedBytes, traffic } = learner;
  return {
    remote,
    sid,
    establishedMs: Math.trunc(clock.wallMs + traffic.connectedMs - clock.monotonicMs),
    queuedPackets: flushing ? traffic.unwrittenPackets : 0,
    queuedBytes: out.length + streamedBytes,
    packetsReceived: traffic.packetsReceived,
    packetsSent: traffic.packetsSent,
    requests: traffic.requests,
    lastZxid: traffic.lastZxid,
  };
}
