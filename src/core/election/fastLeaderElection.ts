import { notificationVersion, PeerState, type Notification } from "../../../protocol/records/election.ts";
import { assert } from "../assert.ts";
import { ReceivedVotes } from "./receivedVotes.ts";
import { candidateOf, canLead, isPreferred, leavesItToOthers, nobody, ownProposal } from "./candidacy.ts";
import { EarlyVotes } from "./earlyVotes.ts";
import { votersOf, type ElectionConfigs } from "./electionConfig.ts";
import {
  defaultElectionOptions,
  type ElectionEffects,
  type ElectionOptions,
  type Heard,
  type Standing,
} from "./electionEffects.ts";
import { EmptyVoterGuard } from "./emptyVoterGuard.ts";
import { ReluctantCandidate } from "./reluctantCandidate.ts";
import { VoteRepeats } from "./voteRepeats.ts";
import { showLeader } from "./settledVotes.ts";
import { noVote, type Candidate, type Vote } from "./vote.ts";

/**
 * Elects the leader. Each server first proposes itself, then adopts and broadcasts every better proposal that
 * it receives. A server is elected when a quorum supports it and no better proposal arrives within a short
 * wait. A server that joins a running ensemble receives notifications from the leader and followers, and
 * follows that leader.
 *
 * The inputs are `look`, `heard`, and `tick` at `deadlineMs`. Times are monotonic, in ms. Source:
 * FastLeaderElection in ZooKeeper 3.9.6; spec/peer.md#election.
 */
export class FastLeaderElection {
  readonly #effects: ElectionEffects;
  readonly #options: ElectionOptions;
  #standing: Standing;
  #configs: ElectionConfigs;
  #state: PeerState = PeerState.LOOKING;
  /** True from `look` until the election is decided. A new configuration may stop the election earlier. */
  #isRunning = false;
  /**
   * The election round. It starts at 0, is incremented by each `look`, and follows the rounds of other
   * servers.
   */
  #logicalClock = 0n;
  #proposal: Candidate;
  /** Null unless this server is deferring its candidacy. */
  #reluctance: ReluctantCandidate | null = null;
  /**
   * True if this server has already been a candidate and its tree is still suspect. If so, it waits only
   * briefly for other candidates.
   */
  #hasStood = false;
  readonly #emptyGuard = new EmptyVoterGuard();
  #hasAbstained = false;
  /** Result of the last election. */
  #currentVote: Vote;
  readonly #round = new ReceivedVotes();
  readonly #settled = new ReceivedVotes();
  readonly #repeats: VoteRepeats;
  #isFinalizing = false;
  /** True if a vote has been counted in this round. */
  #hasCounted = false;
  #deadlineMs = Number.POSITIVE_INFINITY;
  readonly #early = new EarlyVotes<Heard>();
  /** Notifications that this server sent to itself. They are processed at the end of the current input. */
  #own: Notification[] = [];

  constructor(
    standing: Standing,
    configs: ElectionConfigs,
    effects: ElectionEffects,
    options: Partial<ElectionOptions> = {},
  ) {
    this.#standing = standing;
    this.#configs = configs;
    this.#effects = effects;
    this.#options = { ...defaultElectionOptions, ...options };
    this.#repeats = new VoteRepeats(this.#options);
    this.#proposal = this.#initialProposal();
    this.#currentVote = this.#asVote({
      leader: standing.sid,
      zxid: standing.lastLoggedZxid,
      peerEpoch: standing.currentEpoch,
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
    return Math.min(this.#deadlineMs, this.#reluctance?.standsMs ?? Number.POSITIVE_INFINITY);
  }

  /** True while this server defers to other candidates because its tree is suspect. */
  get isReluctant(): boolean {
    return this.#reluctance !== null;
  }

  /** The voters that this server is waiting for before it votes, because it is empty. */
  get awaitedVoters(): readonly bigint[] {
    return this.#emptyGuard.awaitedVoters(this.#standing, this.#configs, this.#round);
  }

  /** True if this server is empty and did not vote for its leader. It must not count toward the new epoch. */
  get hasAbstained(): boolean {
    return this.#hasAbstained;
  }

  /** Starts a new election round with this server's current data. */
  look(standing: Standing, configs: ElectionConfigs, nowMs: number): void {
    this.#standing = standing;
    this.#configs = configs;
    this.#state = PeerState.LOOKING;
    this.#isRunning = true;
    this.#round.clear();
    this.#settled.clear();
    this.#hasCounted = false;
    // A notification may have advanced the round to the maximum value. The counter then wraps around, as in
    // Java. This server soon rejoins the round of the servers that are still at the maximum.
    this.#logicalClock = BigInt.asIntN(64, this.#logicalClock + 1n);
    this.#hasStood &&= standing.isInDoubt === true;
    const { doubtPatienceMs, finalizeWaitMs } = this.#options;
    this.#reluctance = leavesItToOthers(standing, configs)
      ? new ReluctantCandidate(standing, this.#hasStood ? finalizeWaitMs : doubtPatienceMs)
      : null;
    this.#proposal = this.#initialProposal();
    this.#repeats.begin(standing.lastLoggedZxid === -1n || standing.currentEpoch === 0n);
    this.#tellAll(nowMs);
    this.#wait(nowMs);
    this.#hearOwn(nowMs);
    this.#hearEarly(nowMs);
  }

  /** Clears this server's role and stops participating in elections until the next `look`. */
  pause(): void {
    this.#state = PeerState.LOOKING;
    this.#proposal = nobody;
    this.#rest();
  }

  /** Updates the configurations after they change while this server has a role. */
  configured(configs: ElectionConfigs): void {
    this.#configs = configs;
  }

  /** Adopts the leader designated by a reconfiguration, without an election (QuorumPeer.updateVote). */
  appoint(leader: bigint, zxid: bigint, isParticipant: boolean): void {
    this.#standing = { ...this.#standing, isParticipant };
    if (leader !== this.#currentVote.leader)
      this.#currentVote = { ...this.#asVote({ leader, zxid, peerEpoch: -1n }), electionEpoch: -1n };
    const learning = isParticipant ? PeerState.FOLLOWING : PeerState.OBSERVING;
    this.#state = leader === this.#standing.sid ? PeerState.LEADING : learning;
    this.#rest();
  }

  /** Records the epoch in which this server leads or follows, for use in its responses to other servers. */
  established(epoch: bigint): void {
    assert(this.#state !== PeerState.LOOKING, "an epoch began while this server looks for a leader");
    this.#currentVote = { ...this.#currentVote, peerEpoch: epoch };
  }

  /**
   * Handles a notification from server `sid`. Notifications that this server sends to itself bypass this
   * method.
   */
  heard(sid: bigint, notification: Heard, nowMs: number): void {
    if (this.#isVoter(sid)) this.#emptyGuard.observe(sid, notification);
    if (this.#takesConfig(notification)) return;
    if (this.#answer(sid, notification)) return;
    if (!isPeerState(notification.state)) return;
    if (!this.#isLooking()) {
      if (notification.state === PeerState.LOOKING) this.#early.put(sid, notification, nowMs);
      return;
    }
    if (notification.state === PeerState.LOOKING) this.#reluctance?.heard(sid, notification);
    this.#count(sid, notification, nowMs);
    if (this.#isLooking() && this.#mustAbstain()) this.#withdrawVote(nowMs);
    this.#hearOwn(nowMs);
  }

  /** Handles a timeout, when no notification has arrived by `deadlineMs`. */
  tick(nowMs: number): void {
    if (nowMs < this.deadlineMs || !this.#isLooking()) return;
    if (this.#reluctance !== null && nowMs >= this.#reluctance.standsMs) this.#stand();
    if (this.#isFinalizing) {
      this.#decide(this.#asVote(this.#proposal));
      return;
    }
    if (this.#isDecidedByNow()) {
      this.#decide(this.#asVote(this.#proposal));
      return;
    }
    // Each send connects if necessary, so no separate dial is needed.
    this.#tellAll(nowMs);
    this.#repeats.slowDown();
    this.#wait(nowMs);
    this.#hearOwn(nowMs);
  }

  #isLooking(): boolean {
    return this.#isRunning && this.#state === PeerState.LOOKING;
  }

  #mustAbstain(): boolean {
    return this.awaitedVoters.length > 0;
  }

  /** Withdraws a vote that this server cast before it learned that it must abstain. */
  #withdrawVote(nowMs: number): void {
    if (this.#isFinalizing) this.#wait(nowMs);
    if (this.#proposal === nobody || this.#proposal.leader === this.#standing.sid) return;
    this.#proposal = this.#initialProposal();
    this.#tellAll(nowMs);
  }

  #stand(): void {
    this.#reluctance = null;
    this.#hasStood = true;
    this.#proposal = this.#initialProposal();
    this.#effects.standsInDoubt();
  }

  #initialProposal(): Candidate {
    return this.#reluctance === null ? ownProposal(this.#standing, this.#configs) : nobody;
  }

  #asVote(candidate: Candidate): Vote {
    return { ...candidate, electionEpoch: this.#logicalClock, state: PeerState.LOOKING, version: 0 };
  }

  #isPreferred(next: Candidate, current: Candidate): boolean {
    if (this.#reluctance !== null && !this.#reluctance.accepts(next)) return false;
    return isPreferred(next, current, this.#configs);
  }

  #isVoter(sid: bigint): boolean {
    return votersOf(this.#configs).has(sid);
  }

  #tellAll(nowMs: number): void {
    this.#repeats.told(nowMs);
    for (const sid of votersOf(this.#configs)) this.#tell(sid, this.#proposal, this.#logicalClock);
  }

  #tell(sid: bigint, candidate: Candidate, electionEpoch: bigint): void {
    const { text: config } = this.#configs.committed;
    const { zxid, peerEpoch } = candidate;
    // ZooKeeper voters fail on a vote that names no server. Name the recipient instead, with the lowest zxid,
    // so that the vote cannot affect any proposal.
    const leader = candidate === nobody ? sid : candidate.leader;
    const vote = { state: this.#state, leader, zxid, electionEpoch, peerEpoch };
    const notification = { ...vote, version: notificationVersion, config };
    if (sid === this.#standing.sid) this.#own.push(notification);
    else this.#effects.send(sid, notification);
  }

  #hearOwn(nowMs: number): void {
    while (this.#own.length > 0 && this.#isLooking()) {
      const [next] = this.#own.splice(0, 1);
      this.#count(this.#standing.sid, next, nowMs);
    }
    this.#own = [];
    this.#reluctance?.wait(this.#proposal !== nobody, this.#configs, nowMs);
  }

  /** Counts the votes that arrived shortly before this server started its election. */
  #hearEarly(nowMs: number): void {
    for (const [sid, notification] of this.#early.takeSince(nowMs - this.#options.finalizeWaitMs))
      if (notification.electionEpoch >= this.#logicalClock) this.heard(sid, notification, nowMs);
  }

  /** Adopts a newer configuration. Returns true if that stopped this election. */
  #takesConfig({ senderConfig }: Heard): boolean {
    const { committed } = this.#configs;
    if (senderConfig === null || senderConfig.version <= committed.version) return false;
    if (!this.#options.reconfigEnabled || !this.#isLooking()) return false;
    const restart = !senderConfig.hasMembersOf(committed);
    this.#configs = { ...this.#configs, committed: senderConfig };
    if (restart) this.#rest();
    this.#effects.adopt(senderConfig, restart);
    return restart;
  }

  /**
   * Replies with this server's vote if the sender needs it. Returns true if the sender's vote does not count
   * here.
   */
  #answer(sid: bigint, { state, electionEpoch }: Notification): boolean {
    if (!this.#isVoter(sid)) {
      this.#tell(sid, this.#answerToNonVoter(), this.#logicalClock);
      return true;
    }
    if (state !== PeerState.LOOKING) return false;
    if (this.#state !== PeerState.LOOKING) {
      this.#effects.isLooking(sid);
      this.#tell(sid, this.#currentVote, this.#currentVote.electionEpoch);
    } else if (electionEpoch < this.#logicalClock && this.#isVoter(this.#standing.sid)) {
      // A non-voter does not reply. Its reply would not count, but would trigger an endless exchange of
      // replies.
      this.#tell(sid, this.#proposal, this.#logicalClock);
    }
    return false;
  }

  /**
   * Returns the vote to send to a non-voter.
   * DIFFERS: before its first election, a ZooKeeper server names itself even if it cannot be elected. Servers
   * that know it as a voter in the proposed configuration then mistake it for a candidate, and wait for a
   * leader that never leads.
   */
  #answerToNonVoter(): Candidate {
    return this.#state === PeerState.LOOKING && !canLead(this.#standing, this.#configs)
      ? this.#proposal
      : this.#currentVote;
  }

  #count(sid: bigint, notification: Notification, nowMs: number): void {
    if (this.#isFinalizing) {
      // Like ZooKeeper, only check for a better proposal during the finalize wait.
      if (!this.#isPreferred(notification, this.#proposal)) {
        this.#deadlineMs = nowMs + this.#options.finalizeWaitMs;
        return;
      }
      this.#isFinalizing = false;
    }
    this.#wait(nowMs);
    if (!this.#isVoter(sid) || !this.#isVoter(notification.leader)) return;
    switch (notification.state) {
      case PeerState.LOOKING:
        this.#countLooking(sid, notification, nowMs);
        return;
      case PeerState.FOLLOWING:
      case PeerState.LEADING:
        this.#countSettled(sid, notification, notification.state);
        return;
    }
  }

  #countLooking(sid: bigint, notification: Notification, nowMs: number): void {
    const { leader, zxid, electionEpoch, peerEpoch } = notification;
    const initial = this.#initialProposal();
    if (initial.zxid === -1n || zxid === -1n) return;
    if (electionEpoch < this.#logicalClock && !this.#followsRounds()) return;
    const isNewRound = electionEpoch !== this.#logicalClock;
    if (isNewRound) {
      assert(electionEpoch > this.#logicalClock || this.#followsRounds(), "an election round falls");
      this.#logicalClock = electionEpoch;
      this.#round.clear();
      this.#proposal = initial;
    }
    this.#round.put(sid, { leader, zxid, electionEpoch, peerEpoch, state: PeerState.LOOKING, version: 0 });
    this.#hasCounted = true;
    const before = this.#proposal;
    const mayVote = !this.#mustAbstain();
    // An empty server catches up on the proposals that arrived while it abstained.
    const isGuarded = this.#emptyGuard.isActive(this.#standing, this.#configs);
    for (const next of isGuarded ? this.#round.proposals() : [notification])
      if (mayVote && this.#isPreferred(next, this.#proposal)) this.#proposal = candidateOf(next);
    if (isNewRound || this.#proposal !== before) this.#tellAll(nowMs);
    if (!mayVote || !this.#round.hasQuorumFor(this.#asVote(this.#proposal), this.#configs)) return;
    assert(
      !this.#isPreferred(initial, this.#proposal),
      "a voter supports a leader with less than its own log",
    );
    this.#isFinalizing = true;
    this.#deadlineMs = nowMs + this.#options.finalizeWaitMs;
  }

  /**
   * Returns true if this server adopts the round of any notification that it receives, even an older round.
   * DIFFERS: in ZooKeeper, a server that cannot be elected stays in its own round, which no other server
   * joins, even though the proposed configuration may need its vote.
   */
  #followsRounds(): boolean {
    return this.#reluctance === null && this.#proposal.leader === noVote;
  }

  /**
   * Returns true if the existing votes now form a quorum, because the oracle may have changed since the last
   * vote.
   */
  #isDecidedByNow(): boolean {
    const { oracle = null } = this.#configs;
    if (oracle === null || !this.#hasCounted || this.#mustAbstain()) return false;
    return this.#round.hasQuorumFor(this.#asVote(this.#proposal), this.#configs);
  }

  /**
   * Counts the vote of a FOLLOWING or LEADING server. This server joins that leader if a quorum and the
   * leader itself agree.
   */
  #countSettled(sid: bigint, notification: Notification, state: PeerState): void {
    const { leader, zxid, electionEpoch, peerEpoch, version } = notification;
    const vote: Vote = { leader, zxid, electionEpoch, peerEpoch, version, state };
    if (electionEpoch === this.#logicalClock) {
      this.#round.put(sid, { ...vote, version: 0 });
      if (this.#showLeader(this.#round, vote)) {
        this.#decide(vote);
        return;
      }
    }
    this.#settled.put(sid, vote);
    if (!this.#showLeader(this.#settled, vote)) return;
    this.#logicalClock = electionEpoch;
    this.#decide(vote);
  }

  #showLeader(box: ReceivedVotes, vote: Vote): boolean {
    const mayLead = this.#reluctance === null && !this.#emptyGuard.isActive(this.#standing, this.#configs);
    const isOwnRound = mayLead && vote.electionEpoch === this.#logicalClock;
    return showLeader(box, vote, this.#standing, this.#configs, isOwnRound);
  }

  #wait(nowMs: number): void {
    this.#isFinalizing = false;
    this.#deadlineMs = this.#repeats.nextMs(nowMs);
  }

  #decide(vote: Vote): void {
    assert(this.#isVoter(vote.leader), "the elected leader is no voter");
    const { sid, isParticipant } = this.#standing;
    const learning = isParticipant ? PeerState.FOLLOWING : PeerState.OBSERVING;
    this.#state = vote.leader === sid ? PeerState.LEADING : learning;
    this.#currentVote = { ...vote, state: PeerState.LOOKING, version: 0 };
    this.#emptyGuard.onDecided(vote);
    this.#hasAbstained =
      this.#emptyGuard.isActive(this.#standing, this.#configs) && this.#proposal.leader !== vote.leader;
    this.#isFinalizing = false;
    this.#rest();
    this.#own = [];
    this.#effects.decided(this.#state, this.#currentVote);
  }

  /** Stops the election and cancels all timeouts until the next `look`. */
  #rest(): void {
    this.#isRunning = false;
    this.#reluctance = null;
    this.#deadlineMs = Number.POSITIVE_INFINITY;
  }
}

/** Returns true if a notification's state is valid. Notifications with an invalid state are ignored. */
function isPeerState(state: number): boolean {
  return state >= PeerState.LOOKING && state <= PeerState.OBSERVING;
}
