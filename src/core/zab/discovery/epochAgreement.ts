import { zxidOf } from "../../../../protocol/longs.ts";
import { assert } from "../../assert.ts";

/** Summarizes a server's history. It determines whether one server is eligible to lead another. */
export interface StateSummary {
  readonly currentEpoch: number;
  readonly lastZxid: bigint;
}

/** Returns whether `one` has a more recent history than `other`. */
export function isMoreRecent(one: StateSummary, other: StateSummary): boolean {
  if (one.currentEpoch !== other.currentEpoch) return one.currentEpoch > other.currentEpoch;
  return one.lastZxid > other.lastZxid;
}

/** The maximum epoch, limited by having to fit in the upper 32 bits of a signed zxid. */
const epochMax = 0x7fffffff;

/**
 * Plausibility limit for epochs. Each epoch requires an election, so no real ensemble reaches this value. A
 * higher epoch reported by a learner is accepted only if it is close to the leader's epoch. Otherwise, a
 * single bogus report could exhaust all epochs permanently, because epochs are persisted.
 */
const epochUnheardOf = 2 ** 30;
/** Maximum number of epochs by which a learner above `epochUnheardOf` may be ahead of the leader. */
const epochStepMax = 2 ** 16;

/** Side effects requested by the epoch agreement. Implementations must not call back synchronously. */
export interface AgreementEffects {
  /** Persists the accepted epoch. `acceptedEpochWritten` is called on completion. */
  writeAcceptedEpoch(epoch: number): void;
  /** Sends the new epoch to the learner, which responds with ACKEPOCH. */
  sendLeaderInfo(sid: bigint, epoch: number): void;
  /** Persists the current epoch. `currentEpochWritten` is called on completion. */
  writeCurrentEpoch(epoch: number): void;
  /** Synchronizes the learner and sends it NEWLEADER. */
  synchronise(sid: bigint): void;
  /**
   * Called when a quorum is in sync and has persisted the epoch. The leader should start serving clients and
   * send UPTODATE to the learners that have acknowledged NEWLEADER.
   */
  established(epoch: number): void;
  drop(sid: bigint, reason: string): void;
  /** Abandons the attempt to lead and returns to leader election. */
  giveUp(reason: string): void;
}

/**
 * The state of a learner's connection during epoch agreement. A new connection from the same server replaces
 * the old one.
 */
interface Caller {
  readonly isParticipant: boolean;
  hasLeaderInfo: boolean;
  isSynchronising: boolean;
  /**
   * Whether the learner's log is ahead of the leader's. The learner waits until the other learners' responses
   * show whether its extra transactions could have been committed.
   */
  isAhead: boolean;
}

/** Quorum queries for the committed configuration and, if it is newer, the last seen configuration. */
export interface AgreementQuorums {
  /** Returns whether either configuration includes this server as a voter or an observer. */
  isMember(sid: bigint): boolean;
  /** Returns whether the servers form a quorum in both configurations. */
  isQuorum(sids: ReadonlySet<bigint>): boolean;
  /** Returns whether the server is a voter in the committed configuration. */
  votesNow(sid: bigint): boolean;
  /**
   * Returns whether the server's transactions beyond the end of the leader's log could have been committed.
   * `summaries` contains the state of the leader and the learners.
   */
  mayHaveMore(sid: bigint, summaries: ReadonlyMap<bigint, StateSummary>): boolean;
}

type Phase =
  "calling" | "acceptedOnDisk" | "following" | "currentOnDisk" | "synchronising" | "established" | "over";

/** The timeout message for each phase that waits for other servers. */
const waitedFor: Partial<Record<Phase, string>> = {
  calling: "no quorum has called in time",
  following: "no quorum has taken the new epoch over in time",
  synchronising: "no quorum has synchronised in time",
};

/**
 * The leader's side of the discovery phase. Once a quorum has connected, the leader chooses an epoch higher
 * than any that those servers have accepted. A quorum then accepts the epoch, synchronizes with the leader,
 * and acknowledges. From that point on, no earlier leader can obtain a quorum, and the new leader has every
 * committed transaction.
 *
 * The leader persists each epoch before sending it to any learner. ZooKeeper announces the current epoch
 * while it is still being written. Source: Leader.getEpochToPropose, waitForEpochAck, and waitForNewLeaderAck
 * in ZooKeeper 3.9.6; spec/peer.md#discovery.
 */
export class EpochAgreement {
  readonly #ownSid: bigint;
  readonly #own: StateSummary;
  readonly #quorums: AgreementQuorums;
  readonly #effects: AgreementEffects;
  readonly #patienceMs: number;
  readonly #beginMs: number;
  readonly #callsMsMin: number;
  /**
   * Voters that are still in the LOOKING state after this leader's followers should already have connected.
   */
  readonly #looking = new Set<bigint>();
  readonly #callers = new Map<bigint, Caller>();
  readonly #called = new Set<bigint>();
  readonly #epochAcks = new Set<bigint>();
  readonly #synchronised = new Set<bigint>();
  readonly #summaries = new Map<bigint, StateSummary>();
  /** The highest accepted epoch that a learner may report without being rejected. */
  readonly #acceptedEpochMax: number;
  #phase: Phase = "calling";
  #isDeserted = false;
  #epoch: number;
  #deadlineMs: number;
  /** Deadline until which learners that are ahead of the leader can wait. */
  #aheadMs = Number.POSITIVE_INFINITY;

  /**
   * @param patienceMs Timeout for each phase: initLimit * tickTime.
   * @param callsMsMin Minimum time to wait for a quorum to connect, even if voters have started another
   *   election.
   */
  constructor(
    own: StateSummary & { readonly sid: bigint; readonly acceptedEpoch: number },
    quorums: AgreementQuorums,
    effects: AgreementEffects,
    patienceMs: number,
    nowMs: number,
    callsMsMin = patienceMs,
  ) {
    this.#beginMs = nowMs;
    this.#callsMsMin = callsMsMin;
    this.#ownSid = own.sid;
    this.#own = own;
    this.#quorums = quorums;
    this.#effects = effects;
    this.#patienceMs = patienceMs;
    this.#epoch = own.acceptedEpoch + 1;
    const near = Math.max(epochUnheardOf, own.acceptedEpoch + epochStepMax);
    this.#acceptedEpochMax = Math.min(near, epochMax - 1);
    this.#deadlineMs = this.#epoch > epochMax ? nowMs : nowMs + patienceMs;
    this.#called.add(own.sid);
    this.#summaries.set(own.sid, own);
    this.#checkCalls();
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
    return Math.min(this.#deadlineMs, this.#aheadMs);
  }

  /**
   * Handles a learner's FOLLOWERINFO or OBSERVERINFO. An observer can advance the epoch but does not count
   * toward the quorum. DIFFERS: ZooKeeper lets any server advance the epoch by any amount.
   */
  calls(sid: bigint, acceptedEpoch: number, isParticipant: boolean): void {
    if (this.#phase === "over") return;
    const isMember = this.#quorums.isMember(sid);
    if (isMember && acceptedEpoch > this.#acceptedEpochMax) {
      const why = `server ${sid} says that it has accepted epoch ${acceptedEpoch}, which leaves no room for newer ones`;
      this.#effects.drop(sid, `${why}: look at its file acceptedEpoch, and at who calls under its id`);
      return;
    }
    const caller: Caller = { isParticipant, hasLeaderInfo: false, isSynchronising: false, isAhead: false };
    this.#callers.set(sid, caller);
    this.#looking.delete(sid);
    if (this.#phase === "calling") {
      if (isMember) this.#epoch = Math.max(this.#epoch, acceptedEpoch + 1);
      if (isParticipant) this.#called.add(sid);
      this.#checkCalls();
    } else if (this.#phase !== "acceptedOnDisk") this.#inform(sid, caller);
  }

  /**
   * Handles a notification from a voter in the LOOKING state. Voters that elected this leader connect
   * immediately. After a grace period, if the connected servers can form a quorum only together with the
   * LOOKING voters, another leader will be elected before this one obtains a quorum, so this leader steps
   * down (ZOOKEEPER-3109). If this leader already has a quorum, the LOOKING voters can simply join it.
   */
  looks(sid: bigint, nowMs: number): void {
    if (waitedFor[this.#phase] === undefined || nowMs < this.#beginMs + this.#callsMsMin) return;
    this.#looking.add(sid);
    const here = new Set([this.#ownSid]);
    for (const [caller, { isParticipant }] of this.#callers) if (isParticipant) here.add(caller);
    if (this.#quorums.isQuorum(here)) return;
    if (!this.#quorums.isQuorum(new Set([...here, ...this.#looking]))) return;
    this.#isDeserted = true;
    this.#deadlineMs = nowMs;
  }

  /** Whether the leader is stepping down because its voters have started another election. */
  get isDeserted(): boolean {
    return this.#isDeserted;
  }

  acceptedEpochWritten(nowMs: number): void {
    if (this.#phase !== "acceptedOnDisk") return;
    this.#enter("following", nowMs);
    for (const [sid, caller] of this.#callers) this.#inform(sid, caller);
    this.#follows(this.#ownSid, true);
  }

  /**
   * Handles an ACKEPOCH. `currentEpoch` is -1 if the learner had already accepted the epoch, in which case
   * the learner does not count toward the quorum.
   */
  ackEpoch(sid: bigint, summary: StateSummary, nowMs: number): void {
    const caller = this.#callers.get(sid);
    if (caller === undefined || !caller.hasLeaderInfo || caller.isSynchronising) return;
    if (this.#phase === "synchronising" || this.#phase === "established") {
      this.#synchronise(sid, caller);
      return;
    }
    const isNew = summary.currentEpoch !== -1;
    if (isNew) this.#summaries.set(sid, summary);
    if (isNew && isMoreRecent(summary, this.#own)) {
      if (this.#quorums.votesNow(sid)) return this.#dropAhead(sid);
      caller.isAhead = true;
    } else {
      caller.isSynchronising = true;
      this.#follows(sid, caller.isParticipant && isNew && summary.lastZxid !== -1n);
    }
    this.#judgeAhead(nowMs);
  }

  #dropAhead(sid: bigint): void {
    this.left(sid);
    this.#effects.drop(sid, `server ${sid} is ahead of its leader`);
  }

  /**
   * Admits learners that are ahead of the leader once it is certain that their extra transactions were never
   * committed.
   */
  #judgeAhead(nowMs: number): void {
    let isAnyLeft = false;
    for (const [sid, caller] of this.#callers) {
      if (!caller.isAhead) continue;
      if (this.#phase === "following" && this.#quorums.mayHaveMore(sid, this.#summaries)) {
        isAnyLeft = true;
        continue;
      }
      caller.isAhead = false;
      caller.isSynchronising = true;
      this.#follows(sid, caller.isParticipant);
    }
    if (!isAnyLeft) this.#aheadMs = Number.POSITIVE_INFINITY;
    else if (this.#aheadMs === Number.POSITIVE_INFINITY) this.#aheadMs = nowMs + this.#callsMsMin;
  }

  /** Disconnects learners that are still ahead when their wait times out, so that they can run for leader. */
  #dropAllAhead(): void {
    this.#aheadMs = Number.POSITIVE_INFINITY;
    for (const [sid, { isAhead }] of Array.from(this.#callers)) if (isAhead) this.#dropAhead(sid);
  }

  currentEpochWritten(nowMs: number): void {
    if (this.#phase !== "currentOnDisk") return;
    this.#enter("synchronising", nowMs);
    this.#judgeAhead(nowMs);
    for (const [sid, { isSynchronising }] of this.#callers)
      if (isSynchronising) this.#effects.synchronise(sid);
    // The leader is in sync by definition, because the learners adopt its history.
    this.#synchronised.add(this.#ownSid);
    this.#checkSynchronised();
  }

  /**
   * Extends the timeout while a voter is still receiving data, because stepping down would restart the
   * transfer.
   */
  progressed(nowMs: number): void {
    if (this.#phase === "synchronising" && nowMs < this.#deadlineMs)
      this.#deadlineMs = nowMs + this.#patienceMs;
  }

  /** Handles a learner's ACK of NEWLEADER. Returns false and ignores the ACK if the zxid is wrong. */
  newLeaderAck(sid: bigint, zxid: bigint): boolean {
    if (zxid !== zxidOf(this.#epoch, 0)) return false;
    if (this.#phase === "established") return true;
    if (this.#phase !== "synchronising") return false;
    this.#synchronised.add(sid);
    this.#checkSynchronised();
    return true;
  }

  /** Whether the server has acknowledged NEWLEADER. */
  hasSynchronised(sid: bigint): boolean {
    return this.#synchronised.has(sid);
  }

  /**
   * Handles a learner disconnect. As in ZooKeeper, the learner's earlier messages still count, because it has
   * persisted the promises they represent.
   */
  left(sid: bigint): void {
    this.#callers.delete(sid);
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#aheadMs) this.#dropAllAhead();
    if (nowMs < this.#deadlineMs || this.#phase === "over") return;
    if (this.#epoch > epochMax)
      return this.#giveUp(
        "no epoch is left: stop all servers, and write what is in the file currentEpoch of each into its acceptedEpoch",
      );
    this.#giveUp(waitedFor[this.#phase] ?? "the disk did not answer in time");
  }

  #checkCalls(): void {
    if (this.#epoch > epochMax || !this.#quorums.isQuorum(this.#called)) return;
    assert(this.#epoch > this.#own.currentEpoch, "a leader begins an epoch that is over");
    this.#phase = "acceptedOnDisk";
    this.#deadlineMs = this.#beginMs + this.#patienceMs;
    this.#effects.writeAcceptedEpoch(this.#epoch);
  }

  #inform(sid: bigint, caller: Caller): void {
    const isOnDisk = this.#phase !== "calling" && this.#phase !== "acceptedOnDisk";
    assert(isOnDisk, "a learner would be told of an epoch that is not on the leader's disk");
    caller.hasLeaderInfo = true;
    this.#effects.sendLeaderInfo(sid, this.#epoch);
  }

  #follows(sid: bigint, counts: boolean): void {
    if (counts) this.#epochAcks.add(sid);
    if (this.#phase !== "following" || !this.#quorums.isQuorum(this.#epochAcks)) return;
    this.#phase = "currentOnDisk";
    this.#deadlineMs = this.#beginMs + 2 * this.#patienceMs;
    this.#effects.writeCurrentEpoch(this.#epoch);
  }

  #synchronise(sid: bigint, caller: Caller): void {
    caller.isSynchronising = true;
    this.#effects.synchronise(sid);
  }

  #checkSynchronised(): void {
    assert(this.#phase === "synchronising", "the ensemble would be established without the epoch on disk");
    if (!this.#quorums.isQuorum(this.#synchronised)) return;
    this.#phase = "established";
    this.#deadlineMs = Number.POSITIVE_INFINITY;
    this.#effects.established(this.#epoch);
  }

  #enter(phase: Phase, nowMs: number): void {
    this.#phase = phase;
    this.#deadlineMs = nowMs + this.#patienceMs;
  }

  #giveUp(reason: string): void {
    this.#phase = "over";
    this.#aheadMs = Number.POSITIVE_INFINITY;
    this.#deadlineMs = Number.POSITIVE_INFINITY;
    this.#effects.giveUp(reason);
  }
}
