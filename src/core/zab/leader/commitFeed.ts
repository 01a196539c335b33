import { counterOf, formatHex } from "../../../../protocol/longs.ts";
import { ActivateInfo, InformAndActivate, PacketType } from "../../../../protocol/records/quorum.ts";
import { assert } from "../../assert.ts";
import type { ZooKeeperServer } from "../../server/zooKeeperServer.ts";
import { BufferStats } from "../../stats/bufferStats.ts";
import type { ServerCounters } from "../../stats/serverMetrics.ts";
import type { CommittedLog } from "../../storage/committedLog.ts";
import type { ConnectedLearner } from "./connectedLearner.ts";
import type { LearnerConnections } from "./learnerConnections.ts";
import type { LearnersOptions } from "./learnersOptions.ts";
import type { Reconfigurations } from "./reconfigurations.ts";

/**
 * Sends the leader's proposals and commits to the learners and processes their ACKs (spec/peer.md#broadcast).
 *
 *     WritePath -> proposed -> PROPOSAL ... ACK -> acked -> WritePath -> committed -> COMMIT, INFORM
 */
export class CommitFeed {
  /** Proposal size statistics for srvr and mntr. */
  readonly proposalStats = new BufferStats();
  readonly #sid: bigint;
  readonly #committedLog: CommittedLog;
  readonly #counters: ServerCounters | undefined;
  readonly #learners: LearnerConnections;
  readonly #reconfigurations: Reconfigurations;
  readonly #server: () => ZooKeeperServer | null;
  readonly #nowMs: () => number;
  #lastProposed = 0n;
  #lastCommitted = 0n;

  /** @param server Returns null until the quorum is established. */
  constructor(
    { sid, committedLog, metrics }: Pick<LearnersOptions, "sid" | "committedLog" | "metrics">,
    learners: LearnerConnections,
    reconfigurations: Reconfigurations,
    server: () => ZooKeeperServer | null,
    nowMs: () => number,
  ) {
    this.#sid = sid;
    this.#committedLog = committedLog;
    this.#counters = metrics?.counters;
    this.#learners = learners;
    this.#reconfigurations = reconfigurations;
    this.#server = server;
    this.#nowMs = nowMs;
  }

  /** The zxid of the latest proposal, or the start of the epoch if nothing has been proposed yet. */
  get lastProposed(): bigint {
    return this.#lastProposed;
  }

  /** The zxid of the latest commit sent to the learners, or the start of the epoch. */
  get lastCommitted(): bigint {
    return this.#lastCommitted;
  }

  /** Called when the quorum is established. The first proposal follows `epochZxid`. */
  begin(epochZxid: bigint): void {
    this.#lastProposed = epochZxid;
    this.#lastCommitted = epochZxid;
  }

  /** Called before proposing a reconfig that changes the configuration to `configText`. */
  reconfiguring(zxid: bigint, configText: Uint8Array): void {
    const quorum = this.#reconfigurations.begin(zxid, configText);
    this.#server()?.writePath.useQuorum(quorum, zxid);
  }

  proposed(zxid: bigint, data: Uint8Array): void {
    if (zxid <= this.#lastProposed)
      assert(false, `${formatHex(zxid)} is proposed after ${formatHex(this.#lastProposed)}`);
    assert(counterOf(zxid) !== 0, "the zxids of an epoch reach into the next one");
    const now = this.#nowMs();
    this.#lastProposed = zxid;
    this.proposalStats.add(data.length);
    this.#counters?.proposalCount.add(1);
    for (const learner of this.#learners)
      if (learner.isForwarding && learner.isParticipant) this.#propose(learner, zxid, data, now);
  }

  /**
   * Starts forwarding proposals to the learner, beginning with those in flight. TRUNC or SNAP removes any of
   * these that the learner had already logged, so only its new ACKs count. DIFFERS: ZooKeeper also counts the
   * learner's earlier ACKs.
   */
  forwarding(learner: ConnectedLearner, reachedZxid: bigint): void {
    const server = this.#server();
    if (server === null || !learner.isParticipant) return;
    server.writePath.broughtBack(learner.sid, reachedZxid);
    this.#proposeOutstanding(learner, reachedZxid);
  }

  /** Sends the proposals that were deferred until NEWLEADER. See `#isDeferred`. */
  newLeaderSent(learner: ConnectedLearner): void {
    const { pendingZxid } = this.#reconfigurations;
    if (pendingZxid !== null && learner.isParticipant) this.#proposeOutstanding(learner, pendingZxid - 1n);
  }

  #proposeOutstanding(learner: ConnectedLearner, afterZxid: bigint): void {
    const now = this.#nowMs();
    for (const { zxid, data } of this.#server()?.writePath.outstanding() ?? [])
      if (zxid > afterZxid && data !== null) this.#propose(learner, zxid, data, now);
  }

  /**
   * A pending reconfiguration, and every proposal after it, must reach a learner after NEWLEADER. A ZooKeeper
   * follower replaces its last seen configuration with the one in NEWLEADER (Learner.syncWithLeader), so it
   * would otherwise acknowledge a reconfiguration that it ignores in the next election.
   */
  #isDeferred(learner: ConnectedLearner, zxid: bigint): boolean {
    if (learner.phase !== "syncing") return false;
    const { pendingZxid } = this.#reconfigurations;
    return pendingZxid !== null && zxid >= pendingZxid;
  }

  #propose(learner: ConnectedLearner, zxid: bigint, data: Uint8Array, now: number): void {
    if (this.#isDeferred(learner, zxid)) return;
    learner.proposed(zxid, now);
    this.#learners.send(learner, PacketType.PROPOSAL, zxid, data);
  }

  /** Records that the learner has everything up to `zxid` on disk. */
  acked(learner: ConnectedLearner, zxid: bigint): void {
    // The ACK of NEWLEADER, which each learner repeats after UPTODATE, does not refer to a proposal.
    if (counterOf(zxid) === 0) return this.#learners.answered(learner);
    // A faulty learner must not acknowledge proposals that were never sent (Leader.processAck).
    if (zxid > this.#lastProposed) return;
    learner.acked(zxid, this.#nowMs());
    this.#server()?.writePath.acked(learner.sid, zxid);
  }

  committed(zxid: bigint, data: Uint8Array): void {
    if (zxid <= this.#lastCommitted || zxid > this.#lastProposed)
      assert(
        false,
        `${formatHex(zxid)} is committed after ${formatHex(this.#lastCommitted)}, and the newest proposal is ` +
          formatHex(this.#lastProposed),
      );
    this.#lastCommitted = zxid;
    this.#committedLog.add({ zxid, data });
    this.#counters?.commitCount.add(1);
    if (this.#reconfigurations.isPending(zxid)) return this.#activate(zxid, data);
    this.#tell(PacketType.COMMIT, null, PacketType.INFORM, data, zxid);
  }

  /**
   * Activates the new configuration. If it designates a different leader, this server stops committing, and
   * all members join the new leader without an election.
   */
  #activate(zxid: bigint, data: Uint8Array): void {
    const designatedLeader = this.#reconfigurations.finish();
    // Learners that are still syncing need the deferred proposals before the commit.
    for (const learner of this.#learners) {
      if (learner.phase !== "syncing" || !learner.isForwarding || !learner.isParticipant) continue;
      this.#propose(learner, zxid, data, this.#nowMs());
      this.#proposeOutstanding(learner, zxid);
    }
    const writePath = this.#server()?.writePath;
    // In-flight proposals must not wait for the old quorum, whose voters can now leave. No later leader can
    // be elected without the new quorum.
    writePath?.useQuorum(this.#reconfigurations.quorum, zxid + 1n);
    if (designatedLeader !== this.#sid) writePath?.stopCommitting();
    const toParticipants = ActivateInfo.encode({ designatedLeader });
    const toObservers = InformAndActivate.encode({ designatedLeader, txn: data });
    this.#tell(PacketType.COMMITANDACTIVATE, toParticipants, PacketType.INFORMANDACTIVATE, toObservers, zxid);
  }

  /** Sends one packet type to all participants and another to all observers. */
  #tell(
    toParticipants: PacketType,
    participantData: Uint8Array | null,
    toObservers: PacketType,
    observerData: Uint8Array,
    zxid: bigint,
  ): void {
    for (const learner of this.#learners) {
      if (!learner.isForwarding) continue;
      if (learner.isParticipant) this.#learners.send(learner, toParticipants, zxid, participantData);
      else this.#learners.send(learner, toObservers, zxid, observerData);
    }
  }
}
