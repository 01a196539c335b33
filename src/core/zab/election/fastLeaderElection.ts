import { notificationVersion, PeerState, type Notification } from "../../../../protocol/records/election.ts";
import { VoteVersion } from "../../../../protocol/records/extensions.ts";
import { assert } from "../../../util/assert.ts";
import { DataLossGuard } from "./dataLossGuard.ts";
import {
  canLead,
  DeferredCandidacy,
  getInitialProposal,
  isPreferred,
  noCandidate,
  shouldDeferCandidacy,
  toCandidate,
} from "./deferredCandidacy.ts";
import { MemberListGuard } from "./memberListGuard.ts";
import {
  defaultElectionOptions,
  getVoters,
  isQuorum,
  type ElectionConfigs,
  type ElectionListener,
  type ElectionOptions,
  type ElectionState,
  type ReceivedNotification,
  type Vote,
} from "./types.ts";
import { isBetterCandidate, noVote, VoteTracker, type Candidate } from "./votes.ts";

/**
 * Buffers the votes that LOOKING voters send before this server has started its own election. This is common,
 * because followers notice a leader failure at slightly different times. DIFFERS: in ZooKeeper, the slower
 * follower drops these votes, and both followers wait 200 ms for a resend.
 */
class EarlyVoteBuffer<Vote> {
  readonly #lastVoteBySid = new Map<bigint, { readonly vote: Vote; readonly receivedMs: number }>();

  put(sid: bigint, vote: Vote, nowMs: number): void {
    this.#lastVoteBySid.set(sid, { vote, receivedMs: nowMs });
  }

  /** Empties the buffer and returns the votes received since `sinceMs`. */
  drainSince(sinceMs: number): readonly (readonly [sid: bigint, vote: Vote])[] {
    const entries = Array.from(this.#lastVoteBySid);
    this.#lastVoteBySid.clear();
    return entries
      .filter(([, { receivedMs }]) => receivedMs >= sinceMs)
      .map(([sid, { vote }]) => [sid, vote]);
  }
}

/**
 * Maximum vote resend interval for a non-voter, and for a server without data or with a different member
 * list. These can discover a new leader only by resending their votes.
 */
const maxLeaderPollIntervalMs = 2000;

/** How long a voter may take to join the current round, after a better vote from an earlier round. */
const maxRoundJoinMs = 5000;

/** Schedules vote resends, with exponential backoff, while a server receives no notifications. */
class ResendBackoff {
  readonly #options: ElectionOptions;
  #intervalMs = 0;
  /** Time of the last broadcast to all voters. */
  #lastBroadcastMs = 0;

  constructor(options: ElectionOptions) {
    this.#options = options;
  }

  /** Returns to the shortest interval. */
  reset(): void {
    this.#intervalMs = this.#options.minNotificationIntervalMs;
  }

  /** Records the time of a broadcast to all voters. */
  onBroadcast(nowMs: number): void {
    this.#lastBroadcastMs = nowMs;
  }

  /** Doubles the interval after a timeout. */
  increase(): void {
    this.#intervalMs = Math.min(this.#intervalMs * 2, this.#options.maxNotificationIntervalMs);
  }

  /**
   * Returns the time at which to resend the votes. An incoming message extends the wait, but only up to a
   * limit. DIFFERS: in ZooKeeper, every message restarts the full wait. If two servers are both at the
   * maximum interval, the server with the faster clock keeps resetting the other server's timer, so a lost
   * vote is never resent.
   */
  getNextResendMs(nowMs: number, isPolling: boolean): number {
    if (isPolling) this.#intervalMs = Math.min(this.#intervalMs, maxLeaderPollIntervalMs);
    return Math.min(nowMs + this.#intervalMs, this.#lastBroadcastMs + 2 * this.#intervalMs);
  }
}

/**
 * Elects the leader. Each server first proposes itself, then adopts and broadcasts every better proposal that
 * it receives. A server is elected when a quorum supports it and no better proposal arrives within a short
 * wait. A server that joins a running ensemble receives notifications from the leader and followers, and
 * follows that leader.
 *
 * The inputs are `startElection()`, `handleNotification()`, and `tick()` at `deadlineMs`. Times are
 * monotonic, in ms. Source: FastLeaderElection in ZooKeeper 3.9.6; spec/peer.md#election.
 */
export class FastLeaderElection {
  readonly #listener: ElectionListener;
  readonly #options: Required<ElectionOptions>;
  #electionState: ElectionState;
  #configs: ElectionConfigs;
  #state: PeerState = PeerState.LOOKING;
  /**
   * True from `startElection()` until the election is decided. A new configuration may stop the election
   * earlier.
   */
  #isRunning = false;
  /**
   * The election round. It starts at 0, is incremented by `startElection()`, and advances when a notification
   * has a later round.
   */
  #logicalClock = 0n;
  #proposal: Candidate;
  /** Null unless this server is deferring its candidacy. */
  #deferredCandidacy: DeferredCandidacy | null = null;
  /**
   * True if this server has already run for leader despite a possibly corrupt tree. In later rounds, it waits
   * only briefly for other candidates.
   */
  #hasBeenCandidate = false;
  readonly #dataLossGuard = new DataLossGuard();
  readonly #memberListGuard = new MemberListGuard();
  #hasAbstained = false;
  /** Result of the last election. */
  #currentVote: Vote;
  readonly #roundVotes = new VoteTracker();
  readonly #outOfElectionVotes = new VoteTracker();
  /**
   * The leader that each voter last voted for, since the election started or the epoch was established.
   * Unlike the vote trackers, this map includes votes that arrive during or after the finalize wait.
   */
  readonly #latestLeaderBySid = new Map<bigint, bigint>();
  /**
   * The voters that have had a reply since the last broadcast. A vote of this round gets only one, because a
   * voter whose member list omits this server answers every notification.
   */
  readonly #remindedSids = new Set<bigint>();
  /** When each voter first ended a finalize wait of this election with a vote from an earlier round. */
  readonly #behindSinceMsBySid = new Map<bigint, number>();
  readonly #backoff: ResendBackoff;
  #isFinalizing = false;
  /** When the election connection to the last elected leader was lost, unless it has voted since. */
  #leaderLostMs = -Infinity;
  /** True if a vote has been counted in this round. */
  #hasCountedVote = false;
  #deadlineMs = Number.POSITIVE_INFINITY;
  readonly #earlyVotes = new EarlyVoteBuffer<ReceivedNotification>();
  /**
   * Notifications that this server sent to itself. They are processed after the current event has been
   * handled.
   */
  #selfNotifications: Notification[] = [];

  constructor(
    electionState: ElectionState,
    configs: ElectionConfigs,
    listener: ElectionListener,
    options: ElectionOptions,
  ) {
    this.#electionState = electionState;
    this.#configs = configs;
    this.#listener = listener;
    this.#options = { ...defaultElectionOptions, ...options };
    this.#backoff = new ResendBackoff(this.#options);
    this.#proposal = this.#getInitialProposal();
    this.#currentVote = this.#toVote({
      leader: electionState.sid,
      zxid: electionState.lastLoggedZxid,
      peerEpoch: electionState.currentEpoch,
    });
  }

  get state(): PeerState {
    return this.#state;
  }

  get currentVote(): Vote {
    return this.#currentVote;
  }

  get logicalClock(): bigint {
    return this.#logicalClock;
  }

  /** Time at which `tick` is next due, or Infinity if nothing is scheduled. */
  get deadlineMs(): number {
    return Math.min(this.#deadlineMs, this.#deferredCandidacy?.deadlineMs ?? Number.POSITIVE_INFINITY);
  }

  /** True while this server lets other candidates go first because its tree may be corrupt. */
  get isCandidacyDeferred(): boolean {
    return this.#deferredCandidacy !== null;
  }

  /**
   * The voters that this server is waiting for before it votes. Nonempty only if this server may have lost
   * data.
   */
  get awaitedVoters(): readonly bigint[] {
    return this.#dataLossGuard.getAwaitedVoters(this.#electionState, this.#configs, this.#roundVotes);
  }

  /** The voters whose different member list keeps this server from electing a candidate that has a quorum. */
  get conflictingVoters(): readonly bigint[] {
    const supporterSids = this.#roundVotes.getSupporters(this.#toVote(this.#proposal));
    const sids = this.#memberListGuard.findConflictingVoters(supporterSids).sort((a, b) => Number(a - b));
    return sids.length > 0 && isQuorum(supporterSids, this.#configs) ? sids : [];
  }

  /**
   * True if this server may be missing writes and did not vote for the elected leader. If so, this server
   * must not count toward the quorum that establishes the new epoch.
   */
  get hasAbstained(): boolean {
    return this.#hasAbstained;
  }

  /** True if the voters that still vote for this server form a quorum. */
  get hasQuorumSupport(): boolean {
    const { sid: localSid } = this.#electionState;
    const supporterSids = new Set([localSid]);
    for (const [sid, leader] of this.#latestLeaderBySid) if (leader === localSid) supporterSids.add(sid);
    return isQuorum(supporterSids, this.#configs);
  }

  /** Starts a new election round with this server's latest epoch and zxid. */
  startElection(electionState: ElectionState, configs: ElectionConfigs, nowMs: number): void {
    this.#electionState = electionState;
    this.#configs = configs;
    this.#state = PeerState.LOOKING;
    this.#isRunning = true;
    this.#roundVotes.clear();
    this.#outOfElectionVotes.clear();
    this.#latestLeaderBySid.clear();
    this.#behindSinceMsBySid.clear();
    this.#hasCountedVote = false;
    // A reconfiguration also closes the election connections, so only a recent loss shows a failure.
    if (this.#leaderLostMs < nowMs - this.#options.finalizeWaitMs) this.#leaderLostMs = -Infinity;
    // A notification may have advanced the round to the maximum long value, in which case the increment wraps
    // around, as in Java. This server then catches up again with the servers that are still in the maximum
    // round.
    this.#logicalClock = BigInt.asIntN(64, this.#logicalClock + 1n);
    this.#hasBeenCandidate &&= electionState.isSuspect === true;
    const { deferralTimeoutMs, finalizeWaitMs } = this.#options;
    this.#deferredCandidacy = shouldDeferCandidacy(electionState, configs)
      ? new DeferredCandidacy(electionState, this.#hasBeenCandidate ? finalizeWaitMs : deferralTimeoutMs)
      : null;
    this.#proposal = this.#getInitialProposal();
    this.#backoff.reset();
    this.#broadcast(nowMs);
    this.#resetTimeout(nowMs);
    this.#drainSelfNotifications(nowMs);
    this.#replayEarlyVotes(nowMs);
  }

  /** Returns to the LOOKING state but does not take part in elections until the next `startElection()`. */
  pause(): void {
    this.#state = PeerState.LOOKING;
    this.#proposal = noCandidate;
    this.#stop();
  }

  /** Updates the configurations when they change while this server is leading, following or observing. */
  setConfigs(configs: ElectionConfigs): void {
    this.#configs = configs;
  }

  /** Adopts the leader designated by a reconfiguration, without an election (QuorumPeer.updateVote). */
  setDesignatedLeader(leader: bigint, zxid: bigint, isParticipant: boolean): void {
    this.#electionState = { ...this.#electionState, isParticipant };
    // Assume that a voter accepts the designated leader unless it has voted for another server.
    for (const sid of getVoters(this.#configs))
      if (!this.#latestLeaderBySid.has(sid)) this.#latestLeaderBySid.set(sid, leader);
    if (leader !== this.#currentVote.leader)
      this.#currentVote = { ...this.#toVote({ leader, zxid, peerEpoch: -1n }), electionEpoch: -1n };
    const learnerState = isParticipant ? PeerState.FOLLOWING : PeerState.OBSERVING;
    this.#state = leader === this.#electionState.sid ? PeerState.LEADING : learnerState;
    this.#stop();
  }

  /** Records the epoch in which this server leads or follows, for use in its responses to other servers. */
  onEstablished(epoch: bigint): void {
    assert(this.#state !== PeerState.LOOKING, "cannot establish an epoch in the LOOKING state");
    this.#currentVote = { ...this.#currentVote, peerEpoch: epoch };
    this.#hasAbstained = false;
    this.#latestLeaderBySid.clear();
  }

  /**
   * Handles a notification from server `sid`. Notifications that this server sends to itself bypass this
   * method.
   */
  handleNotification(sid: bigint, notification: ReceivedNotification, nowMs: number): void {
    if (sid === this.#currentVote.leader) this.#leaderLostMs = -Infinity;
    if (this.#isVoter(sid)) this.#dataLossGuard.observe(sid, notification);
    if (this.#adoptNewerConfig(notification)) return;
    if (this.#reply(sid, notification)) return;
    if (!isPeerState(notification.state)) return;
    // An observer proposes no leader while it tries the observer masters, which does not withdraw its vote.
    const isRetrying = notification.leader === noVote && !this.#configs.committed.votingMembers.has(sid);
    if (this.#isLooking() || !isRetrying) this.#latestLeaderBySid.set(sid, notification.leader);
    if (!this.#isLooking()) {
      if (notification.state === PeerState.LOOKING) this.#earlyVotes.put(sid, notification, nowMs);
      return;
    }
    if (notification.state === PeerState.LOOKING) this.#deferredCandidacy?.onVoterLooking(sid, notification);
    if (!this.#options.reconfigEnabled)
      this.#memberListGuard.observe(sid, notification, this.#electionState, this.#configs.committed, nowMs);
    // While the lists differ, the votes of an abandoned round must not hide a conflict.
    const isRoundOver =
      this.#memberListGuard.hasOtherVoters &&
      notification.electionEpoch > this.#logicalClock &&
      this.#roundVotes.getSupporters(this.#toVote(this.#proposal)).has(sid);
    if (isRoundOver || this.conflictingVoters.length > 0) this.#isFinalizing = false;
    this.#countVote(sid, notification, nowMs);
    if (this.#isLooking() && this.#shouldAbstain()) this.#withdrawVote(nowMs);
    this.#drainSelfNotifications(nowMs);
    this.#decideIfUnanimous();
  }

  /** Called when the election connection to server `sid` is lost. */
  onConnectionLost(sid: bigint, nowMs: number): void {
    this.#behindSinceMsBySid.delete(sid);
    if (sid !== this.#currentVote.leader) return;
    this.#leaderLostMs = nowMs;
    this.#decideIfUnanimous();
  }

  /**
   * Skips the finalize wait if the last leader has failed and all other voters agree on its successor,
   * because no better proposal can arrive. DIFFERS: Apache ZooKeeper always waits.
   */
  #decideIfUnanimous(): void {
    const lostSid = this.#currentVote.leader;
    const { leader } = this.#proposal;
    if (!this.#isFinalizing || !this.#isLooking() || this.#leaderLostMs === -Infinity) return;
    // A voter with another member list can still hear of a better candidate that this server does not list.
    if (leader === lostSid || this.#memberListGuard.hasOtherVoters) return;
    for (const sid of getVoters(this.#configs)) {
      const isAwaited = sid !== lostSid && sid !== this.#electionState.sid;
      if (isAwaited && this.#latestLeaderBySid.get(sid) !== leader) return;
    }
    this.#decide(this.#toVote(this.#proposal));
  }

  /** Tells `sid` which server this server proposes or has elected, in a notification with this version. */
  sendVote(sid: bigint, version: number): void {
    if (this.#state === PeerState.LOOKING) this.#send(sid, this.#proposal, this.#logicalClock, version);
    else this.#send(sid, this.#currentVote, this.#currentVote.electionEpoch, version);
  }

  /** Handles the timeout that fires if no notification arrives by `deadlineMs`. */
  tick(nowMs: number): void {
    if (nowMs < this.deadlineMs || !this.#isLooking()) return;
    if (this.#deferredCandidacy !== null && nowMs >= this.#deferredCandidacy.deadlineMs)
      this.#becomeCandidate();
    if (this.#isFinalizing) {
      this.#decide(this.#toVote(this.#proposal));
      return;
    }
    if (this.#hasOracleQuorum()) {
      this.#decide(this.#toVote(this.#proposal));
      return;
    }
    this.#memberListGuard.expireReports(nowMs);
    this.#requestFreshVotes();
    this.#dropStaleCandidate(nowMs);
    // Sending opens the connection if necessary, so no separate connect step is needed.
    this.#broadcast(nowMs);
    this.#backoff.increase();
    this.#resetTimeout(nowMs);
    this.#drainSelfNotifications(nowMs);
  }

  #isLooking(): boolean {
    return this.#isRunning && this.#state === PeerState.LOOKING;
  }

  #canBeMissingWrites(): boolean {
    return this.#dataLossGuard.isActive(this.#electionState, this.#configs);
  }

  #shouldAbstain(): boolean {
    return this.#dataLossGuard.shouldAbstain(this.#electionState, this.#configs, this.#roundVotes);
  }

  /**
   * Moves to the next round if this server abstains because of votes that may be old. Every LOOKING voter
   * joins that round with a new vote. This is done only after a timeout, because a new round would split the
   * voters that are about to elect a leader without this server.
   */
  #requestFreshVotes(): void {
    if (!this.awaitedVoters.some((sid) => this.#dataLossGuard.canBeOldVote(sid, this.#logicalClock))) return;
    this.#logicalClock = BigInt.asIntN(64, this.#logicalClock + 1n);
    this.#roundVotes.clear();
  }

  /** Starts a new round if the proposed candidate is down and could block voters with another member list. */
  #dropStaleCandidate(nowMs: number): void {
    const { leader } = this.#proposal;
    const initialProposal = this.#getInitialProposal();
    if (leader === initialProposal.leader || !this.#memberListGuard.expireCandidate(leader, nowMs)) return;
    this.#logicalClock = BigInt.asIntN(64, this.#logicalClock + 1n);
    this.#roundVotes.clear();
    this.#proposal = initialProposal;
  }

  /** Withdraws a vote that this server cast before it learned that it must abstain. */
  #withdrawVote(nowMs: number): void {
    if (this.#isFinalizing) this.#resetTimeout(nowMs);
    if (this.#proposal.leader === this.#getInitialProposal().leader) return;
    this.#proposal = this.#getInitialProposal();
    this.#broadcast(nowMs);
  }

  #becomeCandidate(): void {
    this.#deferredCandidacy = null;
    this.#hasBeenCandidate = true;
    this.#proposal = this.#getInitialProposal();
    this.#listener.onSuspectCandidacy();
  }

  #getInitialProposal(): Candidate {
    return this.#deferredCandidacy === null
      ? getInitialProposal(this.#electionState, this.#configs)
      : noCandidate;
  }

  #toVote(candidate: Candidate): Vote {
    return { ...candidate, electionEpoch: this.#logicalClock, state: PeerState.LOOKING, version: 0 };
  }

  #isPreferred(next: Candidate, current: Candidate): boolean {
    if (this.#deferredCandidacy !== null && !this.#deferredCandidacy.canFollow(next)) return false;
    return isPreferred(next, current, this.#configs);
  }

  #isVoter(sid: bigint): boolean {
    return getVoters(this.#configs).has(sid);
  }

  #broadcast(nowMs: number): void {
    this.#backoff.onBroadcast(nowMs);
    this.#remindedSids.clear();
    for (const sid of getVoters(this.#configs)) this.#send(sid, this.#proposal, this.#logicalClock);
  }

  #send(sid: bigint, candidate: Candidate, electionEpoch: bigint, version = notificationVersion): void {
    const { text: config } = this.#configs.committed;
    const { zxid, peerEpoch } = candidate;
    // A ZooKeeper voter cannot handle a vote without a valid leader ID. If there is no candidate, send the
    // recipient's own ID with the lowest possible zxid, so that the vote cannot affect any proposal.
    const leader = candidate === noCandidate ? sid : candidate.leader;
    const vote = { state: this.#state, leader, zxid, electionEpoch, peerEpoch };
    const isOverride = version === notificationVersion && this.#electionState.hasOverride === true;
    const notification = { ...vote, version: isOverride ? VoteVersion.override : version, config };
    if (sid === this.#electionState.sid) this.#selfNotifications.push(notification);
    else this.#listener.send(sid, notification);
  }

  #drainSelfNotifications(nowMs: number): void {
    while (this.#selfNotifications.length > 0 && this.#isLooking()) {
      const [notification] = this.#selfNotifications.splice(0, 1);
      this.#countVote(this.#electionState.sid, notification, nowMs);
    }
    this.#selfNotifications = [];
    this.#deferredCandidacy?.updateDeadline(this.#proposal !== noCandidate, this.#configs, nowMs);
  }

  /** Counts the votes that arrived shortly before this server started its election. */
  #replayEarlyVotes(nowMs: number): void {
    for (const [sid, notification] of this.#earlyVotes.drainSince(nowMs - this.#options.finalizeWaitMs))
      if (notification.electionEpoch >= this.#logicalClock) this.handleNotification(sid, notification, nowMs);
  }

  /**
   * Adopts the sender's configuration if it is newer. Returns true if the election must restart as a result.
   */
  #adoptNewerConfig({ senderConfig }: ReceivedNotification): boolean {
    const { committed } = this.#configs;
    if (senderConfig === null || senderConfig.version <= committed.version) return false;
    if (!this.#options.reconfigEnabled || !this.#isLooking()) return false;
    const shouldRestart = !senderConfig.hasSameMembers(committed);
    this.#configs = { ...this.#configs, committed: senderConfig };
    if (shouldRestart) this.#stop();
    this.#listener.adoptConfig(senderConfig, shouldRestart);
    return shouldRestart;
  }

  /**
   * Replies with this server's vote if the sender needs it. Returns true if the sender is not a voter, in
   * which case the caller must not count its vote.
   */
  #reply(sid: bigint, notification: Notification): boolean {
    if (!this.#isVoter(sid)) {
      this.#send(sid, this.#getVoteForNonVoter(), this.#logicalClock);
      return true;
    }
    if (notification.state !== PeerState.LOOKING) return false;
    if (this.#state !== PeerState.LOOKING) {
      this.#listener.onVoterLooking(sid);
      this.#send(sid, this.#currentVote, this.#currentVote.electionEpoch);
    } else if (this.#hasMissedProposal(sid, notification) && this.#isVoter(this.#electionState.sid)) {
      // Reply only if this server is a voter. A non-voter's reply would not count, and would trigger an
      // endless exchange of replies.
      this.#remindedSids.add(sid);
      this.#send(sid, this.#proposal, this.#logicalClock);
    }
    return false;
  }

  /**
   * Returns whether a LOOKING voter may not know this server's proposal. Voters with the override could
   * otherwise elect worse data before the next resend, and no guarantee would prevent that.
   */
  #hasMissedProposal(sid: bigint, notification: Notification): boolean {
    const { electionEpoch, version } = notification;
    if (electionEpoch !== this.#logicalClock) return electionEpoch < this.#logicalClock;
    if (version !== VoteVersion.override || this.#remindedSids.has(sid)) return false;
    return isPreferred(this.#proposal, notification, this.#configs);
  }

  /**
   * Returns the vote to send to a non-voter. DIFFERS: before its first election, a ZooKeeper server votes for
   * itself even if it cannot be elected. Peers whose proposed configuration lists that server as a voter then
   * mistake it for a candidate and wait forever for it to lead.
   */
  #getVoteForNonVoter(): Candidate {
    return this.#state === PeerState.LOOKING && !canLead(this.#electionState, this.#configs)
      ? this.#proposal
      : this.#currentVote;
  }

  #countVote(sid: bigint, notification: Notification, nowMs: number): void {
    if (this.#withdrawsSupport(notification)) {
      const hasVoted = this.#roundVotes.get(sid)?.state === PeerState.LOOKING;
      const canBeLate = hasVoted && notification.state === PeerState.FOLLOWING;
      // ZooKeeper would ignore such a reply, so it counts only once the voter repeats it.
      const needsRepeat = canBeLate && this.#isFinalizing && !this.#isPreferred(notification, this.#proposal);
      if (canBeLate) this.#requestCurrentVote(sid);
      this.#roundVotes.delete(sid);
      this.#isFinalizing &&= this.#roundVotes.hasQuorumFor(this.#toVote(this.#proposal), this.#configs);
      this.#isFinalizing &&= this.conflictingVoters.length === 0;
      if (needsRepeat && !this.#isFinalizing) {
        this.#outOfElectionVotes.delete(sid);
        return this.#resetTimeout(nowMs);
      }
    }
    if (this.#isFinalizing) {
      // As in ZooKeeper, a vote that arrives during the finalize wait is ignored unless it carries a better
      // proposal.
      if (!this.#isPreferred(notification, this.#proposal) || this.#isStuck(sid, notification, nowMs)) {
        this.#deadlineMs = nowMs + this.#options.finalizeWaitMs;
        return;
      }
      this.#isFinalizing = false;
    }
    this.#resetTimeout(nowMs);
    if (!this.#isVoter(sid) || !this.#isVoter(notification.leader)) return;
    switch (notification.state) {
      case PeerState.LOOKING:
        this.#countLookingVote(sid, notification, nowMs);
        return;
      case PeerState.FOLLOWING:
      case PeerState.LEADING:
        this.#countOutOfElectionVote(sid, notification, notification.state);
        return;
    }
  }

  /**
   * Records a better vote during the finalize wait, and returns true if its sender fails to join this round.
   * DIFFERS: in ZooKeeper, such a vote always ends the wait, although it is not counted. The resends of a
   * voter that cannot receive can then prevent every decision.
   */
  #isStuck(sid: bigint, { state, electionEpoch }: Notification, nowMs: number): boolean {
    if (state !== PeerState.LOOKING || electionEpoch >= this.#logicalClock) return false;
    const behindSinceMs = this.#behindSinceMsBySid.get(sid) ?? nowMs;
    this.#behindSinceMsBySid.set(sid, behindSinceMs);
    return nowMs - behindSinceMs >= maxRoundJoinMs;
  }

  /**
   * Checks whether a voter's FOLLOWING reply is outdated. ZooKeeper replies in a separate thread, so that
   * reply can arrive after its new vote. A LOOKING voter replies only to a vote from an earlier round. The
   * vote of this round follows, so that it remains this server's latest one.
   */
  #requestCurrentVote(sid: bigint): void {
    this.#send(sid, this.#proposal, BigInt.asIntN(64, this.#logicalClock - 1n));
    this.#send(sid, this.#proposal, this.#logicalClock);
    // If the others decide in the meantime, the replies to the next resend carry the result.
    this.#backoff.reset();
  }

  /** Returns true if the sender has joined another leader, or proposes a server of its own member list. */
  #withdrawsSupport({ state, leader, electionEpoch }: Notification): boolean {
    if (state === PeerState.FOLLOWING) return leader !== this.#proposal.leader;
    return (
      this.#memberListGuard.hasOtherVoters && electionEpoch >= this.#logicalClock && !this.#isVoter(leader)
    );
  }

  #countLookingVote(sid: bigint, notification: Notification, nowMs: number): void {
    const { leader, zxid, electionEpoch, peerEpoch } = notification;
    const initialProposal = this.#getInitialProposal();
    const isGuardActive = this.#canBeMissingWrites();
    // A vote with zxid -1 supports no candidate. It only shows the guard that its sender takes part.
    if (zxid === -1n && !isGuardActive) return;
    if (electionEpoch < this.#logicalClock && !this.#shouldAdoptAnyRound()) return;
    const isNewRound = electionEpoch !== this.#logicalClock;
    if (isNewRound) {
      assert(
        electionEpoch > this.#logicalClock || this.#shouldAdoptAnyRound(),
        "election round must not decrease",
      );
      this.#logicalClock = electionEpoch;
      this.#roundVotes.clear();
      this.#proposal = initialProposal;
    }
    this.#roundVotes.put(sid, {
      leader,
      zxid,
      electionEpoch,
      peerEpoch,
      state: PeerState.LOOKING,
      version: 0,
    });
    this.#hasCountedVote = true;
    const previousProposal = this.#proposal;
    const canVote = !this.#shouldAbstain();
    // A server that may have lost data also reconsiders the proposals that arrived while it abstained.
    for (const candidate of isGuardActive ? this.#roundVotes.getProposals() : [notification])
      if (canVote && this.#isPreferred(candidate, this.#proposal)) this.#proposal = toCandidate(candidate);
    if (isNewRound || this.#proposal !== previousProposal) this.#broadcast(nowMs);
    if (!canVote || !this.#roundVotes.hasQuorumFor(this.#toVote(this.#proposal), this.#configs)) return;
    // LOOKING voters send a non-voter the result of their previous election, which names the failed leader.
    // DIFFERS: a ZooKeeper observer dials that leader, and waits for initLimit if the leader is frozen.
    if (this.conflictingVoters.length > 0 || !this.#isVoter(this.#electionState.sid)) return;
    assert(
      !this.#isPreferred(initialProposal, this.#proposal),
      "a voter must not support a candidate whose log is behind its own",
    );
    this.#isFinalizing = true;
    this.#deadlineMs = nowMs + this.#options.finalizeWaitMs;
  }

  /**
   * Returns true if this server adopts the round of any notification that it receives, even an older round.
   * DIFFERS: in ZooKeeper, a server that cannot be elected stays in its own round, which no other server
   * joins. Its vote is then never counted, even if the proposed configuration needs that vote.
   */
  #shouldAdoptAnyRound(): boolean {
    return this.#deferredCandidacy === null && this.#proposal.leader === noVote && !this.#shouldAbstain();
  }

  /**
   * Returns true if an oracle is configured and the votes received so far form a quorum. This is rechecked on
   * each timeout because the oracle's decision may have changed.
   */
  #hasOracleQuorum(): boolean {
    const { oracle = null } = this.#configs;
    if (oracle === null || !this.#hasCountedVote || this.#shouldAbstain()) return false;
    return this.#roundVotes.hasQuorumFor(this.#toVote(this.#proposal), this.#configs);
  }

  /**
   * Counts the vote of a FOLLOWING or LEADING server. This server joins that leader if a quorum and the
   * leader itself agree.
   */
  #countOutOfElectionVote(sid: bigint, notification: Notification, state: PeerState): void {
    const { leader, zxid, electionEpoch, peerEpoch, version } = notification;
    const vote: Vote = { leader, zxid, electionEpoch, peerEpoch, version, state };
    if (electionEpoch === this.#logicalClock) {
      this.#roundVotes.put(sid, { ...vote, version: 0 });
      if (this.conflictingVoters.length === 0 && this.#canJoinLeader(this.#roundVotes, vote)) {
        this.#decide(vote);
        return;
      }
    }
    this.#outOfElectionVotes.put(sid, vote);
    if (!this.#canJoinLeader(this.#outOfElectionVotes, vote)) return;
    this.#logicalClock = electionEpoch;
    this.#decide(vote);
  }

  #canJoinLeader(votes: VoteTracker, vote: Vote): boolean {
    // A server that has lost data must not lead, even if its former followers still vote for it.
    const isEligible = this.#deferredCandidacy === null && !this.#canBeMissingWrites();
    const isCurrentRound = isEligible && vote.electionEpoch === this.#logicalClock;
    // This server's own vote must not complete a quorum of the leader's list. The other servers with the
    // local list would not expect that, and could elect a second leader.
    const leaderConfig =
      votes === this.#outOfElectionVotes
        ? this.#memberListGuard.getJoinableConfig(vote.leader, this.#electionState.sid)
        : null;
    return [this.#configs.committed, leaderConfig].some(
      (committed) =>
        committed !== null &&
        canJoinLeader(votes, vote, this.#electionState, { ...this.#configs, committed }, isCurrentRound),
    );
  }

  #resetTimeout(nowMs: number): void {
    this.#isFinalizing = false;
    const { sid, currentEpoch } = this.#electionState;
    const isPolling = currentEpoch <= 0n || this.#memberListGuard.isActive || !this.#isVoter(sid);
    this.#deadlineMs = this.#backoff.getNextResendMs(nowMs, isPolling);
  }

  #decide(vote: Vote): void {
    assert(this.#isVoter(vote.leader), "elected leader is not a voter");
    const { sid, isParticipant } = this.#electionState;
    const learnerState = isParticipant ? PeerState.FOLLOWING : PeerState.OBSERVING;
    this.#state = vote.leader === sid ? PeerState.LEADING : learnerState;
    this.#currentVote = { ...vote, state: PeerState.LOOKING, version: 0 };
    this.#hasAbstained = this.#canBeMissingWrites() && this.#proposal.leader !== vote.leader;
    this.#isFinalizing = false;
    this.#leaderLostMs = -Infinity;
    this.#stop();
    this.#selfNotifications = [];
    this.#listener.onDecided(this.#state, this.#currentVote);
  }

  /** Stops the election and cancels all timeouts until the next `startElection()`. */
  #stop(): void {
    this.#isRunning = false;
    this.#memberListGuard.clear();
    this.#deferredCandidacy = null;
    this.#deadlineMs = Number.POSITIVE_INFINITY;
  }
}

/** Returns true if a notification's state is valid. Notifications with an invalid state are ignored. */
function isPeerState(state: number): boolean {
  return state >= PeerState.LOOKING && state <= PeerState.OBSERVING;
}

/**
 * Returns true if `votes` shows an established leader that this server may join.
 * DIFFERS: ZooKeeper also requires a quorum of the last seen configuration. However, that configuration may
 * never have been committed and may need this server's own vote, in which case the server could never rejoin.
 * Joining is safe: if that configuration had been committed, a leader with a quorum of the committed
 * configuration would know about it.
 *
 * @param isCurrentRound Whether this server is allowed to lead and the vote is from its current round. A
 *   server receives no LEADING notification from itself, so only the round shows whether the votes for it are
 *   current.
 */
export function canJoinLeader(
  votes: VoteTracker,
  vote: Vote,
  electionState: ElectionState,
  configs: ElectionConfigs,
  isCurrentRound: boolean,
): boolean {
  const { committed, oracle = null } = configs;
  const { sid, isEarlyCandidate = false, currentEpoch, lastLoggedZxid: zxid } = electionState;
  // Do not join a leader whose log is behind this server's log. That leader has already rejected this server,
  // so joining again would stall the election.
  if (
    isEarlyCandidate &&
    isBetterCandidate({ leader: 0n, peerEpoch: currentEpoch, zxid }, { ...vote, leader: 0n }, () => 1)
  )
    return false;
  if (
    !canTrustLeaderVote(vote, sid, configs) &&
    !votes.hasQuorumFor(vote, { committed, lastSeen: null, oracle })
  )
    return false;
  return vote.leader === sid ? isCurrentRound : votes.isLeading(vote.leader);
}

/**
 * Returns true if the leader's own notification is enough to join it. This is the case with an oracle,
 * because the leader may be running without any follower to confirm its leadership.
 */
function canTrustLeaderVote({ leader, state }: Vote, localSid: bigint, configs: ElectionConfigs): boolean {
  const { committed, oracle = null } = configs;
  if (oracle === null || !oracle.isApplicable(committed.votingMembers)) return false;
  return state === PeerState.LEADING && leader !== localSid;
}
