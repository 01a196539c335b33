import { ActivateInfo, InformAndActivate, PacketType } from "../../../../protocol/records/quorum.ts";
import { formatHex, getCounter } from "../../../../protocol/zxidAndHex.ts";
import { assert } from "../../../util/assert.ts";
import type { ServerCounters } from "../../metrics/serverMetrics.ts";
import { BufferStats } from "../../metrics/serverStats.ts";
import type { ZooKeeperServer } from "../../requests/zooKeeperServer.ts";
import type { CommittedLog, CommittedProposal } from "../../storage/committedLog.ts";
import type { LearnerConnections, LearnerMasterOptions } from "./learnerAdmissionAndTimeouts.ts";
import type { LearnerHandler } from "./learnerHandler.ts";
import type { ReconfigCoordinator } from "./reconfigCoordinator.ts";

/**
 * Sends the leader's proposals and commits to the learners and processes their ACKs (spec/peer.md#broadcast).
 *
 *     WritePipeline -> propose -> PROPOSAL ... ACK -> handleAck -> WritePipeline -> commit -> COMMIT, INFORM
 */
export class LeaderBroadcast {
  /** Proposal size statistics for the `srvr` and `mntr` commands. */
  readonly proposalStats = new BufferStats();
  readonly #sid: bigint;
  readonly #committedLog: CommittedLog;
  readonly #counters: ServerCounters | undefined;
  readonly #learners: LearnerConnections;
  readonly #reconfig: ReconfigCoordinator;
  readonly #getServer: () => ZooKeeperServer | null;
  readonly #nowMs: () => number;
  #lastProposedZxid = 0n;
  #lastCommittedZxid = 0n;

  /** @param getServer Returns null until the quorum is established. */
  constructor(
    { sid, committedLog, metrics }: Pick<LearnerMasterOptions, "sid" | "committedLog" | "metrics">,
    learners: LearnerConnections,
    reconfig: ReconfigCoordinator,
    getServer: () => ZooKeeperServer | null,
    nowMs: () => number,
  ) {
    this.#sid = sid;
    this.#committedLog = committedLog;
    this.#counters = metrics?.counters;
    this.#learners = learners;
    this.#reconfig = reconfig;
    this.#getServer = getServer;
    this.#nowMs = nowMs;
  }

  /** The zxid of the latest proposal, or the start of the epoch if nothing has been proposed yet. */
  get lastProposedZxid(): bigint {
    return this.#lastProposedZxid;
  }

  /** The zxid of the latest commit sent to the learners, or the start of the epoch. */
  get lastCommittedZxid(): bigint {
    return this.#lastCommittedZxid;
  }

  /** Called when the quorum is established. The first proposal follows `epochZxid`. */
  begin(epochZxid: bigint): void {
    this.#lastProposedZxid = epochZxid;
    this.#lastCommittedZxid = epochZxid;
  }

  /** Called before proposing a reconfig that changes the configuration to `configText`. */
  beginReconfig(zxid: bigint, configText: Uint8Array): void {
    const quorum = this.#reconfig.begin(zxid, configText);
    this.#getServer()?.writePath.setQuorum(quorum, zxid);
  }

  propose(zxid: bigint, data: Uint8Array): void {
    if (zxid <= this.#lastProposedZxid)
      assert(
        false,
        `proposal ${formatHex(zxid)} is out of order: last proposed ${formatHex(this.#lastProposedZxid)}`,
      );
    assert(getCounter(zxid) !== 0, "zxid counter overflowed into the next epoch");
    const nowMs = this.#nowMs();
    this.#lastProposedZxid = zxid;
    this.proposalStats.add(data.length);
    this.#counters?.proposalCount.add(1);
    for (const learner of this.#learners)
      if (learner.isForwarding && learner.isParticipant && learner.backlog === null)
        this.#sendProposal(learner, zxid, data, nowMs);
  }

  /**
   * A TRUNC or SNAP discards any outstanding proposals that the learner had already logged, so only its new
   * ACKs count. An observer is no exception, because it may have sent ACKs as a voter. DIFFERS: ZooKeeper
   * also counts the learner's earlier ACKs.
   */
  onSyncStart(learner: LearnerHandler, committedZxid: bigint): void {
    this.#getServer()?.writePath.onTruncate(learner.sid, committedZxid);
  }

  /**
   * Sends the outstanding proposals that belong before or after NEWLEADER. A pending reconfig and every later
   * proposal come after it. A ZooKeeper follower overwrites its last seen configuration when it receives
   * NEWLEADER (Learner.syncWithLeader), so it would otherwise acknowledge a reconfig and then ignore that
   * reconfig in the next election.
   */
  sendOutstandingProposals(learner: LearnerHandler, isAfterNewLeader: boolean): void {
    if (!learner.isParticipant) return;
    const { pendingZxid } = this.#reconfig;
    const nowMs = this.#nowMs();
    for (const { zxid, data } of this.#getServer()?.writePath.getOutstanding() ?? []) {
      const isDeferred = pendingZxid !== null && zxid >= pendingZxid;
      if (isDeferred === isAfterNewLeader && data !== null) this.#sendProposal(learner, zxid, data, nowMs);
    }
  }

  #sendProposal(learner: LearnerHandler, zxid: bigint, data: Uint8Array, nowMs: number): void {
    learner.recordProposal(zxid, nowMs);
    this.#learners.send(learner, PacketType.PROPOSAL, zxid, data);
  }

  /** Records that the learner has everything up to `zxid` on disk. */
  handleAck(learner: LearnerHandler, zxid: bigint): void {
    // The ACK of NEWLEADER, which each learner repeats after UPTODATE, does not refer to a proposal.
    if (getCounter(zxid) === 0) return this.#learners.handleUpToDateAck(learner);
    // Ignore a faulty learner's ACK for a proposal that was never sent (Leader.processAck).
    if (zxid > this.#lastProposedZxid) return;
    learner.recordAck(zxid, this.#nowMs());
    this.#getServer()?.writePath.onAck(learner.sid, zxid);
  }

  commit(zxid: bigint, data: Uint8Array): void {
    if (zxid <= this.#lastCommittedZxid || zxid > this.#lastProposedZxid)
      assert(
        false,
        `commit ${formatHex(zxid)} is out of order: last committed ${formatHex(this.#lastCommittedZxid)}, ` +
          `last proposed ${formatHex(this.#lastProposedZxid)}`,
      );
    this.#lastCommittedZxid = zxid;
    const txn = { zxid, data };
    this.#committedLog.add(txn);
    this.#counters?.commitCount.add(1);
    if (this.#reconfig.isPending(zxid)) return this.#activateConfig(txn);
    this.#broadcast(PacketType.COMMIT, null, PacketType.INFORM, data, txn, null);
  }

  /**
   * Activates the new configuration. If it designates a different leader, this server stops committing, and
   * all members join the new leader without an election.
   */
  #activateConfig(txn: CommittedProposal): void {
    const { zxid, data } = txn;
    const designatedLeader = this.#reconfig.finish();
    const writePath = this.#getServer()?.writePath;
    // In-flight proposals must not wait for the old quorum, because its voters may now shut down. This is
    // safe because no later leader can be elected without the new quorum.
    writePath?.setQuorum(this.#reconfig.quorum, zxid + 1n);
    if (designatedLeader !== this.#sid) writePath?.stopCommitting();
    const participantData = ActivateInfo.encode({ designatedLeader });
    const observerData = InformAndActivate.encode({ designatedLeader, txn: data });
    this.#broadcast(
      PacketType.COMMITANDACTIVATE,
      participantData,
      PacketType.INFORMANDACTIVATE,
      observerData,
      txn,
      designatedLeader,
    );
  }

  /** Sends one packet type to all participants and another to all observers. */
  #broadcast(
    participantType: PacketType,
    participantData: Uint8Array | null,
    observerType: PacketType,
    observerData: Uint8Array,
    txn: CommittedProposal,
    designatedLeader: bigint | null,
  ): void {
    const { zxid } = txn;
    for (const learner of this.#learners) {
      if (!learner.isForwarding) continue;
      if (learner.backlog !== null) learner.backlog.add(txn, designatedLeader);
      else if (learner.isParticipant) this.#learners.send(learner, participantType, zxid, participantData);
      else this.#learners.send(learner, observerType, zxid, observerData);
    }
  }
}
