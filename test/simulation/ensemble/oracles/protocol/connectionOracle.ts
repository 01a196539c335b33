import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { decodeMoveReport, type MoveReport } from "../../../../../protocol/records/extensions.ts";
import { AckEpoch, PacketType, packetTypeName } from "../../../../../protocol/records/quorum.ts";
import { getCounter, getEpoch, makeZxid } from "../../../../../protocol/zxidAndHex.ts";
import type { History } from "../history.ts";
import { toHex } from "../reporter.ts";
import { ConfigOracle } from "./configOracle.ts";
import type { EpochPromise, LeaderOracle } from "./leaderOracle.ts";
import { formatPosition, type Member } from "./member.ts";

/** The two ends of a connection. `leader` is null if `master` is an observer master. */
interface Endpoints {
  readonly learner: Member;
  readonly hasAbstained: boolean;
  readonly master: Member;
  readonly leader: LeaderOracle | null;
}

/** Checks each packet between a learner and its leader or observer master, at the step that sends it. */
export class ConnectionOracle {
  promise: EpochPromise | null = null;
  isUpToDate = false;
  /** The epoch in LEADERINFO. */
  epoch = 0;
  readonly #endpoints: Endpoints;
  readonly #history: History;
  readonly #configs: ConfigOracle;
  #previousAcceptedEpoch = 0;
  /** The last transaction that the learner has or was sent, and the last one that it may apply. */
  #proposedZxid = 0n;
  #committedZxid = 0n;
  /** The history that the learner must store before it acknowledges NEWLEADER. */
  #newLeaderZxid: bigint | null = null;
  #isSynced = false;
  /** For each response type, the unanswered requests that were sent before a later epoch was established. */
  readonly #answerableCounts = new Map<number, number>();

  constructor(endpoints: Endpoints) {
    this.#endpoints = endpoints;
    this.#history = endpoints.learner.history;
    this.#configs = new ConfigOracle(endpoints.learner, endpoints.master);
  }

  /** Returns whether a history that ends at `zxid` has the leader's initial history, and nothing foreign. */
  isLeaderHistory(zxid: bigint): boolean {
    const history = this.#history;
    const epochZxid = makeZxid(this.epoch, 0);
    const initialZxid = this.#endpoints.leader?.position.zxid ?? epochZxid;
    if (history.getLastTxnZxid(zxid) === history.getLastTxnZxid(initialZxid)) return true;
    return getEpoch(zxid) === this.epoch && history.isCommitted(zxid);
  }

  onLearnerPacket(type: number, zxid: bigint, data: Uint8Array | null): void {
    const { learner } = this.#endpoints;
    this.#configs.onLearnerPacket(type, zxid);
    if (type === PacketType.FOLLOWERINFO || type === PacketType.OBSERVERINFO) {
      this.#previousAcceptedEpoch = learner.durable.readEpoch("acceptedEpoch");
      if (getEpoch(zxid) !== this.#previousAcceptedEpoch)
        learner.report(`reported accepted epoch ${getEpoch(zxid)}, but has ${this.#previousAcceptedEpoch}`);
    } else if (type === PacketType.ACKEPOCH && data !== null) {
      this.#checkAckEpoch(AckEpoch.decode(data).currentEpoch, zxid);
      this.#checkMoveReport(decodeMoveReport(data));
    } else if (type === PacketType.ACK && getCounter(zxid) === 0) this.#checkNewLeaderAck();
    else if (type === PacketType.ACK) this.#checkAck(zxid);
    else if (type === PacketType.LEASE || type === PacketType.REVALIDATE) this.#onRequest(type);
    else if (
      type === PacketType.REQUEST &&
      data !== null &&
      new JuteReader(data, 12).readInt() === OpCode.sync
    )
      this.#onRequest(PacketType.SYNC);
  }

  onMasterPacket(type: number, zxid: bigint, data: Uint8Array | null): void {
    this.#configs.onMasterPacket(type, zxid, data);
    switch (type) {
      case PacketType.LEADERINFO:
        this.epoch = getEpoch(zxid);
        if (this.epoch < this.#previousAcceptedEpoch)
          this.#endpoints.learner.recordCase("older epochs offered");
        return this.#endpoints.leader?.onEpochAnnounced(this.epoch);
      case PacketType.DIFF:
        return this.#onSyncStart(this.#proposedZxid);
      case PacketType.TRUNC:
        this.#checkTruncation(zxid);
        return this.#onSyncStart(zxid);
      case PacketType.SNAP:
        return this.#onSyncStart(zxid);
      case PacketType.PROPOSAL:
        return this.#checkProposal(zxid, data);
      case PacketType.INFORM:
      case PacketType.INFORMANDACTIVATE:
        this.#checkProposal(zxid, type === PacketType.INFORM ? data : (data?.subarray(8) ?? null));
        return this.#checkCommit(type, zxid);
      case PacketType.COMMIT:
      case PacketType.COMMITANDACTIVATE:
        return this.#checkCommit(type, zxid);
      case PacketType.NEWLEADER:
        return this.#checkNewLeader();
      case PacketType.UPTODATE:
        return this.#checkUpToDate();
      case PacketType.LEASE:
      case PacketType.REVALIDATE:
      case PacketType.SYNC:
        return this.#checkResponse(type);
    }
  }

  get #isEstablished(): boolean {
    return this.#history.isCommitted(makeZxid(this.epoch, 0));
  }

  // ---- the learner's packets ----

  /** A former leader can be the only member of the new quorum that has seen a move. */
  #checkMoveReport(report: MoveReport | null): void {
    if (report === null) return;
    const { learner } = this.#endpoints;
    const resumeCount = learner.resumeCountByEpoch.get(report.epoch) ?? 0;
    if (report.count < resumeCount)
      learner.report(`reported ${report.count} moves in epoch ${report.epoch}, but confirmed ${resumeCount}`);
  }

  #checkAckEpoch(currentEpoch: number, zxid: bigint): void {
    const { learner, hasAbstained } = this.#endpoints;
    const { epoch } = this;
    const actual = learner.readPosition();
    this.#proposedZxid = zxid;
    if (epoch < this.#previousAcceptedEpoch)
      learner.report(`accepted epoch ${epoch} after epoch ${this.#previousAcceptedEpoch}`);
    if (learner.durable.readEpoch("acceptedEpoch") !== epoch)
      learner.report(`acknowledged epoch ${epoch}, which is not its durable accepted epoch`);
    // A learner reports zxid 0 to request a snapshot.
    if ((zxid !== 0n && zxid !== -1n && zxid !== actual.zxid) || ![-1, actual.epoch].includes(currentEpoch))
      learner.report(
        `reported ${formatPosition({ epoch: currentEpoch, zxid })}, but has ${formatPosition(actual)}`,
      );
    if (epoch === this.#previousAcceptedEpoch) learner.recordCase("epochs acknowledged again");
    if (currentEpoch === -1) return;
    if (epoch === this.#previousAcceptedEpoch) learner.report(`acknowledged epoch ${epoch} as new twice`);
    // A leader does not count a learner without a database.
    if (zxid === -1n) return;
    if (hasAbstained && !this.#isEstablished)
      learner.report(`may lack writes and abstained, but counts toward the quorum of epoch ${epoch}`);
    this.promise = { reported: { epoch: currentEpoch, zxid }, actual };
  }

  #checkNewLeaderAck(): void {
    const { learner } = this.#endpoints;
    if (this.#isSynced) return;
    this.#isSynced = true;
    if (this.#newLeaderZxid === null) return learner.report("acknowledged NEWLEADER before it was sent");
    const epoch = learner.durable.readEpoch("currentEpoch");
    const zxid = this.#history.getLastTxnZxid(learner.durable.readLastZxid());
    if (epoch !== this.epoch || zxid !== this.#newLeaderZxid)
      learner.reportDataLoss(
        `acknowledged NEWLEADER for ${formatPosition({ epoch: this.epoch, zxid: this.#newLeaderZxid })}, ` +
          `but its disk has ${formatPosition({ epoch, zxid })}`,
      );
  }

  #checkAck(zxid: bigint): void {
    const { learner } = this.#endpoints;
    if (zxid > this.#proposedZxid) learner.report(`acknowledged ${toHex(zxid)}, which it was not sent`);
    else if (!learner.durable.hasReached(zxid) && !learner.hasUnreliableFiles)
      learner.report(`acknowledged ${toHex(zxid)} before it was durable`);
  }

  #onRequest(responseType: number): void {
    if (this.epoch < this.#history.newestEpoch)
      return this.#endpoints.learner.recordCase("confirmations requested from a deposed leader");
    this.#answerableCounts.set(responseType, (this.#answerableCounts.get(responseType) ?? 0) + 1);
  }

  // ---- the master's packets ----

  /** A lease, a sync and a revalidation each prove that the leader had no successor at the request. */
  #checkResponse(type: number): void {
    const { master } = this.#endpoints;
    const count = this.#answerableCounts.get(type) ?? 0;
    // The leader's own local session needs no confirmation.
    if (type === PacketType.REVALIDATE && master.cluster.settings.server.localSessionsEnabled) return;
    if (count > 0) this.#answerableCounts.set(type, count - 1);
    else master.reportDataLoss(`answered a ${packetTypeName(type)} request although its epoch had ended`);
  }

  #onSyncStart(retainedZxid: bigint): void {
    const { leader, learner } = this.#endpoints;
    leader?.onSyncStart(learner.sid, this.epoch, retainedZxid);
    this.#proposedZxid = this.#committedZxid = this.#history.getLastTxnZxid(retainedZxid);
  }

  #checkTruncation(retainedZxid: bigint): void {
    const history = this.#history;
    const { master, learner } = this.#endpoints;
    master.recordCase("truncations");
    // A deposed leader does not know what its successor has committed with another quorum.
    if (this.epoch < history.newestEpoch) return;
    // An observer master can be behind a former follower, whose log no quorum needs once it is an observer.
    if (this.#endpoints.leader === null && !learner.isVoter(learner.sid)) return;
    let zxid = history.getLastTxnZxid(this.#proposedZxid);
    while (zxid > retainedZxid && history.getProposal(zxid)?.outcome === null)
      zxid = history.getLastTxnZxid(zxid - 1n);
    if (zxid > retainedZxid)
      master.reportDataLoss(`truncated committed transaction ${toHex(zxid)} on server ${learner.sid}`);
  }

  #checkProposal(zxid: bigint, data: Uint8Array | null): void {
    const { master, learner } = this.#endpoints;
    const proposedData = this.#history.getProposal(zxid)?.data;
    if (proposedData === undefined || data === null || Buffer.compare(proposedData, data) !== 0)
      master.reportDataLoss(`sent transaction ${toHex(zxid)}, which no leader proposed`);
    else if (this.#history.getLastTxnZxid(zxid - 1n) !== this.#proposedZxid)
      master.reportDataLoss(
        `sent ${toHex(zxid)} to server ${learner.sid}, whose history ends at ${toHex(this.#proposedZxid)}`,
      );
    this.#proposedZxid = zxid;
  }

  #checkCommit(type: number, zxid: bigint): void {
    const { master, leader } = this.#endpoints;
    if (zxid > this.#proposedZxid || this.#history.getLastTxnZxid(zxid - 1n) !== this.#committedZxid)
      master.reportDataLoss(
        `sent ${packetTypeName(type)} ${toHex(zxid)} after ${toHex(this.#committedZxid)}`,
      );
    // A new leader sends its initial history as committed.
    else if (zxid > (leader?.position.zxid ?? 0n) && !this.#history.isCommitted(zxid))
      master.reportDataLoss(`sent ${packetTypeName(type)} for uncommitted transaction ${toHex(zxid)}`);
    this.#committedZxid = zxid;
  }

  #checkNewLeader(): void {
    const { master, learner } = this.#endpoints;
    this.#newLeaderZxid = this.#committedZxid;
    if (!this.isLeaderHistory(this.#committedZxid))
      master.reportDataLoss(
        `synchronized server ${learner.sid} to ${toHex(this.#committedZxid)}, which is not its own history`,
      );
  }

  #checkUpToDate(): void {
    const { master, learner } = this.#endpoints;
    this.isUpToDate = true;
    if (!this.#isSynced) master.report(`sent UPTODATE before server ${learner.sid} acknowledged NEWLEADER`);
    if (!this.#isEstablished) master.report(`sent UPTODATE before epoch ${this.epoch} was established`);
  }
}
