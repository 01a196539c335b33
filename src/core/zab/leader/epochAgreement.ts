import { makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { assert } from "../../../util/assert.ts";

/** A summary of a server's history, used to decide whether one server is eligible to lead another. */
export interface StateSummary {
  readonly currentEpoch: number;
  readonly lastZxid: bigint;
}

/** Returns whether `a` has a more recent history than `b`. */
export function isMoreRecent(a: StateSummary, b: StateSummary): boolean {
  if (a.currentEpoch !== b.currentEpoch) return a.currentEpoch > b.currentEpoch;
  return a.lastZxid > b.lastZxid;
}

/** The maximum epoch. An epoch must fit in the upper 32 bits of a signed zxid. */
const maxEpoch = 0x7fffffff;

/**
 * Plausibility limit for epochs. Each epoch requires an election, so no real ensemble reaches this value. A
 * higher epoch reported by a learner is accepted only if it is close to the leader's epoch. Otherwise,
 * because epochs are persisted, a single bogus value could permanently exhaust the epoch range.
 */
const maxPlausibleEpoch = 2 ** 30;
/** Maximum number of epochs by which a learner above `maxPlausibleEpoch` may be ahead of the leader. */
const maxEpochJump = 2 ** 16;

/** Side effects requested by the epoch agreement. Implementations must not call back synchronously. */
export interface EpochAgreementDeps {
  /** Persists the accepted epoch. `onAcceptedEpochWritten` is called on completion. */
  writeAcceptedEpoch(epoch: number): void;
  /** Sends the new epoch to the learner, which responds with ACKEPOCH. */
  sendLeaderInfo(sid: bigint, epoch: number): void;
  /** Persists the current epoch. `onCurrentEpochWritten` is called on completion. */
  writeCurrentEpoch(epoch: number): void;
  /** Synchronizes the learner and sends it NEWLEADER. */
  syncLearner(sid: bigint): void;
  /**
   * Called when a quorum is in sync and has persisted the epoch. The leader should start serving clients and
   * send UPTODATE to the learners that have acknowledged NEWLEADER.
   */
  onEstablished(epoch: number): void;
  disconnect(sid: bigint, reason: string): void;
  /** Abandons the attempt to lead and returns to leader election. */
  stepDown(reason: string): void;
}

/** The state of a learner's connection during epoch agreement. It is reset when the learner reconnects. */
interface LearnerProgress {
  readonly isParticipant: boolean;
  hasLeaderInfo: boolean;
  isSyncing: boolean;
  /**
   * True if the learner's log is ahead of the leader's. The learner must wait until the other learners'
   * responses show whether the extra transactions could have been committed.
   */
  isAhead: boolean;
}

/** Quorum queries for the committed configuration and, if it is newer, the last seen configuration. */
export interface QuorumView {
  /** Returns whether either configuration includes server `sid` as a voter or an observer. */
  isMember(sid: bigint): boolean;
  /** Returns whether the servers form a quorum in both configurations. */
  isQuorum(sids: ReadonlySet<bigint>): boolean;
  /** Returns whether the server is a voter in the committed configuration. */
  isVoter(sid: bigint): boolean;
  /**
   * Returns whether transactions that server `sid` has but the leader lacks could have been committed.
   * `summaryBySid` contains the state of the leader and the learners.
   */
  couldHaveCommittedExtraTxns(sid: bigint, summaryBySid: ReadonlyMap<bigint, StateSummary>): boolean;
}

type AgreementPhase =
  "connecting" | "acceptedOnDisk" | "following" | "currentOnDisk" | "syncing" | "established" | "stopped";

/** The timeout message for each phase that waits for other servers. */
const timeoutMessageByPhase: Partial<Record<AgreementPhase, string>> = {
  connecting: "timed out waiting for a quorum to connect",
  following: "timed out waiting for a quorum to acknowledge the new epoch",
  syncing: "timed out waiting for a quorum to sync",
};

/**
 * The leader's side of the discovery phase. Once a quorum has connected, the leader chooses a new epoch that
 * is higher than any epoch those servers have accepted. A quorum then accepts the epoch, synchronizes with
 * the leader, and acknowledges NEWLEADER. From that point on, no earlier leader can obtain a quorum, and the
 * new leader has every committed transaction.
 *
 * The leader persists each epoch before sending it to any learner. ZooKeeper announces the current epoch
 * while it is still being written. Source: Leader.getEpochToPropose, waitForEpochAck, and waitForNewLeaderAck
 * in ZooKeeper 3.9.6; spec/peer.md#discovery.
 */
export class EpochAgreement {
  readonly #localSid: bigint;
  readonly #localState: StateSummary;
  readonly #quorumView: QuorumView;
  readonly #deps: EpochAgreementDeps;
  readonly #phaseTimeoutMs: number;
  readonly #startMs: number;
  readonly #minConnectWaitMs: number;
  /** Voters that have reported the LOOKING state after the `minConnectWaitMs` grace period. */
  readonly #lookingSids = new Set<bigint>();
  readonly #learners = new Map<bigint, LearnerProgress>();
  readonly #connectedSids = new Set<bigint>();
  readonly #epochAckSids = new Set<bigint>();
  readonly #syncedSids = new Set<bigint>();
  readonly #summaryBySid = new Map<bigint, StateSummary>();
  /** The highest accepted epoch that a learner may report without being rejected. */
  readonly #maxAcceptedEpoch: number;
  #phase: AgreementPhase = "connecting";
  #isAbandoned = false;
  #epoch: number;
  #deadlineMs: number;
  /** Time at which to disconnect learners whose logs are still ahead of the leader's log. */
  #aheadLearnerDeadlineMs = Number.POSITIVE_INFINITY;

  /**
   * @param phaseTimeoutMs Timeout for each phase: initLimit * tickTime.
   * @param minConnectWaitMs Minimum time to wait for a quorum to connect, even if voters have started another
   * election.
   */
  constructor(
    localState: StateSummary & { readonly sid: bigint; readonly acceptedEpoch: number },
    quorumView: QuorumView,
    deps: EpochAgreementDeps,
    phaseTimeoutMs: number,
    nowMs: number,
    minConnectWaitMs = phaseTimeoutMs,
  ) {
    this.#startMs = nowMs;
    this.#minConnectWaitMs = minConnectWaitMs;
    this.#localSid = localState.sid;
    this.#localState = localState;
    this.#quorumView = quorumView;
    this.#deps = deps;
    this.#phaseTimeoutMs = phaseTimeoutMs;
    this.#epoch = localState.acceptedEpoch + 1;
    const plausibleEpochLimit = Math.max(maxPlausibleEpoch, localState.acceptedEpoch + maxEpochJump);
    this.#maxAcceptedEpoch = Math.min(plausibleEpochLimit, maxEpoch - 1);
    this.#deadlineMs = this.#epoch > maxEpoch ? nowMs : nowMs + phaseTimeoutMs;
    this.#connectedSids.add(localState.sid);
    this.#summaryBySid.set(localState.sid, localState);
    this.#checkConnectedQuorum();
  }

  /** The new epoch. It can still increase until a quorum has connected. */
  get epoch(): number {
    return this.#epoch;
  }

  get isEstablished(): boolean {
    return this.#phase === "established";
  }

  /** The time at which `tick` must next be called, or Infinity if there is no deadline. */
  get deadlineMs(): number {
    return Math.min(this.#deadlineMs, this.#aheadLearnerDeadlineMs);
  }

  /**
   * Handles a learner's FOLLOWERINFO or OBSERVERINFO. An observer can advance the epoch but does not count
   * toward the quorum. DIFFERS: ZooKeeper lets any server advance the epoch by any amount.
   */
  handleLearnerInfo(sid: bigint, acceptedEpoch: number, isParticipant: boolean): void {
    if (this.#phase === "stopped") return;
    const isMember = this.#quorumView.isMember(sid);
    if (isMember && acceptedEpoch > this.#maxAcceptedEpoch) {
      const reason = `server ${sid} reports accepted epoch ${acceptedEpoch}, which would exhaust the epoch range`;
      this.#deps.disconnect(
        sid,
        `${reason}; check its acceptedEpoch file and verify which host is using that server ID`,
      );
      return;
    }
    const learner: LearnerProgress = {
      isParticipant,
      hasLeaderInfo: false,
      isSyncing: false,
      isAhead: false,
    };
    this.#learners.set(sid, learner);
    this.#lookingSids.delete(sid);
    if (this.#phase === "connecting") {
      if (isMember) this.#epoch = Math.max(this.#epoch, acceptedEpoch + 1);
      if (isParticipant) this.#connectedSids.add(sid);
      this.#checkConnectedQuorum();
    } else if (this.#phase !== "acceptedOnDisk") this.#sendLeaderInfo(sid, learner);
  }

  /**
   * Handles a notification from a voter in the LOOKING state. Voters that elected this leader connect
   * immediately, so a voter that is still LOOKING after a grace period has started another election. The
   * leader steps down if it needs those voters for a quorum, because they will elect another leader
   * (ZOOKEEPER-3109). If the leader already has a quorum, the LOOKING voters can join it.
   *
   * A server that votes only in a proposed configuration is ignored. It may be an observer, which is LOOKING
   * each time an observer master rejects it, and then connects to this leader.
   */
  onVoterLooking(sid: bigint, nowMs: number): void {
    if (!this.#canStepDownEarly(nowMs) || !this.#quorumView.isVoter(sid)) return;
    this.#lookingSids.add(sid);
    const participantSids = this.#getParticipantSids();
    if (this.#quorumView.isQuorum(participantSids)) return;
    if (this.#quorumView.isQuorum(new Set([...participantSids, ...this.#lookingSids]))) this.#abandon(nowMs);
  }

  /**
   * Called on every tick while too few voters still vote for this leader. The leader steps down after the
   * grace period unless a quorum is connected. `onVoterLooking` does not cover this case, because voters that
   * elect another leader during the grace period send no notifications afterward.
   */
  onSupportLost(nowMs: number): void {
    if (this.#canStepDownEarly(nowMs) && !this.#quorumView.isQuorum(this.#getParticipantSids()))
      this.#abandon(nowMs);
  }

  /** Returns whether the leader is waiting for other servers and the grace period has passed. */
  #canStepDownEarly(nowMs: number): boolean {
    return (
      timeoutMessageByPhase[this.#phase] !== undefined && nowMs >= this.#startMs + this.#minConnectWaitMs
    );
  }

  /** Returns the IDs of this server and of the participants that are currently connected. */
  #getParticipantSids(): ReadonlySet<bigint> {
    const sids = new Set([this.#localSid]);
    for (const [sid, { isParticipant }] of this.#learners) if (isParticipant) sids.add(sid);
    return sids;
  }

  #abandon(nowMs: number): void {
    this.#isAbandoned = true;
    this.#deadlineMs = nowMs;
  }

  /**
   * Whether the leader is stepping down because voters that it needs for a quorum have started another
   * election or voted for another server.
   */
  get isAbandoned(): boolean {
    return this.#isAbandoned;
  }

  onAcceptedEpochWritten(nowMs: number): void {
    if (this.#phase !== "acceptedOnDisk") return;
    this.#enterPhase("following", nowMs);
    for (const [sid, learner] of this.#learners) this.#sendLeaderInfo(sid, learner);
    this.#recordEpochAck(this.#localSid, true);
  }

  /**
   * Handles an ACKEPOCH. `currentEpoch` is -1 if the learner had already accepted the epoch, in which case
   * the learner does not count toward the quorum.
   */
  handleAckEpoch(sid: bigint, summary: StateSummary, nowMs: number): void {
    const learner = this.#learners.get(sid);
    if (learner === undefined || !learner.hasLeaderInfo || learner.isSyncing) return;
    if (this.#phase === "syncing" || this.#phase === "established") {
      this.#syncLearner(sid, learner);
      return;
    }
    const isFirstAck = summary.currentEpoch !== -1;
    if (isFirstAck) this.#summaryBySid.set(sid, summary);
    if (isFirstAck && isMoreRecent(summary, this.#localState)) {
      if (this.#quorumView.isVoter(sid)) return this.#disconnectAheadLearner(sid);
      learner.isAhead = true;
    } else {
      learner.isSyncing = true;
      this.#recordEpochAck(sid, learner.isParticipant && isFirstAck && summary.lastZxid !== -1n);
    }
    this.#resolveAheadLearners(nowMs);
  }

  #disconnectAheadLearner(sid: bigint): void {
    this.onDisconnect(sid);
    this.#deps.disconnect(sid, `server ${sid} is ahead of the leader`);
  }

  /**
   * Admits learners that are ahead of the leader once it is certain that their extra transactions were never
   * committed.
   */
  #resolveAheadLearners(nowMs: number): void {
    let hasUnresolvedLearners = false;
    for (const [sid, learner] of this.#learners) {
      if (!learner.isAhead) continue;
      if (
        this.#phase === "following" &&
        this.#quorumView.couldHaveCommittedExtraTxns(sid, this.#summaryBySid)
      ) {
        hasUnresolvedLearners = true;
        continue;
      }
      learner.isAhead = false;
      learner.isSyncing = true;
      this.#recordEpochAck(sid, learner.isParticipant);
    }
    if (!hasUnresolvedLearners) this.#aheadLearnerDeadlineMs = Number.POSITIVE_INFINITY;
    else if (this.#aheadLearnerDeadlineMs === Number.POSITIVE_INFINITY)
      this.#aheadLearnerDeadlineMs = nowMs + this.#minConnectWaitMs;
  }

  /**
   * Disconnects learners whose logs are still ahead of the leader's log at the deadline, so that they can
   * become candidates.
   */
  #disconnectAheadLearners(): void {
    this.#aheadLearnerDeadlineMs = Number.POSITIVE_INFINITY;
    for (const [sid, { isAhead }] of Array.from(this.#learners))
      if (isAhead) this.#disconnectAheadLearner(sid);
  }

  onCurrentEpochWritten(nowMs: number): void {
    if (this.#phase !== "currentOnDisk") return;
    this.#enterPhase("syncing", nowMs);
    this.#resolveAheadLearners(nowMs);
    for (const [sid, { isSyncing }] of this.#learners) if (isSyncing) this.#deps.syncLearner(sid);
    // The leader is in sync by definition, because the learners adopt its history.
    this.#syncedSids.add(this.#localSid);
    this.#checkSyncedQuorum();
  }

  /**
   * Extends the timeout while a voter is still receiving data, because stepping down would restart the
   * transfer.
   */
  onSyncProgress(nowMs: number): void {
    if (this.#phase === "syncing" && nowMs < this.#deadlineMs)
      this.#deadlineMs = nowMs + this.#phaseTimeoutMs;
  }

  /** Handles a learner's ACK of NEWLEADER. Returns false and ignores the ACK if the zxid is wrong. */
  handleNewLeaderAck(sid: bigint, zxid: bigint): boolean {
    if (zxid !== makeZxid(this.#epoch, 0)) return false;
    if (this.#phase === "established") return true;
    if (this.#phase !== "syncing") return false;
    this.#syncedSids.add(sid);
    this.#checkSyncedQuorum();
    return true;
  }

  /** Whether the server has acknowledged NEWLEADER. */
  hasSynced(sid: bigint): boolean {
    return this.#syncedSids.has(sid);
  }

  /**
   * Handles a learner disconnect. As in ZooKeeper, the learner's earlier ACKs still count, because the
   * learner persisted its state before sending them.
   */
  onDisconnect(sid: bigint): void {
    this.#learners.delete(sid);
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#aheadLearnerDeadlineMs) this.#disconnectAheadLearners();
    if (nowMs < this.#deadlineMs || this.#phase === "stopped") return;
    if (this.#epoch > maxEpoch)
      return this.#stepDown(
        "the epoch range is exhausted; stop all servers and, on each one, copy the value in " +
          "currentEpoch to acceptedEpoch",
      );
    if (this.#isAbandoned)
      return this.#stepDown("voters that this server needs are electing or have elected another leader");
    this.#stepDown(timeoutMessageByPhase[this.#phase] ?? "timed out writing the epoch to disk");
  }

  #checkConnectedQuorum(): void {
    if (this.#epoch > maxEpoch || !this.#quorumView.isQuorum(this.#connectedSids)) return;
    assert(this.#epoch > this.#localState.currentEpoch, "new epoch must be greater than the current epoch");
    this.#phase = "acceptedOnDisk";
    this.#isAbandoned = false;
    this.#deadlineMs = this.#startMs + this.#phaseTimeoutMs;
    this.#deps.writeAcceptedEpoch(this.#epoch);
  }

  #sendLeaderInfo(sid: bigint, learner: LearnerProgress): void {
    const isEpochPersisted = this.#phase !== "connecting" && this.#phase !== "acceptedOnDisk";
    assert(isEpochPersisted, "LEADERINFO sent before the accepted epoch was persisted");
    learner.hasLeaderInfo = true;
    this.#deps.sendLeaderInfo(sid, this.#epoch);
  }

  #recordEpochAck(sid: bigint, shouldCount: boolean): void {
    if (shouldCount) this.#epochAckSids.add(sid);
    if (this.#phase !== "following" || !this.#quorumView.isQuorum(this.#epochAckSids)) return;
    this.#phase = "currentOnDisk";
    this.#deadlineMs = this.#startMs + 2 * this.#phaseTimeoutMs;
    this.#deps.writeCurrentEpoch(this.#epoch);
  }

  #syncLearner(sid: bigint, learner: LearnerProgress): void {
    learner.isSyncing = true;
    this.#deps.syncLearner(sid);
  }

  #checkSyncedQuorum(): void {
    assert(this.#phase === "syncing", "quorum established before the current epoch was persisted");
    if (!this.#quorumView.isQuorum(this.#syncedSids)) return;
    this.#phase = "established";
    this.#deadlineMs = Number.POSITIVE_INFINITY;
    this.#deps.onEstablished(this.#epoch);
  }

  #enterPhase(phase: AgreementPhase, nowMs: number): void {
    this.#phase = phase;
    this.#isAbandoned = false;
    this.#deadlineMs = nowMs + this.#phaseTimeoutMs;
  }

  #stepDown(reason: string): void {
    this.#phase = "stopped";
    this.#aheadLearnerDeadlineMs = Number.POSITIVE_INFINITY;
    this.#deadlineMs = Number.POSITIVE_INFINITY;
    this.#deps.stepDown(reason);
  }
}
